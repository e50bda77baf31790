#include "actors/auth/trusted_issuers.hpp"

#include <catch2/catch.hpp>

#include "actors/auth/authorizer.hpp"
#include "actors/auth/bearer_mechanism.hpp"
#include "actors/auth/jwt.hpp"
#include "actors/auth/signing_keys.hpp"
#include "actors/auth/token_claims.hpp"
#include "config/load.hpp"

namespace lance::actors {

namespace {

// The program openssl has signed the token for `shop`, which ends 300 s after `issued_ms`.
constexpr std::uint64_t issued_ms = 1'700'000'000'000;
constexpr std::string_view shop_token =
    R"(eyJhbGciOiAiRVMyNTYiLCAidHlwIjogIkpXVCIsICJraWQiOiAiY3VydmUifQ.eyJpc3MiOiAiaHR0cHM6Ly9zc)"
    R"(28uZXhhbXBsZS5jb20iLCAiYXVkIjogImxhbmNlIiwgInN1YiI6ICJzaG9wIiwgImV4cCI6IDE3MDAwMDAzMDB9.)"
    R"(HN23sIKzLhuvK8JCG-QtcePR-gBN_7pxtzZnmTa5l7AHa1JJdiXC0qwIfGBmx_pESuUkS3Gk2_o7ETPCXddx8g)";
constexpr std::string_view shop_keys =
    R"({"keys":[{"kid":"curve","kty":"EC","crv":"P-256","x":"ZKrdoBfRokdcbVE5pQF_s4BbMgDW3mkiuZ)"
    R"(JFD2b48Dc","y":"LHy68fYOpqywD4IueFmahSeUHo_czPgQU-jiXbgzWnY"}]})";

config::issuer_section sso_issuer() {
  return {.url = "https://sso.example.com", .audience = {"lance"}, .prefix = "sso:"};
}

std::shared_ptr<const signing_keys> keys_named(const std::string& name) {
  std::string text{shop_keys};
  text.replace(text.find("curve"), 5, name);
  return std::make_shared<const signing_keys>(signing_keys::parse(text).value());
}

struct issuer_bench {
  issuer_bench() {
    book.enabled = true;
    book.age = cluster_age::new_cluster;
    book.rules.emplace();
  }
  bearer_verdict judge(std::optional<std::uint64_t> began_ns, std::uint64_t now_ns = 1000) {
    return issuers.judge(shop_token, book, {issued_ms, now_ns, began_ns});
  }

  trusted_issuers issuers{std::vector{sso_issuer()}};
  access_book book;
};

claims_verdict verdict_on_claims(const config::issuer_section& issuer, const std::string& more) {
  const auto claims =
      nlohmann::json::parse(R"({"sub":"shop","aud":"lance","exp":1700000300,)" + more + '}');
  return judge_claims(claims, issuer, {&issuer, 1}, issued_ms);
}

} // namespace

TEST_CASE("issuers: a token with a known key gives a login until its expiry") {
  issuer_bench it;
  it.issuers.take(0, {.keys = keys_named("curve")});
  const auto verdict = it.judge(10);
  REQUIRE(verdict.outcome == bearer_outcome::accepted);
  CHECK(verdict.login.user == "sso:shop");
  CHECK(verdict.login.end_ms == issued_ms + 300'000);
  CHECK(it.issuers.judge(shop_token, it.book, {issued_ms + 300'000, 1}).expired);
}

TEST_CASE("issuers: an unknown key is refused only by an answer that is newer than the login") {
  issuer_bench it;
  it.issuers.take(0, {.began_ns = 5, .keys = keys_named("other")});
  CHECK_FALSE(it.issuers.wants_keys(0));
  CHECK(it.judge(10).outcome == bearer_outcome::awaits_keys);
  CHECK(it.issuers.wants_keys(0));
  it.issuers.take(0, {.began_ns = 11, .failure = "away"});
  CHECK(it.judge(10).outcome == bearer_outcome::undecided);
  it.issuers.take(0, {.began_ns = 12, .keys = keys_named("other")});
  CHECK(it.judge(10).outcome == bearer_outcome::refused);
  CHECK_FALSE(it.issuers.wants_keys(0));
}

TEST_CASE("issuers: the login of an HTTP client begins with its first request") {
  issuer_bench it;
  CHECK(it.judge(std::nullopt, 10).outcome == bearer_outcome::awaits_keys);
  it.issuers.take(0, {.began_ns = 11, .keys = keys_named("other")});
  CHECK(it.judge(std::nullopt, 20).outcome == bearer_outcome::refused);
}

TEST_CASE("issuers: a login needs known ACLs and a finished upgrade") {
  issuer_bench it;
  it.issuers.take(0, {.keys = keys_named("curve")});
  it.book.complete = false;
  CHECK(it.judge(10).outcome == bearer_outcome::undecided);
  it.book.complete = true;
  it.book.age = cluster_age::upgrading;
  CHECK_THAT(it.judge(10).reason, Catch::Contains("upgrade --finish"));
}

TEST_CASE("issuers: their users lack the rights that every local user has") {
  issuer_bench it;
  const auto describes_cluster = [&](const caller& who) {
    return authorizer{it.book, who}.has(cluster::rights::describe_cluster);
  };
  const auto outsider =
      it.book.with_login({}, client_login{.user = "shop", .origin = login_origin::issuer});
  for (int round = 0; round < 2; ++round) {
    CHECK(describes_cluster(it.book.with_login({}, client_login{.user = "shop"})));
    CHECK_FALSE(describes_cluster(outsider));
    CHECK_FALSE(describes_cluster(caller{{"token:sso:shop"}}));
    it.book.rules.reset();
  }
}

TEST_CASE("claims: a path leads through names with dots") {
  auto issuer = sso_issuer();
  issuer.require = {{"kubernetes.io.namespace", {"test", "shop-*"}}};
  issuer.groups_claim = "realm_access.roles";
  const auto verdict = verdict_on_claims(
      issuer, R"("kubernetes.io":{"namespace":"shop-eu"},"realm_access":{"roles":["b","a","b"]})");
  CHECK(verdict.refusal.empty());
  CHECK(verdict.login.groups == std::vector<std::string>{"sso:a", "sso:b"});
  CHECK_THAT(verdict_on_claims(issuer, R"("kubernetes.io":{})").refusal,
             Catch::Contains("is missing"));
}

TEST_CASE("claims: an unverified e-mail address is no user") {
  auto issuer = sso_issuer();
  issuer.user_claim = {"email"};
  CHECK(verdict_on_claims(issuer, R"("email":"a@example.com")").refusal.empty());
  for (const std::string no : {"false", "\"false\""})
    CHECK_THAT(
        verdict_on_claims(issuer, R"("email":"a@example.com","email_verified":)" + no).refusal,
        Catch::Contains("not verified"));
}

TEST_CASE("claims: an unverified e-mail address does not meet require") {
  const std::string unverified = R"("email":"a@example.com","email_verified":false)";
  auto issuer = sso_issuer();
  CHECK(verdict_on_claims(issuer, unverified).refusal.empty());
  issuer.require["email"] = {"*@example.com"};
  CHECK_THAT(verdict_on_claims(issuer, unverified).refusal, Catch::Contains("not verified"));
  CHECK(verdict_on_claims(issuer, R"("email":"a@example.com","email_verified":true)")
            .refusal.empty());
}

TEST_CASE("claims: a fallback claim cannot give one user the name of another") {
  auto issuer = sso_issuer();
  issuer.user_claim = {"name", "sub"};
  issuer.client_id = "console";
  CHECK(verdict_on_claims(issuer, R"("name":"shop")").login.user == "sso:shop");
  CHECK(verdict_on_claims(issuer, R"("azp":"shop")").login.user == "sso:sub:shop");
  CHECK_THAT(verdict_on_claims(issuer, R"("name":"sub:shop")").refusal,
             Catch::Contains("reserved"));
  for (const auto* more : {R"("name":"")", R"("name":{})", R"("azp":"console")"})
    CHECK_THAT(verdict_on_claims(issuer, more).refusal, Catch::Contains("names no user"));
}

TEST_CASE("claims: require splits scopes, and no other claim") {
  auto issuer = sso_issuer();
  for (const auto* pattern : {"kafka", "openid kafka"}) {
    issuer.require["scope"] = {pattern};
    CHECK(verdict_on_claims(issuer, R"("scope":"openid kafka")").refusal.empty());
    CHECK_FALSE(verdict_on_claims(issuer, R"("scope":"openid kafka2")").refusal.empty());
  }
  issuer.require.clear();
  issuer.require["team"] = {"kafka"};
  CHECK_FALSE(verdict_on_claims(issuer, R"("team":"not kafka")").refusal.empty());
}

TEST_CASE("claims: the keys of an object are roles, unless the path is incomplete") {
  auto issuer = sso_issuer();
  issuer.groups_claim = "roles";
  CHECK(verdict_on_claims(issuer, R"("roles":{"a":{"1":"org"},"b":true,"c":false})").login.groups ==
        std::vector<std::string>{"sso:a", "sso:b"});
  for (const auto* more : {R"("roles":{"roles":["a"]})", R"("roles":{"app":{"roles":["a"]}})"})
    CHECK_THAT(verdict_on_claims(issuer, more).refusal, Catch::Contains("no list of names"));
}

TEST_CASE("claims: a group in a list that is written as text counts only for a DENY") {
  auto issuer = sso_issuer();
  issuer.groups_claim = "groups";
  issuer.groups_separator = GENERATE(as<std::string>{}, "", ",");
  for (const std::string text : {R"([\"bad\"])", "[bad]", "['bad']", R"([\"b\\u0061d\"])"}) {
    const auto login = verdict_on_claims(issuer, R"("groups":")" + text + '"').login;
    const std::string bad_group = "sso:bad"; // The matcher keeps a reference.
    const auto bad = Catch::VectorContains(bad_group);
    CHECK_THAT(login.unclear.value_or(unclear_groups{}).parts, bad);
    CHECK_THAT(login.groups, !bad);
  }
}

TEST_CASE("claims: logout tokens are always refused, other types and bound tokens on request") {
  auto issuer = sso_issuer();
  jwt bound{.type = "application/AT+JWT"};
  bound.claims["cnf"]["jkt"] = "x";
  CHECK(token_type_refusal(bound, issuer).empty());
  CHECK_THAT(token_type_refusal({.type = "logout+jwt"}, issuer), Catch::Contains("logout"));
  issuer.token_types = {"at+jwt"};
  CHECK(token_type_refusal(bound, issuer).empty());
  CHECK_THAT(token_type_refusal({.type = "JWT"}, issuer), Catch::Contains("token_types"));
  issuer.bound_tokens = "refuse";
  CHECK_THAT(token_type_refusal(bound, issuer), Catch::Contains("cnf"));
}

TEST_CASE("claims: a pattern covers the whole value") {
  CHECK(matches_pattern("a*b*c", "a-b-b-c"));
  CHECK(matches_pattern("*", ""));
  CHECK_FALSE(matches_pattern("*@example.com", "a@example.com.evil.org"));
  CHECK_FALSE(matches_pattern("ab*ba", "aba"));
  CHECK_FALSE(matches_pattern("shop", "shop2"));
}

TEST_CASE("OAUTHBEARER: the first message has a token among extensions") {
  const auto parsed = parse_bearer_message("n,a=shop,\1host=x\1auth=bearer  t.t.t\n\1k=v\1\1");
  REQUIRE(parsed);
  CHECK(parsed->acts_as == "shop");
  CHECK(parsed->token == "t.t.t");
  for (const auto* wrong : {"", "\1", "n,,\1\1", "n,,\1auth=Basic x\1\1", "n,,\1auth=Bearer x\1",
                            "p=tls,,\1auth=Bearer x\1\1"})
    CHECK_FALSE(parse_bearer_message(wrong));
}

TEST_CASE("JWT: a value has one encoding") {
  CHECK(decode_base64url("QQ") == "A");
  for (const auto* wrong : {"QR", "QQ==", "Q", "Q+"})
    CHECK_FALSE(decode_base64url(wrong));
}

TEST_CASE("issuers: the configuration names each fault, and what is printed reads back") {
  const auto faults = [](const std::string& text) {
    std::string all;
    for (const auto& each : config::load_text(text, "f").errors)
      all += each + '\n';
    return all;
  };
  auto issuer = sso_issuer();
  issuer.require = {{"a.b", {"x\"*", "y"}}};
  issuer.audience.emplace_back("billing");
  const auto table = config::issuer_toml(issuer);
  CHECK(faults(table).empty());
  CHECK(config::load_text(table, "f").values.auth.issuers == std::vector{issuer});
  CHECK_THAT(faults(table + table), Catch::Contains("prefix is that of another issuer"));
  CHECK_THAT(faults("[[auth.issuer]]\naudiance = \"x\"\nprefix = \"cert:\"\n"),
             Catch::Contains("f:2: auth.issuer.audiance is not a key; did you mean audience?") &&
                 Catch::Contains("require is missing") &&
                 Catch::Contains("f:3: auth.issuer.prefix"));
  for (const std::string list : {R"(["a", 1])", R"([""])", "true"})
    CHECK_THAT(faults("[[auth.issuer]]\naudience = " + list), Catch::Contains("audience must be"));
  CHECK_THAT(
      faults("[[auth.issuer]]\nuser_claim = []\nbound_tokens = 'no'\ndevice_client_id = 'a'"),
      Catch::Contains("must name a claim") && Catch::Contains("bound_tokens must be") &&
          Catch::Contains("client_id is missing"));
  CHECK_THAT(faults(table + "client_secret = 'hush'"),
             Catch::Contains("public_client_secret") && !Catch::Contains("hush"));
  CHECK_THAT(faults("[auth.issuer]\n"), Catch::Contains("write [[auth.issuer]]"));
}

} // namespace lance::actors
