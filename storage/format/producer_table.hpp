// What one log knows of its idempotent producers: the last five batches of each. A producer numbers
// its batches 1, 2, 3 ... per log and epoch, and sends them in that order; so a batch whose number
// is not above the newest is one that is here already, and one that leaves a gap must not be taken
// before what is missing. Kafka's producers number their records instead, from 0 on, and a batch
// has a range of numbers.
//
// A duplicate may be acknowledged when the producer's newest batch is safe: the one it repeats lies
// at or before that.
//
// A row also has its producer's open transaction and last marker. A marker is none of the last five
// batches, and the table never forgets a producer whose transaction is open.
//
// Deletions of records are kept along with it: they follow from headers, too, and are needed after
// these are gone.
//
// The table follows from the batches' headers (producer id, epoch, sequence) in their order, and
// nothing else but `now`, which only says who may be forgotten: so replicas agree, but for
// producers that have been silent for longer than any client sends a batch again.
//
// All tables of the process are counted together, so that a node can bound them: at the bound a
// leader refuses new producers. No table forgets a producer that may still send a batch again,
// unless an operator has shortened the expiration for its topic (wire/producer_expiration.hpp).
//
// Above half of the bound, tables forget the producers whose transactions have ended. Their next
// batch needs a join, so the coordinator still fences them. Flink takes a new producer for each
// transaction, and these rows would otherwise fill any bound. A mirror copies a week of dead
// producers in minutes, so its table then also forgets those that came first in the log.
//
// A copy takes no longer than a pointer, and may be read on another thread: both share what neither
// has changed since. Rows lie in small leaves below a tree over scattered ids; what changes is
// copied from the leaf up, once. One owner; copies are made on its thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/format_range.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "runtime/working_set.hpp"
#include "storage/format/batch_header.hpp"
#include "storage/format/deleted_records.hpp"
#include "storage/format/open_transactions.hpp"
#include "storage/format/times.hpp"

namespace lance::storage {

/// A header with the producer id 0 has no producer, but Kafka gives that id to its first one. The
/// log knows such a producer under this id, which none of Kafka's 63-bit ids can have.
inline constexpr std::uint64_t kafka_producer_zero = std::uint64_t{1} << 63U;

/// Returns the id under which a log knows a producer of Kafka, whose id is not negative.
[[nodiscard]] constexpr std::uint64_t stored_id_of(std::int64_t kafka_id) noexcept {
  return kafka_id == 0 ? kafka_producer_zero : static_cast<std::uint64_t>(kafka_id);
}
[[nodiscard]] constexpr std::int64_t kafka_id_of(std::uint64_t stored_id) noexcept {
  return stored_id == kafka_producer_zero ? 0 : static_cast<std::int64_t>(stored_id);
}

/// As a batch's header has it.
struct producer_stamp {
  std::uint64_t producer = 0; ///< 0: the batch is nobody's
  std::uint32_t epoch = 0;    ///< a later one fences the earlier ones off
  std::uint64_t sequence = 0; ///< from 1; of a batch that counts records, of its first one, from 0
  /// 0: the producer counts its batches. Else it counts records, as Kafka's do, and the batch has
  /// so many: behind 2^31 - 1 comes 0.
  std::uint32_t records = 0;

  friend bool operator==(const producer_stamp&, const producer_stamp&) = default;
};

[[nodiscard]] inline producer_stamp stamp_of(const batch_header& header) noexcept {
  return {header.producer_id, header.producer_epoch, header.sequence(),
          header.has(batch_flag::counts_records) ? header.record_count : 0};
}

/// Where a batch of a producer lies. One that is counted by its records has a range of numbers.
struct produced_batch {
  std::uint64_t first_sequence = 0;
  std::uint64_t last_sequence = 0; ///< may pass 2^31 - 1 where records are counted
  batch_number number;
  std::optional<record_number> first_record; ///< none: written down by an older version
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.first_sequence, self.last_sequence, self.number);
    io.or_none(self.first_record, record_number{~std::uint64_t{0}});
  }
  friend bool operator==(const produced_batch&, const produced_batch&) = default;
};

struct last_marker {
  std::uint32_t number = 0;
  batch_number batch{};
  /// The log knew no batch of the producer, so the next batch of this epoch may have any sequence.
  bool any_sequence = false;
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.number, self.batch, self.any_sequence);
  }
  friend bool operator==(const last_marker&, const last_marker&) = default;
};

struct producer_row {
  static constexpr std::size_t batches_max = 5; ///< as many as Kafka's clients have under way

  std::uint64_t producer = 0;
  std::uint32_t epoch = 0;
  std::uint32_t count = 0;                         ///< of `batches`; 0 only with `open` or `marker`
  std::uint64_t seen_ns = 0;                       ///< elapsed time of the newest batch
  std::array<produced_batch, batches_max> batches; ///< the newest first
  std::optional<open_transaction> open{};
  std::optional<last_marker> marker{};

  [[nodiscard]] const produced_batch& newest() const noexcept { return batches.front(); }
  /// Returns the newest batch that the row names, which may be a marker.
  [[nodiscard]] batch_number last_batch() const noexcept {
    return std::max({newest().number, open ? open->first.number : batch_number{},
                     marker ? marker->batch : batch_number{}});
  }
  /// Version 1 of the file has the newest batch alone, by its last number.
  static void layout(auto& self, auto& io, unsigned version) {
    if (version == 1) {
      auto& last = self.batches.front();
      io.all(self.producer, last.last_sequence, last.number, self.seen_ns, self.epoch);
      return io.gap(4);
    }
    io.all(self.producer, self.seen_ns, self.epoch);
    io(self.count, {.most = batches_max});
    for (std::size_t at = 0; at < self.count; ++at)
      io(self.batches[at]);
    if (version < 4)
      return;
    io.flags({}, self.open, self.marker);
    if (self.open)
      io(*self.open);
    if (self.marker)
      io(*self.marker);
  }
  friend bool operator==(const producer_row&, const producer_row&) = default;
};

enum class producer_verdict : std::uint8_t {
  fresh,     ///< the next one: append it, and tell appended()
  duplicate, ///< here already: acknowledge when `newest` is safe
  gap,       ///< one before it is missing
  stale,     ///< of an epoch that was fenced off
  unknown,   ///< neither the producer's first batch nor one of a producer known here
  no_room,   ///< the next one, of one producer more than the table or the node holds
};

struct producer_judgement {
  producer_verdict verdict = producer_verdict::fresh;
  batch_number newest; ///< of a duplicate
  /// Where the duplicate's records begin, when it is one of the last batches.
  std::optional<record_number> first_record{};
};

/// A fresh transactional batch needs this step before the leader appends it.
enum class transaction_need : std::uint8_t {
  nothing, ///< The leader appends the batch with the judgement's number.
  join,    ///< The leader asks the coordinator for the number, and judges the batch again.
  check,   ///< An earlier transaction is open, whose marker the leader has to get and append.
};

struct transaction_judgement : producer_judgement {
  transaction_need need = transaction_need::nothing;
  std::uint32_t number = 0; ///< A check has the number of the open transaction.
};

class producer_table {
 public:
  /// A table keeps so many however long they are silent, while the node has memory for them.
  static constexpr std::size_t rows_kept = 10'000;
  /// Beyond that a producer is forgotten when it has been silent for an hour. Clients give a batch
  /// up after 2 minutes (ours, Java's) or 5 (librdkafka); what is sent again later than that is
  /// stored twice.
  static constexpr std::uint64_t keep_ns = 3600 * s_in_ns;
  /// A bound that only a runaway client meets: 278 new producers a second.
  static constexpr std::size_t rows_max = 1'000'000;
  /// What files of version 1 hold.
  static constexpr std::size_t rows_max_v1 = 10'000;
  /// Memory of a producer with five batches. Each one counts so much from its first batch on,
  /// because the later batches of a known producer are never refused.
  static constexpr std::uint64_t row_bytes = 256;
  /// forget_silent() searches a table this long after it first saw it, and then at this interval.
  static constexpr std::uint64_t search_every_ns = 300 * s_in_ns;
  /// One round of forget_silent() over many tables searches so many rows, in a few milliseconds.
  static constexpr std::size_t rows_per_round = 200'000;

  /// While memory is scarce, a producer is forgotten so long after its marker. After the first
  /// transaction of its id it is forgotten at once.
  static constexpr std::uint64_t keep_finished_ns = 60 * s_in_ns;
  /// A log that takes copied batches keeps at least this number of its latest producers.
  static constexpr std::size_t copied_rows_kept = 64;

  /// Sets the bound of all tables of this process, before a log is opened. Any thread.
  static void set_bytes_max(std::uint64_t bytes_max) noexcept;
  /// Returns the memory of all tables of this process, in units of row_bytes. Any thread.
  [[nodiscard]] static std::uint64_t bytes_of_all() noexcept;
  /// Returns whether the node has memory for one more producer of this table. A table with few rows
  /// may exceed the bound by an eighth, so that the crowd of one topic does not lock out the
  /// others.
  [[nodiscard]] bool fits_in(std::uint64_t bytes_max) const noexcept;
  /// Returns how many rows one round of forget_silent() over many tables may search: none while
  /// less than half of `bytes_max` is used.
  [[nodiscard]] static std::size_t rows_to_search(std::uint64_t bytes_max) noexcept;

  producer_table() = default;
  producer_table(const producer_table& other) noexcept;
  producer_table(producer_table&& other) noexcept;
  producer_table& operator=(producer_table other) noexcept;
  ~producer_table();

  [[nodiscard]] producer_judgement judge(const producer_stamp& stamp) const noexcept;

  /// Judges a transactional batch. `joined` is the number that the coordinator has answered, and
  /// the batch is stale if that transaction has ended here. With `from_zero`, as in version 2 of
  /// the protocol, a producer without known batches must begin with sequence 0. Behind its marker
  /// a batch is never a duplicate.
  [[nodiscard]] transaction_judgement judge_transactional(const producer_stamp& stamp,
                                                          std::optional<std::uint32_t> joined,
                                                          bool from_zero) const noexcept;
  /// A marker is fresh or a duplicate, whatever its epoch and however full the table is.
  [[nodiscard]] producer_judgement judge_marker(std::uint64_t producer,
                                                std::uint32_t number) const noexcept;

  /// Returns the producer's open transaction. While there is one, a leader refuses its plain
  /// batches.
  [[nodiscard]] std::optional<open_transaction>
  transaction_of(std::uint64_t producer) const noexcept;
  [[nodiscard]] bool has_open_transactions() const noexcept {
    return transactions_ != nullptr && transactions_->size() > 0;
  }
  /// Returns whether a transaction is open, or has a marker that settle() has not passed.
  [[nodiscard]] bool holds_readers() const noexcept {
    return transactions_ != nullptr && transactions_->oldest(batch_number{}).has_value();
  }
  /// Returns the open transactions, the oldest first, without a search through the rows.
  [[nodiscard]] std::vector<open_transaction> transactions() const;
  /// Returns where committed readers stop. The place may lie below the log's start.
  [[nodiscard]] log_place stable_end(const log_place& committed) const noexcept;
  /// Frees what stable_end() needs only for lower committed ends.
  void settle(batch_number committed_next);
  [[nodiscard]] std::vector<ending_transaction> ending_transactions() const;
  void restore(const ending_transaction& which) { own_transactions().end(which); }

  /// Room for a producer that is not known, among `most`; forgets those that may be, looking for
  /// them once a second. exhausted: there is none, and the batch must not be taken.
  result<> make_room(const producer_stamp& stamp, std::uint64_t now_ns,
                     std::size_t most = rows_max);

  /// Forgets the producers that have been silent for keep_ns, however few the table has. The owner
  /// calls this about once a minute with this node's steady clock, by which the silence since the
  /// last batch is measured. A search lowers `rows_left`; with 0 the table only notes the time.
  /// Returns whether it forgot a producer.
  ///
  /// A shorter `expiration_ns` replaces keep_ns only while the node's memory is scarce or the table
  /// has more than rows_kept. The searches are then as much more frequent.
  bool forget_silent(std::uint64_t steady_ns, std::size_t& rows_left,
                     std::uint64_t expiration_ns = keep_ns);

  /// The batch stands in the log, in the order of numbers. Also for what recovery reads, whatever
  /// it finds: the log is right. Among many, forgets some that have been silent for long.
  void appended(const producer_stamp& stamp, batch_number number, std::uint64_t now_ns,
                std::optional<record_number> first_record = {});
  void appended(const batch_header& header);
  /// A row of a file; forgets nothing.
  void restore(const producer_row& row);
  /// As it was before batch `end` was appended, as far as the last batches tell.
  [[nodiscard]] producer_table before(batch_number end) const;

  /// Batches from `end` on were cut off the log. False: some producer's newest is among them, and
  /// the table must be made anew from the headers that are left.
  [[nodiscard]] bool survives_cut(batch_number end) const;

  /// Of producers.
  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] const deleted_records& deleted() const noexcept { return deleted_; }
  void restore(const deleted_records& what) noexcept { deleted_ = what; }
  /// The files need not be written.
  [[nodiscard]] bool empty() const noexcept { return size_ == 0 && deleted_.last().empty(); }
  [[nodiscard]] std::optional<producer_row> find(std::uint64_t producer) const;
  [[nodiscard]] bool knows(std::uint64_t producer) const noexcept {
    return look_up(producer) != nullptr;
  }
  /// Adds the rows of a table that has few.
  void list_memory(runtime::working_set& into) const noexcept;
  /// Ascending by producer.
  [[nodiscard]] std::vector<producer_row> rows() const;

  friend bool operator==(const producer_table& a, const producer_table& b) {
    return a.size_ == b.size_ && a.deleted_ == b.deleted_ && a.rows() == b.rows();
  }

 private:
  struct node;
  struct stored_row;
  using node_ptr = std::shared_ptr<node>;

  [[nodiscard]] static producer_judgement judge_records(const producer_row& row,
                                                        const producer_stamp& stamp) noexcept;
  [[nodiscard]] const stored_row* look_up(std::uint64_t producer) const noexcept;
  node& own(node_ptr& which) const;
  open_transactions& own_transactions();
  void appended_in_transaction(const batch_header& header, std::uint64_t now_ns);
  stored_row& row_of(std::uint64_t producer, std::optional<std::uint64_t> now_ns,
                     bool is_transactional = false);
  [[nodiscard]] static bool is_spare(const stored_row& row, std::uint64_t now_ns) noexcept;
  [[nodiscard]] bool is_silent(const stored_row& row, std::uint64_t now_ns,
                               std::uint64_t expiration_ns) const noexcept;
  [[nodiscard]] bool changes_by(const node& below, std::uint64_t now_ns,
                                std::uint64_t expiration_ns) const noexcept;
  void forget_in(node& leaf, std::uint64_t now_ns, std::uint64_t expiration_ns);
  void forget_all(node_ptr& below, std::uint64_t now_ns, std::uint64_t expiration_ns);
  void forget_early_copies();
  void forget_before(node_ptr& below, batch_number first_kept);
  void forget_overtaken(record_number first, batch_number deletion_at);

  node_ptr root_;
  std::size_t size_ = 0;
  deleted_records deleted_;
  std::shared_ptr<open_transactions> transactions_; // Copies share it as they share nodes.
  std::uint64_t transactions_edition_ = 0;
  struct silence {
    std::uint64_t looked_ns = 0;                         ///< for those that may be forgotten
    moment newest{~std::uint64_t{0}, ~std::uint64_t{0}}; ///< of all batches
    std::uint64_t from_ns = 0; ///< what elapsed time says of before has not passed: it leapt
    // For forget_silent():
    batch_number last_batch{};               ///< the newest batch of any producer
    std::uint64_t last_ns = 0;               ///< elapsed time of that batch
    std::optional<std::uint64_t> quiet_ns{}; ///< steady time of the first call after that batch
    std::optional<std::uint64_t> first_ns{}; ///< steady time of the first call
    std::uint64_t searched_ns = 0;           ///< steady time of the last search, or `first_ns`
  };
  silence silence_;
  /// Nodes that bear it belong to this table alone and are changed in place. Copying ends that.
  mutable std::uint64_t edition_ = 0;
};

/// The table as bytes, so that recovery need not read every header of a long log: it holds for the
/// log below `end`. Layout in storage/format.md.
struct producer_snapshot {
  log_id log;
  batch_number end;
  producer_table table;
};
/// `formats`: which may be written. Of a table that does not fit into `most_bytes`, or into the
/// older format, those that were silent for longest are left out. Producers with an open
/// transaction come first.
[[nodiscard]] std::vector<std::byte>
encode_producers(log_id log, batch_number end, const producer_table& table,
                 std::uint32_t formats = runtime::newest_formats,
                 std::size_t most_bytes = ~std::size_t{0});
inline constexpr std::size_t producer_snapshot_bytes_max =
    24 + producer_table::rows_max * (24 + producer_row::batches_max * 32 + 62) + 4 + 4 +
    open_transactions::ending_max * 32 + deleted_records::kept * 16 + 4;
/// Errors: bad_format (length, magic, version, checksum, order, a row that lies behind `end`).
[[nodiscard]] result<producer_snapshot> decode_producers(byte_view bytes);

} // namespace lance::storage
