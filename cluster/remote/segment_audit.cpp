#include "cluster/remote/segment_audit.hpp"

#include <algorithm>
#include <utility>

#include "cluster/remote/bucket_listing.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"
#include "storage/remote/manifest.hpp"

namespace lance::cluster::remote {

namespace {

enum class audited_object : std::uint8_t { intact, missing, wrong_size, store_failed };

/// Looks up the segments of one log in ascending order, and lists only as far as they reach.
class audit_cursor {
 public:
  audit_cursor(bucket_client bucket, log_id log)
      : log_(log), pages_(bucket, {.prefix = storage::remote::folder_of_log(log)}) {}

  task<audited_object> find(const storage::remote::segment_metadata& segment) {
    const auto key = storage::remote::text_of(storage::remote::key_of(log_, segment));
    while (pages_.has_more() && (page_.empty() || page_.back().key < key)) {
      auto next = co_await pages_.next();
      if (!next)
        co_return audited_object::store_failed;
      page_ = std::move(next->objects);
    }
    const auto found = std::ranges::lower_bound(page_, key, {}, &listed_object::key);
    if (found == page_.end() || found->key != key)
      co_return audited_object::missing;
    co_return found->size == storage::remote::object_bytes(segment) ? audited_object::intact
                                                                    : audited_object::wrong_size;
  }

 private:
  log_id log_;
  bucket_listing pages_;
  std::vector<listed_object> page_;
};

// Opens the manifest for each page, because retention may replace the file during an audit.
result<std::vector<storage::remote::manifest_entry>>
read_manifest_page(storage::disk& files, const storage::remote::object_source& source,
                   batch_number from) {
  auto manifest = storage::remote::manifest::open(files, source.directory, source.log);
  if (!manifest)
    return tl::unexpected{manifest.error()};
  const auto first = manifest->prefix_end(manifest->first(), [from](const auto& each) {
    return each.metadata.facts.end_number() <= from;
  });
  if (!first)
    return tl::unexpected{first.error()};
  return manifest->entries(*first, std::min(*first + page_entries_max, manifest->end()));
}

void add_missing_segment(std::vector<missing_range>& ranges, const storage::segment_facts& segment,
                         bool has_wrong_size) {
  if (ranges.empty() ||
      (ranges.back().end.number != segment.id.first && ranges.size() < missing_ranges_max))
    ranges.push_back({.begin = storage::begin_place(segment)});
  auto& range = ranges.back();
  range.end = storage::end_place(segment);
  ++range.objects;
  range.has_wrong_size = range.has_wrong_size || has_wrong_size;
}

} // namespace

result<storage::remote::segment_metadata>
read_key_metadata(storage::disk& files, const storage::remote::object_source& source,
                  const storage::segment_facts& facts) {
  const auto mapped =
      files.map(storage::layout::join(source.directory, storage::layout::index_name(facts.id)));
  if (!mapped)
    return tl::unexpected{mapped.error()};
  const auto bytes = (*mapped)->bytes();
  if (bytes.size() < storage::index_header_bytes + facts.batches * storage::index_entry_bytes)
    return fail(errc::corrupt);
  const storage::encoded_index index{
      bytes.subspan(storage::index_header_bytes, facts.batches * storage::index_entry_bytes)};
  return storage::remote::segment_metadata{.facts = facts,
                                           .last_crc = index.entry(facts.batches - 1).header_crc,
                                           .chunk_bytes = source.chunk_bytes};
}

task<bool> audit_segments(runtime::task_scheduler& scheduler, bucket_client bucket,
                          storage::disk& files, const segment_job& job, segment_outcome& outcome) {
  audit_cursor cursor{bucket, job.source.log};
  for (batch_number from{}; from < job.manifest_end;) {
    const auto read = [&](const runtime::stop_flag&) {
      return read_manifest_page(files, job.source, from);
    };
    const auto page = co_await scheduler.offload(runtime::work_class::upload, read);
    outcome.is_incomplete = !page;
    if (!page || page->empty())
      break;
    for (const auto& entry : *page) {
      from = entry.metadata.facts.end_number();
      // The object of a later entry may be younger than the listing.
      if (entry.metadata.is_gap() || from > job.manifest_end)
        continue;
      const auto found = co_await cursor.find(entry.metadata);
      if (found == audited_object::store_failed)
        co_return false;
      if (found != audited_object::intact)
        add_missing_segment(outcome.missing, entry.metadata.facts,
                            found == audited_object::wrong_size);
    }
  }
  for (const auto& facts : job.segments) {
    const auto read = [&](const runtime::stop_flag&) {
      return read_key_metadata(files, job.source, facts);
    };
    const auto metadata = co_await scheduler.offload(runtime::work_class::upload, read);
    // The segment was offloaded or deleted meanwhile, or its upload will report the error.
    auto found = audited_object::missing;
    if (metadata)
      found = co_await cursor.find(*metadata);
    if (found == audited_object::store_failed)
      co_return false;
    (found == audited_object::intact ? outcome.stored : outcome.absent).push_back(facts);
  }
  co_return true;
}

} // namespace lance::cluster::remote
