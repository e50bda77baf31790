#include "wire/fetch_partitions.hpp"

#include <algorithm>

#include "wire/byte_layout.hpp"

namespace lance::wire {

namespace {

constexpr std::size_t count_at = 20; // of the partitions, which follow
constexpr std::size_t partitions_at = count_at + sizeof(std::uint32_t);

} // namespace

std::vector<std::byte> encode(const fetch_partitions_request& request) {
  return to_bytes(request);
}

result<fetch_partitions_request> decode_fetch_partitions(byte_view payload, std::uint32_t most) {
  if (payload.size() >= partitions_at && load_le<std::uint32_t>(payload.data() + count_at) > most)
    return fail(errc::too_large);
  auto request = from_front<fetch_partitions_request>(payload);
  if (!request)
    return request;
  const auto names_a_place = [&](const wanted_partition& each) {
    return request->by_record || each.start == partition_begin || each.start == partition_end;
  };
  const bool reads = request->max_bytes > 0;
  if ((request->goes_on ? !reads : request->partitions.empty()) ||
      (request->ends && !request->by_record) ||
      (!reads && !std::ranges::all_of(request->partitions, names_a_place)))
    return fail(errc::invalid_request);
  return request;
}

result<log_id> first_log(byte_view payload) noexcept {
  if (payload.size() < partitions_at)
    return fail(errc::invalid_request);
  const auto first = from_fixed<wanted_partition>(payload.subspan(partitions_at));
  return first ? result<log_id>{first->log} : fail(errc::invalid_request);
}

void encode_partitions_head(const std::vector<partition_entry>& entries, std::byte* to) noexcept {
  byte_writer io{to};
  io.count(entries);
  io.gap(4);
  io.elements(entries);
}

result<partitions_view> partitions_view::decode(byte_view payload) noexcept {
  if (payload.size() < partitions_head_bytes)
    return fail(errc::invalid_request);
  const auto count = load_le<std::uint32_t>(payload.data());
  const auto entry_bytes = std::uint64_t{count} * partition_entry_bytes;
  const auto rest = payload.subspan(partitions_head_bytes);
  if (count > fetch_partitions_max || rest.size() < entry_bytes)
    return fail(errc::invalid_request);
  const partitions_view view{count, rest.first(entry_bytes), rest.subspan(entry_bytes)};
  std::uint32_t next = 0; // partition
  for (std::uint32_t at = 0; at < count; ++at) {
    const auto entry =
        from_fixed<partition_entry>(view.entries_.subspan(at * partition_entry_bytes));
    if (!entry || entry->partition < next || entry->partition >= fetch_partitions_max ||
        std::uint64_t{entry->begin} + entry->length > view.data_.size())
      return fail(errc::invalid_request);
    next = entry->partition + 1;
  }
  return view;
}

partition_entry partitions_view::entry(std::uint32_t at) const noexcept {
  return *from_fixed<partition_entry>(entries_.subspan(at * partition_entry_bytes));
}

partition_answer partitions_view::operator[](std::uint32_t at) const noexcept {
  const auto found = entry(at);
  return {found.partition, found.outcome, data_.subspan(found.begin, found.length)};
}

result<partition_batches> decode_batches(const partition_answer& answer, bool both_ends) noexcept {
  const auto front = partition_front_bytes(both_ends);
  if (answer.outcome != partition_outcome::batches || answer.payload.size() < front)
    return fail(errc::invalid_request);
  const auto batches = batches_view::decode(answer.payload.subspan(front - batches_head_bytes));
  if (!batches)
    return tl::unexpected{batches.error()};
  partition_batches found{std::nullopt, *batches, answer.payload.subspan(front)};
  if (both_ends)
    found.ends = *from_fixed<log_ends>(answer.payload);
  return found;
}

std::array<std::byte, 8> encode_end_fetch(std::uint64_t ticket) noexcept {
  return to_array(ticket);
}

result<std::uint64_t> decode_end_fetch(byte_view payload) noexcept {
  return from_fixed<std::uint64_t>(payload);
}

} // namespace lance::wire
