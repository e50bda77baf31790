#include "actors/node/system_memory.hpp"

#include <algorithm>
#include <initializer_list>
#include <iterator>
#include <utility>

#include "runtime/free_memory.hpp"
#include "storage/wal/wal_buffers.hpp"

namespace lance::actors {

namespace {

static_assert(runtime::staging_buffer_bytes % storage::block_bytes == 0);

result<std::unique_ptr<node_memory::shard>> make_shard_memory(const choice& chosen, int numa_node,
                                                              bool alone) {
  const auto& memory = chosen.plan.memory;
  const auto wal_count =
      chosen.wal_bytes == 0
          ? 0U
          : static_cast<std::uint32_t>(chosen.wal_bytes / runtime::wal_buffer_bytes) +
                storage::wal_buffers::spare_buffers;
  constexpr std::uint64_t runs_share = 32; // Of the memory limit, for all shards.
  const auto run_count = static_cast<std::uint32_t>(std::min<std::uint64_t>(
      memory.runs.count,
      std::max<std::uint64_t>(1, chosen.memory_limit_bytes() / runs_share /
                                     chosen.plan.shards.size() / memory.runs.bytes)));
  auto made = std::make_unique<node_memory::shard>();
  struct wanted_pool {
    std::unique_ptr<runtime::buffer_pool>& into;
    std::uint32_t count;
    std::uint64_t bytes;
  };
  // What a shard follows is appended to `copies` as what it leads is to `chunks`.
  for (const auto& [into, count, bytes] :
       {wanted_pool{made->ingestion.chunks, memory.append.count, memory.append.bytes},
        wanted_pool{made->storage.replies, memory.reply.count, memory.reply.bytes},
        wanted_pool{made->storage.reads, memory.read.count, memory.read.bytes},
        wanted_pool{made->storage.runs, run_count, memory.runs.bytes},
        wanted_pool{made->storage.copies, alone ? 1 : memory.append.count, memory.append.bytes},
        wanted_pool{made->storage.blocks, memory.blocks.count, memory.blocks.bytes},
        wanted_pool{made->storage.wal, wal_count, runtime::wal_buffer_bytes}}) {
    if (count == 0)
      continue;
    auto fresh =
        runtime::buffer_pool::make({.count = count, .buffer_bytes = bytes, .numa_node = numa_node});
    if (!fresh)
      return tl::unexpected{fresh.error()};
    into = std::move(*fresh);
  }
  return made;
}

} // namespace

node_memory::node_memory(const config::config& values, const choice& chosen)
    : recycled(values.io.recycle_bytes),
      read_caches(values.io.reread_bytes == 0 ? 0 : values.io.read_cache,
                  static_cast<std::uint32_t>(chosen.plan.shards.size())),
      shares(chosen.memory_limit_bytes()), places(chosen.max_connections) {}

result<> node_memory::reserve(const config::config& values, const choice& chosen, bool tls,
                              bool alone, std::string& explanation) {
  const auto failed = [&](const error& why, const char* what) {
    explanation = std::string{what} + ": " + describe_error(why) +
                  "; lower io.buffer_bytes or give the process more memory";
    return tl::unexpected{why};
  };
  const auto& plan = chosen.plan;
  const auto assembly = assembly_buffers(values);
  for (const auto lane : plan.network_lanes) {
    auto made =
        network_memory::make(assembly, tls ? plan.memory.receive.count : 0, plan.lanes[lane].node);
    if (!made)
      return failed(made.error(), "no memory for receive buffers");
    networks.push_back(std::move(*made));
  }
  for (const auto& each : plan.shards) {
    auto made = make_shard_memory(chosen, plan.lanes[each.io_lane].node, alone);
    if (!made)
      return failed(made.error(), "no memory for append buffers");
    shards.push_back(std::move(*made));
  }
  read_caches.set_free(runtime::free_memory_within(chosen.machine.memory_limit_bytes));
  return {};
}

std::vector<runtime::lane_options> node_memory::lanes(const config::config& values,
                                                      const choice& chosen) const {
  std::vector<runtime::lane_options> lanes;
  for (std::size_t i = 0; i < chosen.plan.lanes.size(); ++i) {
    const auto& plan = chosen.plan.lanes[i];
    runtime::lane_options options;
    options.number = i;
    options.cpu = plan.cpu;
    options.numa_node = plan.node;
    options.idle = plan.idle;
    options.use_uring = chosen.use_uring;
    options.capabilities = chosen.capabilities;
    options.submission_depth = static_cast<unsigned>(values.io.uring_sq_depth);
    const bool network = std::ranges::contains(chosen.plan.network_lanes, i);
    options.receive_buffers = network ? chosen.plan.memory.receive.count : 8;
    options.receive_buffer_bytes = chosen.plan.memory.receive.bytes;
    lanes.push_back(options);
  }
  const auto add = [](std::vector<runtime::buffer_pool*>& to,
                      std::initializer_list<runtime::buffer_pool*> pools) {
    std::ranges::remove_copy(pools, std::back_inserter(to), nullptr); // TLS or the WAL is off.
  };
  for (std::size_t i = 0; i < networks.size(); ++i) {
    const auto& own = *networks[i];
    add(lanes[chosen.plan.network_lanes[i]].own_pools,
        {own.assembly.get(), own.send.get(), own.plain.get(), own.cipher.get()});
  }
  for (std::size_t i = 0; i < shards.size(); ++i) {
    auto* const chunks = shards[i]->ingestion.chunks.get();
    const auto& own = shards[i]->storage;
    auto& io = lanes[chosen.plan.shards[i].io_lane];
    add(lanes[chosen.plan.shards[i].ingest_lane].own_pools, {chunks});
    add(io.own_pools, {own.replies.get(), own.reads.get(), own.runs.get(), own.copies.get(),
                       own.blocks.get(), own.wal.get()});
    add(io.file_pools, {chunks, own.reads.get(), own.copies.get(), own.blocks.get()});
  }
  return lanes;
}

std::vector<runtime::buffer_pool*> node_memory::pools() const {
  std::vector<runtime::buffer_pool*> all;
  for (const auto& each : networks)
    all.insert(all.end(),
               {each->assembly.get(), each->send.get(), each->plain.get(), each->cipher.get()});
  for (const auto& each : shards)
    all.insert(all.end(),
               {each->ingestion.chunks.get(), each->storage.replies.get(),
                each->storage.reads.get(), each->storage.copies.get(), each->storage.blocks.get()});
  std::erase(all, nullptr); // those for TLS
  return all;
}

double node_memory::saturation() const {
  double lent = 0;
  double all = 0;
  for (const auto* pool : pools()) {
    const auto bytes = static_cast<double>(pool->buffer_bytes());
    lent += bytes * pool->lent();
    all += bytes * pool->count();
  }
  return all > 0 ? lent / all : 0;
}

} // namespace lance::actors
