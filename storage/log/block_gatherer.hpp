// Turns consecutive bytes of a file, from anywhere in memory, into the parts of a direct write.
// Whole blocks that are aligned in memory are written from where they lie. The gatherer copies all
// other bytes into blocks of its own, so no memory changes while the device reads it.
//
// The gatherer is part of a log, on its thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "storage/disk/file.hpp"
#include "storage/disk/options.hpp"

namespace lance::storage {

class block_gatherer {
 public:
  /// Blocks come from `blocks`, which may be null and may have several in a buffer, and from the
  /// heap when that pool is dry. A write never waits for them: its batches bound their number.
  block_gatherer(runtime::buffer_pool* blocks, std::vector<write_part>& parts) noexcept
      : blocks_(blocks), parts_(parts) {}

  /// Clears the parts. The next bytes belong at `position`, where a block begins.
  void begin(std::uint64_t position);
  /// The bytes stay unchanged until release(). `pool` is the pool that they lie in, or null.
  void add(byte_view bytes, const runtime::buffer_pool* pool);
  /// Fills the last block with zeros. Returns its other bytes, which are valid until release(), or
  /// none if the bytes ended with a block.
  byte_view finish();
  /// The write has ended.
  void release();
  /// Frees the memory that the gatherer keeps between writes.
  void release_memory();

 private:
  struct alignas(block_bytes) own_block {
    std::array<std::byte, block_bytes> bytes;
  };
  void take_room();
  void fill(std::size_t bytes);

  runtime::buffer_pool* blocks_;
  std::vector<write_part>& parts_;
  std::vector<runtime::buffer_ref> lent_;
  std::vector<std::unique_ptr<own_block>> own_;
  std::size_t own_used_ = 0;
  // The next copy goes here. The room begins as far into a block as position_ does.
  byte_span room_;
  const runtime::buffer_pool* room_pool_ = nullptr;
  bool part_is_open_ = false; // The last part ends where the room begins.
  std::uint64_t position_ = 0;
};

} // namespace lance::storage
