#include "actors/kafka/time_lookup.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "runtime/formats.hpp"
#include "runtime/released_formats.hpp"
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
    if (head.base_offset < first_kept_)
      cut_batch_end_ = head.base_offset + head.last_offset_delta + 1;
    wire::kafka::record_reader reader{head, *records};
    for (auto record = reader.next(); record && !is_over(); record = reader.next())
      note(record->offset, record->timestamp);
    return records->size();
  }

  [[nodiscard]] bool is_over() const noexcept {
    return found_.error != error_code::none || (!greatest_ && found_.offset >= 0);
  }
  [[nodiscard]] const timed_record& found() const noexcept { return found_; }
  /// Returns the end of a partly deleted batch, if a deleted record is newer than all found ones.
  [[nodiscard]] std::optional<std::uint64_t> end_of_misleading_batch() const noexcept {
    if (is_over() || deleted_time_ <= found_.time)
      return std::nullopt;
    return static_cast<std::uint64_t>(cut_batch_end_);
  }

 private:
  void note(std::int64_t offset, std::int64_t time) noexcept {
    if (offset < first_kept_)
      deleted_time_ = std::max(deleted_time_, time);
    if (time < bound_ || offset < first_kept_ || time == found_.time)
      return;
    found_ = {error_code::none, offset, time};
    bound_ = time;
  }

  std::int64_t bound_;
  const std::int64_t first_kept_;
  const bool greatest_;
  timed_record found_;
  std::int64_t deleted_time_ = -1;
  std::int64_t cut_batch_end_ = 0;
  wire::kafka::expander expander_;
};

wire::offset_lookup_request lookup_for(const time_question& question, bool uncommitted) {
  switch (question.timestamp) {
  case of_newest_record:
    return {question.log, wire::lookup_kind::newest_record, 0, uncommitted};
  case of_local_begin:
    return {question.log, wire::lookup_kind::local_start, 0, uncommitted};
  case of_last_uploaded:
    return {question.log, wire::lookup_kind::uploaded_end, 0, uncommitted};
  default: // The index has its greatest time for all batches with later ones.
    return {question.log, wire::lookup_kind::record_time_ms,
            std::min(static_cast<std::uint64_t>(question.timestamp), storage::record_time_ms_max),
            uncommitted};
  }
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

task<timed_record> complete_lookup(request_context& host, time_question question,
                                   wire::offset_lookup_reply batch) {
  const auto record = static_cast<std::int64_t>(batch.first_record.value);
  if (question.timestamp == of_local_begin || question.timestamp == of_last_uploaded)
    co_return timed_record{.offset = question.timestamp == of_local_begin ? record : record - 1};
  const bool greatest = question.timestamp == of_newest_record;
  record_search search{greatest ? 0 : question.timestamp, batch.first_record, greatest};
  const auto end = greatest ? batch.range_end() : byte_offset{~std::uint64_t{0}};
  const auto found = co_await search_batches(host, question.log, batch.offset, end, search);
  // The index has one time for a whole batch. If DeleteRecords has removed the record with that
  // time, the newest remaining record may be in any later batch.
  const auto from = search.end_of_misleading_batch();
  if (!greatest || !from || found.error != error_code::none ||
      runtime::level_of(host.chosen().formats) < runtime::newest_record_from_level)
    co_return found;
  auto lookup = lookup_for(question, host.has_transactions());
  lookup.value = *from;
  const auto request = wire::encode(lookup);
  const auto reply =
      co_await host.ask(wire::command::offset_lookup, {request.begin(), request.end()});
  const auto later = reply ? wire::decode_offset_reply(*reply) : fail(reply.error().code);
  if (!later)
    co_return timed_record{wire::kafka::code_of(later.error().code)};
  co_return co_await search_batches(host, question.log, later->offset, later->range_end(), search);
}

} // namespace

task<std::vector<timed_record>> find_records(request_context& host,
                                             std::span<const time_question> questions) {
  std::vector<timed_record> found(questions.size(), {error_code::not_leader_or_follower});
  std::vector<std::size_t> asked;
  std::vector<std::vector<std::byte>> payloads;
  for (std::size_t at = 0; at < questions.size(); ++at) {
    // An older leader does not know this lookup. The client then asks the leader itself.
    if (questions[at].timestamp == of_newest_record &&
        runtime::level_of(host.chosen().formats) < runtime::kafka_reads_level &&
        host.view().leaders.where(questions[at].log).at == place::node)
      continue;
    const auto payload = wire::encode(lookup_for(questions[at], host.has_transactions()));
    payloads.emplace_back(payload.begin(), payload.end());
    asked.push_back(at);
  }
  if (asked.empty())
    co_return found;
  const auto replies = co_await host.ask_all(wire::command::offset_lookup, std::move(payloads));
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto batch =
        replies[i] ? wire::decode_offset_reply(*replies[i]) : fail(replies[i].error().code);
    if (batch)
      found[asked[i]] = co_await complete_lookup(host, questions[asked[i]], *batch);
    else
      found[asked[i]] = {wire::kafka::code_of(batch.error().code)};
  }
  co_return found;
}

} // namespace lance::actors::kafka
