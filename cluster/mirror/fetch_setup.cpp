#include "cluster/mirror/fetch_setup.hpp"

#include <algorithm>
#include <set>
#include <string_view>

#include "runtime/plant.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::cluster::mirror {

namespace {

std::vector<std::string> topics_of(const fetch_partitions& parts) {
  std::set<std::string> names;
  for (const auto* part : parts)
    names.insert(part->shown.topic);
  return {names.begin(), names.end()};
}

// Returns the topics that are fetched, and whose rows in this node's tables are the newest ones.
call_result<std::set<std::string>> confirmed_topics(fetch_context& with,
                                                    const fetch_partitions& parts) {
  const auto names = topics_of(parts);
  if (runtime::planted(runtime::plant::mirror_stale_fetcher))
    return std::set<std::string>{names.begin(), names.end()};
  const auto response = with.target.update({.link = with.link, .asked = names});
  if (!response)
    return tl::unexpected{response.error()};
  std::set<std::string> confirmed;
  for (const auto& standing : response->standings) {
    const auto* row = with.tables->table.find_topic(standing.name);
    if (standing.is_fetched && row != nullptr && row->revision == standing.revision)
      confirmed.insert(standing.name);
  }
  return confirmed;
}

call_result<source_leader> leader_in(const source_topic* topic, const wire::mirror_topic& row,
                                     const fetch_partition& part) {
  using wire::mirror_cause;
  const auto refuse = [&](mirror_cause cause, const std::string& detail) {
    return tl::unexpected{error_of(part, cause, detail)};
  };
  if (topic != nullptr && topic->error.is_set())
    return tl::unexpected{topic->error};
  if (topic != nullptr && !row.uuid.empty() && !topic->uuid.empty() && topic->uuid != row.uuid)
    return refuse(mirror_cause::recreated, "the source's topic has the new id " + topic->uuid);
  if (topic == nullptr || part.shown.progress.partition >= topic->partitions.size())
    return refuse(mirror_cause::not_listed, "the source does not list the partition");
  return topic->partitions[part.shown.progress.partition];
}

void lose_leader(fetch_context& with, fetch_partition& part, const wire::mirror_error& error) {
  part.leader.reset();
  part.is_checked = false;
  with.retry(part, error);
}

void fail_as_truncated(fetch_partition& part, std::int64_t source_end) {
  const auto end = part.cursor->next;
  part.failure = {error_of(part, wire::mirror_cause::truncated,
                           "the source has lost records that were copied: its log agrees at "
                           "most up to offset " +
                               std::to_string(std::min(source_end, end)) +
                               ", and the copy ends at " + std::to_string(end)),
                  std::min(source_end, end)};
}

// Returns the partitions whose tails the source still has.
fetch_partitions check_tails(fetch_context& with, const fetch_partitions& parts) {
  fetch_partitions intact;
  fetch_partitions asking;
  std::vector<source_epoch> asked;
  for (auto* part : parts) {
    const auto epoch = part->cursor->tail->epoch;
    if (epoch < 0 || runtime::planted(runtime::plant::mirror_epoch_unchecked)) {
      intact.push_back(part);
      continue;
    }
    asking.push_back(part);
    asked.push_back({part->at(), epoch});
  }
  if (asked.empty())
    return intact;
  const auto responses = with.source.epoch_ends(asked);
  for (std::size_t i = 0; i < asking.size(); ++i) {
    auto& part = *asking[i];
    const auto& tail = *part.cursor->tail;
    if (!responses[i]) {
      lose_leader(with, part, responses[i].error());
    } else if (responses[i]->end < 0) {
      lose_leader(with, part,
                  error_of(part, wire::mirror_cause::other_cluster,
                           "the source's leader does not know the epoch " +
                               std::to_string(tail.epoch) + " of the last copied batch"));
    } else if (is_truncated(tail, *responses[i])) {
      fail_as_truncated(part, responses[i]->end);
    } else {
      part.cursor->inherited_end = part.leader->epoch > tail.epoch ? responses[i]->end : 0;
      intact.push_back(&part);
    }
  }
  return intact;
}

// Raises the floor of each partition to the offset that ListOffsets returns for `which`.
void raise_floors(fetch_context& with, const fetch_partitions& parts, source_position which) {
  if (parts.empty())
    return;
  std::vector<source_partition> asked;
  asked.reserve(parts.size());
  for (const auto* part : parts)
    asked.push_back(part->at());
  const auto responses = with.source.offsets(asked, which, with.link_row().since_ms);
  for (std::size_t i = 0; i < parts.size(); ++i)
    if (responses[i])
      parts[i]->cursor->floor = std::max(parts[i]->cursor->floor, *responses[i]);
    else
      lose_leader(with, *parts[i], responses[i].error());
}

// Checks for a truncation after OFFSET_OUT_OF_RANGE that the log start offset does not explain.
void check_ends(fetch_context& with, const fetch_partitions& parts) {
  if (parts.empty())
    return;
  std::vector<source_epoch> asked;
  asked.reserve(parts.size());
  for (const auto* part : parts)
    asked.push_back({part->at(), part->leader->epoch});
  const auto responses = with.source.epoch_ends(asked);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    auto& part = *parts[i];
    if (!responses[i])
      lose_leader(with, part, responses[i].error());
    else if (responses[i]->end >= 0 && responses[i]->end < part.cursor->next)
      fail_as_truncated(part, responses[i]->end);
  }
}

} // namespace

void open_fetched_logs(fetch_context& with, const fetch_partitions& parts) {
  std::vector<wire::mirror_log_request> requests;
  requests.reserve(parts.size());
  for (const auto* part : parts)
    requests.push_back({.log = part->shown.log, .verb = wire::mirror_log_verb::inspect});
  const auto terms = with.target.ask_logs(requests);
  const auto confirmed = confirmed_topics(with, parts);

  requests.clear();
  fetch_partitions opening;
  std::vector<log_id> logs;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    auto& part = *parts[i];
    if (!terms[i]) {
      with.reopen(part, terms[i].error().code);
    } else if (!confirmed) {
      with.retry(part, confirmed.error());
    } else if (!confirmed->contains(part.shown.topic)) {
      with.retry(part, error_of(part, wire::mirror_cause::local_failure,
                                "the metadata of this node is out of date"));
    } else {
      opening.push_back(&part);
      logs.push_back(part.shown.log);
      requests.push_back({.log = part.shown.log,
                          .verb = wire::mirror_log_verb::open,
                          .in_term = terms[i]->in_term,
                          .revision = with.row_of(part).revision});
    }
  }
  if (opening.empty())
    return;
  const auto opened = with.target.ask_logs(requests);
  const auto extents = with.target.extents(logs);
  for (std::size_t i = 0; i < opening.size(); ++i) {
    auto& part = *opening[i];
    if (!opened[i] || !extents[i]) {
      with.reopen(part, opened[i] ? extents[i].error().code : opened[i].error().code);
      continue;
    }
    part.cursor = fetch_cursor{};
    part.cursor->in_term = requests[i].in_term;
    part.cursor->start = extents[i]->start;
    part.cursor->next = opened[i]->end;
    part.shown.progress.end = opened[i]->end;
  }
}

void read_fetched_tails(fetch_context& with, const fetch_partitions& parts) {
  std::vector<tail_search> logs;
  logs.reserve(parts.size());
  for (const auto* part : parts)
    logs.push_back({.row = &with.row_of(*part),
                    .partition = part->shown.progress.partition,
                    .log = part->shown.log,
                    .extent = {.start = part->cursor->start, .end = part->cursor->next}});
  const auto tails = find_checked_tails(with.target, logs);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    auto& part = *parts[i];
    if (tails[i]) {
      part.cursor->tail = *tails[i];
    } else {
      part.close();
      with.retry(part, tails[i].error());
    }
  }
}

void route_fetched_logs(fetch_context& with, const fetch_partitions& parts,
                        const fetch_partitions& all) {
  const auto names = topics_of(parts);
  const auto catalog = with.source.catalog(names);
  if (!catalog) {
    const bool is_foreign = catalog.error().cause == wire::mirror_cause::other_cluster;
    for (auto* part : is_foreign ? all : parts) {
      part->leader.reset();
      part->asked_broker.reset();
      with.pause(*part, catalog.error());
    }
    return;
  }
  std::map<std::string_view, const source_topic*> listed;
  for (const auto& name : names)
    listed[name] = nullptr;
  for (const auto& topic : catalog->topics)
    if (const auto found = listed.find(topic.name); found != listed.end())
      found->second = &topic;
  const auto now = with.target.steady_ns();
  for (auto* part : all) {
    const auto topic = listed.find(part->shown.topic);
    if (topic == listed.end())
      continue;
    const auto leader = leader_in(topic->second, with.row_of(*part), *part);
    if (leader && part->leader && leader->broker == part->leader->broker &&
        leader->epoch == part->leader->epoch)
      continue;
    part->is_checked = false;
    part->asked_broker.reset();
    part->leader.reset();
    if (leader && leader->broker >= 0)
      part->leader = *leader;
    else if (!part->is_due(now))
      continue;
    else if (leader)
      with.retry(*part, error_of(*part, wire::mirror_cause::unreachable,
                                 "the source has no leader for the partition"));
    else
      with.pause(*part, leader.error());
  }
}

void check_fetched_logs(fetch_context& with, const fetch_partitions& parts) {
  const auto intact = check_tails(with, parts);
  const auto those = [&](auto has) {
    fetch_partitions found;
    for (auto* part : intact)
      if (part->leader && !part->failure && has(*part->cursor))
        found.push_back(part);
    return found;
  };
  raise_floors(with, those([](const fetch_cursor& at) { return !at.knows_floor; }),
               source_position::start);
  if (with.link_row().since_ms > 0) {
    auto fresh = those([](const fetch_cursor& at) { return !at.knows_floor && at.tail->is_new; });
    // In a compacted topic an old record may be the current value of its key.
    std::erase_if(
        fresh, [&](const auto* part) { return wire::is_compacted(with.topic_of(*part).settings); });
    raise_floors(with, fresh, source_position::time);
  }
  check_ends(with,
             those([](const fetch_cursor& at) { return at.out_of_range && at.floor <= at.next; }));
  for (auto* part : those([](const fetch_cursor&) { return true; })) {
    part->cursor->knows_floor = true;
    part->cursor->out_of_range = false;
    // Without a topic id, a topic that was created again has the same name and may have the same
    // epoch.
    const auto& tail = *part->cursor->tail;
    part->cursor->compares_tail = with.row_of(*part).uuid.empty() && tail.head && tail.epoch >= 0 &&
                                  !tail.is_returned && part->cursor->floor < tail.end;
    part->is_checked = true;
  }
}

} // namespace lance::cluster::mirror
