#include "tests/sim/mirror/mirror_world.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <memory>
#include <utility>

#include "cluster/mirror/catalog_task.hpp"
#include "cluster/mirror/group_task.hpp"
#include "cluster/mirror/return_task.hpp"
#include "cluster/mirror/takeover_task.hpp"
#include "tests/sim/mirror/clients.hpp"
#include "tests/sim/mirror/node_target.hpp"
#include "tests/sim/mirror/source_client.hpp"

namespace lance::sim::mirror {

namespace {

constexpr std::int64_t mirror_tick_ms = 20;
constexpr std::int64_t fetcher_sleep_ms = 160;
/// After the faults an operation may still run into its limit of a minute without progress.
constexpr std::int64_t mirror_settle_ms = 180'000;
constexpr std::int64_t never_ms = std::numeric_limits<std::int64_t>::max();

/// A task runs as if on a thread of its own: while it waits in a call, the others go on.
struct course_thread {
  course_thread(environment& world, model_source& there, model_cluster& home, std::size_t at,
                bool is_takeover)
      : node(at), source(world, there, is_alive), target(world, home, at, is_alive, is_takeover) {}

  std::size_t node;
  bool is_alive = true;
  bool is_running = false;
  bool leads_meta = false;
  std::int64_t ends_ms = never_ms; ///< A replaced leader of `__meta` goes on until this time.
  source_client source;
  node_target target;
  std::function<void()> step;
};

class mirror_history {
 public:
  explicit mirror_history(environment& world)
      : world_(world), source_(world), home_(world, source_), clients_(world, source_, home_) {
    world.pause = [this] { pause(); };
    for (std::size_t node = 0; node < model_cluster::node_count; ++node)
      start_fetcher(node);
    start_leader_courses();
  }

  void run() {
    run_until(world_.in_ms(10'000, 40'000));
    world_.has_faults = false;
    world_.note("the faults end");
    const auto limit_ms = world_.now_ms + mirror_settle_ms;
    do
      run_until(world_.now_ms + 500);
    while (!clients_.has_moved() && world_.now_ms < limit_ms && !world_.is_broken());
    world_.require(clients_.has_moved(), "the topic does not become own", 0);
    if (world_.is_broken())
      return;
    clients_.check_ledger();
    if (clients_.differs_by_failover())
      check_missing();
  }

 private:
  course_thread& add_thread(std::size_t node, bool is_takeover = false) {
    return *threads_.emplace_back(
        std::make_shared<course_thread>(world_, source_, home_, node, is_takeover));
  }

  // A fetcher without work sleeps, and so notices new tables and leaderships late.
  void start_fetcher(std::size_t node) {
    auto& thread = add_thread(node);
    thread.step = [this, &thread, due_ms = std::int64_t{0},
                   task = std::make_shared<cluster::mirror::fetcher>(
                       link_name, thread.source, thread.target,
                       cluster::mirror::source_fetch_limits{})]() mutable {
      if (world_.now_ms < due_ms && !thread.target.has_appends() &&
          (home_.nodes[thread.node].fetched.empty() || thread.source.awaits_records()))
        return;
      task->step(0);
      due_ms = world_.now_ms + fetcher_sleep_ms;
      if (thread.is_alive)
        home_.nodes[thread.node].fetched = task->logs();
    };
  }

  // A thread wakes when its task is due, or when its node has new tables.
  template <class Course>
  std::shared_ptr<Course> start_leader_course(bool is_takeover = false) {
    auto& thread = add_thread(home_.meta_leader, is_takeover);
    auto task = std::make_shared<Course>(link_name, thread.source, thread.target);
    thread.leads_meta = true;
    thread.step = [this, &thread, task, due_ns = std::uint64_t{0},
                   seen = std::shared_ptr<const cluster::mirror::mirror_tables>{}]() mutable {
      const auto& tables = home_.nodes[thread.node].tables;
      if (seen == tables && world_.now_ns() < due_ns)
        return;
      seen = tables;
      due_ns = task->step();
    };
    return task;
  }

  void start_leader_courses() {
    catalog_ = start_leader_course<cluster::mirror::catalog_task>();
    start_leader_course<cluster::mirror::group_task>();
    start_leader_course<cluster::mirror::takeover_task>(true);
    start_leader_course<cluster::mirror::return_task>();
  }

  [[nodiscard]] std::size_t running_node() {
    for (;;)
      if (const auto node = world_.random.below(model_cluster::node_count); home_.nodes[node].is_up)
        return node;
  }

  void elect_meta() {
    for (const auto& each : threads_)
      if (each->leads_meta)
        each->ends_ms = std::min(each->ends_ms, world_.in_ms(0, 1'500));
    home_.elect_meta(running_node());
    start_leader_courses();
  }

  void kill(std::size_t node) {
    auto& killed = home_.nodes[node];
    killed.is_up = false;
    killed.changes_ms = world_.in_ms(100, 8'000);
    killed.fetched.clear();
    world_.note("killed: node", node);
    for (const auto& each : threads_)
      each->is_alive = each->is_alive && each->node != node;
    if (home_.meta_leader == node)
      elect_meta();
  }

  // Returns true once when a step begins or ends in which the logs are sealed. The nodes have not
  // applied that row yet.
  [[nodiscard]] bool sealing_changes() {
    const auto step = home_.row() == nullptr ? wire::mirror_step::none : home_.row()->step;
    const bool seals = step == wire::mirror_step::stopping || step == wire::mirror_step::holding;
    return std::exchange(seals_, seals) != seals;
  }

  void harm() {
    // Old tables and new leaders are most dangerous around a seal, so both are more frequent there.
    const bool is_critical = sealing_changes();
    for (std::size_t at = 0; at < model_cluster::node_count; ++at) {
      auto& node = home_.nodes[at];
      if (!node.is_up && world_.now_ms >= node.changes_ms) {
        node.is_up = true;
        node.frozen_until_ms = 0;
        node.tables = home_.tables(); // A node stores no batch before its tables have been current.
        world_.note("started: node", at);
        start_fetcher(at);
      } else if (world_.fault(1'500) && std::ranges::all_of(home_.nodes, &model_node::is_up)) {
        kill(at);
      } else if (world_.fault(is_critical ? 4 : 500)) {
        node.frozen_until_ms = world_.in_ms(100, 6'000);
        world_.note("tables frozen: node, until", at, node.frozen_until_ms);
      }
    }
    // Leaders change more often while an operation runs, so that each of its steps meets that.
    const bool operates = home_.row() != nullptr && home_.row()->step != wire::mirror_step::none;
    if (world_.fault(operates ? 150 : 800))
      elect_meta();
    const std::uint64_t term_ticks = operates ? 100 : 300;
    for (auto& [id, log] : home_.logs)
      if (home_.nodes[log.leader].is_up ? world_.fault(is_critical ? 2 : term_ticks)
                                        : world_.one_in(10))
        log.elect(running_node());
    if (world_.one_in(200))
      catalog_->refresh();
  }

  void tick() {
    source_.tick(home_.row() == nullptr || !home_.row()->is_forked());
    harm();
    home_.tick();
    clients_.tick();
  }

  void run_until(std::int64_t end_ms) {
    while (world_.now_ms < end_ms && !world_.is_broken()) {
      world_.now_ms += mirror_tick_ms;
      tick();
      std::erase_if(threads_, [this](const auto& each) {
        return !each->is_running && (!each->is_alive || world_.now_ms >= each->ends_ms);
      });
      for (const auto& each : std::vector{threads_}) {
        if (each->is_running || !each->is_alive || world_.now_ms >= each->ends_ms)
          continue;
        each->is_running = true;
        each->step();
        each->is_running = false;
      }
    }
  }

  void pause() {
    world_.now_ms += world_.one_in(3) ? 1 : 0;
    if (world_.fault(40))
      tick();
    if (stalls_ < 2 && world_.fault(1'500)) {
      ++stalls_;
      world_.note("a thread stalls");
      run_until(world_.in_ms(100, 2'500));
      --stalls_;
    }
  }

  // Returns the ids of the batches that `lnc mirror missing` prints.
  std::set<std::uint64_t> print_missing(std::uint32_t partition) {
    course_thread asker{world_, source_, home_, home_.meta_leader, false};
    wire::ask_mirror_request asked{wire::mirror_question::missing,
                                   *home_.table().find_link(link_name), main_topic, partition};
    std::set<std::uint64_t> ids;
    for (int pages = 0; pages < 10'000; ++pages) {
      const auto page = cluster::mirror::find_missing(asked, asker.source, asker.target);
      world_.require(page.has_value(), page ? "" : "missing fails: " + page.error().detail, pages);
      if (!page)
        break;
      for (byte_view left{page->batches}; !left.empty();) {
        const auto size = static_cast<std::size_t>(head_of(left).length) + 12;
        ids.insert(id_of(left.first(size)));
        left = left.subspan(size);
      }
      if (page->next >= page->end || page->next == asked.from)
        break;
      asked.from = page->next;
    }
    return ids;
  }

  void check_missing() {
    run_until(world_.now_ms + 10'000); // The last outage and the last transaction end.
    for (std::uint32_t partition = 0; partition < partition_count; ++partition) {
      const auto& log = *home_.log_of(partition);
      std::set<std::uint64_t> here;
      for (const auto& each : log.batches())
        if (!log.is_aborted(each))
          here.insert(each.id);
      const auto printed = print_missing(partition);
      for (const auto& each : log.original().batches) {
        const bool is_missing = each.outcome == storage::batch_outcome::committed &&
                                each.end() <= log.original().stable() && !here.contains(each.id);
        world_.require(each.id == 0 || printed.contains(each.id) == is_missing,
                       "missing does not print exactly the batches that are absent", each.id);
      }
    }
  }

  environment& world_;
  model_source source_;
  model_cluster home_;
  clients clients_;
  std::vector<std::shared_ptr<course_thread>> threads_;
  std::shared_ptr<cluster::mirror::catalog_task>
      catalog_; // The task is that of the present leader.
  int stalls_ = 0;
  bool seals_ = false;
};

} // namespace

seed_report run_history(std::uint64_t seed, bool print) {
  environment world{seed};
  world.events.print = print;
  world.calmness = world.random.pick<std::uint64_t>({1, 1, 3, 10});
  world.at_source = world.random.pick<hazard>(
      {hazard::none, hazard::none, hazard::none, hazard::compaction, hazard::compaction,
       hazard::retention, hazard::truncation, hazard::recreation, hazard::crowd});
  world.note("calmness, hazard", world.calmness, world.at_source);
  using producers = storage::producer_table;
  producers::set_bytes_max(world.at_source == hazard::crowd
                               ? producers::copied_rows_kept * producers::row_bytes
                               : std::numeric_limits<std::uint64_t>::max());
  mirror_history{world}.run();
  world.report.hash = world.events.hash();
  world.report.events = world.events.events();
  return world.report;
}

} // namespace lance::sim::mirror
