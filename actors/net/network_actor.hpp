// Accepts clients and carries their connections: bytes in, batches to ingestion and requests to
// storage and metadata, replies out. One per network lane; connections, listener and buffers are
// its own.
#pragma once

#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include <caf/actor.hpp>

#include "actors/auth/access_book.hpp"
#include "actors/auth/gate.hpp"
#include "actors/auth/quota_book.hpp"
#include "actors/auth/tls_source.hpp"
#include "actors/messages/cluster_messages.hpp"
#include "actors/messages/event_limit.hpp"
#include "actors/messages/group_messages.hpp"
#include "actors/messages/leader_map.hpp"
#include "actors/messages/messages.hpp"
#include "actors/messages/stall_report.hpp"
#include "actors/net/batch_post.hpp"
#include "actors/net/client_logins.hpp"
#include "actors/net/connection.hpp"
#include "actors/net/flapping_links.hpp"
#include "actors/net/inner_line.hpp"
#include "actors/net/lwp_protocol.hpp"
#include "actors/net/partition_fetches.hpp"
#include "actors/net/request_memory.hpp"
#include "actors/net/secure_stream.hpp"
#include "actors/net/silent_clients.hpp"
#include "runtime/lane.hpp"
#include "runtime/memory_shares.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

class client_table;

struct network_options {
  std::uint16_t number = 0; ///< of this actor; in reply addresses
  node_id node;
  /// Listening sockets, the actor's from now on. Their listeners outlive the actor.
  std::vector<std::pair<int, const client_listener*>> sockets;
  /// Counts the clients of all network actors; beyond its limit a connection is closed at once.
  runtime::memory_share* places = nullptr;
  runtime::memory_share* requests = nullptr; ///< each of the node's `lanes` has an equal part of it
  std::uint32_t lanes = 1;
  std::uint32_t max_frame_bytes = 16 * MiB;
  std::uint64_t idle_timeout_ns = 0;            ///< 0: none
  std::optional<std::uint64_t> kafka_idle_ns{}; ///< See silent_clients.
  bool tcp_nodelay = true;
  const access_source* access = nullptr; ///< null: nobody is asked who it is
  quota_book* quotas = nullptr;          ///< null: nobody is limited; outlives the actor
  protocol_factory speak = begin_lwp;    ///< what clients may speak
  /// Bounds the fetched records that wait for clients outside of pools; null: there is no bound.
  runtime::memory_share* kept_answers = nullptr;
  stall_report* stalls = nullptr;  ///< outlives the actor; null: nothing is reported
  client_table* clients = nullptr; ///< The table outlives the actor. Without it nothing is listed.
  bool zero_copy_send = false;
};

/// Memory of one network actor; made before the actor system and destroyed after it.
struct network_memory {
  std::unique_ptr<runtime::buffer_pool> assembly; ///< torn frames
  std::unique_ptr<runtime::buffer_pool> send;     ///< replies on their way out
  std::unique_ptr<runtime::buffer_pool> plain;    ///< what was decrypted; with TLS only
  std::unique_ptr<runtime::buffer_pool> cipher;   ///< what was encrypted; with TLS only
  runtime::message_pool<frames> frames_messages{messages_in_flight};
  /// Of fetches of one partition. They return at once; beyond these, messages are allocated.
  runtime::message_pool<read_request> read_messages{messages_in_flight};
  std::atomic<std::uint64_t> opened_bytes{0}; ///< decompressed payloads that wait for ingestion

  /// `plain_buffers`: as many as the lane receives into; 0 without TLS.
  static result<std::unique_ptr<network_memory>> make(std::uint32_t assembly_buffers,
                                                      std::uint32_t plain_buffers, int numa_node);
};

class network_actor final : public runtime::resident_actor<>,
                            private connection_host,
                            private protocol_host,
                            private secure_host,
                            private fetch_host,
                            private login_host,
                            private runtime::lane_timer {
 public:
  network_actor(caf::actor_config& config, const network_options& options, network_memory& memory,
                runtime::metric_set& metrics);
  ~network_actor() override;

  caf::behavior make_behavior() override;
  void on_exit() override;
  bool poll() override;
  [[nodiscard]] bool ready() const override;
  const char* name() const override { return "network"; }

 private:
  // -- connection_host
  std::unique_ptr<client_protocol> begin_protocol(connection& which, std::byte first) override;
  void activate(connection& which) override;
  void waits_no_longer(connection& which) override;
  runtime::buffer_ref send_buffer() override { return memory_.send->take(); }
  void wants_send_buffer(connection& which) override;
  bool keep_answer(std::size_t bytes) override;
  void answer_gone(std::size_t bytes) override;
  void replied(reply_kind kind, std::uint64_t began_ns, std::size_t count) override;
  [[nodiscard]] bool turn_is_over() override;
  [[nodiscard]] bool memory_is_scarce() const override { return requests_.scarce(); }
  void ended(connection& which) override;
  void request_run(run_request request) override;
  [[nodiscard]] std::uint64_t now_ns() const override { return now_ns_; }

  // -- protocol_host
  batch_route route(connection& from, log_id log) override;
  frames* room_for(log_id log, std::size_t pieces, bool copied) override {
    return batches_.room_for(log, pieces, copied, now_ns_);
  }
  bool ingest_compressed(const incoming_batch& batch, std::span<const byte_view> pieces,
                         result<>& opened) override;
  bool forward(connection& from, std::uint64_t ticket, const client_frame& frame) override;
  std::function<void(control_reply)> reply_channel() override;
  std::uint64_t quota_wait(connection& from, const client_frame& frame) override;
  bool hold_for_quota(connection& which, std::uint64_t wait_ns) override;
  bool hold_unread_batch(connection& which, std::uint64_t wait_ns, bool acknowledged) override;
  bool pause_unread_batch(connection& which, std::uint64_t wait_ns) override;
  void count_produced(connection& by, log_id log, std::uint64_t bytes) override;
  std::uint64_t quota_debt_ns(connection& of, bool batches) override;
  void count_fetched(connection& by, log_id log, std::uint64_t bytes) override;
  bool request(connection& from, const client_frame& frame) override;
  std::uint64_t fetch_quota_wait(connection& from,
                                 const wire::fetch_partitions_request& wanted) override;
  bool fetch(connection& from, const wire::fetch_partitions_request& wanted,
             std::uint32_t extra_bytes) override;
  void wants_memory(connection& which) override;
  void wants_assembly(connection& which) override;
  [[nodiscard]] node_view view() const override {
    return {options_.node,
            topics_,
            nodes_,
            leaders_,
            group_logs_,
            topics_.lease().status(now_ns_),
            flapping_.awaits_return(now_ns_)};
  }
  [[nodiscard]] bool knows(connection& which) override { return logins_.knows(which); }
  [[nodiscard]] authorizer rights_of(connection& which) override;
  void note_refusal(connection& from, std::string_view command, const cluster::needed_right* right,
                    std::string_view name, permission why) override;
  void note_failed_login(connection& from, std::string_view user, std::string_view why) override {
    logins_.note_failure(from, user, why);
  }
  void wake_at(connection& which, std::uint64_t at_ns) override { logins_.wake_at(which, at_ns); }
  [[nodiscard]] sasl_step take_sasl_step(connection& from, sasl_mechanism& mechanism,
                                         byte_view message) override {
    return logins_.take_sasl_step(from, mechanism, message);
  }
  [[nodiscard]] wire::kafka::judged<record_batch_judge::judged_batch>
  judge_records(std::span<const byte_view> payload, bool count_compressed) override;
  void protocol_fault(wire::verdict why) override;
  std::string too_large(connection& which, std::uint32_t payload_bytes) override;
  void strange_frame(wire::frame_kind kind) override;

  // -- secure_host
  runtime::buffer_ref plain_buffer() override { return memory_.plain->take(); }
  runtime::buffer_ref cipher_buffer() override { return memory_.cipher->take(); }
  void wants(secure_stream& which) override;
  void again(secure_stream& which) override;
  void secured(secure_stream& which, std::uint64_t ns) override;
  void insecure(secure_stream& which, runtime::tls_fault why) override;

  // -- fetch_host, in network_fetches.cpp
  void tell(std::size_t shard, fetch_step what) override;
  bool ask(node_id node, const reply_address& from, const std::vector<std::byte>& payload) override;
  void end_wait(const end_forwarded_fetch& what) override;
  void fetched(const reply_address& client, fetched_partitions what) override;
  void wake_fetches(std::uint64_t at_ns) override;

  // -- login_host
  connection* find(const reply_address& to) noexcept override;
  void wake_logins(std::uint64_t at_ns) override;
  [[nodiscard]] std::uint64_t wall_ms() override;

  // -- runtime::lane_timer
  void expired(std::uint64_t now_ns) override;

  void read_for(connection& from, wire::command code, byte_view payload);
  void see_nodes(nodes_seen& what);
  void close_idle_kafka_clients();
  void renew(const tables_lease& lease);
  void take(const leaders_reported& what);
  void activate_all();
  [[nodiscard]] whereabouts way_to(log_id log) const;
  bool send_away(connection& from, const client_frame& frame, byte_view payload, bool& waits);
  void take(forward_replies& replies);
  [[nodiscard]] bool judges_by_caller(wire::command code);
  /// Whose permissions count: the connection's identities, or those of anonymous clients.
  [[nodiscard]] std::shared_ptr<const caller> asker(connection& from);
  /// The same, unless it is the node itself.
  [[nodiscard]] bool judged(const connection& from, wire::command code) {
    return (from.client.who == nullptr || !from.client.who->node) && judges_by_caller(code);
  }
  void register_producer(connection& from, byte_view payload);
  void ask_ingestion(connection& from, wire::command code, byte_view payload);
  /// Returns true if it has refused DeleteRecords, because the topic is a mirror.
  bool refuse_mirrored_deletion(connection& from, byte_view payload);
  void hand_on(connection& from, const caf::actor& to, wire::command code, byte_view payload);
  void take(const outcomes& settled);
  void take(control_reply& reply);
  [[nodiscard]] std::size_t shard_of(log_id log) const noexcept {
    return log.value % routes_.storage.size();
  }
  void begin_drain();
  void say_drained();
  /// One of the listening sockets.
  struct entrance final : runtime::acceptor {
    void accepted(std::int32_t socket_or_error) override { home->accepted(*this, socket_or_error); }
    void accept_stopped() override { home->accept_stopped(*this); }

    network_actor* home = nullptr;
    int descriptor = -1;
    bool listening = false;
    const client_listener* listener = nullptr;
  };
  void listen();
  void accepted(entrance& at, std::int32_t socket_or_error);
  void accept_stopped(entrance& at);
  [[nodiscard]] bool listening() const noexcept {
    return std::ranges::any_of(entrances_, &entrance::listening);
  }
  bool resume_secure(bool fed);
  [[nodiscard]] bool begin(connection& fresh, int socket, const client_listener& listener);
  [[nodiscard]] connection& free_connection();
  void count_in(bool reserved);
  /// Returns false if the reserve cannot take a further connection now.
  [[nodiscard]] bool make_room_in_reserve();
  /// Closes a connection on probation unless its Hello was that of `lnc`, and returns false then.
  [[nodiscard]] bool end_probation(connection& of);
  void press(bool on);
  [[nodiscard]] bool empty() const noexcept { return client_count_ + inner_count_ == 0; }
  void serve_node(const inner_connection& what);
  static void feed(void* self);

  // network_limits.cpp
  /// Lets the active connections work until the turn is over.
  void work_connections();
  void count_memory(connection& of);
  void close_largest_holders();
  /// False: the lane has no memory for the connection's unread input.
  [[nodiscard]] bool park(connection& which);
  [[nodiscard]] secure_stream* secure_of(const connection& which) const noexcept;

  // network_fetches.cpp
  bool fetch_partitions(connection& from, byte_view payload);
  /// Without `extra_bytes` the response is not streamed.
  void begin_fetch(connection& from, const wire::fetch_partitions_request& request,
                   std::optional<std::uint32_t> extra_bytes, bool from_follower);
  /// The pools that connections wait for at this moment.
  [[nodiscard]] connection::scarcity scarce_pools();
  /// `reads`: records, not only where the partitions begin and end.
  void judge(connection& from, std::vector<asked_partition>& wanted, bool reads,
             bool from_follower);
  [[nodiscard]] bool may_go_on(connection& from);
  [[nodiscard]] std::string refusal_to_fetch(connection& from, log_id log, std::uint32_t topic,
                                             bool reads = true);
  [[nodiscard]] std::uint64_t fetch_wait_ns(connection& from, std::uint32_t topic);
  [[nodiscard]] std::uint64_t least_fetch_wait_ns(connection& from, byte_view payload);
  [[nodiscard]] std::uint64_t least_fetch_wait_ns(connection& from,
                                                  const wire::fetch_partitions_request& request);

  // network_stalls.cpp
  /// Notes the command, and how long it may wait before that is a stall.
  static void note_request(connection& from, wire::command code);
  void report_stalls();

  // network_clients.cpp
  void report_activity(connection& of);
  void report_end(connection& of);
  void report_refusal(const connection& of, std::string reason, std::string_view message,
                      std::string_view user = {});
  void report_node_full(std::string address, std::string client_id = {});
  void report_silent_connections();
  void report_unknown_protocol(const connection& of, std::byte first);
  void report_denial(connection& of, std::string_view request, const cluster::needed_right* right,
                     std::string_view name, permission why);
  static void note_hello(connection& from, byte_view payload);
  void ask_for_reports(connection& from, byte_view payload);

  // network_access.cpp
  [[nodiscard]] connection& connection_of(const secure_stream& stream);
  [[nodiscard]] std::optional<errc> judge_ingest(connection& from, std::uint32_t topic);
  /// Checks the right to read a partition, or only to look up its offsets.
  [[nodiscard]] permission judge_fetch(connection& from, log_id log, bool reads);
  [[nodiscard]] bool admit(connection& from, const client_frame& frame, byte_view payload);
  [[nodiscard]] bool keep_unjudged(connection& from, const client_frame& frame, byte_view payload);
  void judge_kept();
  [[nodiscard]] bool not_heard_of(std::uint32_t topic) const;
  [[nodiscard]] const access_book& book() { return logins_.book(); }
  [[nodiscard]] const std::string& quota_name(connection& of);
  /// What this one sends and takes counts against quotas.
  [[nodiscard]] bool counts(const connection& which) const noexcept {
    return options_.quotas != nullptr && (which.client.who == nullptr || !which.client.who->node);
  }
  /// Among those who share a quota.
  [[nodiscard]] std::uint64_t line_of(const connection& which) const noexcept {
    return std::uint64_t{options_.number + 1U} << 48U | std::uint64_t{which.number()} << 24U |
           (which.generation() & 0xff'ffffU);
  }
  [[nodiscard]] bool has_room_to_hold(const connection& which);
  void hold(connection& which, std::uint64_t wait_ns);
  void note_over_quota(connection& which, std::uint64_t wait_ns, bool held);
  void release_held(std::uint64_t now_ns);

  /// Brings those round who wait for quota.
  struct quota_timer final : runtime::lane_timer {
    explicit quota_timer(network_actor& of) : owner(of) {}
    void expired(std::uint64_t now_ns) override { owner.release_held(now_ns); }
    network_actor& owner;
  };

  struct login_timer final : runtime::lane_timer {
    explicit login_timer(network_actor& of) : owner(of) {}
    void expired(std::uint64_t now_ns) override {
      owner.now_ns_ = now_ns;
      owner.logins_.end_delays(now_ns);
    }
    network_actor& owner;
  };

  /// Ends waits of fetches of many partitions.
  struct fetch_timer final : runtime::lane_timer {
    explicit fetch_timer(network_actor& of) : owner(of) {}
    void expired(std::uint64_t now_ns) override {
      owner.now_ns_ = now_ns;
      owner.fetches_.expired(now_ns);
    }
    network_actor& owner;
  };

  const network_options options_;
  network_memory& memory_;
  runtime::metric_set& metrics_;
  network_routes routes_;
  leader_map leaders_;
  std::uint32_t group_logs_ = 0; ///< that consumer groups are spread over
  topic_directory topics_;
  nodes_seen nodes_;
  silent_clients silent_{options_.kafka_idle_ns};
  flapping_links flapping_;
  forward_requests forwarding_;                                      // this turn's
  std::unordered_map<std::uint16_t, std::uint64_t> forwarded_bytes_; // under way, by node
  std::uint64_t answers_wanted_until_ns_ = 0;                        // there was no room for one
  std::uint64_t now_ns_ = 0;
  assembly_budget budget_;
  batch_post batches_;
  record_batch_judge record_batches_;
  request_memory requests_{*options_.requests, options_.lanes};
  event_limit memory_lines_;
  struct lane_turn {
    std::uint64_t number = 0; ///< lane::turns()
    std::uint64_t began_ns = 0;
    bool over = false;
  };
  lane_turn turn_;
  std::vector<std::unique_ptr<connection>> connections_;
  std::vector<std::unique_ptr<secure_stream>> secure_; // by connection; with TLS only
  /// Waits until the cluster's access rules are known.
  struct unjudged_request {
    reply_address from;
    wire::frame_header header;
    wire::checksum_kind kind;
    std::vector<std::byte> payload;
  };
  std::vector<unjudged_request> unjudged_;
  topic_names names_;
  quota_timer quota_timer_{*this};
  std::vector<connection*> over_quota_; // wait until their time
  partition_fetches fetches_;
  std::vector<partition_fetches::move> moved_; // Each continued fetch uses this memory.
  fetch_timer fetch_timer_{*this};
  event_limit fetch_lines_;
  event_limit quota_lines_;
  event_limit too_large_lines_;
  event_limit tls_lines_;
  audit_log audit_;
  login_timer login_timer_{*this};
  client_logins logins_{{*this, connections_, metrics_, audit_, options_.access, options_.quotas,
                         options_.clients, options_.max_frame_bytes}};
  std::vector<secure_stream*> resuming_;
  std::vector<secure_stream*> resumed_; // memory for the turn
  std::vector<secure_stream*> thirsty_; // wait for a buffer
  std::vector<std::uint32_t> free_;
  std::vector<connection*> active_;
  std::vector<connection*> working_;
  std::vector<connection*> reserved_; // These have none of the node's places.
  std::vector<connection*> hungry_;   // wait for buffers or messages
  std::vector<std::byte> joined_;     // a compressed frame in one piece
  std::uint32_t assembly_waiters_ = 0;
  std::uint64_t replies_wanted_until_ns_ = 0; // readers wait for reply buffers
  std::uint32_t budget_seen_ = 0;       // the least that was left when a connection went hungry
  std::uint64_t plain_seen_ = 0;        // the most decompressed bytes that waited then
  std::atomic<bool> fed_{false};        // a dry pool got something back
  std::uint32_t client_count_ = 0;      ///< connections of clients
  std::uint32_t inner_count_ = 0;       ///< and of the node itself
  bool pressed_ = false;                ///< clients find no place
  std::vector<inner_connection> early_; // a few for each tee
  bool draining_ = false;
  caf::actor draining_for_;
  std::vector<entrance> entrances_;
};

} // namespace lance::actors
