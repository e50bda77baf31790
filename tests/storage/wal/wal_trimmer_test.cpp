#include "storage/wal/wal_trimmer.hpp"

#include <array>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::storage;

namespace {

struct counting_member final : wal_member {
  std::uint64_t record_bytes() override { return 0; }
  bool append_records(std::uint64_t) override { return false; }
  void logged(bool) override {}
  void dismissed() override {}
  void urged() override { ++urges; }
  void got_turn() override { ++turns; }
  void voided() override {}

  unsigned urges = 0;
  unsigned turns = 0;
};

// Four members hold the first four blocks, since the time 0.
struct four_holds {
  explicit four_holds(std::uint64_t span_bytes = 64 * MiB) : trimmer(chosen, span_bytes) {
    chosen.wal_cache_bytes = 0;
    for (std::size_t n = 0; n < members.size(); ++n)
      holds[n] = trimmer.hold(members[n], n * block_bytes, 0);
  }
  // Returns how often each member has been urged, a digit for each.
  std::string urged_at(std::uint64_t end, std::uint64_t now_ns, bool all = false) {
    trimmer.urge_due(end, now_ns, all);
    std::string digits;
    for (const auto& each : members)
      digits += std::to_string(each.urges);
    return digits;
  }

  options chosen;
  wal_trimmer trimmer;
  std::array<counting_member, 4> members;
  std::array<wal_hold, 4> holds{};
};

} // namespace

TEST_CASE("the trimmer urges one hold for each step of bytes, the oldest first", "[wal]") {
  four_holds here;
  CHECK(here.urged_at(128 * KiB - 1, 0) == "0000");
  CHECK(here.urged_at(128 * KiB, 0) == "1000");
  CHECK(here.urged_at(255 * KiB, 0) == "1000");
  CHECK(here.urged_at(384 * KiB, 0) == "1110");
  CHECK(here.urged_at(10 * MiB, 0) == "1111");
}

TEST_CASE("the trimmer urges all holds evenly within their greatest age", "[wal]") {
  four_holds here;
  CHECK(here.urged_at(16 * KiB, 2499 * ms_in_ns) == "0000");
  CHECK(here.urged_at(16 * KiB, 2500 * ms_in_ns) == "1000");
  CHECK(here.urged_at(16 * KiB, 5 * s_in_ns) == "1100");
  CHECK(here.urged_at(16 * KiB, 10 * s_in_ns) == "1111");
}

TEST_CASE("the steps of few logs grow within the memory that consumers have", "[wal]") {
  four_holds here;
  here.chosen.wal_cache_bytes = 1 * MiB;
  CHECK(here.urged_at(255 * KiB, 0) == "0000");
  CHECK(here.urged_at(256 * KiB, 0) == "1000");
  here.chosen.wal_cache_bytes = 32 * MiB;
  CHECK(here.urged_at(639 * KiB, 0) == "1000");
  CHECK(here.urged_at(640 * KiB, 0) == "1100");
}

TEST_CASE("among many busy logs only a longer group is worth its own flush", "[wal]") {
  const options chosen;
  wal_trimmer trimmer{chosen, 64 * MiB};
  counting_member member;
  const auto with_holds = [&](std::size_t holds) {
    while (trimmer.holds() < holds)
      (void)trimmer.hold(member, 0, 0);
    return trimmer.direct_group_bytes();
  };
  CHECK(with_holds(0) == 32 * KiB);
  CHECK(with_holds(47) == 32 * KiB);
  CHECK(with_holds(48) == 64 * KiB);
  CHECK(with_holds(96) == 128 * KiB);
  CHECK(with_holds(10'000) == 128 * KiB);
}

TEST_CASE("the trimmer's steps shrink until one round fits into the ring", "[wal]") {
  four_holds here{128 * KiB};
  CHECK(here.urged_at(27 * KiB, 0) == "0000");
  CHECK(here.urged_at(28 * KiB, 0) == "1000");
  CHECK(here.urged_at(112 * KiB, 0) == "1111");
}

TEST_CASE("the trimmer passes over holds that need no urging", "[wal]") {
  four_holds here;
  here.trimmer.stop_urging(here.holds[0]);
  here.trimmer.release(here.holds[1]);
  CHECK(here.urged_at(128 * KiB, 0) == "0010");
  CHECK(here.urged_at(128 * KiB, 0, true) == "0011");
}

TEST_CASE("the start moves only when the oldest hold is released", "[wal]") {
  four_holds here;
  here.trimmer.release(here.holds[1]);
  CHECK(here.trimmer.oldest() == 0U);
  here.trimmer.release(here.holds[0]);
  CHECK(here.trimmer.oldest() == 2 * block_bytes);
  CHECK(here.trimmer.holds() == 2);
  here.trimmer.release(here.holds[3]);
  here.trimmer.release(here.holds[2]);
  CHECK_FALSE(here.trimmer.oldest());
  CHECK(here.urged_at(1 * GiB, 0, true) == "0000");
}

TEST_CASE("turns are granted in order, and not to members that are gone", "[wal]") {
  four_holds here;
  here.chosen.wal_turns = 1;
  CHECK(here.trimmer.take_turn(here.members[0]));
  CHECK_FALSE(here.trimmer.take_turn(here.members[1]));
  CHECK_FALSE(here.trimmer.take_turn(here.members[2]));
  here.trimmer.forget(here.members[1]);
  here.trimmer.end_turn();
  CHECK_FALSE(here.trimmer.take_turn(here.members[3]));
  here.trimmer.grant_turns();
  CHECK(here.members[1].turns == 0);
  CHECK(here.members[2].turns == 1);
  CHECK(here.members[3].turns == 0);
  here.trimmer.end_turn();
  here.trimmer.grant_turns();
  CHECK(here.members[3].turns == 1);
}
