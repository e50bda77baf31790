// What the task that copies consumer groups remembers of one group between its rounds. Nothing here
// is stored: a new leader of `__meta` learns it again within two rounds. The class is pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/mirror/group_offsets.hpp"

namespace lance::cluster::mirror {

struct group_progress {
  bool own = false;
  bool is_copied = false;
  bool has_members = false; ///< At the source.
  bool may_read_link = false;
  std::optional<std::uint64_t> wanted_ns{}; ///< A client has waited here since this time.
  std::optional<std::uint64_t> source_sum{};
  std::uint64_t still_at_ns = 0; ///< Time from which the offsets count as settled.
  std::uint64_t reached_ns = 0;  ///< The logs had reached all offsets at this time.
  std::optional<std::uint64_t> sent_sum{};
  std::uint64_t sent_ns = 0;
  /// The copy had these partitions at `absent_ns`, and the source had no offset for them.
  std::vector<wire::mirror_offset> absent{};
  std::uint64_t absent_ns = 0;
  std::int64_t copied_ms = 0;
  wire::mirror_group_status remark{};
  std::uint64_t settings_due_ns = 0;
  std::string settings_failure{}; ///< Why the last copy of the group's settings has failed.

  void observe(const fitted_group& group, bool members, std::uint64_t now_ns) noexcept;
  /// Records that the offsets could not be read, so they may have changed.
  void miss(std::uint64_t now_ns) noexcept;
  /// Returns why the group must not become own yet, or an empty text.
  [[nodiscard]] std::string obstacle(const fitted_group& group, const link_stage& stage,
                                     std::uint64_t now_ns) const;
  [[nodiscard]] bool is_split() const noexcept { return own && has_members && may_read_link; }
  /// Returns nothing for a group that has nothing to do with the link.
  [[nodiscard]] std::optional<wire::mirror_group_status> status(const std::string& name) const;
};

} // namespace lance::cluster::mirror
