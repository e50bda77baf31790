#include "actors/mirror/source_fetches.hpp"

#include <algorithm>
#include <limits>

#include "wire/kafka/error_code.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

/// A broker sends the complete first batch, even above `max_bytes`. A mirror accepts batches of up
/// to 16 MiB, and the remainder is for the partition headers.
constexpr std::size_t fetch_excess_bytes = 17 * MiB;
constexpr std::int32_t fetch_throttle_ms_max = 300'000;
constexpr std::int16_t first_fetch_by_id = 13;

using fetched_partition = protocol::fetch_response::fetchable_topic_response::partition_data;

std::int32_t fetch_limit(std::uint32_t value) noexcept {
  return static_cast<std::int32_t>(
      std::min<std::uint32_t>(value, std::numeric_limits<std::int32_t>::max()));
}

/// Reads the partition in which the response ends. Returns false if it ends before the records.
bool read_cut_partition(protocol::reader& io, fetched_partition& to) {
  io(to.partition_index);
  io(to.error_code);
  io(to.high_watermark);
  io(to.last_stable_offset);
  if (io.version >= 5)
    io(to.log_start_offset);
  io(to.aborted_transactions);
  if (io.version >= 11)
    io(to.preferred_read_replica);
  auto whole = io;
  whole(to.records);
  if (io.failed() || !whole.failed())
    return !io.failed();
  // The length of the records is an int32, or a varint in flexible versions.
  const auto rest = io.rest();
  std::size_t length_bytes = io.flexible ? 1 : 4;
  while (io.flexible && length_bytes <= rest.size() && rest[length_bytes - 1] >= std::byte{0x80})
    ++length_bytes;
  to.records = rest.subspan(std::min(length_bytes, rest.size()));
  return true;
}

protocol::fetch_response read_cut_fetch(protocol::reader io) {
  protocol::fetch_response response;
  io(response.throttle_time_ms);
  if (io.version >= 7) {
    io(response.error_code);
    io(response.session_id);
  }
  for (auto topics = io.begin_list(false).value_or(0); topics > 0 && !io.failed(); --topics) {
    auto& topic = response.responses.emplace_back();
    if (io.version < first_fetch_by_id)
      io(topic.topic);
    else
      io(topic.topic_id);
    for (auto count = io.begin_list(false).value_or(0); count > 0; --count) {
      auto before = io;
      fetched_partition whole;
      io(whole);
      if (!io.failed()) {
        topic.partitions.push_back(std::move(whole));
        continue;
      }
      if (fetched_partition cut; read_cut_partition(before, cut))
        topic.partitions.push_back(std::move(cut));
      return response;
    }
    io.end();
  }
  return response;
}

cluster::mirror::source_records records_of(cluster::mirror::source_offset asked,
                                           const fetched_partition& reported) {
  cluster::mirror::source_records found{
      .asked = std::move(asked),
      .error = reported.error_code,
      .start = std::max<std::int64_t>(reported.log_start_offset, -1),
      .stable = std::max<std::int64_t>(reported.last_stable_offset, -1),
      .watermark = std::max<std::int64_t>(reported.high_watermark, -1)};
  if (found.error == 0 && found.watermark < 0)
    found.error = static_cast<std::int16_t>(protocol::error_code::unknown_server_error);
  if (found.error != 0)
    return found;
  if (reported.aborted_transactions)
    for (const auto& each : *reported.aborted_transactions)
      found.aborted.push_back({each.producer_id, each.first_offset});
  found.batches = reported.records.value_or(byte_view{});
  return found;
}

} // namespace

call_result<protocol::fetch_response> decode_fetch(const client::kafka::exchange& asked,
                                                   std::size_t elements) {
  if (asked.fault || !asked.response.cut)
    return decoded<protocol::fetch_response>(asked, elements);
  auto response = read_cut_fetch(client::kafka::body_reader(
      asked.response.view(), protocol::fetch_response::api, asked.version, elements));
  if (std::ranges::all_of(response.responses,
                          [](const auto& topic) { return topic.partitions.empty(); }))
    return failed_with(mirror_cause::bad_answer, "the source's answer to Fetch is far too long");
  return response;
}

void fetches::start(std::int32_t broker, std::span<const cluster::mirror::source_offset> from,
                    const cluster::mirror::source_fetch_limits& limits) {
  under_way fetch{broker, std::make_unique<std::vector<wanted_topic>>()};
  auto& topics = *fetch.topics;
  protocol::fetch_request request{.max_wait_ms = fetch_limit(limits.wait_ms),
                                  .min_bytes = 1,
                                  .max_bytes = fetch_limit(limits.bytes),
                                  .isolation_level = static_cast<std::int8_t>(limits.committed)};
  std::map<std::string_view, std::size_t> places;
  for (const auto& each : from) {
    const auto* route = source_.route_of(each.at.topic);
    if (route == nullptr || each.at.partition >= route->partitions.size()) {
      fetch.unrouted.push_back(
          {each, static_cast<std::int16_t>(protocol::error_code::unknown_topic_or_partition)});
      continue;
    }
    const auto [at, fresh] = places.try_emplace(each.at.topic, topics.size());
    if (fresh) {
      topics.push_back({each.at.topic, route->id});
      request.topics.push_back({.topic_id = route->id});
    }
    const auto partition = static_cast<std::int32_t>(each.at.partition);
    if (topics[at->second].offsets.emplace(partition, each.offset).second)
      request.topics[at->second].partitions.push_back(
          {.partition = partition,
           .current_leader_epoch = route->partitions[each.at.partition].epoch,
           .fetch_offset = each.offset,
           .partition_max_bytes = fetch_limit(limits.partition_bytes)});
  }
  for (std::size_t place = 0; place < topics.size(); ++place)
    request.topics[place].topic = topics[place].name;
  fetch.asked = exchange_of(std::move(request));
  if (std::ranges::find(topics, protocol::uuid{}, &wanted_topic::id) != topics.end())
    fetch.asked->api.newest = first_fetch_by_id - 1;
  fetch.asked->bytes_max = limits.bytes + fetch_excess_bytes;
  fetch.asked->may_cut = true;
  fetch.asked->held =
      std::chrono::milliseconds{std::int64_t{limits.wait_ms} + throttle_ms_[broker]};
  if (topics.empty())
    fetch.asked->done = true;
  else
    source_.submit(purpose::fetch, broker, fetch.asked);
  under_way_.push_back(std::move(fetch));
}

bool fetches::has_ended() const noexcept {
  return std::ranges::any_of(under_way_, [](const under_way& each) { return each.asked->done; });
}

call_result<> fetches::take_partitions(under_way& fetch, const protocol::fetch_response& response,
                                       std::vector<cluster::mirror::source_records>& to) {
  if (response.error_code != 0)
    return refused_with(response.error_code, "Fetch");
  const bool by_id = fetch.asked->version >= first_fetch_by_id;
  std::map<std::string_view, wanted_topic*> wanted;
  for (auto& each : *fetch.topics)
    wanted[by_id ? as_text(each.id) : std::string_view{each.name}] = &each;
  for (const auto& topic : response.responses) {
    const auto found = wanted.find(by_id ? as_text(topic.topic_id) : topic.topic);
    for (const auto& each : topic.partitions) {
      if (found == wanted.end() || !found->second->offsets.contains(each.partition_index))
        return failed_with(
            mirror_cause::bad_answer,
            "the source's answer to Fetch has a partition twice, or one that was not "
            "asked for");
      const auto offset = found->second->offsets.extract(each.partition_index).mapped();
      to.push_back(records_of(
          {{found->second->name, static_cast<std::uint32_t>(each.partition_index)}, offset}, each));
    }
  }
  return {};
}

std::vector<cluster::mirror::source_fetched> fetches::take() {
  std::vector<cluster::mirror::source_fetched> ended;
  for (auto& fetch : under_way_) {
    if (!fetch.asked->done)
      continue;
    auto& to = ended.emplace_back();
    to = {.broker = fetch.broker,
          .reconnected = fetch.asked->first_of_connection,
          .partitions = std::move(fetch.unrouted)};
    taken_.push_back(fetch.asked);
    if (fetch.topics->empty())
      continue;
    const auto taken = decode_fetch(*fetch.asked).and_then([&](const auto& response) {
      to.throttle_ms = throttle_ms_[fetch.broker] = static_cast<std::uint32_t>(
          std::clamp(response.throttle_time_ms, 0, fetch_throttle_ms_max));
      return take_partitions(fetch, response, to.partitions);
    });
    if (!taken) {
      to.error = taken.error();
      to.partitions.clear();
    }
  }
  std::erase_if(under_way_, [](const under_way& each) { return each.asked->done; });
  return ended;
}

} // namespace lance::actors::mirror::from_kafka
