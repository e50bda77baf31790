#include <catch2/catch.hpp>

#include "actors/auth/authorizer.hpp"
#include "actors/health/principal_warnings.hpp"
#include "cluster/security/acl_flaws.hpp"

namespace lance::actors {

namespace {

wire::acl acl_on_orders(std::string principal,
                        wire::acl_permission permission = wire::acl_permission::allow) {
  return {.resource = wire::acl_resource::topic,
          .pattern = wire::acl_pattern::literal,
          .name = "orders",
          .principal = std::move(principal),
          .host = "*",
          .operation = wire::acl_operation::read,
          .permission = permission};
}

struct cluster_with_principals {
  cluster_with_principals(cluster_age age, std::optional<bool> wanted) {
    cluster::security kept;
    REQUIRE(kept.apply(
        cluster::acls_added{{acl_on_orders("User:CN=Jane Doe"), acl_on_orders("Group:Data Team"),
                             acl_on_orders("Group:interns", wire::acl_permission::deny)}}));
    access.set_age(age);
    access_book files;
    files.enabled = true;
    files.wants_kafka_principals = wanted;
    access.replace(files);
    access.keep(kept);
  }
  [[nodiscard]] bool may_read(const client_login& login) const {
    const auto book = access.current();
    const auto who = book->with_login({}, login);
    return authorizer{*book, who}.has(cluster::rights::read_topic, "orders");
  }
  [[nodiscard]] std::vector<wire::warning> warnings() const {
    std::vector<wire::warning> all;
    add_principal_warnings(access, all);
    return all;
  }
  access_source access;
};

} // namespace

TEST_CASE(
    "principals: subjects and groups count in a new cluster, or by the setting once upgraded") {
  const auto [age, wanted, counts, warns] =
      GENERATE(table<cluster_age, std::optional<bool>, bool, bool>(
          {{cluster_age::new_cluster, std::nullopt, true, false},
           {cluster_age::new_cluster, false, false, false},
           {cluster_age::upgraded, std::nullopt, false, true},
           {cluster_age::upgraded, true, true, false},
           {cluster_age::upgraded, false, false, false},
           {cluster_age::upgrading, true, false, true},
           {cluster_age::unknown, true, false, false}}));
  const cluster_with_principals given{age, wanted};
  CHECK(given.access.current()->login_of_subject("CN=Jane Doe").has_value() == counts);
  CHECK(given.may_read({.user = "sso:ann", .groups = {"Data Team"}}) == counts);
  CHECK(given.warnings().empty() != warns);
}

TEST_CASE("principals: health lists the ACLs and the certificates that would begin to count") {
  const cluster_with_principals given{cluster_age::upgraded, std::nullopt};
  given.access.note_unused_subject("CN=shop");
  const auto warnings = given.warnings();
  REQUIRE(warnings.size() == 2);
  CHECK_THAT(warnings[0].cause,
             Catch::Contains("'Group:Data Team', 'Group:interns', 'User:CN=Jane Doe'"));
  CHECK(warnings[1].subject == "CN=shop");
}

TEST_CASE("principals: the user of an issuer is no subject, even with an equals sign") {
  for (const auto* each : {"User:CN=shop", "User:token:CN=shop", "User:CN=a:b", "Group:sso:ops"})
    CHECK(cluster::needs_kafka_principals(each));
  for (const auto* each : {"User:sso:YQ==", "User:token:sso:YQ==", "User:cert:a=b", "User:shop"})
    CHECK_FALSE(cluster::needs_kafka_principals(each));
}

TEST_CASE("principals: the DENY of a group comes before the ALLOW of its user") {
  const cluster_with_principals given{cluster_age::new_cluster, std::nullopt};
  CHECK(given.may_read({.user = "CN=Jane Doe"}));
  CHECK_FALSE(given.may_read({.user = "CN=Jane Doe", .groups = {"interns"}}));
  CHECK_FALSE(given.may_read({.user = "Data Team"}));
}

TEST_CASE("principals: a login is replaced as a whole, and keeps only the groups that are named") {
  const cluster_with_principals given{cluster_age::new_cluster, std::nullopt};
  const auto book = given.access.current();
  const auto first = book->with_login({{"cert:a"}}, client_login{.user = "sso:ann",
                                                                 .groups = {"other", "interns"},
                                                                 .origin = login_origin::issuer});
  CHECK(first.identities == std::vector<std::string>{"cert:a", "group:interns", "token:sso:ann"});
  CHECK(first.name() == "cert:a token:sso:ann");
  CHECK_FALSE(book->has_revoked(first, 0, book->edition));
  const auto second = book->with_login(first, client_login{.user = "bob"});
  CHECK(second.identities == std::vector<std::string>{"cert:a", "token:bob"});
  CHECK(book->has_revoked(second, 0, book->edition)); // The book has no such token.
}

TEST_CASE("principals: Kafka's names of users, and rules for groups, need format level 5") {
  for (const auto* name : {"", "CN=shop", "sso:ann", "a\n", "\xff"})
    CHECK_FALSE(cluster::valid_user_name(name));
  const auto password =
      password_of(runtime::make_scram_keys(as_bytes("x")).value(), runtime::scram_hash::sha_256);
  const auto entry = cluster::security{}.plan_password("ann@example.com", password, 1).value();
  CHECK(cluster::level_of(entry) == 5);
  CHECK(cluster::decode_security(cluster::encode(entry)).value() == entry);
  CHECK(cluster::level_of(cluster::security{}.plan_password("ann", password, 1).value()) == 3);
  CHECK(cluster::level_of(cluster::access_rule{"group:ops", cluster::all_rights, {"*"}}) == 5);
}

} // namespace lance::actors
