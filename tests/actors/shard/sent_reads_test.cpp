#include "actors/shard/sent_reads.hpp"

#include <catch2/catch.hpp>

using lance::actors::sent_reads;
using lance::wire::sent_range;

namespace {

constexpr auto sent_to_ann = lance::wire::tag_of_reader("ann", "10.0.0.1");

} // namespace

TEST_CASE("gaps: a reader has one range until it jumps") {
  sent_reads sent;
  sent.lead(3);
  sent.note(sent_to_ann, 5, 10);
  sent.note(sent_to_ann, 10, 20);
  sent.note(sent_to_ann, 5, 8);
  sent.note(sent_to_ann, 20, 20);
  sent.note(sent_to_ann, 30, 40);
  CHECK(sent.at(0) == sent_range{sent_to_ann, 5, 20});
  CHECK(sent.at(1) == sent_range{sent_to_ann, 30, 40});
  CHECK(sent.at(2) == sent_range{.first = 3, .end = 3});
}

TEST_CASE("gaps: a second consumer with the same tag has a range from where it began") {
  sent_reads sent;
  sent.note(sent_to_ann, 0, 30);
  for (std::uint64_t first = 30; first < 60; first += 10)
    for (int consumer = 0; consumer < 2; ++consumer)
      sent.note(sent_to_ann, first, first + 10);
  CHECK(sent.at(0) == sent_range{sent_to_ann, 0, 60});
  CHECK(sent.at(1) == sent_range{sent_to_ann, 30, 60});
  for (std::uint64_t first = 1; first < 20; ++first) // A consumer fetches again after each pause.
    sent.note(sent_to_ann, first, 60);
  CHECK(sent.at(4) == sent_range{});
}

TEST_CASE("gaps: a consumer that reads its range again in smaller fetches is no second consumer") {
  sent_reads sent;
  sent.note(sent_to_ann, 3, 10);
  sent.note(sent_to_ann, 3, 5);
  sent.note(sent_to_ann, 5, 7);
  CHECK(sent.at(0) == sent_range{sent_to_ann, 3, 10});
  CHECK(sent.at(1) == sent_range{});
}

TEST_CASE("gaps: a reader that asks for a deleted record has dropped what it got from there on") {
  sent_reads sent;
  sent.note(sent_to_ann, 0, 50);
  sent.note_miss(sent_to_ann, 10);
  sent.note(sent_to_ann, 30, 60);
  CHECK(sent.at(0) == sent_range{sent_to_ann, 0, 10});
  CHECK(sent_range::of(sent.at(1).as_reply()) == sent_range{sent_to_ann, 10, 50, true});
  CHECK(sent.at(2) == sent_range{sent_to_ann, 30, 60});
}

TEST_CASE("gaps: a leader that forgets a range says how far it is unsure") {
  sent_reads sent;
  for (std::uint64_t i = 0; i <= lance::wire::sent_ranges_max; ++i)
    sent.note(sent_to_ann, 10 * i, 10 * i + 4);
  CHECK(sent.at(lance::wire::sent_ranges_max) == sent_range{.first = 4, .end = 4});
}
