// Shards copy the partitions of a topic to the bucket by these settings. A topic is tiered while it
// has remote.storage.enable=true. A topic is copied if it is tiered, or if the node has `copy_all`.
//
// Released versions stored the other settings of tiered storage without an effect. They therefore
// count only while the topic is tiered, which those versions refused.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/types.hpp"
#include "wire/topic_settings.hpp"

namespace lance::wire {

struct retention;

inline constexpr std::string_view remote_enable_setting = "remote.storage.enable";
inline constexpr std::string_view remote_copy_disable_setting = "remote.log.copy.disable";
inline constexpr std::string_view remote_delete_setting = "remote.log.delete.on.disable";
/// The leader of `__meta` stores this setting when a change ends the tiering of a topic, and
/// removes it when tiering begins again. Any value counts. Clients neither see nor set it.
inline constexpr std::string_view remote_ended_setting = "lance.remote.ended";

/// A node offers this feature in its reply to Hello if topics can be tiered.
inline constexpr std::string_view remote_feature = "remote";

/// No age and no size reaches this lag.
inline constexpr std::uint64_t endless_remote_lag = std::numeric_limits<std::uint64_t>::max();

/// The struct has the values of a node's section `[remote]` that concern its topics.
struct remote_node {
  bool has_bucket = false;
  bool copy_all = false;
  std::uint64_t segment_s = 3600;
};

struct remote_settings {
  /// Replicas offload the segments beyond these two limits. Both are 0, which stands for no limit,
  /// unless `frees_disk` is set.
  std::uint64_t local_age_ns = 0;
  std::uint64_t local_bytes = 0;
  std::uint64_t lag_ns = 0;    ///< See lag_has_passed().
  std::uint64_t lag_bytes = 0; ///< See lag_has_passed().
  /// The leader ends a segment whose first record has this age. The age leaves time for the upload.
  std::uint64_t segment_ns = 3240 * s_in_ns;
  /// The node's io.segment_bytes holds if it is smaller, and so does a quarter of a size limit.
  std::uint32_t segment_bytes = std::numeric_limits<std::uint32_t>::max();
  bool uploads = false;
  bool frees_disk = false;        ///< The topic is tiered, and remote.log.copy.disable is not set.
  bool has_ended = false;         ///< The topic was tiered, and is not any more.
  bool keeps_local_bytes = false; ///< `local_bytes` is a lower bound, and not an upper limit.

  /// Returns whether a closed segment has waited long enough for its upload. `age_ns` is the age of
  /// its last batch, and `bytes_behind` the size of all later segments.
  [[nodiscard]] bool lag_has_passed(std::uint64_t age_ns,
                                    std::uint64_t bytes_behind) const noexcept {
    return age_ns >= lag_ns || bytes_behind >= lag_bytes;
  }
  friend bool operator==(const remote_settings&, const remote_settings&) = default;
};

/// Returns what the stored settings of a topic mean on this node. Returns nothing if the node has
/// no bucket, or if the topic is not copied and was never tiered. `limits` are those of the topic's
/// policy, or else of the node, whatever cleanup.policy is.
[[nodiscard]] std::optional<remote_settings>
remote_settings_of(const topic_settings& stored, const retention& limits, const remote_node& node);

[[nodiscard]] bool is_tiered(const topic_settings& all) noexcept;
/// Returns whether these changes of the settings switch tiering off, which deletes records.
[[nodiscard]] bool ends_tiering(const topic_settings& current, const topic_settings& changes);
/// Returns whether only tiered storage uses the setting.
[[nodiscard]] bool is_for_tiering(std::string_view name) noexcept;

/// Returns why Kafka refuses a topic with these settings and limits, or an empty text. Kafka judges
/// the settings only of a tiered topic.
[[nodiscard]] std::string remote_flaw_of(const topic_settings& all, const retention& limits);

} // namespace lance::wire
