// The console's guards decide without sockets: provenance, sessions and shared answers.
#include <catch2/catch.hpp>

#include "actors/console/admission.hpp"
#include "actors/console/answer_cache.hpp"
#include "actors/console/route.hpp"
#include "actors/console/sessions.hpp"

namespace lance::actors::console {

namespace {

provenance provenance_of(const std::string& peer, const std::string& fields,
                         const std::string& version = "1.1") {
  config::config values;
  values.console.trusted_proxies = "10.0.0.0/8, 127.0.0.1";
  values.console.hosts = "Ops.Example,*.corp.example";
  http_reader reader;
  reader.feed("GET / HTTP/" + version + '\n' + fields + "\n\n");
  REQUIRE(reader.look() == http_reader::progress::whole);
  return provenance_rules{values, "broker-1"}.judge(reader.take(),
                                                    {peer, peer.starts_with("127.")});
}

struct login_desk {
  runtime::manual_clock time;
  login_throttle throttle;
  int faults = 0;
  sessions node{time, throttle, 60, [this](auto...) { ++faults; }};
  sessions other_node{time, throttle, 60, [this](auto...) { ++faults; }};
  access_book book;

  login_desk() {
    const auto keys = runtime::make_scram_keys(as_bytes(std::string_view{"right"}), 2, {});
    REQUIRE(book.tokens.add(
        {.name = "ann", .passwords = {password_of(keys, runtime::scram_hash::sha_256)}}));
    REQUIRE(book.tokens.add(
        {.name = "shop", .hash = runtime::hash_secret(as_bytes(std::string_view{"right"}))}));
  }
  session_cookie cookie_of(const std::string& user) {
    return node.log_in(book, user, "right", "a").value();
  }
};

int login_status(const login_result<session_cookie>& outcome) {
  return outcome ? 200 : outcome.error().status;
}

} // namespace

TEST_CASE("console: the mapping rules decide before the node knows its cluster", "[console]") {
  config::config values;
  values.listeners.emplace_back();
  access_book book;
  book.age = cluster_age::unknown;
  book.kafka_principals = false;
  const auto is_rejected = [&](const std::string& rules, const provenance& from) {
    book.subject_rules = principal_rules::parse(rules).value();
    return why_certificate_is_rejected(values, book, from).has_value();
  };
  const std::string only_ann = "RULE:^CN=(ann)$/$1/";
  const provenance spiffe{
      .address = {}, .certificate_names = {"spiffe://shop/eve"}, .has_empty_subject = true};
  CHECK_FALSE(is_rejected(only_ann, {}));
  CHECK_FALSE(is_rejected(only_ann, {.address = {}, .certificate_subject = "CN=ann"}));
  CHECK(is_rejected(only_ann, {.address = {}, .certificate_subject = "CN=eve"}));
  CHECK(is_rejected(only_ann, spiffe));
  CHECK_FALSE(is_rejected(only_ann + ",DEFAULT", spiffe));
  CHECK(is_rejected(only_ann + ",DEFAULT", {.address = {}, .has_empty_subject = true}));
}

TEST_CASE("console: only trusted proxies name the client", "[console]") {
  CHECK(provenance_of("10.0.0.1", "X-Forwarded-For: 192.0.2.1, 192.0.2.2, 10.0.0.2").address ==
        "192.0.2.2");
  CHECK(provenance_of("10.0.0.1", "X-Forwarded-For: 192.0.2.1\nx-forwarded-for: [2001:db8::1]:5")
            .address == "2001:db8::1");
  CHECK(provenance_of("10.0.0.1", "X-Forwarded-For: 192.0.2.1, unknown").address == "10.0.0.1");
  CHECK(provenance_of("192.0.2.9", "X-Forwarded-For: 192.0.2.1").address == "192.0.2.9");
  CHECK(provenance_of("10.0.0.1", "X-Forwarded-Proto: HTTPS").encrypted);
  CHECK_FALSE(provenance_of("192.0.2.9", "X-Forwarded-Proto: https").encrypted);
}

TEST_CASE("console: a request is local only if all its hops are", "[console]") {
  CHECK(provenance_of("127.0.0.1", "Host: localhost:80").local);
  CHECK(provenance_of("127.0.0.1", "X-Forwarded-For: ::1").local);
  CHECK_FALSE(provenance_of("192.0.2.9", "Host: localhost").local);
  CHECK_FALSE(provenance_of("127.0.0.1", "Host: localhost", "1.0").local);
  for (const auto* peer : {"10.0.0.1", "127.0.0.2"})
    CHECK_FALSE(provenance_of(peer, "X-Forwarded-For: 127.0.0.1").local);
  for (const auto* fields :
       {"X-Forwarded-For: 127.0.0.1, 10.0.0.5", "X-Forwarded-For: 192.0.2.1, 127.0.0.2",
        "X-Forwarded-Proto: http", "X-Forwarded-For: 127.0.0.1\nX-Real-IP: 192.0.2.1",
        "X-Forwarded-For: 127.0.0.1\nForwarded: for=192.0.2.1",
        "Host: other.example\nX-Forwarded-Host: localhost\nX-Forwarded-For: 127.0.0.1"}) {
    CAPTURE(fields);
    CHECK_FALSE(provenance_of("127.0.0.1", fields).local);
  }
}

TEST_CASE("console: names and origins have to be the node's", "[console]") {
  for (const std::string host : {"OPS.example.:8", "a.b.corp.example", "broker-1", "[::1]:8"})
    CHECK(provenance_of("192.0.2.9", "Host: " + host).unknown_host.empty());
  for (const std::string host : {"xcorp.example", "ops.example.other", "127.0.0.1.example"})
    CHECK(provenance_of("192.0.2.9", "Host: " + host).unknown_host == host);
  const std::string other_port = "Via: 1.1 a\nHost: ops.example\nOrigin: https://ops.example:8443";
  CHECK(provenance_of("10.0.0.1", other_port).foreign_page);
  CHECK_FALSE(provenance_of("10.0.0.1", other_port + "\nSec-Fetch-Site: same-origin").foreign_page);
}

TEST_CASE("console: a node that only demands certificates demands them here too", "[console]") {
  config::config values;
  values.tls.require_client_cert = true;
  CHECK(why_no_json(values, {.address = "::1", .local = true}));
  const provenance certified{.address = "192.0.2.1", .certificate_names = {"ann"}};
  CHECK_FALSE(why_no_json(values, certified));
  CHECK_FALSE(why_no_changes(values, certified));
}

TEST_CASE_METHOD(login_desk, "console: a cookie holds on every node, and no altered one does",
                 "[console]") {
  const auto text = cookie_of(GENERATE("ann", "shop")).text();
  CHECK(other_node.resume(book, text, "a"));
  int address = 0; // Each attempt has its own address, so that the throttle refuses none.
  for (std::size_t at = 0; at < text.size(); ++at)
    for (const auto& altered : {text.substr(0, at), std::string{text}.insert(at, "0"),
                                std::string{text}.replace(at, 1, text[at] == '7' ? "8" : "7")})
      CHECK(login_status(other_node.resume(book, altered, std::to_string(++address))) == 401);
  time.advance_ns(60 * s_in_ns);
  CHECK_FALSE(other_node.resume(book, text, "a"));
}

TEST_CASE_METHOD(login_desk, "console: guesses by login and by cookie share one throttle",
                 "[console]") {
  const auto known = cookie_of("ann");
  auto guessed = known;
  guessed.sign(*book.tokens.find("ann"), book.tokens.find("ann")->passwords.front().stored);
  const auto first = GENERATE(true, false) ? node.log_in(book, "ann", "wrong", "a")
                                           : node.resume(book, guessed.text(), "a");
  REQUIRE(login_status(first) == 401);
  CHECK(first.error().not_before_ns == time.steady_ns() + failed_login_delay_ns);
  CHECK(login_status(node.log_in(book, "ann", "right", "a")) == 429);
  CHECK(login_status(other_node.resume(book, known.text(), "a")) == 429);
  CHECK(node.resume(book, known.text(), "a"));
  CHECK(node.log_in(book, "ann", "right", "b"));
  time.advance_ns(failed_login_delay_ns);
  CHECK(node.log_in(book, "ann", "right", "a"));
  CHECK(faults == 1);
}

TEST_CASE_METHOD(login_desk, "console: a login does not tell whether its user exists",
                 "[console]") {
  REQUIRE(login_status(node.log_in(book, "nobody", "wrong", "a")) == 401);
  const std::string user = GENERATE("ann", "shop", "carl");
  for (const std::uint64_t delay_ms : {100U, 200U, 400U}) {
    const auto refused = node.log_in(book, user, "wrong", "a");
    REQUIRE(login_status(refused) == 401);
    CHECK(refused.error().reason == "wrong user or password");
    CHECK(refused.error().not_before_ns == time.steady_ns() + delay_ms * ms_in_ns);
    CHECK(login_status(node.log_in(book, user, "wrong", "a")) == 429);
    time.advance_ns(delay_ms * ms_in_ns);
  }
}

TEST_CASE_METHOD(login_desk, "console: a flood of logouts revives no session", "[console]") {
  const auto first = cookie_of("shop");
  node.end(id_of(first));
  time.advance_ns(s_in_ns);
  for (std::size_t i = 1; i <= sessions::remembered_max; ++i)
    node.end({first.expires_s + i, {}});
  CHECK_FALSE(node.resume(book, first.text(), "a"));
  CHECK(node.resume(book, cookie_of("shop").text(), "a"));
}

TEST_CASE("console: equal requests share one answer until it is old or outdated", "[console]") {
  answer_cache cache;
  std::string got;
  const http_reply reply = [&](const auto& answer, std::uint64_t) { got += answer->body.front(); };
  auto entry = cache.join("k", reply, 0);
  CHECK_FALSE(cache.join("k", reply, 1));
  cache.finish(*entry, {.body = "a"}, 10);
  CHECK_FALSE(cache.join("k", reply, 9));
  REQUIRE((entry = cache.join("k", reply, 10)));
  cache.clear();
  cache.finish(*entry, {.body = "b"}, 20);
  REQUIRE((entry = cache.join("k", reply, 11)));
  cache.finish(*entry, {.status = 503, .body = "c"}, 20);
  REQUIRE((entry = cache.join("k", reply, 12)));
  cache.finish(*entry, {.body = std::string(answer_cache::bytes_max, 'd')}, 20);
  CHECK(cache.join("k", reply, 13));
  CHECK(got == "aaabcd");
}

TEST_CASE("console: long integers and foreign text stay what they are", "[console]") {
  constexpr std::int64_t inexact = std::int64_t{1} << 53;
  CHECK(json_answer({{"a", {inexact - 1, inexact, -inexact}}}).body ==
        R"({"a":[9007199254740991,"9007199254740992","-9007199254740992"]})");
  CHECK(download_answer("a\"\r\n/b.jsonl", {}).headers.at(0).second ==
        R"(attachment; filename="a____b.jsonl")");
  CHECK_THAT(response_text({.body = {}, .headers = {{"A", "b\r\nC: d"}}}, true, true),
             Catch::EndsWith("A: b  C: d\r\n\r\n"));
}

} // namespace lance::actors::console
