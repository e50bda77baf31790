// What a node notes of its cluster beside its logs, because it has to know it before it can read
// them: that it belongs to one, who `__meta` was made for, and whom to let in. A node that was
// wiped greets with another uuid than is noted here, and so cannot vote again where it has
// forgotten how it voted.
//
// The file `cluster` in the data directory; layout in storage/format.md. Functions block; one at a
// time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/metadata/topology.hpp"
#include "runtime/uuid.hpp"
#include "storage/disk/file.hpp"

namespace lance::cluster {

struct cluster_notes {
  uuid cluster{};
  std::vector<node_id> founders; ///< the first voters of `__meta`, ascending
  std::vector<node_row> nodes;   ///< as last known, ascending

  friend bool operator==(const cluster_notes&, const cluster_notes&) = default;
};

[[nodiscard]] std::vector<std::byte> encode(const cluster_notes& notes);
/// Errors: bad_format.
[[nodiscard]] result<cluster_notes> decode_cluster_notes(byte_view bytes);

/// None: the directory belongs to no cluster. Errors: bad_format (damaged: the node must not greet
/// anybody with it), io_failed.
[[nodiscard]] result<std::optional<cluster_notes>> read_cluster_notes(storage::disk& door,
                                                                      const std::string& data_dir);
/// Durable on return.
result<> write_cluster_notes(storage::disk& door, const std::string& data_dir,
                             const cluster_notes& notes);

/// A founder that met another founder late may have noted itself as a newcomer, and then knows
/// nothing of its vote. All noted nodes become founders if their uuids yield that of the cluster.
void correct_founders(cluster_notes& notes);

} // namespace lance::cluster
