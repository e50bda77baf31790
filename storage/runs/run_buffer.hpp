// The verified batches of a run, ready for a socket. They stay where the disk has put them, or in
// the read cache, and only the base offset and the leader epoch are written. The stored checksum
// covers these 12 bytes, so the buffer never serves replicas or LWP.
//
// The log's thread fills the buffer and sets the epoch. After that any thread may read and drop it.
#pragma once

#include <span>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "runtime/memory_pin.hpp"
#include "storage/format/batch_header.hpp"
#include "storage/runs/batch_run.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

class log;

class run_buffer {
 public:
  /// The blocks of the run fit into `memory`.
  run_buffer(const batch_run& run, runtime::buffer_ref memory);

  /// Returns the memory into which the disk reads the run, from the start of its first block.
  [[nodiscard]] byte_span blocks() const noexcept;
  /// Checks the chain of headers and each payload after that read. Returns false if one fails. The
  /// log's cache hears of the bytes unless `from` is null.
  [[nodiscard]] bool verify(log* from);
  /// Takes the batches from the log's caches instead. Returns false unless these have all of them.
  [[nodiscard]] bool borrow(log& from);
  void set_leader_epoch(std::int32_t epoch) noexcept;

  /// Returns the bytes of a run that lies within this one, or none if the headers contradict it.
  [[nodiscard]] std::span<const byte_view> slices_of(const batch_run& wanted) const noexcept;

 private:
  struct batch_start {
    std::size_t slice = 0; ///< It lies in `memory_`, and has the whole record batch header.
    record_number record{};
    std::uint64_t payload_bytes = 0; ///< Of the previous batches.
    std::uint32_t transactional = 0; ///< Likewise.
  };

  [[nodiscard]] result<batch_header> next_header(byte_view bytes, std::uint64_t position);
  void end_batch(const batch_header& header);
  [[nodiscard]] bool borrow_batch(log& from, std::uint64_t& position, byte_span& room);
  [[nodiscard]] byte_span front_of(const batch_start& batch) const noexcept;
  void set_base_offsets();
  void clear();

  batch_run run_; ///< Without its segment.
  segment_id segment_;
  runtime::buffer_ref memory_;
  std::vector<runtime::memory_pin> pins_;
  std::vector<byte_view> slices_;
  std::vector<batch_start> starts_; ///< The last element is the end of the run.
  std::uint32_t previous_crc_ = 0;
};

} // namespace lance::storage
