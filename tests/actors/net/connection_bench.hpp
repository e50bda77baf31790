// A connection without a network: the story plays socket, shards and other nodes, and every refusal
// is under its control.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "actors/messages/replies.hpp"
#include "actors/net/connection.hpp"
#include "actors/net/lwp_protocol.hpp"
#include "tests/wire/random.hpp"
#include "wire/control.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors::test {

using bytes = std::vector<std::byte>;
using runtime::buffer_pool;
using runtime::buffer_ref;

inline std::unique_ptr<buffer_pool> pool_of(std::uint32_t count, std::size_t buffer_bytes) {
  return buffer_pool::make({.count = count, .buffer_bytes = buffer_bytes, .huge_pages = false})
      .value();
}

/// The reactor's side of the one connection, driven by the story.
class fake_socket final : public runtime::socket_handle, public runtime::reactor {
 public:
  void resume_receive() override { receiving = true; }
  void pause_receive() override { receiving = false; }
  void send(byte_view data) override {
    REQUIRE(unsent.empty());
    REQUIRE(!data.empty());
    REQUIRE(!closing);
    unsent = data;
  }
  void end_sending() override {
    REQUIRE(unsent.empty());
    said_all = true;
  }
  void close() override { closing = true; }

  void listen(int, runtime::acceptor&) override {}
  void stop_listening(int) override {}
  socket_handle& add(int, runtime::stream& owner) override {
    stream = &owner;
    receiving = closing = said_all = false;
    unsent = {};
    return *this;
  }
  void await_readable(int, runtime::operation&) override {}
  bool turn() override { return false; }
  void wait(std::uint64_t) override {}
  bool ready() const noexcept override { return false; }
  void wake() noexcept override {}
  void release_memory() override {}
  runtime::uring* ring() noexcept override { return nullptr; }
  std::uint64_t enters() const noexcept override { return 0; }

  runtime::stream* stream = nullptr;
  byte_view unsent;
  bool receiving = false;
  bool closing = false;
  bool said_all = false;
};

struct taken_batch {
  incoming_batch batch;
  bytes payload;
};
struct taken_request {
  wire::command code{};
  bytes payload;
  reply_address from;
};

/// A network actor's worth of host, with every refusal under the story's control.
class connection_bench final : public connection_host, public protocol_host {
 public:
  explicit connection_bench(std::uint32_t send_buffers = 4, std::uint32_t assembly_buffers = 8)
      : receive(pool_of(64, 65536)), sending(pool_of(send_buffers, 4096)),
        assembly(pool_of(assembly_buffers, 8192)), budget(*assembly, assembly_buffers),
        client(*this, 3, 7) {
    begin();
  }
  ~connection_bench() {
    if (!client.free()) {
      client.close();
      run();
    }
  }

  void begin() {
    client.begin(socket, 99);
    client.client.payload_limit = 1 * MiB;
  }

  // -- protocol_host
  batch_route route(connection&, log_id log) override {
    ++routes_asked;
    batch_route route{{}, log == led_elsewhere ? away : whereabouts{place::here, {}}, true};
    if (log.value == forbidden_topic)
      route.refusal = errc::not_authorized;
    return route;
  }
  frames* room_for(log_id, std::size_t pieces, bool copied) override {
    if (!filling.takes(pieces, copied))
      take_batches();
    return refuse_messages ? nullptr : &filling;
  }
  void take_batches() {
    for (const auto& batch : filling.batches) {
      taken_batch taken{batch, {}};
      for (std::size_t i = 0; i < batch.piece_count; ++i)
        std::ranges::copy(filling.pieces[batch.first_piece + i], std::back_inserter(taken.payload));
      batches.push_back(std::move(taken));
    }
    filling.recycle();
  }
  bool ingest_compressed(const incoming_batch& batch, std::span<const byte_view>,
                         result<>& opened) override {
    if (refuse_messages)
      return false;
    take_batches();
    if (refuse_compressed)
      opened = fail(errc::unsupported);
    else
      batches.push_back({batch, {}});
    return true;
  }
  bool forward(connection& from, std::uint64_t ticket, const client_frame& frame) override {
    if (refuse_messages)
      return false;
    forwarded.push_back({frame.header, from.address(ticket)});
    return true;
  }
  std::function<void(control_reply)> reply_channel() override {
    return [this](const control_reply& reply) { client.protocol().answer(reply); };
  }
  std::uint64_t quota_wait(connection&, const client_frame&) override {
    ++quota_asked;
    return quota_wait_ns;
  }
  bool hold_for_quota(connection&, std::uint64_t) override {
    ++quota_over;
    return quota_holds;
  }
  bool pause_unread_batch(connection&, std::uint64_t) override { return true; }
  bool hold_unread_batch(connection& which, std::uint64_t wait_ns, bool) override {
    if (quota_holds)
      which.park();
    return hold_for_quota(which, wait_ns);
  }
  void count_produced(connection&, log_id, std::uint64_t size) override { produced_bytes += size; }
  std::uint64_t quota_debt_ns(connection&, bool) override { return 0; }
  void count_fetched(connection&, log_id, std::uint64_t) override {}
  bool request(connection& from, const client_frame& frame) override {
    if (refuse_messages)
      return false;
    taken_request taken{wire::command_of(frame.header), {}, from.body_address()};
    for (const auto piece : frame.pieces)
      taken.payload.insert(taken.payload.end(), piece.begin(), piece.end());
    requests.push_back(std::move(taken));
    return true;
  }
  std::uint64_t fetch_quota_wait(connection&, const wire::fetch_partitions_request&) override {
    ++quota_asked;
    return quota_wait_ns;
  }
  bool fetch(connection& from, const wire::fetch_partitions_request& wanted,
             std::uint32_t) override {
    if (!refuse_messages)
      requests.push_back({wire::command::fetch_partitions, encode(wanted), from.body_address()});
    return !refuse_messages;
  }
  node_view view() const override {
    return {node_id{1}, topics, nodes, leaders, group_logs, tables};
  }
  bool knows(connection&) override { return known; }
  /// The client may do everything, except with the topic and the group that are called `hidden`.
  authorizer rights_of(connection&) override {
    std::vector<wire::acl> denials;
    for (const auto resource : {wire::acl_resource::topic, wire::acl_resource::group})
      denials.push_back({resource, wire::acl_pattern::literal, hidden, "User:*", "*",
                         wire::acl_operation::all, wire::acl_permission::deny});
    book.enabled = !hidden.empty();
    if (book.enabled)
      (void)book.acls.add(denials);
    return {book, user};
  }
  void note_refusal(connection&, std::string_view command, const cluster::needed_right*,
                    std::string_view name, permission) override {
    audited.push_back(std::string{command} + " " + std::string{name});
  }
  void note_failed_login(connection&, std::string_view name, std::string_view) override {
    audited.push_back("login " + std::string{name});
  }
  /// The clock jumps, so that a story need not wait.
  void wake_at(connection&, std::uint64_t at_ns) override { now = at_ns; }
  access_book book;
  caller user{{"token:bench"}};
  std::vector<std::string> audited;
  login_throttle throttle;
  password_check passwords;
  sasl_step take_sasl_step(connection&, sasl_mechanism& mechanism, byte_view message) override {
    access_book users;
    users.enabled = true;
    users.tokens = tokens;
    auto step = mechanism.step(message, {.book = users,
                                         .throttle = throttle,
                                         .passwords = passwords,
                                         .address = {},
                                         .now_ns = now});
    if (step.outcome == sasl_outcome::accepted) {
      known = true;
      logged_in_as = step.login.user;
    }
    return step;
  }
  cluster::credentials tokens;
  std::string logged_in_as;
  wire::kafka::judged<record_batch_judge::judged_batch>
  judge_records(std::span<const byte_view> payload, bool count_compressed) override {
    ++batches_judged;
    return judge.judge(payload, wall, count_compressed);
  }
  void wants_memory(connection&) override { ++hungry_for_memory; }
  void wants_assembly(connection&) override { ++hungry_for_assembly; }
  void protocol_fault(wire::verdict why) override { faults.push_back(why); }
  std::string too_large(connection&, std::uint32_t payload_bytes) override {
    faults.push_back(wire::verdict::too_large);
    return "TOO_LARGE: " + std::to_string(payload_bytes);
  }
  void strange_frame(wire::frame_kind) override { ++strange; }

  // -- connection_host
  std::unique_ptr<client_protocol> begin_protocol(connection& which, std::byte first) override {
    return speak(first, which, *this, budget);
  }
  buffer_ref send_buffer() override { return sending->take(); }
  bool keep_answer(std::size_t size) override {
    kept_bytes += room_for_answers ? size : 0;
    return room_for_answers;
  }
  void answer_gone(std::size_t size) override { kept_bytes -= size; }
  void waits_no_longer(connection&) override { ++impatient; }
  void activate(connection&) override { active = true; }
  void wants_send_buffer(connection&) override { ++hungry_for_send; }
  void replied(reply_kind, std::uint64_t, std::size_t count) override {
    replies += static_cast<int>(count);
  }
  bool turn_is_over() override { return turn_over; }
  bool memory_is_scarce() const override { return memory_scarce; }
  void request_run(run_request request) override { run_requests.push_back(std::move(request)); }
  void ended(connection&) override { ++ends; }
  std::uint64_t now_ns() const override { return now; }

  // -- the story's side
  static constexpr std::uint32_t forbidden_topic = 403;
  static constexpr log_id led_elsewhere{302};
  static constexpr auto sums = wire::checksum_kind::iso_hdlc;
  /// The client shows that it is newer than LWP v1.
  void say_hello() {
    bytes hello(wire::frame_header_bytes);
    wire::encode_frame(wire::control_header(wire::command::hello), sums, {}, hello);
    feed(hello);
    answer(requests.back(), "hello");
    run();
    requests.clear();
    out.clear();
  }
  void work() {
    client.work();
    take_batches();
  }
  /// What the reactor and the lane would do until nothing is left.
  void run() {
    for (bool more = true; more;) {
      more = false;
      if (active) {
        active = false;
        work();
        more = true;
      }
      if (!socket.unsent.empty() && !stuck && !socket.closing) {
        out.insert(out.end(), socket.unsent.begin(), socket.unsent.end());
        socket.unsent = {};
        client.sent(0);
        more = true;
      }
      if (socket.closing && !client.free()) {
        socket.unsent = {};
        client.stream_closed();
        more = true;
      }
    }
  }
  /// One receive of the socket; false while it is paused.
  bool receive_bytes(byte_view data) {
    if (!socket.receiving || client.free())
      return false;
    auto buffer = receive->take();
    REQUIRE(buffer);
    std::copy(data.begin(), data.end(), buffer.data());
    client.received(std::move(buffer), static_cast<std::uint32_t>(data.size()));
    return true;
  }
  void feed(byte_view data) {
    REQUIRE(receive_bytes(data));
    run();
  }
  void complete(const reply_address& to, bool refused = false, errc why = {}) {
    if (client.open() && client.generation() == to.generation)
      client.protocol().settled(
          std::vector<ingest_outcome>{{.ticket = to.ticket, .done = !refused, .refusal = why}});
  }
  void answer(const taken_request& which, std::string_view text) {
    if (!client.open() || client.generation() != which.from.generation)
      return;
    client.answer(wire::command::topic_response, as_bytes(text));
  }
  /// What the peer has received, in words: "ack 5", "alive", "reply text", "FF text".
  std::vector<std::string> heard() {
    std::vector<std::string> words;
    wire::frame_cutter cutter{16 * MiB, sums};
    byte_view rest{out};
    while (!rest.empty()) {
      const auto cut = cutter.next(rest);
      REQUIRE(cut.outcome == wire::verdict::ok);
      rest = rest.subspan(cut.consumed);
      switch (wire::classify(cut.header)) {
      case wire::frame_kind::ack:
        words.push_back("ack " + std::to_string(cut.header.batch_id));
        break;
      case wire::frame_kind::keepalive:
        words.push_back("alive");
        break;
      default:
        words.push_back(
            (wire::command_of(cut.header) == wire::command::error_response ? "FF " : "reply ") +
            std::string{as_text(cut.payload)});
      }
    }
    return words;
  }

  std::unique_ptr<buffer_pool> receive;
  std::unique_ptr<buffer_pool> sending;
  std::unique_ptr<buffer_pool> assembly;
  assembly_budget budget;
  fake_socket socket;
  connection client;
  protocol_factory speak = begin_lwp;
  topic_directory topics;
  nodes_seen nodes;
  leader_map leaders;
  std::uint32_t group_logs = 0;
  bool known = true;
  std::string hidden;
  record_batch_judge judge;
  std::uint64_t wall = 1'700'000'000 * s_in_ns;
  bool refuse_messages = false;
  bool refuse_compressed = false;
  bool stuck = false; ///< the peer takes nothing
  int impatient = 0;  ///< it spoke while it waited for an answer
  bool active = false;
  std::uint64_t now = 1000 * s_in_ns;
  frames filling;
  int routes_asked = 0;
  std::vector<taken_batch> batches;
  tables_status tables = tables_status::current;
  std::vector<taken_request> requests;
  std::vector<run_request> run_requests;
  struct sent_away {
    wire::frame_header header;
    reply_address from;
  };
  std::vector<sent_away> forwarded;
  whereabouts away{place::node, node_id{2}};
  std::vector<wire::verdict> faults;
  bytes out;
  int hungry_for_send = 0;
  std::uint64_t quota_wait_ns = 0;
  int quota_asked = 0;
  int quota_over = 0;
  bool quota_holds = true;
  std::uint64_t produced_bytes = 0; // counted after the quota was asked
  int batches_judged = 0;
  bool turn_over = false;
  bool memory_scarce = false;
  bool room_for_answers = true;
  std::size_t kept_bytes = 0; // of answers
  int hungry_for_memory = 0;
  int hungry_for_assembly = 0;
  int replies = 0;
  int strange = 0;
  int ends = 0;
};

} // namespace lance::actors::test
