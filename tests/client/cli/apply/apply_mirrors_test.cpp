#include "client/cli/apply/apply_mirrors.hpp"

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::client::cli;

TEST_CASE("apply: leaves a mirrored topic alone until it is own") {
  const wire::mirror_list mirrors{
      .topics = {{.row = {.name = "copied", .link = "old"}},
                 {.row = {.name = "moved", .link = "old", .state = wire::mirror_state::own}}}};
  std::vector<apply_change> changes{{apply_action::remove, apply_kind::topic, "copied"},
                                    {apply_action::change, apply_kind::topic, "moved"},
                                    {apply_action::create, apply_kind::user, "copied"}};
  const auto warnings = spare_mirrors(changes, mirrors);
  REQUIRE(warnings);
  CHECK(warnings->size() == 1);
  REQUIRE(changes.size() == 2);
  CHECK(changes[0].name == "moved");
}

TEST_CASE("apply: changes the replicas of a mirrored topic, but not its retention") {
  const wire::mirror_list mirrors{.topics = {{.row = {.name = "copied", .link = "old"}}}};
  std::vector<apply_change> changes{{apply_action::change, apply_kind::topic, "copied"}};
  changes[0].policy.replicas = 5;
  CHECK(spare_mirrors(changes, mirrors).value().empty());
  changes.at(0).policy.max_age_secs = 60;
  CHECK(spare_mirrors(changes, mirrors).value().size() == 1);
  CHECK(changes.empty());
}

TEST_CASE("apply: prunes no ACL while a link copies ACLs") {
  wire::mirror_list mirrors{.links = {{.link = {.name = "old", .acls = true}}},
                            .topics = {{.row = {.name = "copied", .link = "old"}}}};
  std::vector<apply_change> changes{{apply_action::remove, apply_kind::acl, "any"}};
  const auto refused = spare_mirrors(changes, mirrors);
  REQUIRE(!refused);
  CHECK(refused.error().what.ends_with("lnc mirror set old --no-acls"));
  mirrors.topics[0].row.state = wire::mirror_state::own;
  CHECK(spare_mirrors(changes, mirrors).has_value());
}
