// What cannot work together, what this build does not have yet, and what this machine lacks.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/load.hpp"
#include "runtime/machine.hpp"

namespace lance::config {

/// Adds errors and notices about the values as a whole. load() has called it already.
void judge(loaded& loaded);

/// Notices about keys that name hardware this machine does not have; LANCE runs without it.
[[nodiscard]] std::vector<std::string> absent_hardware(const config& values,
                                                       const runtime::machine& machine);

/// Whether an address of a listener, as configured, can be reached from this machine only.
[[nodiscard]] bool on_loopback(std::string_view address) noexcept;

/// A port that others reach, and what it lacks.
struct exposed_port {
  std::string key; ///< of its address, e.g. "network.bind"
  std::string address;
  bool encrypted = false;
  bool asks = false; ///< who it speaks to
};
/// Those that are open without encryption or without asking who is there.
[[nodiscard]] std::vector<exposed_port> exposed_ports(const config& values);

} // namespace lance::config
