// The reporter sends the state of a link on this node to the leader of `__meta`. The work has its
// own thread, because a cut-over waits for the reports while the fetcher may wait for the source.
#include <algorithm>
#include <map>
#include <utility>

#include "actors/mirror/link_work.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"

namespace lance::actors::mirror {

namespace {

bool blames_source(wire::mirror_cause cause) noexcept {
  using wire::mirror_cause;
  return cause != mirror_cause::none && cause != mirror_cause::local_failure &&
         cause != mirror_cause::disk_full;
}

wire::mirror_link_facts link_facts_of(const link_results& results) {
  auto facts = results.groups;
  if (results.catalog.error.is_set())
    facts.error = results.catalog.error;
  if (facts.error.is_set()) // Notes about groups would only repeat the link's error.
    std::erase_if(facts.notes, [&](const wire::mirror_note& each) {
      return each.subject == "groups" && each.error.cause == facts.error.cause;
    });
  facts.topics_ms = results.catalog.topics_ms;
  facts.access_ms = results.catalog.access_ms;
  facts.notes.insert(facts.notes.begin(), results.catalog.notes.begin(),
                     results.catalog.notes.end());
  std::ranges::stable_partition(facts.notes, [](const wire::mirror_note& each) {
    return each.blocks || each.error.is_set();
  });
  facts.notes.resize(std::min(facts.notes.size(), wire::mirror_link_notes_max));
  return facts;
}

class link_reporter {
 public:
  link_reporter(link_thread& thread, link_shared& link) : thread_(thread), link_(link) {}

  /// Returns false if the next report is needed soon.
  bool report() {
    link_results results;
    {
      const std::lock_guard lock{link_.guard};
      results = link_.results;
    }
    wire::mirror_report made{.link = link_.name, .node = link_.means.node};
    mirror_figures counted;
    const bool is_final = add_topics(results, made, counted);
    made.refused_names = link_.board->take_refused_names(link_.name);
    counted.leads_meta = link_.means.view->duties()->leads_meta;
    if (counted.leads_meta) {
      made.facts.push_back(link_facts_of(results));
      made.excess = results.excess;
    }
    const auto forwarded = link_.forwarder->take_outcomes();
    if (thread_.target().tables()->formats >= runtime::migration_level) {
      if (is_first_) // An empty addition says that earlier ranges of this node may be lost.
        made.additions.emplace_back();
      for (const auto& each : forwarded)
        made.additions.push_back({.forwarding = {each}});
      if (counted.leads_meta)
        made.additions.emplace_back().groups.push_back(std::move(results.group_list));
    }
    show(counted, made);
    log_source(results, counted.leads_meta);
    if (thread_.target().report(made)) {
      is_first_ = is_first_ && made.additions.empty();
      return is_final;
    }
    link_.forwarder->put_back(forwarded);
    for (const auto& name : made.refused_names)
      link_.board->note_refused_name(link_.name, name);
    return false;
  }

 private:
  // Returns false if a topic is omitted because its forwarded batches are still in flight. The
  // actor applies new tables to the forwarder before it publishes them, so no further batch is
  // accepted.
  bool add_topics(const link_results& results, wire::mirror_report& to, mirror_figures& counted) {
    std::map<std::string_view, std::vector<wire::mirror_progress>> progress;
    for (const auto& each : results.logs)
      progress[each.topic].push_back(each.progress);
    const auto tables = thread_.target().tables();
    bool is_final = true;
    for (const auto& [name, row] : tables->table.topics()) {
      if (row->link != link_.name || row->deleted)
        continue;
      ++counted.topics[static_cast<std::size_t>(row->state)];
      if (!row->forwards() && !link_.forwarder->is_idle(name)) {
        is_final = false;
        continue;
      }
      to.topics.push_back(
          {name, row->revision, link_.board->jumped(name), std::move(progress[name])});
      counted.jumped_records += to.topics.back().jumped;
    }
    return is_final;
  }

  void show(const mirror_figures& counted, const wire::mirror_report& made) {
    const auto forwarded = link_.forwarder->forwarded_bytes();
    const auto failures = link_.forwarder->failures();
    link_.metrics.change(link_.name, [&](mirror_figures& figures) {
      figures.forwarded_bytes += forwarded - std::exchange(forwarded_bytes_, forwarded);
      figures.retries += failures - std::exchange(forward_failures_, failures);
      figures.jumped_records = std::max(figures.jumped_records, counted.jumped_records);
      figures.leads_meta = counted.leads_meta;
      figures.topics = counted.topics;
      figures.beyond_fork_records = 0;
      for (const auto& each : made.excess)
        figures.beyond_fork_records += each.beyond_fork;
    });
  }

  // Logs one line when the source begins to fail, and one when it has recovered.
  void log_source(const link_results& results, bool leads_meta) {
    const wire::mirror_error* error = nullptr;
    if (leads_meta && blames_source(results.catalog.error.cause))
      error = &results.catalog.error;
    for (const auto& each : results.logs)
      if (error == nullptr && blames_source(each.progress.error.cause))
        error = &each.progress.error;
    if (error != nullptr && !source_fails_)
      runtime::log(runtime::log_level::warning, "mirror_source_failed",
                   {{"link", link_.name},
                    {"cause", wire::to_text(error->cause)},
                    {"detail", error->detail}});
    if (error == nullptr && source_fails_)
      runtime::log(runtime::log_level::info, "mirror_source_recovered", {{"link", link_.name}});
    source_fails_ = error != nullptr;
  }

  link_thread& thread_;
  link_shared& link_;
  std::uint64_t forwarded_bytes_ = 0;
  std::uint64_t forward_failures_ = 0;
  bool is_first_ = true;
  bool source_fails_ = false;
};

} // namespace

void report_for_link(link_thread& thread, link_shared& link) {
  link_reporter reporter{thread, link};
  while (!thread.is_stopped()) {
    const auto rest_ns = reporter.report() ? s_in_ns : 100 * ms_in_ns;
    thread.rest_until(thread.target().steady_ns() + rest_ns);
  }
}

} // namespace lance::actors::mirror
