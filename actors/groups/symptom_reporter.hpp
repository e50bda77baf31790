// Makes this node's report `symptoms` (wire/symptoms.hpp) from the last look at its consumer groups
// and from its metrics. Any thread may call the reporter.
#pragma once

#include <mutex>
#include <optional>
#include <string>

#include "actors/clients/report_service.hpp"
#include "actors/groups/ack_trend.hpp"
#include "actors/groups/lag_book.hpp"

namespace lance::actors {

class symptom_reporter {
 public:
  /// `lags` and `metrics` outlive the reporter. `certificate_file` is the setting tls.cert.
  symptom_reporter(client::dialer own_node, const lag_book& lags,
                   const runtime::metrics_registry& metrics, std::string certificate_file);

  /// Looks at the metrics, unless the last look was within seconds. The thread that measures the
  /// lag calls the function, so that an idle node needs no further timer.
  void sample();
  /// Returns the report as the caller may see it. With a nearly full disk, the call blocks while
  /// the node lists its partitions.
  [[nodiscard]] result<std::string> report(const report_call& call);

 private:
  void add_largest_topic(wire::disk_symptoms& disk, const visible_names& visible) const;

  const client::dialer own_node_;
  const lag_book& lags_;
  const runtime::metrics_registry& metrics_;
  const std::string certificate_file_;
  std::mutex mutex_; ///< The mutex guards the members below.
  std::uint64_t sampled_ms_ = 0;
  ack_trend acks_;
  std::optional<std::uint64_t> disk_low_since_ms_;
};

} // namespace lance::actors
