// `lnc mirror missing` prints the committed records that the source has and a forked topic lacks.
#include <algorithm>
#include <limits>
#include <thread>

#include "client/cli/commands/consume.hpp"
#include "client/cli/commands/consume_decoder.hpp"
#include "client/cli/commands/mirror.hpp"
#include "client/records/record_batch_walker.hpp"

namespace lance::client::cli {

namespace {

class missing_printer {
 public:
  missing_printer(context& shared, const missing_options& options, consume_options style)
      : shared_(shared), options_(options), style_(std::move(style)), server_(shared.connection()) {
  }

  exit_code run() {
    const auto list = find_link(server_, {.link = options_.link, .topics = {options_.topic}});
    if (!list)
      return shared_.give_up(list.error());
    const auto count = list->topics.front().partition_count;
    // The source may have more partitions than the copy, so the cluster's refusal ends the loop. A
    // deleted topic has no partitions, and the cluster then says why it cannot answer.
    for (auto partition = options_.partition.value_or(0); wants_more(); ++partition) {
      const auto printed = print_partition(partition);
      const bool is_absent =
          !printed && partition >= std::max(count, 1U) &&
          printed.error().sentence.find(" has no partition ") != std::string::npos;
      if (is_absent && options_.partition)
        return shared_.give_up(trouble{exit_code::not_found, "topic '" + options_.topic +
                                                                 "' has no partition " +
                                                                 std::to_string(partition)});
      if (!printed && !is_absent)
        return shared_.give_up(printed.error());
      if (is_absent || options_.partition)
        break;
    }
    if (is_incomplete_)
      return exit_code::unavailable;
    if (printed_ == 0 && wants_more())
      shared_.notice("no committed record of the source is missing");
    return exit_code::done;
  }

 private:
  [[nodiscard]] bool wants_more() const {
    return printed_ < options_.count.value_or(std::numeric_limits<std::uint64_t>::max()) &&
           shared_.io.out.good() && !registry_failed_;
  }

  // The first page sets the end, because a producer may still write to the source.
  outcome<> print_partition(std::uint32_t partition) {
    wire::ask_mirror_request asked{.question = wire::mirror_question::missing,
                                   .link = {.name = options_.link},
                                   .topic = options_.topic,
                                   .partition = partition};
    auto end = std::numeric_limits<std::int64_t>::max();
    for (auto stuck_until = deadline::after(shared_.patience()); wants_more();) {
      const auto page = read_missing(server_, asked);
      if (!page)
        return tl::unexpected{page.error()};
      end = std::min(end, page->end);
      if (page->next > asked.from) {
        if (auto printed = print_batches(partition, page->batches); !printed)
          return printed;
        asked.from = page->next;
        stuck_until = deadline::after(shared_.patience());
      } else if (page->next < end) {
        // A transaction often spans all partitions, so the command waits only at the first one.
        if (is_incomplete_ || stuck_until.passed()) {
          is_incomplete_ = true;
          shared_.complain("partition " + std::to_string(partition) +
                           " is not printed from offset " + std::to_string(page->next) +
                           " on, because a transaction is open at the source: repeat the command "
                           "when it has ended");
          break;
        }
        std::this_thread::sleep_for(consume_slice);
      }
      if (page->next >= end)
        break;
    }
    return {};
  }

  outcome<> print_batches(std::uint32_t partition, byte_view batches) {
    constexpr std::size_t length_end = 12; // A batch's length counts from this byte on.
    const auto damaged = [&](const std::string& where) {
      return refuse(errc::corrupt, "the source has a corrupted batch in partition " +
                                       std::to_string(partition) + where);
    };
    while (!batches.empty() && wants_more()) {
      if (batches.size() < wire::kafka::batch_head_bytes)
        return damaged("");
      const auto head = wire::kafka::read_batch_head(batches.data());
      const auto size = length_end + static_cast<std::uint32_t>(head.length);
      const auto where = " at offset " + std::to_string(head.base_offset);
      if (size > batches.size() || head.base_offset < 0 || head.last_offset_delta < 0)
        return damaged(where);
      // The source may have compacted the batch, so it is read as a sparse one.
      const wire::batch_entry entry{
          .first_record = record_number{static_cast<std::uint64_t>(head.base_offset)},
          .time_ns =
              static_cast<std::uint64_t>(std::max<std::int64_t>(head.max_timestamp, 0)) * ms_in_ns,
          .record_count = static_cast<std::uint32_t>(head.last_offset_delta) + 1,
          .payload_length = static_cast<std::uint32_t>(size),
          .record_batch = true,
          .sparse = true};
      walker_.begin({entry, batches.first(size)});
      if (!print_records(partition))
        return damaged(where);
      batches = batches.subspan(size);
    }
    return {};
  }

  // Returns false if the batch is corrupted.
  bool print_records(std::uint32_t partition) {
    auto& out = shared_.io.out;
    const std::function<void()> drain = [&out] { out.settle(); };
    for (; wants_more(); ++printed_) {
      const auto one = walker_.next();
      if (!one || !*one)
        return one.has_value();
      const auto decoded =
          style_.decoder != nullptr ? style_.decoder->decode(**one) : decoded_record{};
      if (!decoded) {
        registry_failed_ = true;
        break;
      }
      if (style_.decoder != nullptr)
        style_.decoder->report(partition, **one, *decoded);
      append_record(out.buffer(), shared_, style_, partition, **one, *decoded, drain);
      out.settle();
    }
    return true;
  }

  context& shared_;
  const missing_options& options_;
  const consume_options style_;
  admin server_;
  record_batch_walker walker_;
  std::uint64_t printed_ = 0;
  bool is_incomplete_ = false;
  bool registry_failed_ = false; ///< The decoder reports the failure at the end.
};

} // namespace

exit_code print_missing(context& shared, const missing_options& options) {
  if (shared.json && (options.hex || options.raw || options.format))
    return shared.wrong_usage("--json cannot be combined with --format, --hex or --raw");
  consume_options style;
  style.topic = options.topic;
  style.hex = options.hex;
  style.raw = options.raw;
  style.decode = options.decode;
  if (options.format) {
    auto format =
        record_format::parse(*options.format, {options.hex, shared.io.output_is_terminal()});
    if (!format)
      return shared.wrong_usage("--format: " + format.error().sentence);
    style.format = std::move(*format);
  }
  return with_decoder(shared, std::move(style), options.registry,
                      [&](const consume_options& complete) {
                        return missing_printer{shared, options, complete}.run();
                      });
}

} // namespace lance::client::cli
