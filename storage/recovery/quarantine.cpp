#include "storage/recovery/quarantine.hpp"

#include <algorithm>
#include <cstring>
#include <vector>

#include "storage/disk/paths.hpp"
#include "storage/format/recycled.hpp"

namespace lance::storage {

namespace {

constexpr std::size_t copied_at_once = 256 * KiB;

// Returns the length of the next piece, which ends with a block that holds data. A longer one would
// bring allocated space into memory, and each opening of the log would read more than the last.
std::size_t piece_bytes(file& data, std::uint64_t at) {
  const auto first_block = align_down(at, block_bytes);
  auto bytes = copied_at_once;
  for (; bytes > block_bytes; bytes /= 2) {
    const auto last_byte = first_block + bytes - 1;
    if (const auto next = data.next_data(last_byte); !next || *next == last_byte)
      break;
  }
  return bytes - (at - first_block);
}

// The position behind the last byte at or after `from` that is not zero; `from` when there is none.
//
// The kernel reports space that was only allocated as data once it has read it into memory. So
// pieces end with a block, and an active segment is opened without read-ahead. Otherwise all of
// that space, tens of megabytes, would be read for every log.
result<std::uint64_t> end_of_data(file& data, std::uint64_t from) {
  std::vector<std::byte> piece;
  auto last = from;
  for (auto at = from;;) {
    const auto next = data.next_data(at);
    if (!next)
      return tl::unexpected(next.error());
    at = *next;
    piece.resize(piece_bytes(data, at));
    const auto got = data.read_now(at, piece);
    if (!got)
      return tl::unexpected(got.error());
    if (*got == 0)
      return last;
    const bool only_zeros =
        piece[0] == std::byte{0} && std::memcmp(piece.data(), piece.data() + 1, *got - 1) == 0;
    for (auto i = only_zeros ? 0 : *got; i-- > 0;)
      if (piece[i] != std::byte{0}) {
        last = at + i + 1;
        break;
      }
    at += *got;
  }
}

// The end of what a crash left of the log itself.
result<std::uint64_t> end_of_tail(file& data, std::uint64_t end, tail_owner owner) {
  const auto mark = find_mark(data, owner.log);
  if (!mark)
    return tl::unexpected(mark.error());
  if (*mark && **mark >= end)
    return end_of_newer(data, end, **mark, owner.log, owner.next);
  return end_of_data(data, end);
}

// Errors: exhausted. `bytes`: to be copied; 0 for a file that is moved, which needs a name only.
result<> check_room(disk& disk, const std::string& quarantine, std::uint64_t bytes,
                    const options& chosen) {
  const auto names = disk.list(quarantine);
  if (!names)
    return tl::unexpected(names.error());
  if (names->size() >= chosen.quarantine_files)
    return fail(errc::exhausted);
  if (bytes == 0)
    return {};
  for (const auto& name : *names)
    if (const auto one = disk.open(layout::join(quarantine, name), {.read_only = true}); one)
      bytes += (*one)->size().value_or(0);
  return bytes > chosen.quarantine_bytes ? fail(errc::exhausted) : result<>{};
}

// A name that is not taken: a segment may be torn at the same place twice.
std::string free_path(disk& disk, const std::string& directory, const std::string& name) {
  const auto path = layout::join(directory, name);
  auto candidate = path;
  for (unsigned i = 1; disk.exists(candidate); ++i)
    candidate = path + '.' + std::to_string(i);
  return candidate;
}

error full_disk_is_exhausted(const error& why) noexcept {
  return no_space(why) ? error{errc::exhausted, why.system} : why;
}

} // namespace

result<std::uint64_t> copy_range(file& from, std::uint64_t begin, std::uint64_t end, file& to,
                                 std::uint64_t position) {
  std::vector<std::byte> piece(std::min<std::uint64_t>(copied_at_once, end - begin));
  auto at = begin;
  while (at < end) {
    const auto wanted = std::min<std::uint64_t>(piece.size(), end - at);
    const auto got = from.read_now(at, {piece.data(), wanted});
    if (!got)
      return tl::unexpected(got.error());
    if (*got == 0)
      break;
    if (const auto put = to.write_now(position + (at - begin), {piece.data(), *got}); !put)
      return tl::unexpected(put.error());
    at += *got;
  }
  return at - begin;
}

result<std::string> copy_to_quarantine(disk& disk, file& data, std::uint64_t begin,
                                       std::uint64_t end, const std::string& quarantine,
                                       const std::string& name) {
  auto path = free_path(disk, quarantine, name);
  auto target = disk.open(path, {.create = true});
  if (!target)
    return tl::unexpected(target.error());
  const auto copied = copy_range(data, begin, end, **target, 0);
  auto done = copied ? (*target)->sync() : tl::unexpected(copied.error());
  if (done)
    done = disk.sync_directory(quarantine);
  if (done)
    return path;
  (void)disk.remove(path); // half a copy is of no use, and the space may be needed
  return tl::unexpected(done.error());
}

result<tail_report> quarantine_tail(disk& disk, file& data, std::uint64_t end, tail_owner owner,
                                    const std::string& quarantine, const std::string& name,
                                    const options& chosen) {
  const auto data_end = end_of_tail(data, end, owner);
  if (!data_end)
    return tl::unexpected(data_end.error());
  tail_report report;
  report.bytes = *data_end - end;
  if (report.bytes == 0)
    return report;
  if (const auto made = disk.make_directories(quarantine); !made)
    return tl::unexpected(full_disk_is_exhausted(made.error()));
  if (const auto room = check_room(disk, quarantine, report.bytes, chosen); !room)
    return tl::unexpected(room.error());
  auto copied = copy_to_quarantine(disk, data, end, *data_end, quarantine, name);
  if (!copied)
    return tl::unexpected(full_disk_is_exhausted(copied.error()));
  report.quarantine_path = std::move(*copied);
  if (const auto cut = data.truncate(end); !cut)
    return tl::unexpected(cut.error());
  return report;
}

result<std::string> move_to_quarantine(disk& disk, const std::string& path,
                                       const std::string& quarantine, const std::string& name,
                                       const options& chosen) {
  if (const auto made = disk.make_directories(quarantine); !made)
    return tl::unexpected(made.error());
  if (const auto room = check_room(disk, quarantine, 0, chosen); !room)
    return tl::unexpected(room.error());
  auto target = free_path(disk, quarantine, name);
  auto done = disk.rename(path, target);
  if (done)
    done = disk.sync_directory(quarantine);
  if (!done)
    return tl::unexpected(done.error());
  return target;
}

} // namespace lance::storage
