// The row of a transactional id, and the entries of a `__groups` log that change it. The bytes are
// in cluster/entries.md, and need format level 4.
//
// All values are plain, for any thread.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::cluster {

/// The longest row has 100,000 partitions of 4 bytes, and 1,000 groups of 256.
inline constexpr std::size_t transaction_entry_bytes_max = 1 * MiB;
inline constexpr std::size_t transaction_rows_per_entry = 1'000;
/// Only a marker has this epoch. The client gets a new producer id instead.
inline constexpr std::int16_t exhausted_epoch = std::numeric_limits<std::int16_t>::max();

/// A row has this number for its cluster if a cut-over has imported it from the source of a mirror.
/// Such a row only answers repeated ends, until a producer initializes the id.
inline constexpr std::uint64_t imported_cluster = 0x6465'7472'6f70'6d69;

/// Deadlines follow the steady clock. Rows have the wall clock's time, which outlasts a restart.
struct transaction_time {
  std::uint64_t steady_ns = 0;
  std::uint64_t wall_ns = 0;
  [[nodiscard]] std::int64_t wall_ms() const noexcept {
    return static_cast<std::int64_t>(wall_ns / ms_in_ns);
  }
};

enum class producer_step_kind : std::uint8_t {
  initialized, ///< The client asked for the next epoch.
  committed,
  aborted,
  interrupted, ///< The coordinator aborted the transaction, and no other instance has started.
};

/// A row has its producer's last step, with the producer id and epoch that the client had before
/// it. The coordinator recognizes a repeated request by them.
struct producer_step {
  std::int64_t producer = -1;
  std::int16_t epoch = -1;
  producer_step_kind kind{};
  static void layout(auto& self, auto& io) {
    io.all(self.producer, self.epoch);
    io(self.kind, wire::up_to(producer_step_kind::interrupted));
  }
  friend bool operator==(const producer_step&, const producer_step&) = default;
};

struct transaction_row {
  std::string id{};
  std::uint64_t revision = 0; ///< Each entry raises the revision by one.
  std::uint64_t cluster = 0;  ///< The cluster with this number issued the producer id.
  std::int64_t producer = -1;
  std::int16_t epoch = -1;
  wire::transaction_state state{};
  std::int32_t timeout_ms = 0;
  std::uint32_t number = 0;    ///< The open or the last transaction has this number.
  std::int64_t begin_ms = -1;  ///< That transaction began at this Unix time.
  std::int64_t changed_ms = 0; ///< The row was written at this Unix time.
  std::optional<wire::transaction_marker> decision{}; ///< The last decision stays until the next.
  std::optional<producer_step> last_step{};           ///< A new instance erases the step.
  std::vector<log_id> partitions{}; ///< Both lists ascend, and are empty unless is_open().
  std::vector<std::string> groups{};

  [[nodiscard]] bool is_ongoing() const noexcept {
    return state == wire::transaction_state::ongoing;
  }
  /// Returns true if the outcome is fixed, and markers may still be missing.
  [[nodiscard]] bool is_decided() const noexcept {
    return state == wire::transaction_state::committing ||
           state == wire::transaction_state::aborting;
  }
  [[nodiscard]] bool is_imported() const noexcept { return cluster == imported_cluster; }
  [[nodiscard]] bool is_open() const noexcept { return is_ongoing() || is_decided(); }

  static void layout(auto& self, auto& io) {
    io.all(self.id, self.revision, self.cluster, self.producer, self.epoch, self.state,
           self.timeout_ms, self.number, self.begin_ms, self.changed_ms);
    io.with_flag(self.decision);
    io.with_flag(self.last_step);
    io(self.partitions, {.count_max = wire::transaction_partitions_max});
    io(self.groups, {.count_max = wire::transaction_groups_max});
  }
  friend bool operator==(const transaction_row&, const transaction_row&) = default;
};

/// The kinds 0x63 to 0x67 belong to the table of consumer groups.
enum class transaction_entry_kind : std::uint8_t { changed = 0x60, kept = 0x61, removed = 0x62 };

struct transaction_changed {
  transaction_row row{};
  static constexpr auto kind = transaction_entry_kind::changed;
  static void layout(auto& self, auto& io) { io(self.row); }
  friend bool operator==(const transaction_changed&, const transaction_changed&) = default;
};

/// A snapshot has these entries. Their rows count whatever their revision is.
struct transactions_kept {
  std::vector<transaction_row> rows{};
  static constexpr auto kind = transaction_entry_kind::kept;
  static void layout(auto& self, auto& io) {
    io(self.rows, {.count_min = 1, .count_max = transaction_rows_per_entry});
  }
  friend bool operator==(const transactions_kept&, const transactions_kept&) = default;
};

struct transaction_revision {
  std::string id{};
  std::uint64_t revision = 0;
  static void layout(auto& self, auto& io) { io.all(self.id, self.revision); }
  friend bool operator==(const transaction_revision&, const transaction_revision&) = default;
};

/// The entry removes idle ids. An id that has another revision by then stays.
struct transactions_removed {
  std::vector<transaction_revision> ids{};
  static constexpr auto kind = transaction_entry_kind::removed;
  static void layout(auto& self, auto& io) {
    io(self.ids, {.count_min = 1, .count_max = transaction_rows_per_entry});
  }
  friend bool operator==(const transactions_removed&, const transactions_removed&) = default;
};

using transaction_entry =
    std::variant<transaction_changed, transactions_kept, transactions_removed>;

/// Returns true if the kind of an entry of a `__groups` log is one of the three above.
[[nodiscard]] bool is_transaction_entry(byte_view bytes) noexcept;
[[nodiscard]] std::vector<std::byte> encode_transaction(const transaction_entry& entry);
/// Errors: bad_format, unsupported (a newer build wrote the entry).
[[nodiscard]] result<transaction_entry> decode_transaction(byte_view bytes);

} // namespace lance::cluster
