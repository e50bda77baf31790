// The order of one connection's replies: exactly one per request, in request order, whatever order
// the answers come in. A plain ring that grows to its bound, and allocates no more until shrink().
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/messages/limits.hpp"
#include "runtime/block_cache.hpp"
#include "runtime/bytes.hpp"
#include "runtime/check.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

enum class reply_kind : std::uint8_t {
  ack, ///< of an ingest frame; a refused one becomes an error reply
  keepalive,
  body, ///< a long_reply, kept by the connection; then there is no other one
};

struct reply_slot {
  reply_kind kind = reply_kind::ack;
  bool ready = false;
  bool refused = false;
  bool whole = false;       ///< the reply is front_bytes()
  bool dated_ahead = false; ///< The batch was refused for a timestamp in the future.
  errc refusal{};
  std::uint32_t topic = 0;          ///< for the sentence of a refusal
  std::uint32_t retry_after_ms = 0; ///< the same; 0: nothing is said
  std::uint64_t batch_id = 0;
  bool asks_place = false;                     ///< the ack is to say where the records are
  std::optional<record_number> first_record{}; ///< once it is known
  std::uint64_t began_ns = 0;                  ///< when the request was whole
};

/// Owned by one connection; one thread.
class reply_queue {
 public:
  /// Credit: false means the connection is not read until replies have left.
  [[nodiscard]] bool has_room() const noexcept { return size() < replies_outstanding_max; }
  [[nodiscard]] bool empty() const noexcept { return first_ == next_; }
  [[nodiscard]] std::size_t size() const noexcept {
    return static_cast<std::size_t>(next_ - first_);
  }

  /// Memory of the replies that have not left.
  [[nodiscard]] std::size_t pending_bytes() const noexcept {
    return size() * sizeof(reply_slot) + whole_bytes_;
  }
  /// Returns the memory of the queue, the unused part of its ring included.
  [[nodiscard]] std::size_t memory_bytes() const noexcept {
    return ring_.size() * sizeof(reply_slot) + whole_bytes_;
  }
  /// Frees a large ring that has no reply.
  void shrink() noexcept {
    if (empty() && memory_bytes() > pending_bytes_min / 2) {
      ring_ = decltype(ring_){};
      whole_ = decltype(whole_){};
    }
  }

  /// Takes the next place in the order; the ticket finds it again.
  std::uint64_t open(const reply_slot& slot) {
    LANCE_CHECK(has_room(), size());
    if (size() == ring_.size())
      grow();
    at(next_) = slot;
    return next_++;
  }

  /// The answer to a ticket has come. Tickets of another life of the connection are the caller's to
  /// keep out.
  void complete(std::uint64_t ticket, bool refused, errc refusal,
                std::optional<record_number> first_record = {}) noexcept {
    LANCE_CHECK(ticket >= first_ && ticket < next_, ticket, first_);
    auto& slot = at(ticket);
    LANCE_CHECK(!slot.ready, ticket);
    slot.ready = true;
    slot.refused = refused;
    slot.refusal = refusal;
    slot.first_record = first_record;
  }

  /// The same with a reply that is encoded already.
  void complete(std::uint64_t ticket, std::vector<std::byte> bytes) {
    complete(ticket, false, errc{});
    at(ticket).whole = true;
    whole_bytes_ += memory_of(bytes);
    whole_[ticket] = std::move(bytes);
  }
  [[nodiscard]] const reply_slot& operator[](std::uint64_t ticket) const noexcept {
    return at(ticket);
  }
  /// The ticket of the reply that leaves next.
  [[nodiscard]] std::uint64_t front_ticket() const noexcept { return first_; }
  /// That reply, where it is whole.
  [[nodiscard]] byte_view front_bytes() const { return whole_.at(first_); }
  /// A request with a long reply is under way: nothing behind it is read.
  [[nodiscard]] bool awaits_body() const noexcept {
    return first_ != next_ && at(first_).kind == reply_kind::body;
  }

  /// The reply that may leave next, or null.
  [[nodiscard]] const reply_slot* front_ready() const noexcept {
    return first_ != next_ && at(first_).ready ? &at(first_) : nullptr;
  }
  void pop() noexcept {
    constexpr std::size_t spare_bytes_max = 256;
    if (at(first_).whole) {
      const auto sent = whole_.extract(first_);
      whole_bytes_ -= memory_of(sent.mapped());
      if (sent.mapped().capacity() <= spare_bytes_max)
        spare_ = std::move(sent.mapped());
    }
    ++first_;
  }
  /// Returns an empty vector, with the memory of a short reply that has left if there is one.
  [[nodiscard]] std::vector<std::byte> take_spare() noexcept {
    spare_.clear();
    return std::exchange(spare_, {});
  }
  /// Takes back the ticket opened last, whose request could not be handed on yet.
  void retract() noexcept { --next_; }

 private:
  [[nodiscard]] static std::size_t memory_of(const std::vector<std::byte>& reply) noexcept {
    constexpr std::size_t map_entry_bytes = 64;
    return reply.capacity() + map_entry_bytes;
  }
  [[nodiscard]] reply_slot& at(std::uint64_t ticket) noexcept {
    return ring_[ticket & (ring_.size() - 1)];
  }
  [[nodiscard]] const reply_slot& at(std::uint64_t ticket) const noexcept {
    return ring_[ticket & (ring_.size() - 1)];
  }
  void grow() {
    std::vector<reply_slot> larger(ring_.empty() ? 16 : ring_.size() * 2);
    for (auto ticket = first_; ticket != next_; ++ticket)
      larger[ticket & (larger.size() - 1)] = at(ticket);
    ring_ = std::move(larger);
  }

  std::vector<reply_slot> ring_; // a power of two
  // encoded ones, by ticket
  std::unordered_map<
      std::uint64_t, std::vector<std::byte>, std::hash<std::uint64_t>, std::equal_to<>,
      runtime::block_allocator<std::pair<const std::uint64_t, std::vector<std::byte>>>>
      whole_;
  std::vector<std::byte> spare_;
  std::size_t whole_bytes_ = 0;
  std::uint64_t first_ = 0;
  std::uint64_t next_ = 0;
};

} // namespace lance::actors
