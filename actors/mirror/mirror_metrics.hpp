// Each link that runs on this node has these metrics, with the label `link`. Any thread may call
// the functions.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace lance::actors::mirror {

struct mirror_figures {
  /// Steady time up to which all partitions that this node fetches are complete.
  std::optional<std::uint64_t> oldest_ns{};
  std::uint64_t lag_records = 0;
  std::uint64_t copied_bytes = 0;
  std::uint64_t forwarded_bytes = 0;
  std::uint64_t retries = 0;
  std::uint64_t gap_records = 0;
  std::uint64_t jumped_records = 0;
  bool leads_meta = false; ///< Only the leader of `__meta` exports the remaining fields.
  std::array<std::uint64_t, 6> topics{}; ///< The index is a wire::mirror_state.
  std::uint64_t beyond_fork_records = 0;
};

class mirror_metrics {
 public:
  /// Calls `edit` under a lock, and creates the link's metrics if it has none.
  void change(const std::string& link, const std::function<void(mirror_figures&)>& edit);
  void remove(const std::string& link);
  /// Returns the text for `/metrics`.
  [[nodiscard]] std::string text(std::uint64_t now_ns) const;

 private:
  mutable std::mutex guard_;
  std::map<std::string, mirror_figures> links_;
};

} // namespace lance::actors::mirror
