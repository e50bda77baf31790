#include "client/records/batch_copier.hpp"

#include <utility>

#include <catch2/catch.hpp>

#include "wire/kafka/record_batch.hpp"
#include "wire/tlv.hpp"

namespace lance::client {

TEST_CASE("batch_copier: fills a gap with blank batches only where no batch can take it") {
  using frames = std::vector<std::pair<char, std::uint32_t>>;
  // A frame is plain, sparse or blank, and takes so many record numbers.
  const auto frames_of = [](byte_view payload, std::uint64_t gap, std::uint64_t limit) {
    batch_copier copier;
    copier.begin({{.record_count = 1}, payload}, gap, limit);
    frames all;
    while (const auto copy = copier.next()) {
      const char kind = wire::kafka::placeholder_head(copy->payload) ? 'b' : 's';
      all.emplace_back(copy->format == wire::payload_format::plain ? 'p' : kind, copy->records);
    }
    return all;
  };
  std::vector<std::byte> records;
  wire::append_record(records, as_bytes("value"));
  constexpr std::uint32_t most = 0x7fff'ffff;
  CHECK(frames_of(records, 0, 0) == frames{{'p', 1}});
  CHECK(frames_of(records, 5, 0) == frames{{'s', 6}});
  CHECK(frames_of(records, 5, 64) == frames{{'b', 5}, {'p', 1}});
  CHECK(frames_of(as_bytes("no records"), 5, 0) == frames{{'b', 5}, {'p', 1}});
  CHECK(frames_of(records, 2ULL * most + 3, 0) == frames{{'b', most}, {'b', most}, {'s', 4}});
}

} // namespace lance::client
