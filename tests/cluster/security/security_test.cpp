#include "cluster/security/security.hpp"

#include <catch2/catch.hpp>

#include "cluster/entries/entry.hpp"
#include "tests/wire/random.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

token_row token(std::string name, int of = 1) {
  token_row row;
  row.name = std::move(name);
  row.hash.fill({});
  std::as_writable_bytes(std::span{row.hash})[0] = static_cast<std::byte>(of);
  row.created_s = 100;
  row.expires_s = 200;
  return row;
}

access_rule rule(std::string identity, std::uint8_t rights, std::vector<std::string> topics) {
  return {std::move(identity), rights, std::move(topics)};
}

void perform(security& table, const result<security_entry>& planned) {
  REQUIRE(planned);
  REQUIRE(table.apply(*planned));
}

security rebuilt(const security& from) {
  security table;
  for (const auto& bytes : from.snapshot()) {
    const auto entry = decode_security(bytes);
    REQUIRE(entry);
    REQUIRE(table.apply(*entry));
  }
  return table;
}

} // namespace

TEST_CASE("a token with keys, and quotas, are entries of their own kinds") {
  auto row = token("shop");
  CHECK(level_of(token_kept{row}) == 1);
  row.scram = runtime::scram_keys{.iterations = 4096};
  const auto with_keys = encode(token_kept{row});
  CHECK(with_keys[1] == std::byte{0x15});
  CHECK(decode_security(with_keys).value() == security_entry{token_kept{row}});
  CHECK(level_of(token_kept{row}) == 3);

  security table;
  CHECK(table.plan_quota("shop", {.ingest = 5}).error().code == errc::invalid_name);
  CHECK(table.plan_quota("token:shop", {}).error().code == errc::unknown_member);
  perform(table, table.plan_quota("token:shop", {.ingest = 5}));
  CHECK(table.quotas().at("token:shop") == identity_quota{.ingest = 5});
  CHECK(rebuilt(table) == table);
  perform(table, table.plan_quota("token:shop", {}));
  CHECK(table.quotas().empty());
}

TEST_CASE("a user has a password for each hash, and ends with the last one") {
  using runtime::scram_hash;
  const runtime::scram_password of_256{scram_hash::sha_256, 4096, "\xff", std::string(32, 'a'),
                                       std::string(32, 'b')};
  const runtime::scram_password of_512{scram_hash::sha_512, 8192, "salt", std::string(64, 'c'),
                                       std::string(64, 'd')};
  security table;
  const auto made = table.plan_password("u", of_256, 7);
  CHECK(level_of(made.value()) == 3);
  const auto bytes = encode(*made);
  CHECK(as_text(bytes).substr(1) == std::string{"\x17\7\0\0\0\0\0\0\0"
                                                "\0\0\0\0\0\0\0\0"
                                                "\1\0\0\x10\0\0\1\xff",
                                                25} +
                                        ' ' + of_256.stored + ' ' + of_256.server + 'u');
  perform(table, table.plan_password("u", of_512, 7));
  perform(table, table.plan_password("u", of_256, 9));
  CHECK(table.tokens().find("u")->passwords == std::vector{of_256, of_512});
  CHECK(rebuilt(table) == table);
  CHECK_FALSE(decode_security(encode(token_kept{{.name = "u", .passwords = {of_512, of_256}}})));
  perform(table, table.plan_remove_password("u", scram_hash::sha_256));
  CHECK(table.plan_remove_password("u", scram_hash::sha_256).error().code == errc::unknown_member);
  perform(table, table.plan_remove_password("u", scram_hash::sha_512));
  CHECK(table.tokens().rows().empty());

  perform(table, table.plan_token(token("shop")));
  CHECK(table.plan_password("shop", of_256, 7).error().code == errc::topic_exists);
  CHECK(table.plan_remove_password("shop", scram_hash::sha_256).error().code == errc::topic_exists);
}

TEST_CASE("a quota may name a client id, in one spelling") {
  security table;
  for (const auto* subject :
       {"client:web", "client:*", "token:a client:%2A%20%C3%A4", "* client:*"})
    perform(table, table.plan_quota(subject, {.fetch = 5}));
  CHECK(rebuilt(table) == table);
  CHECK(quota_subject::parse("token:a client:%2A%20%C3%A4").value().client_id == "* \xc3\xa4");
  for (const auto* subject : {"", "client:", "client:a b", "client:%", "client:%61", "client:%2a",
                              "client:a*", "token:a ", "token:a token:b", "anonymous client:a"})
    CHECK(table.plan_quota(subject, {.fetch = 5}).error().code == errc::invalid_name);
  const std::string longest(client_id_bytes_max, 'x');
  CHECK(quota_subject::parse(client_word(longest)));
  CHECK_FALSE(quota_subject::parse(client_word(longest + "and more")));
}

TEST_CASE("rights are withdrawn from some names of a rule") {
  security table;
  std::string why;
  const auto produce = static_cast<std::uint8_t>(right::produce);
  const auto consume = static_cast<std::uint8_t>(right::consume);
  const auto both = static_cast<std::uint8_t>(produce | consume);
  perform(table, table.plan_allow(rule("token:a", both, {"x", "y"}), why));
  CHECK(table.plan_withdraw(rule("token:a", produce, {"z"})).error().code == errc::unknown_member);
  perform(table, table.plan_withdraw(rule("token:a", produce, {"x"})));
  CHECK(table.rules().rules() ==
        std::vector{rule("token:a", both, {"y"}), rule("token:a", consume, {"x"})});
  perform(table, table.plan_withdraw(rule("token:a", both, {"x", "y"})));
  CHECK(table.rules().rules().empty());
  CHECK(table.closed()); // nothing is allowed now
}

TEST_CASE("tokens are made and revoked by entries") {
  security table;
  perform(table, table.plan_token(token("shop")));
  CHECK(table.tokens().rows() == std::vector{token("shop")});
  CHECK(table.plan_token(token("shop", 2)).error().code == errc::topic_exists);
  CHECK(table.plan_token(token("a b")).error().code == errc::invalid_name);
  perform(table, table.plan_remove_token("shop"));
  CHECK(table.tokens().rows().empty());
  CHECK(table.plan_remove_token("shop").error().code == errc::unknown_member);
  CHECK(table.apply(token_removed{"shop"}).error().code == errc::unknown_member);
}

TEST_CASE("when the last rule goes nothing is allowed any more") {
  security table;
  std::string why;
  CHECK_FALSE(table.closed()); // there never was one: everything is
  perform(table, table.plan_allow(rule("token:a", all_rights, {"*"}), why));
  perform(table, table.plan_allow(rule("token:b", 1, {"x"}), why));
  CHECK(std::holds_alternative<access_kept>(*table.plan_deny("token:b")));
  perform(table, table.plan_deny("token:b"));
  const auto last = table.plan_deny("token:a");
  REQUIRE(last);
  CHECK(*decode_security(encode(*last)) == security_entry{access_closed{"token:a"}});
  perform(table, last);
  CHECK(table.rules().rules().empty());
  CHECK(table.closed());
  CHECK(rebuilt(table).closed());
  CHECK(rebuilt(table) == table);
  // What older programs wrote keeps its meaning.
  security older;
  REQUIRE(older.apply(access_kept{"token:a", {rule("token:a", 1, {"x"})}}));
  REQUIRE(older.apply(access_kept{"token:a", {}}));
  CHECK_FALSE(older.closed());
}

TEST_CASE("rules of an identity are one entry") {
  security table;
  std::string why;
  perform(table, table.plan_allow(rule("token:shop", 1, {"orders"}), why));
  perform(table, table.plan_allow(rule("token:shop", 2, {"orders-*"}), why));
  perform(table, table.plan_allow(rule("*", 2, {"public-*"}), why));
  const std::vector<std::string> shop{"token:shop"};
  CHECK(table.rules().allow(shop, right::produce, "orders"));
  CHECK(table.rules().allow(shop, right::consume, "orders-1"));
  CHECK_FALSE(table.rules().allow(shop, right::produce, "orders-1"));
  CHECK(table.rules().allow(shop, right::consume, "public-x"));
  perform(table, table.plan_deny("token:shop"));
  CHECK_FALSE(table.rules().allow(shop, right::produce, "orders"));
  CHECK(table.plan_deny("token:shop").error().code == errc::unknown_member);
  CHECK(table.apply(access_kept{"token:shop", {}}).error().code == errc::unknown_member);
  CHECK(table.plan_allow(rule("somebody", 1, {"x"}), why).error().code == errc::bad_format);
  CHECK_FALSE(why.empty());
}

TEST_CASE("an identity's rules must fit into an entry") {
  security table;
  std::string why;
  result<security_entry> planned;
  for (int i = 0; i < 100; ++i) {
    planned =
        table.plan_allow(rule("token:shop", 1, {std::string(200, 'a') + std::to_string(i)}), why);
    if (!planned)
      break;
    REQUIRE(table.apply(*planned));
  }
  CHECK(planned.error().code == errc::throttled);
  CHECK(table.rules().rules().size() > 10);
}

TEST_CASE("entries of tokens and rules are the bytes that the README says") {
  const auto made = encode(token_kept{token("ab")});
  REQUIRE(made.size() == 2 + 8 + 8 + 32 + 2);
  CHECK(made[1] == std::byte{0x10});
  CHECK(made[2] == std::byte{100});
  CHECK(made[10] == std::byte{200});
  CHECK(made[18] == std::byte{1});
  CHECK(as_text(byte_view{made}.last(2)) == "ab");
  CHECK(as_text(byte_view{encode(token_removed{"ab"})}) == "\x01\x11"
                                                           "ab");
  const auto rules = encode(access_kept{"*", {rule("*", 2, {"x"})}});
  CHECK(rules[1] == std::byte{0x12});
  CHECK(rules[2] == std::byte{1});
  CHECK(as_text(byte_view{rules}.subspan(4)) == "*# lance access 1\n* consume x\n");
}

TEST_CASE("bytes that are no token and no rule are refused, also those of a build to come") {
  security table;
  std::string why;
  perform(table, table.plan_token(token("shop")));
  perform(table, table.plan_allow(rule("token:shop", 15, {"a", "b*"}), why));
  auto all = table.snapshot();
  all.push_back(encode(token_removed{"shop"}));
  for (const auto& bytes : all) {
    auto newer = bytes;
    newer[0] = std::byte{2};
    REQUIRE(decode_security(newer).error().code == errc::unsupported);
    newer = bytes;
    newer[1] = std::byte{0x1f};
    REQUIRE(decode_security(newer).error().code == errc::bad_format);
    newer[1] = std::byte{8};
    REQUIRE_FALSE(decode_security(newer));
    newer = bytes;
    newer.push_back(std::byte{'\n'}); // A blank may be a part of a user's name.
    REQUIRE_FALSE(decode_security(newer));
    if (bytes[1] != std::byte{0x11}) // the name is what is there
      REQUIRE_FALSE(decode_security(byte_view{bytes}.first(4)));
  }
  auto other = encode(access_kept{"token:shop", {rule("token:shop", 1, {"a"})}});
  other[4 + 6] = std::byte{'S'}; // of whom the rules are not
  CHECK_FALSE(decode_security(other));
  const auto nobody = encode(access_kept{"", {}});
  CHECK_FALSE(decode_security(nobody));
}

TEST_CASE("random commands: entries, snapshots and latter halves give one table of rights") {
  wire::test::random_source random{"security"};
  for (int round = 0; round < 30; ++round) {
    security table;
    std::vector<std::vector<std::byte>> history;
    const auto note = [&](const result<security_entry>& planned) {
      if (!planned)
        return;
      const auto bytes = encode(*planned);
      const auto again = decode_security(bytes);
      REQUIRE(again);
      REQUIRE(encode(*again) == bytes);
      REQUIRE(table.apply(*again));
      history.push_back(bytes);
    };
    std::string why;
    for (int step = 0; step < 80; ++step) {
      const auto name = "t" + std::to_string(random.up_to(5));
      switch (random.up_to(6)) {
      case 0:
        note(table.plan_token(token(name, static_cast<int>(random.up_to(199)))));
        break;
      case 4: {
        auto row = token(name);
        row.scram = runtime::scram_keys{.iterations = 4096};
        note(table.plan_token(row));
        break;
      }
      case 5:
        note(table.plan_withdraw(rule("token:" + name, static_cast<std::uint8_t>(random.up_to(63)),
                                      {"x" + std::to_string(random.up_to(3))})));
        break;
      case 6:
        note(table.plan_quota("token:" + name,
                              {random.up_to(1) == 0 ? std::nullopt : std::optional{random.up_to(9)},
                               random.up_to(1) == 0 ? std::nullopt : std::optional{5UL}}));
        break;
      case 1:
        note(table.plan_remove_token(name));
        break;
      case 2:
        note(table.plan_allow(rule("token:" + name, static_cast<std::uint8_t>(1 + random.up_to(14)),
                                   {"x" + std::to_string(random.up_to(3))}),
                              why));
        break;
      default:
        note(table.plan_deny("token:" + name));
      }
    }
    security replayed;
    for (const auto& bytes : history)
      REQUIRE(replayed.apply(*decode_security(bytes)));
    CHECK(replayed == table);
    CHECK(rebuilt(table) == table);
    security latter;
    for (auto at = random.up_to(history.size()); at < history.size(); ++at)
      (void)latter.apply(*decode_security(history[at]));
    for (const auto& bytes : table.snapshot())
      REQUIRE(latter.apply(*decode_security(bytes)));
    CHECK(latter == table);
  }
}
