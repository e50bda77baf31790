// Reads ahead of consumers that read a log from front to back and are behind: what they ask for
// next is in memory then, whether they ask one by one or not.
//
// Part of the storage actor, on its thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "storage/log/reader.hpp"

namespace lance::actors {

/// Keeps a log open while it is read.
class ahead_host {
 public:
  virtual void ahead_begins(storage::log& log) = 0;
  virtual void ahead_ended(storage::log& log) = 0;

 protected:
  ~ahead_host() = default;
};

class ahead_reads {
 public:
  /// One read brings at most so many bytes.
  static constexpr std::uint64_t ahead_bytes = 1 * MiB;

  ahead_reads(ahead_host& host, storage::reader& reader);
  ~ahead_reads();
  ahead_reads(const ahead_reads&) = delete;
  ahead_reads& operator=(const ahead_reads&) = delete;

  /// A consumer received [begin, end) of the log, all of it from memory or not. Reads what follows
  /// if the consumer continued where a previous read ended, and needs the disk.
  void follow(storage::log& log, byte_offset begin, byte_offset end, bool from_memory);
  /// A consumer is about to read at `begin`. Starts one read there, unless the batch is in memory.
  void expect(storage::log& log, byte_offset begin);
  [[nodiscard]] bool idle() const noexcept { return idle_.size() == reads_.size(); }

 private:
  class one_read;
  /// Where a consumer is, and up to where the log was read ahead of it.
  struct trail {
    log_id log;
    byte_offset at;
    byte_offset ahead;
    std::uint64_t used = 0;
  };
  void read(storage::log& log, trail& of);

  ahead_host& host_;
  storage::reader& reader_;
  std::vector<std::unique_ptr<one_read>> reads_;
  std::vector<one_read*> idle_;
  std::array<trail, 64> trails_; // more consumers at different places: the latest count
  std::uint64_t used_ = 0;
};

} // namespace lance::actors
