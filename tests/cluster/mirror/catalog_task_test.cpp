#include "cluster/mirror/catalog_task.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>

#include <catch2/catch.hpp>
#include <functional>
#include <optional>
#include <utility>

#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/catalog_settings.hpp"
#include "cluster/security/access.hpp"
#include "runtime/formats.hpp"

namespace lance::cluster::mirror::catalog_test {

using wire::mirror_cause;

[[noreturn]] inline void unexpected_call() {
  throw std::logic_error{"the catalog task has no use for this call"};
}

struct listed_source final : source_cluster {
  call_result<source_catalog> listed = source_catalog{"old", {{"orders", "id", {{1, 3}, {1, 7}}}}};
  call_result<wire::topic_settings> effective = wire::topic_settings{{"retention.ms", "1000"}};
  std::vector<wire::acl> entries;
  call_result<std::vector<grant>> rules;
  std::function<void()> during_response;
  std::optional<wire::missing_groups_policy> choice;
  std::int64_t start = 0;

  call_result<source_catalog> catalog(std::span<const std::string>) override { return listed; }
  call_results<wire::topic_settings> settings(std::span<const std::string> names) override {
    call_results<wire::topic_settings> all(names.size(), effective);
    return all;
  }
  call_result<std::vector<wire::acl>> acls(const wire::acl_filter&, std::int32_t) override {
    auto response = entries;
    if (const auto act = std::exchange(during_response, {}))
      act();
    return response;
  }
  call_result<std::vector<grant>> grants() override { return rules; }
  [[nodiscard]] std::optional<wire::missing_groups_policy> missing_groups() const override {
    return choice;
  }
  default_access access_without_acls() override { unexpected_call(); }
  call_results<std::uint64_t> sizes(std::span<const std::string>) override { unexpected_call(); }
  call_results<std::int64_t> offsets(std::span<const source_partition> partitions, source_position,
                                     std::int64_t) override {
    call_results<std::int64_t> all(partitions.size(), start);
    return all;
  }
  call_results<source_epoch_end> epoch_ends(std::span<const source_epoch>) override {
    unexpected_call();
  }
  void start_fetch(std::int32_t, std::span<const source_offset>,
                   const source_fetch_limits&) override {
    unexpected_call();
  }
  std::vector<source_fetched> finish_fetches(std::uint64_t) override { unexpected_call(); }
  void start_produce(std::uint64_t, const source_partition&, std::vector<std::byte>) override {
    unexpected_call();
  }
  std::vector<source_produced> finish_produces(std::uint64_t) override { unexpected_call(); }
  void wake() noexcept override {}
  call_result<> create_acls(std::span<const wire::acl>) override { unexpected_call(); }
  call_result<> delete_acls(std::span<const wire::acl>) override { unexpected_call(); }
  call_results<std::vector<source_producer>> producers(std::span<const source_partition>) override {
    unexpected_call();
  }
  call_result<std::vector<source_transaction>> transactions(const transaction_filter&) override {
    unexpected_call();
  }
  call_result<> abort_transaction(const std::string&) override { unexpected_call(); }
  call_result<std::vector<std::string>> groups() override { unexpected_call(); }
  call_results<std::uint32_t> members(std::span<const std::string>) override { unexpected_call(); }
  call_results<std::vector<wire::mirror_offset>> group_offsets(std::span<const std::string>,
                                                               bool) override {
    unexpected_call();
  }
  call_result<> commit(std::span<const wire::mirror_offset>) override { unexpected_call(); }
};

struct table_target final : target_cluster {
  mirror_tables now{.formats = runtime::migration_level};
  std::int64_t start = 0;
  std::uint64_t clock_ns = s_in_ns;
  std::vector<wire::mirror_update> updates;
  std::set<grant> stored;
  bool refuses_acls = false;
  std::optional<wire::missing_groups_policy> choice_before_grants;
  std::optional<mirror_tables> stale;

  void keep(const mirror_entry& entry) { REQUIRE(now.table.apply(entry)); }
  [[nodiscard]] std::uint64_t steady_ns() const noexcept override { return clock_ns; }
  [[nodiscard]] std::int64_t wall_ms() const noexcept override {
    return static_cast<std::int64_t>(clock_ns / ms_in_ns);
  }
  std::shared_ptr<const mirror_tables> tables() override {
    return std::make_shared<const mirror_tables>(stale.value_or(now));
  }
  call_result<wire::mirror_updated> update(const wire::mirror_update& changes) override {
    updates.push_back(changes);
    if (!changes.source_cluster.empty()) {
      auto link = *now.table.find_link(changes.link);
      link.source_cluster = changes.source_cluster;
      ++link.revision;
      keep(mirror_link_kept{link});
    }
    keep(mirror_marks_changed{changes.link, changes.marked, changes.unmarked});
    for (const auto& each : changes.rows)
      keep(mirror_topic_kept{each});
    for (const auto& each : changes.shapes)
      now.topics[each.name] = {{}, std::vector<log_id>(each.partitions), each.settings, 3};
    wire::mirror_updated response;
    for (const auto& name : changes.asked)
      if (const auto* row = now.table.find_topic(name))
        response.standings.push_back({name, row->revision, row->is_fetched()});
    return response;
  }
  call_result<std::vector<grant>> grants() override {
    return std::vector<grant>{stored.begin(), stored.end()};
  }
  call_result<> adopt_missing_groups(const wire::missing_groups_policy& policy) override {
    if (stored.empty())
      choice_before_grants = policy;
    return {};
  }
  call_result<> change_grants(std::span<const grant> added,
                              std::span<const grant> removed) override {
    if (refuses_acls)
      return tl::unexpected{wire::mirror_error{mirror_cause::local_failure, "refused"}};
    stored.insert(added.begin(), added.end());
    for (const auto& each : removed)
      stored.erase(each);
    return {};
  }
  call_result<std::vector<std::string>> topic_names() override {
    std::vector<std::string> names{"ours"};
    for (const auto& [name, topic] : now.topics)
      names.push_back(name);
    return names;
  }
  [[nodiscard]] node_id self() const noexcept override { return {}; }
  std::vector<log_id> led_logs() override { unexpected_call(); }
  bool disk_is_short() override { unexpected_call(); }
  call_result<> report(const wire::mirror_report&) override { unexpected_call(); }
  call_result<std::vector<wire::mirror_topic_status>>
  statuses(std::span<const std::string>) override {
    unexpected_call();
  }
  std::vector<result<wire::mirror_log_state>>
  ask_logs(std::span<const wire::mirror_log_request>) override {
    unexpected_call();
  }
  void append(log_id, std::span<const mirror_frame>) override { unexpected_call(); }
  std::vector<target_appended> appended(std::uint64_t) override { unexpected_call(); }
  std::vector<result<target_extent>> extents(std::span<const log_id> logs) override {
    return {logs.size(), target_extent{start, 100, 100}};
  }
  call_result<std::vector<target_batch>> read(log_id, std::int64_t, std::uint32_t, bool) override {
    unexpected_call();
  }
  call_result<wire::mirror_groups_state>
  change_groups(const std::string&, std::span<const wire::mirror_group_change>) override {
    unexpected_call();
  }
  call_result<std::vector<wire::mirror_offset>> group_offsets(const std::string&) override {
    unexpected_call();
  }
  call_result<> import_transactions(std::span<const wire::imported_transaction>) override {
    unexpected_call();
  }
};

struct catalog_story {
  listed_source source;
  table_target target;
  catalog_task task{"old", source, target};

  catalog_story() {
    target.keep(mirror_link_kept{
        {.name = "old", .revision = 1, .from = {"one:9092"}, .topics = {"orders*"}, .acls = true}});
  }
  wire::mirror_link_facts round() {
    target.clock_ns += 30 * s_in_ns;
    task.step();
    wire::mirror_link_facts facts;
    task.describe(facts);
    return facts;
  }
  [[nodiscard]] wire::mirror_topic row() const { return *target.now.table.topics().at("orders"); }
  void change_row(wire::mirror_state state, wire::mirror_step step = wire::mirror_step::none) {
    auto changed = row();
    ++changed.revision;
    changed.state = state;
    changed.step = step;
    changed.partitions.assign(2, {.fork = 5});
    target.keep(mirror_topic_kept{changed});
  }
};

inline wire::acl reader_of(const std::string& topic) {
  return {.resource = wire::acl_resource::topic,
          .name = topic,
          .principal = "User:ann",
          .operation = wire::acl_operation::read};
}

TEST_CASE("catalog_task: a matching topic gets its row and its shape in one update") {
  catalog_story the;
  the.source.listed->topics.push_back({"other", "id2", {{1, 0}}});
  const auto topics_ms = the.round().topics_ms; // The round moves the clock.
  CHECK(topics_ms == the.target.wall_ms());
  REQUIRE(the.target.updates.size() == 1);
  CHECK(the.target.updates[0].source_cluster == "old");
  CHECK(the.target.updates[0].shapes ==
        std::vector<wire::mirror_shape>{{"orders", 2, {{"retention.ms", "1000"}}}});
  CHECK(the.row().uuid == "id");
  CHECK(the.row().epoch_base == 7 + wire::mirror_epoch_margin);
  CHECK(the.row().first_epoch_base == the.row().epoch_base);
  the.round();
  CHECK(the.target.updates.size() == 1);
}

TEST_CASE("catalog_task: the row notes epochs of the source that have passed its base") {
  catalog_story the;
  the.round();
  CHECK(the.row().source_epoch == 0);
  const auto base = the.row().epoch_base;
  the.source.listed->topics[0].partitions[0].epoch = base + 1;
  the.round();
  CHECK(the.row().source_epoch == base + 1);
  CHECK(the.row().epoch_base == base);
}

TEST_CASE("catalog_task: partitions and settings follow until the fork") {
  catalog_story the;
  the.round();
  the.change_row(wire::mirror_state::forwarding);
  the.source.listed->topics[0].partitions.push_back({1, 0});
  the.source.effective = wire::topic_settings{{"remote.storage.enable", "true"}};
  the.round();
  CHECK(the.target.now.topics.at("orders").logs.size() == 3);
  CHECK(the.row().partitions.size() == 3);
  CHECK(the.row().left_out.at(0) == "remote.storage.enable=true: this cluster has no bucket");

  the.change_row(wire::mirror_state::own);
  the.source.listed->topics[0] = {"orders", "new id", {{1, 0}}};
  the.target.updates.clear();
  the.round();
  CHECK(the.target.updates.empty());
}

TEST_CASE("catalog_task: a new id stops the topic, and a missing topic only gets a note") {
  catalog_story the;
  the.round();
  the.source.listed->topics.clear();
  CHECK(the.round().notes.at(0).error.cause == mirror_cause::not_listed);
  CHECK(the.row().state == wire::mirror_state::following);
  const std::vector<std::string> names{"orders"};
  CHECK(copy_shapes("old", names, the.source, the.target).error().cause ==
        mirror_cause::not_listed);

  the.source.listed->topics.push_back({"orders", "new id", {{1, 0}}});
  the.round();
  CHECK(the.row().state == wire::mirror_state::stopped);
  CHECK(the.row().error.cause == mirror_cause::recreated);
}

TEST_CASE("catalog_task: a topic that cannot be created holds up no other") {
  catalog_story the;
  the.source.listed->topics.push_back({"orders-wide", "id2", std::vector<source_leader>(1025)});
  const auto facts = the.round();
  CHECK(facts.notes.at(0).subject == "topic orders-wide");
  CHECK(facts.notes.at(0).error.cause == mirror_cause::too_many_partitions);
  CHECK(facts.topics_ms != 0);
  CHECK(the.target.now.topics.size() == 1);
}

TEST_CASE("catalog_task: no topic is created without its settings") {
  catalog_story the;
  the.source.effective = tl::unexpected{wire::mirror_error{mirror_cause::unreachable, "away"}};
  CHECK(the.round().topics_ms == 0);
  CHECK(the.target.now.table.topics().empty());
}

TEST_CASE("catalog_task: the topic of a recopy is created without waiting for the next round") {
  catalog_story the;
  the.round();
  the.round();
  the.target.now.topics.clear();
  the.change_row(wire::mirror_state::following, wire::mirror_step::restoring);
  the.task.step();
  CHECK(the.target.now.topics.contains("orders"));
}

TEST_CASE("catalog_task: only copied ACLs are removed, and the fence is never copied") {
  catalog_story the;
  the.target.stored = {reader_of("ours")};
  auto of_cluster = reader_of(std::string{wire::acl_cluster_name});
  of_cluster.resource = wire::acl_resource::cluster;
  the.source.entries = {reader_of("ours"), reader_of("orders"), fence_of("orders"), of_cluster};
  the.round();
  CHECK(the.target.stored == std::set<grant>{reader_of("ours"), reader_of("orders")});

  the.source.entries.clear();
  the.round();
  CHECK(the.target.stored == std::set<grant>{reader_of("ours")});
  CHECK(the.target.now.table.marks_of("old").empty());
}

TEST_CASE("catalog_task: an ACL has its mark before it is added") {
  catalog_story the;
  the.source.entries = {reader_of("orders")};
  the.target.refuses_acls = true;
  const auto facts = the.round();
  CHECK(facts.access_ms == 0);
  CHECK(facts.error.cause == mirror_cause::local_failure);
  CHECK(the.target.now.table.marks_of("old").size() == 1);
}

TEST_CASE("catalog_task: ACLs stop following when all topics are own") {
  catalog_story the;
  the.source.entries = {reader_of("orders")};
  the.round();
  the.change_row(wire::mirror_state::own);
  the.source.entries.clear();
  const auto access_ms = the.round().access_ms; // The round moves the clock.
  CHECK(access_ms == the.target.wall_ms());
  CHECK(the.target.stored.size() == 1);
}

TEST_CASE("catalog_task: a node that has missed the fork changes no right") {
  catalog_story the;
  the.round();
  the.target.stale = the.target.now;
  the.change_row(wire::mirror_state::own);
  the.source.entries = {reader_of("orders")};
  CHECK(the.round().error.cause == mirror_cause::local_failure);
  CHECK(the.target.stored.empty());
  CHECK(the.target.now.table.marks_of("old").empty());
}

TEST_CASE("copy_acls: a slow response does not restore what another round has revoked") {
  catalog_story the;
  the.source.entries = {reader_of("orders")};
  the.round();
  the.source.during_response = [&] {
    the.source.entries.clear();
    the.round();
  };
  CHECK(copy_acls("old", {"old"}, the.source, the.target));
  CHECK(the.target.stored.empty());
}

TEST_CASE("catalog_task: a new topic is created only after its ACLs") {
  catalog_story the;
  the.round();
  auto denial = reader_of("orders-secret");
  denial.permission = wire::acl_permission::deny;
  the.source.entries = {denial};
  the.source.listed->topics.push_back({"orders-secret", "id2", {{1, 0}}});
  the.target.refuses_acls = GENERATE(false, true);
  the.target.clock_ns += 5 * s_in_ns; // The round of the ACLs is not due yet.
  the.task.step();
  CHECK(the.target.stored.contains(denial) == !the.target.refuses_acls);
  CHECK(the.target.now.topics.contains("orders-secret") == !the.target.refuses_acls);
}

TEST_CASE("catalog_task: a lost site that returns with a topic brings only that topic's ACLs") {
  catalog_story the;
  the.source.entries = {reader_of("orders")};
  the.round();
  the.change_row(wire::mirror_state::own);
  the.target.stored.clear();
  auto of_group = reader_of("billing");
  of_group.resource = wire::acl_resource::group;
  the.source.entries = {reader_of("orders"), reader_of("*"), of_group};
  the.source.listed->topics.push_back({"orders-new", "id2", {{1, 0}}});
  the.round();
  CHECK(the.target.stored == std::set<grant>{reader_of("orders-new")});
}

TEST_CASE("catalog_task: a LANCE's rules are copied from level 6 on, but make no administrator") {
  catalog_story the;
  const grant reads = rule_grant{"token:ann", static_cast<std::uint8_t>(right::consume), "o*s"};
  the.source.listed->cluster = "0b9f3c52-7a41-4e8d-9c16-52d7a0e4b3f8";
  the.source.entries = {reader_of("orders")};
  the.source.rules = std::vector<grant>{
      reads, rule_grant{"token:root", static_cast<std::uint8_t>(right::admin), "*"}};
  the.target.now.formats = 5;
  the.round();
  CHECK(the.target.stored == std::set<grant>{reader_of("orders")});
  the.target.now.formats = 6;
  the.round();
  const auto copied = the.target.stored;
  CHECK(copied.contains(reads));
  CHECK_FALSE(copied.contains(reader_of("orders")));
  CHECK(std::ranges::count(copied, "User:root", grantee_of) > 0);
  CHECK(std::ranges::none_of(copied, makes_administrator));

  the.source.rules = tl::unexpected{wire::mirror_error{mirror_cause::refused_by_source, "no LWP"}};
  CHECK(the.round().error.is_set());
  CHECK(the.target.stored == copied);
}

TEST_CASE("catalog_task: the source's choice for missing groups arrives before its ACLs") {
  catalog_story the;
  the.source.entries = {reader_of("orders")};
  the.source.choice = wire::missing_groups_policy{true, {"sso:"}};
  the.round();
  CHECK_FALSE(the.target.stored.empty());
  CHECK(the.target.choice_before_grants == the.source.choice);
}

TEST_CASE("catalog_task: a copy that begins after its source gets a blocking note") {
  catalog_story the;
  the.round();
  the.target.start = 40;
  CHECK(the.round().notes.at(0).blocks);
  the.source.start = 40;
  CHECK(the.round().notes.empty());
}

TEST_CASE("select_settings: an old source's one limit for timestamps holds in both directions") {
  using settings = wire::topic_settings;
  const std::string both = "message.timestamp.difference.max.ms";
  const std::string after = "message.timestamp.after.max.ms";
  const std::string before = "message.timestamp.before.max.ms";
  const std::string none = "9223372036854775807";
  CHECK(select_settings({{both, "5"}}, 1).kept == settings{{after, "5"}, {before, "5"}});
  CHECK(select_settings({{after, "7"}, {before, none}, {both, "5"}}, 1).kept ==
        settings{{after, "7"}, {before, "5"}});
  CHECK(select_settings({{after, "3600000"}, {before, none}}, 1).kept.empty());
}

TEST_CASE("select_settings: the source's kept groups are added to those here") {
  selected_settings chosen;
  add_kept_groups(chosen, {{"keep.for.groups", "a"}}, {"a", "b"});
  CHECK(chosen.kept.empty());
  add_kept_groups(chosen, {{"keep.for.groups", "a,c"}}, {"a", "b"});
  CHECK(chosen.kept == wire::topic_settings{{"keep.for.groups", "a,b,c"}});
}

TEST_CASE("select_settings: what cannot hold is named, and neutral values are dropped") {
  const auto chosen =
      select_settings({{"cleanup.policy", ""},
                       {"confluent.tier", "on"},
                       {"leader.replication.throttled.replicas", ""},
                       {"max.message.bytes", "20000000"},
                       {"message.timestamp.difference.max.ms", "9223372036854775807"},
                       {"min.insync.replicas", "3"},
                       {"remote.storage.enable", "false"},
                       {"retention.ms", "604800000"},
                       {"segment.ms", "soon"}},
                      3);
  CHECK(chosen.kept ==
        wire::topic_settings{{"cleanup.policy", "[]"},
                             {"message.timestamp.after.max.ms", "9223372036854775807"},
                             {"retention.ms", "604800000"}});
  std::vector<std::string> names;
  names.reserve(chosen.left_out.size());
  for (const auto& each : chosen.left_out)
    names.push_back(each.substr(0, each.find('=')));
  CHECK(names == std::vector<std::string>{"confluent.tier", "max.message.bytes",
                                          "min.insync.replicas", "segment.ms"});
  CHECK(select_settings({{"min.insync.replicas", "2"}}, 3).left_out.empty());
}

TEST_CASE("select_settings: a mirror is tiered as its source, and keeps its remote part") {
  using settings = wire::topic_settings;
  const settings tiered{{"local.retention.ms", "5"}, {"remote.storage.enable", "true"}};
  CHECK(select_settings(tiered, 3, tiering_support::possible).kept == tiered);
  CHECK(select_settings(tiered, 3, tiering_support::no_bucket).left_out.size() == 2);

  const auto ended =
      select_settings({{"local.retention.ms", "5"}, {"remote.log.delete.on.disable", "true"}}, 3,
                      tiering_support::in_use);
  CHECK(ended.kept ==
        settings{{"remote.log.copy.disable", "true"}, {"remote.storage.enable", "true"}});
  CHECK(ended.left_out.size() == 1);
  CHECK(select_settings({{"cleanup.policy", "compact"}}, 3, tiering_support::in_use).kept ==
        settings{{"cleanup.policy", "compact"}, {"remote.log.delete.on.disable", "true"}});
}

} // namespace lance::cluster::mirror::catalog_test
