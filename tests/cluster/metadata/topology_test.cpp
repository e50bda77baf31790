// Nodes and places: what may change them, what their entries look like, and that the same entries
// give the same table.
#include "cluster/metadata/topology.hpp"

#include <algorithm>
#include <set>

#include <catch2/catch.hpp>

#include "cluster/entries/entry.hpp"
#include "runtime/released_formats.hpp"
#include "tests/cluster/nodes.hpp"
#include "tests/cluster/raw_bytes.hpp"
#include "tests/wire/random.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

void perform(topology& table, const result<topology_entry>& planned) {
  REQUIRE(planned);
  REQUIRE(table.apply(*planned));
}

void create(topology& table, std::uint32_t topic, std::uint32_t partitions, std::size_t replicas) {
  const auto planned = table.plan_topic(topic_id{topic}, 0, partitions, replicas);
  REQUIRE(planned);
  for (const auto& each : *planned)
    REQUIRE(table.apply(each));
}

topology with_nodes(int count, int racks = 0) {
  topology table;
  for (int i = 1; i <= count; ++i)
    perform(table, table.plan_join(node(static_cast<std::uint16_t>(i),
                                        racks == 0 ? "" : "r" + std::to_string(i % racks))));
  return table;
}

topology rebuilt(const topology& from) {
  topology table;
  for (const auto& bytes : from.snapshot()) {
    const auto entry = decode_topology(bytes);
    REQUIRE(entry);
    REQUIRE(table.apply(*entry));
  }
  return table;
}

} // namespace

TEST_CASE("nodes join, move, drain and go") {
  topology table;
  perform(table, table.plan_join(node(1)));
  CHECK(*table.find(node_id{1}) == node(1));
  auto moved = node(1, "west");
  moved.peer = "elsewhere:1993";
  perform(table, table.plan_join(moved));
  CHECK(table.find(node_id{1})->peer == "elsewhere:1993");
  perform(table, table.plan_drain(node_id{1}));
  CHECK(table.find(node_id{1})->state == node_state::draining);
  CHECK(table.find(node_id{1})->rack == "west");
  perform(table, table.plan_remove(node_id{1}));
  CHECK(table.find(node_id{1}) == nullptr);
  CHECK(table.plan_drain(node_id{1}).error().code == errc::unknown_member);
  CHECK(table.plan_remove(node_id{1}).error().code == errc::unknown_member);
}

TEST_CASE("a wiped node is not the one it was") {
  auto table = with_nodes(1);
  auto wiped = node(1);
  wiped.uuid[5] = std::byte{9};
  CHECK(table.plan_join(wiped).error().code == errc::fenced);
  CHECK(table.apply(node_kept{wiped}).error().code == errc::fenced);
  perform(table, table.plan_remove(node_id{1}));
  perform(table, table.plan_join(wiped));
}

TEST_CASE("addresses and racks are words, and there is a bound") {
  topology table;
  for (const auto& text : {std::string{}, std::string{"a b"}, std::string(256, 'a'),
                           std::string{"a\nb"}, std::string{"\x80"}}) {
    auto row = node(1);
    row.peer = text;
    CHECK(table.plan_join(row).error().code == errc::invalid_request);
    row = node(1);
    row.client = text;
    CHECK(table.plan_join(row).error().code == errc::invalid_request);
  }
  auto row = node(1, std::string(65, 'r'));
  CHECK(table.plan_join(row).error().code == errc::invalid_request);
  for (std::uint16_t id = 1; id <= nodes_max; ++id)
    perform(table, table.plan_join(node(id)));
  CHECK(table.plan_join(node(nodes_max + 1)).error().code == errc::throttled);
  CHECK(table.apply(node_kept{node(nodes_max + 1)}).error().code == errc::throttled);
  CHECK(table.plan_join(node(7, "other"))); // who is here may move
}

TEST_CASE("partitions get logs, replicas and leaders") {
  auto table = with_nodes(3);
  create(table, 5, 4, 3);
  CHECK(table.find(topic_id{5}, 0)->log == log_id{5});
  CHECK(table.find(topic_id{5}, 1)->log == log_id{first_partition_log});
  CHECK(table.find(topic_id{5}, 3)->log == log_id{first_partition_log + 2});
  CHECK(table.find(topic_id{5}, 4) == nullptr);
  CHECK(table.find(log_id{first_partition_log})->partition == 1);
  CHECK(table.plan_topic(topic_id{5}, 3, 2, 3).error().code == errc::topic_exists);
  CHECK(table.plan_topic(topic_id{6}, 0, 1, 4).error().code == errc::unsupported);
  create(table, 6, 1, 1);
  CHECK(table.topic_deleted(topic_id{5}) == std::vector{log_id{5}, log_id{first_partition_log},
                                                        log_id{first_partition_log + 1},
                                                        log_id{first_partition_log + 2}});
  CHECK(table.find(topic_id{5}, 1) == nullptr);
  CHECK(table.logs().size() == 1);
  CHECK(table.topic_deleted(topic_id{5}).empty());
  create(table, 7, 2, 3); // a number is never used again
  CHECK(table.find(topic_id{7}, 1)->log == log_id{first_partition_log + 3});
}

// Partitions [from, from + count) on node 4, which runs alone.
topology alone_with(topic_id topic, std::uint32_t from, std::uint32_t count) {
  topology table;
  const auto planned = table.plan_alone(topic, from, count, node_id{4});
  REQUIRE(planned);
  for (const auto& entry : *planned)
    REQUIRE(table.apply(entry));
  return table;
}

TEST_CASE("a node that runs alone has every partition") {
  const auto table = alone_with(topic_id{5}, 1, 3);
  CHECK(table.find(topic_id{5}, 0) == nullptr); // its log has the topic's number
  CHECK(table.find(topic_id{5}, 3)->log == log_id{first_partition_log + 2});
  CHECK(table.find(topic_id{5}, 3)->replicas == std::vector{node_id{4}});
  CHECK(table.plan_alone(topic_id{5}, 3, 1, node_id{4}).error().code == errc::topic_exists);
}

TEST_CASE("the journal of a node that runs alone does not place partition 0") {
  auto table = alone_with(topic_id{5}, 0, 2);
  const auto read = rebuilt(table);
  CHECK(read.find(topic_id{5}, 0) == nullptr);
  CHECK(read.find(topic_id{5}, 1) != nullptr);
  perform(table, table.plan_join(node(4))); // another node may come
  CHECK(rebuilt(table) == table);
}

TEST_CASE("leaders and replicas are spread, over racks where there are some") {
  auto table = with_nodes(6, 3);
  for (std::uint32_t topic = 1; topic <= 50; ++topic)
    create(table, topic, 4, 3);
  std::map<node_id, int> leads;
  std::map<node_id, int> replicas;
  for (const auto& [log, row] : table.logs()) {
    ++leads[row.replicas.front()];
    std::set<std::string> racks;
    for (const auto each : row.replicas) {
      ++replicas[each];
      racks.insert(table.find(each)->rack);
    }
    CHECK(racks.size() == 3);
  }
  const auto spread = [](const auto& counts) {
    const auto [least, most] =
        std::ranges::minmax_element(counts, {}, [](const auto& each) { return each.second; });
    return most->second - least->second;
  };
  CHECK(leads.size() == 6);
  CHECK(spread(leads) <= 1);
  CHECK(spread(replicas) <= 1);
}

TEST_CASE("fewer racks than replicas are no reason to refuse") {
  auto table = with_nodes(4, 2);
  create(table, 1, 8, 3);
  for (const auto& [log, row] : table.logs()) {
    std::set<std::string> racks;
    for (const auto each : row.replicas)
      racks.insert(table.find(each)->rack);
    CHECK(racks.size() == 2);
  }
}

TEST_CASE("a node that drains gives away what it has, some at a time") {
  auto table = with_nodes(4);
  create(table, 1, 12, 3);
  perform(table, table.plan_drain(node_id{2}));
  CHECK(table.plan_remove(node_id{2}).error().code == errc::invalid_request);
  int rounds = 0;
  for (auto moves = table.plan_moves(node_id{2}, 2); !moves.empty();
       moves = table.plan_moves(node_id{2}, 2)) {
    REQUIRE(moves.size() <= 2);
    for (const auto& each : moves) {
      const auto& row = std::get<log_placed>(each).row;
      const auto before = table.find(row.log)->replicas;
      REQUIRE(row.replicas.size() == 3);
      REQUIRE(std::ranges::count(row.replicas, node_id{2}) == 0);
      int kept = 0;
      for (const auto one : before)
        kept += static_cast<int>(std::ranges::count(row.replicas, one));
      REQUIRE(kept == 2); // only what must moves
      REQUIRE(table.apply(each));
    }
    REQUIRE(++rounds < 20);
  }
  // Its replicas are there until the groups have gone on without them.
  CHECK(table.plan_remove(node_id{2}).error().code == errc::invalid_request);
  const std::map<log_id, log_placement> moved = table.logs();
  for (const auto& [log, row] : moved) {
    if (row.leaving.empty())
      continue; // it was never there
    REQUIRE(row.leaving == std::vector{node_id{2}});
    auto members = row.replicas;
    members.push_back(node_id{2});
    std::ranges::sort(members);
    REQUIRE_FALSE(table.plan_left(log, {members, {}}));
    std::erase(members, node_id{2});
    const auto left = table.plan_left(log, {members, {}});
    REQUIRE(left);
    REQUIRE(table.apply(*left));
    REQUIRE_FALSE(table.plan_left(log, {members, {}}));
  }
  perform(table, table.plan_remove(node_id{2}));
  std::map<node_id, int> leads;
  for (const auto& [log, row] : table.logs())
    ++leads[row.replicas.front()];
  CHECK(leads.size() == 3);
  // Three are left, and each log needs three: nowhere to go.
  perform(table, table.plan_drain(node_id{3}));
  CHECK(table.plan_moves(node_id{3}, 100).empty());
}

TEST_CASE("more and fewer replicas") {
  auto table = with_nodes(5);
  create(table, 1, 1, 3);
  const auto before = table.find(log_id{1})->replicas;
  perform(table, table.plan_replicas(log_id{1}, 5));
  CHECK(table.find(log_id{1})->replicas.size() == 5);
  CHECK(table.find(log_id{1})->replicas.front() == before.front());
  perform(table, table.plan_replicas(log_id{1}, 2));
  CHECK(table.find(log_id{1})->replicas.size() == 2);
  CHECK(table.plan_replicas(log_id{1}, 6).error().code == errc::unsupported);
  CHECK(table.plan_replicas(log_id{2}, 1).error().code == errc::topic_not_found);
}

TEST_CASE("replicas are put where an operator says") {
  auto table = with_nodes(4);
  create(table, 1, 1, 2);
  const auto made_for = table.find(log_id{1})->created;
  perform(table, table.plan_places(log_id{1}, {node_id{4}, node_id{3}}));
  const auto& row = *table.find(log_id{1});
  CHECK(row.replicas == std::vector{node_id{4}, node_id{3}});
  CHECK(row.created == made_for);
  CHECK(row.leaving == made_for);
  CHECK(row.on(node_id{4}));
  CHECK(row.on(made_for[0]));
  perform(table, table.plan_places(log_id{1}, made_for)); // and back before anybody left
  CHECK(table.find(log_id{1})->leaving == std::vector{node_id{4}, node_id{3}});
  const auto refused = [&](std::vector<node_id> nodes, std::uint32_t log = 1) {
    return table.plan_places(log_id{log}, std::move(nodes)).error().code;
  };
  CHECK(refused({}) == errc::invalid_request);
  CHECK(refused({node_id{1}, node_id{1}}) == errc::invalid_request);
  CHECK(refused({node_id{9}}) == errc::unknown_member);
  CHECK(refused({node_id{1}}, 2) == errc::topic_not_found);
}

TEST_CASE("a log goes on without copies that an operator knows to be lost") {
  auto table = with_nodes(4);
  create(table, 1, 1, 2);
  const auto had = table.find(log_id{1})->replicas;
  const auto gone = had[0];
  const auto other = gone == node_id{4} || had[1] == node_id{4} ? node_id{3} : node_id{4};
  const auto refused = [&](std::vector<node_id> places, const std::vector<node_id>& lost) {
    return table.plan_places(log_id{1}, std::move(places), lost).error().code;
  };
  CHECK(refused(had, {gone}) == errc::invalid_request);             // it is to have one
  CHECK(refused({had[1]}, {gone, other}) == errc::invalid_request); // it has none
  CHECK(refused({other}, had) == errc::invalid_request);            // nobody has any more
  perform(table, table.plan_places(log_id{1}, {had[1], other}, {gone}));
  const auto& row = *table.find(log_id{1});
  CHECK(row.lost == std::vector{gone});
  CHECK(row.on(gone)); // its vote counts until the group has gone on
  CHECK_FALSE(row.open_on(gone));
  CHECK(row.open_on(had[1]));
  CHECK(table.plan_remove(gone).error().code == errc::invalid_request);
  CHECK(row.losses() == group_losses{{gone}, {std::min(had[1], other), std::max(had[1], other)}});
  CHECK(rebuilt(table) == table);
  // An empty copy in its place would vote as the lost one did.
  CHECK(refused(had, {}) == errc::invalid_request);
  CHECK(table.plan_replicas(log_id{1}, 3).error().code == errc::throttled);
  CHECK(table.plan_moves(other, 9).empty());
  const auto left = table.plan_left(log_id{1}, {{had[1]}, {other}});
  REQUIRE(left);
  REQUIRE(table.apply(*left));
  CHECK(row.lost.empty());
  CHECK(row.leaving.empty());
  CHECK(rebuilt(table) == table);
}

TEST_CASE("who gets a log back has nothing of it, and does not take itself for a member") {
  auto table = with_nodes(4);
  create(table, 1, 1, 2);
  const auto first = table.find(log_id{1})->replicas;
  std::vector<node_id> others;
  for (std::uint16_t id = 1; id <= 4; ++id)
    if (std::ranges::count(first, node_id{id}) == 0)
      others.emplace_back(id);
  const auto move = [&](const std::vector<node_id>& to) {
    perform(table, table.plan_places(log_id{1}, to));
    if (const auto left = table.plan_left(log_id{1}, {to, {}}))
      REQUIRE(table.apply(*left));
    return table.find(log_id{1})->created;
  };
  CHECK(move(others) == first);
  CHECK(move({others[0], first[0]}) == others);
  CHECK(move({first[1], first[0]}) == others);
  CHECK(move({others[1], first[0]}) == std::vector{first[1], first[0]});
}

TEST_CASE("internal logs have starts without being placed") {
  topology table;
  const log_id internal{0xffff'ffff};
  perform(table, table.plan_start(internal, batch_number{50}));
  CHECK(table.plan_start(internal, batch_number{49}).error().code == errc::invalid_request);
  CHECK(table.apply(log_start_moved{internal, batch_number{3}}).error().code ==
        errc::invalid_request);
  CHECK(rebuilt(table) == table);
}

TEST_CASE("a log's start never goes back") {
  auto table = with_nodes(1);
  create(table, 1, 1, 1);
  perform(table, table.plan_start(log_id{1}, batch_number{50}));
  CHECK(table.find(log_id{1})->start == batch_number{50});
  CHECK(table.plan_start(log_id{1}, batch_number{49}).error().code == errc::invalid_request);
  CHECK(table.plan_start(log_id{2}, batch_number{49}).error().code == errc::topic_not_found);
  perform(table, table.plan_replicas(log_id{1}, 1));
  CHECK(table.find(log_id{1})->start == batch_number{50});
  auto back = *table.find(log_id{1});
  back.start = batch_number{1};
  REQUIRE(table.apply(log_placed{back}));
  CHECK(table.find(log_id{1})->start == batch_number{50});
}

TEST_CASE("places that do not fit are refused by every table alike") {
  auto table = with_nodes(2);
  create(table, 1, 2, 2);
  const auto before = table;
  auto row = *table.find(log_id{1});
  row.partition = 1;
  CHECK(table.apply(log_placed{row}).error().code == errc::topic_exists);
  row.log = log_id{first_partition_log + 77};
  CHECK(table.apply(log_placed{row}).error().code == errc::topic_exists);
  CHECK(table.apply(next_partition_log{first_partition_log}).error().code == errc::invalid_request);
  CHECK(table.apply(node_removed{node_id{1}}).error().code == errc::invalid_request);
  CHECK(table == before);
}

TEST_CASE("entries of nodes and places are the bytes that the README says") {
  auto row = node(0x0102, "r");
  row.peer = "a:1";
  row.client = "b:2";
  row.uuid.fill(std::byte{7});
  CHECK(encode(node_kept{row}) == raw({1, 8, 2, 1, 0, 7, 7,   7,   7,   7, 7,   7,   7,   7, 7,  7,
                                       7, 7, 7, 7, 7, 3, 'a', ':', '1', 3, 'b', ':', '2', 1, 'r'}));
  CHECK(encode(node_removed{node_id{0x0102}}) == raw({1, 9, 2, 1}));
  CHECK(encode(log_placed{{log_id{first_partition_log + 5},
                           topic_id{3},
                           2,
                           {node_id{2}, node_id{1}},
                           batch_number{9},
                           {node_id{1}, node_id{4}},
                           {node_id{4}}}}) ==
        raw({1, 10, 5, 0, 0, 0x80, 3, 0, 0, 0, 2, 0, 0, 0, 9, 0, 0, 0,
             0, 0,  0, 0, 2, 2,    0, 1, 0, 2, 1, 0, 4, 0, 1, 4, 0}));
  CHECK(encode(log_start_moved{log_id{3}, batch_number{9}}) ==
        raw({1, 11, 3, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0}));
  CHECK(encode(next_partition_log{first_partition_log + 1}) == raw({1, 12, 1, 0, 0, 0x80}));
}

TEST_CASE("bytes that are none are refused, also those of a build to come") {
  const auto table = [] {
    auto made = with_nodes(2, 2);
    create(made, 1, 2, 2);
    perform(made, made.plan_start(log_id{1}, batch_number{7}));
    return made;
  }();
  for (const auto& bytes : table.snapshot()) {
    for (std::size_t size = 0; size < bytes.size(); ++size)
      REQUIRE_FALSE(decode_topology(byte_view{bytes}.first(size)));
    auto longer = bytes;
    longer.push_back({});
    REQUIRE_FALSE(decode_topology(longer));
    auto newer = bytes;
    newer[0] = std::byte{2};
    REQUIRE(decode_topology(newer).error().code == errc::unsupported);
    newer = bytes;
    newer[1] = std::byte{0x0f}; // a kind that is not there yet
    REQUIRE(decode_topology(newer).error().code == errc::bad_format);
    newer[1] = std::byte{1}; // another table's
    REQUIRE_FALSE(decode_topology(newer));
  }
  log_placement row{log_id{5}, topic_id{5}, 0, {node_id{1}}, batch_number{1}, {node_id{1}}, {}};
  const auto refused = [](const log_placement& one) {
    return !decode_topology(encode(log_placed{one}));
  };
  CHECK_FALSE(refused(row));
  auto wrong = row;
  wrong.log = log_id{6};
  CHECK(refused(wrong));
  wrong = row;
  wrong.partition = 1;
  CHECK(refused(wrong));
  wrong.log = log_id{internal_logs};
  CHECK(refused(wrong));
  wrong = row;
  wrong.replicas = {node_id{1}, node_id{2}, node_id{1}};
  CHECK(refused(wrong));
  wrong.replicas.clear();
  CHECK(refused(wrong));
  for (std::uint16_t i = 0; i <= members_max; ++i)
    wrong.replicas.push_back(node_id{i});
  CHECK(refused(wrong));
  wrong = row;
  wrong.start = batch_number{0};
  CHECK(refused(wrong));
  wrong = row;
  wrong.created.clear();
  CHECK(refused(wrong));
  wrong = row;
  wrong.leaving = {node_id{1}}; // a replica that is wanted does not leave
  CHECK(refused(wrong));
}

TEST_CASE("which formats are written never goes back, and a snapshot tells it") {
  auto table = with_nodes(1);
  CHECK(table.formats() == runtime::oldest_formats);
  // The first release reads every entry of a table whose upgrade is not finished.
  for (const auto& bytes : table.snapshot())
    CHECK(kind_of(bytes) != entry_kind::formats_raised);
  perform(table, table.plan_formats(runtime::newest_formats));
  CHECK(table.formats() == runtime::newest_formats);
  CHECK(table.plan_formats(runtime::oldest_formats).error().code == errc::invalid_request);
  CHECK(table.apply(formats_raised{runtime::oldest_formats}).error().code == errc::invalid_request);
  CHECK(rebuilt(table) == table);
  auto newer = encode(formats_raised{runtime::newest_formats + 1});
  CHECK(decode_topology(newer).error().code == errc::unsupported);
  newer.pop_back();
  CHECK(decode_topology(newer).error().code == errc::bad_format);
}

TEST_CASE("a snapshot tells which nodes were removed, until they are added again") {
  auto table = with_nodes(4);
  perform(table, table.plan_remove(node_id{2}));
  perform(table, table.plan_remove(node_id{3}));
  perform(table, table.plan_join(node(3)));
  CHECK(table.removed_nodes() == std::set{node_id{2}});
  CHECK(rebuilt(table).removed_nodes().empty()); // b5a2e1e would not read it
  perform(table, table.plan_formats(runtime::newest_formats));
  CHECK(rebuilt(table).removed_nodes() == std::set{node_id{2}});
  CHECK(rebuilt(table) == table);
  // A summary says nothing new to tables that lack nothing.
  perform(table, table.plan_join(node(2)));
  REQUIRE(table.apply(removed_node_kept{node_id{2}}));
  CHECK(table.removed_nodes().empty());
  CHECK(table.find(node_id{2}) != nullptr);
}

TEST_CASE("recoveries of __groups: their count never falls, and snapshots keep it") {
  topology table;
  REQUIRE(table.apply(formats_raised{runtime::transactions_level}));
  REQUIRE(table.apply(group_logs_recovered{2}));
  REQUIRE(table.apply(group_logs_recovered{1}));
  CHECK(rebuilt(table).group_log_recoveries() == 2);
}

TEST_CASE("throttles: snapshots keep them, and they end with their last rate or their node") {
  auto table = with_nodes(2);
  REQUIRE(table.apply(throttles_kept{std::nullopt, {.leader = 0}}));
  REQUIRE(table.apply(throttles_kept{node_id{2}, {.follower = wire::throttle_rate_max}}));
  CHECK(rebuilt(table).throttles().size() == 2);
  CHECK(rebuilt(table) == table);
  REQUIRE(table.apply(throttles_kept{}));
  REQUIRE(table.apply(node_removed{node_id{2}}));
  CHECK(table.throttles().empty());
  const topology_entry beyond = throttles_kept{std::nullopt, {.leader = wire::throttle_removed}};
  CHECK_FALSE(decode_topology(encode(beyond)));
}

TEST_CASE("random commands: entries, snapshots and latter halves give one table") {
  wire::test::random_source random{"topology"};
  for (int round = 0; round < 30; ++round) {
    topology table;
    std::vector<std::vector<std::byte>> history;
    const auto note = [&](const topology_entry& entry) {
      const auto bytes = encode(entry);
      const auto again = decode_topology(bytes);
      REQUIRE(again);
      REQUIRE(*again == entry);
      REQUIRE(encode(*again) == bytes);
      const auto before = table;
      if (table.apply(entry))
        history.push_back(bytes);
      else
        REQUIRE(table == before);
    };
    std::uint32_t topics = 0;
    for (int step = 0; step < 120; ++step) {
      const auto id = static_cast<std::uint16_t>(1 + random.up_to(7));
      const auto known = table.find(log_id{static_cast<std::uint32_t>(1 + random.up_to(9))});
      switch (random.up_to(6)) {
      case 0:
        if (const auto planned = table.plan_join(node(id, "r" + std::to_string(id % 3))))
          note(*planned);
        break;
      case 1:
        if (const auto planned = table.plan_drain(node_id{id}))
          note(*planned);
        break;
      case 2:
        if (const auto planned = table.plan_remove(node_id{id}))
          note(*planned);
        break;
      case 3:
        if (const auto planned = table.plan_topic(topic_id{topics + 1}, 0,
                                                  1 + static_cast<std::uint32_t>(random.up_to(2)),
                                                  1 + random.up_to(3))) {
          ++topics;
          for (const auto& each : *planned)
            note(each);
        }
        break;
      case 4:
        for (const auto& each : table.plan_moves(node_id{id}, 3))
          note(each);
        break;
      case 5:
        if (known != nullptr)
          if (const auto planned =
                  table.plan_start(known->log, batch_number{known->start.value + random.up_to(49)}))
            note(*planned);
        break;
      default:
        if (known != nullptr)
          if (const auto planned = table.plan_replicas(known->log, 1 + random.up_to(3)))
            note(*planned);
      }
    }
    topology replayed;
    for (const auto& bytes : history)
      REQUIRE(replayed.apply(*decode_topology(bytes)));
    CHECK(replayed == table);
    CHECK(rebuilt(table) == table);
    // Whatever part of the beginning is missing, the snapshot makes it good.
    topology latter;
    for (auto at = random.up_to(history.size()); at < history.size(); ++at)
      (void)latter.apply(*decode_topology(history[at]));
    for (const auto& bytes : table.snapshot())
      REQUIRE(latter.apply(*decode_topology(bytes)));
    CHECK(latter == table);
  }
}

TEST_CASE("a group's members follow the places one step at a time") {
  membership members{{node_id{1}, node_id{2}, node_id{3}}, {}};
  const std::vector<node_id> wanted{node_id{3}, node_id{4}, node_id{5}};
  std::set<node_id> caught_up;
  const auto next = [&](node_id leader) {
    return next_member_step(members, wanted, leader,
                            [&](node_id node) { return caught_up.contains(node); });
  };
  const auto go = [&](membership_step step, std::uint16_t who, node_id leader = node_id{1}) {
    const auto due = next(leader);
    REQUIRE(due == member_step{step, node_id{who}});
    members = *stepped(members, due->step, due->node);
  };
  go(membership_step::add_learner, 4);
  go(membership_step::add_learner, 5);
  CHECK_FALSE(next(node_id{1})); // nobody may vote yet, and nobody goes
  caught_up.insert(node_id{5});
  go(membership_step::promote, 5);
  CHECK_FALSE(next(node_id{1}));
  caught_up.insert(node_id{4});
  go(membership_step::promote, 4);
  go(membership_step::remove, 2);
  CHECK_FALSE(next(node_id{1})); // the leader hands over first
  go(membership_step::remove, 1, node_id{3});
  CHECK_FALSE(next(node_id{3}));
  members.learners = {node_id{7}};
  go(membership_step::remove, 7, node_id{3});
}

// Every way from some voters to others, whoever leads and whoever catches up first.
TEST_CASE("no step towards other replicas acknowledges on fewer disks than before or after all") {
  constexpr std::uint16_t nodes = 5;
  const auto chosen = [](unsigned bits) {
    std::vector<node_id> some;
    for (std::uint16_t id = 1; id <= nodes; ++id)
      if ((bits >> (id - 1U) & 1U) != 0)
        some.emplace_back(id);
    return some;
  };
  std::size_t ways = 0;
  for (unsigned from = 1; from < 1U << nodes; ++from)
    for (unsigned to = 1; to < 1U << nodes; ++to)
      for (std::uint16_t first = 1; first <= nodes; ++first) {
        membership members{chosen(from), {}};
        const auto wanted = chosen(to);
        const auto least = std::min(members.majority(), membership{wanted, {}}.majority());
        auto leader = members.voters.front();
        std::set<node_id> caught_up{node_id{first}};
        for (std::size_t steps = 0; members.voters != wanted || !members.learners.empty();
             ++steps) {
          REQUIRE(steps < 4 * nodes);
          const auto due = next_member_step(members, wanted, leader,
                                            [&](node_id node) { return caught_up.contains(node); });
          if (due)
            members = *stepped(members, due->step, due->node);
          else if (!std::ranges::includes(caught_up, members.learners))
            caught_up.insert(members.learners.begin(), members.learners.end());
          else
            leader = wanted.front(); // it hands over
          CHECK(members.majority() >= least);
        }
        ++ways;
      }
  CHECK(ways == 31 * 31 * nodes);
}
