#include "cluster/transactions/ending_entries.hpp"

#include <variant>

#include "cluster/entries/entry.hpp"
#include "cluster/groups/group.hpp"
#include "cluster/transactions/transaction.hpp"

namespace lance::cluster {

bool ends_transaction(byte_view entry) {
  if (!is_transaction_entry(entry))
    return entry.size() >= entry_head_bytes &&
           static_cast<group_entry_kind>(entry[1]) == group_entry_kind::offsets_settled;
  const auto decoded = decode_transaction(entry);
  const auto* changed = decoded ? std::get_if<transaction_changed>(&*decoded) : nullptr;
  return changed != nullptr && (changed->row.state == wire::transaction_state::committing ||
                                changed->row.state == wire::transaction_state::aborting);
}

} // namespace lance::cluster
