#include "actors/compaction/replaced_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>

#include "storage/format/layout.hpp"

namespace lance::actors {

namespace {

// Linux grants a write lease only if the file is open nowhere else (fcntl(2)). A broken lease sends
// SIGIO, which would end the process, whereas SIGURG is ignored.
bool is_only_descriptor(int file) noexcept {
  return ::fcntl(file, F_SETSIG, SIGURG) == 0 && ::fcntl(file, F_SETLEASE, F_WRLCK) == 0 &&
         ::fcntl(file, F_SETLEASE, F_UNLCK) == 0;
}

// A power cut must not bring back the name of a truncated file.
bool sync_deleted_names(const std::string& directory) noexcept {
  const runtime::descriptor opened{::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  return opened && ::fsync(opened.get()) == 0;
}

} // namespace

replaced_files::replaced_files(const storage::pass_input& input) {
  for (const auto& each : input.list.files)
    if (each.stored.file_bytes >= large_bytes)
      large_inputs_[each.covers.id.first] = storage::compacted_path(input.directory, each);
  for (const auto& each : input.segments)
    if (each.facts.file_bytes >= large_bytes)
      large_inputs_[each.facts.id.first] = storage::layout::join(
          input.directory, storage::layout::closed_name(each.facts.id, each.facts.last_ns));
}

void replaced_files::hold(const storage::compaction_switch& change) {
  constexpr std::size_t descriptors_max = 16;
  const auto end = large_inputs_.lower_bound(change.to.number);
  for (auto input = large_inputs_.lower_bound(change.from.number);
       input != end && held_.size() < descriptors_max; ++input) {
    const auto& path = input->second;
    if (runtime::descriptor file{::open(path.c_str(), O_WRONLY | O_CLOEXEC)}; file)
      held_.push_back({std::move(file), path.substr(0, path.rfind('/'))});
  }
}

void replaced_files::shrink() {
  auto& last = held_.back();
  const int file = last.file.get();
  constexpr auto piece = static_cast<off_t>(piece_bytes);
  struct stat status {};
  last.shrinking =
      ::fstat(file, &status) == 0 && status.st_nlink == 0 && status.st_size > piece &&
      (last.shrinking || (is_only_descriptor(file) && sync_deleted_names(last.directory))) &&
      ::ftruncate(file, (status.st_size - 1) / piece * piece) == 0;
  if (!last.shrinking)
    held_.pop_back();
}

} // namespace lance::actors
