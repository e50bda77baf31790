#include "storage/recovery/restored_log.hpp"

#include <algorithm>

#include "storage/format/log_files.hpp"
#include "storage/format/log_start.hpp"
#include "storage/recovery/compacted_recovery.hpp"
#include "storage/recovery/producer_recovery.hpp"
#include "storage/remote/manifest.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::storage {

namespace {

// The control batch of a deletion may not have reached the bucket, so the last batch stands for it.
std::vector<std::byte> restored_producers(const restored_log& what) {
  const auto border = what.border();
  batch_header deletion;
  deletion.flags = batch_flag::control;
  deletion.number = batch_number{border.number.value - 1};
  deletion.producer_sequence = std::min(what.first_kept, border.record).value;
  producer_table table;
  table.appended(deletion);
  return encode_producers(what.log, border.number,
                          deletion.deletes_before() ? table : producer_table{});
}

} // namespace

result<> write_restored_log(disk& files, const std::string& directory, const restored_log& what) {
  const auto names = list_log_files(files, directory);
  if (!names)
    return tl::unexpected(names.error());
  if (!names->segments.empty())
    return fail(errc::invalid_request);
  const auto border = what.border();
  const auto last = what.entries.empty() ? segment_facts{} : what.entries.back().facts;
  const log_start start{.log = what.log,
                        .next_number = border.number,
                        .next_offset = border.offset,
                        .next_record = border.record,
                        .last_term = what.last_term(),
                        .last_key = {last.last_elapsed_ns + 1, 0},
                        .last_time_ns = last.last_ns,
                        .remote = true};
  auto done = make_log_directory(files, directory);
  if (done)
    done = install_compacted_part(files, directory, start);
  if (done)
    done = remote::write_manifest(files, directory, what.log, what.entries, border);
  if (done)
    done = begin_producers(files, directory, restored_producers(what));
  return done ? write_log_start(files, directory, start) : done;
}

} // namespace lance::storage
