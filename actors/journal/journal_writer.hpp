// Entries of `__meta`, or of a log of groups, on their way: from whoever planned them into the log,
// and from there into the tables. An entry is applied when it is read back from the committed log,
// as it is on every other node; the leader recognises its own entries by their order.
//
// When the log has grown over several segments the whole state is appended anew, and then the
// segments before it are dropped. New entries wait meanwhile, so that none can be overtaken by an
// older state. If any entry of the sum fails, the history stays.
//
// Plain; one owner, whom it calls from within its calls.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

/// Carries out what the writer wants.
class journal_host {
 public:
  /// Appends the entry to the log. The host reports the result with the cookie.
  virtual void write_entry(log_id log, std::uint64_t cookie, std::vector<std::byte> entry) = 0;
  /// Asks for the number of the log's segments, which the host reports later.
  virtual void count_segments(log_id log) = 0;
  /// A committed snapshot begins at this batch, so all earlier batches may be deleted.
  virtual void snapshot_written(log_id log, batch_number first) = 0;

 protected:
  ~journal_host() = default;
};

class journal_writer {
 public:
  /// Who planned an entry hears what became of it: the log's refusal, the tables', or none.
  struct outcome {
    bool made = false; ///< it is in the log
    errc refusal{};    ///< where made: of the tables
  };
  using continuation = std::function<void(const outcome&)>;
  using snapshot_source = std::function<std::vector<std::vector<std::byte>>()>;

  /// `host` outlives the writer.
  journal_writer(log_id log, snapshot_source snapshot, journal_host& host)
      : log_(log), snapshot_(std::move(snapshot)), host_(host) {}

  void append(std::vector<std::byte> entry, continuation then);
  /// The log's answer to write_entry().
  void settled(std::uint64_t cookie, batch_number batch, bool made, errc refusal);
  /// The tables have applied the next committed entry, or have rejected it.
  void applied(byte_view entry, errc refusal);
  void segments(std::uint64_t count);

  /// Further appends fail with this code.
  void close(errc why) noexcept { closed_ = why; }
  /// Nothing is appended any more, and what is under way is settled by itself.
  void refuse_all(errc why);
  /// The entries that are under way fail with outcome_unknown.
  void give_up();
  /// Appends are taken again.
  void open() noexcept {
    closed_.reset();
    doubt_.reset(); // who may append has read all that earlier terms left
  }
  void forget();
  /// Returns the cookie of the oldest entry if it is committed and not read back yet, and else 0.
  [[nodiscard]] std::uint64_t unread_cookie() const noexcept {
    return !summing_ && !under_way_.empty() && under_way_.front().committed
               ? under_way_.front().cookie
               : 0;
  }
  [[nodiscard]] bool idle() const noexcept { return under_way_.empty() && held_.empty(); }

 private:
  struct pending {
    std::uint64_t cookie = 0;
    std::vector<std::byte> entry;
    continuation then;
    bool committed = false;
  };

  void write(std::vector<std::byte> entry, continuation then);
  void look_at_size();
  void see_to_sum();
  void sum_up();
  void end_sum();
  void take_held();

  const log_id log_;
  const snapshot_source snapshot_;
  journal_host& host_;
  std::optional<errc> closed_;
  std::uint64_t next_cookie_ = 1;
  std::deque<pending> under_way_; // in the order of the log
  std::deque<pending> held_;      // one per connection at most
  // summing up
  std::uint64_t bytes_since_look_ = 0;
  std::optional<std::uint64_t> doubt_; // an entry before this cookie may be in the log or not
  bool looking_ = false;
  bool holding_ = false; // entries wait in held_ until the sum is in the log
  bool summing_ = false;
  bool sum_whole_ = true;
  std::size_t sum_left_ = 0;
  std::uint64_t sum_cookie_ = 0; // of its first entry
  std::uint64_t sum_bytes_ = 0;  // of the last one
  std::optional<batch_number> sum_first_;
};

} // namespace lance::actors
