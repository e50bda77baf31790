#include "tests/sim/node/shard_client.hpp"

#include "wire/frame.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::sim {

caf::message_handler shard_client::handlers() {
  return {[this](runtime::message_ref<actors::read_reply>& reply) { take(*reply); },
          [this](const actors::node_calls& calls) { coordinate(calls); }};
}

// -- writes --------------------------------------------------------------------------------------

void shard_client::produce(log_id log, keyed_batch batch, std::optional<wire::kafka::codec> codec) {
  using enum actors::transaction_part;
  actors::incoming_batch request;
  request.from.ticket = produced_.size();
  request.log = log;
  request.record_count = static_cast<std::uint32_t>(batch.records.size());
  request.record_batch = codec.has_value();
  request.count_promised = true;
  request.producer.producer = request.transaction_key = batch.producer;
  if (batch.records.front().is_marker()) {
    request.transaction = batch.commits ? commit : abort;
  } else if (batch.producer != 0) {
    const auto known = process_.find(log)->files->producers().find(batch.producer);
    request.transaction = verified;
    request.producer.sequence = known && known->count > 0 ? known->newest().last_sequence + 1 : 0;
    request.producer.records = request.record_count;
  }
  // If the shard pushes back, the client gives up the batch.
  process_.produce({{request, codec ? kafka_payload(batch, *codec) : lwp_payload(batch)}});
  produced_.push_back(std::move(batch));
}

// The number of a transaction is the id of its producer.
void shard_client::coordinate(const actors::node_calls& calls) {
  actors::node_answers responses;
  for (const auto& each : calls.list) {
    const auto payload = byte_view{each.frame}.subspan(wire::frame_header_bytes);
    const auto request = wire::from_bytes<wire::join_transaction_request>(payload).value();
    const wire::join_transaction_reply reply{.number =
                                                 static_cast<std::uint32_t>(request.producer)};
    responses.list.push_back({each.cookie, wire::to_bytes(reply)});
  }
  process_.to_ingestion().post(std::move(responses));
}

void shard_client::delete_records(log_id log, record_number before) {
  process_.to_storage().post(actors::read_request{.from = {},
                                                  .log = log,
                                                  .what = actors::record_deletion{before},
                                                  .received_ns = world_.loop.now_ns()});
}

// -- reads ---------------------------------------------------------------------------------------

// A fetch of one partition waits for the store in the shard, and one of many partitions must not.
void shard_client::fetch(log_id log, std::uint64_t position, std::uint32_t max_bytes,
                         fetch_callback done) {
  const auto ticket = ++last_fetch_;
  const auto now_ns = world_.loop.now_ns();
  const record_number from{position};
  auto& shard = process_.to_storage();
  fetches_[ticket] = {position, std::move(done)};
  if (!world_.fault(2)) {
    const actors::data_fetch data{
        .record = from, .max_bytes = max_bytes, .formats = true, .gaps = true};
    return shard.post(actors::read_request{.from = {.ticket = ticket},
                                           .log = log,
                                           .what = data,
                                           .received_ns = now_ns,
                                           .confirms_end = false,
                                           .from_follower = true});
  }
  shard.post(actors::watch_logs{.to = {0, ticket},
                                .since_ns = now_ns,
                                .logs = {{log, from}},
                                .confirms_end = false,
                                .from_follower = true});
  shard.post(actors::read_logs{.to = {0, ticket},
                               .max_bytes = max_bytes,
                               .whole_first = true,
                               .formats = true,
                               .gaps = true,
                               .logs = {{0, max_bytes}}});
  await_reply(ticket, 5);
}

// The time is counted in steps, so that a pause of the process uses up only one of them.
void shard_client::await_reply(std::uint64_t ticket, unsigned checks_left) {
  const auto found = fetches_.find(ticket);
  if (found == fetches_.end())
    return;
  world_.require(checks_left > 0, "a fetch of many partitions waits in the shard, at record",
                 found->second.position);
  process_.timers().after(250 * ms_in_ns, [=, this] { await_reply(ticket, checks_left - 1); });
}

void shard_client::take(const actors::read_reply& reply) {
  using enum actors::read_part::outcome;
  const auto request = fetches_.extract(reply.to.ticket);
  if (!request) // The reply is that of a deletion.
    return;
  fetch_result found;
  const auto take_records = [&](const auto& part) {
    decode(reply, part.batch_count, found);
    found.records.erase(found.records.begin(),
                        found.records.lower_bound(request.mapped().position));
    found.next = part.records.next.value;
    found.stable_end = {{}, part.end, part.records.ends.stable};
  };
  if (!reply.done)
    found.refusal = reply.refusal;
  else if (reply.kind != actors::read_kind::partitions)
    take_records(reply);
  else if (reply.parts.empty() || reply.parts.front().became == nothing)
    found.refusal = errc::throttled;
  else if (reply.parts.front().became == refused)
    found.refusal = reply.parts.front().refusal;
  else
    take_records(reply.parts.front());
  world_.told.note("fetched: from, next, records, refusal",
                   {request.mapped().position, found.next, found.records.size(),
                    static_cast<std::uint64_t>(found.refusal.value_or(errc{}))});
  request.mapped().done(found);
}

void shard_client::decode(const actors::read_reply& reply, std::uint32_t batches,
                          fetch_result& into) {
  std::vector<std::byte> data;
  for (std::size_t at = 0; at < reply.buffers.size(); ++at) {
    const auto* const begin = reply.buffers[at].data() + (at == 0 ? actors::reply_headroom : 0);
    data.insert(data.end(), begin, begin + reply.sizes[at]);
  }
  auto payloads = byte_view{data}.subspan(batches * wire::batch_entry_bytes);
  for (std::size_t at = 0; at < batches; ++at) {
    const auto bytes =
        byte_view{data}.subspan(at * wire::batch_entry_bytes, wire::batch_entry_bytes);
    const auto entry = wire::from_bytes<wire::batch_entry>(bytes).value();
    auto records = records_in(entry, payloads.first(entry.payload_length));
    world_.require(records.has_value(), "a reader gets a corrupted batch at record",
                   entry.first_record.value);
    if (records)
      into.records.merge(*records);
    payloads = payloads.subspan(entry.payload_length);
  }
}

} // namespace lance::sim
