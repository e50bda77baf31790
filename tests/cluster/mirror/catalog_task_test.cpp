#include "cluster/mirror/catalog_task.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>

#include <catch2/catch.hpp>

#include "cluster/mirror/catalog_settings.hpp"

namespace lance::cluster::mirror::catalog_test {

using wire::mirror_cause;

[[noreturn]] inline void unexpected_call() {
  throw std::logic_error{"the catalog course has no use for this call"};
}

struct listed_source final : source_cluster {
  call_result<source_catalog> listed = source_catalog{"old", {{"orders", "id", {{1, 3}, {1, 7}}}}};
  call_result<wire::topic_settings> effective = wire::topic_settings{{"retention.ms", "1000"}};
  std::vector<wire::acl> entries;

  call_result<source_catalog> catalog(std::span<const std::string>) override { return listed; }
  call_results<wire::topic_settings> settings(std::span<const std::string> names) override {
    call_results<wire::topic_settings> all(names.size(), effective);
    return all;
  }
  call_result<std::vector<wire::acl>> acls(const wire::acl_filter&, std::int32_t) override {
    return entries;
  }
  call_results<std::uint64_t> sizes(std::span<const std::string>) override { unexpected_call(); }
  call_results<std::int64_t> offsets(std::span<const source_partition>, source_position,
                                     std::int64_t) override {
    unexpected_call();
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
  call_result<std::vector<source_transaction>> transactions() override { unexpected_call(); }
  call_result<> abort_transaction(const std::string&) override { unexpected_call(); }
  call_result<std::vector<std::string>> groups() override { unexpected_call(); }
  call_results<std::uint32_t> members(std::span<const std::string>) override { unexpected_call(); }
  call_results<std::vector<wire::mirror_offset>>
  group_offsets(std::span<const std::string>) override {
    unexpected_call();
  }
  call_result<> commit(std::span<const wire::mirror_offset>) override { unexpected_call(); }
};

struct table_site final : target_cluster {
  mirror_tables now;
  std::uint64_t clock_ns = s_in_ns;
  std::vector<wire::mirror_update> updates;
  std::set<wire::acl> stored;
  bool refuses_acls = false;

  void keep(const mirror_entry& entry) { REQUIRE(now.table.apply(entry)); }
  [[nodiscard]] std::uint64_t steady_ns() const noexcept override { return clock_ns; }
  [[nodiscard]] std::int64_t wall_ms() const noexcept override {
    return static_cast<std::int64_t>(clock_ns / ms_in_ns);
  }
  std::shared_ptr<const mirror_tables> tables() override {
    return std::make_shared<const mirror_tables>(now);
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
    return wire::mirror_updated{};
  }
  call_result<std::vector<wire::acl>> acls() override {
    return std::vector<wire::acl>{stored.begin(), stored.end()};
  }
  call_result<> change_acls(std::span<const wire::acl> added,
                            std::span<const wire::acl> removed) override {
    if (refuses_acls)
      return tl::unexpected{wire::mirror_error{mirror_cause::local_failure, "refused"}};
    stored.insert(added.begin(), added.end());
    for (const auto& each : removed)
      stored.erase(each);
    return {};
  }
  [[nodiscard]] node_id self() const noexcept override { return {}; }
  std::vector<log_id> led_logs() override { unexpected_call(); }
  bool disk_is_short() override { unexpected_call(); }
  call_result<> report(const wire::mirror_report&) override { unexpected_call(); }
  call_result<std::vector<wire::mirror_progress>> progress(const std::string&) override {
    unexpected_call();
  }
  std::vector<result<wire::mirror_log_state>>
  ask_logs(std::span<const wire::mirror_log_request>) override {
    unexpected_call();
  }
  void append(log_id, std::span<const mirror_frame>) override { unexpected_call(); }
  std::vector<target_appended> appended(std::uint64_t) override { unexpected_call(); }
  std::vector<result<target_extent>> extents(std::span<const log_id>) override {
    unexpected_call();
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
  table_site target;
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

TEST_CASE("catalog_course: a matching topic gets its row and its shape in one update") {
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

TEST_CASE("catalog_course: the row notes epochs of the source that have passed its base") {
  catalog_story the;
  the.round();
  CHECK(the.row().source_epoch == 0);
  const auto base = the.row().epoch_base;
  the.source.listed->topics[0].partitions[0].epoch = base + 1;
  the.round();
  CHECK(the.row().source_epoch == base + 1);
  CHECK(the.row().epoch_base == base);
}

TEST_CASE("catalog_course: partitions and settings follow until the fork") {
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

TEST_CASE("catalog_course: a new id stops the topic, and a missing topic only gets a note") {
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

TEST_CASE("catalog_course: a topic that cannot be created holds up no other") {
  catalog_story the;
  the.source.listed->topics.push_back({"orders-wide", "id2", std::vector<source_leader>(1025)});
  const auto facts = the.round();
  CHECK(facts.notes.at(0).subject == "topic orders-wide");
  CHECK(facts.notes.at(0).error.cause == mirror_cause::too_many_partitions);
  CHECK(facts.topics_ms != 0);
  CHECK(the.target.now.topics.size() == 1);
}

TEST_CASE("catalog_course: no topic is created without its settings") {
  catalog_story the;
  the.source.effective = tl::unexpected{wire::mirror_error{mirror_cause::unreachable, "away"}};
  CHECK(the.round().topics_ms == 0);
  CHECK(the.target.now.table.topics().empty());
}

TEST_CASE("catalog_course: the topic of a recopy is created without waiting for the next round") {
  catalog_story the;
  the.round();
  the.round();
  the.target.now.topics.clear();
  the.change_row(wire::mirror_state::following, wire::mirror_step::restoring);
  the.task.step();
  CHECK(the.target.now.topics.contains("orders"));
}

TEST_CASE("catalog_course: only copied ACLs are removed, and the fence is never copied") {
  catalog_story the;
  the.target.stored = {reader_of("ours")};
  auto of_cluster = reader_of(std::string{wire::acl_cluster_name});
  of_cluster.resource = wire::acl_resource::cluster;
  the.source.entries = {reader_of("ours"), reader_of("orders"), fence_of("orders"), of_cluster};
  the.round();
  CHECK(the.target.stored == std::set{reader_of("ours"), reader_of("orders")});

  the.source.entries.clear();
  the.round();
  CHECK(the.target.stored == std::set{reader_of("ours")});
  CHECK(the.target.now.table.marks_of("old").empty());
}

TEST_CASE("catalog_course: an ACL has its mark before it is added") {
  catalog_story the;
  the.source.entries = {reader_of("orders")};
  the.target.refuses_acls = true;
  const auto facts = the.round();
  CHECK(facts.access_ms == 0);
  CHECK(facts.error.cause == mirror_cause::local_failure);
  CHECK(the.target.now.table.marks_of("old").size() == 1);
}

TEST_CASE("catalog_course: ACLs stop following when all topics are own") {
  catalog_story the;
  the.source.entries = {reader_of("orders")};
  the.round();
  the.change_row(wire::mirror_state::own);
  the.source.entries.clear();
  const auto access_ms = the.round().access_ms; // The round moves the clock.
  CHECK(access_ms == the.target.wall_ms());
  CHECK(the.target.stored.size() == 1);
}

TEST_CASE("judge_settings: what cannot hold is named, and neutral values are dropped") {
  const auto judged =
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
  CHECK(judged.kept ==
        wire::topic_settings{{"cleanup.policy", "[]"}, {"retention.ms", "604800000"}});
  std::vector<std::string> names;
  names.reserve(judged.left_out.size());
  for (const auto& each : judged.left_out)
    names.push_back(each.substr(0, each.find('=')));
  CHECK(names == std::vector<std::string>{"confluent.tier", "max.message.bytes",
                                          "min.insync.replicas", "segment.ms"});
  CHECK(select_settings({{"min.insync.replicas", "2"}}, 3).left_out.empty());
}

TEST_CASE("judge_settings: a mirror is tiered as its source, and keeps its remote part") {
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
