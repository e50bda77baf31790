// How far the consumer groups that this node coordinates are behind, as of the last look: kept for
// whoever asks, and written for Prometheus and for people. Any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/groups/gap_reports.hpp"
#include "client/consumer/group_view.hpp"
#include "cluster/groups/group_habits.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

struct watched_group {
  client::group_view view{}; ///< may lack members and partitions: see lag_tally
  std::size_t members = 0;
  /// The sum includes the omitted partitions, but not those of topics that the members have left.
  client::group_lag total{};
  std::size_t omitted_partitions = 0;
  wire::group_symptoms symptoms{};
  std::uint64_t measured_ms = 0; ///< The ages in `symptoms` end at this time of the steady clock.
  gap_summary gaps{};
  std::optional<std::uint64_t> retention_left_s{};     ///< Retention overtakes the group then.
  cluster::group_habits habits{};                      ///< lag_progress brings them up to date.
  std::map<std::string, std::uint32_t> first_widths{}; ///< See lag_slice::group.
};

class lag_book {
 public:
  using groups = std::vector<watched_group>;

  /// `warnings` are about topics, and about groups that no longer exist.
  void keep(groups seen, std::vector<wire::warning> warnings = {});
  [[nodiscard]] std::vector<wire::warning> warnings() const;
  /// Never null.
  [[nodiscard]] std::shared_ptr<const groups> last() const;

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const groups> last_ = std::make_shared<const groups>();
  std::vector<wire::warning> warnings_;
};

/// A group keeps the offsets of topics to which its members no longer subscribe. Returns for each
/// of its partitions whether it is such a one.
[[nodiscard]] std::vector<bool> left_partitions(const wire::group_description& group);

/// Prometheus text with a series for each group and partition: as many as there are, so it has a
/// path of its own. Partitions whose log could not be asked are missing.
[[nodiscard]] std::string lag_metrics(const lag_book::groups& groups);
/// `{"groups":[...]}`, each as `lnc --json group describe` shows it. One with omitted partitions
/// also has their number, and its total lag.
[[nodiscard]] std::string lag_json(const lag_book::groups& groups);

} // namespace lance::actors
