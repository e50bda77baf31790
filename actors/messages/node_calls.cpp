#include "actors/messages/node_calls.hpp"

#include "wire/error_reply.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::actors {

namespace {

node_call framed_call(std::uint64_t cookie, const wire::frame_header& header, byte_view payload) {
  node_call call{cookie, std::vector<std::byte>(wire::frame_header_bytes + payload.size())};
  wire::encode_frame(header, node_call_sums, payload, call.frame);
  return call;
}

} // namespace

node_call command_call(std::uint64_t cookie, wire::command code, byte_view payload) {
  return framed_call(cookie, wire::control_header(code), payload);
}

node_call marker_call(std::uint64_t cookie, log_id partition,
                      const wire::transaction_marker& marker, term coordinator,
                      std::int64_t time_ms) {
  std::vector<std::byte> batch;
  wire::kafka::append_marker_batch(
      batch, {.producer = marker.producer,
              .epoch = marker.epoch,
              .commit = marker.commit,
              .coordinator_epoch = static_cast<std::int32_t>(coordinator.value & 0x7fff'ffffU),
              .time_ms = time_ms});
  auto header = wire::ingest_header(partition, marker.number, 0, 1);
  header.format = wire::payload_format::marker;
  return framed_call(cookie, header, batch);
}

node_answer node_answer_of(std::uint64_t cookie, byte_view frame) {
  const auto judged = wire::judge_header(frame, node_call_sums, wire::reply_payload_bytes_max);
  if (judged.outcome != wire::verdict::ok)
    return {cookie, fail(errc::bad_frame)};
  const auto kind = wire::classify(judged.header);
  const auto payload = frame.subspan(wire::frame_header_bytes);
  if (kind == wire::frame_kind::ack)
    return {cookie, {}};
  if (kind != wire::frame_kind::control)
    return {cookie, fail(errc::throttled)};
  if (wire::command_of(judged.header) == wire::command::error_response)
    return {cookie, fail(wire::parse_error(as_text(payload)).code)};
  return {cookie, std::vector<std::byte>{payload.begin(), payload.end()}};
}

} // namespace lance::actors
