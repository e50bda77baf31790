#include "actors/mirror/link_work.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "actors/mirror/offset_anchors.hpp"
#include "cluster/mirror/catalog_task.hpp"
#include "cluster/mirror/group_task.hpp"
#include "cluster/mirror/return_task.hpp"
#include "runtime/log.hpp"

namespace lance::actors::mirror {

namespace {

void log_fetch_event(const std::string& link, const cluster::mirror::fetch_event& event) {
  if (event.error.is_set())
    return runtime::log(runtime::log_level::error, "mirror_topic_stopped",
                        {{"link", link},
                         {"topic", event.topic},
                         {"cause", wire::to_text(event.error.cause)},
                         {"detail", event.error.detail}});
  runtime::log(runtime::log_level::warning, "mirror_gap_stored",
               {{"link", link},
                {"topic", event.topic},
                {"partition", event.gap.partition},
                {"from", event.gap.from},
                {"to", event.gap.to}});
}

// Shows the fetcher's progress to ListOffsets, the metrics and the thread that reports.
void publish_progress(link_shared& link, std::vector<cluster::mirror::fetched_log> logs,
                      const cluster::mirror::fetch_totals& before,
                      const cluster::mirror::fetch_totals& now) {
  std::map<log_id, mirror_board::log_progress> progress;
  std::optional<std::uint64_t> oldest_ns;
  std::uint64_t lag = 0;
  for (const auto& each : logs) {
    progress.emplace_hint(progress.end(), each.log,
                          mirror_board::log_progress{each.is_fetching, each.complete_ns});
    const auto since_ns = each.complete_ns != 0 ? each.complete_ns : each.led_ns;
    oldest_ns = std::min(oldest_ns.value_or(since_ns), since_ns);
    if (each.progress.end >= 0 && each.progress.source_end > each.progress.end)
      lag += static_cast<std::uint64_t>(each.progress.source_end - each.progress.end);
  }
  link.board->set_progress(link.name, std::move(progress));
  link.metrics.change(link.name, [&](mirror_figures& figures) {
    figures.oldest_ns = oldest_ns;
    figures.lag_records = lag;
    figures.copied_bytes += now.bytes - before.bytes;
    figures.retries += now.retries - before.retries;
    figures.gap_records += now.gap_offsets - before.gap_offsets;
  });
  const std::lock_guard lock{link.guard};
  link.results.logs = std::move(logs);
}

// Copies users, tokens and quotas every 30 s, beside the catalog's ACLs.
class link_users {
 public:
  void refresh() noexcept { due_ns_ = 0; }

  void step(link_thread& thread, const wire::mirror_link& link) {
    auto& target = thread.target();
    // Users stop following the source at the last fork, so each step copies them during a cut-over.
    const auto tables = target.tables();
    const bool cuts_over = std::ranges::any_of(tables->table.topics(), [&](const auto& each) {
      return each.second->link == link.name && each.second->step == wire::mirror_step::quieting;
    });
    if (link.revision == revision_ && target.steady_ns() < due_ns_ && !cuts_over)
      return;
    revision_ = link.revision;
    const auto began_ms = target.wall_ms();
    copied_ = copy_users(link, thread.means(), target, target.admin());
    if (copied_)
      copied_ms_ = began_ms;
    due_ns_ = target.steady_ns() + (copied_ ? 30 : 5) * s_in_ns;
  }

  void describe(wire::mirror_link_facts& facts) const {
    facts.access_ms = std::min(facts.access_ms, copied_ms_);
    if (copied_)
      facts.notes.insert(facts.notes.end(), copied_->begin(), copied_->end());
    else
      facts.notes.insert(facts.notes.begin(), {.subject = "users", .error = copied_.error()});
  }

 private:
  std::uint64_t revision_ = 0;
  std::uint64_t due_ns_ = 0;
  std::int64_t copied_ms_ = 0;
  cluster::mirror::call_result<std::vector<wire::mirror_note>> copied_;
};

} // namespace

void fetch_for_link(link_thread& thread, link_shared& link) {
  // `max_wait_ms` of Fetch. An idle copy is up to twice as old, and ListOffsets waits that long.
  constexpr std::uint32_t source_wait_ms = 250;
  constexpr std::uint64_t publish_ns = 20 * ms_in_ns;
  auto& target = thread.target();
  cluster::mirror::fetcher task{link.name,
                                thread.source(),
                                target,
                                {.wait_ms = source_wait_ms, .bytes = link.means.fetch_bytes}};
  cluster::mirror::fetch_totals shown;
  std::uint64_t shown_ns = 0;
  bool is_shown = false;
  while (!thread.is_stopped()) {
    task.step(is_shown ? 200 * ms_in_ns : publish_ns);
    for (const auto& event : task.take_events())
      log_fetch_event(link.name, event);
    is_shown = target.steady_ns() - shown_ns >= publish_ns;
    if (!is_shown || thread.is_stopped())
      continue;
    publish_progress(link, task.logs(), shown, task.totals());
    shown = task.totals();
    shown_ns = target.steady_ns();
  }
  publish_progress(link, {}, shown, task.totals());
  if (!link.keeps_forwarder.load())
    link.forwarder->stop();
}

void copy_catalog_for_link(link_thread& thread, link_shared& link) {
  cluster::mirror::catalog_task task{link.name, thread.source(), thread.target()};
  link_users users;
  anchor_task anchors;
  while (!thread.is_stopped()) {
    if (link.refresh.exchange(false)) {
      task.refresh();
      users.refresh();
    }
    const auto next_ns = task.step();
    wire::mirror_link_facts facts;
    task.describe(facts);
    const auto tables = thread.target().tables();
    const auto* row = tables->table.find_link(link.name);
    if (row != nullptr && !facts.error.is_set())
      anchors.step(*row, thread.means(), thread.target());
    if (row != nullptr && row->users) {
      users.step(thread, *row);
      users.describe(facts);
    }
    if (!thread.is_stopped()) {
      const std::lock_guard lock{link.guard};
      link.results.catalog = std::move(facts);
    }
    thread.rest_until(next_ns);
  }
}

void copy_groups_for_link(link_thread& thread, link_shared& link) {
  cluster::mirror::group_task task{link.name, thread.source(), thread.target()};
  while (!thread.is_stopped()) {
    if (link.refresh_groups.exchange(false))
      task.refresh();
    const auto next_ns = task.step();
    wire::mirror_link_facts facts;
    task.describe(facts);
    auto list = task.list();
    if (!thread.is_stopped()) {
      const std::lock_guard lock{link.guard};
      link.results.groups = std::move(facts);
      link.results.group_list = std::move(list);
    }
    thread.rest_until(next_ns);
  }
}

void take_over_for_link(link_thread& thread, link_shared& link,
                        cluster::mirror::takeover_part part) {
  cluster::mirror::takeover_task task{link.name, thread.source(), thread.target(), part};
  while (!thread.is_stopped()) {
    const auto next_ns = task.step();
    for (const auto& topic : task.take_fenced())
      runtime::log(runtime::log_level::info, "mirror_fence_created",
                   {{"link", link.name}, {"topic", topic}});
    if (part != cluster::mirror::takeover_part::failovers) {
      const std::lock_guard lock{link.guard};
      link.results.excess = task.excess();
    }
    thread.rest_until(next_ns);
  }
}

void return_for_link(link_thread& thread, link_shared& link) {
  cluster::mirror::return_task task{link.name, thread.source(), thread.target()};
  while (!thread.is_stopped())
    thread.rest_until(task.step());
}

} // namespace lance::actors::mirror
