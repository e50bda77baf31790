#include "runtime/memory_plan.hpp"

#include <algorithm>

#include "runtime/check.hpp"

namespace lance::runtime {

namespace {

buffers_plan buffers(std::uint64_t memory, std::uint64_t each, std::uint64_t at_least) noexcept {
  return {static_cast<std::uint32_t>(std::max(memory / each, at_least)), each};
}

} // namespace

std::uint32_t memory_plan::reads_max() const noexcept {
  return read.count + reply.count - static_cast<std::uint32_t>(reply_buffers_min);
}

void memory_plan::make_room_for_reads(std::uint32_t at_one_time) noexcept {
  LANCE_CHECK(at_one_time <= reads_max(), at_one_time, reads_max());
  reply.count -= at_one_time - std::min(at_one_time, read.count);
  read.count = at_one_time;
}

memory_plan plan_memory(unsigned network_lanes, unsigned shards, std::uint64_t memory_bytes,
                        std::uint64_t chunk_bytes) noexcept {
  LANCE_CHECK(network_lanes > 0 && shards > 0 && chunk_bytes > 0, network_lanes, shards);
  memory_plan plan;
  const auto network = std::min(memory_bytes / 4 / network_lanes, shard_memory_max / 4);
  const auto shard = std::min(memory_bytes / 2 / shards, shard_memory_max / 2);
  plan.reply = buffers(shard / 2, reply_buffer_bytes, reply_buffers_min);
  // What the largest batch needs beyond the quarter, the receive buffers do without.
  const auto beyond = plan.reply.total() - std::min(shard / 2, plan.reply.total());
  plan.receive = buffers(network - std::min(network, beyond * shards / network_lanes),
                         receive_buffer_bytes, 1);
  plan.read = {reads_at_least, reply_buffer_bytes};
  plan.runs = buffers(shard / 2, run_buffer_bytes, 1);
  plan.append = buffers(shard, chunk_bytes, 2);
  plan.blocks = buffers(plan.append.total() / 8, staging_buffer_bytes, staging_buffers_min);
  plan.largest_frame_bytes = plan.append.total() - chunk_bytes;
  plan.total =
      network_lanes * plan.receive.total() + shards * (plan.reply.total() + plan.append.total());
  return plan;
}

std::uint64_t plan_wal_bytes(std::uint64_t shards, std::uint64_t memory_limit_bytes,
                             std::uint64_t disk_bytes) noexcept {
  LANCE_CHECK(shards > 0, shards);
  auto bytes = std::min(wal_bytes_automatic, memory_limit_bytes / 16 / shards);
  if (disk_bytes != 0)
    bytes = std::min(bytes, disk_bytes / 100 / shards);
  return bytes < wal_bytes_min ? 0 : align_down(bytes, MiB);
}

} // namespace lance::runtime
