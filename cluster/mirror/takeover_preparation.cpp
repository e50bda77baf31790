#include "cluster/mirror/takeover_preparation.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "runtime/check.hpp"

namespace lance::cluster::mirror {

namespace {

/// A topic is watched if it may have had a direct write within this time before the command.
constexpr std::int64_t recent_write_ms = 60'000;
/// The watch takes at most half of the time-out.
constexpr std::uint64_t direct_write_watch_ms = 15'000;
/// Limit of the partitions whose producers the error names.
constexpr std::size_t named_writers_max = 8;

} // namespace

bool takeover_preparation::step(const mirror_tables& tables) {
  std::vector<prepared_topic> topics;
  std::vector<std::string> names;
  for (const auto& [name, row] : tables.table.topics())
    if (row->link == link_ && !row->deleted && row->prepares_cutover()) {
      topics.push_back({row.get()});
      names.push_back(name);
    }
  std::erase_if(watches_,
                [&](const auto& each) { return !std::ranges::binary_search(names, each.first); });
  if (topics.empty())
    return false;
  const auto catalog = source_.catalog(names);
  read(topics, catalog);
  takeover_fences fences{source_};
  for (auto& topic : topics)
    topic.ready = topic.ready.and_then([&] { return check(topic, fences); });

  // The topics of one command pause their producers together, unless one takes too long.
  std::set<std::int64_t> incomplete;
  for (const auto& topic : topics)
    if (!topic.ready && 3 * (target_.wall_ms() - topic.row->ordered_ms) <
                            2 * static_cast<std::int64_t>(topic.row->order.timeout_ms))
      incomplete.insert(topic.row->ordered_ms);
  std::erase_if(topics, [&](const auto& each) {
    return each.ready && incomplete.contains(each.row->ordered_ms);
  });
  std::vector<prepared_topic*> ready;
  for (auto& topic : topics)
    if (topic.ready)
      ready.push_back(&topic);
  if (!ready.empty())
    copy_state(tables, ready);

  wire::mirror_update changes{.link = link_};
  for (const auto& topic : topics) {
    auto row = *topic.row;
    ++row.revision;
    if (topic.ready) {
      row.state = wire::mirror_state::sealing;
    } else if (const auto& why = topic.ready.error();
               is_overdue(row, target_.wall_ms()) || is_fatal(why.cause) ||
               why.cause == wire::mirror_cause::still_written ||
               why.cause == wire::mirror_cause::refused_by_source) {
      row.step = wire::mirror_step::none;
      const bool is_paused =
          why.cause == wire::mirror_cause::timed_out && topic.status.error.is_set();
      row.error = cutover_error(is_paused ? topic.status.error : why);
    } else {
      continue;
    }
    changes.rows.push_back(std::move(row));
  }
  if (!changes.rows.empty())
    (void)target_.update(changes); // The next call repeats a change that has failed.
  return true;
}

// The last stable offsets are read last, so one below its high watermark shows an open transaction.
void takeover_preparation::read(std::vector<prepared_topic>& topics,
                                const call_result<source_catalog>& catalog) {
  std::vector<prepared_topic*> listed;
  std::vector<const source_topic*> asked;
  std::vector<std::string> names;
  for (auto& topic : topics)
    topic.ready = find_source_topic(catalog, *topic.row).map([&](const source_topic* there) {
      topic.there = there;
      listed.push_back(&topic);
      asked.push_back(there);
      names.push_back(there->name);
    });
  if (listed.empty())
    return;
  auto statuses = target_.statuses(names);
  if (statuses && statuses->size() != names.size())
    statuses = failed_with(wire::mirror_cause::local_failure, "a topic has left the link");
  auto ends = source_offsets_of(source_, asked, source_position::watermark);
  auto stable = source_offsets_of(source_, asked, source_position::stable);
  for (std::size_t at = 0; at < listed.size(); ++at) {
    auto& topic = *listed[at];
    if (!statuses) {
      topic.ready = tl::unexpected{statuses.error()};
    } else if (!ends[at] || !stable[at]) {
      topic.ready = tl::unexpected{ends[at] ? stable[at].error() : ends[at].error()};
    } else {
      topic.ends = *std::move(ends[at]);
      topic.stable = *std::move(stable[at]);
      topic.status = std::move((*statuses)[at]);
      topic.status.partitions.resize(topic.ends.size()); // The source may have added some.
      topic.status.direct_writes.resize(topic.ends.size());
    }
  }
}

call_result<> takeover_preparation::check(const prepared_topic& topic, takeover_fences& fences) {
  const auto& row = *topic.row;
  LANCE_CHECK(topic.ends.size() == topic.stable.size());
  auto& since = watches_[row.name];
  if (since.ordered_ms != row.ordered_ms || since.first_ends.size() != topic.ends.size()) {
    if (row.order.fence)
      if (auto possible = fences.is_possible(*topic.there); !possible)
        return possible;
    since = {row.ordered_ms, target_.steady_ns(), topic.ends, topic.stable};
  }
  if (!row.order.force) {
    if (auto quiet = require_no_write(topic, since); !quiet)
      return quiet;
    if (row.order.abort_transactions.empty() &&
        !std::ranges::equal(topic.stable, topic.ends, std::greater_equal{})) {
      const auto open =
          is_overdue(row, target_.wall_ms() + 1'000) // Only the error needs the ids.
              ? open_transactions_of(source_).value_or(std::vector<source_transaction>{})
              : std::vector<source_transaction>{};
      return tl::unexpected{open_in(open, row.name)};
    }
    if (auto watched = await_watch(topic, since); !watched)
      return watched;
  }
  const auto& goals = row.order.force ? since.first_ends : since.last_ends;
  for (std::size_t at = 0; at < goals.size(); ++at)
    if (const auto end = topic.status.partitions[at].end; end < goals[at])
      return lagging_copy(at, end, goals[at]);
  return {};
}

call_result<> takeover_preparation::require_no_write(const prepared_topic& topic, watch& since) {
  std::set<std::int64_t> producers;
  std::size_t written = 0;
  for (std::uint32_t at = 0; at < topic.ends.size() && written < named_writers_max; ++at) {
    const auto end =
        topic.row->forwards() ? topic.status.direct_writes[at].direct_end : topic.ends[at];
    if (end <= since.first_ends[at])
      continue;
    const auto last = read_source_batches(source_, *topic.there, at, end - 1,
                                          {.wait_ms = 0, .bytes = 1, .partition_bytes = 1});
    const auto head = last && !last->empty() ? last->front().head : wire::kafka::batch_head{};
    // The cut-over waits for the transactions that were open at its beginning.
    if (head.control && since.first_stable[at] < since.first_ends[at]) {
      since.first_ends[at] = end;
      since.first_stable[at] = topic.stable[at];
      continue;
    }
    ++written;
    if (head.producer >= 0)
      producers.insert(head.producer);
  }
  return written == 0 ? call_result<>{} : tl::unexpected{still_written_by(producers)};
}

call_result<> takeover_preparation::await_watch(const prepared_topic& topic, watch& since) const {
  const auto& status = topic.status;
  if (since.last_ends.empty()) {
    const bool was_quiet =
        status.observed_ms != 0 &&
        topic.row->ordered_ms - std::max(status.observed_ms, status.direct_write_ms) >
            recent_write_ms &&
        std::ranges::equal(status.direct_writes, since.first_ends, std::greater_equal{},
                           &wire::mirror_direct_writes::checked_end);
    const auto watch_ms = std::min(direct_write_watch_ms, topic.row->order.timeout_ms / 2);
    if (!was_quiet && target_.steady_ns() < since.began_ns + watch_ms * ms_in_ns)
      return waiting_for("the source is still being watched for direct writes");
    since.last_ends = was_quiet ? since.first_ends : topic.ends;
  }
  for (std::size_t at = 0; at < since.last_ends.size(); ++at)
    if (since.last_ends[at] > std::max(since.first_ends[at], status.direct_writes[at].checked_end))
      return waiting_for("the nodes have not yet reported which records they have forwarded");
  return {};
}

// Copies transactional ids and ACLs. A topic's ACLs freeze at its fork, so they must be current.
void takeover_preparation::copy_state(const mirror_tables& tables,
                                      const std::vector<prepared_topic*>& ready) {
  std::vector<const source_topic*> asked;
  asked.reserve(ready.size());
  for (const auto* topic : ready)
    asked.push_back(topic->there);
  auto imported = imports_.run(asked, source_, target_);
  call_result<std::vector<wire::mirror_note>> notes{};
  if (const auto* link = tables.table.find_link(link_); link != nullptr && link->acls)
    notes = copy_acls(link_, {link->source_cluster}, source_, target_);
  for (auto* topic : ready) {
    if (topic->row->order.force)
      continue;
    topic->ready = notes.and_then([&](const std::vector<wire::mirror_note>& all) -> call_result<> {
      for (const auto& each : all)
        if (each.blocks && each.subject == "topic " + topic->row->name)
          return failed_with(wire::mirror_cause::refused_by_source, each.error.detail);
      return imported;
    });
  }
}

} // namespace lance::cluster::mirror
