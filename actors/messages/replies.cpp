#include "actors/messages/replies.hpp"

#include <cstring>
#include <limits>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "wire/batch_commands.hpp"
#include "wire/control.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors {

using wire::frame_header_bytes;

namespace {

constexpr std::string_view reader_too_old =
    "the partition has transactions, whose markers this client would take for records: use version "
    "0.3.0 or later";

// The client library looks for the words "is compacted", and then says Hello again.
constexpr std::string_view reader_needs_gaps =
    "the partition is compacted, and this client cannot read across the removed records: use "
    "lance::client or lnc of version 0.4.0 or later, or a Kafka client";

errc told_as(errc code) noexcept {
  return code == errc::not_leader ? errc::forward_failed : code;
}

// Nothing was done with the batch, and nothing will be.
bool left_undone(errc code) noexcept {
  return code == errc::not_leader || code == errc::forward_failed || code == errc::log_opening;
}

std::vector<std::byte> framed(const wire::frame_header& header, wire::checksum_kind kind,
                              byte_view payload) {
  std::vector<std::byte> frame(frame_header_bytes + payload.size());
  wire::encode_frame(header, kind, payload, frame);
  return frame;
}

// The last field of an OffsetReply depends on the kind of the lookup.
std::uint64_t lookup_detail_of(const read_reply& reply) noexcept {
  if (reply.lookup == wire::lookup_kind::term_end)
    return reply.records.in_term.value;
  return reply.lookup == wire::lookup_kind::newest_record ? reply.range_end.value : reply.time_ns;
}

std::string damage_sentence(log_id log, byte_offset damaged, byte_offset damaged_end) {
  if (damaged_end <= damaged)
    return refusal_sentence(errc::corrupt, log.value);
  return "stored data of topic " + std::to_string(log.value) + " from offset " +
         std::to_string(damaged.value) + " is corrupted; continue at offset " +
         std::to_string(damaged_end.value);
}

} // namespace

std::string in_quotes(std::string_view name) {
  std::string text = "'";
  for (const char c : name.substr(0, 64))
    text += c >= ' ' && c <= '~' ? c : '?';
  return text + (name.size() > 64 ? "...'" : "'");
}

std::string refusal_sentence(errc code, std::uint32_t topic) {
  const bool partition = topic >= cluster::first_partition_log;
  const auto name = topic == meta_log.value ? std::string{"the metadata log"}
                    : is_group_log(log_id{topic})
                        ? std::string{"the consumer group"}
                        : (partition ? "log " : "topic ") + std::to_string(topic);
  switch (code) {
  case errc::topic_not_found:
    return "Topic not found (" + name + ")";
  case errc::not_authenticated:
    return "Authentication required";
  case errc::not_authorized:
    return "permission denied: no ACL or rule allows this for " + name;
  case errc::read_only:
    return name +
           " is read-only: the disk is full, or its log is closed or corrupted; reads continue";
  case errc::log_fenced:
    return name +
           " is read-only because a disk write failed. Check the disk, then run: lnc topic "
           "unfence " +
           (topic == meta_log.value       ? meta_name
            : is_group_log(log_id{topic}) ? groups_name
                                          : "NAME");
  case errc::log_opening:
    return name + " is being recovered after a start; try again";
  case errc::not_here:
    return "these records of " + name + " are in the bucket, and could not be loaded" +
           std::string{not_loaded_words};
  case errc::too_large:
    return "the batch has more bytes than this server takes, after decompression: send smaller "
           "batches, or raise network.max_frame_bytes";
  case errc::unsupported:
    return "the batch has an unknown compression algorithm, or is a Kafka record batch, which "
           "needs a finished upgrade (lnc cluster upgrade --finish)";
  case errc::invalid_request:
    return "invalid request: the payload does not match the command";
  case errc::offset_out_of_range:
    return "the offset is outside the range of " + name;
  case errc::corrupt:
    return "stored data of " + name + " is corrupted; see the server's log";
  case errc::throttled:
    return "a limit of the server is reached; try again";
  case errc::out_of_sequence:
    return "sequence gap: an earlier batch of this producer is missing in " + name;
  case errc::unknown_producer:
    return "unknown producer: " + name +
           " has no state of this producer, and this is not its first batch";
  case errc::fenced:
    return "producer fenced: a newer instance with the same id is writing to " + name;
  case errc::forward_failed:
    return name + " has no leader now, or its leader cannot be reached; try again";
  case errc::not_leader:
    return "the leader of " + name + " has changed; try again";
  case errc::outcome_unknown:
    return "unknown outcome: the leader of " + name +
           " was lost, or had no majority in time; the batch may be stored";
  case errc::io_failed:
    return "disk error, or the log of " + name + " could not be opened; see the server's log";
  default:
    return std::string{describe(code)};
  }
}

std::string quota_sentence(std::uint64_t wait_ms) {
  return wire::with_retry_after("over quota", wait_ms);
}

std::string refusal_text(errc code, std::uint32_t topic) {
  return wire::error_text(told_as(code), refusal_sentence(code, topic));
}

std::string batch_refusal_text(errc code, std::uint32_t topic) {
  if (code == errc::invalid_request)
    return wire::error_text(code, "invalid batch: the payload does not match its header; check its "
                                  "compression and its record count");
  if (code == errc::throttled)
    return wire::error_text(code, too_many_producers);
  auto text = refusal_text(code, topic);
  if (left_undone(code))
    text.append("; ").append(wire::not_stored);
  return text;
}

std::string too_large_text(std::uint64_t payload_bytes, std::uint64_t limit,
                           std::string_view node) {
  return wire::error_text(
      errc::too_large,
      "the frame has a payload of " + std::to_string(payload_bytes) + " bytes, and " +
          (node.empty() ? "this server" : std::string{node}) + " takes at most " +
          std::to_string(limit) +
          ": send smaller batches, or raise network.max_frame_bytes on all its nodes");
}

std::string published_text(std::string text) {
  if (const auto word = wire_code(errc::outcome_unknown); text.starts_with(word))
    text.replace(0, word.size(), wire_code(errc::forward_failed));
  return text;
}

std::vector<std::byte> published_frame(wire::checksum_kind kind, std::vector<std::byte> frame) {
  const auto judged = wire::judge_header(frame, kind, std::numeric_limits<std::uint32_t>::max());
  if (judged.outcome != wire::verdict::ok ||
      wire::classify(judged.header) != wire::frame_kind::control ||
      wire::command_of(judged.header) != wire::command::error_response)
    return frame;
  const std::string text{as_text(byte_view{frame}.subspan(frame_header_bytes))};
  auto told = published_text(text);
  return told == text ? std::move(frame) : text_frame(kind, told);
}

std::string refusal_text(const read_reply& reply) {
  if (reply.refusal == errc::corrupt)
    return wire::error_text(errc::corrupt,
                            damage_sentence(reply.log, reply.damaged, reply.damaged_end));
  if (reply.refusal == errc::unsupported && reply.compacted)
    return wire::error_text(errc::unsupported, reader_needs_gaps);
  if (reply.refusal == errc::unsupported && reply.kind != read_kind::bytes)
    return wire::error_text(errc::unsupported, reader_too_old);
  if (reply.refusal == errc::unsupported)
    return wire::error_text(errc::unsupported,
                            "the records of topic " + std::to_string(reply.log.value) +
                                " at offset " + std::to_string(reply.start.value) +
                                " came from a Kafka client, and Fetch cannot return them: use "
                                "FetchBatches");
  return refusal_text(reply.refusal, reply.log.value);
}

std::string refusal_text(const read_part& part, log_id log) {
  if (part.refusal == errc::corrupt)
    return wire::error_text(errc::corrupt, damage_sentence(log, part.damaged, part.damaged_end));
  if (part.refusal == errc::unsupported)
    return wire::error_text(errc::unsupported, part.compacted ? reader_needs_gaps : reader_too_old);
  return refusal_text(part.refusal, log.value).append(part.beyond_end ? beyond_end_words : "");
}

std::vector<std::byte> text_frame(wire::checksum_kind kind, std::string_view text) {
  return framed(wire::control_header(wire::command::error_response), kind, as_bytes(text));
}

std::vector<std::byte> ack_frame(wire::checksum_kind kind, std::uint64_t batch_id) {
  return framed(wire::ack_header(batch_id), kind, {});
}

std::vector<std::byte> ack_frame(wire::checksum_kind kind, std::uint64_t batch_id, log_id log,
                                 record_number first) {
  return framed(wire::ack_header(batch_id, log, first), kind, {});
}

std::vector<std::byte> frame_of(const control_reply& reply, wire::checksum_kind kind) {
  if (reply.payload.size() > wire::reply_payload_bytes_max)
    return text_frame(
        kind,
        wire::error_text(errc::too_large, "the reply is larger than a frame may be: request less"));
  return framed(reply.ack_frame ? wire::ack_header(reply.ack_id) : wire::control_header(reply.code),
                kind, reply.payload);
}

std::vector<std::byte> frame_of(const read_reply& reply, wire::checksum_kind kind) {
  if (!reply.done)
    return text_frame(kind, refusal_text(reply));
  const auto front = front_of(reply, kind);
  std::vector<std::byte> frame(frame_header_bytes + front.header.payload_length);
  wire::encode_header(front.header, kind, frame.data());
  auto* at = frame.data() + frame_header_bytes;
  const auto put = [&at](byte_view bytes) {
    if (!bytes.empty())
      std::memcpy(at, bytes.data(), bytes.size());
    at += bytes.size();
  };
  put(front.payload_head());
  for (std::size_t i = 0; i < reply.buffers.size(); ++i)
    put({reply.buffers[i].data() + (i == 0 ? reply_headroom : 0), reply.sizes[i]});
  return frame;
}

read_front front_of(const read_reply& reply, wire::checksum_kind kind) noexcept {
  read_front front;
  const auto put = [&](const auto& encoded) {
    std::memcpy(front.head.data(), encoded.data(), encoded.size());
    front.head_bytes = encoded.size();
  };
  std::uint64_t data_bytes = 0;
  for (const auto size : reply.sizes)
    data_bytes += size;
  auto code = wire::command::fetch_response;
  switch (reply.kind) {
  case read_kind::bytes:
  case read_kind::end_only:
    if (reply.catching_up) {
      code = wire::command::catching_up;
      put(wire::encode_catching_up(reply.end));
    } else {
      put(wire::encode(wire::fetch_head{reply.next, static_cast<std::uint32_t>(data_bytes),
                                        data_bytes > 0 ? 1U : 0U}));
    }
    break;
  case read_kind::batches:
    code = wire::command::batches_reply;
    put(wire::encode(wire::batches_head{reply.next, reply.start_record, reply.end,
                                        reply.batch_count, 0, reply.compacted}));
    break;
  case read_kind::lookup:
    code = wire::command::offset_reply;
    put(wire::encode(
        wire::offset_lookup_reply{reply.next, reply.start_record, lookup_detail_of(reply)}));
    break;
  case read_kind::partitions: // those of a shard are a part of the answer (net/partitions_body.hpp)
    break;
  }
  front.header = wire::control_header(code);
  front.header.payload_length = static_cast<std::uint32_t>(front.head_bytes + data_bytes);
  front.header.payload_crc = sum_of(reply, kind, wire::checksum(kind, front.payload_head()));
  return front;
}

std::uint32_t sum_of(const read_reply& reply, wire::checksum_kind kind,
                     std::uint32_t running) noexcept {
  auto known = reply.sums.begin();
  std::uint64_t begin = 0; // of the buffer
  std::uint64_t at = 0;    // up to here it is summed
  for (std::size_t i = 0; i < reply.buffers.size(); ++i) {
    const auto* const data = reply.buffers[i].data() + (i == 0 ? reply_headroom : 0);
    const auto end = begin + reply.sizes[i];
    while (at < end) {
      while (known != reply.sums.end() && (known->begin < at || known->kind != kind))
        ++known;
      if (known != reply.sums.end() && known->begin == at) { // it may reach into the next buffers
        running = wire::combine(kind, running, known->value, known->bytes);
        at += known->bytes;
        continue;
      }
      const auto stop = known == reply.sums.end() ? end : std::min(end, known->begin);
      running = wire::checksum_update(kind, running, {data + (at - begin), stop - at});
      at = stop;
    }
    begin = end;
  }
  return running;
}

} // namespace lance::actors
