#include "cluster/mirror/transaction_import.hpp"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "cluster/mirror/return_reading.hpp"

namespace lance::cluster::mirror {

namespace {

std::string_view without_last_number(std::string_view id) noexcept {
  return id.substr(0, id.find_last_not_of("0123456789") + 1);
}

// Returns true if a partition's last batch is transactional. This is the only evidence of
// transactions for Kafka before 2.8, which also lacks DescribeProducers.
bool ends_with_transaction(const std::string& topic, target_cluster& target) {
  const auto tables = target.tables();
  const auto here = tables->topics.find(topic);
  if (here == tables->topics.end())
    return false;
  const auto& logs = here->second.logs;
  const auto extents = target.extents(logs);
  std::vector<target_place> places;
  for (std::size_t at = 0; at < logs.size(); ++at)
    if (extents[at] && extents[at]->end > extents[at]->start)
      places.push_back({logs[at], extents[at]->end - 1});
  return std::ranges::any_of(target.read_heads(places), [](const auto& heads) {
    return heads && !heads->empty() && head_of_target_batch(heads->front()).transactional;
  });
}

} // namespace

void keep_recent_transactions(std::vector<source_transaction>& listed,
                              const std::map<std::int64_t, std::int64_t>& last_write_ms) {
  if (listed.size() <= imported_ids_max)
    return;
  std::ranges::sort(listed, std::greater{}, [](const source_transaction& each) {
    return std::tuple{without_last_number(each.id), each.id.size(), std::string_view{each.id}};
  });
  // Pairs of a rank (lower is better) and an index into `listed`.
  std::vector<std::pair<std::int64_t, std::size_t>> by_number;
  std::vector<std::pair<std::int64_t, std::size_t>> by_write;
  by_number.reserve(listed.size());
  for (std::size_t at = 0; at < listed.size(); ++at) {
    const bool is_older =
        at > 0 && without_last_number(listed[at].id) == without_last_number(listed[at - 1].id);
    by_number.emplace_back(is_older ? by_number.back().first + 1 : 0, at);
    if (const auto found = last_write_ms.find(listed[at].producer); found != last_write_ms.end())
      by_write.emplace_back(-found->second, at);
  }
  std::set<std::size_t> chosen;
  for (auto* ranks : {&by_number, &by_write}) {
    std::ranges::sort(*ranks);
    for (std::size_t at = 0; at < std::min(ranks->size(), imported_ids_max); ++at)
      chosen.insert((*ranks)[at].second);
  }
  std::vector<source_transaction> kept;
  kept.reserve(chosen.size());
  for (const auto at : chosen)
    kept.push_back(std::move(listed[at]));
  listed = std::move(kept);
}

// A response may name each of Flink's producers for each partition, so the requests are small.
void transaction_import::find_producers(source_topics topics, source_cluster& source) {
  constexpr std::size_t partitions_at_once = 8;
  std::vector<source_partition> partitions;
  for (const auto* topic : topics)
    if (!searched_.contains(topic->name))
      for (std::uint32_t at = 0; at < topic->partitions.size(); ++at)
        partitions.push_back({topic->name, at});
  for (std::span<const source_partition> left{partitions}; !left.empty();) {
    const auto some = left.first(std::min(left.size(), partitions_at_once));
    left = left.subspan(some.size());
    const auto responses = source.producers(some);
    if (std::ranges::none_of(responses, [](const auto& each) { return each.has_value(); }))
      return;
    for (std::size_t at = 0; at < some.size(); ++at)
      for (const auto& each : responses[at].value_or(std::vector<source_producer>{})) {
        auto& known_ms = last_write_ms_[each.producer];
        known_ms = std::max(known_ms, each.last_write_ms);
        if (each.has_markers)
          transactional_.insert(some[at].topic);
      }
  }
  for (const auto* topic : topics)
    searched_.insert(topic->name);
}

call_result<> transaction_import::run(source_topics topics, source_cluster& source,
                                      target_cluster& target) {
  const auto described = source.transactions([&](std::vector<source_transaction>& listed) {
    if (listed.size() > imported_ids_max)
      find_producers(topics, source);
    keep_recent_transactions(listed, last_write_ms_);
  });
  if (!described && described.error().cause == wire::mirror_cause::old_format) {
    find_producers(topics, source);
    for (const auto* topic : topics)
      if (transactional_.contains(topic->name) || ends_with_transaction(topic->name, target))
        return failed_with(wire::mirror_cause::old_format,
                           topic->name +
                               " has transactions, and Kafka before 3.0 does not tell "
                               "their outcomes. Stop its transactional producers, and add "
                               "--force. A Flink job then cannot repeat its last commits");
    return {};
  }
  if (!described)
    return tl::unexpected{described.error()};
  const auto key_of = [](const wire::imported_transaction& each) {
    return std::string{as_text(wire::encode_mirror_call(each))};
  };
  auto rows = imports_of(*described);
  std::erase_if(rows, [&](const auto& each) { return stored_.contains(key_of(each)); });
  return target.import_transactions(rows).map([&] {
    for (const auto& each : rows)
      stored_.insert(key_of(each));
  });
}

} // namespace lance::cluster::mirror
