// The thread that measures the lag also asks the partitions' leaders what the books of gaps need
// (cluster/groups/gap_book.hpp), so no commit waits for a leader. The class has one owner.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/groups/lag_slice.hpp"
#include "client/consumer/lag_look.hpp"

namespace lance::actors {

class lag_gaps {
 public:
  struct offset_beyond_end {
    log_id log{};
    std::uint64_t position = 0;
    std::uint64_t end = 0;
  };
  struct findings {
    std::vector<cluster::group_gap_check> checks{}; ///< Each check is worth an entry.
    std::vector<cluster::starts_noted> starts{};
    std::map<std::string, offset_beyond_end> beyond{}; ///< The map has one offset of each group.
  };

  /// Takes the questions out of the slice.
  explicit lag_gaps(lag_slice& slice);

  /// The lag shows where the first record behind a committed position is.
  void note(const wire::group_partition_info& partition, const client::group_lag& lag);
  /// Leaves out the partitions whose leader does not answer. The call blocks. It must follow all
  /// calls of note(), because only a log that still has a position afterwards has told the truth
  /// about the next record.
  [[nodiscard]] findings ask(client::admin& server, client::lag_look& lags) const;

 private:
  using place = std::pair<log_id, std::uint64_t>;

  struct asking_group {
    std::string name;
    lag_slice::gap_questions questions;
    cluster::group_readers readers;
    std::vector<std::pair<log_id, cluster::gap_start>> unstarted;
    bool has_level_6 = false;
  };

  std::vector<asking_group> groups_;
  std::map<place, std::uint64_t> next_records_;
};

/// Asks the leaders whether a consumer has fetched all that a reset has skipped. The count of such
/// an event becomes unknown, and the other resets lose their offsets. The call blocks.
void find_commits_among_resets(std::vector<lag_slice::event>& events, client::admin& server);

} // namespace lance::actors
