// Kafka's clients that come, crash and leave, while coordinators follow each other and messages are
// lost or late; then a calm end, in which every partition must have one reader again.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>

#include <catch2/catch.hpp>

#include "actors/groups/consumer_protocol.hpp"
#include "runtime/released_formats.hpp"
#include "tests/actors/groups/kafka_requests.hpp"

using namespace lance;
using namespace lance::actors;

namespace {

using cluster::error_code;
using lance::actors::testing::group_node;
using lance::actors::testing::handed_on;
using lance::actors::testing::replicated_log;
using lance::actors::testing::response_from;

constexpr std::uint64_t step_ms = 50;
constexpr std::uint32_t churn_partitions = 6;
constexpr std::uint64_t churn_session_ms = 10'000;

struct churn_client {
  enum class state { out, joining, syncing, working };
  std::string name;
  std::optional<std::string> instance;
  std::int16_t newer = 0; // versions of its requests: the older ones, or the newest
  std::string id{};
  std::int32_t generation = -1;
  std::set<std::uint32_t> owned{};
  state now = state::out;
  std::uint64_t waits_for = 0; // a ticket
  std::uint64_t until_ms = 0;  // so long
  std::uint64_t next_ms = 0;
  bool dead = false;
  [[nodiscard]] std::string who() const { return instance.value_or(id); }
};
using churn_client_ptr = std::shared_ptr<churn_client>;

class churn_world {
 public:
  explicit churn_world(std::uint64_t seed) : random_(seed) {
    take_over();
    commit({}, "", -1); // so that the group and its generation stay while it has no members
    run(1'000);
    calm_ = false;
  }

  void run(std::uint64_t ms) {
    for (const auto end = now_ms_ + ms; now_ms_ < end; now_ms_ += step_ms)
      step();
  }
  // Something happens every second.
  void disturb(std::uint64_t seconds) {
    for (; seconds > 0; --seconds) {
      happen();
      run(1'000);
    }
  }
  void calm_down() {
    calm_ = true;
    while (living().size() < 3)
      start(std::nullopt);
  }
  void crash_one() {
    auto all = living();
    std::erase_if(all, [](const auto& each) { return each->owned.empty(); });
    all[up_to(all.size() - 1)]->dead = true;
  }
  [[nodiscard]] bool all_read() const {
    std::multiset<std::uint32_t> read;
    for (const auto& each : clients_)
      if (!each->dead && each->now == churn_client::state::working)
        read.insert(each->owned.begin(), each->owned.end());
    for (std::uint32_t partition = 0; partition < churn_partitions; ++partition)
      if (read.count(partition) != 1)
        return false;
    return true;
  }
  std::uint64_t generations() const { return given_.size(); }
  std::uint64_t commits() const { return commits_; }

 private:
  struct question {
    churn_client_ptr from;
    std::int16_t key = 0; // 0: a commit
    std::int16_t version = 0;
    std::int32_t generation = 0;
  };

  std::uint64_t up_to(std::uint64_t most) { return random_() % (most + 1); }
  [[nodiscard]] std::vector<churn_client_ptr> living() const {
    std::vector<churn_client_ptr> some;
    std::ranges::copy_if(clients_, std::back_inserter(some),
                         [](const auto& each) { return !each->dead; });
    return some;
  }
  void later(std::function<void()> what) {
    if (!calm_ && up_to(19) == 0)
      return; // lost
    const auto delay = calm_ ? up_to(50) : up_to(24) == 0 ? up_to(8'000) : up_to(300);
    letters_.emplace(now_ms_ + delay, std::move(what));
  }

  // -- nodes
  void take_over() {
    if (node_) {
      // What was under way is committed up to somewhere, and the old coordinator does not hear it.
      for (auto kept = up_to(node_->written.size()); kept > 0; --kept) {
        disk_.entries.push_back(node_->written.front().second);
        node_->written.erase(node_->written.begin());
      }
      if (old_)
        retire();
      old_ = std::move(node_);
      old_until_ms_ = now_ms_ + up_to(2'000);
    }
    node_ = std::make_unique<group_node>(disk_, runtime::kafka_level);
    node_->now = now_ms_ * ms_in_ns;
    node_->settle();
    node_->take_charge();
  }
  void retire() {
    old_->give_up_charge();
    collect(*old_);
    old_.reset();
  }
  void collect(group_node& from) {
    for (auto& answer : std::exchange(from.answers, {})) {
      const auto known = asked_.extract(answer.ticket);
      REQUIRE_FALSE(known.empty()); // each request gets one answer
      REQUIRE(answer.code == wire::command::group_reply);
      const auto& what = known.mapped();
      if (what.key == wire::kafka::sync_group_response::api.key &&
          response_from<wire::kafka::sync_group_response>(answer, what.version).error_code == 0)
        told_generation_ = std::max(told_generation_, what.generation);
      if (what.key == 0) {
        if (wire::decode_kafka_code(answer.payload) == 0) {
          ++commits_;
          CHECK((what.generation < 0 || what.generation >= told_generation_));
        }
        continue;
      }
      later([this, what, ticket = answer.ticket, payload = std::move(answer.payload)] {
        hear(*what.from, what, ticket, payload);
      });
    }
  }
  void step() {
    while (!letters_.empty() && letters_.begin()->first <= now_ms_) {
      const auto what = std::move(letters_.begin()->second);
      letters_.erase(letters_.begin());
      what();
    }
    for (const auto& each : std::vector{clients_})
      act(each);
    if (old_) {
      for (const auto& [cookie, entry] : std::exchange(old_->written, {}))
        old_->log.appended(cookie, {}, false, errc::not_leader);
      collect(*old_);
      if (now_ms_ >= old_until_ms_)
        retire();
    }
    node_->now = now_ms_ * ms_in_ns;
    node_->core.tick(node_->now);
    if (calm_ || up_to(3) > 0)
      node_->settle();
    collect(*node_);
  }

  // -- clients
  std::uint64_t send(const question& what, wire::command code, std::vector<std::byte> payload) {
    const auto ticket = ++last_ticket_;
    later([this, what, ticket, code, payload = std::move(payload)] {
      const bool to_old = old_ && up_to(1) == 0;
      auto& node = to_old ? *old_ : *node_;
      control_request request;
      request.from.ticket = ticket;
      request.code = code;
      request.payload = payload;
      asked_.emplace(ticket, what);
      node.core.handle(request, now_ms_ * ms_in_ns);
    });
    return ticket;
  }
  template <class Request>
  void ask(const churn_client_ptr& from, const Request& what, std::int16_t older,
           std::uint64_t patience_ms) {
    const auto version = from->newer != 0 ? Request::api.newest : older;
    from->waits_for = send({from, Request::api.key, version, from->generation},
                           wire::command::classic_group, handed_on(what, version));
    from->until_ms = now_ms_ + patience_ms;
  }
  void commit(const churn_client_ptr& from, const std::string& member, std::int32_t generation) {
    (void)send({from, 0, 0, generation}, wire::command::commit_classic_group,
               encode(wire::commit_classic_group_request{
                   "readers",
                   member,
                   from ? from->instance.value_or("") : "",
                   static_cast<std::uint32_t>(generation),
                   {{{topic_id{1}, 0}, {}, record_number{1}, {}, {}}}}));
  }
  void start(std::optional<std::string> instance) {
    auto one = std::make_shared<churn_client>();
    one->name = "c" + std::to_string(clients_.size());
    one->instance = std::move(instance);
    one->newer = static_cast<std::int16_t>(up_to(1));
    clients_.push_back(std::move(one));
  }
  void act(const churn_client_ptr& one) {
    if (one->dead)
      return;
    if (one->waits_for != 0 && now_ms_ >= one->until_ms) {
      one->waits_for = 0;
      if (one->now != churn_client::state::working)
        one->now = churn_client::state::out;
    }
    if (one->waits_for != 0 || now_ms_ < one->next_ms)
      return;
    const auto instance =
        one->instance ? std::optional<std::string_view>{*one->instance} : std::nullopt;
    if (one->now == churn_client::state::working) {
      one->next_ms = now_ms_ + 1'000;
      if (up_to(2) == 0)
        commit(one, one->id, one->generation);
      return ask(one,
                 wire::kafka::heartbeat_request{.group_id = "readers",
                                                .generation_id = one->generation,
                                                .member_id = one->id,
                                                .group_instance_id = instance},
                 3, 3'000);
    }
    one->now = churn_client::state::joining;
    static const std::string topics = subscription_of({"orders"});
    ask(one,
        wire::kafka::join_group_request{.group_id = "readers",
                                        .session_timeout_ms = churn_session_ms,
                                        .rebalance_timeout_ms = 20'000,
                                        .member_id = one->id,
                                        .group_instance_id = instance,
                                        .protocol_type = "consumer",
                                        .protocols = {{"range", as_bytes(topics)}}},
        5, 25'000);
  }
  void begin_again(churn_client& one, error_code why) {
    one.owned.clear();
    one.now = churn_client::state::out;
    one.next_ms = now_ms_ + 100;
    if (why == error_code::unknown_member_id || why == error_code::illegal_generation)
      one.id.clear();
    if (why == error_code::fenced_instance_id) // another process is what it was
      one.dead = true;
  }
  void hear(churn_client& one, const question& what, std::uint64_t ticket,
            const std::vector<std::byte>& payload) {
    if (one.dead || one.waits_for != ticket)
      return;
    one.waits_for = 0;
    if (what.key == wire::kafka::join_group_response::api.key)
      hear_joined(one, response_from<wire::kafka::join_group_response>(payload, what.version));
    else if (what.key == wire::kafka::sync_group_response::api.key)
      hear_assigned(one, response_from<wire::kafka::sync_group_response>(payload, what.version));
    else if (const auto why = static_cast<error_code>(
                 response_from<wire::kafka::heartbeat_response>(payload, what.version).error_code);
             why != error_code::none && why != error_code::not_coordinator)
      begin_again(one, why);
  }
  void hear_joined(churn_client& one, const wire::kafka::join_group_response& told) {
    const auto why = static_cast<error_code>(told.error_code);
    if (why == error_code::member_id_required)
      one.id = told.member_id;
    if (why != error_code::none)
      return begin_again(one, why);
    one.id = told.member_id;
    one.generation = told.generation_id;
    one.now = churn_client::state::syncing;
    std::vector<named_partitions> parts(told.members.size());
    for (std::uint32_t partition = 0; !parts.empty() && partition < churn_partitions; ++partition)
      parts[partition % parts.size()]["orders"].push_back(partition);
    std::vector<std::string> said;
    said.reserve(parts.size());
    for (const auto& each : parts)
      said.push_back(assignment_of(each));
    wire::kafka::sync_group_request sync{
        .group_id = "readers", .generation_id = one.generation, .member_id = one.id};
    if (one.instance)
      sync.group_instance_id = *one.instance;
    if (one.id == told.leader && !told.skip_assignment)
      for (std::size_t at = 0; at < said.size(); ++at)
        sync.assignments.push_back({told.members[at].member_id, as_bytes(said[at])});
    const auto self = std::ranges::find(clients_, &one, &churn_client_ptr::get);
    ask(*self, sync, 3, 25'000);
  }
  void hear_assigned(churn_client& one, const wire::kafka::sync_group_response& told) {
    if (told.error_code != 0)
      return begin_again(one, static_cast<error_code>(told.error_code));
    one.owned.clear();
    one.now = churn_client::state::working;
    one.next_ms = now_ms_ + 1'000;
    for (const auto& [topic, partitions] : assigned_partitions(as_text(told.assignment)))
      for (const auto partition : partitions) {
        one.owned.insert(partition);
        const auto [at, fresh] = given_[one.generation].try_emplace(partition, one.who());
        INFO("partition " << partition << " in generation " << one.generation);
        REQUIRE(at->second == one.who()); // of one member in one generation
      }
  }

  // -- fate
  void happen() {
    const auto all = living();
    const auto one = all.empty() ? nullptr : all[up_to(all.size() - 1)];
    switch (up_to(9)) {
    case 0:
    case 1:
      if (all.size() < 8)
        start(up_to(2) == 0 ? std::optional{"static " + std::to_string(clients_.size())}
                            : std::nullopt);
      break;
    case 2:
      if (one)
        one->dead = true;
      break;
    case 3: // restarts; as a static member it gets its place back
      if (one) {
        one->dead = true;
        start(one->instance);
      }
      break;
    case 4:
      if (one) {
        one->dead = true;
        const auto version = std::int16_t{4};
        (void)send({one, wire::kafka::leave_group_request::api.key, version, 0},
                   wire::command::classic_group,
                   handed_on(wire::kafka::leave_group_request{.group_id = "readers",
                                                              .members = {{one->id, {}, {}}}},
                             version));
      }
      break;
    case 5:
      take_over();
      break;
    default:
      break;
    }
  }

  std::mt19937_64 random_;
  std::uint64_t now_ms_ = 1'000'000;
  bool calm_ = true;
  replicated_log disk_;
  std::unique_ptr<group_node> node_, old_; // the old one does not know yet that another one leads
  std::uint64_t old_until_ms_ = 0;
  std::vector<churn_client_ptr> clients_;
  std::multimap<std::uint64_t, std::function<void()>> letters_;
  std::map<std::uint64_t, question> asked_;
  std::uint64_t last_ticket_ = 0;
  std::map<std::int32_t, std::map<std::uint32_t, std::string>> given_; // by generation
  std::int32_t told_generation_ = 0;
  std::uint64_t commits_ = 0;
};

} // namespace

TEST_CASE("whatever happens to Kafka's clients, each partition has one reader, and soon again") {
  const auto* wanted = std::getenv("LANCE_SEED");
  const auto first =
      wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : std::random_device{}();
  std::uint64_t generations = 0;
  std::uint64_t commits = 0;
  for (auto seed = first; seed < first + (wanted != nullptr ? 1 : 20); ++seed) {
    std::fprintf(stderr, "classic churn: LANCE_SEED=%llu\n", static_cast<unsigned long long>(seed));
    churn_world world{seed};
    world.disturb(120);
    world.calm_down();
    world.run(60'000); // what is late arrives, and the sessions of the dead end
    REQUIRE(world.all_read());
    world.crash_one();
    CHECK_FALSE(world.all_read());
    world.run(churn_session_ms + 2'500); // its session, and the heartbeat of the others
    REQUIRE(world.all_read());
    generations += world.generations();
    commits += world.commits();
  }
  CHECK(generations > 10);
  CHECK(commits > 10);
}
