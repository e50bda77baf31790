#include "cluster/mirror/takeover_source.hpp"

#include <algorithm>
#include <set>

#include "cluster/mirror/return_reading.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

std::vector<source_partition> partitions_of(const source_topic& topic) {
  std::vector<source_partition> all;
  all.reserve(topic.partitions.size());
  for (std::uint32_t at = 0; at < topic.partitions.size(); ++at)
    all.push_back({topic.name, at});
  return all;
}

// Groups the results of all partitions by topic. A topic gets its first failure.
offsets_by_topic by_topic(source_topics topics, const call_results<std::int64_t>& responses) {
  offsets_by_topic all(topics.size());
  std::size_t next = 0;
  for (std::size_t at = 0; at < topics.size(); ++at)
    for (const auto end = next + topics[at]->partitions.size(); next < end; ++next) {
      if (all[at] && responses[next])
        all[at]->push_back(*responses[next]);
      else if (all[at])
        all[at] = tl::unexpected{responses[next].error()};
    }
  return all;
}

call_result<> is_settled(const std::string& topic, const std::vector<std::int64_t>& ends,
                         const std::vector<std::int64_t>& watermarks,
                         const std::vector<std::int64_t>& stable) {
  for (std::size_t at = 0; at < ends.size(); ++at) {
    if (watermarks[at] != ends[at])
      return failed_with(wire::mirror_cause::timed_out,
                         "partition " + std::to_string(at) + " of the source ends at " +
                             std::to_string(ends[at]) + ", but its high watermark is " +
                             std::to_string(watermarks[at]));
    if (stable[at] < ends[at] && !runtime::planted(runtime::plant::mirror_local_abort))
      return tl::unexpected{open_in({}, topic)};
  }
  return {};
}

// Joins the names, and shortens the list so that it fits into an error message.
std::string name_list(const std::vector<std::string>& names) {
  constexpr std::size_t bytes_max = 600;
  std::string list;
  std::size_t shown = 0;
  for (; shown < names.size() && list.size() < bytes_max / 2; ++shown)
    list += (shown == 0 ? "" : ", ") + wire::mirror_text(names[shown], bytes_max / 2);
  if (shown < names.size())
    list += " and " + std::to_string(names.size() - shown) + " more";
  return list;
}

} // namespace

call_result<const source_topic*> find_source_topic(const call_result<source_catalog>& catalog,
                                                   const wire::mirror_topic& row) {
  using wire::mirror_cause;
  if (!catalog)
    return tl::unexpected{catalog.error()};
  const auto topic = std::ranges::find(catalog->topics, row.name, &source_topic::name);
  if (topic == catalog->topics.end())
    return failed_with(mirror_cause::not_listed, "the source does not list the topic");
  if (topic->error.is_set())
    return tl::unexpected{topic->error};
  if (!row.uuid.empty() && !topic->uuid.empty() && topic->uuid != row.uuid)
    return failed_with(mirror_cause::recreated, "the source's topic has the new id " + topic->uuid);
  for (std::size_t at = 0; at < topic->partitions.size(); ++at)
    if (topic->partitions[at].broker < 0)
      return failed_with(mirror_cause::unreachable,
                         "the source has no leader for partition " + std::to_string(at));
  return &*topic;
}

offsets_by_topic source_offsets_of(source_cluster& source, source_topics topics,
                                   source_position which) {
  if (topics.empty())
    return {};
  std::vector<source_partition> partitions;
  for (const auto* topic : topics)
    for (auto& each : partitions_of(*topic))
      partitions.push_back(std::move(each));
  return by_topic(topics, source.offsets(partitions, which, 0));
}

offsets_by_topic source_ends_of(source_cluster& source, source_topics topics) {
  if (std::ranges::all_of(topics, [](const auto* each) { return lacks_epochs(*each); }) ||
      runtime::planted(runtime::plant::mirror_watermark_as_end))
    return source_offsets_of(source, topics, source_position::watermark);
  std::vector<source_epoch> epochs;
  for (const auto* topic : topics)
    for (std::uint32_t at = 0; at < topic->partitions.size(); ++at)
      epochs.push_back({{topic->name, at}, topic->partitions[at].epoch});
  call_results<std::int64_t> ends;
  for (const auto& each : source.epoch_ends(epochs)) {
    if (!each)
      ends.emplace_back(tl::unexpected{each.error()});
    else if (each->end >= 0)
      ends.emplace_back(each->end);
    else
      ends.emplace_back(failed_with(wire::mirror_cause::refused_by_source,
                                    "the source does not tell the end of partition " +
                                        std::to_string(epochs[ends.size()].at.partition)));
  }
  return by_topic(topics, ends);
}

offsets_by_topic settled_ends_of(source_cluster& source, source_topics topics) {
  auto ends = source_ends_of(source, topics);
  if (std::ranges::none_of(ends, [](const auto& each) { return each.has_value(); }))
    return ends;
  const auto watermarks = source_offsets_of(source, topics, source_position::watermark);
  const auto stable = source_offsets_of(source, topics, source_position::stable);
  for (std::size_t at = 0; at < ends.size(); ++at) {
    if (!ends[at])
      continue;
    if (!watermarks[at] || !stable[at])
      ends[at] = watermarks[at] ? stable[at] : watermarks[at];
    else if (const auto settled =
                 is_settled(topics[at]->name, *ends[at], *watermarks[at], *stable[at]);
             !settled)
      ends[at] = tl::unexpected{settled.error()};
  }
  return ends;
}

source_sequences source_sequences_of(source_cluster& source, const source_topic& topic) {
  source_sequences sequences;
  const auto responses = source.producers(partitions_of(topic));
  for (std::uint32_t at = 0; at < responses.size(); ++at)
    if (responses[at])
      for (const auto& each : *responses[at])
        sequences[{each.producer, at}] = each.last_sequence;
  return sequences;
}

wire::mirror_error still_written_by(const source_sequences& before, const source_sequences& after) {
  std::set<std::int64_t> producers;
  for (const auto& [key, sequence] : after)
    if (const auto known = before.find(key); known == before.end() || known->second != sequence)
      producers.insert(key.first);
  return still_written_by(producers);
}

wire::mirror_error still_written_by(const std::set<std::int64_t>& producers) {
  std::vector<std::string> names;
  names.reserve(producers.size());
  for (const auto producer : producers)
    names.push_back(std::to_string(producer));
  return {wire::mirror_cause::still_written,
          "the topic is still written at the source, by " +
              (names.empty() ? "producers whose ids the source does not tell"
                             : "the producer ids " + name_list(names))};
}

call_result<std::vector<source_transaction>> open_transactions_of(source_cluster& source) {
  return source.transactions([](std::vector<source_transaction>& listed) {
    std::erase_if(listed, [](const source_transaction& each) { return each.state != "Ongoing"; });
  });
}

wire::mirror_error open_in(const std::vector<source_transaction>& transactions,
                           const std::string& topic) {
  std::vector<std::string> ids;
  for (const auto& each : transactions)
    if (each.state == "Ongoing" && std::ranges::find(each.topics, topic) != each.topics.end())
      ids.push_back(each.id);
  return {wire::mirror_cause::open_transactions,
          "transactions are open at the source" + (ids.empty() ? "" : ": " + name_list(ids)) +
              ". Their producers can still commit them. Stop a Flink job with a savepoint first, "
              "because an abort loses the records of its last checkpoint"};
}

std::vector<wire::imported_transaction>
imports_of(const std::vector<source_transaction>& transactions) {
  std::vector<wire::imported_transaction> imports;
  for (const auto& each : transactions) {
    if (each.producer < 0 || each.epoch < 0 || each.state == "Dead")
      continue;
    const bool committed = each.state == "CompleteCommit" || each.state == "PrepareCommit";
    const bool aborted = each.state == "CompleteAbort" || each.state == "PrepareAbort";
    imports.push_back(
        {each.id, each.producer, each.epoch, committed || aborted, committed, each.timeout_ms});
  }
  return imports;
}

bool lacks_epochs(const source_topic& topic) noexcept {
  return std::ranges::all_of(topic.partitions,
                             [](const source_leader& each) { return each.epoch < 0; });
}

tl::unexpected<wire::mirror_error> waiting_for(const std::string& detail) {
  return failed_with(wire::mirror_cause::timed_out, detail);
}

tl::unexpected<wire::mirror_error> lagging_copy(std::size_t partition, std::int64_t end,
                                                std::int64_t source_end) {
  return waiting_for("the copy of partition " + std::to_string(partition) + " ends at " +
                     std::to_string(end) + ", and the source at " + std::to_string(source_end));
}

bool is_overdue(const wire::mirror_topic& row, std::int64_t now_ms) noexcept {
  return now_ms - row.ordered_ms >= static_cast<std::int64_t>(row.order.timeout_ms);
}

bool is_fatal(wire::mirror_cause cause) noexcept {
  using wire::mirror_cause;
  return cause == mirror_cause::no_fence || cause == mirror_cause::not_authorized ||
         cause == mirror_cause::login_refused || cause == mirror_cause::bad_credentials ||
         cause == mirror_cause::address_refused || cause == mirror_cause::other_cluster ||
         cause == mirror_cause::recreated || cause == mirror_cause::truncated ||
         cause == mirror_cause::not_listed || cause == mirror_cause::old_format;
}

// The remedy for `old_format` is about old message formats, and not about missing Kafka APIs.
wire::mirror_error cutover_error(wire::mirror_error why) {
  if (why.cause == wire::mirror_cause::old_format)
    why.cause = wire::mirror_cause::refused_by_source;
  return why;
}

} // namespace lance::cluster::mirror
