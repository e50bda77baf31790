#include "actors/auth/principal_rules.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

namespace {

std::string mapped_user(std::string_view rules, std::string_view subject) {
  const auto user = principal_rules::parse(rules).value().user_of(subject);
  return user ? *user : "none: " + user.error();
}

} // namespace

TEST_CASE("principal rules: the first rule that matches the whole subject decides") {
  constexpr auto rules =
      "RULE:^CN=([^,]*),OU=Services.*$/$1/L,\n RULE:^CN=(.*),O=(.*)$/$1@$2/U , DEFAULT";
  CHECK(mapped_user(rules, "CN=Shop,OU=Services,O=Acme") == "shop");
  CHECK(mapped_user(rules, "CN=Ann,O=Acme") == "ANN@ACME");
  CHECK(mapped_user(rules, "CN=Ann") == "CN=Ann");
  CHECK(mapped_user("", "CN=Ann") == "CN=Ann");
  CHECK_THAT(mapped_user("RULE:CN=a/b/", "CN=ab"), Catch::StartsWith("none: no rule"));
}

TEST_CASE("principal rules: replacements are those of Java") {
  CHECK(mapped_user("RULE:^CN=(a)(b)$/$2$1$10$3\\$1/", "CN=ab") == "baa0$3$1");
  CHECK(mapped_user("RULE:^CN=(?<name>.*)\\/x$/${name}\\/y/", "CN=a/x") == "a/y");
  CHECK(mapped_user("RULE:^CN=(x)?(.*)$/$1$2/", "CN=a") == "a");
  CHECK(mapped_user("RULE:.*/x/", "CN=a") == "xx");
  CHECK(mapped_user("RULE:CN=(.*?)/$1/", "CN=a") == "a");
  CHECK(mapped_user("RULE:^CN=(.*)$/$1/L", "CN=M\xc3\x9cLLER") == "m\xc3\xbcller");
  CHECK(mapped_user("RULE:^CN=(.*)$/$1/U", "CN=gro\xc3\x9f") == "GROSS");
}

TEST_CASE("principal rules: no subject becomes everybody, nobody or a name without bounds") {
  for (const auto* subject : {"CN=*", "CN=ANONYMOUS", "CN=", "CN=a\x1b"})
    CHECK_THAT(mapped_user("RULE:^CN=(.*)$/$1/", subject), Catch::StartsWith("none: "));
  CHECK_THAT(mapped_user("DEFAULT", "CN=" + std::string(1'100, 'a')), Catch::Contains("too long"));
}

TEST_CASE("principal rules: no subject becomes the user of an issuer") {
  CHECK_THAT(mapped_user("RULE:^CN=(.*)$/$1/", "CN=sso:ann"), Catch::Contains("with a colon"));
  CHECK(mapped_user("DEFAULT", "CN=sso:ann") == "CN=sso:ann");
}

TEST_CASE("principal rules: a mistake is refused with the number of its rule") {
  for (const std::string wrong :
       {"default", "RULE:a/b", "RULE:(/b/", "RULE:(?=a)a/b/", "RULE:a/$x/", "RULE:a/${x}/",
        "RULE:a/${/", "RULE:a/b/c/", "RULE:a/b/LU", "DEFAULT DEFAULT", "RULE:a\\"}) {
    CAPTURE(wrong);
    const auto parsed = principal_rules::parse("DEFAULT," + wrong);
    REQUIRE_FALSE(parsed);
    CHECK_THAT(parsed.error(), Catch::StartsWith("rule 2: "));
  }
}

} // namespace lance::actors
