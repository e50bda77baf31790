#include "tests/sim/remote/node_process.hpp"

#include <algorithm>

#include "storage/format/layout.hpp"
#include "tests/sim/remote/site.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim::remote {

machine::machine(environment& world, node_id self)
    : id(self), index(world.machines++), disk(world.random.next()) {
  disk.later = [&world](std::uint64_t delay_ns, std::function<void()> deed) {
    world.loop.after(delay_ns, std::move(deed));
  };
  chosen.payload_bytes_max = 4 * KiB;
  chosen.segment_bytes = 16 * KiB;
  chosen.allocate_bytes = 16 * KiB;
  chosen.first_allocate_bytes = 4 * KiB;
  chosen.preallocate_bytes = 0;
  chosen.tail_cache_bytes = world.one_in(2) ? 0 : 32 * KiB;
  chosen.read_depth = 2;
  LANCE_CHECK(storage::validate(chosen).empty());
  LANCE_CHECK(disk.make_directories(storage::layout::join(data_directory, "segments")).has_value());
}

node_process::node_process(site& of, machine& on, sim_store& store)
    : site_(of), world_(of.world), machine_(on), timers_(world_.loop),
      courses_(world_, store, on.disk, of.id,
               [this](const auto& request) { check_change(site_, *this, request); }),
      cache_(on.disk, world_.loop.clock,
             storage::layout::join(data_directory, storage::piece_cache_name),
             world_.one_in(4) ? 8 * KiB : 1 * MiB, [this] { loads_.wake(); }),
      keeper_(courses_.loop(), courses_, *this, world_.state_ns),
      compacted_(courses_.loop(), courses_, on.disk, keeper_.watch(), 2 * world_.state_ns),
      segments_(
          courses_.loop(), courses_, on.disk, [this] { return permit(); },
          [this](const cluster::segment_outcome& outcome) {
            if (auto* const hosted = replica_of(outcome.log))
              hosted->take(outcome);
          }),
      loads_(courses_.loop(), courses_, cache_, [this](const auto& news) { take(news); }),
      lost_(courses_.loop(), courses_, on.disk) {}

// The disk is dead by now, so no destructor changes it.
node_process::~node_process() {
  machine_.disk.cancel_reads();
}

bool node_process::needs_restart() const {
  return machine_.disk.dead();
}

void node_process::end_turn() {
  for (bool again = true; again && !needs_restart();) {
    courses_.end_turn();
    again = false;
    for (const auto& [log, hosted] : replicas_)
      again = hosted->end_turn() || again;
  }
}

hosted_replica* node_process::replica_of(log_id log) const {
  const auto found = replicas_.find(log);
  return found != replicas_.end() && found->second->is_open() ? found->second.get() : nullptr;
}

std::optional<std::uint64_t> node_process::permit() {
  const auto& watch = keeper_.watch();
  return watch.may_write() ? std::optional{watch.history()} : std::nullopt;
}

bool node_process::may_claim() const {
  return !tables_.table.has_bucket() || world_.loop.now_ns() < unclaimed_ns_ + s_in_ns;
}

void node_process::take(const cluster::piece_news& news) {
  failures_.note(news, world_.loop.now_ns());
  has_reply_buffer_ = true;
  if (news.was_read)
    timers_.after(0, [this] { site_.read(); });
}

// -- __meta --------------------------------------------------------------------------------------

void node_process::catch_up_later() {
  timers_.after(world_.some_ns(0, world_.fault(8) ? 500 : 3), [this] { catch_up(); });
}

void node_process::catch_up() {
  if (!tables_.table.has_bucket())
    unclaimed_ns_ = world_.loop.now_ns();
  for (; applied_ < site_.entries.size(); ++applied_)
    tables_.accept(site_.entries[applied_]);
  leads_ = site_.meta_leader == &machine_ ? std::optional{site_.meta_term} : std::nullopt;
  keeper_.watch().set_facts(
      cluster::bucket_facts{site_.id, tables_.table.ownership(), false, leads_, 1});
  for (const auto& [log, hosted] : replicas_)
    if (tables_.places.find(log) == nullptr)
      hosted->abandon();
  for (const auto& [log, row] : tables_.places.logs())
    if (row.open_on(machine_.id))
      place(row);
}

void node_process::place(const cluster::log_placement& row) {
  if (const auto found = replicas_.find(row.log); found != replicas_.end())
    return found->second->set_placement(row);
  if (restores_)
    return;
  const auto& topic = *tables_.topics.find(row.topic);
  const auto directory = storage::layout::log_directory(data_directory, topic.name, 0);
  const bool was_lost = tables_.table.was_lost(row.log);
  if (was_lost && row.created == std::vector{machine_.id} &&
      cluster::awaits_restore(machine_.disk, directory, row.log)) {
    restores_ = true;
    const auto done = [this](bool restored) {
      timers_.after(restored ? 0 : s_in_ns, [this] {
        restores_ = false;
        catch_up();
      });
    };
    return lost_.add({wanted_log_of(topic, 0, row.log, row.start, tables_.table), data_directory,
                      directory, machine_.id, tables_.table.ownership().store,
                      std::make_shared<cluster::restore_claim>(), done, piece_bytes});
  }
  if (was_lost && !machine_.disk.dead())
    site_.log_restored();
  replicas_[row.log] = std::make_unique<hosted_replica>(*this, row, directory, was_lost);
  site_.replica_opened(machine_);
}

// A deposed leader answers until it catches up.
cluster::task<std::optional<cluster::captured_tables>> node_process::capture(log_id log,
                                                                             byte_offset from) {
  co_await courses_.loop().sleep(world_.some_ns(0, 1));
  if (!leads_)
    co_return std::nullopt;
  const bool is_meta = log == cluster::meta_state_log;
  cluster::captured_tables found{*leads_, is_meta ? tables_.position : site_.groups_position};
  if (found.position < from)
    co_return found;
  found.entries = is_meta ? tables_.topics.snapshot() : site_.state_of_groups();
  if (!is_meta)
    co_return found;
  std::ranges::move(tables_.places.snapshot(), std::back_inserter(found.entries));
  std::ranges::move(tables_.table.snapshot(), std::back_inserter(found.entries));
  const wire::remote_node node{true, world_.compacts};
  found.view = std::make_shared<cluster::bucket_view>(
      view_of(tables_.topics, tables_.places, tables_.table, node, &site_.reports));
  co_return found;
}

cluster::task<bool> node_process::commit(term in_term, cluster::encoded_entries entries) {
  co_await courses_.loop().sleep(world_.some_ns(0, world_.fault(8) ? 200 : 2));
  const bool committed = !machine_.disk.dead() && site_.commit(in_term, entries);
  if (committed)
    catch_up();
  co_return committed;
}

uuid node_process::new_store_id() {
  uuid made{};
  for (auto& each : made)
    each = static_cast<std::byte>(world_.random.between(1, 255));
  return made;
}

} // namespace lance::sim::remote
