#include "cluster/mirror/mirrors.hpp"

#include <catch2/catch.hpp>

#include "cluster/mirror/access_state.hpp"
#include "cluster/mirror/mirror_rules.hpp"
#include "cluster/mirror/mirrors_reports.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/mirror/mirrors_shapes.hpp"
#include "runtime/formats.hpp"

namespace lance::cluster::mirror::table_story {

using state = wire::mirror_state;
using step = wire::mirror_step;
using verb = wire::mirror_verb;

/// The link `old` copies `orders*`, and has the topic `orders` with two partitions.
struct linked_tables {
  mirrors table;
  metadata topics;
  topology places;
  std::uint32_t formats = runtime::migration_level;

  linked_tables() {
    REQUIRE(ask({verb::create, {.name = "old", .from = {"kafka:9092"}, .topics = {"orders*"}}}) ==
            "");
    REQUIRE(write({.name = "orders", .revision = 1}) == "");
    REQUIRE(shape({"orders", 2, {{"retention.ms", "1500"}}}));
  }

  void apply_all(const std::vector<mirror_entry>& entries) {
    for (const auto& each : entries)
      REQUIRE(table.apply(decode_mirror_entry(encode(each)).value()).has_value());
  }
  /// This function and the next three return the refusal, or an empty text.
  std::string ask(const wire::change_mirror_request& asked) {
    const auto planned = table.plan_change(asked, topics, 1'000, formats);
    if (!planned)
      return planned.error().sentence;
    apply_all(planned->entries);
    return {};
  }
  std::string order(verb what, const std::string& pattern = "orders") {
    return ask({what, {"old"}, {pattern}});
  }
  std::string update(wire::mirror_update asked) {
    asked.link = "old";
    std::vector<wire::mirror_note> refused;
    const auto planned = table.plan_update(asked, topics, refused, formats);
    if (!planned)
      return planned.error().sentence;
    apply_all(*planned);
    return refused.empty() ? "" : refused.front().error.detail;
  }
  std::string write(const wire::mirror_topic& next) { return update({.rows = {next}}); }

  /// Returns whether the shape has changed the table of topics.
  bool shape(const wire::mirror_shape& wanted) {
    const auto planned = plan_shape(table, {topics, places, node_id{1}, true, 5}, "old", wanted, 1);
    return planned && *planned && topics.apply(**planned).has_value();
  }
  [[nodiscard]] wire::mirror_topic row() const { return *table.topics().at("orders"); }
  [[nodiscard]] wire::mirror_topic moved(state to, step at, std::size_t forks = 0) const {
    auto next = row();
    ++next.revision;
    next.state = to;
    next.step = at;
    next.partitions.assign(forks, {.fork = 10});
    return next;
  }
  void take_over() {
    REQUIRE(order(verb::failover) == "");
    REQUIRE(write(moved(state::own, step::none, 2)) == "");
  }
  void cut_over() {
    REQUIRE(order(verb::cutover) == "");
    for (const auto at : {step::quieting, step::stopping})
      REQUIRE(write(moved(state::sealing, at)) == "");
    REQUIRE(write(moved(state::own, step::none, 2)) == "");
  }
  void stop() {
    REQUIRE(write(stopped_row(moved(row().state, step::none), {wire::mirror_cause::truncated})) ==
            "");
  }
  void change_link(const auto& edit) {
    auto link = *table.find_link("old");
    edit(link);
    REQUIRE(ask({verb::set, link}) == "");
  }
  void delete_topic() {
    REQUIRE(topics.apply(topics.plan_delete(topics.find("orders")->id).value()).has_value());
    table.topic_deleted("orders");
  }
};

TEST_CASE_METHOD(linked_tables, "mirrors: a link is checked, and changed only by its revision") {
  auto link = *table.find_link("old");
  CHECK(ask({verb::create, link}) == "");
  link.rate = 5;
  CHECK_THAT(ask({verb::create, link}), Catch::Contains("exists already"));
  CHECK(update({.source_cluster = "abc"}) == "");
  CHECK_THAT(update({.source_cluster = "xyz"}), Catch::Contains("another source"));
  CHECK_THAT(ask({verb::set, link}), Catch::Contains("conflict"));
  ++link.revision;
  CHECK(ask({verb::set, link}) == "");
  CHECK(table.find_link("old")->source_cluster == "abc");

  for (const auto* address : {"kafka", ":1", "kafka:0", "kafka:65536", "u:p@kafka:1", "::1:9092"})
    CHECK_THAT(ask({verb::create, {.name = "b", .from = {address}, .topics = {"*"}}}),
               Catch::Contains("--from"));
  CHECK_THAT(ask({verb::create, {.name = "b", .from = {"[::1]:9092"}, .topics = {"!a"}}}),
             Catch::Contains("--topics"));
}

TEST_CASE_METHOD(linked_tables, "mirrors: no two links select the same consumer group") {
  using patterns = std::vector<std::string>;
  const auto refusal = [this](const patterns& of_old, const patterns& groups) {
    auto link = *table.find_link("old");
    link.groups = of_old;
    REQUIRE(ask({verb::set, link}) == "");
    const wire::mirror_link other{
        .name = "b", .from = {"kafka:9092"}, .topics = {"*"}, .groups = groups};
    const auto planned = table.plan_change({verb::create, other}, topics, 1'000, formats);
    return planned ? std::string{} : planned.error().sentence;
  };
  CHECK_THAT(refusal({"*"}, {"h"}), Catch::Contains("'h' overlaps '*' of the link old"));
  CHECK(refusal({"h"}, {"h"}) != "");
  CHECK(refusal({"x", "pay-*"}, {"y", "*-eu"}) != "");
  CHECK(refusal({"*", "!pay-eu"}, {"pay-*"}) != "");
  CHECK(refusal({"*"}, {}) == "");
  CHECK(refusal({"pay-*"}, {"ship-*", "pay"}) == "");
  CHECK(refusal({"*-eu"}, {"*-us"}) == "");
  CHECK(refusal({"*", "!pay-*"}, {"pay-*-eu"}) == "");
  CHECK(refusal({"pay-*"}, {"*", "!pay-*"}) == "");

  REQUIRE(ask({verb::create,
               {.name = "b", .from = {"k:1"}, .topics = {"*"}, .groups = {"ship"}}}) == "");
  auto link = *table.find_link("old");
  link.groups = {"*"};
  CHECK_THAT(ask({verb::set, link}), Catch::Contains("overlaps"));
}

TEST_CASE_METHOD(linked_tables, "mirrors: a topic becomes own only from stopping, with all forks") {
  REQUIRE(order(verb::forward) == "");
  REQUIRE(order(verb::cutover, "ord*") == "");
  CHECK(row().earlier == state::forwarding);
  const auto revision = row().revision;
  CHECK(order(verb::cutover) == "");
  CHECK(row().revision == revision);
  CHECK_THAT(write(moved(state::own, step::none, 2)), Catch::Contains("cannot go"));
  REQUIRE(write(moved(state::sealing, step::quieting)) == "");
  REQUIRE(write(moved(state::sealing, step::stopping)) == "");
  CHECK_THAT(write(moved(state::own, step::none, 1)), Catch::Contains("its fork"));
  CHECK(write(moved(state::own, step::none, 2)) == "");
  CHECK_THAT(write(moved(state::following, step::none)), Catch::Contains("cannot go"));
}

TEST_CASE_METHOD(linked_tables, "mirrors: a fail-over overtakes a task, and cannot be undone") {
  REQUIRE(order(verb::cutover) == "");
  const auto outdated = moved(state::sealing, step::fencing);
  REQUIRE(order(verb::failover) == "");
  CHECK_THAT(write(outdated), Catch::Contains("changed meanwhile"));
  CHECK_FALSE(table.apply(mirror_topic_kept{outdated}).has_value());
  CHECK_THAT(write(moved(state::following, step::none)), Catch::Contains("cannot go"));
  CHECK_FALSE(row().is_fetched());
}

TEST_CASE_METHOD(linked_tables, "mirrors: a verb changes all selected topics or none") {
  REQUIRE(write({.name = "orders.b", .revision = 1}) == "");
  REQUIRE(shape({"orders.b"}));
  REQUIRE(write(moved(state::stopped, step::none)) == "");
  CHECK_THAT(order(verb::cutover, "*"), Catch::Contains("topic orders is stopped"));
  CHECK(table.find_topic("orders.b")->step == step::none);
  CHECK(ask({verb::cutover, {"old"}, {"*", "!orders"}}) == "");
  CHECK(table.find_topic("orders.b")->prepares_cutover());
  CHECK_THAT(order(verb::cutover, "x*"), Catch::Contains("has no topic"));
}

TEST_CASE_METHOD(linked_tables, "mirrors: a row outlives its link, but not its topic") {
  REQUIRE(write({.name = "orders.never", .revision = 1}) == "");
  CHECK_THAT(order(verb::remove), Catch::Contains("lnc mirror cutover"));
  take_over();
  REQUIRE(update({.marked = {{wire::mirror_mark_kind::user, "ann"}}}) == "");
  REQUIRE(order(verb::remove) == "");
  CHECK(row().link.empty());
  CHECK(table.topics().size() == 1);
  CHECK(table.marks_of("old").empty());
  delete_topic();
  CHECK(table.topics().empty());
}

TEST_CASE_METHOD(linked_tables, "mirrors: a link claims names until all its topics are own") {
  REQUIRE(write({.name = "orders.next", .revision = 1}) == "");
  CHECK(claim_on(table, "orders.next").what == mirror_creation::wait);
  CHECK(claim_on(table, "other").what == mirror_creation::free);
  take_over();
  CHECK(claim_on(table, "orders.new").what == mirror_creation::ask_source);
  table.topic_deleted("orders.next");
  CHECK(claim_on(table, "orders.new").what == mirror_creation::free);

  REQUIRE(topics.apply(topics.plan_create({"orders.new"}, 1).value()).has_value());
  CHECK_THAT(write({.name = "orders.new", .revision = 1}), Catch::Contains("has a topic"));
}

TEST_CASE_METHOD(linked_tables, "mirrors: a recopy never replaces a topic of this cluster") {
  CHECK_THAT(why_not_deleted(table, "orders"), Catch::Contains("'!orders'"));
  REQUIRE(write(moved(state::stopped, step::none)) == "");
  CHECK(why_not_deleted(table, "orders").empty());
  delete_topic();
  CHECK_FALSE(shape({"orders", 2}));
  REQUIRE(topics.apply(topics.plan_create({"orders"}, 1).value()).has_value());
  CHECK_THAT(order(verb::recopy), Catch::Contains("another topic has its name"));
  CHECK_FALSE(plan_replacement(table, topics, "old", "orders").has_value());
}

TEST_CASE_METHOD(linked_tables, "mirrors: a snapshot has saved offsets until the recopy ends") {
  REQUIRE(write(moved(state::stopped, step::none)) == "");
  REQUIRE(order(verb::recopy) == "");
  wire::mirror_update many;
  for (std::uint32_t group = 0; group < 100; ++group) {
    many.saved.push_back({std::to_string(group), "orders", 0, 5, std::string(4'000, 'm')});
    many.marked.push_back({wire::mirror_mark_kind::acl, std::string(3'000 + group, 'k')});
  }
  many.saved.push_back({"0", "orders", 0, 6});
  REQUIRE(update(many) == "");
  REQUIRE(table.saved_offsets()->size() == 100);
  CHECK(table.saved_offsets()->front().offset == 6);

  mirrors copy;
  for (int round = 0; round < 2; ++round)
    for (const auto& each : table.snapshot())
      REQUIRE(copy.apply(decode_mirror_entry(each).value()).has_value());
  CHECK((copy == table));
  CHECK(copy.marks_of("old").size() == 100);

  REQUIRE(write(moved(state::stopped, step::replacing)) == "");
  delete_topic();
  REQUIRE(write(moved(state::following, step::restoring)) == "");
  CHECK(table.saved_offsets() != nullptr);
  REQUIRE(write(moved(state::following, step::none)) == "");
  CHECK(table.saved_offsets() == nullptr);
}

TEST_CASE_METHOD(linked_tables, "mirrors: a shape ends the inheritance of all settings") {
  const auto& topic = *topics.find("orders");
  REQUIRE(topics.apply(policy_changed{topic.id, {.settings = {{"lance.inherited", "32767"}}}}));
  REQUIRE(shape({"orders", 2, {{"retention.ms", "1500"}}}));
  CHECK(info_of(topic).inherited.empty());
}

TEST_CASE_METHOD(linked_tables, "mirrors: a shape replaces the settings, but not local ones") {
  const auto& topic = *topics.find("orders");
  CHECK(topic.policy.limits->max_age_secs == 2);
  CHECK_FALSE(shape({"orders", 1, {{"retention.ms", "1500"}}}));

  const wire::topic_policy throttled{.settings = {{"leader.replication.throttled.replicas", "*"}}};
  CHECK(why_not_changed(table, topic, throttled).empty());
  CHECK(why_not_changed(table, topic, {.partitions = 2, .replicas = 3}).empty());
  CHECK_THAT(why_not_changed(table, topic, {.partitions = 3}), Catch::Contains("is a mirror"));
  CHECK_THAT(why_not_changed(table, topic, {.max_bytes = 1}), Catch::Contains("is a mirror"));
  REQUIRE(topics.apply(policy_changed{topic.id, throttled}).has_value());

  const wire::mirror_shape compacted{"orders", 3, {{"cleanup.policy", "compact"}}};
  REQUIRE(shape(compacted));
  CHECK(topic.policy.partitions == 3);
  CHECK(topic.policy.limits->max_age_secs == 0);
  CHECK(wire::value_of(topic.policy.settings, "lance.compact") == "true");
  CHECK(wire::value_of(topic.policy.settings, "leader.replication.throttled.replicas") == "*");
  CHECK(
      (mirror_tables_of(table, topics, places).topics.at("orders").settings == compacted.settings));
}

TEST_CASE_METHOD(linked_tables, "mirror reports: a new leader does not undo the progress") {
  mirror_reports reports;
  const auto tell = [&](std::uint16_t node, const wire::mirror_progress& progress) {
    reports.take({"old", node_id{node}, {{"orders", 1, 0, {progress}}}}, table, topics, 0);
  };
  tell(1, {0, 5, 9, 700});
  CHECK_FALSE(reports.status_of(row(), topics, false, 0).lag.has_value());
  tell(1, {1, 3, 3, 800});
  tell(2, {0, -1, -1, 0, {wire::mirror_cause::unreachable}});
  const auto status = reports.status_of(row(), topics, false, 0);
  CHECK(status.lag.value_or(0) == 4);
  CHECK(status.complete_ms == 700);
  CHECK(status.error.is_set());
  CHECK_FALSE(reports.status_of(row(), topics, false, 16 * s_in_ns).error.is_set());
}

TEST_CASE_METHOD(linked_tables, "mirror reports: a silent node counts only after it was away") {
  mirror_reports reports;
  const std::array nodes{node_id{1}, node_id{2}};
  reports.take({"old", nodes[0], {{"orders", 1}}}, table, topics, 0);
  reports.node_is_up(nodes[1], 10 * s_in_ns);
  CHECK_FALSE(reports.standing_of(row(), nodes, nodes, 11 * s_in_ns).nodes_know);
  const auto later = reports.standing_of(row(), nodes, nodes, 16 * s_in_ns);
  CHECK(later.nodes_know);
  CHECK_FALSE(later.replicas_know);
  reports.take({"old", nodes[1], {{"orders", 1}}}, table, topics, 0);
  CHECK(reports.standing_of(row(), nodes, nodes, 0).replicas_know);
}

TEST_CASE_METHOD(linked_tables, "mirrors: a new cluster ends all that would change the source") {
  auto expected = state::following;
  SECTION("forwarding") {
    REQUIRE(order(verb::forward) == "");
  }
  SECTION("a stopped topic that forwards") {
    REQUIRE(order(verb::forward) == "");
    stop();
    expected = state::stopped;
  }
  SECTION("a cut-over") {
    formats = GENERATE(5U, 6U);
    REQUIRE(order(verb::forward) == "");
    REQUIRE(order(verb::cutover) == "");
  }
  SECTION("the fence after a fail-over") {
    take_over();
    expected = state::own;
  }
  SECTION("a return") {
    take_over();
    REQUIRE(order(verb::give_back) == "");
    expected = state::own;
  }
  apply_all(plan_reading_only(table));
  CHECK(row().state == expected);
  CHECK(row().step == step::none);
  CHECK_FALSE(row().order.fence);
  CHECK_FALSE(row().forwards());
  CHECK(plan_reading_only(table).empty());
}

TEST_CASE_METHOD(linked_tables, "mirrors: a cut-over is prepared only from level 6 on") {
  formats = GENERATE(5U, 6U);
  REQUIRE(order(verb::forward) == "");
  REQUIRE(order(verb::cutover) == "");
  CHECK(row().step == step::quieting);
  CHECK(row().state == (formats == 5 ? state::sealing : state::forwarding));
  CHECK(pauses_writes(table.find_topic("orders")) == (formats == 5));
  CHECK(order(verb::follow) != "");
}

TEST_CASE_METHOD(linked_tables, "mirrors: level 5 stores no mark that 0.5.0 cannot read") {
  formats = GENERATE(5U, 6U);
  change_link([](auto& link) { link.groups = {"*"}; });
  take_over();
  REQUIRE(write({.name = "orders.new", .revision = 1}) == "");
  CHECK(table.marks_of("old").empty() == (formats == 5));
  CHECK(table.has_mark("old", {wire::mirror_mark_kind::offsets_pending, "orders.new"}) ==
        (formats == 6));
}

TEST_CASE_METHOD(linked_tables, "mirrors: forwarding outlasts a stop unless the operator ends it") {
  REQUIRE(order(verb::forward) == "");
  stop();
  CHECK(route_write(table.find_topic("orders"), true) == write_route::forward);
  const bool ends = GENERATE(false, true);
  if (ends)
    REQUIRE(order(verb::follow) == "");
  CHECK(row().error.cause == wire::mirror_cause::truncated);
  REQUIRE(order(verb::recopy) == "");
  CHECK(row().forwards() == !ends);
}

TEST_CASE_METHOD(linked_tables, "access state: only the operator lets rights follow again") {
  CHECK(access_follows(table, "old"));
  const bool fails_over = GENERATE(false, true);
  formats = GENERATE(5U, 6U); // Version 0.5.0 may have stored the fork.
  if (fails_over)
    take_over();
  else
    cut_over();
  formats = 6;
  CHECK_FALSE(access_follows(table, "old"));
  bool resumes = false;
  SECTION("another change of the link") {
    change_link([](auto& link) { link.topics.emplace_back("!orders.tmp"); });
  }
  SECTION("a wider link") {
    change_link([](auto& link) { link.topics.emplace_back("payments"); });
    resumes = !fails_over;
  }
  SECTION("a return") {
    REQUIRE(order(verb::give_back) == "");
    REQUIRE(write(moved(state::returning, step::holding, 2)) == "");
    REQUIRE(write(moved(state::forwarding, step::none)) == "");
    resumes = true;
  }
  SECTION("the option is switched on") {
    change_link([](auto& link) { link.acls = true; });
    resumes = true;
  }
  CHECK(access_would_follow(table, "old") == resumes);
  REQUIRE(write({.name = "orders.new", .revision = 1}) == "");
  CHECK(access_follows(table, "old") == resumes);
}

TEST_CASE_METHOD(linked_tables, "access state: a recopy resumes it until the next fail-over") {
  take_over();
  delete_topic();
  REQUIRE(order(verb::recopy) == "");
  REQUIRE(write(moved(state::stopped, step::replacing)) == "");
  REQUIRE(write(moved(state::following, step::restoring)) == "");
  REQUIRE(shape({"orders", 2}));
  REQUIRE(write(moved(state::following, step::none)) == "");
  CHECK(access_follows(table, "old"));
  take_over();
  REQUIRE(write({.name = "orders.new", .revision = 1}) == "");
  CHECK_FALSE(access_follows(table, "old"));
}

TEST_CASE_METHOD(linked_tables, "access state: it stays ended when the own topics are deleted") {
  take_over();
  delete_topic();
  REQUIRE(write({.name = "orders.new", .revision = 1}) == "");
  CHECK_FALSE(access_follows(table, "old"));
}

TEST_CASE_METHOD(linked_tables, "mirror reports: a write is direct if no node has forwarded it") {
  REQUIRE(order(verb::forward) == "");
  mirror_reports reports;
  const auto fetch = [&](std::uint64_t second, std::int64_t end) {
    reports.take({"old", node_id{1}, {{"orders", row().revision, 0, {{0, end, end}}}}}, table,
                 topics, second * s_in_ns);
    return reports.status_of(row(), topics, true, second * s_in_ns,
                             static_cast<std::int64_t>(second) * 1'000);
  };
  const auto forward = [&](std::uint64_t second, const wire::mirror_forwarding& outcome) {
    reports.take({.link = "old", .node = node_id{2}, .additions = {{.forwarding = {outcome}}}},
                 table, topics, second * s_in_ns);
  };
  forward(1, {"orders"});
  fetch(1, 10);
  fetch(2, 15);
  CHECK(fetch(4, 15).direct_write_ms == 0);
  const auto forwarded_end = GENERATE(14, 15);
  forward(4, {"orders", {wire::mirror_cause::not_authorized}, {{0, 10, forwarded_end}}});
  const auto status = fetch(5, 15);
  CHECK(status.observed_ms == 1'000);
  CHECK(status.direct_write_ms == (forwarded_end == 14 ? 2'000 : 0));
  CHECK(status.error.cause == wire::mirror_cause::not_authorized);
  CHECK_FALSE(fetch(20, 15).error.is_set());
}

} // namespace lance::cluster::mirror::table_story
