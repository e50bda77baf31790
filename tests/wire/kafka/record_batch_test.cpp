#include "wire/kafka/record_batch.hpp"

#include <map>

#include <catch2/catch.hpp>

#include "tests/wire/kafka/golden.hpp"
#include "tests/wire/random.hpp"
#include "wire/kafka/codec.hpp"

namespace lance::wire::kafka {

namespace {

// By the name of the codec, as Kafka's Java library made them from the same records.
std::map<std::string, test::buffer> golden_batches() {
  std::map<std::string, test::buffer> found;
  for (auto& line : test::golden_lines("batches.txt"))
    found[line.words[0]] = std::move(line.bytes);
  return found;
}

// After a change of the head that its checksum covers.
void seal(test::buffer& batch) {
  store_be(batch.data() + 17, batch_checksum(batch));
}

judged<record_facts> judge(const test::buffer& batch) {
  const auto head = judge_batch_head(batch, batch.size());
  if (!head)
    return tl::unexpected{head.error()};
  expander with;
  return judge_records(*head, batch, with);
}

error_code refused(const test::buffer& batch) {
  const auto judgement = judge(batch);
  return judgement ? error_code::none : judgement.error().code;
}

std::string text_of(const std::optional<byte_view>& value) {
  return value ? std::string{as_text(*value)} : "(null)";
}

test::buffer small_batch(codec with = codec::none) {
  test::buffer made;
  batch_builder builder{made, {}};
  for (int number = 0; number < 3; ++number)
    builder.add(1000 - number, as_bytes("k"),
                as_bytes("the same value, again and again and again"));
  REQUIRE(builder.finish(with));
  return made;
}

} // namespace

TEST_CASE("record batch: what Kafka's own library made is read with every codec") {
  const auto batches = golden_batches();
  REQUIRE(batches.size() == 5);
  expander with;
  for (const auto& [name, batch] : batches) {
    INFO(name);
    const auto head = judge_batch_head(batch, batch.size());
    REQUIRE(head);
    CHECK(head->records == 40);
    CHECK(head->producer == 4711);
    CHECK(head->producer_epoch == 3);
    CHECK(head->first_sequence == 12);
    CHECK(head->checksum == batch_checksum(batch));
    const auto facts = judge_records(*head, batch, with);
    REQUIRE(facts);
    CHECK(facts->keyless);
    CHECK(facts->max_timestamp == 1'700'000'000'039);

    const auto records = with.expand(head->compression, byte_view{batch}.subspan(batch_head_bytes),
                                     expanded_bytes_max);
    record_reader walk{*head, *records};
    for (int number = 0; number < 40; ++number) {
      const auto each = walk.next();
      REQUIRE(each);
      CHECK(each->offset == number);
      CHECK(each->timestamp == 1'700'000'000'000 + number);
      const auto digits = std::to_string(number);
      CHECK(text_of(each->key) == (number == 2 ? "(null)" : "key-" + digits));
      CHECK(text_of(each->value) == (number == 3 ? "(null)" : "value of record " + digits));
      const auto headers = headers_of(*each);
      REQUIRE(headers.size() == (number == 1 ? 2 : 0));
      if (number == 1) {
        CHECK(headers[0] == record_header{"trace", as_bytes("a1")});
        CHECK(headers[1] == record_header{"empty", std::nullopt});
      }
    }
    CHECK_FALSE(walk.next());
    CHECK(walk.whole());
  }
}

TEST_CASE("record batch: one that was built is read as it was meant") {
  for (const auto with : {codec::none, codec::lz4, codec::zstd}) {
    test::buffer made(5); // it begins behind what is there
    batch_builder builder{made, {.producer = 9, .producer_epoch = 0, .first_sequence = 7}};
    builder.add(5000, as_bytes("a"), as_bytes(std::string(500, 'x')), {{"h", as_bytes("1")}});
    builder.add(4000, std::nullopt, std::nullopt);
    const auto built = builder.finish(with);
    REQUIRE(built);
    const test::buffer batch{made.begin() + 5, made.end()};
    const auto head = judge_batch_head(batch, batch.size());
    REQUIRE(head);
    CHECK(*head == *built);
    CHECK(head->compression == with);
    CHECK(head->checksum == batch_checksum(batch));
    CHECK(head->max_timestamp == 5000);
    expander room;
    const auto records =
        room.expand(with, byte_view{batch}.subspan(batch_head_bytes), expanded_bytes_max);
    REQUIRE(records);
    record_reader walk{*head, *records};
    const auto first = walk.next();
    REQUIRE(first);
    CHECK(headers_of(*first) == std::vector<record_header>{{"h", as_bytes("1")}});
    const auto second = walk.next();
    REQUIRE(second);
    CHECK(second->timestamp == 4000);
    CHECK_FALSE(second->value);
    CHECK(walk.whole());
  }
}

TEST_CASE("record batch: compression that does not pay is left out") {
  test::buffer made;
  batch_builder builder{made, {}};
  builder.add(1, std::nullopt, as_bytes("x"));
  const auto head = builder.finish(codec::zstd);
  REQUIRE(head);
  CHECK(head->compression == codec::none);
}

TEST_CASE("record batch: each wrong head has the code that clients understand") {
  const auto good = small_batch();
  REQUIRE(refused(good) == error_code::none);
  const auto changed = [&](std::size_t at, auto value) {
    auto batch = good;
    store_be(batch.data() + at, value);
    return refused(batch);
  };
  CHECK(changed(16, std::int8_t{1}) == error_code::unsupported_for_message_format);
  CHECK(changed(8, std::int32_t{-5}) == error_code::corrupt_message);
  CHECK(changed(8, std::int32_t{1 << 30}) == error_code::corrupt_message);
  CHECK(changed(21, std::uint16_t{32}) == error_code::invalid_record); // control
  CHECK(changed(21, std::uint16_t{16}) == error_code::invalid_record); // transactional, no producer
  CHECK(changed(21, std::uint16_t{6}) == error_code::unsupported_compression_type);
  CHECK(changed(23, std::int32_t{7}) == error_code::invalid_record);
  CHECK(changed(57, std::int32_t{0}) == error_code::invalid_record);
  CHECK(changed(43, std::int64_t{1}) == error_code::invalid_record); // no epoch, no sequence

  auto two = good;
  two.insert(two.end(), good.begin(), good.end());
  CHECK(refused(two) == error_code::invalid_record);
  CHECK(refused(test::buffer(good.begin(), good.begin() + 60)) == error_code::corrupt_message);
  CHECK(refused({}) == error_code::corrupt_message);
}

TEST_CASE("record batch: a count that is not true is found, however the records are compressed") {
  for (const auto with : {codec::none, codec::lz4, codec::zstd})
    for (const int claimed : {1, 2, 4, 1'000'000}) {
      auto batch = small_batch(with);
      store_be(batch.data() + 23, std::int32_t{claimed - 1});
      store_be(batch.data() + 57, std::int32_t{claimed});
      seal(batch);
      CHECK(refused(batch) == error_code::invalid_record);
    }
}

TEST_CASE("record batch: ten thousand records of one byte fit into few bytes") {
  test::buffer made;
  batch_builder builder{made, {}};
  for (int number = 0; number < 10'000; ++number)
    builder.add(1, std::nullopt, as_bytes("x"));
  REQUIRE(builder.finish(codec::zstd));
  CHECK(made.size() < 10'000);
  CHECK(refused(made) == error_code::none);
}

TEST_CASE("record batch: changed records are refused or read, never read beyond their end") {
  test::random_source random{"record batch"};
  for (const auto& [name, batch] : golden_batches())
    for (int changes = 0; changes < 400; ++changes) {
      test::buffer records{batch.begin() + batch_head_bytes, batch.end()};
      random.mutate(records);
      test::buffer changed{batch.begin(), batch.begin() + batch_head_bytes};
      changed.insert(changed.end(), records.begin(), records.end());
      store_be(changed.data() + 8, static_cast<std::int32_t>(changed.size() - 12));
      const test::exact_copy exact{changed};
      const auto head = judge_batch_head(exact.view(), exact.view().size());
      if (!head)
        continue;
      expander with;
      (void)judge_records(*head, exact.view(), with);
    }
}

TEST_CASE("record batch: the offsets of a sparse batch ascend within its range") {
  using offsets = std::vector<std::int64_t>;
  const auto read = [](const offsets& deltas, std::int32_t last_delta) {
    test::buffer batch(batch_head_bytes);
    for (const auto delta : deltas)
      append_plain_record(batch, delta, as_bytes("k"), as_bytes(std::string(200, 'v')));
    batch_head head{.base_offset = 100,
                    .last_offset_delta = last_delta,
                    .records = static_cast<std::int32_t>(deltas.size())};
    seal_batch(batch, head);
    CHECK(refused(batch) ==
          error_code::invalid_record); // A producer may send none of these batches.
    offsets found;
    record_reader reader{head, byte_view{batch}.subspan(batch_head_bytes)};
    while (const auto each = reader.next())
      found.push_back(each->offset);
    return judge_sparse_head(batch) == head && reader.whole() ? found : offsets{};
  };
  CHECK(read({2, 3, 900}, 900) == offsets{102, 103, 1000});
  CHECK(read({0}, 5) == offsets{100});
  CHECK(read({3, 2}, 5).empty());
  CHECK(read({2, 2}, 5).empty());
  CHECK(read({-1}, 5).empty());
  CHECK(read({0, 2}, 1).empty());
  CHECK(read({0}, 0x7fff'ffff).empty());
}

} // namespace lance::wire::kafka
