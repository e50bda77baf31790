#include "actors/kafka/produce_calls.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "runtime/check.hpp"

namespace lance::actors::kafka {

using wire::kafka::error_code;
using wire::kafka::produce_response;

namespace {

struct encoded_entry {
  std::size_t begin = 0;
  std::size_t bytes = 0;
};

// The entries of stored batches differ only in three of their first four fields, which have the
// same places in all versions. A copy costs a tenth of what the layout does.
void repeat_entry(std::vector<std::byte>& frame, encoded_entry model,
                  const produce_calls::partition& stored) {
  constexpr std::size_t base_offset_byte = 6;
  constexpr std::size_t append_time_byte = 14;
  frame.resize(frame.size() + model.bytes);
  auto* const entry = byte_span{frame}.last(model.bytes).data();
  std::copy_n(frame.data() + model.begin, model.bytes, entry);
  wire::kafka::store_be<std::int32_t>(entry, stored.index);
  wire::kafka::store_be<std::int64_t>(entry + base_offset_byte, stored.first_record);
  wire::kafka::store_be<std::int64_t>(entry + append_time_byte, stored.append_time_ms);
}

void end_response(wire::kafka::writer& io, std::span<const produce_calls::broker> leaders) {
  if (leaders.empty())
    return io.end();
  std::vector<produce_response::node_endpoint> endpoints;
  for (const auto& each : leaders) {
    auto& endpoint = endpoints.emplace_back();
    endpoint = {each.id.value, each.host, each.port, std::nullopt};
    if (!each.rack.empty())
      endpoint.rack = each.rack;
  }
  io.end(wire::kafka::tag<0>(endpoints));
}

} // namespace

bool produce_calls::call::failed() const noexcept {
  return std::ranges::any_of(partitions,
                             [](const auto& each) { return each.error != error_code::none; });
}

produce_calls::call& produce_calls::begin(std::uint64_t ticket) {
  auto& fresh = calls_[ticket];
  fresh.ticket = ticket;
  count(fresh, sizeof fresh);
  return fresh;
}

produce_calls::call& produce_calls::of(std::uint64_t number) noexcept {
  const auto ticket = (number & ~batch_mark) >> partition_bits;
  const auto found = calls_.find(ticket);
  LANCE_CHECK(found != calls_.end(), ticket);
  return found->second;
}

void produce_calls::add_topic(call& to, std::string_view name) {
  const auto before = to.topics.capacity();
  to.topics.emplace_back(name);
  count(to, (to.topics.capacity() - before) * sizeof(std::string) + name.size());
}

std::uint64_t produce_calls::add_partition(call& to, std::int32_t index) {
  const auto before = to.partitions.capacity();
  to.partitions.push_back(
      {.topic = static_cast<std::uint32_t>(to.topics.size() - 1), .index = index});
  count(to, (to.partitions.capacity() - before) * sizeof(partition));
  ++to.open;
  return number_of(to.ticket, to.partitions.size() - 1);
}

void produce_calls::name_leader(call& to, broker leader, std::int32_t epoch) {
  constexpr std::int16_t first_with_leaders = 10;
  if (to.version < first_with_leaders || epoch < 0)
    return;
  to.partitions.back().leader = leader.id;
  to.partitions.back().leader_epoch = epoch;
  if (std::ranges::contains(to.leaders, leader.id, &broker::id))
    return;
  count(to, sizeof leader + leader.host.size() + leader.rack.size());
  to.leaders.push_back(std::move(leader));
}

bool produce_calls::add_faulty(call& to, std::int32_t position) {
  if (to.faulty.size() == faulty_max)
    return false;
  to.faulty.push_back(position);
  ++to.partitions.back().faulty;
  count(to, sizeof position);
  return true;
}

bool produce_calls::awaits_earlier(const call& later, log_id log) const noexcept {
  std::size_t left = 4096;
  for (auto at = calls_.find(later.ticket); at != calls_.begin() && left > 0;) {
    const std::span batches{(--at)->second.partitions};
    for (const auto& each : batches.first(std::min(left, batches.size())))
      if (each.log == log && each.error == error_code::none && each.first_record < 0)
        return true;
    left -= std::min(left, batches.size() + 1);
  }
  return false;
}

void produce_calls::remove(const call& done) {
  bytes_ -= done.bytes;
  calls_.erase(std::uint64_t{done.ticket});
}

// This follows produce_response::layout, which can only write a whole message at once.
bool produce_calls::encode_answer(call& of, std::size_t entries) {
  auto& done = of.answer;
  const auto before = done.frame.capacity();
  wire::kafka::writer io{done.frame, of.version, of.version >= produce_response::api.flexible};
  if (done.frame.empty()) {
    constexpr std::size_t head_bytes = 92; // The head includes the name of one topic.
    constexpr std::size_t stored_entry_bytes = 36;
    done.frame.reserve(head_bytes + stored_entry_bytes * std::min(of.partitions.size(), entries));
    io(std::uint32_t{0}); // the length, once it is known
    io(of.correlation);
    io.end();
    io.begin_list(of.topics.size());
  }
  encoded_entry plain; // The frame has the entry of a stored batch here.
  const auto in_this_topic = [&](const partition& each) { return each.topic == done.topics; };
  for (; entries > 0 && done.topics < of.topics.size(); --entries) {
    const auto rest = std::span{of.partitions}.subspan(done.partitions);
    if (!std::exchange(done.in_topic, true)) {
      io(std::string_view{of.topics[done.topics]});
      io.begin_list(static_cast<std::size_t>(std::ranges::partition_point(rest, in_this_topic) -
                                             rest.begin()));
    }
    if (rest.empty() || !in_this_topic(rest.front())) {
      io.end();
      done.in_topic = false;
      ++done.topics;
      continue;
    }
    const auto& each = of.partitions[done.partitions++];
    const bool is_plain = each.error == error_code::none && each.why.empty() && each.faulty == 0;
    if (is_plain && plain.bytes > 0) {
      repeat_entry(done.frame, plain, each);
      continue;
    }
    const auto begin = done.frame.size();
    produce_response::topic_produce_response::partition_produce_response one;
    one.index = each.index;
    one.error_code = static_cast<std::int16_t>(each.error);
    one.base_offset = each.first_record;
    if (each.error == error_code::none)
      one.log_append_time_ms = each.append_time_ms;
    if (!each.why.empty() && ++done.messages <= messages_max)
      one.error_message = each.why;
    for (std::size_t i = 0; i < each.faulty; ++i)
      one.record_errors.push_back({of.faulty[done.faulty++], each.why});
    if (each.leader_epoch >= 0)
      one.current_leader = {each.leader.value, each.leader_epoch};
    io(one);
    if (is_plain)
      plain = {begin, done.frame.size() - begin};
  }
  const bool whole = done.topics == of.topics.size();
  if (whole) {
    io(of.throttle_ms);
    end_response(io, of.leaders);
    wire::kafka::store_be(done.frame.data(), static_cast<std::uint32_t>(done.frame.size() -
                                                                        wire::kafka::length_bytes));
  }
  count(of, done.frame.capacity() - before);
  return whole;
}

} // namespace lance::actors::kafka
