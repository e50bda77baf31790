// Settings that let compaction remove more take effect only after `retention.grace_s`, so that an
// operator can undo a mistake. No pass begins meanwhile. Nothing is stored: a log that is opened
// with records does not know its previous settings, and waits for as long.
//
// The class is a pure value for one thread. Times are those of the steady clock.
#pragma once

#include <cstdint>
#include <optional>

#include "wire/compaction_settings.hpp"

namespace lance::actors {

class compaction_grace {
 public:
  /// Takes the settings of a log that was opened or whose topic has changed. `grace_end_ns` is the
  /// end of a grace that begins now, or 0 for a log without records.
  void set(const std::optional<wire::compaction_settings>& settings,
           std::uint64_t grace_end_ns) noexcept {
    if (settings && (!settings_ || settings->min_lag_ns < settings_->min_lag_ns ||
                     settings->delete_retention_ns < settings_->delete_retention_ns))
      until_ns_ = grace_end_ns;
    settings_ = settings;
  }

  /// Returns nothing while compaction is off.
  [[nodiscard]] const std::optional<wire::compaction_settings>& settings() const noexcept {
    return settings_;
  }
  /// Returns the time before which no pass may begin, and neither limit nor horizon may advance.
  [[nodiscard]] std::uint64_t until_ns() const noexcept { return until_ns_; }

 private:
  std::optional<wire::compaction_settings> settings_;
  std::uint64_t until_ns_ = 0;
};

} // namespace lance::actors
