// Makes this node's report `symptoms` (wire/symptoms.hpp) from the last look at its consumer groups
// and from its metrics. Any thread may call the reporter.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/clients/report_service.hpp"
#include "actors/groups/lag_book.hpp"
#include "actors/groups/share_board.hpp"
#include "actors/health/ack_trend.hpp"
#include "actors/health/key_sampler.hpp"
#include "actors/health/remote_reporter.hpp"
#include "actors/messages/partition_facts.hpp"

namespace lance::actors {

class client_table;
class retention_holds;
class transaction_watch;

class symptom_reporter {
 public:
  /// The function asks for the replicas of the node. The future is not valid while the node starts.
  using replica_source = std::function<std::future<std::vector<partition_facts>>()>;

  /// A source appends the node's warnings of one subject. It runs on several threads at once.
  using warning_source = std::function<void(const report_call&, std::vector<wire::warning>&)>;

  /// All references outlive the reporter.
  symptom_reporter(client::dialer own_node, const lag_book& lags,
                   const runtime::metrics_registry& metrics, const share_board& shares,
                   const client_table& clients, remote_reporter& remote,
                   const retention_holds& holds, const transaction_watch& transactions,
                   replica_source replicas);

  /// All sources must be added before the first report.
  void add_source(warning_source source) { sources_.push_back(std::move(source)); }
  /// Looks at the metrics, unless the last look was within seconds. The thread that measures the
  /// lag calls the function, so that an idle node needs no further timer.
  void sample();
  /// Returns the report as the caller may see it. With a nearly full disk or share, the call
  /// blocks while the node lists its partitions.
  [[nodiscard]] result<std::string> report(const report_call& call, bool auth_enabled);

 private:
  void add_largest_topic(wire::disk_symptoms& disk, const visible_names& visible) const;
  [[nodiscard]] std::map<std::string_view, double> full_shares() const;
  void add_shares(wire::node_symptoms& to, const report_call& call);
  void add_warnings(wire::node_symptoms& to, const report_call& call,
                    const std::string& only_group) const;
  void add_key_samples(wire::node_symptoms& to, const report_call& call, bool with_keys);
  [[nodiscard]] std::optional<wire::share_user> topic_user(std::string_view share,
                                                           const visible_names& visible);

  const client::dialer own_node_;
  key_sampler keys_{own_node_};
  const lag_book& lags_;
  const runtime::metrics_registry& metrics_;
  const share_board& shares_;
  const client_table& clients_;
  remote_reporter& remote_;
  const retention_holds& holds_;
  const transaction_watch& transactions_;
  const replica_source ask_replicas_;
  std::vector<warning_source> sources_;
  std::mutex topics_mutex_; ///< The mutex guards the next four members.
  std::future<std::vector<partition_facts>> replicas_;
  std::uint64_t replicas_due_ms_ = 0;
  std::optional<wire::share_user> most_partitions_;
  std::optional<wire::share_user> most_producers_;
  std::mutex mutex_; ///< The mutex guards the members below.
  std::uint64_t sampled_ms_ = 0;
  ack_trend acks_;
  std::optional<std::uint64_t> disk_low_since_ms_;
  std::map<std::string_view, std::uint64_t> full_since_ms_;
};

} // namespace lance::actors
