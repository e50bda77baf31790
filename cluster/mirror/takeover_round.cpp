#include "cluster/mirror/takeover_round.hpp"

#include <algorithm>
#include <utility>

#include "cluster/mirror/catalog_task.hpp"
#include "cluster/mirror/fetch_history.hpp"
#include "cluster/mirror/group_moves.hpp"
#include "runtime/check.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t takeover_quiet_ns = s_in_ns;

tl::unexpected<wire::mirror_error> log_failed(std::size_t partition, errc code) {
  return tl::unexpected{wire::mirror_error{wire::mirror_cause::local_failure,
                                           "partition " + std::to_string(partition) +
                                               " of this cluster answers " +
                                               std::string{wire_code(code)}}};
}

bool checks_fence(const wire::mirror_topic& row) noexcept {
  return row.order.fence && !runtime::planted(runtime::plant::mirror_end_before_fence);
}

// Returns the row with its forks, in the state `own`.
call_result<wire::mirror_topic> own_row(wire::mirror_topic own,
                                        std::span<const result<wire::mirror_log_state>> sealed) {
  LANCE_CHECK(own.step == wire::mirror_step::stopping);
  own.state = wire::mirror_state::own;
  own.error = {};
  own.partitions.resize(sealed.size());
  own.aborted.clear();
  own.aborted_count = 0;
  // The epoch base rises only at the fork, where all earlier epochs end. If it rose sooner, the
  // epoch of a local consumer would look like one of the source, and the consumer would wait.
  if (const auto passed = std::exchange(own.source_epoch, 0); passed > 0) {
    const bool is_first_copy = own.first_epoch_base == own.epoch_base;
    own.epoch_base = std::max(own.epoch_base, passed) + wire::mirror_epoch_margin;
    if (is_first_copy)
      own.first_epoch_base = own.epoch_base;
  }
  for (std::uint32_t at = 0; at < sealed.size(); ++at) {
    if (!sealed[at])
      return log_failed(at, sealed[at].error().code);
    LANCE_CHECK(sealed[at]->stable <= sealed[at]->end);
    own.partitions[at].fork = sealed[at]->end;
    own.partitions[at].stable = sealed[at]->stable;
    own.partitions[at].source_end = -1;
    own.partitions[at].complete_ms = 0;
    own.aborted_count += sealed[at]->open_count;
    for (const auto& open : sealed[at]->open)
      if (own.aborted.size() < wire::mirror_transactions_max)
        own.aborted.push_back({at, open.producer, open.first_offset});
  }
  return own;
}

template <class Test>
std::vector<takeover_topic*> listed_topics(std::vector<takeover_topic>& topics, Test test) {
  std::vector<takeover_topic*> found;
  for (auto& topic : topics)
    if (topic.there && test(topic))
      found.push_back(&topic);
  return found;
}

void read_ends(source_cluster& source, const std::vector<takeover_topic*>& topics,
               offsets_by_topic (*ends_of)(source_cluster&, source_topics)) {
  std::vector<const source_topic*> asked;
  asked.reserve(topics.size());
  for (const auto* topic : topics)
    asked.push_back(*topic->there);
  auto ends = ends_of(source, asked);
  for (std::size_t at = 0; at < topics.size(); ++at)
    topics[at]->ends = std::move(ends[at]);
}

} // namespace

void takeover_round::fail_over(std::vector<takeover_topic>& topics) {
  std::vector<takeover_topic*> all;
  all.reserve(topics.size());
  for (auto& topic : topics)
    all.push_back(&topic);
  seal(all);
  for (auto& topic : topics) {
    auto& row = topic.sealed;
    if (!row)
      continue;
    const auto progress = target_.progress(row->name);
    if (!progress)
      continue;
    for (const auto& each : *progress)
      if (each.partition < row->partitions.size()) {
        row->partitions[each.partition].source_end = each.source_end;
        row->partitions[each.partition].complete_ms = each.complete_ms;
      }
    owned_.push_back(std::move(*row));
  }
  finish(nullptr);
}

void takeover_round::cut_over(std::vector<takeover_topic>& topics) {
  using wire::mirror_step;
  undo(topics);
  std::erase_if(topics, [](const auto& topic) { return topic.row.step == mirror_step::undoing; });
  if (topics.empty())
    return finish(&source_);
  copy_all_shapes(topics);
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const auto& topic : topics)
    names.push_back(topic.row.name);
  const auto catalog = source_.catalog(names);
  if (catalog && is_lance_cluster(catalog->cluster))
    fences_.set_forwarders(catalog->brokers);
  for (auto& topic : topics)
    topic.there = find_source_topic(catalog, topic.row);
  look(topics);
  for (auto& topic : topics) {
    const auto done = topic.there.and_then([&](const source_topic* there) -> call_result<> {
      switch (topic.row.step) {
      case mirror_step::quieting:
        return quiet(topic, *there);
      case mirror_step::fencing:
        return fence(topic, *there);
      case mirror_step::draining:
        return drain(topic, *there);
      default:
        return stop(topic, *there);
      }
    });
    if (!done)
      wait_or_fail(topic.row, done.error());
  }
  import_for_drained();
  if (!fenced_.empty())
    if (const auto created = fences_.create(fenced_); !created) {
      for (const auto& topic : topics)
        if (std::ranges::find(fenced_, topic.row.name) != fenced_.end())
          wait_or_fail(topic.row, created.error());
      fenced_.clear();
    }
  finish(&source_);
}

// Each request goes to the source once for all topics. The order matters: the ends are final only
// if they are read after the fences were seen, and the epochs are checked after the ends.
void takeover_round::look(std::vector<takeover_topic>& topics) {
  using wire::mirror_step;
  seal(listed_topics(
      topics, [](const takeover_topic& topic) { return topic.row.step == mirror_step::stopping; }));
  const auto settling = listed_topics(topics, [](const takeover_topic& topic) {
    return topic.row.step == mirror_step::draining ||
           (topic.row.step == mirror_step::stopping && topic.sealed);
  });
  // `fences_` caches the brokers' responses, which drain() and stop() then use.
  for (const auto* topic : settling)
    if (checks_fence(topic->row))
      (void)fences_.holds(**topic->there);
  looked_ns_ = target_.steady_ns();
  looked_ms_ = target_.wall_ms();
  read_ends(source_,
            listed_topics(topics,
                          [](const takeover_topic& topic) {
                            return topic.row.step == mirror_step::quieting && topic.nodes_know;
                          }),
            source_ends_of);
  read_ends(source_, settling, settled_ends_of);
  read_extents(listed_topics(topics, [this](const takeover_topic& topic) {
    return topic.row.step == mirror_step::draining && topic.ends && logs_of(topic.row) != nullptr;
  }));

  const auto stopping = listed_topics(topics, [](const takeover_topic& topic) {
    return topic.row.step == mirror_step::stopping && topic.sealed &&
           !runtime::planted(runtime::plant::mirror_epoch_unchecked);
  });
  std::vector<copied_topic> copied;
  copied.reserve(stopping.size());
  for (const auto* topic : stopping)
    copied.push_back({&topic->row, *logs_of(topic->row)});
  auto partings = find_partings(source_, target_, copied);
  for (std::size_t at = 0; at < stopping.size(); ++at)
    stopping[at]->partings = std::move(partings[at]);
}

call_result<> takeover_round::quiet(takeover_topic& topic, const source_topic& there) {
  auto& memory = *topic.memory;
  // A cut-over that cannot fence fails before it has made producers wait for long.
  if (topic.row.order.fence && memory.ends.empty())
    if (auto possible = fences_.is_possible(there); !possible)
      return possible;
  if (!topic.nodes_know)
    return waiting_for("a node of this cluster has not confirmed that it forwards no more");
  auto& ends = topic.ends;
  if (!ends)
    return tl::unexpected{ends.error()};
  if (*ends != memory.ends) {
    if (!memory.ends.empty() && !memory.sequences)
      memory.sequences = source_sequences_of(source_, there);
    memory.ends = std::move(*ends);
    memory.ends_ns = target_.steady_ns();
  } else if (looked_ns_ - memory.ends_ns >= takeover_quiet_ns) {
    go_to(topic.row, wire::mirror_step::fencing);
    return {};
  }
  if (topic.row.order.force) {
    go_to(topic.row, wire::mirror_step::fencing);
    return {};
  }
  if (memory.sequences && is_overdue(topic.row, target_.wall_ms()))
    return tl::unexpected{still_written_by(*memory.sequences, source_sequences_of(source_, there))};
  return waiting_for("the source's ends have not yet stood still for a second");
}

call_result<> takeover_round::fence(takeover_topic& topic, const source_topic& there) {
  if (topic.row.order.fence) {
    const auto exists = fences_.exists(topic.row.name);
    if (!exists)
      return tl::unexpected{exists.error()};
    if (!*exists && is_overdue(topic.row, target_.wall_ms()))
      return waiting_for("the source does not show the fence");
    // A fence that the operator has created is not the link's, so `undoing` leaves it alone.
    if (!*exists && !topic.row.fenced) {
      auto row = topic.row;
      row.fenced = true;
      go_to(std::move(row), wire::mirror_step::fencing);
      return {};
    }
    if (!*exists) {
      fenced_.push_back(topic.row.name);
      if (checks_fence(topic.row))
        return {};
    }
    if (checks_fence(topic.row))
      if (auto holds = fences_.holds(there); !holds)
        return holds;
  }
  go_to(topic.row, wire::mirror_step::draining);
  return {};
}

call_result<> takeover_round::drain(takeover_topic& topic, const source_topic& there) {
  const auto& row = topic.row;
  if (!topic.memory->has_shape)
    return shapes_copied_;
  const auto* logs = logs_of(row);
  if (logs == nullptr || logs->size() != there.partitions.size()) {
    topic.memory->has_shape = false;
    return waiting_for("the topic does not yet have the source's " +
                       std::to_string(there.partitions.size()) + " partitions");
  }
  // A partition may have moved to a broker that has not applied the fence.
  if (checks_fence(row))
    if (auto holds = fences_.holds(there); !holds)
      return holds;
  const auto& ends = topic.ends;
  if (!ends && ends.error().cause == wire::mirror_cause::open_transactions) {
    if (auto aborted = abort_named(row); !aborted)
      return aborted;
    if (is_overdue(row, target_.wall_ms()) && transactions())
      return tl::unexpected{open_in(*transactions(), row.name)};
  }
  if (!ends)
    return tl::unexpected{ends.error()};
  const auto& extents = topic.extents;
  for (std::size_t at = 0; at < extents.size(); ++at) {
    if (!extents[at])
      return log_failed(at, extents[at].error().code);
    if (extents[at]->end != (*ends)[at])
      return lagging_copy(at, extents[at]->end, (*ends)[at]);
  }
  drained_.push_back(&topic);
  return {};
}

call_result<> takeover_round::stop(takeover_topic& topic, const source_topic& there) {
  auto& row = topic.sealed;
  if (!row)
    return tl::unexpected{row.error()};
  if (!runtime::planted(runtime::plant::mirror_end_before_fence)) {
    if (row->order.fence)
      if (auto holds = fences_.holds(there); !holds)
        return holds;
    const auto& ends = topic.ends;
    if (!ends)
      return tl::unexpected{ends.error()};
    if (!std::ranges::equal(*ends, row->partitions, {}, {}, &wire::mirror_fork::fork))
      return tl::unexpected{
          wire::mirror_error{wire::mirror_cause::still_written,
                             "the source has taken records while the logs were being sealed"}};
  }
  // Equal ends do not prove equal records: the source may have been truncated and written again.
  for (const auto& parted : topic.partings) {
    if (!parted)
      return tl::unexpected{parted.error()};
    if (*parted >= 0)
      return tl::unexpected{wire::mirror_error{wire::mirror_cause::truncated,
                                               "the source has lost copied records from offset " +
                                                   std::to_string(*parted) + " on"}};
  }
  // The source has no open transaction, so the marker of one that is open here will never come.
  if (row->aborted_count > 0 && !runtime::planted(runtime::plant::mirror_local_abort)) {
    auto stopped = topic.row;
    stopped.state = wire::mirror_state::stopped;
    stopped.error = {wire::mirror_cause::compaction_overtook,
                     "the source has removed the markers of transactions that are open in the "
                     "copy, and a cut-over would abort their records"};
    go_to(std::move(stopped), wire::mirror_step::none);
    return {};
  }
  for (auto& each : row->partitions) {
    each.source_end = each.fork;
    each.complete_ms = looked_ms_;
  }
  owned_.push_back(std::move(*row));
  return {};
}

call_result<> takeover_round::abort_named(const wire::mirror_topic& row) {
  const auto& named = row.order.abort_transactions;
  if (named.empty())
    return {};
  if (!transactions())
    return tl::unexpected{transactions().error()};
  // InitProducerId for an id without an open transaction would only destroy its last outcome.
  for (auto& each : **transactions_) {
    if (each.state != "Ongoing" || std::ranges::find(named, each.id) == named.end())
      continue;
    if (auto aborted = source_.abort_transaction(each.id); !aborted)
      return aborted;
    each.state = "PrepareAbort";
  }
  return {};
}

// The transactions are listed after the ends of all drained topics were found stable, so that each
// transaction with records in these topics has its outcome.
void takeover_round::import_for_drained() {
  if (drained_.empty())
    return;
  std::vector<const source_topic*> asked;
  asked.reserve(drained_.size());
  for (const auto* topic : drained_)
    asked.push_back(*topic->there);
  const auto imported = imports_.run(asked, source_, target_);
  for (const auto* topic : drained_)
    if (imported || topic->row.order.force)
      go_to(topic->row, wire::mirror_step::stopping);
    else
      wait_or_fail(topic->row, imported.error());
}

void takeover_round::read_extents(const std::vector<takeover_topic*>& topics) {
  std::vector<log_id> all;
  for (const auto* topic : topics) {
    const auto& logs = *logs_of(topic->row);
    all.insert(all.end(), logs.begin(), logs.end());
  }
  if (all.empty())
    return;
  const auto responses = target_.extents(all);
  std::span left{responses};
  for (auto* topic : topics) {
    const auto own = left.first(logs_of(topic->row)->size());
    topic->extents.assign(own.begin(), own.end());
    left = left.subspan(own.size());
  }
}

void takeover_round::seal(const std::vector<takeover_topic*>& topics) {
  std::vector<wire::mirror_log_request> requests;
  for (const auto* topic : topics)
    if (const auto* logs = logs_of(topic->row))
      for (const auto log : *logs)
        requests.push_back(
            {.log = log, .verb = wire::mirror_log_verb::seal, .revision = topic->row.revision});
  const auto responses = target_.ask_logs(requests);
  std::span left{responses};
  for (auto* topic : topics) {
    const auto* logs = logs_of(topic->row);
    if (logs == nullptr) {
      topic->sealed = waiting_for("the topic has not been created in this cluster");
      continue;
    }
    topic->sealed = own_row(topic->row, left.first(logs->size()));
    left = left.subspan(logs->size());
  }
}

const call_result<std::vector<source_transaction>>& takeover_round::transactions() {
  if (!transactions_)
    transactions_ = open_transactions_of(source_);
  return *transactions_;
}

const std::vector<log_id>* takeover_round::logs_of(const wire::mirror_topic& row) const {
  const auto topic = tables_.topics.find(row.name);
  return topic != tables_.topics.end() ? &topic->second.logs : nullptr;
}

void takeover_round::go_to(wire::mirror_topic row, wire::mirror_step step) {
  LANCE_CHECK((row.state == wire::mirror_state::sealing) == (step != wire::mirror_step::none));
  row.step = step;
  ++row.revision;
  changed_.push_back(std::move(row));
}

void takeover_round::wait_or_fail(const wire::mirror_topic& row, const wire::mirror_error& error) {
  using wire::mirror_step;
  const bool fails = is_overdue(row, target_.wall_ms()) || is_fatal(error.cause);
  if (fails) {
    auto failed = row;
    failed.error = cutover_error(error);
    if (!row.fenced)
      failed.state = row.earlier;
    go_to(std::move(failed), row.fenced ? mirror_step::undoing : mirror_step::none);
  } else if (row.step == mirror_step::stopping &&
             error.cause != wire::mirror_cause::local_failure) {
    go_to(row, mirror_step::draining); // The logs may have to take further batches.
  }
}

void takeover_round::copy_all_shapes(std::vector<takeover_topic>& topics) {
  std::vector<std::string> names;
  for (const auto& topic : topics)
    if (topic.row.step == wire::mirror_step::draining && !topic.memory->has_shape)
      names.push_back(topic.row.name);
  if (names.empty())
    return;
  shapes_copied_ = copy_shapes(link_, names, source_, target_);
  for (auto& topic : topics)
    if (shapes_copied_ && topic.row.step == wire::mirror_step::draining)
      topic.memory->has_shape = true;
}

// A topic stays in `undoing` until the source has lifted the fence, which fails its producers.
void takeover_round::undo(const std::vector<takeover_topic>& topics) {
  std::vector<std::string> fenced;
  for (const auto& topic : topics)
    if (topic.row.step == wire::mirror_step::undoing && topic.row.fenced)
      fenced.push_back(topic.row.name);
  const auto lifted = fenced.empty() ? call_result<>{} : fences_.lift(fenced);
  for (const auto& topic : topics) {
    if (topic.row.step != wire::mirror_step::undoing)
      continue;
    // Credentials that may not change ACLs have not created the fence either.
    if (topic.row.fenced && !lifted) {
      const auto exists = fences_.exists(topic.row.name);
      if (exists ? *exists : exists.error().cause != wire::mirror_cause::no_fence)
        continue;
    }
    auto row = topic.row;
    row.state = row.earlier;
    row.fenced = false;
    go_to(std::move(row), wire::mirror_step::none);
  }
}

void takeover_round::finish(source_cluster* source) {
  std::vector<std::string> with_groups;
  for (const auto& row : owned_)
    if (row.order.failover || row.order.with_groups)
      with_groups.push_back(row.name);
  const auto released =
      with_groups.empty() ? call_result<>{} : release_groups(link_, with_groups, source, target_);
  for (auto& row : owned_)
    if (released || !(row.order.failover || row.order.with_groups))
      go_to(std::move(row), wire::mirror_step::none);
    else if (!row.order.failover)
      wait_or_fail(*tables_.table.find_topic(row.name), released.error());
  if (changed_.empty())
    return;
  const auto count = changed_.size();
  const auto response = target_.update({.link = link_, .rows = std::move(changed_)});
  has_advanced_ = response && response->refused.size() < count;
}

} // namespace lance::cluster::mirror
