#include "actors/mirror/user_copy.hpp"

#include <catch2/catch.hpp>

namespace lance::actors::mirror::user_copy_test {

using kind = wire::mirror_mark_kind;
using changes = std::vector<wire::access_change>;
using marks = std::vector<wire::mirror_mark>;

TEST_CASE("plan_users: new users, tokens and quotas are created with a mark") {
  const cluster_users at_source{{{.name = "ann", .password_512 = "keys"}, {"shop", "hash", 9}},
                                {{"token:shop", 100}}};
  const auto plan = plan_users(at_source, {}, {});
  REQUIRE(plan.steps.size() == 3);
  CHECK(plan.steps[0].changes == changes{wire::changed_password{"ann", true, "keys"}});
  CHECK(plan.steps[1].changes == changes{wire::new_token{"shop", "hash", 9}});
  CHECK(plan.steps[2].mark == wire::mirror_mark{kind::quota, "token:shop"});
  for (const auto& step : plan.steps)
    CHECK(step.creates);
}

TEST_CASE("plan_users: a new link adopts a user that is equal on both sides") {
  const cluster_users both{{{"shop", "hash"}}};
  const auto step = plan_users(both, both, {}).steps.at(0);
  CHECK(step.creates);
  CHECK(step.changes.empty());
  CHECK(plan_users(both, both, marks{step.mark, {kind::access_state, "resumed"}}).steps.empty());
}

TEST_CASE("plan_users: an unmarked user is neither overwritten nor removed") {
  const auto plan = plan_users({{{"admin", "theirs"}}, {{"*", 1}}},
                               {{{"admin", "ours"}, {"local", "hash"}}, {{"*", 2}}}, {});
  CHECK(plan.steps.empty());
  REQUIRE(plan.notes.size() == 3);
  CHECK(plan.notes[0].subject == "token admin");
  CHECK_THAT(plan.notes[2].error.detail, Catch::EndsWith("lnc token revoke local --cluster"));
}

TEST_CASE("plan_users: a marked user gets its new password before it loses the other") {
  const auto plan =
      plan_users({{{.name = "ann", .password_512 = "new"}}},
                 {{{.name = "ann", .password_256 = "old"}}}, marks{{kind::user, "ann"}});
  CHECK(plan.steps.at(0).changes ==
        changes{wire::changed_password{"ann", true, "new"}, wire::changed_password{"ann"}});
  CHECK_FALSE(plan.steps.at(0).creates);
}

TEST_CASE("plan_users: a marked token that has become a user is removed first") {
  const auto plan = plan_users({{{.name = "shop", .password_256 = "keys"}}}, {{{"shop", "hash"}}},
                               marks{{kind::token, "shop"}});
  REQUIRE(plan.steps.size() == 2);
  CHECK(plan.steps[0].removes);
  CHECK(plan.steps[0].changes == changes{wire::revoked_token{"shop"}});
  CHECK(plan.steps[1].creates);
}

TEST_CASE("exported users: a page reads back, and an earlier version's answer is no export") {
  const wire::exported_users page{true, {{"shop", "hash", 9, "keys"}}, true};
  const auto read = wire::decode_exported_users(as_bytes(wire::encode(page))).value();
  CHECK(read.users == page.users);
  CHECK((read.exported && read.more));
  CHECK_FALSE(wire::decode_exported_users(as_bytes(wire::encode(wire::access_description{})))
                  .value()
                  .exported);
  CHECK(wire::decode_export_query(as_bytes(wire::encode(wire::export_query{}))));
  CHECK_FALSE(wire::decode_export_query({}));
}

} // namespace lance::actors::mirror::user_copy_test
