// Holds the log starts that leaders have reported, until the leader of `__meta` plans their
// entries. It has at most one report for each log and node. The class is plain.
#pragma once

#include <algorithm>
#include <map>

#include "cluster/metadata/topology.hpp"
#include "wire/cluster_commands.hpp"

namespace lance::cluster::remote {

class reported_starts {
 public:
  void add(node_id from, const wire::start_report& report) {
    merge(reports_[report.log][from], report);
  }
  [[nodiscard]] bool empty() const noexcept { return reports_.empty(); }

  /// Removes the reports of one log, and returns their highest values. There must be a report.
  ///
  /// A replica that was given up as lost does not count, even if its report came before that. The
  /// remaining replicas may lack its deletion, and reuse those offsets for new records.
  [[nodiscard]] wire::start_report take(const topology& places) {
    const auto next = reports_.extract(reports_.begin());
    const auto* const placed = places.find(next.key());
    wire::start_report merged{.log = next.key()};
    for (const auto& [from, report] : next.mapped())
      if (placed != nullptr && !std::ranges::contains(placed->lost, from))
        merge(merged, report);
    return merged;
  }

 private:
  static void merge(wire::start_report& into, const wire::start_report& other) {
    into.start = std::max(into.start, other.start);
    into.first_record = std::max(into.first_record, other.first_record);
    if (other.uploaded.record > into.uploaded.record)
      into.uploaded = other.uploaded;
  }

  std::map<log_id, std::map<node_id, wire::start_report>> reports_;
};

} // namespace lance::cluster::remote
