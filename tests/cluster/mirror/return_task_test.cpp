#include "cluster/mirror/return_task.hpp"

#include <catch2/catch.hpp>

#include "cluster/mirror/return_batches.hpp"
#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::cluster::mirror::two_sides {

namespace {

/// The topic was cut over at offset 3, behind a fence.
struct returning_sides : sides {
  returning_sides() {
    near.take_over();
    near.change_row([](wire::mirror_topic& row) { row.fenced = true; });
    far.is_fenced = true;
  }
  void order_return(bool renumber = false) {
    near.change_row([&](wire::mirror_topic& row) {
      row.state = wire::mirror_state::returning;
      row.step = wire::mirror_step::sending;
      row.order = {.renumber = renumber, .timeout_ms = 600'000};
      row.ordered_ms = near.wall_ms();
    });
  }
  /// Each call stands for another leader of `__meta`.
  void lead(std::uint64_t seconds) {
    return_task task{"old", far, near};
    near.run(task, seconds);
  }
};

wire::kafka::batch_head head_of_producer(std::int64_t producer, std::int32_t sequence,
                                         bool transactional = false) {
  return {.transactional = transactional,
          .producer = producer,
          .producer_epoch = 0,
          .first_sequence = sequence};
}

} // namespace

TEST_CASE_METHOD(returning_sides, "return: each record gets its offset once") {
  near.log.add(batch_with({"d", "e"}, head_of_producer(7, 0)));
  near.log.add(batch_with({"f"}));
  near.log.add(batch_with({"g"}));
  near.commit("billing", 6);
  near.apply(offsets_copied{"copy", {.copied = true}, false, {near.position("orders", 1)}});
  far.lost_answers = GENERATE(0, 1, 3);
  order_return();
  lead(GENERATE(1U, 3U));
  lead(20);
  CHECK(far.log.from(0) == near.log.from(0));
  CHECK(near.row().state == wire::mirror_state::forwarding);
  CHECK(near.row().partitions.at(0) == wire::mirror_fork{.returned = 7, .returned_epoch = 4});
  CHECK_FALSE(far.is_fenced);
  CHECK(far.its_groups["billing"].offsets.at(0).offset == 6);
  CHECK_FALSE(far.its_groups.contains("copy"));
}

TEST_CASE_METHOD(returning_sides, "return: takes a batch that a leader with old tables stored") {
  near.unconfirmed = wire::mirror_step::holding;
  order_return();
  return_task task{"old", far, near};
  near.run(task, 5);
  REQUIRE(near.row().step == wire::mirror_step::holding);
  near.log.add(batch_with({"late"}, {.append_time = true}));
  near.unconfirmed = wire::mirror_step::none;
  near.run(task, 5);
  CHECK(far.log.values().back() == "late");
  CHECK_FALSE(head_of_target_batch(far.log.batches.back()).append_time);
  CHECK(near.row().state == wire::mirror_state::forwarding);
}

TEST_CASE_METHOD(returning_sides, "return: holds no writer while a node with a replica is down") {
  near.unconfirmed = wire::mirror_step::sending;
  order_return();
  return_task task{"old", far, near};
  near.run(task, 50);
  CHECK(near.row().step == wire::mirror_step::sending);
  near.run(task, 20);
  CHECK(near.row().state == wire::mirror_state::own);
  CHECK_THAT(near.row().error.detail, Catch::Contains("lnc cluster health"));
}

TEST_CASE("return: a batch loses the records below the offset at which the return reads") {
  batch_log log;
  log.add(batch_with({"deleted", "kept"}));
  wire::kafka::expander expander;
  const auto made = batch_to_return(log.batches.front(), 1, true, expander).value();
  CHECK(values_in(made.bytes) == texts{"kept"});
  CHECK((made.records == 1 && made.runs.at(0).local == 1));
}

TEST_CASE_METHOD(returning_sides, "return: sends nothing if a check fails") {
  near.log.add(batch_with({"d"}));
  auto cause = wire::mirror_cause::needs_renumber;
  SECTION("a transaction") {
    near.log.add(batch_with({"e"}, head_of_producer(7, 0, true)));
  }
  SECTION("a tail at the source") {
    far.log.add(batch_with({"tail"}));
  }
  SECTION("a batch above the source's limit") {
    near.log.add(batch_with({std::string(2'000, 'x')}));
    cause = wire::mirror_cause::refused_by_source;
  }
  const auto plan = plan_return({.link = {.name = "old"}, .topic = "orders"}, far, near);
  CHECK(plan.value().notes.at(0).error.cause == cause);
  CHECK(plan->notes.at(0).blocks);
  const auto before = far.log.end();
  order_return();
  lead(5);
  CHECK(near.row().state == wire::mirror_state::own);
  CHECK(near.row().error.cause == cause);
  CHECK(far.log.end() == before);
  CHECK(far.is_fenced);
}

TEST_CASE_METHOD(returning_sides, "return: another writer's batch is not taken for a sent one") {
  near.log.add(batch_with({"d"}));
  near.log.add(batch_with({"e"}));
  far.lost_answers = 1;
  order_return();
  lead(1);
  REQUIRE(far.log.end() == 4);
  far.log.add(batch_with({"x"}));
  lead(10);
  CHECK(near.row().state == wire::mirror_state::own);
  CHECK(near.row().error.cause == wire::mirror_cause::still_written);
  CHECK(far.is_fenced);
}

TEST_CASE_METHOD(returning_sides, "return: renumbering translates offsets, and recopies") {
  far.log.add(batch_with({"tail"}));
  near.log.add(batch_with({"d", "e"}, head_of_producer(7, 0, true)));
  near.log.add(marker_of(7, true));
  near.log.add(batch_with({"aborted"}, head_of_producer(7, 2, true)), true);
  near.log.add(marker_of(7, false));
  near.log.add(batch_with({"f"}));
  near.commit("inside", 4);
  near.commit("marker", 6);
  near.commit("end", 9);
  near.commit("without-tail", 9);
  for (const auto* group : {"inside", "marker", "end"}) // These have read the source's own record.
    far.its_groups[group].offsets.push_back({group, near.row().name, 0, 4});
  far.lost_answers = 1;
  order_return(true);
  lead(1);
  lead(20);
  CHECK(far.log.values() == texts{"a", "b", "c", "tail", "d", "e", "f"});
  CHECK(far.its_groups["marker"].offsets.at(0).offset == 6);
  REQUIRE(near.row().step == wire::mirror_step::restoring);
  CHECK(near.row().epoch_base == 2 * wire::mirror_epoch_margin);
  CHECK(near.row().partitions.at(0).parted == 3);
  CHECK(near.offset_of("end") == 0);
  CHECK(group_waits(near.known.table, "end", near.groups.origin_of("end"), group_access::commit));

  near.log = far.log;
  lead(3);
  CHECK(near.row().step == wire::mirror_step::none);
  CHECK(near.row().state == wire::mirror_state::forwarding);
  CHECK(near.offset_of("inside") == 5);
  CHECK(near.offset_of("marker") == 6);
  CHECK(near.offset_of("end") == 7);
  CHECK(near.offset_of("without-tail") == 3);
  CHECK_FALSE(
      group_waits(near.known.table, "end", near.groups.origin_of("end"), group_access::commit));
}

TEST_CASE_METHOD(sides, "recopy: lowers own groups to where the logs part") {
  const bool recreated = GENERATE(false, true);
  far.uuid = recreated ? "second" : "first";
  near.commit("billing", 3);
  near.change_row([](wire::mirror_topic& row) {
    row.state = wire::mirror_state::stopped;
    row.step = wire::mirror_step::saving;
    row.partitions = {{.parted = 2}};
  });
  return_task task{"old", far, near};
  far.is_away = true;
  near.run(task, 5);
  REQUIRE(near.log.end() == 3);
  far.is_away = false;
  near.run(task, 5);
  near.log = far.log;
  near.run(task, 3);
  CHECK(near.row().state == wire::mirror_state::following);
  CHECK(near.row().step == wire::mirror_step::none);
  CHECK(near.row().uuid == far.uuid);
  CHECK(near.offset_of("billing") == (recreated ? 0 : 2));
}

TEST_CASE_METHOD(sides, "recopy: ends if the source's topic gets a new id meanwhile") {
  near.commit("billing", 3);
  near.change_row([](wire::mirror_topic& row) {
    row.state = wire::mirror_state::stopped;
    row.step = wire::mirror_step::saving;
  });
  return_task task{"old", far, near};
  near.run(task, 10);
  REQUIRE(near.row().step == wire::mirror_step::restoring);
  far.uuid = "second";
  near.run(task, 3);
  CHECK(near.row().step == wire::mirror_step::none);
  CHECK_FALSE(group_waits(near.known.table, "billing", near.groups.origin_of("billing"),
                          group_access::commit));
}

TEST_CASE_METHOD(sides, "recopy: a topic that forwards does so in each step, and afterwards") {
  near.commit("billing", 3);
  near.change_row([](wire::mirror_topic& row) {
    row.state = wire::mirror_state::stopped;
    row.step = wire::mirror_step::saving;
    row.earlier = wire::mirror_state::forwarding;
  });
  return_task task{"old", far, near};
  for (int steps = 0; steps < 100 && near.row().step != wire::mirror_step::none; ++steps) {
    REQUIRE(near.row().forwards());
    near.now_ns = std::max(near.now_ns, task.step());
    near.log = far.log;
  }
  CHECK(near.row().state == wire::mirror_state::forwarding);
}

TEST_CASE_METHOD(sides, "missing: has what the source committed and this side lacks") {
  const wire::ask_mirror_request asked{.link = {.name = "old"}, .topic = "orders"};
  CHECK_FALSE(find_missing(asked, far, near));

  add_to_both(batch_with({"open"}, head_of_producer(1, 0, true)));
  add_to_both(batch_with({"kept"}, head_of_producer(2, 0, true)));
  add_to_both(marker_of(2, true));
  near.take_over();
  near.change_row([](wire::mirror_topic& row) { row.partitions[0].stable = 3; });
  near.log.batches[1].aborted = true;
  near.log.add(marker_of(1, false));
  near.log.add(batch_with({"repeated"}, head_of_producer(3, 1)));
  far.log.add(marker_of(1, true));
  far.log.add(batch_with({"lost"}, head_of_producer(3, 0)));
  far.log.add(batch_with({"repeated"}, head_of_producer(3, 1)));
  far.aborted = {{2, far.log.add(batch_with({"aborted"}, head_of_producer(2, 1, true)))}};
  far.log.add(marker_of(2, false));
  far.log.add(batch_with({"plain"}));

  const auto page = find_missing(asked, far, near).value();
  CHECK(values_in(page.batches) == texts{"open", "lost", "plain"});
  CHECK(page.next == far.log.end());
  CHECK(page.end == far.log.end());

  far.log.batches.back().bytes.back() ^= std::byte{1};
  CHECK(find_missing(asked, far, near).error().cause == wire::mirror_cause::corrupt_batch);
}

TEST_CASE("return: a thinned translation keeps needed offsets, and skips no record") {
  offset_translation translation{10, 20};
  for (std::int64_t run = 0; run < 8; ++run)
    translation.add({10 + 3 * run, 20 + 2 * run, 2});
  CHECK(translation.translate(10) == 10);
  CHECK(translation.translate(17) == 25);
  translation.thin_out(std::vector<std::int64_t>{14});
  CHECK(translation.size() == 5);
  CHECK(translation.translate(14) == 23);
  CHECK(translation.translate(17) == 24);
  CHECK(translation.translate(34) == 36);
}

} // namespace lance::cluster::mirror::two_sides
