#include "storage/recovery/cut_log.hpp"

#include <algorithm>

#include "storage/format/fence_note.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/log_files.hpp"
#include "storage/recovery/compacted_recovery.hpp"
#include "storage/recovery/open_log.hpp"
#include "storage/recovery/producer_recovery.hpp"
#include "storage/recovery/recovery.hpp"
#include "storage/segments/outcomes_file.hpp"

namespace lance::storage {

namespace {

result<> refuse_fenced(disk& disk, const std::string& directory) {
  const auto note = find_fence_note(disk, directory);
  if (!note)
    return tl::unexpected(note.error());
  return *note ? fail(errc::log_fenced) : result<>{};
}

class cutting {
 public:
  cutting(disk& disk, const std::string& directory, const cut_wish& wish)
      : disk_(disk), directory_(directory), wish_(wish) {}

  result<cut_report> run();

 private:
  result<> judge();
  result<> forget_outcomes();
  result<> remove_behind();
  result<> remove(const log_file& one);
  result<> keep_numbers();
  result<> shorten();
  result<> cut_index(std::size_t entries);
  result<> reopen();

  [[nodiscard]] std::string path(std::string_view name) const {
    return layout::join(directory_, name);
  }

  disk& disk_;
  const std::string& directory_;
  const cut_wish& wish_;
  std::vector<log_file> segments_;
  std::size_t kept_ = 0; // leading segments that keep a batch
  // The last segment that stays; if none does, the first one that is removed.
  std::unique_ptr<file> data_;
  recovered_segment edge_;
  cut_report report_;
};

result<cut_report> cutting::run() {
  if (const auto well = refuse_fenced(disk_, directory_); !well)
    return tl::unexpected(well.error());
  auto files = list_log_files(disk_, directory_);
  if (!files)
    return tl::unexpected(files.error());
  segments_ = std::move(files->segments);
  auto done = judge();
  if (done)
    done = forget_producers_from(disk_, directory_, wish_.log, wish_.end);
  if (done)
    done = forget_outcomes();
  if (done && kept_ == 0 && !segments_.empty())
    done = keep_numbers();
  if (done)
    done = remove_behind();
  if (done && kept_ > 0)
    done = shorten();
  if (!done)
    return tl::unexpected(done.error());
  return report_;
}

// All requests that must be rejected are rejected here, before anything is changed.
result<> cutting::judge() {
  if (wish_.end < wish_.committed_end)
    return fail(errc::invalid_request);
  kept_ = static_cast<std::size_t>(std::ranges::count_if(
      segments_, [&](const auto& one) { return one.segment().first < wish_.end; }));
  if (segments_.empty()) {
    const auto start = read_log_start(disk_, directory_, wish_.log);
    if (!start)
      return tl::unexpected(start.error());
    const auto end = *start ? (*start)->next_number : first_batch_number;
    return wish_.end == end ? result<>{} : fail(errc::invalid_request);
  }
  if (wish_.end < segments_.front().segment().first)
    return fail(errc::invalid_request);
  auto one = segments_[kept_ == 0 ? 0 : kept_ - 1];
  auto data = disk_.open(path(one.name), {});
  if (!data)
    return tl::unexpected(data.error());
  data_ = std::move(*data);
  data_->set_read_ahead(false); // the log is opened next: see end_of_data() in quarantine.cpp
  one.facts.kind = layout::file_kind::active_segment; // every batch is needed, also of a closed one
  auto edge = recover_segment(disk_, directory_, wish_.log, one, *data_);
  if (!edge)
    return tl::unexpected(edge.error());
  edge_ = std::move(*edge);
  if (kept_ == 0)
    return edge_.entries.empty() ? fail(errc::corrupt) : result<>{};
  if (wish_.end <= edge_.facts.end_number())
    return {};
  return fail(edge_.damaged || kept_ < segments_.size() ? errc::corrupt : errc::invalid_request);
}

// As retention does before the last segment goes.
result<> cutting::keep_numbers() {
  const auto& facts = edge_.facts;
  log_start numbers{wish_.log, wish_.end, facts.first_offset, facts.first_record, wish_.base_term,
                    {},        0};
  numbers.compacted = has_compacted_list(disk_, directory_);
  numbers.remote = disk_.exists(remote::manifest_path(directory_));
  return write_log_start(disk_, directory_, numbers);
}

// The outcomes of a segment that changes are deleted first, and durably.
result<> cutting::forget_outcomes() {
  bool removed = false;
  for (auto at = kept_ == 0 ? 0 : kept_ - 1; at < segments_.size(); ++at) {
    const auto name = path(layout::outcomes_name(segments_[at].segment()));
    if (!disk_.exists(name))
      continue;
    if (const auto gone = disk_.remove(name); !gone)
      return gone;
    removed = true;
  }
  return removed ? disk_.sync_directory(directory_) : result<>{};
}

// Newest first, each durably: after a crash at any moment the rest is a log.
result<> cutting::remove_behind() {
  while (segments_.size() > kept_) {
    if (const auto gone = remove(segments_.back()); !gone)
      return gone;
    segments_.pop_back();
    ++report_.segments_removed;
  }
  return {};
}

// The index first: an index without its segment would say that another program deleted the segment.
result<> cutting::remove(const log_file& one) {
  if (const auto gone = remove_index(disk_, path(layout::index_name(one.segment()))); !gone)
    return gone;
  if (const auto gone = disk_.remove(path(one.name)); !gone)
    return gone;
  return disk_.sync_directory(directory_);
}

// The index first, because batches that it has and that are not there count as corrupted. Then the
// name, because a closed segment must end with its last batch.
result<> cutting::shorten() {
  const auto batches = wish_.end.value - edge_.facts.id.first.value;
  const bool shorter = batches < edge_.entries.size();
  auto done = shorter ? cut_index(std::min<std::size_t>(batches, edge_.sound_entries)) : result<>{};
  if (done)
    done = reopen();
  if (!done || !shorter)
    return done;
  const auto end = edge_.entries[batches - 1].file_end();
  report_.bytes_cut = edge_.facts.file_bytes - end;
  done = data_->truncate(end);
  return done ? data_->sync() : done;
}

// To entries that were intact before.
result<> cutting::cut_index(std::size_t entries) {
  const auto name = path(layout::index_name(edge_.facts.id));
  if (!disk_.exists(name))
    return {};
  auto index = disk_.open(name, {});
  if (!index)
    return tl::unexpected(index.error());
  const auto size = (*index)->size();
  if (!size)
    return tl::unexpected(size.error());
  const std::uint64_t wanted = entries == 0 ? 0 : index_header_bytes + entries * index_entry_bytes;
  auto done = *size > wanted ? (*index)->truncate(wanted) : result<>{};
  return done ? (*index)->sync() : done;
}

result<> cutting::reopen() {
  const auto& one = segments_[kept_ - 1];
  if (!one.is_closed())
    return {};
  report_.reopened = true;
  const auto renamed = disk_.rename(path(one.name), path(layout::active_name(one.segment())));
  return renamed ? disk_.sync_directory(directory_) : renamed;
}

} // namespace

result<cut_report> cut_log(disk& disk, const std::string& directory, const cut_wish& wish) {
  return cutting{disk, directory, wish}.run();
}

result<> begin_log_at(disk& disk, const std::string& directory, const log_start& start,
                      byte_view producers) {
  if (const auto well = refuse_fenced(disk, directory); !well)
    return well;
  const auto files = list_log_files(disk, directory);
  if (!files)
    return tl::unexpected(files.error());
  const auto& segments = files->segments;
  if (!segments.empty() && segments.back().segment().first >= start.next_number)
    return fail(errc::invalid_request);
  // An empty table spares the first trim a wait for a commit. All versions read it at level 1.
  const auto empty_table = encode_producers(start.log, start.next_number, {}, 1);
  if (producers.empty() && start.next_number != first_batch_number)
    producers = empty_table;
  // The state of producers belongs to the removed batches, and the new one comes with the call.
  // After a crash in between it does not fit the log, and recovery deletes it.
  if (const auto begun = begin_producers(disk, directory, producers); !begun)
    return begun;
  // Has no meaning while there is a segment.
  if (const auto noted = write_log_start(disk, directory, start); !noted)
    return noted;
  if (const auto installed = install_compacted_part(disk, directory, start); !installed)
    return installed;
  if (const auto installed = install_remote_part(disk, directory, start); !installed)
    return installed;
  // Oldest first: what remains after a crash ends where the log ended.
  for (std::size_t at = 0; at < segments.size(); ++at) {
    const auto& one = segments[at];
    if (at + 1 == segments.size())
      if (const auto synced = disk.sync_directory(directory); !synced)
        return synced;
    if (const auto gone = disk.remove(layout::join(directory, one.name)); !gone)
      return gone;
    (void)disk.remove(layout::join(directory, layout::index_name(one.segment())));
    (void)remove_outcomes(disk, directory, one.segment());
  }
  return disk.sync_directory(directory);
}

} // namespace lance::storage
