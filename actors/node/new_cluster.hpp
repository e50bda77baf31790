// `lance new-cluster`: a stopped node, whose cluster has lost its majority for good, becomes the
// first node of a cluster of its own, with what it has. Nobody else begins a cluster with a
// directory that belonged to one.
//
// What it does may be interrupted at any moment. As soon as the file `new_cluster` is in the data
// directory it is decided: the node does not start before the command has been run to its end.
// Before that the command only replays write-ahead logs, as a start of the node would.
//
// Blocks; the main thread.
#pragma once

#include <iosfwd>
#include <string>
#include <vector>

#include "config/config.hpp"

namespace lance::actors {

struct new_cluster_options {
  bool yes = false; ///< else it only reports
  bool json = false;
  // The remaining options belong to --from-bucket, but `skip_unreadable` also works without it.
  std::string cluster{};
  bool skip_unreadable = false;
  std::vector<std::string> rewind{};
  bool rewind_all = false;
  bool keep_offsets = false;
};

/// Exit code: 0, also of a report alone; 1 after a failure; 2 where it cannot work (a node that
/// runs, no data directory).
int run_new_cluster(const config::config& values, const new_cluster_options& options,
                    std::ostream& out, std::ostream& errors);

} // namespace lance::actors
