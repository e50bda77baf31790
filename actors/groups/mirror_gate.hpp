// The gate holds back the clients of consumer groups that a link still copies or that a recopy has
// saved, and remembers for which groups a client waits. cluster/mirror/group_gate.hpp has the
// rules.
//
// The class is plain. One group_log owns it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/messages/topic_directory.hpp"
#include "cluster/mirror/group_origin.hpp"

namespace lance::cluster::mirror {
enum class group_access : std::uint8_t;
} // namespace lance::cluster::mirror

namespace lance::actors {

class mirror_gate {
 public:
  /// A group stays wanted for this time, which is longer than the pauses between clients' retries.
  static constexpr std::uint64_t wanted_ns = 15 * s_in_ns;
  /// Further groups become wanted when earlier ones have been released.
  static constexpr std::size_t wanted_max = 1'000;

  /// `topics` outlives the gate.
  explicit mirror_gate(const topic_directory& topics) noexcept : topics_(topics) {}

  /// Returns true if the client has to wait for the source, and notes the group as wanted.
  [[nodiscard]] bool awaits_source(std::string_view group, const cluster::group_origin& origin,
                                   cluster::mirror::group_access access, std::uint64_t now_ns);
  [[nodiscard]] bool awaits_recopy(std::string_view group);
  /// Returns true if the group must not expire, because a link keeps it up to date.
  [[nodiscard]] bool is_followed(std::string_view group, const cluster::group_origin& origin,
                                 std::uint64_t now_ns) const;

  [[nodiscard]] std::vector<std::string> wanted(std::string_view link, std::uint64_t now_ns);
  void released(const std::string& group) { wanted_.erase(group); }

 private:
  const topic_directory& topics_;
  std::map<std::string, std::uint64_t, std::less<>> wanted_; ///< A client last asked at this time.
  std::shared_ptr<const mirror_view> view_;                  ///< `saved_` belongs to this view.
  std::set<std::string, std::less<>> saved_;
};

} // namespace lance::actors
