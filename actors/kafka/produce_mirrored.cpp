// This part of session treats batches for mirrored topics: they wait, or go to the source
// (cluster/mirror/design.md, "States").
#include <utility>

#include "actors/kafka/session.hpp"
#include "actors/messages/mirror_view.hpp"
#include "cluster/mirror/mirror_rules.hpp"

namespace lance::actors::kafka {

namespace {

/// A batch waits for a forwarder that is full or starts. The constants are the limit of that wait
/// and the interval of the retries.
constexpr std::uint64_t forwarder_timeout_ns = 5 * s_in_ns;
constexpr std::uint64_t forwarder_retry_ns = 20 * ms_in_ns;

/// The forwarder's thread sends the outcome of a batch to the network actor in this layout.
struct forwarded_outcome {
  std::int16_t error = 0;
  std::int64_t offset = -1;
  std::int64_t append_time_ms = -1;
  static void layout(auto& self, auto& io) { io.all(self.error, self.offset, self.append_time_ms); }
};

mirrored_log mirrored_log_in(const node_view& node, log_id log) noexcept {
  const auto& view = node.topics.mirrors();
  return view == nullptr ? mirrored_log{} : view->find(log);
}

} // namespace

// The choice is made before the batch is validated, because a batch for the source must not get
// the time of this node.
bool session::choose_mirror_way(log_id log, error_code& fault) {
  const auto node = host_.view();
  const auto* row = mirrored_log_in(node, log).row;
  if (row == nullptr)
    return true;
  if (is_paused(*row) && host_.pause_unread_batch(connection_, forwarder_retry_ns))
    return false;
  const auto way = cluster::mirror::route_write(row, node.tables == tables_status::current);
  out_.to_source = way == cluster::mirror::write_route::forward;
  if (way == cluster::mirror::write_route::wait) {
    out_.awaits_mirror = true;
    fault = error_code::not_enough_replicas;
  }
  return true;
}

bool session::is_paused(const wire::mirror_topic& row) {
  const auto& call = calls_.of(out_.number);
  return write_pause_.holds(row, call.wants_answer ? call.began_ns : 0, connection_.now_ns());
}

// The batch was validated for the source, and now has to pass the topic's rules for timestamps.
bool session::store_held_batch(const wire::mirror_topic& row) {
  const auto& topics = host_.view().topics;
  const auto id = topics.find(std::string_view{row.name});
  const auto* topic = id ? topics.find(*id) : nullptr;
  out_.to_source = out_.has_quota = false; // The quota has counted the batch.
  if (const auto why =
          validate_batch(calls_.of(out_.number).partitions.back(), out_.header.payload_length,
                         topic != nullptr ? topic->rules : batch_rules{})) {
    complete_partition(out_.number, why->code, -1, why->why);
    return true;
  }
  return route_batch();
}

// The topic's state may have changed while the batch arrived. The shard judges a stored batch
// again.
bool session::forward_to_source() {
  const auto node = host_.view();
  const auto found = mirrored_log_in(node, out_.batch.log);
  const auto now_ns = connection_.now_ns();
  const auto retry_soon = [&] {
    if (now_ns >= out_.forward_retry_ns) {
      out_.forward_retry_ns = now_ns + forwarder_retry_ns;
      host_.wake_at(connection_, out_.forward_retry_ns);
    }
    return false;
  };
  if (found.row != nullptr && is_paused(*found.row)) {
    out_.forward_until_ns = 0;
    return retry_soon();
  }
  if (found.row != nullptr && found.row->stores_writes())
    return store_held_batch(*found.row);
  if (out_.forward_until_ns == 0)
    out_.forward_until_ns = now_ns + forwarder_timeout_ns;
  const bool can_forward = !out_.transactional && node.tables == tables_status::current;
  const auto channel = host_.reply_channel();
  if (!channel || now_ns >= out_.forward_until_ns ||
      cluster::mirror::route_write(found.row, can_forward) !=
          cluster::mirror::write_route::forward) {
    complete_partition(out_.number, error_code::not_enough_replicas, -1, mirror_takes_no_batch);
    return true;
  }
  if (const auto forwarder = node.topics.mirrors()->board()->forwarder_of(found.row->link)) {
    std::vector<std::byte> batch;
    batch.reserve(out_.header.payload_length);
    for (const auto piece : input_.pieces())
      batch.insert(batch.end(), piece.begin(), piece.end());
    auto done = [channel, to = connection_.address(out_.number)](
                    const cluster::mirror::source_produced& outcome) {
      control_reply reply;
      reply.to = to;
      reply.payload = wire::encode_mirror_call(
          forwarded_outcome{outcome.error, outcome.offset, outcome.append_time_ms});
      channel(std::move(reply));
    };
    if (forwarder->forward({found.row->name, found.partition}, std::move(batch), std::move(done))) {
      connection_.client.activity.writes.add(out_.header.record_count, out_.header.payload_length);
      return true;
    }
  }
  return retry_soon();
}

void session::source_answered(const control_reply& reply) {
  const auto outcome = wire::decode_mirror_call<forwarded_outcome>(reply.payload).value();
  const auto number = reply.to.ticket;
  const auto error = static_cast<error_code>(outcome.error);
  produce_calls::at(calls_.of(number), number).append_time_ms = outcome.append_time_ms;
  std::string_view why;
  if (error == error_code::not_enough_replicas)
    why = "the source of the mirrored topic has not acknowledged the batch; see lnc mirror status";
  else if (error != error_code::none)
    why = "the source of the mirrored topic has rejected the batch";
  complete_partition(number, error, outcome.offset, why);
  connection_.activate();
}

bool session::has_link(log_id log) const {
  const auto* row = mirrored_log_in(host_.view(), log).row;
  return row != nullptr && !row->link.empty();
}

} // namespace lance::actors::kafka
