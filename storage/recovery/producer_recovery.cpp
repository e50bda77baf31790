#include "storage/recovery/producer_recovery.hpp"

#include <algorithm>
#include <cerrno>
#include <optional>
#include <vector>

#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/disk/gap_file.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/header_reader.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"
#include "storage/recovery/open_log.hpp"

namespace lance::storage {

namespace {

using runtime::log_level;
using runtime::plant;
using runtime::planted;

std::string path_in(const std::string& directory, std::string_view name = layout::producers_name) {
  return layout::join(directory, name);
}

constexpr batch_number no_end{~std::uint64_t{0}};

// None: there is no file, or it is no snapshot of this log up to `end` at most.
result<std::optional<producer_snapshot>> read_snapshot(disk& door, const std::string& path,
                                                       log_id log, batch_number end) {
  if (!door.exists(path))
    return std::nullopt;
  const auto text = read_small_file(door, path, producer_snapshot_bytes_max);
  if (!text && text.error().code != errc::too_large)
    return tl::unexpected(text.error());
  auto snapshot = text ? decode_producers(as_bytes(*text)) : fail(errc::bad_format);
  if (!snapshot)
    runtime::log(log_level::warning, "producers_not_readable",
                 {{"log", log.value}, {"file", path}});
  if (!snapshot || snapshot->log != log || snapshot->end > end)
    return std::nullopt;
  return std::move(*snapshot);
}

// Durable on return.
result<> remove_if_there(disk& door, const std::string& directory, std::string_view name) {
  const auto path = path_in(directory, name);
  if (!door.exists(path))
    return {};
  const auto gone = door.remove(path);
  return gone ? door.sync_directory(directory) : gone;
}

class recovering {
 public:
  /// `formats`: none: no file is changed.
  recovering(disk& door, const std::string& directory, log_id log,
             std::optional<std::uint32_t> formats, incomplete_table rule = incomplete_table::saved)
      : door_(door), directory_(directory), log_(log), formats_(formats), rule_(rule) {}

  result<recovered_producers> run(std::span<const std::shared_ptr<segment>> segments,
                                  batch_number end);
  result<producer_table> keep(std::span<const std::shared_ptr<segment>> dropped,
                              batch_number settled_end);

 private:
  result<> begin(batch_number start, batch_number end);
  result<> take_closed(const segment_facts& facts);
  result<> take(file& data, const segment_facts& facts, const index_view& index);
  result<> write_anew(batch_number end);
  void note_unreadable(batch_number number, const index_entry& entry);
  [[nodiscard]] bool may_change_files() const noexcept {
    return formats_ && (is_complete_ || rule_ == incomplete_table::saved);
  }

  disk& door_;
  const std::string& directory_;
  log_id log_;
  std::optional<std::uint32_t> formats_;
  incomplete_table rule_;
  batch_number known_; // the table holds for the log below
  producer_table table_;
  bool saved_ = true; // in the file that it began with, or that replaced it
  std::vector<std::byte> owed_;
  std::vector<damaged_batch> unreadable_;
  bool is_complete_ = true;
};

result<recovered_producers> recovering::run(std::span<const std::shared_ptr<segment>> segments,
                                            batch_number end) {
  const auto start = segments.empty() ? end : segments.front()->facts().id.first;
  if (const auto begun = begin(start, end); !begun)
    return tl::unexpected(begun.error());
  bool read_closed = false;
  for (const auto& each : segments) {
    const auto& facts = each->facts();
    if (facts.end_number() <= known_)
      continue;
    if (each->growing() == nullptr) {
      if (planted(plant::producers_of_closed_forgotten))
        continue;
      if (const auto taken = take_closed(facts); !taken)
        return tl::unexpected(taken.error());
      read_closed = true;
      continue;
    }
    if (std::exchange(read_closed, false))
      if (const auto written = write_anew(facts.id.first); !written)
        return tl::unexpected(written.error());
    if (planted(plant::producers_of_active_forgotten))
      continue;
    auto data = open_past_gaps(door_, layout::join(directory_, layout::active_name(facts.id)),
                               {.read_only = true});
    if (!data)
      return tl::unexpected(data.error());
    (*data)->set_read_ahead(false); // see end_of_data() in quarantine.cpp
    if (const auto taken = take(**data, facts, each->index()); !taken)
      return tl::unexpected(taken.error());
  }
  if (read_closed)
    if (const auto written = write_anew(end); !written)
      return tl::unexpected(written.error());
  return recovered_producers{std::move(table_), std::move(owed_), saved_, std::move(unreadable_),
                             is_complete_};
}

// A fenced log does not write `producers`, so retention may have passed that snapshot.
result<> recovering::begin(batch_number start, batch_number end) {
  std::vector<std::string> useless;
  bool has_corrupted = false;
  for (const auto name : {layout::producers_name, layout::first_producers_name}) {
    const auto path = path_in(directory_, name);
    auto snapshot = read_snapshot(door_, path, log_, no_end);
    if (!snapshot)
      return tl::unexpected(snapshot.error());
    if (!*snapshot || (*snapshot)->end > end) {
      if (door_.exists(path)) {
        useless.push_back(path);
        has_corrupted = has_corrupted || !*snapshot;
      }
    } else if ((*snapshot)->end >= known_) {
      known_ = (*snapshot)->end;
      table_ = std::move((*snapshot)->table);
      if (known_ >= start)
        break;
    }
  }
  is_complete_ = !has_corrupted || start <= std::max(known_, first_batch_number);
  if (may_change_files())
    for (const auto& path : useless)
      if (const auto gone = door_.remove(path); !gone)
        return gone;
  return {};
}

result<producer_table> recovering::keep(std::span<const std::shared_ptr<segment>> dropped,
                                        batch_number settled_end) {
  const auto end = dropped.back()->facts().end_number();
  const auto path = path_in(directory_, layout::first_producers_name);
  // The file was settled when it was written. After a restart `settled_end` may lie before it.
  auto first = read_snapshot(door_, path, log_, no_end);
  if (!first)
    return tl::unexpected(first.error());
  if (*first) {
    known_ = (*first)->end;
    table_ = std::move((*first)->table);
  }
  if (known_ >= end)
    return std::move(table_);
  // Mostly the last one that was written for a closed segment is settled by now.
  auto newest = read_snapshot(door_, path_in(directory_), log_, no_end);
  if (!newest)
    return tl::unexpected(newest.error());
  if (*newest && (*newest)->end >= end && (*newest)->end <= settled_end) {
    known_ = (*newest)->end;
    table_ = std::move((*newest)->table);
  } else {
    const auto start = dropped.front()->facts().id.first;
    if (*newest && known_ < start && start != first_batch_number)
      return fail(errc::exhausted); // a log that was not replicated when its start was dropped
    for (const auto& each : dropped)
      if (each->facts().end_number() > known_)
        if (const auto taken = take_closed(each->facts()); !taken)
          return tl::unexpected(taken.error());
  }
  // An empty table is stored too. A leader's next trim could otherwise wait for a commit, which
  // needs a new start of a follower, which in turn waits for that trim.
  const auto written =
      write_file_atomically(door_, path, encode_producers(log_, known_, table_, *formats_));
  return written ? result<producer_table>{std::move(table_)} : tl::unexpected(written.error());
}

result<> recovering::take_closed(const segment_facts& facts) {
  const auto mapped = load_index(door_, layout::join(directory_, layout::index_name(facts.id)));
  if (mapped == nullptr || mapped->bytes().size() < index_header_bytes)
    return fail(errc::io_failed, ENOENT); // recovery has just checked it
  auto data =
      open_past_gaps(door_, layout::join(directory_, layout::closed_name(facts.id, facts.last_ns)),
                     {.read_only = true});
  if (!data)
    return tl::unexpected(data.error());
  const auto taken =
      take(**data, facts, encoded_index{mapped->bytes().subspan(index_header_bytes)});
  return taken && mapped->failed() ? fail(errc::io_failed, EIO) : taken;
}

void recovering::note_unreadable(batch_number number, const index_entry& entry) {
  if (unreadable_.empty()) // The log's owner reports each batch, at a limited rate.
    runtime::log(log_level::warning, "producer_of_batch_not_readable",
                 {{"log", log_.value}, {"batch", number.value}});
  is_complete_ = false;
  if (unreadable_.size() < damaged_batches_max)
    unreadable_.push_back({number, entry.offset, entry.end_offset()});
}

// Index entries have no checksum. So their flags spare the headers only of a log without producers.
result<> recovering::take(file& data, const segment_facts& facts, const index_view& index) {
  header_reader headers{data, facts.file_bytes};
  const auto first = facts.id.first.value;
  for (auto at = std::max(known_.value, first) - first; at < index.size(); ++at) {
    const auto entry = index.entry(at);
    if (!entry.stamped && !entry.control && !entry.transactional && table_.size() == 0)
      continue;
    const auto header = headers.read(entry, at == 0 ? chain_seed(log_, facts.id.first)
                                                    : index.entry(at - 1).header_crc);
    if (!header && header.error().code != errc::corrupt)
      return tl::unexpected(header.error());
    if (!header || header->is_stamped() != entry.stamped ||
        header->has(batch_flag::transactional) != entry.transactional ||
        header->has(batch_flag::marker) != entry.marker)
      note_unreadable(batch_number{first + at}, entry);
    const bool is_stamped = header ? header->is_stamped() : entry.stamped;
    saved_ = saved_ && !is_stamped;
    if (header && is_stamped)
      table_.appended(*header);
  }
  known_ = facts.end_number();
  return {};
}

result<> recovering::write_anew(batch_number end) {
  if (!may_change_files())
    return {};
  auto bytes = encode_producers(log_, end, table_, *formats_);
  const auto written = write_producers(door_, directory_, bytes);
  saved_ = saved_ || written;
  if (written || (written.error().system != ENOSPC && written.error().system != EDQUOT))
    return written;
  runtime::log(log_level::warning, "producers_wait_for_space",
               {{"log", log_.value}, {"directory", directory_}, {"errno", written.error().system}});
  owed_ = std::move(bytes);
  return {};
}

} // namespace

result<recovered_producers> recover_producers(disk& door, const std::string& directory, log_id log,
                                              std::span<const std::shared_ptr<segment>> segments,
                                              batch_number end, std::uint32_t formats,
                                              incomplete_table rule) {
  return recovering{door, directory, log, formats, rule}.run(segments, end);
}

result<producer_table> read_producers(disk& door, const std::string& directory, log_id log,
                                      std::span<const std::shared_ptr<segment>> segments,
                                      batch_number end) {
  auto found = recovering{door, directory, log, std::nullopt}.run(segments, end);
  return found ? result<producer_table>{std::move(found->table)} : tl::unexpected(found.error());
}

result<> write_producers(disk& door, const std::string& directory, byte_view encoded) {
  if (runtime::planted(runtime::plant::producers_not_noted))
    return {};
  return write_file_atomically(door, path_in(directory), encoded);
}

result<> forget_producers_from(disk& door, const std::string& directory, log_id log,
                               batch_number end) {
  const auto snapshot = read_snapshot(door, path_in(directory), log, end);
  if (!snapshot)
    return tl::unexpected(snapshot.error());
  return *snapshot ? result<>{} : remove_if_there(door, directory, layout::producers_name);
}

result<producer_table> keep_producers(disk& door, const std::string& directory, log_id log,
                                      std::span<const std::shared_ptr<segment>> dropped,
                                      batch_number settled_end, std::uint32_t formats) {
  return recovering{door, directory, log, formats}.keep(dropped, settled_end);
}

result<producer_table> first_producers(disk& door, const std::string& directory, log_id log) {
  auto known = read_snapshot(door, path_in(directory, layout::first_producers_name), log, no_end);
  if (!known)
    return tl::unexpected(known.error());
  return *known ? std::move((*known)->table) : producer_table{};
}

result<> begin_producers(disk& door, const std::string& directory, byte_view encoded) {
  if (const auto gone = remove_if_there(door, directory, layout::producers_name); !gone)
    return gone;
  if (encoded.empty())
    return remove_if_there(door, directory, layout::first_producers_name);
  return write_file_atomically(door, path_in(directory, layout::first_producers_name), encoded);
}

} // namespace lance::storage
