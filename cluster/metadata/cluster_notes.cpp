#include "cluster/metadata/cluster_notes.hpp"

#include "cluster/entries/entry.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "wire/byte_layout.hpp"

namespace lance::cluster {

namespace {

/// 256 nodes with the longest addresses.
constexpr std::uint64_t notes_bytes_max = 256 * KiB;

struct notes_file {
  uuid cluster{};
  std::vector<node_id> founders;
  std::vector<std::string> nodes; ///< entries of `__meta`
  static void layout(auto& self, auto& io) {
    io.mark({"LNCCLU\0\1", 8});
    io(self.cluster);
    io.count(self.founders, {.count_min = 1, .width = 2});
    io.count(self.nodes, {.width = 2});
    io.elements(self.founders);
    io.elements(self.nodes, {.bytes_max = entry_bytes_max});
  }
};

} // namespace

std::vector<std::byte> encode(const cluster_notes& notes) {
  notes_file file{notes.cluster, notes.founders, {}};
  for (const auto& row : notes.nodes)
    file.nodes.emplace_back(as_text(encode(topology_entry{node_kept{row}})));
  return wire::to_file(file);
}

result<cluster_notes> decode_cluster_notes(byte_view bytes) {
  auto file = wire::from_file<notes_file>(bytes);
  if (!file || is_nil(file->cluster))
    return fail(errc::bad_format);
  cluster_notes notes{file->cluster, std::move(file->founders), {}};
  for (const auto& each : file->nodes) {
    const auto entry = decode_topology(as_bytes(each));
    const auto* kept = entry ? std::get_if<node_kept>(&*entry) : nullptr;
    if (kept == nullptr)
      return fail(errc::bad_format);
    notes.nodes.push_back(kept->row);
  }
  return notes;
}

result<std::optional<cluster_notes>> read_cluster_notes(storage::disk& door,
                                                        const std::string& data_dir) {
  const auto path = storage::layout::join(data_dir, storage::layout::cluster_name);
  if (!door.exists(path))
    return std::nullopt;
  const auto text = storage::read_small_file(door, path, notes_bytes_max);
  if (!text)
    return tl::unexpected(text.error());
  auto notes = decode_cluster_notes(as_bytes(*text));
  if (!notes)
    return tl::unexpected(notes.error());
  return std::move(*notes);
}

result<> write_cluster_notes(storage::disk& door, const std::string& data_dir,
                             const cluster_notes& notes) {
  return storage::write_file_atomically(
      door, storage::layout::join(data_dir, storage::layout::cluster_name), encode(notes));
}

void correct_founders(cluster_notes& notes) {
  std::vector<node_id> ids;
  std::vector<uuid> identities;
  for (const auto& row : notes.nodes) {
    ids.push_back(row.id);
    identities.push_back(row.uuid);
  }
  if (ids.size() > notes.founders.size() && is_combined_from(notes.cluster, identities))
    notes.founders = std::move(ids);
}

} // namespace lance::cluster
