// Finds out whether the lag of a consumer group is in few partitions, and whether the producers
// favour the worst of them.
//
// The class is pure, and has one owner. It keeps state only while the group falls behind.
#pragma once

#include <map>
#include <optional>

#include "client/consumer/group_view.hpp"
#include "wire/group_causes.hpp"

namespace lance::actors {

class lag_spread {
 public:
  /// Remembers where the logs ended at the first look at which the group was `behind`.
  void look(const client::group_view& view, bool behind);
  /// Returns nothing if no partition has lag. The result has no sample of keys.
  [[nodiscard]] std::optional<wire::slowest_partition>
  slowest(const client::group_view& view) const;

 private:
  std::map<log_id, byte_offset> first_ends_;
};

} // namespace lance::actors
