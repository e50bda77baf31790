#include "storage/compaction/compacted_list.hpp"

#include "tests/storage/compaction/keyed_segments.hpp"

namespace lance::storage::testing {

namespace {

// The list has two files of two batches each.
compacted_list list_of_two_files() {
  keyed_segments given;
  given.input.file_bytes = 1;
  for (const auto* each : {"a=1", "b=1"}) {
    given.add({each});
    given.add({"=x"});
    given.roll();
  }
  REQUIRE(given.compact());
  return given.input.list;
}

} // namespace

TEST_CASE("compacted list: has the documented layout") {
  const auto list = list_of_two_files();
  const auto bytes = encode(list);
  REQUIRE(bytes.size() == 108 + (4 + 24) + (4 + 2 * 216) + 4);
  CHECK(as_text(bytes).starts_with(std::string_view{"LNCCMP\0\1\7\0\0\0", 12}));
  CHECK(load_le<std::uint64_t>(&bytes[36]) == list.border.number.value);
  CHECK(load_le<std::uint64_t>(&bytes[60]) == list.clean_end.value);
  CHECK(load_le<std::uint64_t>(&bytes[140]) == list.files[0].id);
  CHECK(encode(decode_compacted_list(bytes).value()) == bytes);
  CHECK(compacted_path("log", {.id = 5}) ==
        "log/compacted/00000000000000000000_00000000000000000005.cmp");
}

TEST_CASE("compacted list: refuses a changed byte, another log's list and overlapping files") {
  auto list = list_of_two_files();
  sim_disk files;
  REQUIRE(write_compacted_list(files, "log", list));
  CHECK(read_compacted_list(files, "log", list.log));
  CHECK_FALSE(read_compacted_list(files, "log", log_id{8}));
  files.overwrite("log/compacted/list", 100, as_bytes("!"));
  CHECK_FALSE(read_compacted_list(files, "log", list.log));
  list.files[1] = list.files[0];
  CHECK_FALSE(decode_compacted_list(encode(list)));
  CHECK_FALSE(write_compacted_list(files, "log", list));
}

TEST_CASE("compacted list: retention drops whole files, and outdates a switch of them") {
  auto list = list_of_two_files();
  const auto second = begin_place(list.files[1].covers);
  const log_place within{batch_number{4}, {}, {}};
  CHECK_FALSE(list.apply({.from = second, .to = within}, 0, {}));
  CHECK(list.drop_before(within).size() == 1);
  CHECK(list.start == second);
  CHECK_FALSE(list.apply({.to = list.border}, 0, {}));

  const auto far = safely_behind(list.border);
  CHECK(list.drop_before(far).size() == 1);
  CHECK(list.border == far);
  CHECK(list.clean_end == far.record);
}

TEST_CASE("compacted list: with frequent passes a clean end ages late by little, and never early") {
  constexpr std::uint64_t retention = 200;
  compacted_list list;
  for (std::uint64_t time = 1; time <= 1000; ++time) {
    REQUIRE(list.apply({.clean_end = record_number{time}}, retention, {time, time}));
    REQUIRE(list.marks.size() <= compacted_list::marks_max);
    const auto age = time - list.aged_clean_end(retention, {time, time}).value;
    REQUIRE(age >= std::min(time, retention));
    REQUIRE(age <= retention + retention / 6);
  }
  CHECK(list.next_aging_ns(retention, {1199, 1199}) == 1U);
  CHECK_FALSE(list.next_aging_ns(retention, {1200, 1200}));
  // A wall clock that jumps ahead ages nothing.
  CHECK(list.aged_clean_end(retention, {9000, 1000}).value <= 800);
}

} // namespace lance::storage::testing
