// What clients may ask for: one row for each operation. The gate, the network actor and the
// forwarder go by it, and what has no row is refused. LWP's code is a column, so that another
// protocol's requests can be rows, or columns, of the same table.
//
// Constant; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "cluster/security/rights.hpp"
#include "wire/control.hpp"

namespace lance::actors {

/// Which permission an operation takes.
struct demand {
  bool free = false;    ///< none, and no authentication
  bool nodes = false;   ///< no client has it: nodes ask each other
  bool audited = false; ///< it is rare and weighty: a line in the log
  /// Without a right it is enough to be authenticated. The gate asks for further rights where the
  /// payload names more than one resource, as that of a tee does.
  std::optional<cluster::needed_right> right = {};
};

/// Which node answers where several are one cluster.
enum class served_by : std::uint8_t {
  receiver,     ///< whoever it was sent to
  log_leader,   ///< the leader of the log it names
  meta_leader,  ///< the leader of `__meta`
  group_leader, ///< the leader of the log that the group's name belongs to
};

/// Which actor of that node does.
enum class served_at : std::uint8_t { network, storage, metadata, groups, ingestion, forwarder };

struct operation_row {
  wire::command code{};
  demand asks;
  served_by node{};
  served_at actor{};
};

[[nodiscard]] std::span<const operation_row> operations() noexcept;
/// Null: there is no such operation.
[[nodiscard]] const operation_row* find_operation(wire::command code) noexcept;
/// The longest payload that the metadata actor and the actor of consumer groups take.
[[nodiscard]] std::size_t request_bytes_max(wire::command code) noexcept;

} // namespace lance::actors
