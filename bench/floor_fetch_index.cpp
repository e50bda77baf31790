#include "bench/floor_fetch_index.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "bench/floor_fetch_batch.hpp"
#include "bench/measured.hpp"

namespace lance::bench::fetch_floor {

namespace {

std::vector<index_entry> read_entries(int file) {
  std::vector<index_entry> entries;
  std::array<std::byte, stored_batch::header_bytes> header{};
  const stored_batch batch{header.data()};
  index_entry next;
  while (::pread(file, header.data(), header.size(), static_cast<off_t>(next.position)) ==
             std::ssize(header) &&
         batch.exists()) {
    if (next.position == 0)
      next.previous_crc = batch.chain_seed();
    if (!batch.is_control()) {
      next.record = batch.first_record();
      entries.push_back(next);
      next.wire_offset += batch.payload_bytes();
      next.record += batch.records();
    }
    next.previous_crc = batch.header_crc();
    next.position += batch.stored_bytes();
  }
  entries.push_back(next);
  return entries;
}

} // namespace

partition_index::partition_index(const std::filesystem::path& directory) {
  std::set<std::filesystem::path> paths;
  for (const auto& each : std::filesystem::directory_iterator{directory})
    if (each.path().extension() == ".lnc")
      paths.insert(each.path());
  for (const auto& path : paths) {
    runtime::descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!file)
      give_up_errno(path);
    auto entries = read_entries(file.get());
    ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
    if (::fcntl(file.get(), F_SETFL, O_DIRECT) != 0)
      give_up_errno("O_DIRECT for " + path.string());
    if (entries.size() > 1)
      segments_.push_back({std::move(file), std::move(entries)});
  }
}

std::uint64_t partition_index::end_record() const {
  return segments_.empty() ? 0 : segments_.back().entries.back().record;
}

std::optional<batch_run> partition_index::run_from(std::uint64_t record,
                                                   std::size_t bytes_max) const {
  const auto found = std::ranges::upper_bound(
      segments_, record, {}, [](const segment& each) { return each.entries.back().record; });
  if (found == segments_.end())
    return std::nullopt;
  const auto& entries = found->entries;
  const auto second = std::ranges::upper_bound(entries.begin() + 1, entries.end(), record, {},
                                               &index_entry::record);
  const auto& begin = *(second - 1);
  const auto limit = begin.position + std::min(bytes_max, run_bytes_max);
  const auto& end =
      *(std::ranges::upper_bound(second + 1, entries.end(), limit, {}, &index_entry::position) - 1);
  if (end.position - begin.position > run_bytes_max)
    give_up("the bare server cannot serve a batch above 1 MiB");
  return batch_run{found->file.get(), begin, end};
}

} // namespace lance::bench::fetch_floor
