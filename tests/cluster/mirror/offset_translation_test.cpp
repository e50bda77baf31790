// A model of a source's log knows each record's byte offset, and the copy has to find the record.
#include "cluster/mirror/offset_translation.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror::translation_testing {

namespace {

struct copied_log {
  offset_anchor start{100, 7'000};
  offset_anchor end = start;
  std::vector<offset_anchor> records;
  std::vector<target_batch> copy;

  /// Each letter is a batch: TLV records (t), one of them (s), raw bytes (r), Kafka's (k), one that
  /// the source stores converted (c), or one that compaction has removed (g).
  explicit copied_log(std::string_view kinds) {
    for (const char kind : kinds)
      append(kind, kind == 'r' || kind == 's' ? 1 : 4);
  }

  void append(char kind, std::uint32_t count) {
    std::vector<std::byte> payload;
    std::vector<std::size_t> begins;
    for (std::size_t at = 0; at < count; ++at) {
      begins.push_back(payload.size());
      const std::uint8_t keyed_or_plain = at % 2 == 1 ? 0x10 : 0x01;
      wire::append_record(payload, std::vector<std::byte>(200 - 60 * at), keyed_or_plain);
    }
    if (kind == 'r')
      payload.front() = std::byte{0x77};
    target_batch batch{.from = end.record, .end = end.record + count};
    wire::kafka::append_record_batch(batch.bytes, {.record_count = count}, payload);
    auto head = wire::kafka::read_batch_head(batch.bytes.data());
    head.append_time = kind != 'k';
    head.records = kind == 'g' ? 0 : head.records;
    wire::kafka::seal_batch(batch.bytes, head);
    const bool by_share = kind == 'k' || kind == 'c';
    const auto bytes = by_share ? batch.bytes.size() : payload.size();
    for (std::uint32_t at = 0; at < count; ++at)
      records.push_back(
          {end.record + at, end.offset + (by_share ? at * bytes / count : begins[at])});
    end = {batch.end, end.offset + bytes};
    copy.push_back(std::move(batch));
  }

  [[nodiscard]] resumed_record translate(std::uint64_t offset, std::optional<offset_anchor> lower,
                                         std::optional<offset_anchor> upper) const {
    std::vector<source_sizes> sizes(copy.size());
    std::ranges::transform(copy, sizes.begin(), source_sizes_of);
    const auto place = locate_offset(sizes, lower, upper, offset);
    const auto batch = std::ranges::find(copy, place.record, &target_batch::from);
    REQUIRE(batch != copy.end());
    return record_in_copy(*batch, place);
  }
};

} // namespace

TEST_CASE("offset translation: is exact between two anchors") {
  for (const auto* kinds : {"ttt", "tksskt", "rrktr", "ckc"}) {
    const copied_log log{kinds};
    for (const auto& each : log.records) {
      CAPTURE(kinds, each.record);
      CHECK(log.translate(each.offset, log.start, log.end) == resumed_record{each.record, true});
      CHECK(log.translate(each.offset + 1, log.start, log.end) ==
            resumed_record{each.record, false});
    }
  }
}

TEST_CASE("offset translation: skips no record with any formats and anchors") {
  constexpr std::string_view all = "tsrkcg";
  for (std::size_t mix = 0; mix < 216; ++mix) {
    const std::string kinds{all[mix % 6], all[mix / 6 % 6], all[mix / 36]};
    const copied_log log{kinds};
    const offset_anchor too_low{log.start.record, 1'000, true};
    for (const auto& each : log.records)
      for (const auto found :
           {log.translate(each.offset, log.start, log.end),
            log.translate(each.offset, log.start, {}), log.translate(each.offset, {}, log.end),
            log.translate(each.offset, too_low, log.end)}) {
        CAPTURE(kinds, each.record, found.record);
        REQUIRE((found.exact ? found.record == each.record : found.record <= each.record));
      }
  }
}

TEST_CASE("offset translation: counts back from the next anchor after a compacted part") {
  const copied_log log{"gkk"};
  const auto wanted = log.records[6];
  CHECK(log.translate(wanted.offset, log.start, log.end) == resumed_record{wanted.record, true});
}

TEST_CASE("offset anchors: stay bounded, and follow the log start") {
  std::vector<offset_anchor> anchors;
  for (std::uint32_t end = 1; end <= 1'000; ++end)
    anchors = advance_anchors(anchors, {}, {end, std::uint64_t{end} * 10}, 0, 16);
  REQUIRE(anchors.size() == 16);
  CHECK(anchors.front() == offset_anchor{});
  CHECK(anchors[14].record == 999);
  CHECK(advance_anchors(anchors, {}, {5, 50}, 0, 16) == anchors);
  CHECK(advance_anchors(anchors, {1'500, 15'000}, {2'000, 20'000}, 1'500, 16) ==
        std::vector<offset_anchor>{{1'500, 15'000, true}, {2'000, 20'000}});
}

} // namespace lance::cluster::mirror::translation_testing
