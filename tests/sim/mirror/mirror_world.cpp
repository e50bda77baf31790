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
#include "tests/sim/mirror/procedures.hpp"
#include "tests/sim/mirror/source_client.hpp"

namespace lance::sim::mirror {

namespace {

constexpr std::int64_t mirror_tick_ms = 20;
constexpr std::int64_t fetcher_sleep_ms = 160;
/// After the faults an operation may still run into its limit of a minute without progress.
constexpr std::int64_t mirror_settle_ms = 180'000;
constexpr std::int64_t never_ms = std::numeric_limits<std::int64_t>::max();

/// A task runs as if on a thread of its own: while it waits in a call, the others go on.
struct task_thread {
  task_thread(environment& world, model_source& there, model_cluster& home, std::size_t at,
              bool is_takeover)
      : node(at), source(world, there, is_alive), target(world, home, at, is_alive, is_takeover) {}

  [[nodiscard]] bool is_current() const noexcept { return is_alive && ends_ms == never_ms; }

  std::size_t node;
  bool is_alive = true;
  bool is_running = false;
  bool leads_meta = false;
  std::int64_t ends_ms = never_ms; ///< A replaced leader of `__meta` goes on until this time.
  source_client source;
  node_target target;
  std::function<void()> step;
};

template <class Task>
concept shows_status = requires(Task task) {
  task.refresh();
};

class mirror_history {
 public:
  mirror_history(environment& world, bool plays_procedures)
      : world_(world), source_(world), home_(world, source_),
        faults_ms_(world.random.between(10'000, 40'000) * (plays_procedures ? 3 : 1)) {
    if (plays_procedures)
      workload_ = std::make_unique<procedures>(world, source_, home_);
    else
      workload_ = std::make_unique<clients>(world, source_, home_);
    if (!world.is_upgraded() && world.random.coin())
      upgrade_ms_ = world.in_ms(0, faults_ms_);
    world.pause = [this] { pause(); };
  }

  void run() {
    run_until(world_.now_ms + static_cast<std::int64_t>(faults_ms_));
    world_.has_faults = false;
    world_.note("the faults end");
    const auto limit_ms = world_.now_ms + mirror_settle_ms;
    do
      run_until(world_.now_ms + 500);
    while (!workload_->has_moved() && world_.now_ms < limit_ms && !world_.is_broken());
    world_.require(workload_->has_moved(), "the migration does not end", 0);
    run_until(world_.now_ms + 10'000); // The last outage and the last transaction end.
    task_thread asker{world_, source_, home_, home_.meta_leader, false};
    if (!world_.is_broken())
      workload_->check_end(asker.source, asker.target);
  }

 private:
  task_thread& add_thread(std::size_t node, bool is_takeover = false) {
    return *threads_.emplace_back(
        std::make_shared<task_thread>(world_, source_, home_, node, is_takeover));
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

  // A thread wakes when its task is due, when its node has new tables, or for a refresh.
  template <class Task>
  void start_leader_task(task_status* status = nullptr) {
    auto& thread =
        add_thread(home_.meta_leader, std::is_same_v<Task, cluster::mirror::takeover_task>);
    thread.leads_meta = true;
    thread.step = [this, &thread, status, due_ns = std::uint64_t{0},
                   task = std::make_shared<Task>(link_name, thread.source, thread.target),
                   seen = std::shared_ptr<const cluster::mirror::mirror_tables>{}]() mutable {
      const auto& tables = home_.nodes[thread.node].tables;
      const bool refreshes =
          status != nullptr && thread.is_current() && std::exchange(status->needs_refresh, false);
      if (seen == tables && world_.now_ns() < due_ns && !refreshes)
        return;
      seen = tables;
      if constexpr (shows_status<Task>)
        if (refreshes)
          task->refresh();
      due_ns = task->step();
      if constexpr (shows_status<Task>)
        if (thread.is_current())
          task->describe(status->facts = {});
    };
  }

  void start_leader_tasks() {
    home_.catalog_status = home_.group_status = {};
    start_leader_task<cluster::mirror::catalog_task>(&home_.catalog_status);
    start_leader_task<cluster::mirror::group_task>(&home_.group_status);
    start_leader_task<cluster::mirror::takeover_task>();
    start_leader_task<cluster::mirror::return_task>();
    auto& thread = add_thread(home_.meta_leader);
    thread.leads_meta = true;
    thread.step = [this, &thread] {
      if (thread.is_current())
        workload_->run_commands(thread.source, thread.target);
    };
  }

  // The threads end with their link, and a new link of the same name gets others.
  void follow_link() {
    const auto* link = home_.table().find_link(link_name);
    const auto created_ms = link == nullptr ? 0 : link->created_ms;
    if (std::exchange(link_created_ms_, created_ms) == created_ms)
      return;
    for (const auto& each : threads_)
      each->is_alive = false;
    if (link == nullptr)
      return;
    for (std::size_t node = 0; node < model_cluster::node_count; ++node)
      if (home_.nodes[node].is_up)
        start_fetcher(node);
    start_leader_tasks();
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
    start_leader_tasks();
  }

  void kill(std::size_t node) {
    auto& killed = home_.nodes[node];
    killed.is_up = false;
    killed.changes_ms = world_.in_ms(100, 8'000);
    killed.fetched.clear();
    killed.forwarded.clear();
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
    if (world_.one_in(400))
      home_.catalog_status.needs_refresh = true;
  }

  void tick() {
    source_.tick(home_.row() == nullptr || !home_.row()->is_forked());
    harm();
    home_.tick();
    workload_->tick();
    follow_link();
    if (!world_.is_upgraded() && world_.now_ms >= upgrade_ms_)
      home_.finish_upgrade();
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

  environment& world_;
  model_source source_;
  model_cluster home_;
  std::uint64_t faults_ms_;
  std::unique_ptr<workload> workload_;
  std::vector<std::shared_ptr<task_thread>> threads_;
  std::int64_t upgrade_ms_ = never_ms;
  std::int64_t link_created_ms_ = 0;
  int stalls_ = 0;
  bool seals_ = false;
};

} // namespace

seed_report run_history(std::uint64_t seed, bool print) {
  environment world{seed};
  world.events.print = print;
  world.calmness = world.random.pick<std::uint64_t>({1, 1, 3, 10});
  if (world.one_in(3))
    world.formats = runtime::migration_level - 1;
  const bool plays_procedures = seed % 3 == 0;
  if (!plays_procedures)
    world.at_source = world.random.pick<hazard>(
        {hazard::none, hazard::none, hazard::none, hazard::compaction, hazard::compaction,
         hazard::retention, hazard::truncation, hazard::recreation, hazard::crowd});
  world.note("calmness, hazard, format level", world.calmness, world.at_source, world.formats);
  using producers = storage::producer_table;
  producers::set_bytes_max(world.at_source == hazard::crowd
                               ? producers::copied_rows_kept * producers::row_bytes
                               : std::numeric_limits<std::uint64_t>::max());
  mirror_history{world, plays_procedures}.run();
  world.report.hash = world.events.hash();
  world.report.events = world.events.events();
  return world.report;
}

} // namespace lance::sim::mirror
