#include "actors/node/choice.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "actors/messages/limits.hpp"
#include "cluster/remote/object_store.hpp"

namespace lance::actors {

namespace {

/// Returns the size of all pools of a node in a cluster, when every buffer has been used.
std::uint64_t bytes_of_all_pools(const config::config& values, const runtime::placement& plan) {
  const auto& memory = plan.memory;
  const auto for_tls =
      std::ranges::none_of(config::listeners_of(values), &config::listener_section::has_tls)
          ? 0
          : memory.receive.total() + cipher_buffers * secure_buffer_bytes;
  const auto of_lane = assembly_buffers(values) * runtime::receive_buffer_bytes +
                       send_buffers * send_buffer_bytes + for_tls;
  // Followers have append buffers of their own.
  const auto of_shard = memory.append.total() + memory.read.total() + memory.blocks.total();
  return memory.total + plan.network_lanes.size() * of_lane + plan.shards.size() * of_shard;
}

/// Returns the descriptors that the shards' own connections take: a multiplexer has three, and each
/// configured node counts with two.
std::uint64_t descriptors_of_shard_pairs(const config::config& values, std::size_t shards) {
  const auto nodes = values.replication.peers.size();
  return nodes == 0 || shards < 2 ? 0 : shards * (3 + 2 * nodes);
}

/// Returns the descriptors that the store takes at most. Each open request and the renewal of the
/// credentials have a connection with three, and each upload has its file.
std::uint64_t descriptors_of_store(const config::config& values) {
  using enum cluster::remote::request_class;
  const auto uploads = cluster::remote::requests_at_once(upload);
  const auto requests = cluster::remote::requests_at_once(load) + uploads +
                        cluster::remote::requests_at_once(control);
  return values.remote.enabled() ? 3 * (requests + 1) + uploads : 0;
}

/// Places the lanes with fewer buffers if the pools would leave too little for the memory_shares.
runtime::placement place_within(const config::config& values, const choice& made,
                                runtime::placement_request request) {
  constexpr std::uint64_t least_bytes = 64 * MiB;
  const auto most_bytes = made.memory_limit_bytes() / 8 * 3;
  auto plan = runtime::place(made.machine, request);
  if (values.io.buffer_bytes != 0)
    return plan;
  for (auto bytes = made.memory_limit_bytes() / 4;
       bytes > least_bytes && bytes_of_all_pools(values, plan) > most_bytes;) {
    request.memory_bytes = bytes = std::max(bytes - bytes / 16, least_bytes);
    plan = runtime::place(made.machine, request);
  }
  if (request.memory_bytes != 0)
    plan.why.push_back("With those for followers, TLS and large requests, buffers take at most "
                       "three eighths of the " +
                       std::to_string(made.memory_limit_bytes() / MiB) +
                       " MiB this process may use.");
  return plan;
}

/// Chooses the size of the write-ahead logs, and gives the reason if the machine limits it.
void choose_wal(const config::config& values, choice& made) {
  if (values.io.wal_bytes >= 0) {
    made.wal_bytes =
        align_down(static_cast<std::uint64_t>(values.io.wal_bytes), runtime::wal_buffer_bytes);
    return;
  }
  made.wal_bytes = runtime::plan_wal_bytes(made.plan.shards.size(), made.memory_limit_bytes(),
                                           made.machine.disk_bytes);
  if (made.wal_bytes < runtime::wal_bytes_automatic)
    made.plan.why.emplace_back("Write-ahead logs take at most a sixteenth of the memory and a "
                               "hundredth of the disk, and need 4 MiB for each shard; "
                               "io.wal_bytes sets another size.");
}

/// Chooses how many clients may connect, and says so if the node's own connections leave them few.
void choose_connections(const config::config& values, choice& made) {
  const auto files = made.machine.open_files;
  const auto own =
      descriptors_of_shard_pairs(values, made.plan.shards.size()) + descriptors_of_store(values);
  // Clients get half of plentiful descriptors, so the node's own count twice then.
  const auto reserved = std::min({2 * own, std::max(own, files / 2), files});
  made.max_connections = connections_allowed(values, made.memory_limit_bytes(), files - reserved);
  if (reserved > 0 && values.network.max_connections == 0 &&
      made.max_connections < connections_at_least)
    made.plan.why.push_back(
        "Of " + std::to_string(files) + " descriptors, the connections between nodes" +
        (values.remote.enabled() ? " and to the store" : "") + " take " + std::to_string(own) +
        ", so only " + std::to_string(made.max_connections) +
        " clients may connect: raise the limit of open files.");
}

} // namespace

std::uint32_t connections_allowed(const config::config& values, std::uint64_t memory_limit_bytes,
                                  std::uint64_t open_files) noexcept {
  if (values.network.max_connections != 0)
    return static_cast<std::uint32_t>(values.network.max_connections);
  constexpr std::uint64_t connection_bytes = 32 * KiB; // with TLS, and without requests
  constexpr std::uint64_t most = 1'000'000;
  const auto by_memory = std::max(memory_limit_bytes / 8 / connection_bytes, connections_at_least);
  // Logs keep half of the descriptors. Below twice connections_at_least they keep only a few.
  constexpr std::uint64_t few_files = 64;
  const auto by_files = std::max(
      open_files / 2, std::min(open_files - std::min(open_files, few_files), connections_at_least));
  return static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(by_files, 1, std::min(by_memory, most)));
}

// A lane can gather the largest frame beside smaller ones.
std::uint32_t assembly_buffers(const config::config& values) noexcept {
  return static_cast<std::uint32_t>(values.network.max_frame_bytes / (64 * KiB) + 64);
}

choice choose(const config::config& values, const runtime::machine& machine,
              const runtime::uring_capabilities& capabilities) {
  choice made;
  made.machine = machine;
  if (const auto wanted = values.node.memory_bytes;
      wanted != 0 && (machine.memory_limit_bytes == 0 || wanted < machine.memory_limit_bytes))
    made.machine.memory_limit_bytes = wanted;
  if (values.numa.nic_node >= 0)
    made.machine.nic_node = static_cast<int>(values.numa.nic_node);
  if (values.numa.nvme_node >= 0)
    made.machine.nvme_node = static_cast<int>(values.numa.nvme_node);
  runtime::placement_request request;
  request.network = static_cast<unsigned>(values.lanes.network);
  request.ingest = static_cast<unsigned>(values.lanes.ingest);
  request.io = static_cast<unsigned>(values.lanes.io);
  for (const auto cpu : values.lanes.cpus)
    request.cpus.push_back(static_cast<int>(cpu));
  request.idle = values.lanes.idle == config::lane_idle::spin   ? runtime::idle_request::spin
                 : values.lanes.idle == config::lane_idle::park ? runtime::idle_request::park
                                                                : runtime::idle_request::automatic;
  request.numa = values.numa.enabled;
  request.memory_bytes = values.io.buffer_bytes;
  request.chunk_bytes = values.io.batch_size;
  made.plan = place_within(values, made, request);
  choose_wal(values, made);
  choose_connections(values, made);
  auto& memory = made.plan.memory;
  if (values.io.read_depth <= memory.reads_max())
    memory.make_room_for_reads(static_cast<std::uint32_t>(values.io.read_depth));
  else
    made.refusal = "io.read_depth = " + std::to_string(values.io.read_depth) +
                   ", but the memory for buffers allows only " +
                   std::to_string(memory.reads_max()) +
                   " concurrent reads in each shard: lower it, or raise io.buffer_bytes";
  made.capabilities = capabilities;
  made.use_uring = made.capabilities.available && values.io.backend != config::io_backend::pwritev;
  made.backend = !made.use_uring                        ? "pwritev"
                 : made.capabilities.registered_buffers ? "io_uring"
                                                        : "io_uring (buffers not registered)";
  return made;
}

choice choose(const config::config& values) {
  return choose(values,
                runtime::read_machine({.nic_pci_addr = values.network.nic_pci_addr,
                                       .data_dir = values.node.data_dir}),
                runtime::probe_uring());
}

std::string why_no_ring(int refusal) {
  return refusal == EOPNOTSUPP
             ? "io_uring of this kernel has no provided buffer rings; they need Linux 5.19"
             : "this process may not use io_uring: " + std::string{std::strerror(refusal)};
}

std::string describe_placement(const config::config& values) {
  const auto chosen = choose(values);
  std::string text = "\n# chosen for this machine\n# backend: " + chosen.backend + "\n# lanes:";
  for (const auto& lane : chosen.plan.lanes)
    text += " cpu" + (lane.cpu < 0 ? std::string{"*"} : std::to_string(lane.cpu)) +
            (lane.idle == runtime::idle_policy::spin ? "/spin" : "/park");
  text += "\n# shards: " + std::to_string(chosen.plan.shards.size()) +
          "\n# memory for buffers: " + std::to_string(chosen.plan.memory.total / MiB) +
          " MiB\n# connections: " + std::to_string(chosen.max_connections) +
          "\n# write-ahead log of each shard: " +
          (chosen.wal_bytes == 0 ? "none" : std::to_string(chosen.wal_bytes / MiB) + " MiB") + "\n";
  for (const auto& sentence : chosen.plan.why)
    text += "# " + sentence + "\n";
  if (!chosen.refusal.empty())
    text += "# the node would not start: " + chosen.refusal + "\n";
  return text;
}

} // namespace lance::actors
