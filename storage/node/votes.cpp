#include "storage/node/votes.hpp"

#include <algorithm>
#include <functional>

#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage {

namespace {

struct votes_file {
  std::vector<vote_row> rows;
  static void layout(auto& self, auto& io) {
    io.mark({"LNCVOT\0\1", 8});
    io.count(self.rows, {.count_max = vote_rows_max});
    io.gap(4);
    io.elements(self.rows);
  }
};

auto place_of(auto& rows, log_id log) noexcept {
  return std::ranges::lower_bound(rows, log, {}, &vote_row::log);
}

bool keeps_word(const vote_row& before, const vote_row& after) noexcept {
  return after.current > before.current ||
         (after.current == before.current && (!before.vote || after.vote == before.vote));
}

} // namespace

std::vector<std::byte> encode_votes(std::span<const vote_row> rows) {
  return wire::to_file(votes_file{{rows.begin(), rows.end()}});
}

result<std::vector<vote_row>> decode_votes(byte_view bytes) {
  auto file = wire::from_file<votes_file>(bytes);
  if (!file || std::ranges::adjacent_find(file->rows, std::greater_equal{}, &vote_row::log) !=
                   file->rows.end())
    return fail(errc::bad_format);
  return std::move(file->rows);
}

result<vote_book> vote_book::open(disk& door, const std::string& directory) {
  auto path = layout::join(directory, layout::votes_name);
  std::vector<vote_row> rows;
  if (door.exists(path)) {
    const auto text = read_small_file(door, path, votes_bytes_max);
    if (!text)
      return tl::unexpected(text.error().code == errc::too_large ? error{errc::bad_format, 0}
                                                                 : text.error());
    auto read = decode_votes(as_bytes(*text));
    if (!read)
      return tl::unexpected(read.error());
    rows = std::move(*read);
  }
  // A rename that was not synced is seen by who reads, and gone after a loss of power.
  if (const auto kept = write_file_atomically(door, path, encode_votes(rows)); !kept)
    return tl::unexpected(kept.error());
  return vote_book{door, std::move(path), std::move(rows)};
}

const vote_row* vote_book::find(log_id log) const noexcept {
  const auto at = place_of(rows_, log);
  return at == rows_.end() || at->log != log ? nullptr : &*at;
}

result<> vote_book::save(std::span<const vote_row> rows) {
  auto next = rows_;
  for (const auto& row : rows) {
    const auto at = place_of(next, row.log);
    const bool known = at != next.end() && at->log == row.log;
    if (known && !keeps_word(*at, row))
      return fail(errc::invalid_request);
    if (!known && next.size() == vote_rows_max)
      return fail(errc::exhausted);
    if (known)
      *at = row;
    else
      next.insert(at, row);
  }
  return store(std::move(next));
}

// No other node has heard of a row whose save failed, and its replica has forgotten it. If that row
// stayed, save() would reject each row of the replica until a later term.
result<> vote_book::reopen() {
  failure_.reset();
  return store(rows_);
}

result<> vote_book::forget(log_id log) {
  const auto at = place_of(rows_, log);
  if (at == rows_.end() || at->log != log)
    return {};
  rows_.erase(at);
  return store(rows_);
}

result<> vote_book::store(std::vector<vote_row> rows) {
  if (failure_)
    return tl::unexpected(*failure_);
  if (const auto written = write_file_atomically(*door_, path_, encode_votes(rows)); !written) {
    failure_ = written.error();
    return written;
  }
  rows_ = std::move(rows);
  return {};
}

} // namespace lance::storage
