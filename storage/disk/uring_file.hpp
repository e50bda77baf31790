// A file through the lane's ring: registered buffers, writes side by side, and the flush linked to
// the write where there is just one. A small write behind flushed ones is its own flush
// (posix_durable.hpp).
#pragma once

#include "runtime/uring.hpp"
#include "storage/disk/posix_file.hpp"

namespace lance::storage {

/// write() and read() on the ring's thread; completions come from the ring's turn().
class uring_file final : public posix_file {
 public:
  /// Blocks.
  uring_file(int descriptor, bool direct, runtime::uring& ring) noexcept;

  void write(write_request& request) override;
  void read(read_request& request) override;

 private:
  class writing;
  [[nodiscard]] bool may_flush_itself(const write_request& request) const;

  runtime::uring& ring_;
  bool writes_durably_;
  std::uint32_t writes_under_way_ = 0;
  std::uint64_t writes_begun_ = 0;
  bool all_flushed_ = false; // all that was written through this file is durable
};

} // namespace lance::storage
