#include "storage/integrity/stored_batches.hpp"

#include <algorithm>
#include <vector>

#include "storage/format/batch_walk.hpp"
#include "storage/format/log_files.hpp"
#include "storage/integrity/compacted_check.hpp"

namespace lance::storage {

namespace {

/// Gives each intact batch of the segment, with the open file, until `take` returns false or an
/// error.
result<> for_each_batch(disk& disk, const std::string& directory, log_id log,
                        const log_file& segment, bool verify_payloads,
                        const std::function<result<bool>(file&, const sealed_batch&)>& take) {
  const auto data = disk.open(layout::join(directory, segment.name), {.read_only = true});
  if (!data)
    return tl::unexpected{data.error()};
  batch_walk batches{**data, log, segment.segment(), verify_payloads};
  for (;;) {
    const auto next = batches.next();
    if (!next)
      return tl::unexpected{next.error()};
    if (!*next)
      return {};
    const auto more = take(**data, **next);
    if (!more)
      return tl::unexpected{more.error()};
    if (!*more)
      return {};
  }
}

result<stored_log> look_at_segments(disk& disk, const std::string& directory, log_id log) {
  const auto files = list_log_files(disk, directory);
  if (!files)
    return tl::unexpected{files.error()};
  const auto& segments = files->segments;
  stored_log found;
  // The newest segment may have been begun and never written.
  for (auto last = segments.rbegin(); last != segments.rend() && found.batches == 0; ++last) {
    const auto walked = for_each_batch(
        disk, directory, log, *last, false, [&](file&, const sealed_batch& one) -> result<bool> {
          found.batches = one.header.number.value + 1 - segments.front().segment().first.value;
          found.end_record = one.header.end_record();
          found.newest_ns = one.header.append_time_ns;
          return true;
        });
    if (!walked)
      return tl::unexpected{walked.error()};
  }
  if (found.batches == 0)
    return found;
  found.first = segments.front().segment().first;
  found.first_record = found.end_record;
  const auto begun = for_each_batch(disk, directory, log, segments.front(), false,
                                    [&](file&, const sealed_batch& one) -> result<bool> {
                                      found.first_record = one.header.first_record;
                                      return false;
                                    });
  return begun ? result<stored_log>{found} : tl::unexpected{begun.error()};
}

} // namespace

result<stored_log> look_at_log(disk& disk, const std::string& directory, log_id log) {
  const auto list = load_compacted_list(disk, directory);
  if (!list)
    return tl::unexpected{list.error()};
  auto found = look_at_segments(disk, directory, log);
  if (!found || !*list)
    return found;
  for (const auto& each : (*list)->files) {
    found->compacted_records += each.records;
    found->newest_ns = std::max(found->newest_ns, each.covers.last_ns);
  }
  return found;
}

result<> read_stored_batches(disk& disk, const std::string& directory, log_id log,
                             const std::function<result<>(byte_view payload)>& take) {
  const auto files = list_log_files(disk, directory);
  if (!files)
    return tl::unexpected{files.error()};
  std::vector<std::byte> payload;
  const auto read = [&](file& data, const sealed_batch& one) -> result<bool> {
    if (one.header.has(batch_flag::control) || one.header.has(batch_flag::lost))
      return true;
    payload.resize(one.header.payload_length);
    const auto got = data.read_now(one.position + batch_header_bytes, payload);
    if (!got)
      return tl::unexpected{got.error()};
    const auto taken = take(payload);
    return taken ? result<bool>{true} : tl::unexpected{taken.error()};
  };
  for (const auto& segment : files->segments)
    if (const auto walked = for_each_batch(disk, directory, log, segment, true, read); !walked)
      return walked;
  return {};
}

} // namespace lance::storage
