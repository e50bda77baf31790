// A producer's requests that begin, extend or end a transaction go to the coordinator of its id.
#include <set>

#include "actors/kafka/cluster_state.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/kafka/transactional_ids.hpp"
#include "actors/messages/group_logs.hpp"
#include "runtime/released_formats.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

/// Clients know PRODUCER_FENCED and TRANSACTION_ABORTABLE from these versions of a request on.
struct first_versions {
  std::int16_t fenced = 2;
  std::int16_t abortable = 4;
};

std::int16_t code_in_version(error_code code, std::int16_t version, first_versions first = {}) {
  if (code == error_code::producer_fenced && version < first.fenced)
    return number_of(error_code::invalid_producer_epoch);
  if (code == error_code::transaction_abortable && version < first.abortable)
    return number_of(error_code::invalid_txn_state);
  return number_of(code);
}

// Only the coordinator can tell that a commit has failed. An earlier copy of an EndTxn may have
// succeeded, whatever stops this one on its way.
error_code code_without_answer(wire::transaction_step step, errc why) noexcept {
  const auto code = code_of(why, subject::transaction);
  return step == wire::transaction_step::end && code != error_code::not_coordinator
             ? error_code::coordinator_not_available
             : code;
}

term coordinator_term(request_context& node, std::string_view id) {
  const auto known = node.view();
  if (known.group_logs == 0)
    return term{};
  return find_leader(known, log_of_group(id, known.group_logs)).in_term.value_or(term{});
}

task<wire::transaction_reply> ask_coordinator(request_context& node,
                                              const wire::transaction_request& request) {
  using reply = wire::transaction_reply;
  const auto bytes = co_await node.ask(wire::command::transaction_request, wire::to_bytes(request));
  if (!bytes)
    co_return reply{.error = code_without_answer(request.step, bytes.error().code)};
  const auto answer = wire::from_bytes<reply>(*bytes);
  if (!answer)
    co_return reply{.error = error_code::coordinator_not_available};
  co_return *answer;
}

// The coordinator refuses an older EndTxn whose connection has not heard of the open transaction.
// The refusal also hits a client that has reconnected or has followed its coordinator, and some
// clients never retry. So the node repeats the request, unless it may be a late copy:
//
// - A client closes the connection when it gives a request up.
// - After a long wait the closing may be missing only because the network is cut.
// - A connection that has heard of an earlier transaction from the same coordinator was left for
//   another one.
bool repeats_end(request_context& node, const wire::transaction_request& request,
                 const wire::transaction_reply& answer) {
  constexpr std::uint64_t age_ns_max = 5 * s_in_ns;
  return request.step == wire::transaction_step::end &&
         answer.error == error_code::concurrent_transactions && answer.number.has_value() &&
         !node.seen_transactions().has_heard_in(wire::transactional_id_hash(request.id),
                                                coordinator_term(node, request.id)) &&
         node.client_waits(age_ns_max);
}

task<wire::transaction_reply> send_step(request_context& node, wire::transaction_request& request) {
  using reply = wire::transaction_reply;
  if (!transactional_id_fault(request.id, runtime::long_transactional_ids_level).empty())
    co_return reply{.error = error_code::invalid_request};
  if (!node.has_transactions() || !node.fault_of_transactional_id(request.id).empty()) {
    const bool certain = node.view().tables == tables_status::current;
    co_return reply{.error = code_without_answer(request.step, certain ? errc::invalid_request
                                                                       : errc::log_opening)};
  }
  request.id = stored_transactional_id(request.id);
  const auto id_hash = wire::transactional_id_hash(request.id);
  request.number = node.seen_transactions().find(id_hash);
  auto answer = co_await ask_coordinator(node, request);
  if (repeats_end(node, request, answer)) {
    request.number = answer.number;
    answer = co_await ask_coordinator(node, request);
  }
  if (answer.number)
    node.seen_transactions().remember(id_hash, *answer.number, coordinator_term(node, request.id));
  co_return answer;
}

} // namespace

task<init_producer_id_response> init_transactional_producer(request_context& node,
                                                            const init_producer_id_request& request,
                                                            std::int16_t version) {
  init_producer_id_response answer{.producer_id = -1, .producer_epoch = -1};
  if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    answer.error_code = number_of(error_code::invalid_request);
    co_return answer;
  }
  wire::transaction_request step{.id = std::string{request.transactional_id.value_or("")},
                                 .step = wire::transaction_step::init,
                                 .producer = request.producer_id,
                                 .epoch = request.producer_epoch,
                                 .timeout_ms = request.transaction_timeout_ms};
  const auto reply = co_await send_step(node, step);
  answer.error_code = code_in_version(reply.error, version, {.fenced = 4, .abortable = 5});
  if (reply.error == error_code::none) {
    answer.producer_id = reply.producer;
    answer.producer_epoch = reply.epoch;
  }
  co_return answer;
}

// As in Kafka, one unknown partition keeps all others out of the transaction.
task<add_partitions_to_txn_response>
handle_add_partitions_to_txn(request_context& node, const add_partitions_to_txn_request& request,
                             std::int16_t version) {
  add_partitions_to_txn_response answer;
  wire::transaction_request step{.id = std::string{request.v3_and_below_transactional_id},
                                 .step = wire::transaction_step::add,
                                 .producer = request.v3_and_below_producer_id,
                                 .epoch = request.v3_and_below_producer_epoch};
  std::set<log_id> logs;
  auto outcome = error_code::none;
  for (const auto& each : request.v3_and_below_topics) {
    co_await node.share_lane();
    auto& topic = answer.results_by_topic_v3_and_below.emplace_back();
    topic.name = each.name;
    for (const auto index : each.partitions) {
      co_await node.share_lane();
      auto own = error_code::none;
      if (const auto log = log_of(node, each.name, index)) {
        logs.insert(*log);
      } else {
        own = code_of_missing(node.view().tables, error_code::coordinator_load_in_progress);
        outcome = error_code::operation_not_attempted;
      }
      topic.results_by_partition.push_back({index, number_of(own)});
    }
  }
  if (logs.size() > wire::transaction_partitions_max)
    outcome = error_code::invalid_request;
  if (outcome == error_code::none && !logs.empty()) {
    step.partitions.assign(logs.begin(), logs.end());
    const auto reply = co_await send_step(node, step);
    outcome = reply.error;
  }
  const auto code = code_in_version(outcome, version);
  for (auto& topic : answer.results_by_topic_v3_and_below)
    for (auto& partition : topic.results_by_partition)
      if (partition.partition_error_code == 0)
        partition.partition_error_code = code;
  co_return answer;
}

task<add_offsets_to_txn_response>
handle_add_offsets_to_txn(request_context& node, const add_offsets_to_txn_request& request,
                          std::int16_t version) {
  if (!wire::valid_group_name(request.group_id))
    co_return add_offsets_to_txn_response{.error_code = number_of(error_code::invalid_group_id)};
  wire::transaction_request step{.id = std::string{request.transactional_id},
                                 .step = wire::transaction_step::add,
                                 .producer = request.producer_id,
                                 .epoch = request.producer_epoch};
  step.groups.emplace_back(request.group_id);
  const auto reply = co_await send_step(node, step);
  co_return add_offsets_to_txn_response{.error_code = code_in_version(reply.error, version)};
}

task<end_txn_response> handle_end_txn(request_context& node, const end_txn_request& request,
                                      std::int16_t version) {
  constexpr std::int16_t first_with_next_epoch = 5;
  wire::transaction_request step{.id = std::string{request.transactional_id},
                                 .step = wire::transaction_step::end,
                                 .producer = request.producer_id,
                                 .epoch = request.producer_epoch,
                                 .commit = request.committed,
                                 .bumps_epoch = version >= first_with_next_epoch};
  const auto reply = co_await send_step(node, step);
  end_txn_response answer{.error_code = code_in_version(reply.error, version)};
  if (reply.error == error_code::none) {
    answer.producer_id = reply.producer;
    answer.producer_epoch = reply.epoch;
  }
  co_return answer;
}

} // namespace lance::actors::kafka
