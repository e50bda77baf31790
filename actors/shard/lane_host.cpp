#include "actors/shard/lane_host.hpp"

#include <random>

#include "actors/compaction/compaction_thread.hpp"
#include "actors/shard/disk_threads.hpp"
#include "storage/disk/posix_disk.hpp"

namespace lance::actors {

// Salts of the write-ahead log and seeds of key maps must be unknown to clients.
std::uint64_t storage_lane_host::random_seed() {
  std::random_device source;
  return std::uniform_int_distribution<std::uint64_t>{}(source);
}

std::unique_ptr<runtime::polled_runner>
storage_lane_host::start_thread(void (*waker)(void*), void* context,
                                const runtime::blocking_options& how) {
  return std::make_unique<runtime::blocking_thread>(waker, context, how);
}

std::unique_ptr<compaction_client> storage_lane_host::join_compaction(std::function<void()> waker) {
  return std::make_unique<compaction_thread::client>(options_.compaction, std::move(waker));
}

std::shared_ptr<storage::disk> storage_lane_host::log_disk(disk_threads& threads) {
  auto* const ring = lane_.ring();
  return storage::make_posix_disk({.ring = ring,
                                   .helper = ring == nullptr ? &threads.transfers() : nullptr,
                                   .allow_direct = options_.direct});
}

std::shared_ptr<storage::disk> storage_lane_host::blocking_disk() {
  return storage::make_posix_disk({.allow_direct = options_.direct});
}

} // namespace lance::actors
