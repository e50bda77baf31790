#include "cluster/metadata/topology.hpp"

#include "cluster/metadata/metadata.hpp"
#include "wire/control.hpp"

namespace lance::cluster {

namespace {

bool printable(std::string_view text, std::size_t most) {
  return text.size() <= most &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c < '\x7f'; });
}

bool has(std::span<const node_id> nodes, node_id one) {
  return std::ranges::find(nodes, one) != nodes.end();
}

// Whether a log that has records can have so many replicas: nodes that are away and have none would
// not catch up, and the group would wait for them.
bool suffice(const std::vector<candidate>& among, std::size_t replicas,
             std::span<const node_id> keep) {
  const auto usable = std::ranges::count_if(
      among, [&](const auto& one) { return !one.away || has(keep, one.node); });
  return static_cast<std::size_t>(usable) >= replicas;
}

bool sound(const node_row& row) {
  return printable(row.peer, address_bytes_max) && !row.peer.empty() &&
         printable(row.client, address_bytes_max) && !row.client.empty() &&
         printable(row.rack, rack_bytes_max);
}

} // namespace

group_losses log_placement::losses() const {
  if (lost.empty())
    return {};
  group_losses told{lost, {}};
  for (const auto* nodes : {&replicas, &leaving})
    std::ranges::copy_if(*nodes, std::back_inserter(told.left),
                         [&](node_id node) { return open_on(node); });
  std::ranges::sort(told.left);
  return told;
}

log_placement with_replicas(log_placement row, std::vector<node_id> replicas) {
  // Who gets the log again has nothing of it any more, and must not take itself for one of those
  // whose word is enough: those who have it now are.
  if (std::ranges::any_of(replicas,
                          [&](node_id node) { return has(row.created, node) && !row.on(node); }))
    row.created = row.replicas;
  std::vector<node_id> leaving;
  for (const auto* had : {&row.replicas, &row.leaving})
    for (const auto node : *had)
      if (std::ranges::find(replicas, node) == replicas.end() &&
          std::ranges::find(leaving, node) == leaving.end())
        leaving.push_back(node);
  row.replicas = std::move(replicas);
  row.leaving = std::move(leaving);
  std::erase_if(row.lost, [&](node_id node) { return !has(row.leaving, node); });
  return row;
}

// --- planning ----------------------------------------------------------------------------------

result<topology_entry> topology::plan_join(const node_row& row) const {
  if (!sound(row))
    return fail(errc::invalid_request);
  const auto* known = find(row.id);
  if (known != nullptr && known->uuid != row.uuid && !is_nil(known->uuid))
    return fail(errc::fenced);
  if (known == nullptr && nodes_.size() >= nodes_max)
    return fail(errc::throttled);
  return node_kept{row};
}

result<topology_entry> topology::plan_drain(node_id id) const {
  const auto* known = find(id);
  if (known == nullptr)
    return fail(errc::unknown_member);
  auto row = *known;
  row.state = node_state::draining;
  return node_kept{std::move(row)};
}

result<topology_entry> topology::plan_remove(node_id id) const {
  if (find(id) == nullptr)
    return fail(errc::unknown_member);
  for (const auto& [log, row] : logs_)
    if (row.on(id))
      return fail(errc::invalid_request);
  return node_removed{id};
}

// Those that take replicas, with what they have.
std::vector<candidate> topology::candidates(std::span<const node_id> away,
                                            std::optional<node_id> without) const {
  std::vector<candidate> found;
  for (const auto& [id, row] : nodes_)
    if (takes_logs(row) && id != without)
      found.push_back({id, row.rack, 0, 0, has(away, id)});
  for (const auto& [log, row] : logs_)
    for (const auto node : row.replicas) {
      const auto at = std::ranges::find(found, node, &candidate::node);
      if (at == found.end())
        continue;
      ++at->replicas;
      at->leads += node == row.replicas.front() ? 1 : 0;
    }
  return found;
}

result<std::vector<topology_entry>> topology::plan_topic(topic_id topic, std::uint32_t from,
                                                         std::uint32_t count, std::size_t replicas,
                                                         std::span<const node_id> away) const {
  return plan_among(candidates(away), topic, from, count, replicas);
}

result<std::vector<topology_entry>> topology::plan_alone(topic_id topic, std::uint32_t from,
                                                         std::uint32_t count, node_id self) const {
  return plan_among({candidate{self, {}, 0, 0, false}}, topic, from, count, 1);
}

result<std::vector<topology_entry>> topology::plan_among(std::vector<candidate> among,
                                                         topic_id topic, std::uint32_t from,
                                                         std::uint32_t count,
                                                         std::size_t replicas) const {
  if (logs_.size() + count > placements_max || count > internal_logs - next_log_)
    return fail(errc::throttled);
  auto next = next_log_;
  std::vector<topology_entry> planned;
  for (auto partition = from; partition < from + count; ++partition) {
    if (find(topic, partition) != nullptr)
      return fail(errc::topic_exists);
    auto places = place(among, replicas);
    if (!places)
      return tl::unexpected{places.error()};
    const auto log = partition == 0 ? log_id{topic.value} : log_id{next++};
    planned.emplace_back(
        log_placed{{log, topic, partition, *places, batch_number{1}, *places, {}}});
  }
  return planned;
}

std::vector<topology_entry> topology::plan_moves(node_id from, std::size_t most,
                                                 std::span<const node_id> away) const {
  auto among = candidates(away, from);
  std::vector<topology_entry> planned;
  for (const auto& [log, row] : logs_) {
    if (planned.size() == most)
      break;
    if (!has(row.replicas, from) || !row.lost.empty())
      continue;
    std::vector<node_id> keep;
    for (const auto node : row.replicas)
      if (std::ranges::find(among, node, &candidate::node) != among.end())
        keep.push_back(node);
    if (!suffice(among, row.replicas.size(), keep))
      continue;
    // Those that stay are counted already.
    for (auto& one : among)
      if (has(keep, one.node)) {
        --one.replicas;
        one.leads -= one.node == row.replicas.front() ? 1 : 0;
      }
    planned.emplace_back(
        log_placed{with_replicas(row, place(among, row.replicas.size(), keep).value())});
  }
  return planned;
}

result<topology_entry> topology::plan_replicas(log_id log, std::size_t replicas,
                                               std::span<const node_id> away) const {
  const auto* known = find(log);
  if (known == nullptr)
    return fail(errc::topic_not_found);
  if (!known->lost.empty())
    return fail(errc::throttled);
  auto among = candidates(away);
  auto keep = known->replicas;
  std::erase_if(keep, [&](node_id node) {
    return std::ranges::find(among, node, &candidate::node) == among.end();
  });
  std::ranges::stable_partition(keep, [&](node_id node) { return !has(away, node); });
  keep.resize(std::min(keep.size(), replicas));
  if (!suffice(among, replicas, keep))
    return fail(errc::unsupported);
  auto places = place(among, replicas, keep);
  if (!places)
    return tl::unexpected{places.error()};
  // Who should lead stays the same where it can.
  const auto leader = std::ranges::find(*places, known->replicas.front());
  if (leader != places->end())
    std::rotate(places->begin(), leader, std::next(leader));
  return log_placed{with_replicas(*known, std::move(*places))};
}

result<topology_entry> topology::plan_places(log_id log, std::vector<node_id> replicas,
                                             const std::vector<node_id>& lost) const {
  const auto* known = find(log);
  if (known == nullptr)
    return fail(errc::topic_not_found);
  auto sorted = replicas;
  std::ranges::sort(sorted);
  if (replicas.empty() || replicas.size() > members_max ||
      std::ranges::adjacent_find(sorted) != sorted.end())
    return fail(errc::invalid_request);
  for (const auto node : replicas)
    if (find(node) == nullptr)
      return fail(errc::unknown_member);
  // With an empty copy it would vote as if it had never lost the one before.
  if (std::ranges::any_of(known->lost, [&](node_id node) { return has(replicas, node); }))
    return fail(errc::invalid_request);
  auto row = with_replicas(*known, std::move(replicas));
  for (const auto node : lost) {
    if (!has(row.leaving, node))
      return fail(errc::invalid_request);
    if (!has(row.lost, node))
      row.lost.push_back(node);
  }
  const auto has_it = [&](node_id node) { return row.open_on(node); };
  if (!lost.empty() && std::ranges::none_of(known->replicas, has_it) &&
      std::ranges::none_of(known->leaving, has_it))
    return fail(errc::invalid_request);
  return log_placed{std::move(row)};
}

std::optional<topology_entry> topology::plan_left(log_id log, const membership& now) const {
  const auto* known = find(log);
  if (known == nullptr)
    return std::nullopt;
  auto row = *known;
  if (std::erase_if(row.leaving, [&](node_id node) { return !now.has(node); }) == 0)
    return std::nullopt;
  std::erase_if(row.lost, [&](node_id node) { return !has(row.leaving, node); });
  return log_placed{std::move(row)};
}

result<topology_entry> topology::plan_start(log_id log, batch_number start) const {
  if (log.value >= internal_logs) {
    const auto at = internal_starts_.find(log);
    if (at != internal_starts_.end() && start < at->second)
      return fail(errc::invalid_request);
    return log_start_moved{log, start};
  }
  const auto* known = find(log);
  if (known == nullptr)
    return fail(errc::topic_not_found);
  if (start < known->start)
    return fail(errc::invalid_request);
  return log_start_moved{log, start};
}

result<topology_entry> topology::plan_formats(std::uint32_t level) const {
  if (level < formats_)
    return fail(errc::invalid_request);
  return formats_raised{level};
}

// --- applying ----------------------------------------------------------------------------------

result<> topology::apply(const topology_entry& entry) {
  return std::visit([this](const auto& kind) { return change(kind); }, entry);
}

result<> topology::change(const node_kept& entry) {
  const auto* known = find(entry.row.id);
  if (known != nullptr && known->uuid != entry.row.uuid && !is_nil(known->uuid))
    return fail(errc::fenced);
  if (known == nullptr && nodes_.size() >= nodes_max)
    return fail(errc::throttled);
  nodes_[entry.row.id] = entry.row;
  removed_.erase(entry.row.id);
  return {};
}

result<> topology::change(const node_removed& entry) {
  if (find(entry.id) == nullptr)
    return fail(errc::unknown_member);
  const auto only_copy = [&](const log_placement& row) {
    return row.replicas == std::vector{entry.id} && row.leaving.empty();
  };
  for (const auto& [log, row] : logs_)
    if (row.on(entry.id) && !only_copy(row))
      return fail(errc::invalid_request);
  for (auto& [log, row] : logs_) // it waits for its node, and begins anew there
    if (row.on(entry.id))
      row.created = row.replicas;
  nodes_.erase(entry.id);
  throttles_.erase(std::optional{entry.id});
  removed_.insert(entry.id);
  return {};
}

result<> topology::change(const removed_node_kept& entry) {
  if (find(entry.id) == nullptr)
    removed_.insert(entry.id);
  return {};
}

result<> topology::change(const group_logs_recovered& entry) {
  recoveries_ = std::max(recoveries_, entry.count);
  return {};
}

result<> topology::change(const throttles_kept& entry) {
  if (entry.rates == wire::throttle_rates{})
    throttles_.erase(entry.node);
  else
    throttles_[entry.node] = entry.rates;
  return {};
}

result<> topology::change(const log_placed& entry) {
  // Its nodes need not be known: where the beginning of the history is cut off, a snapshot will
  // say.
  const auto& row = entry.row;
  if (const auto at = logs_.find(row.log); at != logs_.end()) {
    if (at->second.topic != row.topic || at->second.partition != row.partition)
      return fail(errc::topic_exists);
    at->second.replicas = row.replicas;
    at->second.leaving = row.leaving;
    at->second.lost = row.lost;
    at->second.factor = row.factor;
    at->second.previous = row.previous;
    at->second.created = row.created;
    at->second.start = std::max(at->second.start, row.start);
    return {};
  }
  if (find(row.topic, row.partition) != nullptr)
    return fail(errc::topic_exists);
  if (logs_.size() >= placements_max)
    return fail(errc::throttled);
  logs_.emplace(row.log, row);
  by_partition_.emplace(std::pair{row.topic, row.partition}, row.log);
  if (row.log.value >= first_partition_log)
    next_log_ = std::max(next_log_, row.log.value + 1);
  return {};
}

result<> topology::change(const log_start_moved& entry) {
  if (const auto fits = plan_start(entry.log, entry.start); !fits)
    return tl::unexpected{fits.error()};
  (entry.log.value >= internal_logs ? internal_starts_[entry.log] : logs_.at(entry.log).start) =
      entry.start;
  return {};
}

result<> topology::change(const next_partition_log& entry) {
  if (entry.value < next_log_)
    return fail(errc::invalid_request);
  next_log_ = entry.value;
  return {};
}

result<> topology::change(const formats_raised& entry) {
  if (entry.level < formats_)
    return fail(errc::invalid_request);
  formats_ = entry.level;
  return {};
}

std::vector<log_id> topology::topic_deleted(topic_id topic) {
  std::vector<log_id> gone;
  auto at = by_partition_.lower_bound({topic, 0});
  while (at != by_partition_.end() && at->first.first == topic) {
    gone.push_back(at->second);
    logs_.erase(at->second);
    at = by_partition_.erase(at);
  }
  return gone;
}

// --- looking -----------------------------------------------------------------------------------

std::vector<std::vector<std::byte>> topology::snapshot() const {
  std::vector<std::vector<std::byte>> entries;
  entries.reserve(nodes_.size() + logs_.size() + internal_starts_.size() + 2);
  for (const auto& [id, row] : nodes_)
    entries.push_back(encode(node_kept{row}));
  for (const auto& [log, row] : logs_)
    if (!is_implied(row))
      entries.push_back(encode(log_placed{row}));
  for (const auto& [log, start] : internal_starts_)
    entries.push_back(encode(log_start_moved{log, start}));
  entries.push_back(encode(next_partition_log{next_log_}));
  if (recoveries_ > 0)
    entries.push_back(encode(group_logs_recovered{recoveries_}));
  for (const auto& [node, rates] : throttles_)
    entries.push_back(encode(throttles_kept{node, rates}));
  if (formats_ == runtime::oldest_formats) // builds of level 1 have to read it
    return entries;
  entries.push_back(encode(formats_raised{formats_}));
  for (const auto id : removed_)
    entries.push_back(encode(removed_node_kept{id}));
  return entries;
}

const node_row* topology::find(node_id id) const noexcept {
  const auto at = nodes_.find(id);
  return at == nodes_.end() ? nullptr : &at->second;
}

const log_placement* topology::find(log_id log) const noexcept {
  const auto at = logs_.find(log);
  return at == logs_.end() ? nullptr : &at->second;
}

batch_number topology::start_of(log_id log) const noexcept {
  if (const auto internal = internal_starts_.find(log); internal != internal_starts_.end())
    return internal->second;
  const auto* placed = find(log);
  return placed == nullptr ? batch_number{1} : placed->start;
}

const log_placement* topology::find(topic_id topic, std::uint32_t partition) const noexcept {
  const auto at = by_partition_.find({topic, partition});
  return at == by_partition_.end() ? nullptr : find(at->second);
}

} // namespace lance::cluster
