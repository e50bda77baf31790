#include "cluster/mirror/takeover_task.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/mirror/common_ends.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "cluster/mirror/takeover_preparation.hpp"
#include "cluster/mirror/takeover_round.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t takeover_round_ns = 100 * ms_in_ns;
/// Pause after a round that has changed rows, in which the local tables apply them.
constexpr std::uint64_t takeover_next_ns = 10 * ms_in_ns;
constexpr std::uint64_t takeover_preparation_ns = 250 * ms_in_ns;
constexpr std::uint64_t takeover_stuck_ns = 3 * s_in_ns;
constexpr std::uint64_t takeover_watch_ns = 5 * s_in_ns;
/// After this time a watch leaves the comparison of further topics to the next watch.
constexpr std::uint64_t takeover_compare_ns = 1 * s_in_ns;

/// A comparison of the logs reads batches, so the watch repeats it only after a sign of truncation.
struct compared_history {
  /// For each partition the source's leader epoch, and its end if that is below the fork.
  std::vector<std::pair<std::int32_t, std::int64_t>> signs{};
  std::vector<common_end> common_ends{};
};

} // namespace

struct takeover_task::state {
  state(std::string name, source_cluster& from, target_cluster& to, takeover_part which)
      : link(std::move(name)), source(from), target(to), part(which) {}

  std::string link;
  source_cluster& source;
  target_cluster& target;
  takeover_part part;
  transaction_import imports{};
  takeover_preparation preparation{link, source, target, imports};
  std::map<std::string, takeover_memory> memories{};
  std::map<std::string, std::uint64_t> excess{};
  std::map<std::string, compared_history> histories{};
  std::set<std::string> fenced{}; ///< take_fenced() has not returned these topics yet.
  /// The rows of these topics changed while their fences were being created.
  std::set<std::string> doubtful{};
  std::uint64_t watch_ns = 0;
  std::uint64_t advanced_ns = 0; ///< A running cut-over has last stored a row at this time.

  template <class Test>
  [[nodiscard]] std::vector<takeover_topic> rows_with(const mirror_tables& tables,
                                                      Test test) const {
    std::vector<takeover_topic> found;
    for (const auto& [name, row] : tables.table.topics())
      if (row->link == link && !row->deleted && test(*row))
        found.push_back({.row = *row});
    return found;
  }

  void confirm(std::vector<takeover_topic>& topics);
  [[nodiscard]] bool cut_over(const mirror_tables& tables, std::vector<takeover_topic> topics);
  void note_fences(std::vector<takeover_topic> topics);
  void lift_stray_fences(const mirror_tables& tables);
  [[nodiscard]] std::uint64_t count_excess(const mirror_tables& tables,
                                           const wire::mirror_topic& row, const source_topic& there,
                                           const std::vector<std::int64_t>& ends, bool compares);
  void watch(const mirror_tables& tables);
  void fence_own(std::vector<takeover_topic> topics);
};

// Keeps the topics whose rows are current, so that stale tables cause no call to the source.
void takeover_task::state::confirm(std::vector<takeover_topic>& topics) {
  if (topics.empty())
    return;
  wire::mirror_update request{.link = link};
  for (const auto& topic : topics)
    request.asked.push_back(topic.row.name);
  const auto response = target.update(request);
  std::vector<takeover_topic> confirmed;
  for (std::size_t i = 0; response && i < std::min(topics.size(), response->standings.size()); ++i)
    if (response->standings[i].revision == topics[i].row.revision) {
      confirmed.push_back(std::move(topics[i]));
      confirmed.back().nodes_know = response->standings[i].nodes_know;
    }
  topics = std::move(confirmed);
}

bool takeover_task::state::cut_over(const mirror_tables& tables,
                                    std::vector<takeover_topic> topics) {
  confirm(topics);
  for (auto& topic : topics) {
    topic.memory = &memories[topic.row.name];
    if (topic.memory->ordered_ms != topic.row.ordered_ms)
      *topic.memory = {.ordered_ms = topic.row.ordered_ms};
  }
  takeover_round round{link, source, target, tables, imports};
  round.cut_over(topics);
  std::erase_if(topics, [&](const takeover_topic& topic) {
    return std::ranges::find(round.fenced(), topic.row.name) == round.fenced().end();
  });
  note_fences(std::move(topics));
  return round.has_advanced();
}

// Marks a new fence as doubtful if its row has changed. An undo or a return may have lifted the
// fence just before this task created it.
void takeover_task::state::note_fences(std::vector<takeover_topic> topics) {
  for (const auto& topic : topics) {
    fenced.insert(topic.row.name);
    doubtful.insert(topic.row.name);
  }
  confirm(topics);
  for (const auto& topic : topics)
    doubtful.erase(topic.row.name);
}

// Besides doubtful fences, this function lifts those of topics that a fetcher has stopped in a
// cut-over.
void takeover_task::state::lift_stray_fences(const mirror_tables& tables) {
  auto topics = rows_with(tables, [this](const wire::mirror_topic& row) {
    return row.fenced ? row.order.fence && row.state == wire::mirror_state::stopped &&
                            row.step == wire::mirror_step::none
                      : doubtful.contains(row.name);
  });
  confirm(topics);
  if (topics.empty())
    return;
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const auto& topic : topics)
    names.push_back(topic.row.name);
  if (!takeover_fences{source}.lift(names))
    return;
  wire::mirror_update changes{.link = link};
  for (auto& topic : topics) {
    doubtful.erase(topic.row.name);
    if (std::exchange(topic.row.fenced, false)) {
      ++topic.row.revision;
      changes.rows.push_back(std::move(topic.row));
    }
  }
  if (!changes.rows.empty())
    (void)target.update(changes); // The next watch repeats a change that has failed.
}

// Counts the offsets at the source that this cluster has not copied. Until the logs have been
// compared, the forks count.
std::uint64_t takeover_task::state::count_excess(const mirror_tables& tables,
                                                 const wire::mirror_topic& row,
                                                 const source_topic& there,
                                                 const std::vector<std::int64_t>& ends,
                                                 bool compares) {
  compared_history now;
  for (std::uint32_t at = 0; at < ends.size(); ++at)
    now.signs.emplace_back(there.partitions[at].epoch,
                           std::min(ends[at], fork_of_partition(row, at).fork));
  auto& known = histories[row.name];
  if (const auto here = tables.topics.find(row.name);
      compares && here != tables.topics.end() && known.signs != now.signs)
    if (auto common = find_common_ends(source, target, there, {&row, here->second.logs}))
      known = {std::move(now.signs), *std::move(common)};
  std::uint64_t count = 0;
  for (std::uint32_t at = 0; at < ends.size(); ++at) {
    const auto common = at < known.common_ends.size() ? known.common_ends[at].offset
                                                      : fork_of_partition(row, at).fork;
    count += static_cast<std::uint64_t>(std::max(ends[at], common) - common);
  }
  return count;
}

void takeover_task::state::watch(const mirror_tables& tables) {
  auto topics = rows_with(
      tables, [](const wire::mirror_topic& row) { return row.state == wire::mirror_state::own; });
  std::vector<std::string> names; // The names ascend, as the rows do.
  names.reserve(topics.size());
  for (const auto& topic : topics)
    names.push_back(topic.row.name);
  const auto is_gone = [&](const auto& each) {
    return !std::ranges::binary_search(names, each.first);
  };
  std::erase_if(excess, is_gone);
  std::erase_if(histories, is_gone);
  if (topics.empty())
    return;
  const auto catalog = source.catalog(names);
  std::vector<takeover_topic> listed;
  std::vector<const source_topic*> asked;
  for (auto& topic : topics) {
    const auto there = find_source_topic(catalog, topic.row);
    if (there) {
      asked.push_back(*there);
      listed.push_back(std::move(topic));
    } else if (there.error().cause == wire::mirror_cause::not_listed ||
               there.error().cause == wire::mirror_cause::recreated) {
      excess[topic.row.name] = 0;
    }
  }
  const auto ends = source_offsets_of(source, asked, source_position::watermark);
  std::vector<takeover_topic> to_fence;
  for (const auto& topic : listed)
    if (topic.row.order.fence && (topic.row.order.failover || topic.row.fenced))
      to_fence.push_back({.row = topic.row});
  fence_own(std::move(to_fence));
  const auto until_ns = target.steady_ns() + takeover_compare_ns;
  for (std::size_t i = 0; i < listed.size(); ++i)
    if (const auto& row = listed[i].row; ends[i]) // A cut-over has compared the logs itself.
      excess[row.name] = count_excess(tables, row, *asked[i], *ends[i],
                                      row.order.failover && target.steady_ns() < until_ns);
}

// Fences a source that has recovered after a failover, or whose fence is missing. A deposed leader
// of `__meta` may lift the fence of a later cut-over, because the source cannot reject its delayed
// request.
void takeover_task::state::fence_own(std::vector<takeover_topic> topics) {
  takeover_fences fences{source};
  std::erase_if(topics, [&](const takeover_topic& topic) {
    return fences.exists(topic.row.name).value_or(true);
  });
  wire::mirror_update changes{.link = link};
  for (auto& topic : topics)
    if (!std::exchange(topic.row.fenced, true)) {
      ++topic.row.revision;
      changes.rows.push_back(topic.row);
    }
  if (!changes.rows.empty()) {
    // A refused row may have the revision of another change, such as the start of a return.
    const auto response = target.update(changes);
    if (!response || !response->refused.empty())
      return;
  }
  confirm(topics);
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const auto& topic : topics)
    names.push_back(topic.row.name);
  if (!names.empty() && fences.create(names))
    note_fences(std::move(topics));
}

takeover_task::takeover_task(std::string link, source_cluster& source, target_cluster& target,
                             takeover_part part)
    : state_(std::make_unique<state>(std::move(link), source, target, part)) {}

takeover_task::~takeover_task() = default;

std::uint64_t takeover_task::step() {
  auto& the = *state_;
  const auto tables = the.target.tables();
  if (tables == nullptr)
    return the.target.steady_ns() + takeover_round_ns;
  const auto sealing = [&](bool failover) {
    return the.rows_with(*tables, [failover](const wire::mirror_topic& row) {
      return row.state == wire::mirror_state::sealing && row.order.failover == failover;
    });
  };
  const auto next_round = [&](bool has_advanced) {
    return the.target.steady_ns() + (has_advanced ? takeover_next_ns : takeover_round_ns);
  };

  if (the.part != takeover_part::with_source)
    if (auto topics = sealing(true); !topics.empty()) {
      the.confirm(topics);
      takeover_round round{the.link, the.source, the.target, *tables, the.imports};
      round.fail_over(topics);
      return next_round(round.has_advanced());
    }
  if (the.part == takeover_part::failovers)
    return next_round(false);
  if (auto topics = sealing(false); !topics.empty()) {
    // Producers are paused for these topics, so other topics are prepared only if these are stuck.
    const bool has_advanced = the.cut_over(*tables, std::move(topics));
    if (has_advanced || the.advanced_ns == 0)
      the.advanced_ns = the.target.steady_ns();
    else if (the.target.steady_ns() > the.advanced_ns + takeover_stuck_ns)
      the.preparation.step(*tables);
    return next_round(has_advanced);
  }
  the.advanced_ns = 0;

  the.memories.clear();
  if (the.preparation.step(*tables))
    return the.target.steady_ns() + takeover_preparation_ns;
  the.imports = {};
  if (the.target.steady_ns() >= the.watch_ns) {
    the.lift_stray_fences(*tables);
    the.watch(*tables);
    the.watch_ns = the.target.steady_ns() + takeover_watch_ns;
  }
  return next_round(false);
}

std::vector<wire::mirror_excess> takeover_task::excess() const {
  std::vector<wire::mirror_excess> all;
  all.reserve(state_->excess.size());
  for (const auto& [topic, offsets] : state_->excess)
    all.push_back({topic, offsets});
  return all;
}

std::vector<std::string> takeover_task::take_fenced() {
  const auto topics = std::exchange(state_->fenced, {});
  return {topics.begin(), topics.end()};
}

} // namespace lance::cluster::mirror
