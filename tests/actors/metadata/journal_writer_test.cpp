// Entries of the journal reach the tables once, in order, and whoever planned them hears of it.
#include "actors/journal/journal_writer.hpp"

#include <catch2/catch.hpp>

#include "actors/metadata/metadata_machine.hpp"
#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/replication_factor.hpp"
#include "tests/cluster/nodes.hpp"

using namespace lance;
using namespace lance::actors;

namespace {

struct recorder final : journal_host {
  struct written {
    std::uint64_t cookie;
    std::vector<std::byte> entry;
  };
  std::vector<written> entries;
  std::vector<std::string> created;
  std::size_t counted = 0;
  std::optional<batch_number> summed;

  void write_entry(log_id, std::uint64_t cookie, std::vector<std::byte> entry) override {
    entries.push_back({cookie, std::move(entry)});
  }
  void changed(const applied_entry& what) {
    if (what.topic && what.topic->kind == cluster::change_kind::created)
      created.push_back(what.topic->row.name);
  }
  void count_segments(log_id) override { ++counted; }
  void snapshot_written(log_id, batch_number first) override { summed = first; }
};

/// The writer's entries reach the tables when the test reads them.
struct table_writer : journal_writer {
  table_writer(journal_contents& tables, recorder& host)
      : journal_writer(
            meta_log, [&tables] { return snapshot_of(tables); }, host),
        machine(tables, {[&host](const auto& what) { host.changed(what); }, {}}) {}
  result<> read(byte_view entry) {
    return machine.apply(entry, 0).map([&](errc refusal) { applied(entry, refusal); });
  }
  metadata_machine machine;
};

std::vector<std::byte> creation(const journal_contents& tables, const char* name) {
  return cluster::encode(*tables.topics.plan_create({name}, 7));
}

std::vector<std::byte> commit(std::uint64_t offset) {
  return cluster::encode(cluster::offset_committed{log_id{0}, 1, byte_offset{offset}});
}

} // namespace

TEST_CASE("an entry counts when it is read back, whoever wrote it") {
  journal_contents tables;
  recorder log;
  table_writer writer{tables, log};
  int heard = 0;
  errc lost{};
  const auto entry = creation(tables, "mine");
  writer.append(entry, [&](const journal_writer::outcome& what) {
    CHECK(what.made);
    CHECK(writer.machine.last_topic_change().topic->row.name == "mine");
    ++heard;
  });
  writer.append(commit(5), [&](const journal_writer::outcome& what) { lost = what.refusal; });
  writer.settled(log.entries[0].cookie, batch_number{9}, true, {});
  CHECK(heard == 0);               // committed, and not applied yet
  REQUIRE(writer.read(commit(3))); // of an earlier leader
  CHECK(heard == 0);
  REQUIRE(writer.read(entry));
  CHECK(heard == 1);
  writer.settled(log.entries[1].cookie, {}, false, errc::outcome_unknown);
  CHECK(lost == errc::outcome_unknown);
  REQUIRE(writer.read(commit(5))); // it was committed after all
  CHECK(tables.offsets.committed(log_id{0}, 1) == byte_offset{5});
  CHECK(writer.idle());
  auto unknown = entry;
  unknown[0] = std::byte{2};
  CHECK(writer.read(unknown).error().code == errc::unsupported);
}

TEST_CASE("who planned an entry hears of the log's refusal, and of the tables'") {
  journal_contents tables;
  recorder log;
  table_writer writer{tables, log};
  std::vector<std::string> heard;
  const auto note = [&](const char* name) {
    return [&heard, name](const journal_writer::outcome& what) {
      heard.push_back(std::string{name} +
                      (what.made ? what.refusal == errc{} ? "" : " refused" : " lost"));
    };
  };
  const auto entry = creation(tables, "a");
  writer.append(entry, note("first"));
  writer.append(entry, note("again"));
  writer.append(commit(1), note("third"));
  REQUIRE(log.entries.size() == 3);
  REQUIRE(writer.read(entry));
  CHECK(log.created == std::vector<std::string>{"a"});
  REQUIRE(writer.read(entry));
  writer.settled(log.entries[2].cookie, {}, false, errc::read_only);
  CHECK(heard == std::vector<std::string>{"first", "again refused", "third lost"});
  CHECK(writer.idle());
}

TEST_CASE("nothing is taken while the journal is closed") {
  journal_contents tables;
  recorder log;
  table_writer writer{tables, log};
  writer.refuse_all(errc::forward_failed);
  errc why{};
  writer.append(commit(1), [&](const journal_writer::outcome& what) { why = what.refusal; });
  CHECK(why == errc::forward_failed);
  CHECK(log.entries.empty());
  writer.open();
  writer.append(commit(1), [](const journal_writer::outcome&) {});
  CHECK(log.entries.size() == 1);
}

TEST_CASE("a long journal is summed up, and what comes meanwhile comes after") {
  journal_contents tables;
  recorder log;
  table_writer writer{tables, log};
  std::uint64_t number = 0;
  std::size_t done = 0;
  const auto settle_all = [&] {
    for (; done < log.entries.size(); ++done) {
      const auto one = log.entries[done]; // more may come
      REQUIRE(writer.read(one.entry));
      writer.settled(one.cookie, batch_number{++number}, true, {});
    }
  };
  writer.append(creation(tables, "kept"), [](const journal_writer::outcome&) {});
  for (std::uint64_t i = 0; log.counted == 0; ++i) {
    REQUIRE(i < 100'000);
    writer.append(commit(i), [](const journal_writer::outcome&) {});
    settle_all();
  }
  writer.append(commit(100'001), [](const journal_writer::outcome&) {}); // under way
  writer.segments(4);
  bool later = false;
  writer.append(commit(100'002), [&](const journal_writer::outcome&) { later = true; });
  const auto before = log.entries.size();
  CHECK(before == done + 1); // held back
  const auto first = number + 2;
  settle_all();
  CHECK(later);
  REQUIRE(log.summed);
  CHECK(log.summed->value == first);
  // The sum alone, and what came behind it, makes the same tables.
  journal_contents again;
  for (auto at = log.summed->value - 1; at < log.entries.size(); ++at)
    REQUIRE(apply_entry(again, log.entries[at].entry));
  CHECK(again.topics == tables.topics);
  CHECK(again.offsets.committed(log_id{0}, 1) == byte_offset{100'002});
}

TEST_CASE("a journal is not summed up while an entry of its own may still come") {
  journal_contents tables;
  recorder log;
  table_writer writer{tables, log};
  const auto nothing = [](const journal_writer::outcome&) {};
  const auto settle = [&](std::size_t at) {
    REQUIRE(writer.read(log.entries[at].entry));
    writer.settled(log.entries[at].cookie, batch_number{at + 1}, true, {});
  };
  writer.append(creation(tables, "late"), nothing);
  writer.segments(4); // summed up when nothing is under way
  writer.append(commit(1), nothing);
  REQUIRE(log.entries.size() == 1);
  writer.settled(log.entries[0].cookie, {}, false, errc::outcome_unknown);
  REQUIRE(log.entries.size() == 2); // what was held, and no sum
  writer.segments(4);
  CHECK(log.entries.size() == 2);
  REQUIRE(writer.read(log.entries[0].entry)); // it came after all
  settle(1);                                  // written behind it
  CHECK(tables.topics.find("late") != nullptr);
  writer.segments(4);
  for (std::size_t at = 2; at < log.entries.size(); ++at)
    settle(at);
  REQUIRE(log.summed);
  CHECK(log.summed->value == 3);
  CHECK(tables.topics.find("late") != nullptr);
}

TEST_CASE("one entry lowers the replication factor of a topic and of its partitions") {
  journal_contents tables;
  tables.topics = cluster::metadata{{}, {.replicas_max = 3}};
  for (const auto& each : {cluster::node(1), cluster::node(2), cluster::node(3)})
    REQUIRE(tables.places.apply(cluster::node_kept{each}));
  REQUIRE(tables.topics.apply(tables.topics.plan_create({"orders", {.replicas = 3}}, 1).value()));
  const auto& topic = *tables.topics.find("orders");
  auto placed = std::get<cluster::log_placed>(cluster::log_to_place(tables.places, topic).value());
  placed.row.factor = 3;
  REQUIRE(tables.places.apply(placed));

  const auto lowered = tables.topics.plan_set_policy(topic.id, {.replicas = 1}).value();
  CHECK(apply_entry(tables, cluster::encode(lowered))->logs == std::vector{placed.row.log});
  CHECK_FALSE(cluster::topic_to_raise(tables.topics, tables.places));
}

TEST_CASE("only a removal says that a node has left the table") {
  journal_contents tables;
  const auto apply = [&](const cluster::topology_entry& entry) {
    const auto done = apply_entry(tables, cluster::encode(entry));
    REQUIRE(done);
    CHECK(done->nodes);
    return done->removed_node;
  };
  for (const std::uint16_t id : {std::uint16_t{1}, std::uint16_t{2}})
    CHECK_FALSE(apply(*tables.places.plan_join(cluster::node(id))));
  CHECK_FALSE(apply(*tables.places.plan_drain(node_id{2})));
  CHECK(apply(*tables.places.plan_remove(node_id{2})) == node_id{2});
}

TEST_CASE("a summary is all there is to tables that lack the journal's beginning") {
  // Two clients ask for the same topic at once: the second entry is refused, and stands in the log.
  journal_contents all;
  const auto first = creation(all, "wanted");
  REQUIRE(apply_entry(all, first)->refusal == errc{});
  CHECK(apply_entry(all, first)->refusal == errc::topic_exists);
  REQUIRE(apply_entry(all, cluster::encode(*all.topics.plan_delete(topic_id{1}))));
  REQUIRE(apply_entry(all, creation(all, "wanted")));

  // The journal was cut between the two.
  journal_contents latter;
  latter.whole = false;
  REQUIRE(apply_entry(latter, first)->refusal == errc{});
  CHECK(latter.topics.find(topic_id{1}) != nullptr); // which nobody else has
  const auto summary = snapshot_of(all);
  const auto pass = [&](journal_contents& to, std::size_t from, std::size_t end) {
    for (auto at = from; at < end; ++at)
      REQUIRE(apply_entry(to, summary[at]));
  };
  SECTION("whole") {
    CHECK_FALSE(latter.whole);
    pass(latter, 0, summary.size() - 1);
    CHECK_FALSE(latter.whole);
    pass(latter, summary.size() - 1, summary.size());
    CHECK(latter.whole);
    CHECK(latter.topics == all.topics);
  }
  SECTION("after one that ended in the middle") {
    pass(latter, 0, summary.size() - 1);
    CHECK_FALSE(latter.whole);
    pass(latter, 0, summary.size());
    CHECK(latter.whole);
    CHECK(latter.topics == all.topics);
  }
  SECTION("from its middle on it is none") {
    pass(latter, 1, summary.size());
    CHECK_FALSE(latter.whole);
  }
  SECTION("tables that lack nothing stay what they are") {
    const auto before = all.topics;
    pass(all, 0, 1);
    CHECK(all.topics == before);
    CHECK(all.whole);
  }
}
