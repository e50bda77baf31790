// The transactions that hold up a log's committed readers are those that are open, and those whose
// marker is appended but not committed yet.
//
// The class is a part of producer_table, and is pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "storage/format/log_place.hpp"

namespace lance::storage {

struct open_transaction {
  std::uint64_t producer = 0;
  std::uint32_t epoch = 0;
  std::uint32_t number = 0;
  log_place first{};          ///< Its first batch lies here, unless retention has deleted it.
  std::uint64_t begin_ns = 0; ///< The first batch was appended at this time.
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.producer, self.epoch, self.number, self.first, self.begin_ns);
  }
  friend bool operator==(const open_transaction&, const open_transaction&) = default;
};

/// Committed readers stop at `first` until the batch `marker` is committed.
struct ending_transaction {
  log_place first{};
  batch_number marker{};
  static constexpr void layout(auto& self, auto& io) { io.all(self.first, self.marker); }
  friend bool operator==(const ending_transaction&, const ending_transaction&) = default;
};

class open_transactions {
 public:
  /// A leader lets so many be open, because all of them must fit into one message to a new replica.
  static constexpr std::size_t open_max = 50'000;
  /// Recovery does not know the committed end, so it takes all markers but this many for committed.
  /// Readers get the right records in any case, because a marker repeats a committed decision.
  static constexpr std::size_t ending_max = 4096;

  void begin(const open_transaction& which) { open_[which.first.number] = which; }
  /// Ends a transaction. The calls come in the order of the markers.
  void end(const ending_transaction& which);
  /// Forgets the markers below the committed end.
  void settle(batch_number committed_next);

  /// Returns where the oldest transaction begins that has no marker below `committed_next`.
  [[nodiscard]] std::optional<log_place> oldest(batch_number committed_next) const noexcept;
  [[nodiscard]] std::size_t size() const noexcept { return open_.size(); }
  /// Returns the open transactions, the oldest first.
  [[nodiscard]] std::vector<open_transaction> list() const;
  [[nodiscard]] const std::deque<ending_transaction>& ending() const noexcept { return ending_; }

 private:
  std::map<batch_number, open_transaction> open_; // The key is the first batch.
  std::deque<ending_transaction> ending_;         // Both members ascend.
};

} // namespace lance::storage
