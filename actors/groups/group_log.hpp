// The state machine of consumer groups on one `__groups` log: its table, and,
// while this node leads the log, the coordinators of its groups: those whose partitions LANCE
// assigns, and in classic_groups those of Kafka's classic protocol, whose members do that. A mixed
// group has members of both of Kafka's protocols, and is of the first kind. Requests come in as
// decoded frames and are answered when what they changed is applied.
//
// Plain: time is an argument, and what has to be done is asked of a host, from within the calls.
// One owner.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/gate.hpp"
#include "actors/groups/classic_groups.hpp"
#include "actors/groups/consumer_members.hpp"
#include "actors/groups/group_answers.hpp"
#include "actors/groups/group_memory.hpp"
#include "actors/groups/lag_slice.hpp"
#include "actors/groups/mirror_gate.hpp"
#include "actors/groups/mixed_members.hpp"
#include "actors/groups/offset_places.hpp"
#include "actors/groups/past_subscriptions.hpp"
#include "actors/groups/recent_readers.hpp"
#include "actors/groups/transactional_offsets.hpp"
#include "actors/journal/internal_log.hpp"
#include "actors/messages/topic_directory.hpp"
#include "cluster/groups/group_coordinator.hpp"
#include "cluster/groups/group_expiry.hpp"
#include "runtime/formats_in_use.hpp"
#include "wire/group_commands.hpp"

namespace lance::wire {
struct mirror_group_change;
struct mirror_groups_request;
} // namespace lance::wire

namespace lance::actors {

struct group_settings {
  node_id node;
  std::uint32_t session_timeout_ms = 30'000;        ///< of members that name none
  std::uint32_t heartbeat_ms = 0;                   ///< 0: the default of the member's protocol
  const runtime::formats_in_use* formats = nullptr; ///< outlives it
  const access_source* access = nullptr;            ///< which topics a client may see; null: all
  runtime::memory_share* memory = nullptr;          ///< of all groups of the node; null: no bound
  /// The election timeout is 0 on a node that runs alone, whose coordinators have no successor.
  std::uint64_t election_ns = 0;
  std::uint32_t initial_rebalance_delay_ms = cluster::classic_options{}.first_wait_ms;
};

/// Carries out what a log of groups wants.
class group_log_host {
 public:
  virtual void reply(const reply_address& to, wire::command code, byte_view payload) = 0;
  virtual void refuse(const reply_address& to, errc code, const std::string& sentence) = 0;
  /// Sends a call to the coordinator of a transaction, or to the leaders of partitions.
  /// group_log::answered() gets the answer.
  virtual void call_coordinator(log_id log, node_call call) = 0;
  /// A group's partitions were shared out anew.
  virtual void rebalanced(const std::string& group, const cluster::rebalance_event& what) = 0;
  /// The coordinator has completed an event that an operator has caused, or that harms the group.
  virtual void event_recorded(const std::string& group, const wire::group_event& event) = 0;

 protected:
  ~group_log_host() = default;
};

class group_log final : public state_machine {
 public:
  /// Attaches itself to the log. All but `settings` outlive it.
  group_log(internal_log& log, const group_settings& settings, group_log_host& host,
            const topic_directory& topics);
  group_log(const group_log&) = delete;
  group_log& operator=(const group_log&) = delete;

  [[nodiscard]] bool owns(std::uint8_t kind) const noexcept override {
    return cluster::is_group_entry(kind);
  }
  [[nodiscard]] result<errc> apply(byte_view entry, std::uint64_t now_ns) override;
  void clear() override { table_ = cluster::group_table{}; }
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const override;
  void became_leader(std::uint64_t now_ns) override;
  void lost_leadership() override;
  void tick(std::uint64_t now_ns) override;

  /// The owner calls the function before each tick. Until the first call, no group expires.
  void set_expiry(const cluster::expiry_policy& policy) noexcept { policy_ = policy; }
  [[nodiscard]] const cluster::group_table& table() const noexcept { return table_; }
  /// Returns the used part of the node's memory for groups, or of a nearer bound of this log.
  [[nodiscard]] double saturation() const noexcept;

  /// Topics have changed.
  void look_at_topics(std::uint64_t now_ns);
  void handle(const control_request& request, std::uint64_t now_ns);
  void answered(const node_answer& answer, std::uint64_t now_ns);
  /// Not of one group.
  [[nodiscard]] std::vector<wire::group_summary> list() const;
  /// Adds the groups whose names follow `last_group`, and moves that name on. Returns false if the
  /// slice is full before the last of them.
  [[nodiscard]] bool fill(lag_slice& slice, std::string& last_group, std::uint64_t now_ns) const;
  /// Finds the places of the unplaced offsets in groups that fill() has just added. The groups stay
  /// where they are until `then` is called.
  void place_offsets(std::span<lag_slice::group> groups, std::uint64_t now_ns,
                     std::function<void()> then);
  /// Lets the table keep gaps, if this node leads and the format level allows it.
  void start_gaps();
  /// Lets the table assign reset marks, on the same conditions.
  void start_reset_marks();
  /// Writes the checks that belong to groups of this log.
  void note_checks(std::span<const cluster::group_gap_check> checks);
  /// Writes the starts, habits and events that belong to groups of this log.
  void note_findings(std::span<const cluster::group_entry> entries);
  /// Serves MirrorGroups. The caller has checked that all groups belong to this log.
  void change_mirrored(const reply_address& to, const wire::mirror_groups_request& asked,
                       std::uint64_t now_ns);

 private:
  using member_number = cluster::member_number;
  /// Names a topic that is not known here yet: it may have just been made through another node.
  struct early_join {
    control_request request;
    std::uint64_t until_ns = 0;
  };
  struct waiting_member {
    member_number number;
    reply_address to;
    std::string consumer{}; ///< its member id, if it speaks Kafka's consumer protocol
    /// The function answers a classic request. `consumer` is then the member's name in the row.
    std::function<void()> answer{};
  };
  struct commit_verdict {
    cluster::error_code error{};              ///< An error here rejects the whole request.
    std::vector<cluster::error_code> codes{}; ///< Otherwise each offset has a code.
    member_number owner{}; ///< The owner, if any, has all partitions of the request.
  };
  struct led_group {
    cluster::group_coordinator core;
    std::set<topic_id> topics; ///< that the core was told of
    std::vector<waiting_member> joining;
    std::vector<waiting_member> leaving;
    std::uint64_t generation = 0; ///< that was told of
    consumer_members consumers{};
    std::size_t joining_bytes = 0; ///< the memory of joins that are not in the table yet
    /// Until then a large group collects joins and released partitions for one entry.
    std::uint64_t batch_until_ns = 0;
    bool batch_due = false;
    mixed_members classic{};
    bool drains = false; ///< Only classic members are left.
  };
  /// An entry that changes the kind of a group is under way.
  struct conversion {
    std::vector<control_request> held{};
    std::size_t held_bytes = 0;
    mixed_members members{};
  };

  led_group& lead(const std::string& group, std::uint64_t now_ns);
  void tell_topics(led_group& one, std::span<const topic_id> more);
  void pump(const std::string& group, std::uint64_t now_ns);
  void planned_is_settled(const std::string& group, const journal_writer::outcome& what);
  void rebalanced(const std::string& group, const cluster::rebalance_event& what);
  void refuse_waiting(const led_group& one, errc why = errc::forward_failed);
  void answer_joined(const std::string& group, led_group& one);
  void answer_left(const std::string& group, led_group& one);
  void forget_deleted_topics();
  void forget_unused_groups();
  /// Entries as the nodes of this cluster read them.
  [[nodiscard]] std::vector<std::byte> bytes_of(cluster::group_entry entry) const;
  [[nodiscard]] bool has_extensions() const noexcept;

  // The expiry of groups: group_retention.cpp.
  [[nodiscard]] bool stores_marks() const noexcept;
  [[nodiscard]] bool is_wanted(const std::string& group) const;
  void expire_groups();
  void write_expiry(const cluster::group_entry& entry);
  [[nodiscard]] std::optional<cluster::groups_idle>
  mark_after(const cluster::group_entry& entry) const;
  void log_expiry(std::span<const std::string> groups) const;

  // The events of groups: group_events.cpp.
  /// Only an expiry may have several groups.
  [[nodiscard]] cluster::group_entry removal_of(std::vector<std::string> groups,
                                                wire::group_event_kind cause,
                                                const caller* who = nullptr) const;
  [[nodiscard]] cluster::group_entry removal_of(topic_id topic) const;
  void note_offset_deletion(const wire::get_group_positions_request& asked, const caller* who);
  void resume_from_events(const std::string& group);
  [[nodiscard]] wire::group_event shown_event(const cluster::stored_event& event) const;
  [[nodiscard]] std::vector<wire::group_partition_info>
  former_offsets(const cluster::stored_event& event) const;
  void list_events(wire::group_description& to, const visible_names& visible,
                   bool with_former) const;
  [[nodiscard]] bool is_open(const cluster::stored_event& event, std::uint64_t now_ms) const;
  void add_possible_commit(lag_slice::event& reset) const;
  void add_events(lag_slice& to) const;
  void announce_event(const cluster::event_noted& entry);

  // The gaps of groups: group_gaps.cpp.
  void write_checks(std::vector<cluster::group_gap_check> checks);
  void add_gaps(lag_slice::group& to, const cluster::group_table::group_state& group) const;
  void add_unstarted(lag_slice::group& to, const cluster::group_table::group_state& group) const;
  void list_gaps(wire::group_description& to, const cluster::gap_book& book,
                 const visible_names& visible) const;
  [[nodiscard]] result<cluster::group_entry> as_reset(result<cluster::group_entry> planned,
                                                      const caller* who) const;
  void note_former_readers();
  void note_reader(const wire::commit_classic_group_request& asked);
  [[nodiscard]] bool is_reset(const wire::commit_classic_group_request& asked) const;
  [[nodiscard]] result<> apply_and_log_gaps(const cluster::group_entry& entry);

  // The next functions serve mirrors, and are in mirrored_groups.cpp.
  struct mirror_call;
  /// Returns true after it has told the client to wait.
  [[nodiscard]] bool hold_for_mirror(const control_request& request, std::string_view group);
  void write_mirrored(const std::shared_ptr<mirror_call>& call,
                      const wire::mirror_group_change& change);
  void end_mirrored(mirror_call& call);

  // The node's memory for groups.
  [[nodiscard]] bool admit(std::string_view group, std::size_t bytes, memory_claim claim);
  [[nodiscard]] bool admit_member(const std::string& group, led_group& one, std::string_view name,
                                  std::span<const topic_id> topics);
  [[nodiscard]] bool admit_classic(const std::string& group, const classic_request& request);
  [[nodiscard]] std::size_t growth_by(const cluster::group_entry& entry) const;
  void count_memory();
  void write_counted(cluster::group_entry entry, journal_writer::continuation then);

  void join(const control_request& request, std::uint64_t now_ns, std::uint64_t wait_until_ns);
  void look_at_early();
  void heartbeat(const reply_address& to, byte_view payload, std::uint64_t now_ns);
  void commit(const reply_address& to, const result<wire::commit_group_request>& asked,
              std::uint64_t now_ns);
  void leave(const reply_address& to, byte_view payload, std::uint64_t now_ns);
  void set_offsets(const reply_address& to, const result<wire::set_group_offsets_request>& asked,
                   const caller* who);
  void make_group(const std::string& group, journal_writer::continuation then);
  void remove(const reply_address& to, const std::string& group, const caller* who);
  void send_away(const reply_address& to, byte_view payload, std::uint64_t now_ns);
  void describe(const control_request& request, const std::string& group, std::uint64_t now_ns);
  [[nodiscard]] wire::group_description described(const cluster::group_table::group_state& group,
                                                  unread_partitions unread,
                                                  std::uint64_t now_ns) const;
  void append(const reply_address& to, result<cluster::group_entry> planned);
  void append_offsets(const reply_address& to, const std::string& group,
                      result<cluster::group_entry> planned, memory_claim claim);
  void note_committer(const std::string& group, cluster::committer_kind committer);

  // Members that speak Kafka's consumer protocol: consumer_heartbeats.cpp.
  void handle_consumer(const control_request& request, const wire::classic_group_request& asked);
  void join_consumer(const control_request& request, const wire::classic_group_request& asked,
                     const wire::kafka::consumer_group_heartbeat_request& told);
  void hear_consumer(const reply_address& to, const wire::classic_group_request& asked,
                     const wire::kafka::consumer_group_heartbeat_request& told, const caller* who);
  consumer_member& adopt_consumer(const std::string& group, led_group& one, const std::string& id);
  [[nodiscard]] bool subscribe_consumer(const reply_address& to, const std::string& group,
                                        led_group& one, consumer_member& member,
                                        const wire::kafka::consumer_group_heartbeat_request& told,
                                        bool& changed);
  [[nodiscard]] bool match_pattern(consumer_member& member, const caller* who);
  [[nodiscard]] bool is_batching(const std::string& group, const led_group& one) const;
  void seat_batch(const std::string& group, led_group& one);
  void release_consumer(const reply_address& to, const wire::classic_group_request& asked,
                        const wire::kafka::consumer_group_heartbeat_request& told);
  void seat_consumer(const std::string& group, led_group& one, const std::string& id,
                     std::optional<cluster::assignment_strategy> strategy, const reply_address* to);
  void unseat_consumer(const std::string& group, led_group& one, const std::string& id,
                       const reply_address* to);
  void welcome_consumer(const reply_address& to, const std::string& group, led_group& one,
                        const std::string& id);
  void reply_consumer(const reply_address& to, const std::string& group, led_group& one,
                      const std::string& id, bool whole);
  void refuse_consumer(const reply_address& to, cluster::error_code why, std::string_view sentence);
  void remove_consumers(const reply_address& to, const std::string& group, const classic_form& form,
                        const cluster::classic_leave& leave);
  void follow_topics(const std::string& group, led_group& one);
  void forget_silent_consumers();
  [[nodiscard]] const cluster::group_member* find_seat(std::string_view group,
                                                       std::string_view member_id) const;

  // Groups with members of both of Kafka's protocols: mixed_groups.cpp.
  void make_mixed(const control_request& join, const std::string& group,
                  std::optional<cluster::assignment_strategy> strategy);
  void look_at_mixed_groups();
  void follow_kind(const cluster::group_entry& applied);
  void convert(const std::string& group, const cluster::group_entry& entry);
  [[nodiscard]] bool hold_for_conversion(const control_request& request, std::string_view group);
  [[nodiscard]] bool takes_classic_members(const std::string& group, const led_group& one) const;
  [[nodiscard]] mixed_members::context context_of(const std::string& group, led_group& one) const;
  void reply_classic(const reply_address& to, const classic_form& form,
                     const cluster::classic_answer& answer);
  void handle_mixed(const reply_address& to, const std::string& group, const classic_form& form,
                    classic_request request);
  [[nodiscard]] cluster::error_code validate_mixed(const std::string& group,
                                                   const cluster::classic_join& join);
  [[nodiscard]] cluster::error_code join_mixed(const reply_address& to, const std::string& group,
                                               const classic_form& form,
                                               cluster::classic_join join);

  // The settings of groups: group_configs.cpp.
  void configure(const control_request& request);
  [[nodiscard]] std::uint32_t session_timeout_of(std::string_view group) const;
  [[nodiscard]] wire::group_config effective(wire::group_config own) const;

  // Commits of Kafka's clients: kafka_commits.cpp.
  void commit_classic(const reply_address& to,
                      const result<wire::commit_classic_group_request>& asked, const caller* who);
  [[nodiscard]] commit_verdict validate_commit(const wire::commit_classic_group_request& asked);
  [[nodiscard]] commit_verdict validate_consumer(const wire::commit_classic_group_request& asked,
                                                 const cluster::group_member& seat);
  [[nodiscard]] static bool is_kafka_member(const cluster::group_member& member,
                                            const led_group& one);
  [[nodiscard]] cluster::error_code admit_pending(const wire::commit_classic_group_request& asked,
                                                  std::size_t bytes);
  void store_commit(const reply_address& to, const wire::commit_classic_group_request& asked,
                    std::vector<cluster::error_code> codes, member_number owner, const caller* who);
  void reply_codes(const reply_address& to, const std::vector<cluster::error_code>& codes);

  // Other clients of Kafka.
  [[nodiscard]] bool has_assigned_members(const std::string& group) const;
  void handle_classic(const control_request& sent);
  void tell_positions(const control_request& request);
  void delete_positions(const reply_address& to, byte_view payload, const caller* who);
  [[nodiscard]] bool reads(const cluster::group_table::group_state& group, topic_id topic) const;
  void reply_code(const reply_address& to, cluster::error_code code);
  void send_classic_away(const reply_address& to, const wire::remove_group_member_request& asked);
  void refuse(const reply_address& to, errc code);
  void reply_status(const reply_address& to, const std::string& group, member_number member,
                    const cluster::heartbeat_reply& status,
                    std::span<const wire::group_partition> owned);

  const group_settings settings_;
  group_log_host& host_;
  const topic_directory& topics_;
  cluster::group_table table_;
  internal_log& journal_;
  std::uint64_t now_ns_ = 0; ///< of the call that is under way
  std::uint64_t charge_ = 0; ///< counts the times this node took charge
  classic_groups classic_;
  transactional_offsets transactional_;
  offset_places places_;
  std::map<std::string, led_group, std::less<>> led_;
  std::map<std::string, conversion, std::less<>> conversions_;
  std::vector<early_join> early_;
  std::set<topic_id> forgetting_;                                     ///< entries are under way
  std::map<std::string, std::uint64_t, std::less<>> unused_since_ns_; ///< groups
  std::uint64_t look_at_unused_ns_ = 0;
  std::uint64_t topics_version_ = 1; ///< counts the changes of the topics
  past_subscriptions past_subscriptions_;
  recent_readers readers_;
  /// The addresses from which Kafka's requests have reset a group, as tags without a client id.
  recent_readers committers_;
  group_memory memory_;
  std::size_t writing_bytes_ = 0; ///< the memory of offsets on their way into the table
  /// Below format level 4 only the coordinator knows which groups Kafka's clients committed last.
  std::set<std::string, std::less<>> committed_by_kafka_;
  cluster::expiry_policy policy_;
  cluster::group_expiry expiry_{table_};
  std::size_t expiry_entries_ = 0;  ///< The count has the marks and removals under way.
  std::size_t gap_entries_ = 0;     ///< The count has the checks under way.
  bool starts_reset_marks_ = false; ///< The entry is under way.
  mirror_gate gate_{topics_};
};

} // namespace lance::actors
