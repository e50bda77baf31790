#include "cluster/security/acl_table.hpp"

#include <algorithm>
#include <random>

#include <catch2/catch.hpp>

#include "cluster/security/security.hpp"

namespace lance::cluster {
namespace {

using wire::acl;
using wire::acl_operation;
using wire::acl_pattern;
using wire::acl_permission;
using wire::acl_resource;

acl topic_acl(std::string name, acl_operation operation = acl_operation::read,
              acl_permission permission = acl_permission::allow,
              acl_pattern pattern = acl_pattern::literal) {
  return {acl_resource::topic, pattern, std::move(name), "User:shop", "*", operation, permission};
}

acl_table table_with(const std::vector<acl>& acls) {
  acl_table table;
  REQUIRE(table.add(acls));
  return table;
}

acl_verdict reads(const acl_table& table, std::string_view topic,
                  std::string_view address = "10.0.0.1", const char* identity = "token:shop") {
  const std::vector<std::string> identities{identity};
  return table.judge({identities, address}, acl_operation::read, acl_resource::topic, topic);
}

} // namespace

TEST_CASE("acl_table: the search for prefixes finds what a scan of all ACLs finds") {
  std::mt19937 random{7};
  const auto word = [&] {
    std::string text(1 + random() % 5, 'a');
    std::ranges::generate(text, [&] { return static_cast<char>('a' + random() % 3); });
    return text;
  };
  for (int round = 0; round < 200; ++round) {
    std::vector<acl> acls;
    for (auto count = random() % 20; count > 0; --count) {
      acls.push_back(topic_acl(word(), acl_operation::read,
                               random() % 4 == 0 ? acl_permission::deny : acl_permission::allow,
                               random() % 3 == 0 ? acl_pattern::literal : acl_pattern::prefixed));
      if (random() % 4 == 0)
        acls.back().resource = acl_resource::group;
    }
    const auto table = table_with(acls);
    for (int question = 0; question < 20; ++question) {
      const auto name = word();
      auto expected = acl_verdict::no_match;
      for (const auto& each : acls)
        if (matches({acl_resource::topic, acl_pattern::match, name}, each))
          expected =
              std::max(expected, each.permission == acl_permission::deny ? acl_verdict::denied
                                                                         : acl_verdict::allowed);
      REQUIRE(reads(table, name) == expected);
    }
  }
}

TEST_CASE("acl_table: a name and its prefixes are found among thousands of ACLs") {
  std::vector<acl> acls{
      topic_acl("t", acl_operation::read, acl_permission::allow, acl_pattern::prefixed)};
  for (int at = 1000; at < 3000; ++at)
    acls.push_back(topic_acl("t" + std::to_string(at), acl_operation::read, acl_permission::deny,
                             at % 2 == 0 ? acl_pattern::prefixed : acl_pattern::literal));
  const auto table = table_with(acls);
  for (int at = 1000; at < 3000; ++at) {
    const auto name = "t" + std::to_string(at);
    REQUIRE(reads(table, name) == acl_verdict::denied);
    REQUIRE(reads(table, name + "x") == (at % 2 == 0 ? acl_verdict::denied : acl_verdict::allowed));
  }
}

TEST_CASE("acl_table: hosts match in any spelling, and an unknown address is denied") {
  auto allowed = topic_acl("orders");
  allowed.host = "0:0:0:0:0:0:0:1";
  CHECK(reads(table_with({allowed}), "orders", "::1") == acl_verdict::allowed);
  CHECK(reads(table_with({allowed}), "orders", "") == acl_verdict::no_match);
  auto denied = topic_acl("orders", acl_operation::all, acl_permission::deny);
  denied.host = "10.0.16.0/20";
  const auto table = table_with({topic_acl("*"), denied});
  for (const auto* address : {"10.0.16.0", "10.0.31.255", "::ffff:10.0.20.1", ""})
    CHECK(reads(table, "orders", address) == acl_verdict::denied);
  for (const auto* address : {"10.0.15.255", "10.0.32.0", "a00:1000::"})
    CHECK(reads(table, "orders", address) == acl_verdict::allowed);
}

TEST_CASE("acl_table: User:* denies to anonymous clients, and allows them nothing") {
  std::vector acls{topic_acl("open"), topic_acl("shut", acl_operation::read, acl_permission::deny)};
  for (auto& each : acls)
    each.principal = "User:*";
  const auto table = table_with(acls);
  CHECK(reads(table, "open", "", "cert:a.example") == acl_verdict::allowed);
  CHECK(reads(table, "open", "", "anonymous") == acl_verdict::no_match);
  CHECK(reads(table, "shut", "", "anonymous") == acl_verdict::denied);
  CHECK_FALSE(table.allows_anonymous());
}

TEST_CASE("acl_table: pages hold each ACL once, and a copy does not change") {
  std::vector<acl> acls;
  for (int at = 0; at < 30; ++at) {
    acls.push_back(topic_acl(std::to_string(at)));
    acls.back().principal = (at % 5 == 0 ? "Group:" : "User:") + std::to_string(at % 4);
  }
  auto table = table_with(acls);
  std::vector<acl> paged;
  for (auto page = table.find({}, {}, 7); !page.empty(); page = table.find({}, paged.back(), 7))
    paged.insert(paged.end(), page.begin(), page.end());
  CHECK(std::ranges::is_permutation(paged, acls));
  const auto copy = table;
  table.remove(acls);
  CHECK(table == acl_table{});
  CHECK(copy.size() == 30);
}

TEST_CASE("acl_table: beyond its bytes nothing is added") {
  std::vector<acl> acls;
  acls.reserve(acls_bytes_max / 1000);
  for (std::size_t at = 0; at < acls_bytes_max / 1000; ++at)
    acls.push_back(topic_acl(std::to_string(at) + std::string(1000, 'x')));
  acl_table table;
  CHECK(table.has_room_for(std::span{acls}.first(10)));
  CHECK_FALSE(table.has_room_for(acls));
  CHECK(table.add(acls).error().code == errc::throttled);
  CHECK(table.empty());
}

TEST_CASE("security: ACLs have their documented bytes, and a snapshot holds them") {
  const acls_added added{
      {topic_acl("ord", acl_operation::write, acl_permission::deny, acl_pattern::prefixed)}};
  using namespace std::string_view_literals;
  CHECK(as_text(encode(added)) ==
        "\x01\x18\x01\x02\x04\x03\x00ord\x09\x00User:shop\x01*\x04\x02"sv);
  CHECK(as_text(encode(acls_removed{added.acls})).starts_with("\x01\x19\x01\x02"));
  CHECK(level_of(security_entry{added}) == 4);
  CHECK_FALSE(decode_security(encode(acls_added{{topic_acl("")}})));

  security table;
  std::vector<acl> acls;
  acls.reserve(600);
  for (int at = 0; at < 600; ++at)
    acls.push_back(topic_acl("topic-" + std::to_string(at)));
  std::string why;
  CHECK_FALSE(table.plan_add_acls(acls, why));
  for (const auto batch : wire::in_batches(acls))
    REQUIRE(table.apply(table.plan_add_acls({batch.begin(), batch.end()}, why).value()));
  security restored;
  for (const auto& bytes : table.snapshot())
    REQUIRE(restored.apply(decode_security(bytes).value()));
  CHECK(restored == table);
  CHECK(restored.acls().size() == 600);
  REQUIRE(restored.apply(acls_removed{acls}));
  CHECK(restored.closed());
}

} // namespace lance::cluster
