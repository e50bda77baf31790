#include "storage/segments/segment_removal.hpp"

#include <cerrno>

#include "runtime/plant.hpp"
#include "storage/format/layout.hpp"
#include "storage/segments/outcomes_file.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

result<> segment_removal::run(disk& door) {
  for (std::size_t at = 0; at < segments.size(); ++at) {
    const auto& facts = segments[at]->facts();
    const auto index = layout::join(directory, layout::index_name(facts.id));
    if (const auto noted = note_numbers(door, index, at + 1 == segments.size()); !noted)
      return noted;
    if (const auto gone = let_go(door, at); !gone)
      return gone;
    (void)door.remove(index);
    (void)remove_outcomes(door, directory, facts.id);
    ++removed;
    removed_bytes += facts.file_bytes;
  }
  const auto synced = planted(plant::drop_not_synced) ? result<>{} : door.sync_directory(directory);
  durable_ = synced.has_value();
  return synced;
}

result<> segment_removal::note_numbers(disk& door, const std::string& index, bool last) {
  if (!numbers || noted_ || planted(plant::numbers_not_kept))
    return {};
  auto kept = write_log_start(door, directory, *numbers);
  if (!kept && no_space(kept.error())) { // the index makes room: it is derived, and goes anyway
    (void)door.remove(index);
    kept = write_log_start(door, directory, *numbers);
  }
  noted_ = kept.has_value();
  const bool may_wait = !kept && no_space(kept.error()) && (carried || !last);
  return may_wait ? result<>{} : kept;
}

result<> segment_removal::let_go(disk& door, std::size_t at) {
  const auto& facts = segments[at]->facts();
  const auto closed = layout::join(directory, layout::closed_name(facts.id, facts.last_ns));
  // A second name is a backup's: its bytes must stay.
  if (fates[at] == segment_fate::keep && door.name_count(closed).value_or(0) == 1) {
    const auto kept = door.rename(closed, layout::join(directory, layout::recycled_name(facts.id)));
    if (kept)
      fates[at] = segment_fate::kept;
    return kept;
  }
  if (const auto gone = door.remove(closed); !gone && gone.error().system != ENOENT)
    return gone;
  return {};
}

// Before its new name is durable a kept file must stay what it was: a crash may bring it back.
void segment_removal::settle(spare_shelf& shelf) {
  for (std::size_t at = 0; at < segments.size(); ++at) {
    const auto& facts = segments[at]->facts();
    if (fates[at] == segment_fate::kept && durable_)
      shelf.put({layout::recycled_name(facts.id), facts.file_bytes});
    else if (fates[at] != segment_fate::remove)
      shelf.forgo(facts.file_bytes);
  }
  fates.clear();
}

} // namespace lance::storage
