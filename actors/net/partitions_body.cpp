#include "actors/net/partitions_body.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <string_view>
#include <utility>

#include "actors/messages/replies.hpp"
#include "wire/byte_layout.hpp"
#include "wire/control.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors {

using wire::partition_outcome;

namespace {

/// Each piece has its own time to leave.
constexpr std::size_t piece_bytes = 256 * KiB;

wire::batches_head head_of(const read_part& part, const fetched_partitions& all) noexcept {
  const auto& at = part.records;
  const auto in_term = all.with_terms ? static_cast<std::uint32_t>(at.in_term.value) : 0;
  if (!all.by_record)
    return {part.next, part.start_record, part.end, part.batch_count, in_term, part.compacted};
  return {byte_offset{at.next.value}, at.begin, byte_offset{at.end.value}, part.batch_count,
          in_term};
}

/// Encodes what precedes the batches of a partition.
class partition_front {
 public:
  partition_front(const wire::log_ends& ends, const wire::batches_head& head) noexcept {
    std::ranges::copy(wire::to_array(ends), bytes_.begin());
    std::ranges::copy(wire::encode(head), bytes_.begin() + wire::log_ends_bytes);
  }
  [[nodiscard]] byte_view bytes(bool both_ends) const noexcept {
    return byte_view{bytes_}.last(wire::partition_front_bytes(both_ends));
  }

 private:
  std::array<std::byte, wire::partition_front_bytes(true)> bytes_{};
};

} // namespace

partitions_body::partitions_body(fetched_partitions&& from, wire::checksum_kind kind) {
  for (auto& each : from.shards) {
    add_shard(each, from);
    replies_.push_back(std::move(each.reply));
  }
  for (auto& each : from.nodes) {
    add_node(each);
    frames_.push_back(std::move(each.frame));
  }
  for (const auto number : from.refused)
    put_in_front(number, partition_outcome::refused, as_bytes(from.asked[number].refusal));
  if (from.tells_ends)
    add_ends(from);
  for (auto& each : behind_) {
    each.begin += static_cast<std::uint32_t>(front_.size());
    entries_.push_back(each);
  }
  std::ranges::sort(entries_, {}, &wire::partition_entry::partition);
  seal(kind);
}

void partitions_body::put_in_front(std::uint32_t partition, partition_outcome outcome,
                                   byte_view answer) {
  if (outcome == partition_outcome::refused)
    answer = answer.first(std::min(answer.size(), wire::partition_refusal_bytes_max));
  entries_.push_back({partition, outcome, static_cast<std::uint32_t>(front_.size()),
                      static_cast<std::uint32_t>(answer.size())});
  front_.insert(front_.end(), answer.begin(), answer.end());
}

void partitions_body::put_behind(std::uint32_t partition, partition_outcome outcome,
                                 std::uint64_t begin, std::uint64_t length) {
  behind_.push_back(
      {partition, outcome, static_cast<std::uint32_t>(begin), static_cast<std::uint32_t>(length)});
}

void partitions_body::add_shard(const fetched_partitions::shard_answer& from,
                                const fetched_partitions& all) {
  const auto& reply = *from.reply;
  std::vector<std::uint64_t> begins; // of the buffers
  for (std::size_t i = 0; i < reply.buffers.size(); ++i) {
    begins.push_back(data_bytes_);
    add_piece({reply.buffers[i].data() + (i == 0 ? reply_headroom : 0), reply.sizes[i]});
  }
  for (const auto& part : reply.parts) {
    const auto partition = from.parts[part.at];
    if (part.became == read_part::outcome::refused)
      put_in_front(partition, partition_outcome::refused,
                   as_bytes(refusal_text(part, all.asked[partition].log)));
    if (part.became != read_part::outcome::read)
      continue;
    const partition_front front{part.records.ends, head_of(part, all)};
    const auto head = front.bytes(all.both_ends);
    if (part.bytes == 0) {
      put_in_front(partition, partition_outcome::batches, head);
      continue;
    }
    auto* const at = reply.buffers[part.buffer].data() + (part.buffer == 0 ? reply_headroom : 0);
    std::memcpy(at + part.begin, head.data(), head.size()); // the room that was left for it
    put_behind(partition, partition_outcome::batches, begins[part.buffer] + part.begin, part.bytes);
  }
}

void partitions_body::add_node(const fetched_partitions::node_answer& from) {
  const auto reply =
      wire::partitions_view::decode(byte_view{from.frame}.subspan(wire::frame_header_bytes));
  if (!reply)
    return;
  const auto begin = data_bytes_;
  for (std::uint32_t at = 0; at < reply->size(); ++at) {
    const auto entry = reply->entry(at);
    put_behind(from.parts[entry.partition], entry.outcome, begin + entry.begin, entry.length);
  }
  add_piece(reply->data());
  relayed_.push_back(reply->data());
}

// Each partition that has no answer yet gets a head without batches.
void partitions_body::add_ends(const fetched_partitions& all) {
  std::vector<bool> answered(all.asked.size());
  for (const auto* entries : {&entries_, &behind_})
    for (const auto& each : *entries)
      answered[each.partition] = true;
  for (std::uint32_t number = 0; number < all.ends.size(); ++number) {
    const auto& records = all.ends[number];
    if (!records || answered[number])
      continue;
    const auto start = wire::encoded_position(all.asked[number].start);
    const auto end = all.isolation == wire::isolation::committed ? records->stable : records->end;
    const partition_front front{
        {records->end, records->stable},
        {byte_offset{start}, records->begin, byte_offset{std::max(start, end.value)}, 0, 0}};
    put_in_front(number, partition_outcome::batches, front.bytes(all.both_ends));
  }
}

void partitions_body::add_piece(byte_view piece) {
  data_bytes_ += piece.size();
  for (; !piece.empty(); piece = piece.subspan(std::min(piece.size(), piece_bytes)))
    pieces_.push_back(piece.first(std::min(piece.size(), piece_bytes)));
}

// Puts the table before the front, and the frame's header before all.
void partitions_body::seal(wire::checksum_kind kind) {
  const auto table_bytes =
      wire::partitions_head_bytes + entries_.size() * wire::partition_entry_bytes;
  std::vector<std::byte> whole(wire::frame_header_bytes + table_bytes);
  wire::encode_partitions_head(entries_, whole.data() + wire::frame_header_bytes);
  whole.insert(whole.end(), front_.begin(), front_.end());
  front_ = std::move(whole);

  const auto payload = byte_view{front_}.subspan(wire::frame_header_bytes);
  auto header = wire::control_header(wire::command::partitions_reply);
  header.payload_length = static_cast<std::uint32_t>(payload.size() + data_bytes_);
  header.payload_crc = wire::checksum(kind, payload);
  for (const auto& reply : replies_)
    header.payload_crc = sum_of(*reply, kind, header.payload_crc);
  for (const auto& piece : relayed_)
    header.payload_crc = wire::checksum_update(kind, header.payload_crc, piece);
  wire::encode_header(header, kind, front_.data());
  pieces_.insert(pieces_.begin(), byte_view{front_});
}

std::vector<std::byte> partitions_body::whole() const {
  std::vector<std::byte> all;
  all.reserve(front_.size() + data_bytes_);
  for (const auto piece : pieces_)
    all.insert(all.end(), piece.begin(), piece.end());
  return all;
}

std::string partitions_body::refusal(const wire::partition_entry& entry) const {
  auto skip = wire::frame_header_bytes + wire::partitions_head_bytes +
              entries_.size() * wire::partition_entry_bytes + entry.begin;
  std::string text;
  for (const auto piece : pieces_) {
    const auto skipped = std::min(skip, piece.size());
    skip -= skipped;
    text += as_text(piece).substr(skipped, entry.length - text.size());
  }
  return text;
}

bool partitions_body::lends() const noexcept {
  return std::ranges::any_of(replies_, [](const auto& each) { return !each->buffers.empty(); });
}

std::size_t partitions_body::relayed_bytes() const noexcept {
  std::size_t sum = 0;
  for (const auto& each : frames_)
    sum += each.size();
  return sum;
}

} // namespace lance::actors
