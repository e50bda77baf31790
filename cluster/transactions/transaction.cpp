#include "cluster/transactions/transaction.hpp"

#include <algorithm>

#include "cluster/entries/entry_layout.hpp"
#include "runtime/check.hpp"

namespace lance::cluster {

namespace {

/// Checks what the members of an entry say about each other.
struct transaction_entry_validator {
  bool operator()(const transaction_row& row) const {
    if (row.id.empty() || row.revision == 0 || row.producer < (row.is_imported() ? 0 : 1) ||
        row.epoch < 0 || row.epoch == exhausted_epoch || row.timeout_ms <= 0 || row.begin_ms < -1 ||
        row.changed_ms < 0)
      return false;
    if (row.decision && (row.decision->producer <= 0 || row.decision->epoch < 0))
      return false;
    if (row.is_decided() &&
        (!row.decision || row.decision->number != row.number ||
         row.decision->commit != (row.state == wire::transaction_state::committing)))
      return false;
    if (!row.is_open())
      return row.partitions.empty() && row.groups.empty();
    return ascending(row.partitions) && ascending(row.groups) &&
           (row.groups.empty() || !row.groups.front().empty());
  }
  bool operator()(const transaction_changed& entry) const { return (*this)(entry.row); }
  bool operator()(const transactions_kept& entry) const {
    return std::ranges::all_of(entry.rows, *this) && ascending(entry.rows, &transaction_row::id);
  }
  bool operator()(const transactions_removed& entry) const {
    return std::ranges::none_of(entry.ids, [](const auto& each) { return each.id.empty(); });
  }
};

} // namespace

bool is_transaction_entry(byte_view bytes) noexcept {
  if (bytes.size() < entry_head_bytes)
    return false;
  const auto kind = static_cast<transaction_entry_kind>(bytes[1]);
  return kind >= transaction_entry_kind::changed && kind <= transaction_entry_kind::removed;
}

std::vector<std::byte> encode_transaction(const transaction_entry& entry) {
  auto bytes = std::visit([](const auto& each) { return entry_bytes(each); }, entry);
  LANCE_CHECK(bytes.size() <= transaction_entry_bytes_max, bytes.size());
  return bytes;
}

result<transaction_entry> decode_transaction(byte_view bytes) {
  if (bytes.size() < entry_head_bytes || bytes.size() > transaction_entry_bytes_max)
    return fail(errc::bad_format);
  if (std::to_integer<std::uint8_t>(bytes[0]) != entry_format_version)
    return fail(errc::unsupported);
  return entry_from<transaction_entry>(bytes, static_cast<transaction_entry_kind>(bytes[1]),
                                       transaction_entry_validator{});
}

} // namespace lance::cluster
