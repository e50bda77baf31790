// Members change between Kafka's two protocols at random, while entries are delayed and the
// coordinator changes. The coordinators are the real ones.
#include <array>
#include <cstdlib>
#include <map>
#include <memory>
#include <random>
#include <set>

#include <catch2/catch.hpp>

#include "actors/groups/consumer_protocol.hpp"
#include "actors/messages/topic_ids.hpp"
#include "tests/actors/groups/kafka_requests.hpp"

namespace lance::actors::testing::mixed {

namespace {

namespace api = wire::kafka;
using cluster::error_code;

constexpr std::uint32_t partition_count = 8;
constexpr topic_id the_topic{2};
using numbers = std::set<std::uint32_t>;

numbers numbers_in(named_partitions named) {
  return {named["t"].begin(), named["t"].end()};
}

std::string assignment_with(const numbers& some) {
  named_partitions named;
  named["t"].assign(some.begin(), some.end());
  return assignment_of(named);
}

// Version 1 appends the owned partitions, in the form that an assignment has.
std::string subscription_with(const numbers& owned) {
  const auto list = assignment_with(owned);
  auto bytes = subscription_of({"t"}) + list.substr(2, list.size() - 6);
  bytes[1] = 1;
  return bytes;
}

/// A consumer's process, with one request at a time.
struct process {
  enum class step : std::uint8_t { join, sync, heartbeat, commit, leave, ended };
  bool is_classic = true;
  bool is_cooperative = false;
  std::optional<std::string> instance{};
  std::string id{};
  step next = step::join;
  std::int32_t generation = -1;
  numbers reads{};
  numbers assigned{};
  std::map<std::string, std::string> plan{}; ///< of the leader
  std::uint64_t ticket = 0;

  std::vector<std::byte> request() {
    if (next == step::commit) {
      wire::commit_classic_group_request commit{"readers", id, instance.value_or(""),
                                                static_cast<std::uint32_t>(generation)};
      for (const auto each : reads)
        commit.offsets.push_back({{the_topic, each}, byte_offset{1}, record_number{1}});
      return encode(commit);
    }
    if (next == step::leave || (next == step::join && !is_cooperative))
      assigned.clear();
    reads = assigned; // The revocation has taken until now.
    return is_classic ? classic_bytes() : heartbeat_bytes();
  }

  [[nodiscard]] std::vector<std::byte> heartbeat_bytes() const {
    api::consumer_group_heartbeat_request beat;
    beat.member_id = id;
    beat.instance_id = instance;
    beat.member_epoch = next == step::leave ? (instance ? -2 : -1) : std::max(generation, 0);
    beat.rebalance_timeout_ms = 300'000;
    beat.subscribed_topic_names.emplace().emplace_back("t");
    beat.topic_partitions.emplace().push_back(
        {actors::kafka::uuid_of(the_topic, {}), {reads.begin(), reads.end()}});
    return handed_on(beat, 0);
  }

  [[nodiscard]] std::vector<std::byte> classic_bytes() const {
    const auto named = [&](auto message, std::int16_t version) {
      message.member_id = id;
      message.group_instance_id = instance;
      return handed_on(message, version);
    };
    if (next == step::leave)
      return handed_on(api::leave_group_request{.member_id = id}, 1);
    if (next == step::heartbeat)
      return named(api::heartbeat_request{.generation_id = generation}, 3);
    if (next == step::sync) {
      api::sync_group_request sync{.generation_id = generation};
      for (const auto& [member, bytes] : plan)
        sync.assignments.push_back({member, as_bytes(bytes)});
      return named(sync, 3);
    }
    const auto metadata = subscription_with(reads);
    api::join_group_request join{
        .session_timeout_ms = 10'000, .rebalance_timeout_ms = 300'000, .protocol_type = "consumer"};
    join.protocols.push_back({"roundrobin", as_bytes(metadata)});
    return named(join, 5);
  }

  /// Fails the test at an error that an application would see.
  static bool succeeded(std::int16_t number) {
    const auto code = static_cast<error_code>(number);
    if (code != error_code::none && code != error_code::rebalance_in_progress &&
        code != error_code::not_coordinator && code != error_code::coordinator_not_available &&
        code != error_code::coordinator_load_in_progress)
      FAIL("Kafka error " << number);
    return code == error_code::none;
  }

  void take(const group_node::answer& answer) {
    CAPTURE(id, is_classic, next, generation);
    if (const auto why = group_node::code(answer); why != errc{}) {
      REQUIRE((why == errc::forward_failed || why == errc::rebalancing));
    } else if (next == step::leave) {
      next = step::ended;
    } else if (next == step::commit) {
      succeeded(wire::decode_kafka_code(answer.payload).value());
      next = step::heartbeat;
    } else if (!is_classic) {
      take(response_from<api::consumer_group_heartbeat_response>(answer.payload, 0));
    } else if (next == step::join) {
      take(response_from<api::join_group_response>(answer.payload, 5));
    } else if (next == step::sync) {
      take(response_from<api::sync_group_response>(answer.payload, 3));
    } else if (!succeeded(response_from<api::heartbeat_response>(answer.payload, 3).error_code)) {
      next = step::join;
    }
  }

  void take(const api::consumer_group_heartbeat_response& response) {
    if (!succeeded(response.error_code))
      return;
    next = step::heartbeat;
    generation = response.member_epoch;
    if (!response.assignment)
      return;
    assigned.clear();
    for (const auto& topic : response.assignment->topic_partitions)
      assigned.insert(topic.partitions.begin(), topic.partitions.end());
    reads.insert(assigned.begin(), assigned.end());
  }

  void take(const api::join_group_response& response) {
    const auto code = static_cast<error_code>(response.error_code);
    if (code == error_code::member_id_required) {
      id = response.member_id;
    } else if (code == error_code::unknown_member_id && generation < 0) {
      id.clear(); // The previous coordinator has announced it.
    } else if (succeeded(response.error_code)) {
      id = response.member_id;
      generation = response.generation_id;
      next = step::sync;
      assign(response);
    }
  }

  // A partition that another member still reads waits for the next round.
  void assign(const api::join_group_response& response) {
    std::map<std::string_view, numbers> owned;
    numbers taken;
    for (const auto& each : response.members) {
      auto& its = owned[each.member_id];
      its = numbers_in(owned_partitions(as_text(each.metadata)).value_or(named_partitions{}));
      taken.insert(its.begin(), its.end());
    }
    plan.clear();
    for (std::size_t index = 0; index < response.members.size(); ++index) {
      const auto member = response.members[index].member_id;
      numbers given;
      for (std::uint32_t at = 0; at < partition_count; ++at)
        if (at % owned.size() == index && (owned[member].contains(at) || !taken.contains(at)))
          given.insert(at);
      plan[std::string{member}] = assignment_with(given);
    }
  }

  void take(const api::sync_group_response& response) {
    next = step::join;
    if (!succeeded(response.error_code))
      return;
    assigned = numbers_in(assigned_partitions(as_text(response.assignment)));
    reads.insert(assigned.begin(), assigned.end());
    if (reads == assigned)
      next = step::heartbeat;
  }
};

class rolling_group {
 public:
  explicit rolling_group(std::uint64_t seed) : random_(seed) {
    elect();
    const bool is_cooperative = one_in(2);
    for (auto& each : members_) {
      each.is_cooperative = is_cooperative;
      if (one_in(3))
        each.instance = "static-" + std::to_string(++names_);
    }
  }

  /// Restarts members until the first `classic` of them are classic. Expects a fair assignment.
  void roll_to(std::size_t classic) {
    classic_ = classic;
    for (int round = 0; round < 300; ++round)
      advance(true);
    for (int round = 0; round < 3'000 && !has_converged(); ++round)
      advance(false);
    CAPTURE(classic);
    REQUIRE(has_converged());
  }

 private:
  bool one_in(std::uint64_t count) { return random_() % count == 0; }

  [[nodiscard]] bool has_converged() const {
    for (std::size_t at = 0; at < members_.size(); ++at)
      if (members_[at].is_classic != (at < classic_) ||
          members_[at].reads.size() != partition_count / members_.size())
        return false;
    return node_->core.table().find("readers")->classic.has_value() ==
           (classic_ == members_.size());
  }

  // The entries under way are committed or lost, and the previous coordinator does not learn which.
  void elect() {
    auto next = std::make_unique<group_node>(disk_);
    if (node_) {
      if (one_in(2))
        for (const auto& each : node_->written)
          disk_.entries.push_back(each.second);
      node_->give_up_charge();
      node_->log.tick(node_->now + 60 * s_in_ns); // It answers the commits under way.
      next->now = node_->now;
      next->answers = node_->answers;
    }
    node_ = std::move(next);
    std::vector<log_id> logs;
    logs.reserve(partition_count);
    for (std::uint32_t at = 0; at < partition_count; ++at)
      logs.push_back(log_id{0x8000'0001 + at});
    node_->topics.put(the_topic, {"t", logs});
    node_->topics.set_next(topic_id{3});
    node_->settle();
    node_->take_charge();
  }

  void advance(bool with_faults) {
    node_->now += 50 * ms_in_ns;
    node_->core.tick(node_->now);
    for (std::size_t at = 0; at < members_.size(); ++at)
      if (one_in(2)) {
        act(members_[at], at < classic_, with_faults);
        check_owners();
      }
    if (with_faults && one_in(node_->written.empty() ? 300 : 60))
      elect();
    if (one_in(2))
      node_->settle();
  }

  void act(process& member, bool wants_classic, bool with_faults) {
    using step = process::step;
    if (member.ticket != 0) {
      auto& answers = node_->answers;
      const auto at = std::ranges::find(answers, member.ticket, &group_node::answer::ticket);
      if (at == answers.end())
        return;
      member.ticket = 0;
      member.take(*at);
      answers.erase(at);
      return;
    }
    if (member.next == step::heartbeat) {
      if (member.is_classic != wants_classic ? one_in(15) : with_faults && one_in(100))
        member.next = member.is_classic && member.instance ? step::ended : step::leave;
      else if (!member.reads.empty() && one_in(5))
        member.next = step::commit;
    }
    if (member.next == step::ended)
      member = {wants_classic, member.is_cooperative, member.instance,
                wants_classic ? "" : "member-" + std::to_string(++names_)};
    control_request request;
    request.from.ticket = member.ticket = ++tickets_;
    request.code =
        member.next == step::commit ? command::commit_classic_group : command::classic_group;
    request.payload = member.request();
    node_->core.handle(request, node_->now);
  }

  void check_owners() const {
    numbers owned;
    for (const auto& member : members_)
      for (const auto each : member.reads)
        if (!owned.insert(each).second)
          FAIL("partition " << each << " has two owners at " << node_->now);
  }

  std::mt19937_64 random_;
  replicated_log disk_;
  std::unique_ptr<group_node> node_;
  std::array<process, 4> members_{};
  std::size_t classic_ = 0;
  std::uint64_t tickets_ = 0;
  std::uint64_t names_ = 0;
};

} // namespace

TEST_CASE("mixed groups: rolling changes of the protocol keep single owners, and converge") {
  const char* const chosen = std::getenv("LANCE_SEED"); // NOLINT(concurrency-mt-unsafe)
  const std::uint64_t first = chosen == nullptr ? 1 : std::stoull(chosen);
  for (auto seed = first; seed < first + 60; ++seed) {
    INFO("LANCE_SEED=" << seed);
    rolling_group group{seed};
    for (const auto classic : {4U, 2U, 0U, 3U, 4U, 0U, 4U})
      group.roll_to(classic);
  }
}

TEST_CASE("mixed groups: a classic group converts only if its partitions have single owners") {
  replicated_log disk;
  group_node node{disk};
  node.topics.put(the_topic, {"t", {log_id{2}, log_id{0x8000'0001}}});
  cluster::classic_row row{.generation = 7, .protocol = "own", .assigned = true};
  row.members.push_back({.id = "a", .assignment = assignment_with({0})});
  row.members.push_back({.id = "b"});
  row.members[0].protocols.push_back({"own", subscription_with({})});
  row.members[1].protocols.push_back({"own", subscription_with({1})});
  const auto converted = [&] {
    return mixed_row_of({{}, {}, row}, row, cluster::member_number{1}, node.topics);
  };

  const auto revoked = converted().value().places.at(1);
  CHECK(revoked.owner == cluster::member_number{2});
  CHECK(revoked.target == cluster::nobody);

  row.members[1].assignment = GENERATE(assignment_with({0}), std::string{"other bytes"});
  CHECK_FALSE(converted().has_value());
}

} // namespace lance::actors::testing::mixed
