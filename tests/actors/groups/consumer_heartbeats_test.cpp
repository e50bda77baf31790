// Members that speak Kafka's consumer protocol, alone and beside members of LWP.
#include <algorithm>
#include <deque>
#include <set>

#include <catch2/catch.hpp>

#include "actors/groups/consumer_members.hpp"
#include "actors/messages/topic_ids.hpp"
#include "runtime/released_formats.hpp"
#include "tests/actors/groups/kafka_requests.hpp"

using namespace lance;
using namespace lance::actors;
using wire::command;

namespace {

using cluster::error_code;
using cluster::topic_partition;
using lance::actors::testing::group_node;
using lance::actors::testing::handed_on;
using lance::actors::testing::replicated_log;
using lance::actors::testing::response_from;
using wire::kafka::consumer_group_describe_request;
using wire::kafka::consumer_group_describe_response;
using wire::kafka::consumer_group_heartbeat_request;
using wire::kafka::consumer_group_heartbeat_response;

using partitions = std::set<topic_partition>;

struct heard {
  error_code error = error_code::none;
  std::string message;
  std::string id;
  std::int32_t epoch = 0;
  std::optional<partitions> assigned;
};

heard heard_from(const group_node::answer& answer) {
  const auto told = response_from<consumer_group_heartbeat_response>(answer, 0);
  heard what{static_cast<error_code>(told.error_code),
             std::string{told.error_message.value_or("")},
             std::string{told.member_id.value_or("")},
             told.member_epoch,
             {}};
  if (told.assignment) {
    what.assigned.emplace();
    for (const auto& topic : told.assignment->topic_partitions)
      for (const auto partition : topic.partitions)
        what.assigned->insert(
            {*kafka::topic_of(topic.topic_id, {}), static_cast<std::uint32_t>(partition)});
  }
  return what;
}

/// As Java's consumer does it: it says what it reads when that has changed.
struct consumer {
  group_node& node;
  std::string id;
  std::vector<std::string_view> topics{"orders"};
  std::optional<std::string_view> instance{};
  std::int32_t epoch = 0;
  partitions reads{};
  bool said = false;
  std::optional<std::string_view> pattern{};

  heard send(consumer_group_heartbeat_request what) {
    what.group_id = "readers";
    what.member_id = id;
    what.member_epoch = epoch;
    what.instance_id = instance;
    auto answer = heard_from(node.ask(command::classic_group, handed_on(what, pattern ? 1 : 0)));
    if (answer.error != error_code::none)
      return answer;
    epoch = answer.epoch;
    if (answer.assigned && *answer.assigned != reads) {
      reads = *answer.assigned;
      said = false;
    }
    return answer;
  }
  heard join(std::optional<std::string_view> assignor = {}) {
    consumer_group_heartbeat_request what;
    what.rebalance_timeout_ms = 60'000;
    what.subscribed_topic_names = topics;
    what.subscribed_topic_regex = pattern;
    what.server_assignor = assignor;
    what.topic_partitions.emplace();
    epoch = 0;
    reads.clear();
    return send(what);
  }
  heard beat() {
    consumer_group_heartbeat_request what;
    if (!std::exchange(said, true)) {
      what.topic_partitions.emplace();
      for (const auto& each : reads)
        what.topic_partitions->push_back(
            {kafka::uuid_of(each.topic, {}), {static_cast<std::int32_t>(each.partition)}});
    }
    return send(what);
  }
  error_code commit(topic_partition at, std::uint64_t record) {
    return commit_all({at}, record).front();
  }
  /// Returns one code for all partitions, or one for each.
  std::vector<error_code> commit_all(const partitions& all, std::uint64_t record) {
    wire::commit_classic_group_request what;
    what.group = "readers";
    what.member = id;
    what.generation = static_cast<std::uint32_t>(epoch);
    for (const auto& at : all)
      what.offsets.push_back(
          {{at.topic, at.partition}, byte_offset{record}, record_number{record}});
    const auto answer = node.ask(command::commit_classic_group, encode(what));
    REQUIRE(answer.code == command::group_reply);
    std::vector<error_code> codes;
    for (byte_view rest{answer.payload}; !rest.empty(); rest = rest.subspan(2))
      codes.push_back(static_cast<error_code>(*wire::decode_kafka_code(rest.first(2))));
    return codes;
  }
};

const topic_partition first_partition{topic_id{1}, 0};
const topic_partition second_partition{topic_id{1}, 1};
const partitions both{first_partition, second_partition};

void lead(group_node& node) {
  node.settle();
  node.take_charge();
  node.settle();
}

topic_partition add_topic(group_node& node, const std::string& name, std::uint32_t count = 1) {
  const topic_id id{static_cast<std::uint32_t>(node.topics.names().size() + 1'000)};
  node.topics.put(id, {name, std::vector(count, log_id{id.value})});
  node.core.look_at_topics(node.now);
  node.settle();
  return {id, 0};
}

void pass_ms(group_node& node, std::uint64_t ms) {
  node.now += ms * ms_in_ns;
  node.core.tick(node.now);
  node.settle();
}

wire::group_description description_at(group_node& node) {
  return *wire::decode_group_description(
      node.ask(command::describe_group, wire::encode_group_name("readers")).payload);
}

/// A consumer group with a coordinator, and two that may join it.
struct led_group {
  led_group() { lead(node); }
  replicated_log disk;
  group_node node{disk};
  consumer a{node, "a"};
  consumer b{node, "b"};
};

} // namespace

TEST_CASE_METHOD(led_group,
                 "consumer protocol: a partition is read by one member, and then by another") {
  CHECK(a.join().assigned == both);
  CHECK(b.join().assigned == partitions{});
  const auto left = a.beat();
  REQUIRE(left.assigned);
  CHECK(left.assigned->size() == 1);
  CHECK(b.beat().assigned.value_or(partitions{}).empty()); // `a` has not said that it stopped
  (void)a.beat();
  (void)b.beat();
  CHECK(b.reads.size() == 1);
  CHECK(a.reads != b.reads);
  CHECK_FALSE(b.beat().assigned); // The member has reported its assignment.
}

TEST_CASE_METHOD(led_group, "consumer protocol: an assignment is repeated until it is reported") {
  (void)a.join();
  (void)a.beat();
  (void)b.join();
  (void)b.beat();
  // The copy of a member hears a response in its place, so the member never gets that response.
  const auto lost_revocation = consumer{a}.beat().assigned;
  REQUIRE(lost_revocation);
  REQUIRE(lost_revocation->size() == 1);
  CHECK(a.beat().assigned == lost_revocation);
  CHECK_FALSE(a.beat().assigned);

  const auto lost_assignment = consumer{b}.beat().assigned;
  REQUIRE(lost_assignment);
  REQUIRE(lost_assignment->size() == 1);
  CHECK(b.beat().assigned == lost_assignment);
  CHECK_FALSE(b.beat().assigned);
  CHECK(a.reads != b.reads);
}

TEST_CASE_METHOD(
    led_group,
    "consumer protocol: a member that was not heard since an assignment may still take it") {
  (void)a.join();
  (void)b.join();
  // `a` is still busy with its first assignment: it answers heartbeats, and says nothing new.
  for (int i = 0; i < 5; ++i) {
    (void)a.send({});
    CHECK(b.beat().assigned.value_or(partitions{}).empty());
  }
  CHECK(b.reads.empty());
}

TEST_CASE_METHOD(led_group,
                 "consumer protocol: a member that missed an assignment is asked what it reads") {
  (void)a.join();
  (void)b.join();
  for (auto* each : {&a, &a, &b, &b})
    (void)each->beat();
  b.epoch = -1;
  REQUIRE(b.send({}).error == error_code::none);
  REQUIRE(consumer{a}.beat().assigned == both); // Only a copy of the member hears this response.
  REQUIRE(b.join().error == error_code::none);

  auto last = error_code::none;
  std::uint32_t seconds = 0;
  for (; seconds < 100 && last == error_code::none; ++seconds) {
    node.now += 1 * s_in_ns;
    last = a.send({}).error;
    (void)b.beat();
  }
  CHECK(last == error_code::coordinator_not_available);
  CHECK(seconds > 10); // A slow member gets the time of a session.
  REQUIRE(b.reads.empty());
  a.said = false;
  CHECK(a.beat().error == error_code::none);
  (void)b.beat();
  CHECK(b.reads.size() == 1);
  CHECK(a.reads != b.reads);
}

TEST_CASE_METHOD(led_group,
                 "consumer protocol: a member that keeps a partition too long is fenced") {
  (void)a.join();
  (void)a.beat();
  (void)b.join();
  auto last = error_code::none;
  for (int i = 0; i < 100 && last == error_code::none; ++i) {
    node.now += 1 * s_in_ns;
    last = a.send({}).error;
    (void)b.beat();
  }
  CHECK(last == error_code::fenced_member_epoch);
  CHECK(a.join().error == error_code::none); // with nothing in its hands
  (void)b.beat();
  (void)b.beat();
  CHECK(b.reads.size() == 1);
}

TEST_CASE_METHOD(led_group, "consumer protocol: members of LWP and Kafka's share a group") {
  (void)a.join();
  auto other = node.join("lwp", 77);
  CHECK(other.assigned.empty());
  for (int i = 0; i < 3; ++i) {
    (void)a.beat();
    std::vector<wire::group_partition> owned;
    owned.reserve(other.assigned.size());
    for (const auto& each : other.assigned)
      owned.push_back(each.at);
    other = node.beat(other, owned);
  }
  REQUIRE(other.assigned.size() == 1);
  CHECK(a.reads ==
        partitions{other.assigned[0].at == first_partition ? second_partition : first_partition});
  CHECK(a.commit(*a.reads.begin(), 5) == error_code::none);
  CHECK(a.commit(other.assigned[0].at, 5) == error_code::unknown_member_id);
  CHECK(node.commit(other, 9) == errc{});
}

TEST_CASE("consumer protocol: another coordinator continues with the members") {
  replicated_log disk;
  std::int32_t epoch = 0;
  {
    group_node first{disk};
    lead(first);
    consumer joined{first, "a"};
    (void)joined.join();
    (void)joined.beat();
    epoch = joined.epoch;
    first.give_up_charge();
  }
  group_node next{disk};
  lead(next);
  consumer again{next, "a", {"orders"}, {}, epoch, both, true};
  CHECK(again.beat().error == error_code::coordinator_load_in_progress);
  consumer_group_heartbeat_request everything; // after an error
  everything.rebalance_timeout_ms = 60'000;
  everything.subscribed_topic_names = again.topics;
  CHECK(again.send(everything).error == error_code::none);
  CHECK(again.reads == both);
  consumer b{next, "b"};
  (void)b.join();
  (void)again.beat(); // stops one
  (void)again.beat(); // and says so
  (void)b.beat();
  CHECK(b.reads.size() == 1);
  consumer stranger{next, "stranger", {"orders"}, {}, again.epoch};
  CHECK(stranger.beat().error == error_code::unknown_member_id);
}

TEST_CASE_METHOD(led_group, "consumer protocol: another coordinator asks for a missing release") {
  (void)a.join();
  (void)b.join();
  (void)a.beat();
  REQUIRE(a.reads.size() == 1);
  a.said = true; // The previous coordinator heard of the release, but did not store it.
  node.give_up_charge();
  lead(node);
  for (auto* each : {&a, &b})
    for (int i = 0; i < 2; ++i) // Two demands for a full heartbeat get lost.
      REQUIRE(each->beat().error != error_code::none);

  CHECK(a.beat().assigned == a.reads);
  CHECK(b.beat().assigned == partitions{});
  CHECK(a.beat().error == error_code::coordinator_not_available);
  CHECK(a.beat().error == error_code::none);
  a.said = false;
  CHECK(a.beat().error == error_code::none);
  (void)b.beat();
  CHECK(b.reads.size() == 1);
}

TEST_CASE_METHOD(led_group, "consumer protocol: a topic may be made after its consumers came") {
  a.topics = {"later"};
  const auto joined = a.join();
  CHECK(joined.error == error_code::none);
  CHECK(joined.epoch > 0);
  CHECK(a.reads.empty());
  CHECK(a.beat().error == error_code::none);
  node.topics.put(topic_id{2}, {"later", {log_id{2}}});
  node.core.look_at_topics(node.now);
  node.settle();
  (void)a.beat();
  CHECK(a.reads == partitions{{topic_id{2}, 0}});

  a.topics = {"later", "orders"}; // it subscribes to more
  consumer_group_heartbeat_request more;
  more.subscribed_topic_names = a.topics;
  CHECK(a.send(more).error == error_code::none);
  CHECK(a.reads.size() == 3);
}

TEST_CASE_METHOD(
    led_group,
    "consumer protocol: a member that changes to a topic that does not exist stops first") {
  (void)a.join();
  (void)a.beat(); // it reads both
  (void)b.join();
  a.topics = {"missing"};
  consumer_group_heartbeat_request other;
  other.subscribed_topic_names = a.topics;
  CHECK(a.send(other).assigned == partitions{});
  (void)b.beat();
  CHECK(b.reads.empty()); // `a` has not said that it stopped
  (void)a.beat();
  (void)b.beat();
  CHECK(b.reads == both);
  CHECK(a.beat().error == error_code::none);
}

TEST_CASE_METHOD(
    led_group,
    "consumer protocol: a static member restarts within its session, and keeps its place") {
  a.instance = "shop-1";
  (void)a.join();
  auto& twin = b;
  twin.instance = "shop-1";
  CHECK(twin.join().error == error_code::unreleased_instance_id);
  const auto generation = a.epoch;
  a.epoch = -2;
  CHECK(a.send({}).epoch == -2);
  CHECK(twin.join().assigned == both);
  CHECK(twin.epoch == generation); // no other member has heard of it
  a.epoch = generation;
  CHECK(a.beat().error == error_code::unknown_member_id);
  twin.epoch = -1;
  CHECK(twin.send({}).epoch == -1);
  consumer last{node, "c"};
  CHECK(last.join().assigned == both);
}

TEST_CASE_METHOD(led_group, "consumer protocol: what a group cannot do is said") {
  CHECK(a.join("mine").error == error_code::unsupported_assignor);
  CHECK(a.join("range").error == error_code::none);
  CHECK(node.join("lwp").assigned.empty()); // the group has its way of assigning

  consumer_group_describe_request what;
  what.group_ids = {"readers"};
  const auto answer = node.ask(command::classic_group, handed_on(what, 0));
  const auto told = response_from<consumer_group_describe_response>(answer, 0);
  REQUIRE(told.groups.size() == 1);
  CHECK(told.groups[0].assignor_name == "range");
  REQUIRE(told.groups[0].members.size() == 2);
  CHECK(told.groups[0].members[0].member_id == "a");
  CHECK(told.groups[0].members[0].client_id == "app");
  REQUIRE(told.groups[0].members[0].assignment.topic_partitions.size() == 1);
  CHECK(told.groups[0].members[0].assignment.topic_partitions[0].topic_name == "orders");
}

TEST_CASE_METHOD(led_group, "offsets of a topic are deleted when no member reads it") {
  const auto forget = [&] {
    return group_node::code(
        node.ask(command::delete_group_positions,
                 encode(wire::get_group_positions_request{"readers", {first_partition}})));
  };
  CHECK(forget() == errc::unknown_member); // there is no such group
  (void)a.join();
  REQUIRE(a.commit(first_partition, 5) == error_code::none);
  CHECK(forget() == errc::invalid_request);
  a.epoch = -1;
  (void)a.send({});
  CHECK(forget() == errc{});
  const auto left =
      node.ask(command::get_group_positions, encode(wire::get_group_positions_request{"readers"}));
  CHECK(wire::decode_group_positions(left.payload)->offsets.empty());
}

TEST_CASE_METHOD(led_group, "consumer protocol: a commit may name a partition that was given up") {
  (void)a.join();
  const auto first_epoch = a.epoch;
  (void)b.join();
  for (auto* each : {&a, &a, &b})
    (void)each->beat();
  REQUIRE(b.reads.size() == 1);
  CHECK(a.commit_all(both, 5) == std::vector{error_code::none});
  for (const auto& each : description_at(node).partitions)
    CHECK(each.committed_record == record_number{5});
  CHECK(a.commit(add_topic(node, "other"), 1) == error_code::none);

  const auto epoch = std::exchange(a.epoch, first_epoch); // before it knew of the rebalance
  CHECK(a.commit(*a.reads.begin(), 6) == error_code::none);
  CHECK(a.commit(*b.reads.begin(), 6) == error_code::stale_member_epoch);
  a.epoch = epoch + 9;
  CHECK(a.commit(*a.reads.begin(), 7) == error_code::stale_member_epoch);
}

TEST_CASE("consumer protocol: the partition of LWP's member does not fail the rest of a commit") {
  const auto level = GENERATE(runtime::kafka_level, runtime::group_extensions_level);
  replicated_log disk;
  group_node node{disk, level};
  lead(node);
  REQUIRE(node.join("lwp").assigned.size() == 2);
  const auto own = add_topic(node, "own");
  consumer a{node, "a", {"own"}};
  (void)a.join();
  const auto codes = a.commit_all({first_partition, own}, 5);
  if (level == runtime::kafka_level) // older nodes read one code
    CHECK(codes == std::vector{error_code::unknown_member_id});
  else
    CHECK(codes == std::vector{error_code::unknown_member_id, error_code::none});
  for (const auto& each : description_at(node).partitions)
    CHECK(each.committed.has_value() == (each.topic == "own"));
}

TEST_CASE_METHOD(led_group, "consumer protocol: a partition without a commit gets no offset") {
  consumer outsider{node, "", {}, {}, -1};
  REQUIRE(outsider.commit(first_partition, 5) == error_code::none);
  REQUIRE(a.join().error == error_code::none);
  (void)a.beat();
  REQUIRE(a.reads == both);
  CHECK_FALSE(description_at(node).partitions.at(1).committed);
  CHECK(node.join("lwp", 77).reset == wire::group_reset::earliest);
}

TEST_CASE("a group tells the protocol of its last commit") {
  const auto level = GENERATE(runtime::kafka_level, runtime::group_extensions_level);
  const bool stored = level == runtime::group_extensions_level;
  replicated_log disk;
  group_node node{disk, level};
  lead(node);
  consumer outsider{node, "", {}, {}, -1};
  REQUIRE(outsider.commit(first_partition, 5) == error_code::none);
  CHECK(description_at(node).committer == "kafka");
  const wire::set_group_offsets_request reset{"readers", {{first_partition, byte_offset{1}}}};
  REQUIRE(group_node::code(node.ask(command::set_group_positions, encode_positions(reset))) ==
          errc{});
  CHECK(description_at(node).committer == "kafka"); // an operator is no client of the group

  group_node next{disk, level};
  lead(next);
  CHECK(description_at(next).committer == (stored ? "kafka" : ""));
  REQUIRE(next.commit(next.join("lwp"), 9) == errc{});
  CHECK(description_at(next).committer == (stored ? "lwp" : ""));
}

TEST_CASE_METHOD(led_group, "a negative offset is read back, and is none for LWP's members") {
  consumer outsider{node, "", {}, {}, -1};
  const auto earliest = static_cast<std::uint64_t>(-2);
  REQUIRE(outsider.commit(first_partition, earliest) == error_code::none);
  const auto read =
      node.ask(command::get_group_positions, encode(wire::get_group_positions_request{"readers"}));
  CHECK(wire::decode_group_positions(read.payload)->offsets.at(0).record->value == earliest);
  CHECK_FALSE(description_at(node).partitions.at(0).committed);
  CHECK_FALSE(node.join("lwp").assigned.at(0).committed);
}

TEST_CASE_METHOD(led_group, "consumer protocol: a pattern follows topics that come and go") {
  const auto eu = add_topic(node, "shop.eu");
  (void)add_topic(node, "my.shop.eu"); // the whole name has to match
  a.topics = {};
  a.pattern = "shop\\..*";
  CHECK(a.join().assigned == partitions{eu});
  const auto us = add_topic(node, "shop.us");
  (void)a.beat();
  CHECK(a.reads == partitions{eu, us});
  node.topics.remove(eu.topic);
  node.topics.set_next(topic_id{2'000});
  node.core.look_at_topics(node.now);
  node.settle();
  (void)a.beat();
  CHECK(a.reads == partitions{us});

  consumer_group_heartbeat_request change;
  change.subscribed_topic_names = std::vector<std::string_view>{"orders"}; // beside the pattern
  (void)a.send(change);
  CHECK(a.reads == partitions{first_partition, second_partition, us});
  change = {};
  change.subscribed_topic_regex = "(";
  CHECK(a.send(change).error == error_code::invalid_regular_expression);
  change.subscribed_topic_regex = "";
  (void)a.send(change);
  CHECK(a.reads == both);
}

TEST_CASE_METHOD(led_group, "consumer protocol: another coordinator asks for the pattern") {
  a.topics = {};
  a.pattern = "ord.*";
  REQUIRE(a.join().assigned == both);
  node.give_up_charge();
  group_node next{disk};
  lead(next);
  consumer again{next, "a", {}, {}, a.epoch, both, true, a.pattern};
  CHECK(again.beat().error == error_code::coordinator_load_in_progress);
  CHECK(again.beat().error == error_code::coordinator_not_available); // librdkafka only retried
  consumer_group_heartbeat_request everything;
  everything.rebalance_timeout_ms = 60'000;
  everything.subscribed_topic_regex = a.pattern;
  CHECK(again.send(everything).error == error_code::none);
  CHECK(again.epoch == a.epoch); // no rebalance
  const auto more = add_topic(next, "ordinals");
  (void)again.beat();
  CHECK(again.reads == partitions{first_partition, second_partition, more});
}

TEST_CASE("consumer protocol: more than 255 topics of a member need format level 4") {
  const auto level = GENERATE(runtime::kafka_level, runtime::group_extensions_level);
  replicated_log disk;
  group_node node{disk, level};
  std::deque<std::string> names;
  consumer a{node, "a", {}};
  for (int i = 0; i < 300; ++i) {
    a.topics.push_back(names.emplace_back("t" + std::to_string(i)));
    (void)add_topic(node, names.back());
  }
  lead(node);
  const auto joined = a.join();
  if (level == runtime::kafka_level) {
    CHECK(joined.error == error_code::invalid_request);
    CHECK_THAT(joined.message, Catch::Contains("lnc cluster upgrade --finish"));
    return;
  }
  CHECK(a.reads.size() == 300);
  group_node next{disk};
  lead(next);
  CHECK(description_at(next).partitions.size() == 300);
}

TEST_CASE("consumer protocol: members that join in a burst share entries") {
  constexpr std::size_t count = 200;
  replicated_log disk;
  group_node node{disk};
  (void)add_topic(node, "wide", count);
  lead(node);
  std::deque<consumer> members;
  for (std::size_t i = 0; i < count; ++i) {
    members.push_back({node, "m" + std::to_string(i), {"wide"}});
    REQUIRE(members.back().join().error == error_code::none);
    node.now += 1 * ms_in_ns;
    if (i % 100 == 99)
      pass_ms(node, 0);
  }
  for (int round = 0; round < 4; ++round) {
    for (auto& each : members)
      REQUIRE(each.beat().error == error_code::none);
    pass_ms(node, 100);
  }
  partitions all;
  for (const auto& each : members) {
    CHECK(each.reads.size() == 1);
    all.insert(each.reads.begin(), each.reads.end());
  }
  CHECK(all.size() == count);
  CHECK(disk.entries.size() < 45); // the first 32 members have one each
}

TEST_CASE("consumer protocol: the memory for groups refuses newcomers, and names its bound") {
  replicated_log disk;
  group_node node{disk, runtime::newest_formats, 64 * KiB};
  lead(node);
  (void)add_topic(node, "wide", 1'000);
  consumer a{node, "a"};
  REQUIRE(a.join().assigned == both);

  consumer greedy{node, "greedy", {"wide"}};
  std::deque<std::string> names;
  SECTION("partitions") {}
  SECTION("names of topics that do not exist") {
    greedy.topics.clear();
    for (int i = 0; i < 1'000; ++i)
      greedy.topics.push_back(names.emplace_back(std::to_string(i) + std::string(200, 'x')));
  }
  const auto refused = greedy.join();
  CHECK(refused.error == error_code::group_max_size_reached);
  CHECK_THAT(refused.message, Catch::Contains("64 KiB") && Catch::Contains("node.memory_bytes"));
  CHECK(a.commit(first_partition, 1) == error_code::none);
  auto of_lwp = group_node::request_of("lwp", 1);
  of_lwp.topics = {"wide"};
  CHECK(group_node::code(node.ask(command::join_group, encode(of_lwp))) == errc::throttled);
}

TEST_CASE("without memory for new offsets the known partitions of a commit are stored") {
  replicated_log disk;
  group_node node{disk, runtime::newest_formats, 64 * KiB};
  lead(node);
  const auto wide = add_topic(node, "wide", 1'000);
  consumer outsider{node, "", {}, {}, -1};
  auto next = wide;
  while (next.partition < 1'000 && outsider.commit(next, 1) == error_code::none)
    ++next.partition;
  CHECK(next.partition > 300);
  CHECK(node.memory.used() <= node.memory.limit());
  CHECK(outsider.commit_all({wide, next}, 2) ==
        std::vector{error_code::none, error_code::policy_violation});

  group_node follower{disk, runtime::newest_formats, 1 * KiB}; // it counts, and cannot refuse
  follower.settle();
  CHECK(follower.memory.used() > 48 * KiB);

  REQUIRE(group_node::code(node.ask(command::delete_group, wire::encode_group_name("readers"))) ==
          errc{});
  pass_ms(node, 1'000);
  CHECK(node.memory.used() == 0);
}

TEST_CASE_METHOD(led_group, "consumer protocol: tools remove a static member with LeaveGroup") {
  a.instance = "shop-1";
  (void)a.join();
  (void)b.join();
  const wire::kafka::leave_group_request leave{
      .group_id = "readers", .members = {{"", "unknown", {}}, {"", "shop-1", {}}}};
  const auto answer = node.ask(command::classic_group, handed_on(leave, 3));
  const auto left = response_from<wire::kafka::leave_group_response>(answer, 3).members;
  CHECK(left.at(0).error_code == static_cast<std::int16_t>(error_code::unknown_member_id));
  CHECK(left.at(1).error_code == 0);
  CHECK(b.beat().assigned == both);
}

TEST_CASE_METHOD(led_group, "consumer protocol: a subscription that is repeated after an error") {
  const auto other = add_topic(node, "other");
  REQUIRE(a.join().assigned == both);
  consumer_group_heartbeat_request change;
  change.subscribed_topic_names = std::vector<std::string_view>{"orders", "other"};
  SECTION("the coordinator has changed") {
    node.give_up_charge();
    lead(node);
    REQUIRE(a.send(change).error == error_code::coordinator_load_in_progress);
  }
  SECTION("the disk was full") {
    node.disk_full = true;
    change.group_id = "readers";
    change.member_id = a.id;
    change.member_epoch = a.epoch;
    REQUIRE(group_node::code(node.ask(command::classic_group, handed_on(change, 0))) != errc{});
    node.disk_full = false;
  }
  change.rebalance_timeout_ms = 60'000;
  REQUIRE(a.send(change).error == error_code::none);
  CHECK(a.reads == partitions{first_partition, second_partition, other});
}

TEST_CASE_METHOD(led_group, "consumer protocol: a commit is stored while a new topic is added") {
  a.topics = {"orders", "later"};
  REQUIRE(a.join().assigned == both);
  node.topics.put(topic_id{7}, {"later", {log_id{7}}});
  node.core.look_at_topics(node.now);
  REQUIRE(node.written.size() == 1); // The new row is on its way.
  CHECK(a.commit(first_partition, 5) == error_code::none);
  CHECK(description_at(node).partitions.at(0).committed_record == record_number{5});
}

TEST_CASE_METHOD(led_group, "consumer protocol: a heartbeat does not change the instance id") {
  (void)add_topic(node, "other");
  b.instance = "shop-1";
  (void)a.join();
  (void)b.join();
  a.instance = b.instance;
  consumer_group_heartbeat_request change;
  change.subscribed_topic_names = std::vector<std::string_view>{"other"};
  (void)a.send(change);
  CHECK(b.beat().error == error_code::none);
}

TEST_CASE("members of stored groups continue on a node whose memory for groups is too small") {
  replicated_log disk;
  group_node before{disk};
  lead(before);
  const auto wide = add_topic(before, "wide", 100);
  consumer a{before, "a", {"wide"}};
  REQUIRE(a.join().error == error_code::none);

  group_node node{disk, runtime::newest_formats, 1 * KiB};
  (void)add_topic(node, "wide", 100);
  (void)add_topic(node, "wider", 1'000);
  lead(node);
  consumer again{node, "a", {}, {}, a.epoch, a.reads, true};
  consumer_group_heartbeat_request everything;
  everything.rebalance_timeout_ms = 60'000;
  everything.subscribed_topic_names = std::vector<std::string_view>{"orders", "wide"};
  CHECK(again.send(everything).error == error_code::none);
  CHECK(again.reads.size() == 102);
  CHECK(again.commit(wide, 1) == error_code::none);
  everything.subscribed_topic_names->emplace_back("wider");
  CHECK(again.send(everything).error == error_code::group_max_size_reached);
  CHECK(consumer{node, "new"}.join().error == error_code::group_max_size_reached);
}

TEST_CASE_METHOD(led_group, "a coordinator whose tables lag does not say that there is no commit") {
  const auto newer = add_topic(node, "newer");
  REQUIRE(consumer{node, "", {}, {}, -1}.commit(newer, 5) == error_code::none);
  access_source access;
  const auto allow = [&](std::string_view rules) {
    access_book book;
    book.enabled = true;
    std::size_t line = 0;
    std::string why;
    book.rules = *cluster::access_rules::parse(rules, line, why);
    access.replace(std::move(book));
  };
  group_node next{disk, runtime::newest_formats, 64 * MiB, &access};
  next.settle();
  next.take_charge();
  const auto offsets = [&](std::vector<wire::group_partition> named) -> std::optional<std::size_t> {
    next.core.handle({{},
                      command::get_group_positions,
                      encode(wire::get_group_positions_request{"readers", std::move(named)}),
                      std::make_shared<const caller>(caller{{"token:a"}})},
                     next.now);
    if (group_node::code(next.answers.back()) == errc::forward_failed)
      return std::nullopt;
    REQUIRE(next.answers.back().code == command::group_reply);
    return wire::decode_group_positions(next.answers.back().payload)->offsets.size();
  };
  allow("token:a consume new*\n");
  CHECK_FALSE(offsets({newer}));
  CHECK_FALSE(offsets({}));
  next.topics.put(newer.topic, {"newer", {log_id{newer.topic.value}}});
  CHECK(offsets({newer}) == 1U);
  CHECK(offsets({}) == 1U);
  allow("token:a consume orders\n");
  CHECK_FALSE(offsets({newer}));
  CHECK(offsets({}) == 0U);
}
