// The buffers of a node: made before its actors, freed after them. How many there are was chosen
// for the machine (choice.hpp).
//
// The main thread; the pools themselves are any thread's.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "actors/net/network_actor.hpp"
#include "actors/node/choice.hpp"
#include "actors/shard/shard_ingestion.hpp"
#include "actors/shard/shard_storage.hpp"
#include "config/config.hpp"
#include "runtime/lane_scheduler.hpp"
#include "runtime/memory_shares.hpp"
#include "storage/segments/cache_memory.hpp"
#include "storage/segments/spare_shelf.hpp"

namespace lance::actors {

class node_memory {
 public:
  struct shard {
    ingestion_memory ingestion;
    storage_memory storage;
  };

  node_memory(const config::config& values, const choice& chosen);

  /// `tls`: clients may speak TLS; `alone`: no log is followed here. Errors, with a sentence: those
  /// of buffer_pool::make().
  result<> reserve(const config::config& values, const choice& chosen, bool tls, bool alone,
                   std::string& explanation);
  /// The lanes, whose rings know the buffers that go to files.
  [[nodiscard]] std::vector<runtime::lane_options> lanes(const config::config& values,
                                                         const choice& chosen) const;
  /// Returns every pool except those that the lanes receive into, and those of write-ahead logs,
  /// which also keep batches only as a cache.
  [[nodiscard]] std::vector<runtime::buffer_pool*> pools() const;
  /// Which part of them is in use, from 0 to 1.
  [[nodiscard]] double saturation() const;

  std::vector<std::unique_ptr<network_memory>> networks; ///< by network lane
  std::vector<std::unique_ptr<shard>> shards;
  storage::recycle_budget recycled;  ///< of all shards
  storage::cache_memory read_caches; ///< of all shards
  runtime::memory_shares shares;     ///< of the memory limit, for state that clients create
  runtime::memory_share places;      ///< counts the connections of clients, not bytes
};

} // namespace lance::actors
