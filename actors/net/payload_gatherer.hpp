// Gathers a payload that is torn over several receive buffers: up to small_frame_bytes in memory of
// its own, above that in pooled buffers. They are reserved as a whole, once more bytes have really
// come than that memory holds: a length in a header, or a few bytes behind it, cost nothing.
//
// A long payload stays in its receive buffers instead, while these are well filled and the lane can
// spare them. After the first copied byte all the rest is copied.
//
// One for each connection, used for one payload after the other; one thread.
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "runtime/bytes.hpp"
#include "runtime/permit_pool.hpp"

namespace lance::actors {

/// How many pooled buffers torn payloads may hold, all connections of a network lane together.
/// Reserved for a payload as a whole, so that two half-received ones never wait for each other.
class assembly_budget {
 public:
  assembly_budget(runtime::buffer_pool& pool, std::uint32_t buffers)
      : pool_(pool), left_(buffers) {}
  [[nodiscard]] bool reserve(std::uint32_t buffers) noexcept {
    if (buffers > left_)
      return false;
    left_ -= buffers;
    return true;
  }
  void release(std::uint32_t buffers) noexcept { left_ += buffers; }
  /// So many receive buffers may hold parts of payloads until ingestion has copied these.
  void allow_borrowing(std::uint32_t buffers) noexcept { borrowed_max_ = buffers; }
  [[nodiscard]] runtime::permit borrow() const { return borrowed_.take(borrowed_max_); }
  [[nodiscard]] runtime::buffer_pool& pool() noexcept { return pool_; }
  [[nodiscard]] std::uint32_t left() const noexcept { return left_; }

 private:
  runtime::buffer_pool& pool_;
  std::uint32_t left_;
  runtime::permit_pool borrowed_;
  std::uint32_t borrowed_max_ = 0;
};

class payload_gatherer {
 public:
  explicit payload_gatherer(assembly_budget& budget) : budget_(budget) {}
  ~payload_gatherer() { drop(); }
  payload_gatherer(const payload_gatherer&) = delete;
  payload_gatherer& operator=(const payload_gatherer&) = delete;

  /// The next payload has so many bytes. What the last one held is free.
  void begin(std::uint32_t bytes) noexcept {
    drop();
    total_ = bytes;
  }
  /// From now on a payload that exceeds the whole pool is gathered in the gatherer's own memory.
  void allow_beyond_pool() noexcept { exceeds_pool_ = true; }
  [[nodiscard]] std::size_t missing() const noexcept { return total_ - have_; }
  /// Takes bytes off the front of `bytes`, which has some, and returns where they lie now. They may
  /// stay in `received`. Empty: buffers are missing; call again when some have returned.
  [[nodiscard]] byte_view take(byte_view& bytes, const runtime::buffer_ref& received = {});
  /// Adds the payload, in order, once nothing is missing. It stays until drop().
  void add_pieces(std::vector<byte_view>& to) const;
  /// The pooled buffers it lies in; none: it lies in the gatherer's own memory. May be moved out.
  [[nodiscard]] std::vector<runtime::buffer_ref>& buffers() noexcept { return buffers_; }
  /// One for each receive buffer among them. They move with the buffers.
  [[nodiscard]] std::vector<runtime::permit>& permits() noexcept { return permits_; }
  /// Buffers are reserved, and other connections may wait for them.
  [[nodiscard]] bool holds_buffers() const noexcept { return reserved_ > 0; }
  void drop() noexcept;

 private:
  bool borrow(byte_view bytes, const runtime::buffer_ref& received);
  bool make_room(std::size_t more);

  assembly_budget& budget_;
  std::vector<byte_view> borrowed_; ///< The front of the payload, in the first of `buffers_`.
  std::vector<runtime::permit> permits_;
  std::size_t borrowed_bytes_ = 0;
  std::size_t total_ = 0; ///< Without the borrowed bytes.
  std::size_t have_ = 0;
  std::uint32_t reserved_ = 0;
  bool exceeds_pool_ = false;
  std::vector<std::byte> small_;
  std::vector<runtime::buffer_ref> buffers_;
};

} // namespace lance::actors
