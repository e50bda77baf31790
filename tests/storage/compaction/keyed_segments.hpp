// The fixture writes segments of keyed records to a simulated disk, and plays the log's part in a
// pass: it applies each switch, and deletes what that replaces.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "storage/compaction/batch_scanner.hpp"
#include "storage/compaction/pass.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/index_file.hpp"
#include "storage/segments/outcomes_file.hpp"
#include "tests/storage/sim_disk.hpp"
#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::storage::testing {

/// A record is written as "key=value", a tombstone as "key", and one without a key as "=value".
/// Reading puts the record's number and a colon in front, and gives "marker" for a marker.
using record_texts = std::vector<std::string>;

class keyed_segments {
 public:
  struct stored_batch {
    batch_header header;
    std::vector<std::byte> payload;

    [[nodiscard]] auto head() const { return wire::kafka::read_batch_head(payload.data()); }
  };

  explicit keyed_segments(std::uint64_t seed = 1) : files(seed) {
    LANCE_CHECK(files.make_directories(input.directory).has_value());
  }

  sim_disk files;
  pass_input input{.directory = "log",
                   .list = compacted_list::empty_at(log_id{7}, {}),
                   .limit = batch_number{~std::uint64_t{0}}};
  pass_counts counts; ///< The last pass had these counts.
  batch_number corrupted_input;

  /// The record at place n has the timestamp 1000 + n.
  static std::vector<std::byte> batch_of(const record_texts& records,
                                         wire::kafka::codec with = {}) {
    std::vector<std::byte> payload;
    wire::kafka::batch_builder builder{payload, {}};
    std::int64_t time = 1000;
    for (const std::string_view each : records) {
      const auto cut = each.find('=');
      builder.add(time++, cut == 0 ? std::nullopt : std::optional{as_bytes(each.substr(0, cut))},
                  cut > each.size() ? std::nullopt : std::optional{as_bytes(each.substr(cut + 1))});
    }
    LANCE_CHECK(builder.finish(with).has_value());
    return payload;
  }

  void add(const record_texts& records, wire::kafka::codec with = {}) {
    add_payload(batch_of(records, with), records.size(), batch_flag::record_batch);
  }
  void add_lwp(const record_texts& records) {
    std::vector<std::byte> payload;
    for (auto each : records) {
      const auto cut = each.find('=');
      const auto value = std::string{static_cast<char>(cut), '\0'} + each.erase(cut, 1);
      wire::append_record(payload, as_bytes(cut == 0 ? each : value), cut == 0 ? 0x01 : 0x10);
    }
    add_payload(payload, records.size(), 0);
  }
  void add_in_transaction(const record_texts& records) {
    add_payload(batch_of(records), records.size(),
                batch_flag::record_batch | batch_flag::transactional | batch_flag::counts_records,
                sequence_in_transaction(transaction_, 0));
  }
  void end_transaction(bool commit) {
    std::vector<std::byte> payload;
    wire::kafka::append_marker_batch(payload, {.producer = 9, .commit = commit});
    add_payload(payload, 1,
                batch_flag::record_batch | batch_flag::transactional | batch_flag::marker,
                sequence_in_transaction(transaction_++, commit ? 1 : 0));
  }
  void add_payload(byte_view payload, std::size_t records, std::uint16_t flags,
                   std::uint64_t sequence = 0) {
    batch_header header;
    header.flags = flags;
    header.log = input.list.log;
    header.number = end_.number;
    header.offset = end_.offset;
    header.first_record = end_.record;
    header.record_count = static_cast<std::uint32_t>(records);
    header.payload_length = static_cast<std::uint32_t>(payload.size());
    header.payload_crc = wire::checksum(header.payload_sum(), payload);
    header.append_time_ns = end_.number.value * s_in_ns;
    header.key = wire::sort_key::make(header.append_time_ns, node_id{1}, 0, 0);
    header.producer_id = sequence == 0 ? 0 : 9;
    header.producer_sequence = sequence;
    header.record_time_ms = header.has(batch_flag::record_batch) ? 999 + records : 0;
    end_ = {batch_number{end_.number.value + 1}, header.end_offset(), header.end_record()};
    active_.push_back({header, {payload.begin(), payload.end()}});
  }
  [[nodiscard]] record_number end_record() const noexcept { return end_.record; }

  /// Makes a durable, closed segment of the batches that were added since the previous one.
  void roll() {
    const auto facts = active_facts();
    std::vector<std::byte> bytes;
    active_index index;
    active_.front().header.flags |= batch_flag::starts_segment;
    auto previous = chain_seed(input.list.log, facts.id.first);
    for (auto& [header, payload] : active_) {
      const auto position = bytes.size();
      bytes.resize(position + batch_header_bytes);
      encode(header, previous, &bytes[position]);
      bytes.insert(bytes.end(), payload.begin(), payload.end());
      index.add(entry_of({header, facts.id, position}));
      previous = header.header_crc;
    }
    REQUIRE(write_index(files, index_path_of(facts), input.list.log, facts.id, index, 0, true));
    REQUIRE(write_file_atomically(files, path_of(facts), bytes));
    if (std::ranges::any_of(active_, [](const auto& each) { return each.header.is_stamped(); }))
      REQUIRE(write_file_atomically(
          files, layout::join(input.directory, layout::outcomes_name(facts.id)),
          active_outcomes().encode(outcomes_extent_of(input.list.log, facts))));
    input.segments.push_back({facts});
    active_.clear();
  }
  [[nodiscard]] std::string path_of(const segment_facts& facts) const {
    return layout::join(input.directory, layout::closed_name(facts.id, facts.last_ns));
  }

  /// Runs a pass to its end or its first error, or cancels it after so many steps.
  result<> compact(std::size_t steps = 100'000) {
    ++input.seed[1];
    auto given = input;
    if (!active_.empty())
      given.segments.push_back({active_facts(), active_outcomes()});
    compaction_pass pass{files, given};
    for (; !pass.done() && steps > 0; --steps) {
      const auto change = pass.step(block_bytes);
      counts = pass.counts();
      if (!change && change.error().code == errc::corrupt)
        corrupted_input = pass.corrupted_input();
      if (!change)
        return tl::unexpected(change.error());
      if (const auto done = *change ? apply(**change) : result<>{}; !done)
        return done;
    }
    return pass.done() ? result<>{} : fail(errc::closed);
  }

  /// Does what opening a log does with its compacted part.
  void reopen() {
    const auto list = read_compacted_list(files, input.directory, input.list.log);
    REQUIRE(list);
    input.list = list->value_or(compacted_list::empty_at(input.list.log, {}));
    REQUIRE(trim());
  }

  /// Returns the batches of all files, and checks the index of each compacted one.
  [[nodiscard]] std::vector<stored_batch> batches() {
    std::vector<stored_batch> found;
    for (const auto& each : input.list.files) {
      scan(each, found);
      const auto bytes = files.content(compacted_index_path(input.directory, each));
      const encoded_index index{believable_entries(bytes, input.list.log, each.stored.id)};
      REQUIRE(index.size() == each.stored.batches);
      REQUIRE(index.entry(index.size() - 1).file_end() ==
              files.content(compacted_path(input.directory, each)).size());
    }
    for (const auto& each : input.segments)
      scan(each.facts, found);
    return found;
  }
  [[nodiscard]] record_texts records() {
    record_texts found;
    for (const auto& each : batches())
      if (!each.header.has(batch_flag::control))
        add_texts(each, found);
    return found;
  }

 private:
  [[nodiscard]] std::string index_path_of(const segment_facts& facts) const {
    return layout::join(input.directory, layout::index_name(facts.id));
  }
  [[nodiscard]] segment_outcomes active_outcomes() const {
    segment_outcomes outcomes{active_.front().header.number};
    for (const auto& each : active_)
      if (each.header.has(batch_flag::transactional))
        outcomes.appended(each.header);
    return outcomes;
  }
  [[nodiscard]] segment_facts active_facts() const {
    const auto& first = active_.front().header;
    segment_facts facts;
    facts.id = {first.number, first.append_time_ns};
    facts.first_elapsed_ns = first.append_time_ns;
    facts.last_ns = facts.last_elapsed_ns = active_.back().header.append_time_ns;
    facts.batches = active_.size();
    facts.first_offset = first.offset;
    facts.first_record = first.first_record;
    facts.end_offset = end_.offset;
    facts.end_record = end_.record;
    for (const auto& each : active_)
      facts.file_bytes += each.header.image_bytes();
    return facts;
  }

  result<> apply(const compaction_switch& change) {
    REQUIRE(input.list.apply(change, 0, {}));
    const auto written = write_compacted_list(files, input.directory, input.list);
    return written ? trim() : written;
  }
  result<> trim() {
    auto done = remove_unlisted_files(files, input.directory, input.list);
    auto& segments = input.segments;
    while (done && !segments.empty() && segments[0].facts.id.first < input.list.border.number) {
      done = files.remove(path_of(segments[0].facts));
      if (done)
        done = remove_index(files, index_path_of(segments[0].facts));
      segments.erase(segments.begin());
    }
    return done;
  }

  void scan(const auto& facts, std::vector<stored_batch>& into) {
    batch_scanner scanner{files, input.directory, input.list.log};
    REQUIRE(scanner.open(facts));
    REQUIRE(scanner.read(GiB));
    while (!scanner.at_end()) {
      const auto [header, payload] = scanner.next().value().value();
      into.push_back({header, {payload.begin(), payload.end()}});
    }
  }
  void add_texts(stored_batch batch, record_texts& into) {
    if (!batch.header.has(batch_flag::record_batch)) {
      wire::batch_entry entry;
      entry.record_count = batch.header.record_count;
      const auto payload = std::exchange(batch.payload, {});
      wire::kafka::append_record_batch(batch.payload, entry, payload);
    }
    auto head = batch.head();
    LANCE_CHECK(head.checksum == wire::kafka::batch_checksum(batch.payload));
    head.base_offset =
        static_cast<std::int64_t>(batch.header.end_record().value) - 1 - head.last_offset_delta;
    const auto packed = byte_view{batch.payload}.subspan(wire::kafka::batch_head_bytes);
    wire::kafka::record_reader walk{head, expander_.expand(head.compression, packed, MiB).value()};
    while (const auto each = walk.next()) {
      std::string text{as_text(each->key.value_or(byte_view{}))};
      if (each->value)
        text.append("=").append(as_text(*each->value));
      into.push_back(
          std::to_string(each->offset).append(":").append(head.control ? "marker" : text));
    }
    LANCE_CHECK(walk.whole());
  }

  std::vector<stored_batch> active_;
  log_place end_;
  std::uint32_t transaction_ = 1;
  wire::kafka::expander expander_;
};

} // namespace lance::storage::testing
