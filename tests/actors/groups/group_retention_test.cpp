#include <catch2/catch.hpp>

#include "runtime/released_formats.hpp"
#include "tests/actors/groups/group_node.hpp"

namespace lance::actors::testing {

namespace {

void begin_job_at_offset(group_node& node) {
  const wire::set_group_offsets_request wanted{"job", {{{topic_id{1}, 0}, byte_offset{5}}}};
  REQUIRE(group_node::code(
              node.ask(command::set_group_positions, wire::encode_positions(wanted))) == errc{});
}

void age_groups(group_node& node, int seconds) {
  for (int i = 0; i < seconds; ++i) {
    node.now += s_in_ns;
    node.log.tick(node.now);
    node.settle();
  }
}

} // namespace

TEST_CASE("group retention: an idle group expires on every replica, and gives its memory back") {
  replicated_log disk;
  group_node node{disk};
  node.core.set_expiry({.retention_s = 100});
  node.take_charge();
  begin_job_at_offset(node);
  CHECK(node.core.table().find("job")->idle_since.has_value());
  age_groups(node, 100);
  CHECK(node.core.list().size() == 1);
  age_groups(node, 2);
  CHECK(node.core.list().empty());
  CHECK(node.memory.used() == 0);
  group_node follower{disk};
  follower.settle();
  CHECK(follower.core.list().empty());
}

TEST_CASE("group retention: nothing is written before the upgrade is finished") {
  replicated_log disk;
  group_node node{disk, runtime::group_expiry_level - 1};
  node.core.set_expiry({.retention_s = 10, .new_cluster = true});
  node.take_charge();
  begin_job_at_offset(node);
  const auto entries = disk.entries.size();
  age_groups(node, 30);
  CHECK(disk.entries.size() == entries);
  node.formats.set(runtime::group_expiry_level);
  age_groups(node, 13);
  CHECK(node.core.list().empty());
}

} // namespace lance::actors::testing
