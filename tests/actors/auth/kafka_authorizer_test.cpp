#include <catch2/catch.hpp>

#include "actors/auth/access_explanation.hpp"
#include "actors/auth/gate.hpp"

namespace lance::actors {

namespace {

wire::acl reading_acl(std::string principal, std::string topic, bool allows = true) {
  return {.resource = wire::acl_resource::topic,
          .pattern = wire::acl_pattern::prefixed,
          .name = std::move(topic),
          .principal = std::move(principal),
          .operation = wire::acl_operation::read,
          .permission = allows ? wire::acl_permission::allow : wire::acl_permission::deny};
}

access_book book_deciding_as(config::authorizer_kind kind, const std::vector<wire::acl>& acls,
                             bool allow_if_no_acl = false) {
  cluster::security kept;
  if (!acls.empty())
    REQUIRE(kept.apply(cluster::acls_added{acls}));
  access_book files;
  files.enabled = true;
  files.age = cluster_age::new_cluster;
  files.decides_as = kind;
  files.allow_if_no_acl = allow_if_no_acl;
  files.super_users = {"token:admin"};
  files.issuer_prefixes = {"", "sso:"};
  return joined(files, kept);
}

access_cause cause_of_reading(const access_book& book, const caller& who, std::string_view topic) {
  return explain_access(book, who, cluster::rights::read_topic, topic).cause;
}

} // namespace

TEST_CASE("authorizer kafka: without an ACL only super users have rights") {
  const auto book = book_deciding_as(config::authorizer_kind::kafka, {});
  const auto shop = book.with_login({}, configured_user_login("shop"));
  CHECK_FALSE(book.has_revoked(shop, 0, 0));
  CHECK_FALSE(authorizer(book, shop).has(cluster::rights::describe_cluster));
  CHECK_FALSE(authorizer(book, shop).may_be_producer());
  CHECK(authorizer(book, {}).check(cluster::rights::read_topic, "a") == permission::not_authorized);
  CHECK(authorizer(book, {{"token:admin"}}).has(cluster::rights::alter_cluster));
}

TEST_CASE("authorizer kafka: User:* includes anonymous clients, and super users pass a DENY") {
  const auto book =
      book_deciding_as(config::authorizer_kind::kafka,
                       {reading_acl("User:*", "pay"), reading_acl("User:*", "payroll", false)});
  CHECK(cause_of_reading(book, {}, "payments") == access_cause::granted);
  CHECK(cause_of_reading(book, {{"anonymous"}}, "payments") == access_cause::granted);
  CHECK(cause_of_reading(book, {{"token:shop"}}, "payroll") == access_cause::denied_by_acl);
  CHECK(cause_of_reading(book, {{"token:admin"}}, "payroll") == access_cause::super_user);
}

TEST_CASE("authorizer kafka: any ACL on a resource ends allow_if_no_acl for it") {
  const auto book =
      book_deciding_as(config::authorizer_kind::kafka,
                       {reading_acl("User:other", "pay", GENERATE(true, false))}, true);
  const caller shop{{"token:shop"}};
  const authorizer client{book, shop};
  CHECK(cause_of_reading(book, shop, "orders") == access_cause::no_acl);
  CHECK_FALSE(client.has(cluster::rights::write_topic, "payroll"));
  CHECK_FALSE(client.has_on_all(cluster::rights::describe_topic));
  CHECK(client.has_on_all(cluster::rights::describe_group));
  CHECK_FALSE(loses_administration(book, book_deciding_as(book.decides_as, {}), shop, 0));
}

TEST_CASE("authorizer none: stored ACLs do not count, and the console still needs a login") {
  const auto book =
      book_deciding_as(config::authorizer_kind::none, {reading_acl("User:*", "a", false)});
  caller who;
  CHECK(authorizer(book, who).has(cluster::rights::read_topic, "a"));
  who.by_http = true;
  CHECK(authorizer(book, who).check(cluster::rights::read_topic, "a") ==
        permission::not_authenticated);
}

TEST_CASE("missing groups: the token matches each DENY of its own issuer, and no ALLOW") {
  auto book = book_deciding_as(
      config::authorizer_kind::lance,
      {reading_acl("User:*", "pay"), reading_acl("Group:sso:x", "payroll", false),
       reading_acl("Group:y", "payments", false), reading_acl("Group:sso:x", "orders")});
  const auto cause = [&](unclear_groups token, std::string_view topic) {
    return cause_of_reading(
        book, book.with_login({}, client_login{.user = "bob", .unclear = std::move(token)}), topic);
  };
  CHECK(cause({"sso:"}, "payroll") == access_cause::granted);
  CHECK(cause({"sso:", true}, "payroll") == access_cause::groups_unknown);
  book.missing_groups.denies = true;
  CHECK(cause({"sso:"}, "payroll") == access_cause::groups_unknown);
  CHECK(cause({"sso:"}, "payments") == access_cause::granted);
  CHECK(cause({"sso:"}, "orders") == access_cause::not_granted);
  CHECK(cause({""}, "payroll") == access_cause::granted);
  CHECK(cause({""}, "payments") == access_cause::groups_unknown);
}

TEST_CASE("missing groups: a source's choice is stored, and never weakens a stored DENY") {
  const cluster::acls_added denial{{reading_acl("Group:sso:x", "payroll", false)}};
  cluster::security own;
  REQUIRE(own.apply(denial));
  CHECK_FALSE(own.plan_missing_groups({}));

  cluster::security second;
  REQUIRE(second.apply(second.plan_missing_groups({}).value()));
  REQUIRE(second.apply(denial));
  const auto stricter = second.plan_missing_groups({false, {"sso:"}}).value();
  CHECK(as_text(encode(stricter)) == std::string_view("\x01\x1c\x00\x01\x04sso:", 9));
  CHECK(level_of(stricter) == 6);
  REQUIRE(second.apply(stricter));
  CHECK_FALSE(second.plan_missing_groups({}));

  cluster::security restarted;
  for (const auto& each : second.snapshot())
    REQUIRE(restarted.apply(cluster::decode_security(each).value()));
  CHECK(restarted == second);
}

} // namespace lance::actors
