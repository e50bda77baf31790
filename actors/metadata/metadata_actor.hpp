// Carries the table of topics and the book of consumers: answers control commands, makes changes
// committed in `__meta` before they count, and has the logs opened and deleted. The tables follow
// the committed log on every node, and changes are its leader's: a single node is a cluster of one.
// On the default workers; one per node.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include <caf/event_based_actor.hpp>

#include "actors/auth/access_book.hpp"
#include "actors/auth/quota_book.hpp"
#include "actors/journal/internal_log.hpp"
#include "actors/messages/cluster_messages.hpp"
#include "actors/messages/control_request.hpp"
#include "actors/messages/group_messages.hpp"
#include "actors/messages/leader_map.hpp"
#include "actors/messages/messages.hpp"
#include "actors/messages/read_messages.hpp"
#include "actors/metadata/journal.hpp"
#include "actors/metadata/metadata_machine.hpp"
#include "actors/metadata/plan_turns.hpp"
#include "actors/metadata/table_news.hpp"
#include "actors/tees/tee_reach.hpp"
#include "cluster/metadata/cluster_notes.hpp"
#include "cluster/metadata/topic_checks.hpp"
#include "runtime/clock.hpp"
#include "runtime/metrics.hpp"
#include "wire/access_commands.hpp"
#include "wire/remote_settings.hpp"

namespace lance::actors::remote {
class service;
}

namespace lance::actors {

class tables_observer;

struct member_options {
  /// No other node can join while this process runs: it has no port for others.
  bool alone = false;
  std::uint64_t election_ns = s_in_ns;
  std::string cluster_name;
  cluster::node_row self;                 ///< as others are to know it
  std::vector<node_id> expected;          ///< the nodes that form the cluster, this one among them
  std::map<node_id, std::string> peers{}; ///< The addresses in replication.peers.
  /// Of an earlier start, or of a node that begins a cluster with its own data. None: there is no
  /// cluster yet.
  std::optional<cluster::cluster_notes> notes;
  /// The journal was read up to here before the actors were made: its node is the only voter.
  std::optional<byte_offset> read_to{};
  /// Of the tables, and not in the journal yet.
  std::vector<cluster::topology_entry> unwritten{};
  storage::disk* door = nullptr;                        ///< outlives the actor, as the next
  runtime::message_pool<read_request>* reads = nullptr; ///< of two messages
  /// Told when it changes: what GetClusterStatus says; `ready`: a leader is known, and the tables
  /// here are whole. `current`: the replicas here have caught up since the start.
  std::function<void(const wire::cluster_status&, bool ready, bool current)> tell_status =
      [](const wire::cluster_status&, bool, bool) {};
  /// Told every second: what is wrong, as far as this node knows.
  std::function<void(const std::vector<wire::finding>&)> tell_findings =
      [](const std::vector<wire::finding>&) {};
};

/// What new tees may be, by this node's configuration.
struct tee_rules {
  tee_reach reach;
  std::string token_file;
  /// Clients connect over loopback and may do everything: they reach what the node reaches, so that
  /// nothing is lent to them. With authentication a proxy may stand before it.
  bool clients_are_here = false;
};

struct metadata_options {
  node_id node;
  std::string version;
  std::string commit; ///< empty: not known
  /// Why this node is not ready, as its probes see it. Any thread.
  std::function<std::optional<wire::unready_reason>()> unready = [] { return std::nullopt; };
  /// Why requests on this node stall; none: they do not.
  std::function<std::optional<wire::stall_cause>()> stall = [] { return std::nullopt; };
  /// Returns whether the threads of this node wait for a CPU during that stall.
  std::function<bool()> lacks_cpu = [] { return false; };
  std::function<std::optional<bool>()> reads_bucket = [] { return std::nullopt; };
  /// Returns the transaction of this node for which readers wait. Any thread may call it.
  std::function<std::optional<wire::held_transaction>()> held_transaction = [] {
    return std::nullopt;
  };
  std::uint64_t max_frame_bytes = 16 * MiB;
  std::uint64_t linger_ns = 0;
  bool direct = true;
  std::string backend; ///< shown by Hello
  std::string http;    ///< shown by Hello
  /// For a node that runs alone: its address that clients get; empty: as they reached it.
  std::string advertised;
  std::vector<wire::listener_address> listeners; ///< See wire::node_condition.
  std::function<std::uint64_t()> flush_ns = [] { return std::uint64_t{0}; }; ///< shown by Hello
  wire::retention retention; ///< of topics without limits of their own
  std::uint64_t retention_grace_s = 60;
  std::string_view retention_rule;      ///< Configured default; empty if the cluster's age decides.
  wire::topic_settings topic_defaults;  ///< See wire/topic_defaults.hpp.
  std::uint32_t default_partitions = 1; ///< Of new topics that follow defaults.
  std::uint32_t default_replicas = 0;   ///< The same; with 0, the cluster's default holds.
  bool raises_replicas = true;          ///< A default of two replicas gives three.
  wire::remote_node remote{};
  remote::service* bucket = nullptr; ///< The service outlives the actor; null without [remote].
  /// Which topics a caller may know of, and who may come in; null: everybody, to all. Learns what
  /// the journal says about it.
  access_source* access = nullptr;
  quota_book* quotas = nullptr; ///< learns those of identities; null: no one is limited
  std::uint32_t group_logs = 1; ///< that groups are spread over, where none has come yet
  /// Told when the journal takes no entries any more, or does again.
  std::function<void(bool writable)> journal_writable = [](bool) {};
  /// Receives the node's position in `__meta`, before and after entries are applied.
  std::function<void(byte_offset committed, byte_offset applied)> report_position =
      [](byte_offset, byte_offset) {};
  /// This node has memory for so many replicas of partitions.
  std::uint64_t partitions_max = cluster::placements_max;
  /// The function hears every second how many replicas this node has, whether a version in
  /// which consumer groups expire has founded the cluster, and whether a topic is tiered.
  std::function<void(std::size_t replicas, bool is_new, bool any_tiered)> tell_tables =
      [](std::size_t, bool, bool) {};
  member_options member{};
  tee_rules tees{};
  storage::log_extents* extents = nullptr; ///< The extents outlive the actor.
  std::vector<tables_observer*> observers; ///< The observers outlive the actor.
};

/// The journal, `__meta`, as if it were a topic.
[[nodiscard]] cluster::topic journal_row();

class metadata_actor final : public caf::event_based_actor, private journal_host {
 public:
  metadata_actor(caf::actor_config& config, const metadata_options& options,
                 journal_contents contents, storage::data_dir& home);
  ~metadata_actor() override;

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "metadata"; }

 private:
  using continuation = std::function<void(bool made, errc refusal)>;
  class cluster_part; ///< this node as a part of its cluster; it has the next six
  class node_part;
  class state_part;
  class replica_part;
  class leader_part;
  class health_part;
  class admin_part;
  class tee_part;
  class mirror_part;
  class bucket_part;

  // -- journal_host
  void write_entry(log_id log, std::uint64_t cookie, std::vector<std::byte> entry) override;
  void count_segments(log_id log) override;
  void snapshot_written(log_id log, batch_number first) override;

  void changed(const applied_entry& what);
  void being_made(const cluster::topic& row);
  void made(topic_id id);
  [[nodiscard]] bool takes_records(const cluster::topic& row);
  void handle(control_request& request);
  void list_topics(const control_request& request);
  void list_soon(topic_id unready, const control_request& request);
  void create(const reply_address& to, wire::topic_change_request asked, wire::topic_form form);
  void plan_creation(const reply_address& to, const wire::topic_change_request& asked,
                     wire::topic_form form);
  /// Writes a change of the topic table, and behind it the places of assigned partitions.
  void change(const reply_address& to, const cluster::metadata_entry& entry,
              std::vector<std::vector<node_id>> assignments,
              std::function<void(const applied_entry&)> then);
  /// Plans a change of topics, tees or access rights when the tables have all changes before.
  /// Refused when too many wait.
  void in_turn(const reply_address& to, plan_turns::plan change);
  void remove(const reply_address& to, topic_id id);
  void vanishes(const std::string& name) { ++vanishing_[name].logs; }
  void vanished(const std::string& name, bool gone);
  /// Calls `reply` with the changed topic. Refusals and dry runs are answered here.
  void set_policy(const control_request& from, topic_id id, wire::topic_change_request request,
                  std::function<void(const cluster::topic&)> reply);
  /// Returns the topic as the caller may see it: without its settings if an ACL denies those.
  [[nodiscard]] wire::topic_info info_for(const caller* who, const cluster::topic& row) const;
  [[nodiscard]] cluster::topic_facts topic_facts() const;
  void refuse_topic(const reply_address& to, const wire::topic_change_request& request,
                    const cluster::topic_refusal& refusal);
  void subscribe(const reply_address& to, const wire::subscribe_request& asked);
  void commit(const reply_address& to, const wire::commit_offset_request& asked);
  void describe(const control_request& request, const wire::describe_topic_request& asked);
  [[nodiscard]] wire::cluster_status status() const;
  /// What clients know this node's cluster by: its uuid, that of the data directory on a node that
  /// runs alone. Empty while the cluster is not formed.
  [[nodiscard]] std::string cluster_uuid() const;
  [[nodiscard]] std::vector<wire::log_origin> origins_of(const std::vector<log_id>& logs) const;
  void tell_name(topic_id id, const std::string& name);
  void tell_partition(log_id log, std::optional<topic_id> topic);
  /// These nodes have a replica of the log, the preferred leader first. None: it is gone.
  void tell_placed(log_id log, const std::vector<node_id>& replicas);
  [[nodiscard]] bool leads(log_id log) const { return leaders_.where(log).at == place::here; }
  /// The table has all nodes that the cluster began with: only then partitions get replicas, and
  /// the default topic gets them first.
  [[nodiscard]] bool is_formed() const noexcept {
    return contents_.places.find(cluster::log_of(cluster::default_topic_id)) != nullptr;
  }
  // metadata_access.cpp
  void tell_rights();
  void describe_access(const control_request& request);
  void describe_storage(const control_request& request);
  void change_access(const control_request& request);
  void change_access(const reply_address& to, const caller& who, const wire::access_change& asked);
  [[nodiscard]] result<cluster::security_entry> plan_access(const wire::access_change& asked,
                                                            std::string& why) const;
  // metadata_groups.cpp
  void tell_topic(topic_id id);
  void tell_all_topics();
  void tell_topics(topics_seen news);
  void tell_nodes(std::span<const nodes_seen::node> connected);
  [[nodiscard]] std::uint32_t group_logs() const;
  /// `__meta`, and the logs of consumer groups.
  [[nodiscard]] std::vector<log_id> internal_logs() const;
  void make_group_logs();
  void place_groups();
  struct unfence_plan {
    std::vector<log_id> logs; ///< This node has replicas of these logs. The list is not empty.
    bool replicated = false;  ///< Other nodes have replicas too, and repair those of this node.
    std::string otherwise{};  ///< If set, this is the refusal when no fence is lifted here.
    std::shared_ptr<const caller> who{};
  };
  /// Works like find(), and also knows `__groups`, as a topic whose partitions are its logs.
  [[nodiscard]] std::optional<cluster::topic>
  find_to_unfence(const reply_address& to, const wire::describe_topic_request& asked);
  void unfence(const control_request& request, const wire::describe_topic_request& asked);
  void unfence(const reply_address& to, const cluster::topic& row, const unfence_plan& plan);
  void unfenced(const reply_address& to, const caller* who, const cluster::topic& row);
  /// The topic that is asked for; when there is none, the refusal is on its way. The journal goes
  /// by its name, for who looks after the node.
  [[nodiscard]] std::optional<cluster::topic> find(const reply_address& to,
                                                   const wire::describe_topic_request& asked);
  std::uint64_t remember(continuation then);
  void resume(std::uint64_t cookie, bool made, errc refusal);
  /// Those who wait for a log to be usable, or to be gone.
  void await(log_id log, continuation then) { awaited_[log.value].push_back(std::move(then)); }
  void arrived(log_id log, bool made, errc refusal);
  void arrive_all();

  // metadata_partitions.cpp
  struct partition_log {
    std::uint32_t partition = 0;
    log_id log;
  };
  /// Partition 0, whose log has the topic's number, and the others as far as they have one.
  [[nodiscard]] std::vector<partition_log> logs_of(const cluster::topic& row) const;
  /// For every log of the topic to be usable, those included that have no number yet.
  void await_all(const cluster::topic& row, continuation then);
  /// For the logs of a topic that was deleted to be gone.
  void await_gone(topic_id id, std::vector<log_id> logs, continuation then);
  void placed(log_id log);
  void unplaceable(topic_id id, errc why);
  void ask_for(log_id log, std::function<void(const log_described&)> then);
  void ask_for_all(const cluster::topic& row,
                   std::function<void(std::vector<wire::partition_info>)> then);
  void describe_all(const describe_partitions& wanted);
  void tell_changed(const reply_address& to, const caller* who, const cluster::topic& row,
                    bool shorter);
  void tell_description(const reply_address& to, wire::topic_info topic,
                        std::vector<wire::partition_info> partitions);

  void reply(const reply_address& to, wire::command code, byte_view payload);
  void reply_json(const reply_address& to, const std::string& json);
  void refuse(const reply_address& to, errc code, const std::string& sentence);
  [[nodiscard]] storage::log_policy journal_policy() const;
  /// Returns whether this node has a bucket, and may write the formats of tiered storage.
  [[nodiscard]] bool may_use_bucket() const;
  [[nodiscard]] storage::retention_policy retention_of(const cluster::topic& row) const;
  /// Returns whether the topic is a mirror that has not been taken over.
  [[nodiscard]] bool follows_source(std::string_view topic) const;
  [[nodiscard]] std::string_view default_retention_rule() const;
  [[nodiscard]] std::size_t shard_of(log_id log) const noexcept {
    return log.value % routes_.storage.size();
  }
  [[nodiscard]] bool known(log_id log) const noexcept {
    return contents_.topics.find(topic_id{log.value}) != nullptr ||
           contents_.places.find(log) != nullptr;
  }

  const metadata_options options_;
  journal_contents contents_;
  storage::data_dir& directory_;
  runtime::real_clock clock_;
  metadata_routes routes_;
  metadata_machine machine_;
  internal_log journal_;
  table_news news_;
  leader_map leaders_;
  std::unique_ptr<cluster_part> cluster_;
  std::unique_ptr<tee_part> tees_;
  std::unique_ptr<mirror_part> mirrors_;
  std::unique_ptr<bucket_part> bucket_;
  std::uint64_t next_cookie_ = 1;
  std::unordered_map<std::uint64_t, continuation> waiting_;
  std::unordered_map<std::uint32_t, std::vector<continuation>> awaited_; ///< by log
  /// The same for partitions whose log has no number yet.
  std::map<std::pair<topic_id, std::uint32_t>, std::vector<continuation>> unplaced_;
  std::unordered_map<std::uint64_t, std::function<void(const log_described&)>> describing_;
  plan_turns turns_;
  /// A topic of which directories are not out of the way yet, by its name.
  struct vanishing {
    std::size_t logs = 0; ///< that are being removed
    bool stuck = false;   ///< a directory cannot be moved; the next start tries again
    std::vector<std::function<void()>> waiting; ///< to use the name again
  };
  std::unordered_map<std::string, vanishing> vanishing_;
  /// Topics with logs that take no records yet, and who waits for them.
  std::map<topic_id, std::vector<std::function<void()>>> made_soon_;
  bool making_group_logs_ = false;
  bool disk_full_ = false; // no new topics: each takes space
};

} // namespace lance::actors
