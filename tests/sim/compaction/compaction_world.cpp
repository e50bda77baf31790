#include "tests/sim/compaction/compaction_world.hpp"

#include <algorithm>
#include <deque>

#include "tests/sim/compaction/producer.hpp"
#include "tests/sim/compaction/readers.hpp"

namespace lance::sim::compaction {

namespace {

// The time is longer than the longest pause between two attempts to copy a snapshot.
constexpr std::uint64_t recovery_ns_max = 120 * s_in_ns;

class history {
 public:
  history(std::uint64_t seed, bool print);
  [[nodiscard]] seed_report run();

 private:
  struct node {
    node(environment& world, node_id id) : host(world, id) {}
    machine host;
    std::unique_ptr<node_process> process;
    std::uint64_t isolated_until_ns = 0;
  };

  void choose_settings();
  void repeat(std::uint64_t least_ms, std::uint64_t most_ms, void (history::*what)());
  void run_for(std::uint64_t time_ns);
  [[nodiscard]] node& any_node() { return nodes_[world_.random.below(nodes_.size())]; }
  [[nodiscard]] node* any_leader();
  void start(node& one);
  void stop(node& one);
  void send(const cluster::message& what, std::vector<std::byte> beside);

  void produce();
  void consume() { read(consumer_, &any_node()); }
  void back_up() { read(backup_, any_leader()); }
  void read(auto& reader, node* from);
  void harm();
  void delete_old_records();
  void end_faults();
  [[nodiscard]] bool is_clean(node& one) const;

  environment world_;
  ledger ledger_{world_};
  producer producer_{world_};
  consumer consumer_{world_, ledger_};
  backup backup_{world_, ledger_};
  std::deque<node> nodes_;
  bool has_io_errors_ = false;
};

history::history(std::uint64_t seed, bool print) : world_(seed) {
  world_.told.print = print;
  world_.nodes = {node_id{1}, node_id{2}, node_id{3}};
  if (world_.one_in(3)) {
    world_.nodes.resize(1);
    world_.unshared = !world_.one_in(4);
  }
  choose_settings();
  has_io_errors_ = world_.one_in(5);
  for (const auto id : world_.nodes) {
    auto& one = nodes_.emplace_back(world_, id);
    if (has_io_errors_)
      one.host.disk.rates = {.write_failed = 2'000, .flush_failed = 3'000, .cold_failed = 3'000};
    world_.loop.after(world_.some_ns(0, id.value == 3 && world_.one_in(4) ? 2000 : 10),
                      [this, &one] { start(one); });
  }
  repeat(0, 160, &history::produce);
  repeat(10, 100, &history::consume);
  repeat(10, world_.one_in(4) ? 1000 : 200, &history::back_up);
  repeat(100, 900, &history::harm);
  if (world_.one_in(4))
    repeat(300, 1500, &history::delete_old_records);
}

void history::choose_settings() {
  auto& raft = world_.raft;
  raft.election_ns = 150 * ms_in_ns;
  raft.heartbeat_ns = 60 * ms_in_ns;
  raft.resend_ns = 100 * ms_in_ns;
  raft.idle_heartbeat_ns = 1 * s_in_ns;
  raft.append_bytes = world_.random.between(200, 1500); // A file travels in several pieces.
  auto& settings = world_.settings;
  settings.min_lag_ns = world_.one_in(4) ? world_.some_ns(50, 400) : 0;
  if (world_.one_in(3))
    settings.max_lag_ns = settings.min_lag_ns + world_.some_ns(200, 800);
  settings.delete_retention_ns = world_.one_in(8) ? 0 : world_.some_ns(150, 600);
  settings.segment_ns = world_.some_ns(200, 800);
  settings.segment_bytes = world_.random.between(1, 4) * KiB;
  settings.min_dirty_ratio = static_cast<double>(world_.random.below(7)) / 10;
}

seed_report history::run() {
  run_for(world_.some_ns(1500, 3500));
  end_faults();
  const auto deadline_ns = world_.loop.now_ns() + recovery_ns_max;
  while (!world_.broken.any()) {
    run_for(100 * ms_in_ns);
    const auto dirty =
        std::ranges::find_if_not(nodes_, [this](node& one) { return is_clean(one); });
    if (dirty == nodes_.end())
      break;
    world_.require(world_.loop.now_ns() < deadline_ns, "compaction does not finish on node",
                   dirty->host.id.value);
  }
  for (auto& one : nodes_) { // The compacted part must outlast a last loss of power.
    stop(one);
    start(one);
    one.process->end_turn();
    stop(one);
  }
  return {world_.told.hash(), world_.told.events(), world_.counts, world_.broken.first()};
}

void history::repeat(std::uint64_t least_ms, std::uint64_t most_ms, void (history::*what)()) {
  world_.loop.after(world_.some_ns(least_ms, most_ms), [=, this] {
    (this->*what)();
    repeat(least_ms, most_ms, what);
  });
}

void history::run_for(std::uint64_t time_ns) {
  const auto end_ns = world_.loop.now_ns() + time_ns;
  while (world_.loop.now_ns() < end_ns && !world_.broken.any() && world_.loop.step())
    for (auto& one : nodes_) {
      if (one.process)
        one.process->end_turn();
      if (!one.process || !one.process->needs_restart())
        continue;
      stop(one);
      const bool stays_away = nodes_.size() > 1 && world_.fault(3);
      world_.loop.after(world_.some_ns(1, stays_away ? 1300 : 100), [this, &one] { start(one); });
    }
}

history::node* history::any_leader() {
  const auto first = world_.random.below(nodes_.size());
  for (std::size_t at = 0; at < nodes_.size(); ++at)
    if (auto& one = nodes_[(first + at) % nodes_.size()]; one.process && one.process->leads())
      return &one;
  return nullptr;
}

// -- nodes and network ---------------------------------------------------------------------------

void history::start(node& one) {
  world_.told.note("starts: node", {one.host.id.value});
  if (world_.fault(10))
    one.host.disk.die_in(world_.random.below(60));
  one.process = std::make_unique<node_process>(
      world_, ledger_, one.host,
      [this](const auto& what, auto beside) { send(what, std::move(beside)); });
  for (auto& other : nodes_)
    if (!other.process)
      one.process->call([&](auto& replica, auto at) { replica.unlinked(at, other.host.id); });
    else if (&other != &one)
      other.process->call([&](auto& replica, auto at) { replica.linked(at, one.host.id); });
}

void history::stop(node& one) {
  const bool keeps_power = world_.fault(3);
  world_.told.note(keeps_power ? "is killed: node" : "loses power: node", {one.host.id.value});
  one.host.disk.die();
  one.process.reset();
  keeps_power ? one.host.disk.kill() : one.host.disk.crash();
  for (auto& other : nodes_)
    if (other.process)
      other.process->call([&](auto& replica, auto at) { replica.unlinked(at, one.host.id); });
}

void history::send(const cluster::message& what, std::vector<std::byte> beside) {
  auto& to = nodes_[what.to.value - 1];
  const auto isolated_ns =
      std::max(to.isolated_until_ns, nodes_[what.from.value - 1].isolated_until_ns);
  if (world_.loop.now_ns() < isolated_ns || world_.fault(60))
    return;
  if (std::holds_alternative<cluster::piece_reply>(what.body) && !beside.empty() &&
      world_.fault(12)) {
    beside[world_.random.below(beside.size())] ^= std::byte{1};
    world_.count(counted::corrupted_piece);
  }
  const auto deliver = [this, &to, what, beside = std::move(beside)] {
    world_.told.note("message: from, to, kind, term",
                     {what.from.value, what.to.value, what.body.index() + 1, what.in_term.value});
    if (to.process)
      to.process->receive(what, beside);
  };
  if (world_.fault(30)) // A duplicate arrives much later.
    world_.loop.after(world_.some_ns(1, 1000), deliver);
  world_.loop.after(world_.some_ns(1, world_.fault(30) ? 100 : 2), deliver);
}

// -- clients, operators and faults ---------------------------------------------------------------

void history::produce() {
  auto* const leader = any_leader();
  if (leader != nullptr && !world_.faults)
    producer_.end_transaction(*leader->process);
  else if (leader != nullptr)
    producer_.write(*leader->process);
}

void history::read(auto& reader, node* from) {
  auto* const replica = from != nullptr && from->process ? from->process->readable() : nullptr;
  if (replica == nullptr)
    return;
  replica_reads reads{world_, ledger_, *replica, from->host.disk};
  reader.read(reads);
}

void history::harm() {
  auto& one = any_node();
  if (!world_.faults || !one.process)
    return;
  const auto kind = world_.random.below(6);
  world_.told.note("fault: node, kind", {one.host.id.value, kind});
  switch (kind) {
  case 0:
    return one.host.disk.die_in(world_.random.below(20));
  case 1:
    one.isolated_until_ns = world_.loop.now_ns() + world_.some_ns(100, 1300);
    return;
  case 2:
    one.host.lacks_space = !one.host.lacks_space && world_.one_in(2);
    return;
  case 3:
    one.host.delays_passes = !one.host.delays_passes;
    return;
  default:
    if (auto* const leader = any_leader(); leader != nullptr)
      leader->process->call(
          [&](auto& replica, auto at) { (void)replica.transfer(at, one.host.id); });
  }
}

void history::delete_old_records() {
  auto* const leader = world_.faults ? any_leader() : nullptr;
  if (leader == nullptr)
    return;
  leader->process->call([this](cluster::replica& replica, auto at) {
    const auto& log = *replica.log();
    const auto& known = replica.core().log();
    const auto first = deleted_before(known, log).value;
    if (known.committed_end < known.terms.end() || first >= log.durable_records().value)
      return;
    if (world_.one_in(2))
      (void)replica.append_marker(
          at, record_number{world_.random.between(first + 1, log.durable_records().value)});
    else if (log.retained_count() > 0)
      ledger_.retain_from(
          storage::begin_place(log.retained_at(world_.random.below(log.retained_count()))));
  });
}

void history::end_faults() {
  world_.told.note("the faults end", {});
  world_.faults = false;
  world_.settings.max_lag_ns = world_.settings.min_lag_ns + 100 * ms_in_ns;
  for (auto& one : nodes_) {
    one.host.disk.rates = {};
    one.host.lacks_space = one.host.delays_passes = false;
    one.isolated_until_ns = 0;
  }
}

// After an I/O error a file without a use may stay until the next start.
bool history::is_clean(node& one) const {
  if (!one.process || !one.process->is_clean())
    return false;
  const auto stored = std::ranges::count_if(
      one.host.disk.files(), [](const auto& name) { return name.ends_with(".cmp"); });
  return has_io_errors_ ||
         stored == std::ssize(one.process->readable()->log()->compacted_or_empty().files);
}

} // namespace

seed_report run_history(std::uint64_t seed, bool print) {
  return history{seed, print}.run();
}

} // namespace lance::sim::compaction
