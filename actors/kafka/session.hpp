// Kafka's protocol on a client connection. One coroutine reads requests in their order: batches of
// Produce go on their way as they arrive, a Fetch goes to the node's fetches, and every other
// request has a handler in request_table.hpp. Responses leave in the order of the requests; only
// produce requests are carried out side by side.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "actors/kafka/batch_order.hpp"
#include "actors/kafka/fetch_answer.hpp"
#include "actors/kafka/fetch_session.hpp"
#include "actors/kafka/input.hpp"
#include "actors/kafka/produce_calls.hpp"
#include "actors/kafka/protocols.hpp"
#include "actors/kafka/request_context.hpp"
#include "actors/kafka/request_guard.hpp"
#include "actors/kafka/write_pause.hpp"
#include "actors/messages/event_limit.hpp"
#include "actors/net/connection.hpp"
#include "actors/net/forwarded_batches.hpp"
#include "actors/net/protocol.hpp"
#include "actors/net/response_length.hpp"
#include "actors/net/socket_ends.hpp"
#include "runtime/task.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::actors::kafka {

/// What the sessions of a network lane share.
struct lane_tools {
  options chosen;
  event_limit refusals;
  lane_request_metrics* metrics = nullptr;
  std::shared_ptr<fetch_answer::spare_lists> answer_lists =
      std::make_shared<fetch_answer::spare_lists>();
  std::mt19937_64 random{std::random_device{}()};
};

class session final : public client_protocol, private request_context, private client_access {
 public:
  session(connection& on, protocol_host& host, assembly_budget& budget,
          std::shared_ptr<lane_tools> tools);
  session(const session&) = delete;
  session& operator=(const session&) = delete;

  bool read(received_bytes& from) override;
  [[nodiscard]] torn torn_request() const noexcept override;
  [[nodiscard]] std::size_t unfinished_replies() const noexcept override {
    return calls_.any_unfinished() ? 1 : 0;
  }
  [[nodiscard]] std::size_t held_bytes() const noexcept override {
    return calls_.bytes() + order_.bytes() + body_.capacity();
  }
  void encode_replies() override;
  void tick() override;
  void settled(std::span<const ingest_outcome> outcomes) override;
  bool relay(std::uint64_t ticket, std::vector<std::byte> frame) override;
  void answer(const control_reply& reply) override;
  void answer(fetched_partitions what) override;

 private:
  /// Of all that it says in LWP.
  static constexpr auto sums = wire::checksum_kind::castagnoli;

  // -- request_context
  task<command_answer> ask(wire::command code, std::vector<std::byte> payload) override;
  task<std::vector<command_answer>> ask_all(wire::command code,
                                            std::vector<std::vector<std::byte>> payloads) override;
  bool spend(std::size_t bytes) override { return connection_.spend(bytes); }
  void resume_in_next_turn(std::coroutine_handle<> who) override {
    input_.again().await_suspend(who);
  }
  node_view view() override {
    auto seen = host_.view();
    seen.listener = connection_.client.listener->name;
    return seen;
  }
  bool may_describe(std::string_view topic) override {
    return rights().has(cluster::rights::describe_topic, topic);
  }
  const options& chosen() const noexcept override { return tools_->chosen; }
  std::string_view keep(std::string text) override;
  bool stands_alone() const noexcept override;
  endpoint address_of(node_id node) override;
  std::string_view client_id() const noexcept override { return client_; }
  std::string client_host() const override;
  bool client_waits(std::uint64_t age_ns_max) const override {
    return connection_.now_ns() <= connection_.request_ns() + age_ns_max &&
           !has_hung_up(connection_.client.descriptor);
  }
  std::uint64_t request_age_ns() const override {
    return connection_.now_ns() - std::min(connection_.request_ns(), connection_.now_ns());
  }
  void count_error(std::int16_t code) override { tools_->metrics->failed(head_.key, code); }
  void note_error(std::int16_t code, std::string_view topic, std::string_view group,
                  std::string_view transactional_id) override;
  void note_library(std::string_view name, std::string_view version) override {
    connection_.client.activity.introduce(name, version);
  }
  std::uint64_t random() override { return tools_->random(); }
  task<> wait_for_formats() override;
  task<> wait_before_retry() override;
  task<wire::kafka::error_code> wait_for_fence(std::string_view topic) override;
  task<wire::kafka::sasl_handshake_response>
  choose_mechanism(const wire::kafka::sasl_handshake_request& request) override;
  task<wire::kafka::sasl_authenticate_response>
  authenticate(const wire::kafka::sasl_authenticate_request& request) override;

  // -- client_access, and the rest of authorization.cpp
  authorizer rights() override { return host_.rights_of(connection_); }
  void audit_refusal(std::string_view request, const cluster::needed_right& right,
                     std::string_view name, permission why) override {
    host_.note_refusal(connection_, request, &right, name, why);
  }
  /// Runs the handler of the request in hand behind its guard. The result is empty if the request
  /// cannot be decoded.
  task<std::optional<std::vector<std::byte>>> respond();
  /// Returns the error for a topic of Produce or Fetch that the client may not use, or `none`.
  [[nodiscard]] error_code topic_refusal(std::string_view topic);
  /// Makes the partitions of a fetch that cannot be read say nothing about forbidden topics.
  void refuse_forbidden_partitions();

  task<> run();
  task<> read_head();
  task<> read_tags();
  task<> produce();
  task<> serve();
  task<> wait_for_tables();
  task<> authenticate_raw();
  /// The client's login has ended. The connection ends too, unless the request belongs to a new
  /// one.
  task<> end_unless_login();
  [[nodiscard]] std::uint32_t login_bytes_max() const noexcept;
  void answer_part(std::size_t part, const control_reply& reply);
  /// The request cannot be read, or is none that a client may send now: the connection closes.
  [[nodiscard]] input::pause end(std::string_view why);
  [[nodiscard]] std::string_view refusal();
  void count_answered(std::int16_t key, std::uint64_t began_ns) noexcept {
    tools_->metrics->answered(key, std::max(connection_.now_ns(), began_ns) - began_ns);
  }
  void send(std::vector<std::byte> frame);
  /// What a response tells as throttle_time_ms; `batches`: to a producer.
  [[nodiscard]] std::int32_t throttle_ms(bool batches) {
    return static_cast<std::int32_t>(host_.quota_debt_ns(connection_, batches) / ms_in_ns);
  }

  // client_errors.cpp
  void note_error_of(std::int16_t key, error_code code, error_event details,
                     std::string_view transactional_id = {});
  /// The fetch session must still have the topics of `fetched_`.
  void note_fetch_error();
  void note_closing(std::string_view why);

  // produce.cpp
  struct outgoing_batch {
    std::uint64_t number = 0; ///< under which its outcome comes
    wire::frame_header header{};
    incoming_batch batch{};
    bool has_quota = false;
    std::size_t growth = 0; ///< bytes that decompression added
    bool transactional = false;
    bool awaits_mirror = false; ///< The batch is refused, because its topic is a mirror.
    bool to_source = false;     ///< The batch goes to the source of its mirrored topic.
    std::uint64_t forward_retry_ns = 0;
    std::uint64_t forward_until_ns = 0;
  };
  /// Decides whether the request may have transactional batches.
  void admit_transaction(produce_calls::call& call, std::string_view id);
  /// Returns whether the client has to send the batch to the leader itself.
  [[nodiscard]] bool sends_to_leader(produce_calls::call& call, log_id log);
  /// Both return false if the batch has to wait, and set `fault` if it is rejected.
  [[nodiscard]] bool find_route(log_id log, error_code& fault);
  [[nodiscard]] bool admit_batch(produce_calls::call& call, log_id log, std::size_t bytes,
                                 const batch_rules& rules, error_code& fault);
  [[nodiscard]] std::optional<wire::kafka::refusal>
  validate_batch(produce_calls::partition& partition, std::size_t bytes, const batch_rules& rules);
  /// False: come again.
  [[nodiscard]] bool route_batch();
  [[nodiscard]] bool ingest();
  void complete_partition(std::uint64_t number, error_code error, std::int64_t first_record,
                          std::string_view why = {});
  /// Returns false if the batch must wait. A batch that must not be sent gets its outcome.
  [[nodiscard]] bool keep_order(produce_calls::call& call);
  /// Returns the error that the client gets for a batch with this outcome.
  [[nodiscard]] error_code judge_outcome(const produce_calls::call& call,
                                         const produce_calls::partition& batch, error_code outcome);
  void reject_partition(std::uint64_t number, errc why);
  void answer_if_done(produce_calls::call& call);

  // The next functions are in produce_mirrored.cpp.
  static constexpr std::string_view mirror_takes_no_batch =
      "the topic is a mirror that takes no such batch now; not stored. See lnc mirror status";
  /// Sets `fault` if the batch has to wait for a cut-over, or notes that it goes to the source.
  /// Returns false if the batch has to wait.
  [[nodiscard]] bool choose_mirror_way(log_id log, error_code& fault);
  [[nodiscard]] bool is_paused(const wire::mirror_topic& row);
  [[nodiscard]] bool store_held_batch(const wire::mirror_topic& row);
  /// Returns false if the batch has to wait for the forwarder.
  [[nodiscard]] bool forward_to_source();
  void source_answered(const control_reply& reply);
  [[nodiscard]] bool has_link(log_id log) const;

  // fetches
  task<> fetch();
  /// Returns whether the rack in this client's fetches counts.
  [[nodiscard]] bool reads_by_rack() const;
  /// Lets a consumer read from the followers here, or sends it to those in its rack. Returns true
  /// if a partition is redirected.
  [[nodiscard]] bool choose_replicas(std::string_view rack);
  task<> write_wide_answer();
  /// Counts the records of `fetched_` against quotas, and tells the client how long to pause.
  void charge_fetched();
  /// Lets other connections run before work that takes much of a turn and cannot pause. A timer
  /// ends this pause, because an activated connection would work again in the same turn.
  [[nodiscard]] input::pause next_turn() {
    host_.wake_at(connection_, connection_.now_ns());
    return input_.again();
  }
  /// Asks the node for the partitions of the session. Returns without `fetched_` if the node has
  /// evicted the previous fetch: the next call names all partitions.
  task<> fetch_from_node(wire::fetch_partitions_request wanted, std::int32_t client_bytes);
  task<> wait_for_partitions(std::uint32_t wait_ms);
  void send_fetched();
  void refuse_fetch(error_code why);

  // authentication.cpp
  /// Returns a challenge, an acceptance or a refusal of `mechanism_`, once the client may get it.
  task<sasl_step> log_in(byte_view message);
  task<> wait_until(std::uint64_t at_ns);

  connection& connection_;
  protocol_host& host_;
  const std::shared_ptr<lane_tools> tools_;
  input input_;
  task<> running_;

  // The request in hand:
  wire::kafka::request_head head_;
  const wire::kafka::api_range* api_ = nullptr; ///< null: it is not served
  std::string client_;                          ///< its name of itself
  std::vector<std::byte> body_;
  std::pmr::monotonic_buffer_resource texts_; ///< Many texts are freed as a few blocks.
  bool in_request_ = false;
  bool begun_ = false;

  // Batches:
  produce_calls calls_;
  std::string transactional_id_; ///< The last Produce request with an id had this one.
  batch_order order_;
  std::vector<std::uint64_t> half_answered_; ///< tickets of calls whose encoding a turn has ended
  outgoing_batch out_;
  write_pause write_pause_;
  struct batch_run {
    log_id log;
    batch_route route;
    frames* to = nullptr; ///< where the last one went
  };
  std::optional<batch_run> run_; ///< batches for one log that follow each other within a read()
  forwarded_batches forwarded_;

  // What the node was asked:
  fetch_session fetch_session_;
  std::uint64_t last_fetch_ns_ = 0;
  response_length response_length_;
  bool fetching_ = false;
  bool resumes_fetch_ = false; ///< the node was asked to continue the previous fetch
  bool fetch_evicted_ = false; ///< and it has evicted that fetch
  bool waits_for_time_ = false;
  std::optional<command_answer> answer_;
  std::vector<std::optional<command_answer>> part_answers_; ///< ask_all() waits for these.
  std::shared_ptr<fetch_answer> fetched_;
  std::int32_t partition_bytes_max_ = 0; ///< No partition of the session may return more.

  // Bytes of the front reply that have left:
  std::size_t sent_ = 0;
  bool raw_authentication_ = false;           ///< after a handshake of version 0
  std::unique_ptr<sasl_mechanism> mechanism_; ///< Without a handshake the mechanism is PLAIN.
  bool parting_ = false;                      ///< the connection ends with this response
  socket_end address_; ///< under which the client reached this node, once asked for
};

} // namespace lance::actors::kafka
