// The group actor runs the `__groups` logs of a node. It opens and reads them, and passes requests
// to their two state machines: group_log for consumer groups, transaction_log for transactions. A
// node has one such actor, on the default workers.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <caf/event_based_actor.hpp>

#include "actors/auth/access_book.hpp"
#include "actors/groups/confirmed_reads.hpp"
#include "actors/groups/group_log.hpp"
#include "actors/groups/lag_watch.hpp"
#include "actors/groups/share_board.hpp"
#include "actors/messages/cluster_messages.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/group_messages.hpp"
#include "actors/messages/read_messages.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/messages/topic_directory.hpp"
#include "actors/transactions/transaction_log.hpp"
#include "runtime/clock.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::actors {

struct capture_tables;
struct find_group_positions;

struct group_actor_options {
  group_settings settings;
  std::uint64_t linger_ns = 0;
  bool direct = true;
  const access_source* access = nullptr; ///< which groups a caller may know of; null: all
  /// Messages for as many reads as there can be logs of groups. Outlives the actor.
  runtime::message_pool<read_request>* reads = nullptr;
  lag_watch* lags = nullptr;              ///< outlives the actor
  runtime::metric_set* metrics = nullptr; ///< of its own
  transaction_settings transactions{};
  transaction_watch* watch = nullptr; ///< The watch outlives the actor.
  share_board* shares = nullptr;      ///< The board outlives the actor.
  /// Idle groups are kept so long. Without a value, the version that made the cluster decides.
  std::optional<std::uint64_t> retention_s{};
  /// The actor calls the function, if there is one, for each event that operators should see.
  std::function<void(const std::string& group, const wire::group_event&)> note_event{};
};

class group_actor final : public caf::event_based_actor,
                          private journal_host,
                          private group_log_host,
                          private transaction_log_host {
 public:
  /// `home` outlives the actor.
  group_actor(caf::actor_config& config, const group_actor_options& options,
              storage::data_dir& home);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "groups"; }

 private:
  struct open_group_log {
    open_group_log(log_id id, const group_settings& settings, group_actor& actor)
        : log(id, settings.node, actor), core(log, settings, actor, actor.topics_),
          transactions(log, actor.transaction_settings_, actor, actor.partitions_, actor.clock_,
                       *actor.options_.metrics) {}
    internal_log log;
    group_log core;
    transaction_log transactions;
    std::vector<node_id> wanted; ///< replicas, as told last
    std::vector<node_id> mute;   ///< those of them without a vote
    confirmed_reads reads;
  };

  /// The request waits at a coordinator that will be ready in a moment.
  struct early_request {
    control_request request;
    std::uint64_t since_ns = 0;
  };

  // -- journal_host
  void write_entry(log_id log, std::uint64_t cookie, std::vector<std::byte> entry) override;
  void count_segments(log_id log) override;
  void snapshot_written(log_id log, batch_number first) override;

  // -- group_log_host
  void reply(const reply_address& to, wire::command code, byte_view payload) override;
  void refuse(const reply_address& to, errc code, const std::string& sentence) override;
  void rebalanced(const std::string& group, const cluster::rebalance_event& what) override;
  void call_coordinator(log_id log, node_call call) override;
  void event_recorded(const std::string& group, const wire::group_event& event) override;

  // -- transaction_log_host
  void call_for_transaction(log_id log, node_call call) override;
  void confirm_for_transaction(log_id log, std::uint64_t cookie) override;

  void answered(std::vector<node_answer>& answers);
  void run(open_group_log& one);
  void send_calls();
  void tick();
  void place(const groups_placed& what);
  void open(std::uint32_t number, const groups_placed& what);
  void read_on(log_id log);
  void read(read_reply& reply);
  void look(log_id log);
  void capture(const capture_tables& wanted);
  void find_positions(const find_group_positions& wanted) const;
  void handle(const control_request& request);
  [[nodiscard]] bool needs_confirmation(const open_group_log& one, const control_request& request);
  void handle_without_logs(const control_request& request);
  void serve(open_group_log& one, const control_request& request);
  [[nodiscard]] open_group_log* log_for(const control_request& request);
  void refuse_or_hold(const control_request& request, const std::string& sentence,
                      bool holds = false);
  void look_at_early();
  void list(const control_request& request);
  void take_mirrored(const control_request& request);
  void list_groups_of(const group_log& core, const control_request& request);
  void confirm(log_id log);
  void confirmed(const leadership_confirmed& what);
  void refuse_unconfirmed(const control_request& request);
  void see(const topics_seen& what);
  void look_at_topics();
  void look_at_lags();
  void set_expiry();
  void note_shares(std::uint64_t now_ns);
  [[nodiscard]] open_group_log* find(log_id log);
  [[nodiscard]] std::size_t shard_of(log_id log) const noexcept {
    return log.value % routes_.storage.size();
  }

  const group_actor_options options_;
  storage::data_dir& home_;
  runtime::real_clock clock_;
  coordinator_routes routes_;
  topic_directory topics_;
  partition_index partitions_{topics_};
  transaction_settings transaction_settings_ = options_.transactions;
  std::vector<node_call> calls_; ///< The calls of one message leave together.
  std::uint64_t report_due_ns_ = 0;
  std::uint64_t users_due_ns_ = 0; ///< The largest users of the shares are searched again then.
  cluster::expiry_policy expiry_;
  bool logs_known_ = false;                           ///< also where there are none
  bool topics_changed_ = false;                       ///< the next tick tells the groups
  std::vector<std::unique_ptr<open_group_log>> logs_; ///< by number
  std::vector<early_request> early_;
  std::uint64_t first_placed_ns_ = 0; ///< when this node heard of the logs
  std::size_t lag_log_ = 0;           ///< the log and the last group of the look under way
  std::string lag_group_;
  lag_slice lag_slice_;          ///< The slice waits here for the places of its offsets.
  std::size_t lag_searches_ = 0; ///< So many searches for these places are under way.
};

} // namespace lance::actors
