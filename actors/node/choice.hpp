// What was chosen for this machine from what it gives and what the operator wants: lanes, memory,
// backend. The server starts by it, --print-config shows it, `lance doctor` judges it.
#pragma once

#include <string>

#include "config/config.hpp"
#include "runtime/machine.hpp"
#include "runtime/placement.hpp"
#include "runtime/uring.hpp"

namespace lance::actors {

struct choice {
  runtime::machine machine;
  runtime::placement plan;
  runtime::uring_capabilities capabilities;
  bool use_uring = false;
  std::string backend;               ///< "io_uring", "io_uring (buffers not registered)", "pwritev"
  std::string refusal;               ///< why a node does not start with it; empty: it does
  std::uint32_t max_connections = 0; ///< of clients, on all network lanes together
  std::uint64_t wal_bytes = 0; ///< Each shard has a write-ahead log of this size, or none if 0.

  /// The memory that the node divides. A machine that tells nothing is taken for a small one.
  [[nodiscard]] std::uint64_t memory_limit_bytes() const noexcept {
    return machine.memory_limit_bytes > 0 ? machine.memory_limit_bytes : 256 * MiB;
  }
};

/// Clients that a node takes without network.max_connections, however little memory it has.
inline constexpr std::uint64_t connections_at_least = 1024;

/// Returns network.max_connections, or for 0 as many connections as memory and descriptors allow.
[[nodiscard]] std::uint32_t connections_allowed(const config::config& values,
                                                std::uint64_t memory_limit_bytes,
                                                std::uint64_t open_files) noexcept;

/// Returns how many buffers a network lane has for requests that arrive in pieces.
[[nodiscard]] std::uint32_t assembly_buffers(const config::config& values) noexcept;

/// The choice for a machine as it was read; pure.
[[nodiscard]] choice choose(const config::config& values, const runtime::machine& machine,
                            const runtime::uring_capabilities& capabilities);
/// The same, asking the kernel first.
[[nodiscard]] choice choose(const config::config& values);

/// A sentence for the errno with which probe_uring() found no ring. EOPNOTSUPP: there is one, and
/// it does not do what lanes need.
[[nodiscard]] std::string why_no_ring(int refusal);

/// As comment lines for --print-config.
[[nodiscard]] std::string describe_placement(const config::config& values);

} // namespace lance::actors
