// What the rare requests of Kafka's clients need of the node: they become LWP commands, asked as if
// an LWP client had sent them. So the way to the leader and mixed versions are the same for both
// protocols. The rights of a request are checked before its handler runs (request_guard.hpp).
#pragma once

#include <algorithm>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/kafka/protocols.hpp"
#include "actors/kafka/transaction_numbers.hpp"
#include "actors/messages/limits.hpp"
#include "actors/net/protocol.hpp"
#include "runtime/result.hpp"
#include "runtime/task.hpp"
#include "wire/control.hpp"
#include "wire/group_commands.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/messages.hpp"
#include "wire/kafka/requests.hpp"
#include "wire/kafka/stepwise.hpp"

namespace lance::actors::kafka {

using runtime::task;

using wire::kafka::error_code;

/// Errors have LWP's code and sentence, which clients show to their users.
struct refused_command {
  errc code{};
  std::string sentence;
};
template <class T>
using answered = tl::expected<T, refused_command>;
using command_answer = answered<std::vector<std::byte>>;

/// An entry that needs a few look-ups counts as this much work for request_context::share_lane.
inline constexpr std::size_t entry_work_bytes = 256;

/// A message is read or written in steps of so many elements of its lists.
inline constexpr std::size_t elements_per_step = 512;

/// A request has at most so many commands under way, because their answers lie in memory together.
inline constexpr std::size_t overlapping_commands_max = 16;

/// Returns the first entries of `left` whose groups may be asked at once, and removes them from it.
/// A repeated name ends the round, so that a short request does not multiply a large answer.
template <class Entry, class Name>
[[nodiscard]] std::span<const Entry> take_round(std::span<const Entry>& left, Name name_of) {
  std::size_t count = 0;
  const auto is_repeated = [&](const Entry& earlier) {
    return std::invoke(name_of, earlier) == std::invoke(name_of, left[count]);
  };
  while (count < std::min(left.size(), overlapping_commands_max) &&
         std::ranges::none_of(left.first(count), is_repeated))
    ++count;
  return std::exchange(left, left.subspan(count)).first(count);
}

/// One for each connection, which carries out one request at a time. Its thread.
class request_context {
 public:
  /// The payload of the answer.
  [[nodiscard]] virtual task<command_answer> ask(wire::command code,
                                                 std::vector<std::byte> payload) = 0;
  /// Sends up to overlapping_commands_max commands at once, and returns the answers in the order of
  /// the payloads. The command is offset_lookup, describe_producers, mirror_log, or one that
  /// coordinators answer.
  [[nodiscard]] virtual task<std::vector<command_answer>>
  ask_all(wire::command code, std::vector<std::vector<std::byte>> payloads) = 0;
  /// A pause costs no allocation, and no stack while the turn lasts.
  struct lane_pause {
    request_context& of;
    std::size_t bytes = 0;
    [[nodiscard]] bool await_ready() const { return !of.spend(bytes); }
    void await_suspend(std::coroutine_handle<> who) const { of.resume_in_next_turn(who); }
    void await_resume() const noexcept {}
  };
  /// A handler awaits this for each entry of a long request, with the bytes that it works on. Other
  /// connections run first when the lane's turn is over, and the node's tables may change
  /// meanwhile.
  [[nodiscard]] lane_pause share_lane(std::size_t bytes = entry_work_bytes) noexcept {
    return {*this, bytes};
  }
  [[nodiscard]] virtual node_view view() = 0;
  [[nodiscard]] virtual bool may_describe(std::string_view topic) = 0;
  [[nodiscard]] virtual const options& chosen() const noexcept = 0;
  /// A text that the response names, kept until it has been written.
  [[nodiscard]] virtual std::string_view keep(std::string text) = 0;
  /// How the client reaches a node: host and port.
  struct endpoint {
    std::string_view host;
    std::int32_t port = 0;
  };
  /// This node and no other is shown to the client.
  [[nodiscard]] virtual bool stands_alone() const noexcept = 0;
  [[nodiscard]] virtual endpoint address_of(node_id node) = 0;
  [[nodiscard]] virtual std::string_view client_id() const noexcept = 0;
  [[nodiscard]] virtual std::string client_host() const = 0;
  /// Returns true if the client's connection is open, and the current request is not older than
  /// `age_ns_max`.
  [[nodiscard]] virtual bool client_waits(std::uint64_t age_ns_max) const = 0;
  /// Returns a time that has at least passed since the current request came.
  [[nodiscard]] virtual std::uint64_t request_age_ns() const { return 0; }
  /// Counts an error code of the response in the metrics of the current request.
  virtual void count_error(std::int16_t code) = 0;
  /// Notes the last error of the response for the list of clients. Each name may be empty.
  virtual void note_error(std::int16_t code, std::string_view topic, std::string_view group,
                          std::string_view transactional_id) = 0;
  virtual void note_library(std::string_view name, std::string_view version) = 0;
  [[nodiscard]] virtual std::uint64_t random() = 0;
  /// Tells whether the nodes may write what Kafka's clients bring.
  [[nodiscard]] bool upgraded() const noexcept;
  [[nodiscard]] bool has_transactions() const noexcept;
  [[nodiscard]] bool has_compaction() const noexcept;
  /// Returns why a client cannot use the transactional id, or an empty text if it can.
  [[nodiscard]] std::string_view fault_of_transactional_id(std::string_view id) const;
  [[nodiscard]] transaction_numbers& seen_transactions() noexcept { return seen_transactions_; }
  /// Waits a few seconds at most until upgraded() holds.
  [[nodiscard]] virtual task<> wait_for_formats() = 0;
  /// Pauses between two attempts of a command.
  [[nodiscard]] virtual task<> wait_before_retry() = 0;
  /// Waits a few seconds at most until this node applies a DENY of Write for `User:*` on the topic.
  /// Errors: request_timed_out; security_disabled, if this node checks no ACLs.
  [[nodiscard]] virtual task<wire::kafka::error_code> wait_for_fence(std::string_view topic) = 0;
  /// The two steps of SASL change the state of the connection, so the session carries them out.
  [[nodiscard]] virtual task<wire::kafka::sasl_handshake_response>
  choose_mechanism(const wire::kafka::sasl_handshake_request& request) = 0;
  [[nodiscard]] virtual task<wire::kafka::sasl_authenticate_response>
  authenticate(const wire::kafka::sasl_authenticate_request& request) = 0;

 protected:
  ~request_context() = default;

 private:
  /// Counts work on so many bytes, and returns true if the lane's turn is over.
  [[nodiscard]] virtual bool spend(std::size_t bytes) = 0;
  virtual void resume_in_next_turn(std::coroutine_handle<> who) = 0;

  transaction_numbers seen_transactions_;
};

/// Does the same as read_message(), and shares the lane. `head` and `body` outlive the task.
template <class Message>
task<result<Message>> read_in_turns(request_context& node, const wire::kafka::request_head& head,
                                    byte_view body) {
  Message message;
  wire::kafka::reader in{body, head.version, head.version >= Message::api.flexible};
  wire::kafka::stepwise<wire::kafka::reader> steps{in};
  while (!steps.step(message, elements_per_step))
    co_await node.share_lane(clock_check_bytes);
  if (in.failed())
    co_return fail(errc::invalid_request);
  co_return message;
}

/// Freeing a large set or map in one piece would hold the lane.
template <class Entries>
task<> clear_in_turns(request_context& node, Entries& entries) {
  for (; !entries.empty(); entries.erase(entries.begin()))
    co_await node.share_lane();
}

/// Asks the node, and decodes its answer.
template <class Answer>
[[nodiscard]] task<answered<Answer>> ask_for(request_context& host, wire::command code,
                                             std::vector<std::byte> payload,
                                             result<Answer> (*decode)(byte_view)) {
  const auto reply = co_await host.ask(code, std::move(payload));
  if (!reply)
    co_return tl::unexpected{reply.error()};
  auto answer = decode(*reply);
  if (!answer)
    co_return tl::unexpected{refused_command{errc::internal, "the answer cannot be read"}};
  co_return *std::move(answer);
}

/// Kafka's names of groups and members may be longer than those of LWP's requests.
[[nodiscard]] inline bool fits(std::string_view name) noexcept {
  return name.size() <= wire::group_name_bytes_max;
}

[[nodiscard]] inline std::vector<std::byte> bytes_of(std::string_view text) {
  const auto bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

[[nodiscard]] constexpr std::int16_t number_of(error_code code) noexcept {
  return static_cast<std::int16_t>(code);
}

/// Returns the id under which the client knows this node.
[[nodiscard]] node_id own_broker_id(request_context& node);

} // namespace lance::actors::kafka
