#include "storage/format/producer_table.hpp"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <utility>

#include "runtime/plant.hpp"
#include "wire/byte_layout.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::storage {

namespace {

constexpr std::size_t fan_out = 16;
constexpr unsigned bits_per_level = 4;
constexpr unsigned levels_max = 64 / bits_per_level;
/// Copying a leaf of up to 6 KiB is what a change costs after a copy of the table.
constexpr std::size_t leaf_rows = 32;
constexpr std::uint64_t looks_apart_ns = 1 * s_in_ns;
/// More than clocks differ by that run evenly.
constexpr std::uint64_t leap_ns = 300 * s_in_ns;

// Ids are given in all sorts of ways: the finalizer of SplitMix64 scatters them.
std::uint64_t scattered(std::uint64_t producer) noexcept {
  producer = (producer ^ (producer >> 30U)) * 0xbf58476d1ce4e5b9U;
  producer = (producer ^ (producer >> 27U)) * 0x94d049bb133111ebU;
  return producer ^ (producer >> 31U);
}

std::size_t child_of(std::uint64_t place, unsigned level) noexcept {
  return (place >> (level * bits_per_level)) % fan_out;
}

std::uint64_t next_edition() noexcept {
  static std::atomic<std::uint64_t> last{0};
  return last.fetch_add(1, std::memory_order_relaxed) + 1;
}

std::atomic<std::uint64_t> rows_of_all_tables{0};
std::atomic<std::uint64_t> bound_of_all_tables{~std::uint64_t{0}};

bool producer_memory_is_scarce() noexcept {
  return producer_table::bytes_of_all() > bound_of_all_tables.load(std::memory_order_relaxed) / 2;
}

/// A produced_batch in 32 bytes.
struct stored_batch {
  static constexpr record_number no_record{~std::uint64_t{0}};

  stored_batch() = default;
  explicit stored_batch(const produced_batch& from) noexcept
      : first_sequence(from.first_sequence), last_sequence(from.last_sequence), number(from.number),
        first_record(from.first_record.value_or(no_record)) {}
  [[nodiscard]] produced_batch unpacked() const noexcept {
    return {first_sequence, last_sequence, number,
            first_record == no_record ? std::nullopt : std::optional{first_record}};
  }

  std::uint64_t first_sequence = 0;
  std::uint64_t last_sequence = 0;
  batch_number number{};
  record_number first_record = no_record;
};

struct stored_transactions {
  std::optional<open_transaction> open;
  std::optional<last_marker> marker;
};

} // namespace

/// A producer_row in 72 bytes. Short-lived producers send one batch, and need no more than that.
struct producer_table::stored_row {
  using earlier_batches = std::array<stored_batch, producer_row::batches_max - 1>;

  stored_row() = default;
  stored_row(const stored_row& other)
      : producer(other.producer), seen_ns(other.seen_ns), epoch(other.epoch), count(other.count),
        newest(other.newest),
        earlier(other.count > 1 ? std::make_unique<earlier_batches>(*other.earlier) : nullptr),
        transactions(other.transactions == nullptr
                         ? nullptr
                         : std::make_unique<stored_transactions>(*other.transactions)) {}
  stored_row(stored_row&&) noexcept = default;
  stored_row& operator=(stored_row&&) noexcept = default;

  void push(const produced_batch& batch) {
    if (count > 0) {
      if (earlier == nullptr)
        earlier = std::make_unique<earlier_batches>();
      std::shift_right(earlier->begin(), earlier->end(), 1);
      earlier->front() = newest;
    }
    newest = stored_batch{batch};
    count = std::min<std::uint32_t>(count + 1, producer_row::batches_max);
  }
  [[nodiscard]] producer_row unpacked() const noexcept {
    producer_row row{
        producer, epoch, count, seen_ns, {count > 0 ? newest.unpacked() : produced_batch{}}};
    if (transactions != nullptr) {
      row.open = transactions->open;
      row.marker = transactions->marker;
    }
    for (std::size_t i = 1; i < count; ++i)
      row.batches[i] = (*earlier)[i - 1].unpacked();
    return row;
  }
  [[nodiscard]] const open_transaction* open() const noexcept {
    return transactions != nullptr && transactions->open ? &*transactions->open : nullptr;
  }
  [[nodiscard]] const last_marker* marker() const noexcept {
    return transactions != nullptr && transactions->marker ? &*transactions->marker : nullptr;
  }
  /// Returns true if the producer's last batch here is a marker.
  [[nodiscard]] bool is_finished() const noexcept {
    return open() == nullptr && marker() != nullptr &&
           (count == 0 || newest.number < marker()->batch);
  }
  /// Returns the producer's newest batch, which may be a marker.
  [[nodiscard]] batch_number last_batch() const noexcept {
    return std::max(newest.number, marker() != nullptr ? marker()->batch : batch_number{});
  }
  /// Returns false if the log cannot tell which sequence follows in the row's epoch.
  [[nodiscard]] bool knows_sequence() const noexcept {
    return count > 0 || (open() == nullptr && marker() != nullptr && !marker()->any_sequence);
  }
  /// Returns whether the transaction has ended here, or a later one has begun.
  [[nodiscard]] bool has_passed(std::uint32_t number) const noexcept {
    if (open() != nullptr)
      return wire::is_later_transaction(open()->number, number);
    return marker() != nullptr && !wire::is_later_transaction(number, marker()->number);
  }

  std::uint64_t producer = 0;
  std::uint64_t seen_ns = 0;
  std::uint32_t epoch = 0;
  std::uint32_t count = 0; ///< of batches
  stored_batch newest;
  std::unique_ptr<earlier_batches> earlier; ///< the newest first; may be null while count is 1
  std::unique_ptr<stored_transactions> transactions; ///< Only transactional producers have these.
};

/// A leaf has rows, another node children.
struct producer_table::node {
  ~node() { rows_of_all_tables.fetch_sub(counted, std::memory_order_relaxed); }

  /// Brings the count of the process up to date after `rows` has changed.
  void recount() noexcept {
    if (const auto before = std::exchange(counted, rows.size()); before != counted)
      rows_of_all_tables.fetch_add(counted - before, std::memory_order_relaxed);
  }
  /// Adds a row. The leaf grows in small steps, because doubling would waste a third of it.
  stored_row& add(stored_row row) {
    if (rows.size() == rows.capacity())
      rows.reserve(rows.size() + 1 + rows.size() / 4);
    rows.push_back(std::move(row));
    recount();
    return rows.back();
  }

  std::uint64_t edition = 0;
  std::vector<stored_row> rows;
  std::size_t counted = 0;
  std::unique_ptr<std::array<node_ptr, fan_out>> children;
};

void producer_table::set_bytes_max(std::uint64_t bytes_max) noexcept {
  bound_of_all_tables.store(bytes_max, std::memory_order_relaxed);
}

std::uint64_t producer_table::bytes_of_all() noexcept {
  return rows_of_all_tables.load(std::memory_order_relaxed) * row_bytes;
}

bool producer_table::fits_in(std::uint64_t bytes_max) const noexcept {
  constexpr std::size_t few_producers = 32;
  const auto used = bytes_of_all();
  return used < bytes_max || (size_ < few_producers && used - bytes_max < bytes_max / 8);
}

std::size_t producer_table::rows_to_search(std::uint64_t bytes_max) noexcept {
  return bytes_of_all() > bytes_max / 2 ? rows_per_round : 0;
}

producer_table::producer_table(const producer_table& other) noexcept
    : root_(other.root_), size_(other.size_), deleted_(other.deleted_),
      transactions_(other.transactions_), silence_(other.silence_) {
  other.edition_ = 0;
}

producer_table::producer_table(producer_table&& other) noexcept
    : root_(std::move(other.root_)), size_(std::exchange(other.size_, 0)),
      deleted_(std::exchange(other.deleted_, {})), transactions_(std::move(other.transactions_)),
      transactions_edition_(other.transactions_edition_), silence_(other.silence_),
      edition_(std::exchange(other.edition_, 0)) {}

producer_table& producer_table::operator=(producer_table other) noexcept {
  root_ = std::move(other.root_);
  size_ = other.size_;
  deleted_ = other.deleted_;
  transactions_ = std::move(other.transactions_);
  transactions_edition_ = other.transactions_edition_;
  silence_ = other.silence_;
  edition_ = other.edition_;
  return *this;
}

producer_table::~producer_table() = default;

// The node, as this table's own: a copy if others may see it.
producer_table::node& producer_table::own(node_ptr& which) const {
  if (edition_ == 0)
    edition_ = next_edition();
  if (which != nullptr && which->edition == edition_)
    return *which;
  auto fresh = std::make_shared<node>();
  fresh->edition = edition_;
  if (which != nullptr) {
    fresh->rows = std::vector<stored_row>(which->rows);
    fresh->recount();
    if (which->children != nullptr)
      fresh->children = std::make_unique<std::array<node_ptr, fan_out>>(*which->children);
  }
  which = std::move(fresh);
  return *which;
}

const producer_table::stored_row* producer_table::look_up(std::uint64_t producer) const noexcept {
  const auto place = scattered(producer);
  const auto* at = root_.get();
  for (unsigned level = 0; at != nullptr && at->children != nullptr; ++level)
    at = (*at->children)[child_of(place, level)].get();
  if (at == nullptr)
    return nullptr;
  const auto found = std::ranges::find(at->rows, producer, &stored_row::producer);
  return found == at->rows.end() ? nullptr : &*found;
}

void producer_table::list_memory(runtime::working_set& into) const noexcept {
  constexpr std::size_t few_rows = 8;
  into.add(root_.get());
  if (root_ == nullptr || root_->rows.size() > few_rows)
    return;
  into.add(root_->rows);
  for (const auto& row : root_->rows)
    into.add(row.earlier.get());
}

// To be changed; a new one where there is none. With `now_ns` it takes the place of others that may
// be forgotten. Transactional batches and markers clear their leaf of spare rows, so that the rows
// leave as fast as they come, also in recovery.
producer_table::stored_row& producer_table::row_of(std::uint64_t producer,
                                                   std::optional<std::uint64_t> now_ns,
                                                   bool is_transactional) {
  const auto place = scattered(producer);
  auto* at = &own(root_);
  for (unsigned level = 0;; ++level) {
    if (at->children == nullptr) {
      if (is_transactional && now_ns && producer_memory_is_scarce()) {
        size_ -= std::erase_if(at->rows, [&](const stored_row& other) {
          return other.producer != producer && is_spare(other, *now_ns);
        });
        at->recount();
      }
      const auto found = std::ranges::find(at->rows, producer, &stored_row::producer);
      if (found != at->rows.end())
        return *found;
      if (now_ns && size_ >= rows_kept)
        forget_in(*at, *now_ns, keep_ns);
      if (now_ns && size_ >= rows_max && !at->rows.empty()) {
        const auto oldest = std::ranges::min_element(at->rows, {}, [](const stored_row& row) {
          return std::pair{row.open() != nullptr, row.seen_ns};
        });
        if (oldest->open() == nullptr) {
          at->rows.erase(oldest);
          --size_;
        }
      }
      if (at->rows.size() < leaf_rows || level == levels_max) {
        ++size_;
        auto& row = at->add({});
        row.producer = producer;
        return row;
      }
      at->children = std::make_unique<std::array<node_ptr, fan_out>>();
      for (auto& row : std::exchange(at->rows, {})) {
        auto& leaf = own((*at->children)[child_of(scattered(row.producer), level)]);
        leaf.add(std::move(row));
      }
      at->recount();
    }
    at = &own((*at->children)[child_of(place, level)]);
  }
}

bool producer_table::is_spare(const stored_row& row, std::uint64_t now_ns) noexcept {
  return row.is_finished() && (row.transactions->marker->number == 1 ||
                               now_ns - std::min(row.seen_ns, now_ns) > keep_finished_ns);
}

bool producer_table::is_silent(const stored_row& row, std::uint64_t now_ns,
                               std::uint64_t expiration_ns) const noexcept {
  if (is_spare(row, now_ns) && producer_memory_is_scarce())
    return true;
  return now_ns - std::min(std::max(row.seen_ns, silence_.from_ns), now_ns) > expiration_ns &&
         (row.open() == nullptr || runtime::planted(runtime::plant::open_transaction_forgotten));
}

// Returns whether forget_in() would change a leaf below this node. Other nodes stay shared.
bool producer_table::changes_by(const node& below, std::uint64_t now_ns,
                                std::uint64_t expiration_ns) const noexcept {
  if (below.children != nullptr)
    return std::ranges::any_of(*below.children, [&](const node_ptr& each) {
      return each != nullptr && changes_by(*each, now_ns, expiration_ns);
    });
  return std::ranges::any_of(below.rows, [&](const stored_row& row) {
    return row.seen_ns > now_ns || is_silent(row, now_ns, expiration_ns);
  });
}

void producer_table::forget_in(node& leaf, std::uint64_t now_ns, std::uint64_t expiration_ns) {
  for (auto& row : leaf.rows) // of a clock that was ahead: its silence counts from now on
    row.seen_ns = std::min(row.seen_ns, now_ns);
  if (runtime::planted(runtime::plant::open_transaction_forgotten))
    for (const auto& row : leaf.rows)
      if (row.open() != nullptr && is_silent(row, now_ns, expiration_ns))
        own_transactions().end({row.open()->first, row.newest.number});
  size_ -= std::erase_if(leaf.rows,
                         [&](const auto& row) { return is_silent(row, now_ns, expiration_ns); });
  leaf.recount();
}

void producer_table::forget_all(node_ptr& below, std::uint64_t now_ns,
                                std::uint64_t expiration_ns) {
  if (below == nullptr || !changes_by(*below, now_ns, expiration_ns))
    return;
  auto& mine = own(below);
  if (mine.children == nullptr) {
    forget_in(mine, now_ns, expiration_ns);
    mine.rows.shrink_to_fit();
  } else {
    for (auto& each : *mine.children)
      forget_all(each, now_ns, expiration_ns);
  }
  const auto absent = [](const node_ptr& each) { return each == nullptr; };
  if (mine.children == nullptr ? mine.rows.empty() : std::ranges::all_of(*mine.children, absent))
    below.reset();
}

// The times of copied records say nothing, because a producer may set any. One search forgets a
// quarter of the idle producers, so the searches cost a constant time for each producer.
void producer_table::forget_early_copies() {
  const auto open = transactions_ == nullptr ? 0 : transactions_->size();
  if (size_ < open + 2 * copied_rows_kept || !producer_memory_is_scarce() ||
      runtime::planted(runtime::plant::mirror_old_producers_kept))
    return;
  std::vector<batch_number> idle;
  for (std::vector<const node*> next{root_.get()}; !next.empty();) {
    const auto* at = next.back();
    next.pop_back();
    if (at == nullptr)
      continue;
    for (const auto& row : at->rows)
      if (row.open() == nullptr)
        idle.push_back(row.last_batch());
    if (at->children != nullptr)
      for (const auto& each : *at->children)
        next.push_back(each.get());
  }
  const auto first_kept = idle.begin() + std::ssize(idle) / 4;
  std::ranges::nth_element(idle, first_kept);
  forget_before(root_, *first_kept);
}

void producer_table::forget_before(node_ptr& below, batch_number first_kept) {
  if (below == nullptr)
    return;
  auto& mine = own(below);
  if (mine.children != nullptr) {
    for (auto& each : *mine.children)
      forget_before(each, first_kept);
    return;
  }
  size_ -= std::erase_if(mine.rows, [first_kept](const stored_row& row) {
    return row.open() == nullptr && row.last_batch() < first_kept;
  });
  mine.recount();
  if (mine.rows.empty())
    below.reset();
}

// The markers of these transactions may have been in the gap. A transaction with a batch behind
// the gap is open at the source. The newest one ends first, so that the list of ending transactions
// gets one entry for the deletion.
void producer_table::forget_overtaken(record_number first, batch_number deletion_at) {
  const auto all = transactions();
  for (auto each = all.rbegin(); each != all.rend(); ++each) {
    auto& row = row_of(each->producer, std::nullopt);
    const auto& last = row.newest;
    if (row.count > 0 && last.first_record != stored_batch::no_record &&
        last.first_record.value + (last.last_sequence - last.first_sequence) >= first.value)
      continue;
    own_transactions().end({each->first, deletion_at});
    *row.transactions = {std::nullopt, last_marker{each->number, deletion_at, false}};
    silence_.last_batch = deletion_at;
  }
}

// Rows have the elapsed time of the leaders that wrote them, which this node's clock does not show.
// So the present is taken to be the time of the last batch, plus what has passed here since.
//
// A file does not say whether that time leapt between its rows. Therefore the first search waits
// for as long as clients send a batch again.
bool producer_table::forget_silent(std::uint64_t steady_ns, std::size_t& rows_left,
                                   std::uint64_t expiration_ns) {
  if (!silence_.quiet_ns)
    silence_.quiet_ns = steady_ns;
  if (!silence_.first_ns)
    silence_.first_ns = silence_.searched_ns = steady_ns;
  constexpr auto searches_per_expiration = keep_ns / search_every_ns;
  const auto due_ns = std::max(*silence_.first_ns + std::min(search_every_ns, expiration_ns),
                               silence_.searched_ns + expiration_ns / searches_per_expiration);
  if (rows_left == 0 || steady_ns < due_ns ||
      (expiration_ns < keep_ns && size_ <= rows_kept && !producer_memory_is_scarce()))
    return false;
  silence_.searched_ns = steady_ns;
  const auto before = size_;
  rows_left -= std::min(rows_left, before);
  forget_all(root_, silence_.last_ns + (steady_ns - std::min(*silence_.quiet_ns, steady_ns)),
             expiration_ns);
  return size_ < before;
}

producer_judgement producer_table::judge(const producer_stamp& stamp) const noexcept {
  if (stamp.producer == 0)
    return {};
  const auto* row = look_up(stamp.producer);
  const bool counts_records = stamp.records > 0;
  const bool begins = stamp.sequence == (counts_records ? 0 : 1);
  // Kafka's clients cannot begin anew when retention or silence has taken what was known of them.
  if (row == nullptr)
    return {begins || counts_records ? producer_verdict::fresh : producer_verdict::unknown, {}};
  if (stamp.epoch < row->epoch)
    return {producer_verdict::stale, {}};
  if (stamp.epoch > row->epoch)
    return {begins ? producer_verdict::fresh : producer_verdict::gap, {}};
  if (row->count == 0)
    return {begins || !row->knows_sequence() ? producer_verdict::fresh : producer_verdict::gap, {}};
  if (counts_records)
    return judge_records(row->unpacked(), stamp);
  const auto newest = row->newest.last_sequence;
  if (stamp.sequence == 0)
    return {producer_verdict::gap, {}};
  if (stamp.sequence <= newest) {
    const auto known = row->unpacked();
    producer_judgement same{producer_verdict::duplicate, known.newest().number};
    for (std::size_t i = 0; i < known.count; ++i)
      if (known.batches[i].first_sequence == stamp.sequence)
        same.first_record = known.batches[i].first_record;
    return same;
  }
  // Written so that the last number there is has no successor.
  return {stamp.sequence - newest == 1 ? producer_verdict::fresh : producer_verdict::gap, {}};
}

// Of a known producer and its epoch. Sequences go round, so all is counted back from the next one.
//
// A client has at most five batches under way. So one that it still waits for is among the last
// five, or is not stored: the log may have begun with a later one, as it takes any from an unknown
// producer. To call that a duplicate would lose its records. Only where five later batches are
// known does an older one count as a late copy. That verdict has no place. LWP acknowledges it, but
// Kafka's clients get an error, because some of them give used sequences to new records.
producer_judgement producer_table::judge_records(const producer_row& row,
                                                 const producer_stamp& stamp) noexcept {
  const auto next = row.newest().last_sequence + 1;
  const auto back_to = [next](std::uint64_t sequence) {
    return (next - sequence) % record_sequences;
  };
  const auto back = back_to(stamp.sequence);
  if (back == 0)
    return {producer_verdict::fresh, {}};
  producer_judgement same{producer_verdict::duplicate, row.newest().number};
  for (std::size_t i = 0; i < row.count; ++i) {
    const auto& each = row.batches[i];
    if (each.first_sequence != stamp.sequence ||
        each.last_sequence != stamp.sequence + stamp.records - 1)
      continue;
    same.first_record = each.first_record;
    return same;
  }
  const auto oldest = back_to(row.batches[row.count - 1].first_sequence);
  const bool before_all = row.count == producer_row::batches_max && back < record_sequences / 2 &&
                          back >= oldest + stamp.records;
  return before_all ? same : producer_judgement{producer_verdict::gap, {}};
}

result<> producer_table::make_room(const producer_stamp& stamp, std::uint64_t now_ns,
                                   std::size_t most) {
  if (stamp.producer == 0 || size_ < most || look_up(stamp.producer) != nullptr)
    return {};
  if (now_ns >= silence_.looked_ns && now_ns - silence_.looked_ns < looks_apart_ns)
    return fail(errc::exhausted);
  silence_.looked_ns = now_ns;
  forget_all(root_, now_ns, keep_ns);
  return size_ < most ? result<>{} : fail(errc::exhausted);
}

void producer_table::appended(const producer_stamp& stamp, batch_number number,
                              std::uint64_t now_ns, std::optional<record_number> first_record) {
  if (stamp.producer == 0)
    return;
  auto& row = row_of(stamp.producer, now_ns);
  if (row.epoch != stamp.epoch)
    row.count = 0;
  row.epoch = stamp.epoch;
  const auto last = stamp.sequence + std::max(stamp.records, 1U) - 1;
  row.push({stamp.sequence, last, number, first_record});
  row.seen_ns = silence_.last_ns = now_ns;
  silence_.last_batch = number;
  silence_.quiet_ns.reset();
}

// Elapsed time leaps when the next leader's machine has run for longer than the one before: nobody
// was silent for that.
void producer_table::appended(const batch_header& header) {
  if (const auto first = header.deletes_before()) {
    deleted_.appended({header.number, *first});
    if (header.has(batch_flag::copied) && header.producer_epoch == overtaken_deletion)
      forget_overtaken(*first, header.number);
  }
  if (header.producer_id == 0)
    return;
  if (header.has(batch_flag::copied) && !knows(header.producer_id))
    forget_early_copies();
  const moment now{header.append_time_ns, header.key.timestamp_ns()};
  const auto before = std::exchange(silence_.newest, now);
  const auto by_wall = now.wall_ns - std::min(before.wall_ns, now.wall_ns);
  const auto by_elapsed = now.elapsed_ns - std::min(before.elapsed_ns, now.elapsed_ns);
  if (by_elapsed > leap_ns && by_elapsed - leap_ns > by_wall)
    silence_.from_ns = now.elapsed_ns;
  if (header.has(batch_flag::transactional))
    return appended_in_transaction(header, now.elapsed_ns);
  appended(stamp_of(header), header.number, now.elapsed_ns, header.first_record);
}

void producer_table::restore(const producer_row& row) {
  auto& stored = row_of(row.producer, std::nullopt);
  stored.seen_ns = row.seen_ns;
  stored.epoch = row.epoch;
  stored.count = 0;
  for (auto i = row.count; i-- > 0;)
    stored.push(row.batches[i]);
  if (row.open || row.marker)
    stored.transactions =
        std::make_unique<stored_transactions>(stored_transactions{row.open, row.marker});
  if (row.open)
    own_transactions().begin(*row.open);
  if (row.last_batch() >= silence_.last_batch) {
    silence_.last_batch = row.last_batch();
    silence_.last_ns = row.seen_ns;
  }
}

producer_table producer_table::before(batch_number end) const {
  producer_table table;
  table.deleted_ = deleted_.before(end);
  for (auto row : rows()) {
    const auto first = std::ranges::find_if(row.batches.begin(), row.batches.begin() + row.count,
                                            [=](const auto& each) { return each.number < end; });
    const auto gone = first - row.batches.begin();
    std::shift_left(row.batches.begin(), row.batches.begin() + row.count, gone);
    row.count -= static_cast<std::uint32_t>(gone);
    std::fill(row.batches.begin() + row.count, row.batches.end(), produced_batch{});
    if (row.open && (row.open->first.number >= end ||
                     runtime::planted(runtime::plant::open_transaction_forgotten)))
      row.open.reset();
    if (row.marker && row.marker->batch >= end)
      row.marker.reset();
    if (row.count > 0 || row.open || row.marker)
      table.restore(row);
  }
  return table;
}

// The cut may take the marker of a forgotten producer, whose transaction is open again then.
bool producer_table::survives_cut(batch_number end) const {
  return silence_.last_batch < end && deleted_ == deleted_.before(end) &&
         std::ranges::all_of(rows(), [end](const auto& each) { return each.last_batch() < end; });
}

std::optional<producer_row> producer_table::find(std::uint64_t producer) const {
  const auto* found = look_up(producer);
  return found == nullptr ? std::nullopt : std::optional{found->unpacked()};
}

std::vector<producer_row> producer_table::rows() const {
  std::vector<producer_row> all;
  all.reserve(size_);
  std::vector<const node*> next;
  if (root_ != nullptr)
    next.push_back(root_.get());
  while (!next.empty()) {
    const auto* at = next.back();
    next.pop_back();
    for (const auto& row : at->rows)
      all.push_back(row.unpacked());
    if (at->children != nullptr)
      for (const auto& each : *at->children)
        if (each != nullptr)
          next.push_back(each.get());
  }
  std::ranges::sort(all, {}, &producer_row::producer);
  return all;
}

// -- transactions --------------------------------------------------------------------------------

open_transactions& producer_table::own_transactions() {
  if (edition_ == 0)
    edition_ = next_edition();
  if (transactions_ == nullptr)
    transactions_ = std::make_shared<open_transactions>();
  else if (transactions_edition_ != edition_)
    transactions_ = std::make_shared<open_transactions>(*transactions_);
  transactions_edition_ = edition_;
  return *transactions_;
}

transaction_judgement producer_table::judge_transactional(const producer_stamp& stamp,
                                                          std::optional<std::uint32_t> joined,
                                                          bool from_zero) const noexcept {
  const auto judged = judge(stamp);
  const auto* row = look_up(stamp.producer);
  // A producer ends its transaction when it waits for no batch any more. So the same sequence after
  // the marker is a late copy, or has new records from a coordinator that was set back.
  if (judged.verdict == producer_verdict::duplicate && row != nullptr && row->is_finished())
    return {{producer_verdict::gap, {}}};
  if (judged.verdict != producer_verdict::fresh)
    return {judged};
  if (joined && row != nullptr && row->has_passed(*joined))
    return {{producer_verdict::stale, {}}};
  if (const auto* open = row == nullptr ? nullptr : row->open()) {
    const bool same = open->epoch == stamp.epoch && joined.value_or(open->number) == open->number;
    return {judged, same ? transaction_need::nothing : transaction_need::check, open->number};
  }
  if (from_zero && stamp.sequence != 0 && (row == nullptr || row->count == 0))
    return {{producer_verdict::gap, {}}};
  if (transactions_ != nullptr && transactions_->size() >= open_transactions::open_max)
    return {{producer_verdict::no_room, {}}};
  return {judged, joined ? transaction_need::nothing : transaction_need::join, joined.value_or(0)};
}

producer_judgement producer_table::judge_marker(std::uint64_t producer,
                                                std::uint32_t number) const noexcept {
  const auto* row = look_up(producer);
  if (runtime::planted(runtime::plant::marker_needs_open) && !transaction_of(producer))
    return {producer_verdict::duplicate, {}};
  if (row == nullptr || !row->has_passed(number) ||
      (row->open() != nullptr && runtime::planted(runtime::plant::repeated_marker_ends_next)))
    return {};
  return {producer_verdict::duplicate,
          row->marker() != nullptr ? row->marker()->batch : row->open()->first.number};
}

// A batch of another transaction also ends the open one, whose marker is lost then.
void producer_table::appended_in_transaction(const batch_header& header, std::uint64_t now_ns) {
  const bool marker = header.has(batch_flag::marker);
  auto& row = row_of(header.producer_id, now_ns, true);
  const bool is_new = row.count == 0 && row.transactions == nullptr;
  const bool any_sequence = is_new || (!row.knows_sequence() && header.producer_epoch <= row.epoch);
  if (row.transactions == nullptr)
    row.transactions = std::make_unique<stored_transactions>();
  auto& open = row.transactions->open;
  if (open && (marker || open->number != header.transaction())) {
    own_transactions().end({open->first, header.number});
    open.reset();
  }
  if (!marker) {
    if (!open) {
      open = {header.producer_id,
              header.producer_epoch,
              header.transaction(),
              {header.number, header.offset, header.first_record},
              header.append_time_ns};
      own_transactions().begin(*open);
    }
    return appended(stamp_of(header), header.number, now_ns, header.first_record);
  }
  row.transactions->marker = {header.transaction(), header.number, any_sequence};
  if (header.producer_epoch > row.epoch) {
    row.epoch = header.producer_epoch;
    row.count = 0;
  }
  row.seen_ns = silence_.last_ns = now_ns;
  silence_.last_batch = header.number;
  silence_.quiet_ns.reset();
}

std::optional<open_transaction>
producer_table::transaction_of(std::uint64_t producer) const noexcept {
  const auto* row = has_open_transactions() ? look_up(producer) : nullptr;
  return row == nullptr || row->open() == nullptr ? std::nullopt : std::optional{*row->open()};
}

std::vector<open_transaction> producer_table::transactions() const {
  return transactions_ == nullptr ? std::vector<open_transaction>{} : transactions_->list();
}

std::vector<ending_transaction> producer_table::ending_transactions() const {
  if (transactions_ == nullptr)
    return {};
  return {transactions_->ending().begin(), transactions_->ending().end()};
}

log_place producer_table::stable_end(const log_place& committed) const noexcept {
  if (transactions_ == nullptr)
    return committed;
  const auto oldest = transactions_->oldest(committed.number);
  return oldest && oldest->number < committed.number ? *oldest : committed;
}

void producer_table::settle(batch_number committed_next) {
  if (transactions_ != nullptr && !transactions_->ending().empty())
    own_transactions().settle(committed_next);
}

// -- as bytes ------------------------------------------------------------------------------------

namespace {

/// Version of a file that also has deletions. Only logs of format level 3 have some.
constexpr std::uint8_t with_deletions = 3;
/// A file has this version if a row has a transaction or a marker, which need format level 4.
constexpr std::uint8_t with_transactions = 4;

struct producers_head {
  std::uint8_t version = 0;
  log_id log;
  std::uint32_t rows = 0;
  batch_number end;
  static constexpr void layout(auto& self, auto& io) {
    io.mark({"LNCPRD\0", 7});
    io(self.version, {.least = 1, .most = with_transactions});
    io(self.log);
    io(self.rows, {.most = producer_table::rows_max});
    io(self.end);
  }
};
constexpr auto head_bytes = wire::fixed_bytes<producers_head>;

static_assert(
    producer_snapshot_bytes_max ==
    head_bytes +
        producer_table::rows_max *
            (24 + 1 + wire::fixed_bytes<open_transaction> + wire::fixed_bytes<last_marker> +
             producer_row::batches_max * wire::fixed_bytes<produced_batch>)+wire::checksum_bytes +
        deleted_records::kept * wire::fixed_bytes<deletion> +
        open_transactions::ending_max * wire::fixed_bytes<ending_transaction> +
        2 * sizeof(std::uint32_t));

// Those that were heard of last, as many as have room; ascending by producer.
std::vector<producer_row> rows_that_fit(std::vector<producer_row> rows, unsigned version,
                                        std::size_t room) {
  const auto rows_most = version == 1 ? producer_table::rows_max_v1 : producer_table::rows_max;
  std::size_t all = 0;
  for (const auto& row : rows)
    all += wire::size_in_bytes(row, version);
  if (all <= room && rows.size() <= rows_most)
    return rows;
  std::ranges::sort(rows, std::ranges::greater{}, [](const producer_row& row) {
    return std::pair{row.open.has_value(), row.seen_ns};
  });
  std::size_t bytes = 0;
  std::size_t fit = 0;
  while (fit < std::min(rows.size(), rows_most) &&
         bytes + wire::size_in_bytes(rows[fit], version) <= room)
    bytes += wire::size_in_bytes(rows[fit++], version);
  rows.resize(fit);
  std::ranges::sort(rows, {}, &producer_row::producer);
  return rows;
}

/// The oldest first, as the log has them.
struct deletions_part {
  std::vector<deletion> list;
  static void layout(auto& self, auto& io) {
    io.count(self.list, {.count_max = deleted_records::kept});
    io.elements(self.list);
  }
};

bool holds(const deletions_part& deleted, batch_number end) noexcept {
  return std::ranges::adjacent_find(deleted.list, std::ranges::greater_equal{}, &deletion::at) ==
             deleted.list.end() &&
         (deleted.list.empty() || deleted.list.back().at < end);
}

// Reads the transactions that have ended in the log below `found.end`.
void read_ending(wire::byte_reader& io, producer_snapshot& found) {
  std::vector<ending_transaction> ending;
  io(ending, {.count_max = open_transactions::ending_max});
  ending_transaction previous{{batch_number{}, {}, {}}, {}};
  for (const auto& each : ending) {
    if (each.first.number <= previous.first.number || each.marker <= previous.marker ||
        each.marker <= each.first.number || each.marker >= found.end)
      return io.refuse();
    found.table.restore(each);
    previous = each;
  }
}

bool holds(const producer_row& row, batch_number end) noexcept {
  return (row.count > 0 || row.open || row.marker) && row.last_batch() < end &&
         (!row.open || row.open->producer == row.producer) &&
         std::all_of(row.batches.begin(), row.batches.begin() + row.count, [=](const auto& each) {
           return each.number < end && each.first_sequence <= each.last_sequence;
         });
}

} // namespace

std::vector<std::byte> encode_producers(log_id log, batch_number end, const producer_table& table,
                                        std::uint32_t formats, std::size_t most_bytes) {
  const auto deleted = table.deleted().last();
  const auto ending = table.ending_transactions();
  auto rows = table.rows();
  std::uint8_t version = !deleted.empty() ? with_deletions : formats < 2 ? 1 : 2;
  if (!ending.empty() ||
      std::ranges::any_of(rows, [](const auto& row) { return row.open || row.marker; }))
    version = with_transactions;
  const auto around =
      head_bytes + wire::checksum_bytes +
      (version < with_deletions ? 0 : sizeof(std::uint32_t) + deleted.size_bytes()) +
      (version < with_transactions ? 0 : wire::size_in_bytes(ending));
  rows = rows_that_fit(std::move(rows), version, most_bytes - std::min(most_bytes, around));
  auto bytes =
      wire::to_bytes(producers_head{version, log, static_cast<std::uint32_t>(rows.size()), end});
  for (const auto& row : rows)
    wire::append_bytes(bytes, row, unsigned{version});
  if (version >= with_deletions)
    wire::append_bytes(bytes, deletions_part{{deleted.rbegin(), deleted.rend()}});
  if (version >= with_transactions)
    wire::append_bytes(bytes, ending);
  wire::append_bytes(bytes, wire::castagnoli(bytes));
  return bytes;
}

result<producer_snapshot> decode_producers(byte_view bytes) {
  const auto content = wire::without_sum(bytes);
  wire::byte_reader io{content.value_or(byte_view{})};
  producers_head head;
  io(head);
  producer_snapshot found{head.log, head.end, {}};
  std::uint64_t before = 0;
  std::size_t open = 0;
  for (std::uint32_t i = 0; i < head.rows && io.good(); ++i) {
    producer_row row;
    io(row, {}, unsigned{head.version});
    if (head.version == 1) {
      row.count = 1;
      row.batches.front().first_sequence = row.newest().last_sequence;
    }
    if (row.producer <= before || !holds(row, found.end))
      return fail(errc::bad_format);
    found.table.restore(row);
    before = row.producer;
    open += row.open ? 1U : 0U;
  }
  if (head.version >= with_deletions && io.good()) {
    deletions_part deleted;
    io(deleted);
    if (!holds(deleted, found.end) || (deleted.list.empty() && head.version == with_deletions))
      return fail(errc::bad_format);
    deleted_records kept;
    for (const auto& each : deleted.list)
      kept.appended(each);
    found.table.restore(kept);
  }
  if (head.version >= with_transactions)
    read_ending(io, found);
  if (found.table.transactions().size() != open) // Two transactions begin with the same batch.
    io.refuse();
  return io.whole() ? result<producer_snapshot>{std::move(found)} : fail(errc::bad_format);
}

} // namespace lance::storage
