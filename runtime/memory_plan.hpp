// How the memory for buffers is shared out among lanes and shards. Pure.
#pragma once

#include <cstdint>

#include "runtime/types.hpp"

namespace lance::runtime {

// Bounds, each for its reason.
inline constexpr std::uint64_t receive_buffer_bytes = 64 * KiB; ///< what a busy socket has at once
inline constexpr std::uint64_t reply_buffer_bytes =
    256 * KiB; ///< one read of the disk at full speed
/// A run of a streamed response lies in one buffer: a consumer's usual 1 MiB, and batch headers.
inline constexpr std::uint64_t run_buffer_bytes = 1 * MiB + 256 * KiB;
/// The largest batch (16 MiB) with its heads is read whole for one reply.
inline constexpr std::uint64_t reply_buffers_min = 65;
/// Reads from disk at one time that every shard has buffers for, beside all that is shared out.
inline constexpr std::uint32_t reads_at_least = 8;
/// With less, a shard cannot hold the largest frame (16 MiB) beside what is being written.
inline constexpr std::uint64_t shard_memory_min = 48 * MiB;
/// With more, start-up pays for page faults that no load repays.
inline constexpr std::uint64_t shard_memory_max = 192 * MiB;
/// A commit group copies into buffers of this size. Each is one part of its write, and the kernel
/// pins and maps the parts one by one.
inline constexpr std::uint64_t staging_buffer_bytes = 16 * KiB;
/// A shard has staging buffers for at least so many short commit groups.
inline constexpr std::uint64_t staging_buffers_min = 32;
/// A write-ahead log grows and shrinks in memory by buffers of this size.
inline constexpr std::uint64_t wal_buffer_bytes = 256 * KiB;
/// A smaller write-ahead log would be full after a few writes.
inline constexpr std::uint64_t wal_bytes_min = 4 * MiB;
/// With this size, 1,500 busy logs of a shard write their segments in groups of 128 KiB.
inline constexpr std::uint64_t wal_bytes_automatic = 256 * MiB;

struct buffers_plan {
  std::uint32_t count = 0;
  std::uint64_t bytes = 0; ///< of one buffer
  [[nodiscard]] std::uint64_t total() const noexcept { return count * bytes; }
};

struct memory_plan {
  buffers_plan receive; ///< of each network lane
  buffers_plan append;  ///< of each shard; the tail cache keeps some of them
  buffers_plan reply;   ///< of each shard, at least the largest batch
  buffers_plan read;    ///< of each shard: what comes from disk for a reply
  buffers_plan runs;    ///< Each shard streams responses to consumers with lag through these.
  /// Commit groups of each shard copy packed and deferred batches into these buffers.
  buffers_plan blocks;
  std::uint64_t largest_frame_bytes = 0; ///< fits a shard beside one chunk in flight
  std::uint64_t total = 0;               ///< of all lanes and shards

  /// The most reads at one time that make_room_for_reads() finds room for.
  [[nodiscard]] std::uint32_t reads_max() const noexcept;
  /// Reads beyond those every shard has buffers for take some of the replies' place.
  void make_room_for_reads(std::uint32_t at_one_time) noexcept;
};

/// The receive buffers of the network lanes and the reply buffers of the shards get a quarter each,
/// the append chunks of the shards half. More than `memory_bytes` only where that is less than the
/// least LANCE runs with.
[[nodiscard]] memory_plan plan_memory(unsigned network_lanes, unsigned shards,
                                      std::uint64_t memory_bytes,
                                      std::uint64_t chunk_bytes) noexcept;

/// Returns the automatic size of each shard's write-ahead log, or 0 if it would be too small. All
/// of them together take at most a sixteenth of the memory and a hundredth of the disk. A disk of
/// unknown size, 0, sets no limit.
[[nodiscard]] std::uint64_t plan_wal_bytes(std::uint64_t shards, std::uint64_t memory_limit_bytes,
                                           std::uint64_t disk_bytes) noexcept;

} // namespace lance::runtime
