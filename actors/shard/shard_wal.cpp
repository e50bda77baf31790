#include "actors/shard/shard_wal.hpp"

#include <utility>

#include "actors/shard/log_readers.hpp"
#include "actors/shard/shard_context.hpp"

namespace lance::actors {

void shard_wal::start() {
  if (shard_.memory.wal == nullptr)
    return;
  const storage::wal_options chosen{.data_directory = shard_.home.path(),
                                    .shard = shard_.options.shard,
                                    .salt = shard_.host.random_seed(),
                                    .direct = shard_.options.direct};
  shard_.environment.wal = &wal_.emplace(shard_.environment, chosen, *shard_.memory.wal);
}

void shard_wal::pump(std::uint64_t now_ns) {
  if (!wal_)
    return;
  wal_->pump(now_ns);
  report(now_ns);
}

void shard_wal::tick(std::uint64_t now_ns) {
  if (!wal_)
    return;
  wal_->tick(now_ns);
  report(now_ns);
}

bool shard_wal::close() {
  if (!wal_)
    return true;
  if (!std::exchange(closing_, true)) // Each call would give the actor another turn.
    wal_->close();
  return wal_->closed();
}

void shard_wal::report(std::uint64_t now_ns) {
  using runtime::counter;
  using runtime::histogram;
  const auto done = wal_->take_progress();
  const bool was_writing = std::exchange(writing_, wal_->writing());
  shard_.readers->commits_changed(was_writing, writing_, done.writes > 0);
  auto& metrics = shard_.metrics;
  metrics.set(runtime::gauge::wal_used_bytes, static_cast<double>(wal_->used_bytes()));
  metrics.add(counter::wal_failures, done.failures);
  metrics.add(counter::errors_io, done.failures);
  if (done.writes == 0)
    return;
  metrics.add(counter::wal_writes, done.writes);
  metrics.add(counter::wal_groups, done.groups);
  metrics.add(counter::wal_bytes, done.bytes);
  metrics.add(counter::io_ops_submitted, done.writes);
  metrics.add(counter::io_ops_completed, done.writes);
  if (done.groups == 0) // No producer has waited for this write.
    return;
  metrics.observe(histogram::io_write_latency, done.last.write_ns);
  metrics.observe(histogram::stage_write, done.last.write_ns);
  if (done.flushes > 0) {
    metrics.observe(histogram::io_flush_latency, done.last.flush_ns);
    metrics.observe(histogram::stage_flush, done.last.flush_ns);
  }
  shard_.readers->committed(now_ns, done.bytes / done.writes, done.last.took_ns);
}

} // namespace lance::actors
