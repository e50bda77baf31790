#include "wire/kafka/scattered_records.hpp"

#include <catch2/catch.hpp>

#include "tests/wire/random.hpp"

namespace lance::wire::kafka::scattered_records_test {

TEST_CASE("scattered records are validated like joined ones, however they are cut or mutated") {
  wire::test::random_source random{"scattered records"};
  expander with;
  int accepted = 0;
  for (int round = 0; round < 10'000; ++round) {
    std::vector<std::byte> batch;
    batch_builder builder{batch, {.append_time = round % 7 == 0}};
    for (auto left = 1 + random.up_to(4); left > 0; --left) {
      const auto text = random.bytes(random.up_to(round % 5 == 0 ? 200 : 4));
      const auto field = [&] {
        return random.up_to(3) > 0 ? std::optional<byte_view>{text} : std::nullopt;
      };
      builder.add(static_cast<std::int64_t>(random.up_to(200)) - 1, field(), field(),
                  std::vector<record_header>(random.up_to(2), {"name", field()}));
    }
    const auto head = builder.finish().value();
    if (round % 4 != 0)
      random.mutate(batch);
    batch.resize(std::max(batch.size(), batch_head_bytes));
    std::vector<wire::test::exact_copy> buffers;
    std::vector<byte_view> views;
    for (byte_view rest{batch}; !rest.empty(); rest = rest.subspan(views.back().size()))
      views.push_back(buffers.emplace_back(rest.first(random.up_to(rest.size()))).view());

    const auto expected = judge_records(head, batch, with);
    const auto found = validate_scattered_records(head, views);
    REQUIRE(found.has_value() == expected.has_value());
    if (!found)
      continue;
    ++accepted;
    REQUIRE(found->keyless == expected->keyless);
    REQUIRE(found->min_timestamp == expected->min_timestamp);
    REQUIRE(found->max_timestamp == expected->max_timestamp);
  }
  CHECK((accepted > 2500 && accepted < 7500));
}

} // namespace lance::wire::kafka::scattered_records_test
