#include "actors/transactions/transaction_listing.hpp"

#include <map>
#include <utility>

namespace lance::actors {

namespace {

/// A page ends after the row with which it passes this size.
constexpr std::size_t transaction_page_bytes = 512 * KiB;

bool holds_readers(wire::transaction_state state) noexcept {
  using enum wire::transaction_state;
  return state == ongoing || state == committing || state == aborting;
}

} // namespace

wire::transaction_info transaction_listing::info_of(const cluster::transaction_row& row,
                                                    bool with_partitions) const {
  wire::transaction_info info{.id = row.id,
                              .state = coordinator.state_of(row),
                              .producer = row.producer,
                              .epoch = row.epoch,
                              .timeout_ms = row.timeout_ms,
                              .begin_ms = row.begin_ms};
  if (holds_readers(info.state))
    info.age_ms = table.age_ms(row.id, now_ns);
  if (!with_partitions)
    return info;
  const auto remaining = coordinator.describe(row);
  std::map<topic_id, std::vector<std::uint32_t>> by_topic;
  for (const auto log : remaining.partitions)
    if (const auto at = partitions.find(log))
      by_topic[at->topic].push_back(at->partition);
  for (auto& [topic, numbers] : by_topic)
    if (auto name = partitions.topics().name_of(topic); visible.has(name))
      info.topics.push_back({std::move(name), std::move(numbers)});
  for (const auto& group : remaining.groups)
    if (visible.has_group(group))
      info.groups.push_back(group);
  return info;
}

// The next page begins behind an id that the caller may see, so that `next` reveals no other id.
wire::transaction_list
transaction_listing::page(const wire::list_transactions_request& request) const {
  wire::transaction_list list;
  std::size_t bytes = 0;
  const auto add = [&](const cluster::transaction_row& row) {
    if (!visible.has_transaction(row.id) ||
        (request.open_only && !holds_readers(coordinator.state_of(row))))
      return;
    bytes +=
        wire::size_in_bytes(list.transactions.emplace_back(info_of(row, request.with_partitions)));
    if (bytes >= transaction_page_bytes || list.transactions.size() == wire::transactions_per_page)
      list.next = row.id;
  };
  if (request.open_only)
    for (auto at = table.open().upper_bound(request.after);
         at != table.open().end() && list.next.empty(); ++at)
      add(*at->second.row);
  else
    for (auto at = table.rows().upper_bound(request.after);
         at != table.rows().end() && list.next.empty(); ++at)
      add(at->second);
  return list;
}

wire::transaction_list transaction_listing::describe(std::string_view id) const {
  wire::transaction_list list;
  if (const auto* row = table.find(id))
    list.transactions.push_back(info_of(*row, true));
  return list;
}

} // namespace lance::actors
