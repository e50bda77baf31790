#include "actors/kafka/time_lookup.hpp"

#include <algorithm>
#include <utility>

#include "runtime/formats.hpp"
#include "storage/format/batch_header.hpp"
#include "wire/batch_commands.hpp"
#include "wire/kafka/expander.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors::kafka {

namespace {

/// The record is often in the first batches. Each further read is four times as long, up to the
/// second number, which is also how much is decompressed before the lane serves other clients.
constexpr std::uint32_t first_search_bytes = 16 * KiB;
constexpr std::uint32_t search_bytes_max = 1 * MiB;

/// Looks through batches, in their order, for a record whose time reaches a bound.
class record_search {
 public:
  /// Records below `first_kept` are deleted. With `greatest`, each record that is found raises the
  /// bound and the search goes on.
  record_search(std::int64_t bound, record_number first_kept, bool greatest)
      : bound_(bound), first_kept_(static_cast<std::int64_t>(first_kept.value)),
        greatest_(greatest) {}

  /// Returns the bytes that it had to decompress or parse.
  std::size_t look_into(const wire::batch_entry& entry, byte_view payload) {
    const auto first = static_cast<std::int64_t>(entry.first_record.value);
    if (!entry.record_batch) { // all records of an LWP batch have the time of its append
      note(std::max(first, first_kept_), static_cast<std::int64_t>(entry.time_ns / ms_in_ns));
      return 0;
    }
    auto head = wire::kafka::read_batch_head(payload.data());
    head.base_offset = entry.base_offset(head.last_offset_delta);
    // Some producers do not fill in the greatest time, or repeat the first one there.
    const bool head_knows =
        head.append_time || head.max_timestamp > std::max<std::int64_t>(head.first_timestamp, 0);
    if (head.records == 0 || (head_knows && head.max_timestamp < bound_))
      return 0;
    const auto records =
        expander_.expand(head.compression, payload.subspan(wire::kafka::batch_head_bytes),
                         wire::kafka::expanded_bytes_max);
    if (!records) {
      found_ = {error_code::corrupt_message};
      return 0;
    }
    wire::kafka::record_reader reader{head, *records};
    for (auto record = reader.next(); record && !is_over(); record = reader.next())
      note(record->offset, record->timestamp);
    return records->size();
  }

  [[nodiscard]] bool is_over() const noexcept {
    return found_.error != error_code::none || (!greatest_ && found_.offset >= 0);
  }
  [[nodiscard]] const timed_record& found() const noexcept { return found_; }

 private:
  void note(std::int64_t offset, std::int64_t time) noexcept {
    if (time < bound_ || offset < first_kept_ || time == found_.time)
      return;
    found_ = {error_code::none, offset, time};
    bound_ = time;
  }

  std::int64_t bound_;
  const std::int64_t first_kept_;
  const bool greatest_;
  timed_record found_;
  wire::kafka::expander expander_;
};

task<answered<wire::offset_lookup_reply>> look_up_batch(request_context& host,
                                                        wire::offset_lookup_request request) {
  request.uncommitted = host.has_transactions();
  const auto bytes = wire::encode(request);
  co_return co_await ask_for<wire::offset_lookup_reply>(
      host, wire::command::offset_lookup, {bytes.begin(), bytes.end()}, wire::decode_offset_reply);
}

/// Reads the batches in [at, end), or up to the end of the log, until the search is over.
task<timed_record> search_batches(request_context& host, log_id log, byte_offset at,
                                  byte_offset end, record_search& search) {
  for (auto most = first_search_bytes; at < end && !search.is_over();
       most = std::min(4 * most, search_bytes_max)) {
    const auto request =
        wire::encode(wire::fetch_batches_request{.log = log,
                                                 .start = at,
                                                 .max_bytes = most,
                                                 .formats = true,
                                                 .uncommitted = host.has_transactions(),
                                                 .gaps = host.has_compaction()});
    const auto reply =
        co_await host.ask(wire::command::fetch_batches, {request.begin(), request.end()});
    if (!reply)
      co_return timed_record{wire::kafka::code_of(reply.error().code)};
    auto batches = wire::batches_view::decode(*reply);
    if (!batches)
      co_return timed_record{error_code::unknown_server_error};
    if (batches->head().batch_count == 0)
      break;
    for (std::size_t parsed = 0; parsed < search_bytes_max && at < end && !search.is_over();) {
      const auto batch = batches->next();
      if (!batch)
        break;
      parsed += search.look_into(batch->entry, batch->payload);
      at = batches->next_offset();
    }
  }
  co_return search.found();
}

} // namespace

task<timed_record> find_record_since(request_context& host, log_id log, std::int64_t time) {
  // The index has its greatest time for all batches with later ones.
  const wire::offset_lookup_request request{
      log, wire::lookup_kind::record_time_ms,
      std::min(static_cast<std::uint64_t>(time), storage::record_time_ms_max)};
  const auto first = co_await look_up_batch(host, request);
  if (!first)
    co_return timed_record{wire::kafka::code_of(first.error().code)};
  record_search search{time, first->first_record, false};
  co_return co_await search_batches(host, log, first->offset, byte_offset{~std::uint64_t{0}},
                                    search);
}

task<timed_record> find_newest_record(request_context& host, log_id log) {
  // An older leader does not know this lookup. The client then asks the leader itself.
  if (runtime::level_of(host.chosen().formats) < runtime::kafka_reads_level &&
      host.view().leaders.where(log).at == place::node)
    co_return timed_record{error_code::not_leader_or_follower};
  const wire::offset_lookup_request request{log, wire::lookup_kind::newest_record, 0};
  const auto range = co_await look_up_batch(host, request);
  if (!range)
    co_return timed_record{wire::kafka::code_of(range.error().code)};
  record_search search{0, range->first_record, true};
  co_return co_await search_batches(host, log, range->offset, range->range_end(), search);
}

} // namespace lance::actors::kafka
