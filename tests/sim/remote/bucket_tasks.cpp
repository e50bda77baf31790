#include "tests/sim/remote/bucket_tasks.hpp"

#include <algorithm>

#include "storage/format/layout.hpp"
#include "tests/sim/remote/site.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim::remote {

bucket_tasks::bucket_tasks(site& of, sim_broker& on, sim_store& store)
    : has_wrong_prefix(&store != &of.store), site_(of), world_(of.world), machine_(on), timers_(on),
      tables_(on.running->tables),
      tasks_(world_, store, on.disk, of.id,
             [this](const auto& request) { check_change(site_, *this, request); }),
      manager_(tasks_.loop(), tasks_, *this, world_.state_ns),
      compacted_(tasks_.loop(), tasks_, on.disk, manager_.watch(), 2 * world_.state_ns),
      segments_({.scheduler = tasks_.loop(),
                 .store = tasks_,
                 .post = [this](std::function<void()> step) { timers_.after(0, std::move(step)); },
                 .permit = [this] { return permit(); },
                 .files = on.disk,
                 .status = status_,
                 .data_directory = data_directory,
                 .cache_bytes = world_.one_in(4) ? 8 * KiB : 1 * MiB,
                 .compacted = &compacted_}),
      lost_(tasks_.loop(), tasks_, on.disk) {}

std::optional<std::uint64_t> bucket_tasks::permit() {
  const auto& watch = manager_.watch();
  return watch.may_write() ? std::optional{watch.epoch()} : std::nullopt;
}

bool bucket_tasks::may_claim() const {
  return !claimed_ns_ || world_.loop.now_ns() < *claimed_ns_ + s_in_ns;
}

// -- __meta --------------------------------------------------------------------------------------

void bucket_tasks::caught_up() {
  if (!claimed_ns_ && tables_.table.has_bucket())
    claimed_ns_ = world_.loop.now_ns();
  leads_ = site_.meta.leader == machine_.id ? std::optional{site_.meta.current_term} : std::nullopt;
  manager_.watch().set_state(
      cluster::remote::bucket_state{site_.id, tables_.table.ownership(), false, leads_, 1});
}

bool bucket_tasks::may_open(const cluster::log_placement& row) {
  if (restores_)
    return false;
  const auto& topic = *tables_.topics.find(row.topic);
  const auto directory = storage::layout::log_directory(data_directory, topic.name, 0);
  const bool was_lost = tables_.table.was_lost(row.log);
  if (was_lost && row.created == std::vector{machine_.id} &&
      cluster::lacks_replica(machine_.disk, directory, row.log)) {
    restores_ = true;
    const auto done = [this](bool restored) {
      timers_.after(restored ? 0 : s_in_ns, [this] {
        restores_ = false;
        site_.catch_up(machine_);
      });
    };
    lost_.add({wanted_log_of(topic, 0, row.log, row.start, tables_.table), data_directory,
               directory, machine_.id, tables_.table.ownership().store,
               std::make_shared<cluster::remote::restore_claim>(), done, chunk_bytes});
    return false;
  }
  if (was_lost && !machine_.disk.dead())
    site_.log_restored();
  return true;
}

// A deposed leader answers until it catches up.
runtime::task<std::optional<cluster::remote::captured_tables>>
bucket_tasks::capture(log_id log, byte_offset from) {
  co_await tasks_.loop().sleep(world_.some_ns(0, 1));
  if (!leads_)
    co_return std::nullopt;
  const bool is_meta = log == cluster::remote::meta_state_log;
  cluster::remote::captured_tables found{*leads_,
                                         is_meta ? tables_.position : site_.groups_position};
  if (found.position < from)
    co_return found;
  found.entries = is_meta ? tables_.topics.snapshot() : site_.state_of_groups();
  if (!is_meta)
    co_return found;
  std::ranges::move(tables_.places.snapshot(), std::back_inserter(found.entries));
  std::ranges::move(tables_.table.snapshot(), std::back_inserter(found.entries));
  found.view = std::make_shared<cluster::remote::bucket_view>(
      view_of(tables_.topics, tables_.places, tables_.table, world_.bucket, &site_.meta.reports));
  co_return found;
}

runtime::task<bool> bucket_tasks::commit(term in_term, cluster::remote::encoded_entries entries) {
  co_await tasks_.loop().sleep(world_.some_ns(0, world_.fault(8) ? 200 : 2));
  const bool committed = !machine_.disk.dead() && site_.commit(in_term, entries);
  if (committed)
    site_.catch_up(machine_);
  co_return committed;
}

uuid bucket_tasks::new_store_id() {
  uuid made{};
  for (auto& each : made)
    each = static_cast<std::byte>(world_.random.between(1, 255));
  return made;
}

} // namespace lance::sim::remote
