// An internal log serves several state machines with entries, snapshots and leadership.
#include "actors/journal/internal_log.hpp"

#include <set>
#include <string>

#include <catch2/catch.hpp>

#include "cluster/entries/entry.hpp"

using namespace lance;
using namespace lance::actors;

namespace {

std::vector<std::byte> number_entry(std::uint8_t kind, int number) {
  return {std::byte{cluster::entry_format_version}, std::byte{kind},
          static_cast<std::byte>(number)};
}

struct number_set final : state_machine {
  explicit number_set(std::uint8_t own) : own_kind(own) {}
  [[nodiscard]] bool owns(std::uint8_t kind) const noexcept override { return kind == own_kind; }
  result<errc> apply(byte_view entry, std::uint64_t /*now_ns*/) override {
    return numbers.insert(std::to_integer<int>(entry[2])).second ? errc{} : errc::fenced;
  }
  void clear() override { numbers.clear(); }
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const override {
    std::vector<std::vector<std::byte>> entries;
    entries.reserve(numbers.size());
    for (const int each : numbers)
      entries.push_back(number_entry(own_kind, each));
    return entries;
  }
  void became_leader(std::uint64_t /*now_ns*/) override { events += "leader "; }
  void lost_leadership() override { events += "lost "; }
  void tick(std::uint64_t /*now_ns*/) override { events += "tick "; }

  std::uint8_t own_kind;
  std::set<int> numbers;
  std::string events;
};

struct two_machines final : journal_host {
  two_machines() {
    log.attach(first);
    log.attach(second);
  }
  void write_entry(log_id, std::uint64_t, std::vector<std::byte> entry) override {
    written.push_back(std::move(entry));
  }
  void count_segments(log_id) override {}
  void snapshot_written(log_id, batch_number) override {}
  result<> read(byte_view entry, std::uint64_t gap = 0) {
    return log.read(byte_offset{log.progress().position().value + gap}, entry, 0);
  }
  bool elect(byte_offset end = {}) {
    log.led(term{1}, node_id{1});
    log.term_began(term{1}, end);
    log.complete();
    return log.check_leadership(0);
  }

  number_set first{0x40};
  number_set second{0x60};
  internal_log log{log_id{7}, node_id{1}, *this};
  std::vector<std::vector<std::byte>> written;
};

} // namespace

TEST_CASE("internal log: passes entries by kind, and stops leading at an unknown kind") {
  two_machines node;
  REQUIRE(node.elect());
  REQUIRE(node.read(number_entry(0x40, 1)));
  REQUIRE(node.read(number_entry(0x60, 2)));
  CHECK(node.first.numbers == std::set{1});
  CHECK(node.second.numbers == std::set{2});
  CHECK_FALSE(node.read(number_entry(0x70, 3)));
  CHECK(node.log.progress().position() == byte_offset{6});
  node.log.complete();
  CHECK(node.log.check_leadership(0));
  CHECK(node.second.events == "leader lost ");
}

TEST_CASE("internal log: a leader acts only after it has applied the entries of earlier terms") {
  two_machines node;
  std::vector<errc> refusals;
  const auto append = [&] {
    node.log.append(number_entry(0x40, 1),
                    [&](const auto& what) { refusals.push_back(what.refusal); });
  };
  CHECK_FALSE(node.elect(byte_offset{3}));
  node.log.tick(0);
  append();
  REQUIRE(node.read(number_entry(0x40, 1)));
  CHECK(node.log.check_leadership(0));
  node.log.tick(0);
  append();
  REQUIRE(node.read(node.written.at(0)));
  node.log.led(term{2}, node_id{2});
  CHECK(node.log.check_leadership(0));
  append();
  CHECK(node.first.events == "leader tick lost ");
  CHECK(refusals == std::vector{errc::forward_failed, errc::fenced, errc::forward_failed});
}

TEST_CASE("internal log: clients of a former leader do not wait for its disk") {
  two_machines node;
  REQUIRE(node.elect());
  std::vector<errc> refusals;
  for (const int number : {1, 2})
    node.log.append(number_entry(0x40, number),
                    [&](const auto& what) { refusals.push_back(what.refusal); });
  node.log.appended(1, batch_number{1}, true, errc{});
  node.log.appended(2, batch_number{2}, true, errc{});
  const auto lost_ns = 10 * internal_log::read_back_ns;
  node.log.tick(lost_ns);
  node.log.led(term{2}, node_id{2});
  REQUIRE(node.log.check_leadership(lost_ns));
  node.log.tick(lost_ns + internal_log::read_back_ns - 1);
  REQUIRE(node.read(node.written.at(0)));
  CHECK(refusals == std::vector{errc{}});
  node.log.tick(lost_ns + internal_log::read_back_ns);
  CHECK(refusals == std::vector{errc{}, errc::outcome_unknown});
  REQUIRE(node.read(node.written.at(1)));
  CHECK(node.first.numbers == std::set{1, 2});
  CHECK(refusals.size() == 2);
}

TEST_CASE("internal log: a commit waits for a slow disk until its timeout, or the resignation") {
  two_machines node;
  REQUIRE(node.elect());
  std::vector<errc> refusals;
  node.log.append(number_entry(0x40, 1),
                  [&](const auto& what) { refusals.push_back(what.refusal); });
  node.log.tick(0);
  node.log.tick(60 * s_in_ns); // The only replica of a log may take any time to commit.
  node.log.appended(1, batch_number{1}, true, errc{});
  node.log.tick(60 * s_in_ns);
  node.log.tick(64 * s_in_ns);
  CHECK(refusals.empty());
  if (GENERATE(true, false))
    node.log.resigned();
  else
    node.log.tick(65 * s_in_ns);
  REQUIRE(node.read(node.written.at(0)));
  CHECK(refusals == std::vector{errc::outcome_unknown});
  CHECK(node.first.numbers == std::set{1});
}

TEST_CASE("internal log: a replica behind a compaction catches up with a whole snapshot") {
  two_machines leader;
  REQUIRE(leader.elect());
  REQUIRE(leader.read(number_entry(0x40, 1)));
  REQUIRE(leader.read(number_entry(0x60, 2)));
  leader.log.segments_counted(4);
  const auto snapshot = leader.written;
  REQUIRE(snapshot.size() == 4);
  REQUIRE(leader.read(snapshot.front()));
  CHECK(leader.first.numbers == std::set{1});

  two_machines late;
  late.log.term_began(term{1}, byte_offset{100});
  REQUIRE(late.read(number_entry(0x40, 8)));
  CHECK_FALSE(late.log.has_caught_up());
  REQUIRE(late.read(number_entry(0x60, 9), 900));
  CHECK(late.first.numbers.empty());
  REQUIRE(late.read(snapshot.back())); // The beginning of this snapshot was deleted.
  for (const auto& entry : snapshot) {
    CHECK_FALSE(late.log.has_caught_up());
    REQUIRE(late.read(entry));
  }
  CHECK(late.log.has_caught_up());
  CHECK(late.first.numbers == leader.first.numbers);
  CHECK(late.second.numbers == leader.second.numbers);
}
