#include "storage/format/log_files.hpp"

#include <cerrno>

namespace lance::storage {

result<log_files> list_log_files(disk& disk, const std::string& directory) {
  log_files found;
  auto names = disk.list(directory);
  if (!names && names.error().system == ENOENT)
    return found;
  if (!names)
    return tl::unexpected(names.error());
  found.directory_exists = true;
  for (auto& name : *names) { // sorted, and so their numbers are
    const auto facts = layout::parse(name);
    if (facts.kind == layout::file_kind::active_segment ||
        facts.kind == layout::file_kind::closed_segment)
      found.segments.push_back({std::move(name), facts});
    else if (facts.kind == layout::file_kind::index)
      found.indexes.push_back({std::move(name), facts});
    else if (facts.kind == layout::file_kind::outcomes)
      found.outcomes.push_back({std::move(name), facts});
    else if (facts.kind == layout::file_kind::recycled)
      found.recycled.push_back({std::move(name), facts});
  }
  return found;
}

} // namespace lance::storage
