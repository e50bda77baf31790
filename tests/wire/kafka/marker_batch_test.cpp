#include "wire/kafka/marker_batch.hpp"

#include <catch2/catch.hpp>

#include "wire/kafka/record_batch.hpp"

namespace lance::wire::kafka::marker_batch_test {

TEST_CASE("a padded abort marker fills a batch of any size but three") {
  std::vector<std::size_t> unfit;
  for (auto size = marker_batch_bytes; size < 1'048'680;
       size = size == 20'000 ? 1'048'620 : size + 1) {
    if (!fits_padded_abort(size)) {
      unfit.push_back(size);
      continue;
    }
    INFO(size);
    std::vector<std::byte> batch(size, std::byte{0xff});
    write_batch_head(batch.data(), {.base_offset = 40, .last_offset_delta = 2, .producer = 7});
    write_padded_abort(batch);
    const auto head = read_batch_head(batch.data());
    REQUIRE((head.control && head.transactional && head.producer == 7));
    REQUIRE(head.length + 12 == std::ssize(batch));
    REQUIRE(head.checksum == batch_checksum(batch));
    record_reader records{head, byte_view{batch}.subspan(batch_head_bytes)};
    const auto only = records.next().value_or(record{});
    REQUIRE((records.whole() && only.offset == 42 && only.headers.empty()));
    REQUIRE((as_text(only.key.value_or(byte_view{})) == std::string(4, '\0')));
  }
  CHECK(unfit == std::vector<std::size_t>{126, 8'255, 1'048'640});
}

} // namespace lance::wire::kafka::marker_batch_test
