// The actors of a node: started on their threads, told of each other, and stopped in an order that
// loses nothing. docs/architecture.md says what each of them is for.
//
// The main thread, where nothing else is said.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>

#include "actors/auth/gate.hpp"
#include "actors/auth/quota_book.hpp"
#include "actors/auth/tls_source.hpp"
#include "actors/clients/client_table.hpp"
#include "actors/clients/report_service.hpp"
#include "actors/compaction/compaction_thread.hpp"
#include "actors/groups/lag_watch.hpp"
#include "actors/health/acknowledgement_keeper.hpp"
#include "actors/health/history_judge.hpp"
#include "actors/health/hold_watch.hpp"
#include "actors/health/symptom_reporter.hpp"
#include "actors/history/recorder.hpp"
#include "actors/kafka/request_metrics.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/remote_board.hpp"
#include "actors/metadata/journal.hpp"
#include "actors/mirror/mirror_metrics.hpp"
#include "actors/net/inner_line.hpp"
#include "actors/node/choice.hpp"
#include "actors/node/system.hpp"
#include "actors/node/system_cluster.hpp"
#include "actors/node/system_disk.hpp"
#include "actors/node/system_listeners.hpp"
#include "actors/node/system_memory.hpp"
#include "actors/ops/health.hpp"
#include "actors/ops/stall_watch.hpp"
#include "actors/remote/service.hpp"
#include "actors/transactions/transaction_watch.hpp"
#include "config/config.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

/// What the actors work with. All of it outlives them.
struct actor_surroundings {
  bound_addresses& addresses; ///< gets the one for other nodes
  const node_listeners& listeners;
  health& state;
  runtime::metrics_registry& metrics;
  std::shared_ptr<kafka::request_metrics> kafka_requests;
  choice& chosen; ///< its backend is known when the lanes run
  const storage::options& storage;
  node_disk& disk;
  node_memory& memory;
  cluster_parts& cluster;
  access_source& access;
  quota_book& quotas;
  std::function<void(std::string why)> give_up;        ///< the node has to end. Any thread
  std::function<void(std::string why)> directory_lost; ///< at once, without a drain. Any thread
  std::function<std::string()> settings_text;          ///< Any thread may call the function.
};

class node_actors {
 public:
  explicit node_actors(const actor_surroundings& with) : with_(with) {}

  /// Starts all threads and actors; they begin with the tables, and open their logs.
  /// Errors, with a sentence: those of lanes and of the port for other nodes.
  result<> start(const config::config& values, journal_contents tables, std::string& explanation);
  /// Takes one message of the start, for which it waits so long. False: none came.
  bool hear(std::chrono::milliseconds limit);
  /// What the metadata actor reported when all logs were open; none before.
  [[nodiscard]] const std::optional<node_ready>& opened() const noexcept { return opened_; }

  /// Clients are sent away, what they were promised is kept, and the logs are closed. False:
  /// `limit_ms` were not enough.
  bool close(std::uint64_t limit_ms);
  /// Ends all actors and threads without waiting for clients or other nodes.
  void end();

  /// The page of partitions. Nothing: the logs are not there yet, or busy for long. Any thread.
  [[nodiscard]] std::optional<std::string> describe_partitions() const;
  /// Any thread may call the function.
  [[nodiscard]] std::string mirror_metrics_text() const;
  [[nodiscard]] std::string remote_metrics_text() const;
  /// How far consumer groups lag. Any thread.
  [[nodiscard]] const lag_book& lags() const noexcept { return lags_; }
  [[nodiscard]] const share_board& shares() const noexcept { return shares_; }
  [[nodiscard]] stall_watch& stalls() noexcept { return stalls_; }
  [[nodiscard]] client_table& clients() noexcept { return clients_; }
  [[nodiscard]] report_service& reports() noexcept { return reports_; }
  /// Returns a dialer to this node, or an empty one before the network actors serve. Any thread may
  /// call the function until end() begins.
  [[nodiscard]] client::dialer dial_as(std::shared_ptr<const delegated_caller> who) const;

 private:
  result<> start_lanes(const config::config& values, std::string& explanation);
  result<> open_bucket(const config::config& values, std::string& explanation);
  void start_bucket();
  void spawn_networks(const config::config& values);
  void spawn_shards(const config::config& values);
  void make_history(const config::config& values);
  void spawn_metadata(const config::config& values, const tee_reach& reach,
                      journal_contents tables);
  void provide_health(const config::config& values);
  void spawn_groups(const config::config& values);
  void spawn_upkeep(const config::config& values);
  void spawn_mirrors(const config::config& values);
  void tell_routes();
  [[nodiscard]] std::vector<caf::actor> answered() const;
  /// The future is not valid before the actors know each other. Any thread may call the function.
  [[nodiscard]] std::future<std::vector<partition_facts>> ask_for_replicas() const;
  void end_tees(caf::scoped_actor& self) const;
  void end_mirrors();
  void hand_leadership_over(caf::scoped_actor& self, std::chrono::steady_clock::time_point until);
  bool close_logs_behind_clients(caf::scoped_actor& self,
                                 std::chrono::steady_clock::time_point until);

  const actor_surroundings with_;
  lag_book lags_;
  share_board shares_;
  retention_holds holds_;
  runtime::real_clock clock_;
  deleted_logs deleted_logs_;
  std::optional<shortened_retentions> retentions_;
  mirror::mirror_metrics mirror_metrics_;
  remote_board remote_board_;
  std::unique_ptr<remote::service> remote_; ///< The pointer is null without [remote].
  std::optional<remote_reporter> remote_reporter_;
  client_table clients_;
  std::unique_ptr<history::recorder> history_; ///< A node without a console keeps no history.
  std::optional<history_judge> history_judge_;
  std::optional<acknowledgement_keeper> acknowledgements_;
  report_service reports_{with_.access};
  stall_watch stalls_;
  transaction_watch transactions_;
  std::optional<compaction_thread> compaction_;
  /// What the coordinator of consumer groups reads its logs with.
  runtime::message_pool<read_request> group_reads_{group_logs_max};
  caf::actor_system_config config_;
  std::optional<caf::actor_system> system_;
  std::vector<caf::actor> networks_;
  std::vector<caf::actor> ingestion_; ///< by shard
  std::vector<caf::actor> storage_;   ///< by shard
  caf::actor metadata_;
  std::unique_ptr<symptom_reporter> symptoms_;
  std::unique_ptr<lag_watch> lag_watch_;
  std::unique_ptr<hold_watch> hold_watch_;
  caf::actor groups_; ///< coordinates consumer groups
  caf::actor upkeep_;
  caf::actor tees_; ///< null: tee.enabled is false
  caf::actor mirrors_;
  std::atomic<bool> describable_{
      false}; ///< `metadata_` is there for other threads, with its routes
  std::atomic<bool> networks_serve_{false};
  std::optional<caf::scoped_actor> supervisor_; ///< hears how far the start has come
  std::optional<node_ready> opened_;
};

} // namespace lance::actors
