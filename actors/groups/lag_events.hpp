// The thread that measures the lag also completes the events of consumer groups: it counts their
// unread records, asks the nodes for their authors, and words their warnings. It does the same for
// a retention that was shortened. The class has one owner.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/groups/deletion_report.hpp"
#include "actors/groups/lag_book.hpp"
#include "actors/groups/lag_slice.hpp"
#include "actors/groups/shortened_retentions.hpp"

namespace lance::actors {

class lag_events {
 public:
  struct findings {
    std::vector<cluster::group_entry> entries{};
    std::vector<wire::warning> warnings{}; ///< These belong to none of the groups of the look.
  };

  /// `retentions` outlives the object.
  explicit lag_events(shortened_retentions& retentions) noexcept : retentions_(retentions) {}

  /// Adds the warnings of existing groups to their symptoms. The call blocks.
  [[nodiscard]] findings look(std::vector<lag_slice::event> events, lag_book::groups& groups,
                              client::admin& server, client::lag_look& lags);

 private:
  struct estimate {
    std::uint64_t since_ms = 0; ///< See shortened_retention::since_ms.
    std::uint64_t records = 0;
    std::string by{};
  };

  void look_at_retentions(findings& to, const lag_book::groups& groups, client::admin& server);

  shortened_retentions& retentions_;
  std::map<std::string, estimate> estimates_; ///< The key is the name of the topic.
};

} // namespace lance::actors
