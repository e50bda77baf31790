#include "actors/mirror/link_runner.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace lance::actors::mirror {

namespace {

bool have_all_ended(const std::vector<std::unique_ptr<link_thread>>& threads) noexcept {
  return std::ranges::all_of(threads, [](const auto& each) { return each->has_ended(); });
}

} // namespace

link_runner::link_runner(wire::mirror_link link, const link_means& means,
                         std::shared_ptr<mirror_board> board, mirror_metrics& metrics)
    : link_(std::move(link)), shared_{link_.name, means, std::move(board), metrics} {}

link_runner::~link_runner() {
  stop();
  if (shared_.forwarder != nullptr)
    shared_.forwarder->stop();
}

void link_runner::run(bool leads_meta) {
  if (is_stopped_)
    return;
  if (of_node_.empty())
    start_for_node();
  if (!leads_meta)
    for (const auto& each : of_leader_)
      each->stop();
  if (have_all_ended(of_leader_))
    of_leader_.clear();
  if (leads_meta && of_leader_.empty())
    start_for_leader();
}

void link_runner::start_for_node() {
  auto fetcher = std::make_unique<link_thread>(link_, shared_.means);
  auto reporter = std::make_unique<link_thread>(link_, shared_.means);
  forwarding_ = std::make_unique<link_thread>(link_, shared_.means);
  shared_.forwarder =
      std::make_shared<source_forwarder>(make_kafka_source(link_, forwarding_->means()));
  fetcher->start([this](link_thread& thread) { fetch_for_link(thread, shared_); });
  of_node_.push_back(std::move(fetcher));
  reporter->start([this](link_thread& thread) { report_for_link(thread, shared_); });
  of_node_.push_back(std::move(reporter));
  shared_.board->set_forwarder(link_.name, shared_.forwarder);
}

void link_runner::start_for_leader() {
  using cluster::mirror::takeover_part;
  {
    const std::lock_guard lock{shared_.guard};
    shared_.results = {.logs = std::move(shared_.results.logs)};
  }
  const auto start = [this](auto work, auto... more) {
    auto made = std::make_unique<link_thread>(link_, shared_.means);
    made->start([this, work, more...](link_thread& thread) { work(thread, shared_, more...); });
    of_leader_.push_back(std::move(made));
  };
  start(&take_over_for_link, takeover_part::failovers);
  start(&take_over_for_link, takeover_part::with_source);
  start(&copy_catalog_for_link);
  start(&copy_groups_for_link);
  start(&return_for_link);
}

void link_runner::set_forwarded(const cluster::mirror::mirror_tables& tables, bool tables_current) {
  if (shared_.forwarder == nullptr)
    return;
  std::set<std::string, std::less<>> topics;
  if (tables_current && !is_stopped_)
    for (const auto& [name, row] : tables.table.topics())
      if (row->link == link_.name && row->forwards())
        topics.insert(name);
  shared_.forwarder->set_topics(std::move(topics), tables_current && !is_stopped_);
}

void link_runner::nudge() noexcept {
  for (const auto* threads : {&of_node_, &of_leader_})
    for (const auto& each : *threads)
      each->nudge();
}

void link_runner::refresh() noexcept {
  shared_.refresh.store(true);
  shared_.refresh_groups.store(true);
  nudge();
}

void link_runner::stop() {
  if (std::exchange(is_stopped_, true))
    return;
  // The reporter stops first. A stopped forwarder abandons its batches in flight, and the reporter
  // would then report them as completed at the source.
  stop_threads();
  if (forwarding_ != nullptr)
    forwarding_->stop();
  shared_.board->set_forwarder(link_.name, nullptr);
}

void link_runner::drain() {
  shared_.keeps_forwarder.store(!is_stopped_);
  stop_threads();
}

void link_runner::stop_threads() noexcept {
  for (auto each = of_node_.rbegin(); each != of_node_.rend(); ++each)
    (*each)->stop();
  for (const auto& each : of_leader_)
    each->stop();
}

bool link_runner::serves(const wire::mirror_link& link) const noexcept {
  return link.from == link_.from && link.credentials == link_.credentials &&
         link.source_cluster == link_.source_cluster && link.created_ms == link_.created_ms;
}

bool link_runner::has_ended() const noexcept {
  return have_all_ended(of_node_) && have_all_ended(of_leader_);
}

} // namespace lance::actors::mirror
