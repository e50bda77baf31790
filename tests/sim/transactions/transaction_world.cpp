#include "tests/sim/transactions/transaction_world.hpp"

#include <algorithm>

#include "tests/sim/transactions/producer.hpp"
#include "tests/sim/transactions/stored_outcomes.hpp"

namespace lance::sim::transactions {

namespace {

class transaction_world {
 public:
  transaction_world(std::uint64_t seed, bool print) : world_(seed) {
    world_.events.print = print;
    world_.messages_per_fault = world_.random.pick({10U, 25U, 60U, 200U});
    world_.loses_data = world_.one_in(8);
    world_.checks_old = world_.loses_data || world_.one_in(2);
    world_.note("history: loses data, checks", world_.loses_data, world_.checks_old);
    const auto partitions = world_.random.between(1, 3);
    for (log_id each; each.value < partitions; ++each.value)
      partitions_.emplace_back(world_, each, coordinator_, ledger_).elect();
    for (auto& app : apps_) {
      app.timeout_ms = world_.random.pick({150, 500, timeout_max_ms});
      if (world_.one_in(2))
        coordinator_.age(app.id);
    }
    coordinator_.elect();
    offsets_.elect();
  }

  seed_report run() {
    run_with_faults();
    // The last 100 ms are for the messages and commits of one abort.
    run_for(timeout_max_ms + environment::election_max_ms + 1'000 + 100);
    if (world_.loses_data) {
      check_open();
      run_for(100);
    }
    require_no_reader_waits();
    for (std::size_t app = 0; app < apps_.size(); ++app)
      commit_without_faults(app);
    run_for(1'000);
    world_.require(coordinator_.open_transactions() == 0, "a row stays open",
                   coordinator_.open_transactions());
    ledger_.verify();
    if (is_intact() && world_.one_in(32))
      verify_stored_outcomes(world_, partitions_.front());
    world_.report.hash = world_.events.hash();
    world_.report.events = world_.events.events();
    return world_.report;
  }

 private:
  static constexpr std::int32_t timeout_max_ms = 1'500;
  static constexpr unsigned steps = 50;
  static constexpr std::uint64_t step_ms = 50;

  void run_with_faults() {
    const auto steps_per_fault = world_.random.pick({2U, 4U, 8U});
    const auto isolated_at = world_.random.below(steps);
    const auto new_cluster_at = isolated_at + world_.random.below(steps);
    for (unsigned step = 0; step < steps; ++step) {
      for (std::size_t app = 0; app < apps_.size(); ++app)
        if (newest_[app] == nullptr || (!newest_[app]->is_alive() && world_.one_in(3)))
          start(app);
      run_for(step_ms);
      if (world_.one_in(steps_per_fault))
        inject_fault();
      if (world_.checks_old && world_.one_in(8))
        check_open();
      if (world_.loses_data && step == isolated_at)
        coordinator_.isolate_replica();
      if (world_.loses_data && step == new_cluster_at)
        coordinator_.found_new_cluster();
    }
    world_.note("faults end");
    world_.has_faults = false;
    for (auto& each : producers_)
      each.kill();
  }

  void inject_fault() {
    const auto app = world_.random.below(apps_.size());
    switch (world_.random.below(8)) {
    case 0:
      return newest_[app]->kill();
    case 1:
      return start(app); // The previous instance continues as a zombie.
    case 2:
      return coordinator_.abort(apps_[app].id);
    case 3:
      return offsets_.elect();
    case 4:
    case 5:
      return coordinator_.elect();
    default:
      return partitions_[world_.random.below(partitions_.size())].elect();
    }
  }

  void start(std::size_t app) {
    newest_[app] = &producers_.emplace_back(world_, brokers{coordinator_, offsets_, partitions_},
                                            ledger_, apps_[app]);
    newest_[app]->start();
  }

  void check_open() {
    offsets_.check_open();
    for (auto& each : partitions_)
      each.check_open();
  }

  // Without faults, a commit is visible when it is acknowledged.
  void commit_without_faults(std::size_t app) {
    start(app);
    auto& instance = *newest_[app];
    const auto end_ns = world_.loop.now_ns() + s_in_ns;
    while (is_intact() && !instance.has_just_committed() && world_.loop.now_ns() < end_ns)
      run_for(1);
    world_.require(instance.has_just_committed(), "a new instance cannot commit", app);
    instance.kill();
    require_no_reader_waits();
  }

  void require_no_reader_waits() {
    world_.require(offsets_.is_stable(), "offsets stay pending", 0);
    for (std::size_t at = 0; at < partitions_.size(); ++at)
      world_.require(partitions_[at].is_read_to_end(), "a transaction hangs in a partition", at);
  }

  void run_for(std::uint64_t ms) {
    const auto end_ns = world_.loop.now_ns() + ms * ms_in_ns;
    world_.loop.after(ms * ms_in_ns, [] {});
    while (is_intact() && world_.loop.now_ns() < end_ns)
      world_.loop.step();
  }
  [[nodiscard]] bool is_intact() const noexcept { return world_.report.violation.empty(); }

  environment world_;
  ledger ledger_{world_};
  coordinator_log coordinator_{
      world_, [this](auto partition, const auto& marker, const auto& reply) {
        return partition ? partitions_[partition->value].write_marker(marker, reply)
                         : offsets_.settle(marker, reply);
      }};
  offsets_log offsets_{world_, coordinator_, ledger_};
  std::deque<partition_log> partitions_;
  std::array<application, 3> apps_{{{"copy-1", true}, {"copy-2", true}, {"sink", false}}};
  std::array<producer*, 3> newest_{};
  std::deque<producer> producers_;
};

} // namespace

seed_report run_history(std::uint64_t seed, bool print) {
  return transaction_world{seed, print}.run();
}

} // namespace lance::sim::transactions
