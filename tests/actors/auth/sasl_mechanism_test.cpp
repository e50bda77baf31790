#include "actors/auth/sasl_mechanism.hpp"

#include <catch2/catch.hpp>

#include "actors/auth/scram_mechanism.hpp"

namespace lance::actors {

namespace {

/// The only user is `Doe, Ann`, which has a password for SHA-512 alone.
struct sasl_bench {
  sasl_bench() { set_password("right"); }
  void set_password(std::string_view text) {
    book.enabled = true;
    book.tokens = {};
    const auto keys = runtime::make_scram_keys(as_bytes(text)).value();
    REQUIRE(book.tokens.add(
        {.name = "Doe, Ann", .passwords = {password_of(keys, runtime::scram_hash::sha_512)}}));
  }
  sasl_step send(sasl_mechanism& to, std::string_view message) {
    return to.step(as_bytes(message), {book, throttle, passwords, address, now_ns, 0});
  }
  sasl_step plain(const std::string& user, const std::string& password) {
    return send(*make_sasl_mechanism("PLAIN", sasl_mechanism_names(true)).value(),
                '\0' + user + '\0' + password);
  }
  access_book book;
  login_throttle throttle;
  password_check passwords;
  std::string address = "10.0.0.1";
  std::uint64_t now_ns = s_in_ns;
};

} // namespace

TEST_CASE("PLAIN: takes a chosen password over TLS, until it is changed") {
  CHECK_FALSE(make_sasl_mechanism("PLAIN", sasl_mechanism_names(false)));
  sasl_bench bench;
  CHECK(bench.plain("Doe, Ann", "right").login.user == "Doe, Ann");
  CHECK(bench.plain("Doe, Ann", "right").outcome == sasl_outcome::accepted); // No turn is needed.
  bench.set_password("new");
  bench.now_ns += s_in_ns;
  CHECK(bench.plain("Doe, Ann", "right").outcome == sasl_outcome::refused);
}

TEST_CASE("PLAIN: a wrong password delays its address, and the lane's next derivation") {
  sasl_bench bench;
  const auto wrong = bench.plain("Doe, Ann", "wrong");
  CHECK(wrong.outcome == sasl_outcome::refused);
  CHECK(wrong.text == bench.plain("nobody", "wrong").text);
  const auto same_address = bench.plain("Doe, Ann", "right");
  CHECK(same_address.outcome == sasl_outcome::wait);
  CHECK(same_address.until_ns == bench.now_ns + failed_login_delay_ns);
  bench.address = "10.0.0.2";
  const auto other_address = bench.plain("Doe, Ann", "right");
  REQUIRE(other_address.outcome == sasl_outcome::wait);
  CHECK(other_address.until_ns < same_address.until_ns);
  bench.now_ns = other_address.until_ns;
  CHECK(bench.plain("Doe, Ann", "right").outcome == sasl_outcome::accepted);
}

TEST_CASE("PLAIN: an unknown user tries again while the cluster's users are not known") {
  sasl_bench bench;
  bench.book.complete = false;
  CHECK(bench.plain("bob", "x").outcome == sasl_outcome::retry);
}

TEST_CASE("SCRAM: the server chooses the user's hash for LWP, and both sides prove the password") {
  const std::string password = GENERATE("right", "wrong");
  sasl_bench bench;
  scram_mechanism server{std::nullopt, "server"};
  runtime::scram_client client{"Doe, Ann", "client"};
  const auto challenge = bench.send(server, client.first_message()).text;
  REQUIRE(challenge.starts_with("SCRAM-SHA-512 r=clientserver,"));
  const auto proof =
      client.answer(runtime::scram_hash::sha_512, challenge.substr(14), as_bytes(password));
  const auto last = bench.send(server, proof.value());
  CHECK((last.outcome == sasl_outcome::accepted) == (password == "right"));
  CHECK(client.trusts(last.text) == (password == "right"));
}

TEST_CASE("SCRAM: a client with the wrong mechanism learns the right one") {
  sasl_bench bench;
  const auto step =
      bench.send(*make_sasl_mechanism("SCRAM-SHA-256", sasl_mechanism_names(false)).value(),
                 "n,,n=Doe=2C Ann,r=a");
  CHECK(step.outcome == sasl_outcome::refused);
  CHECK_THAT(step.text, Catch::EndsWith("use SCRAM-SHA-512"));
}

TEST_CASE("SCRAM: the client answers no challenge that would make its password cheap to guess") {
  runtime::scram_client client{"ann", "client"};
  for (const auto* challenge : {"", "r=other,s=c2FsdA==,i=4096", "r=client1,s=c2FsdA==,i=1",
                                "r=client1,s=c2FsdA==,i=999999999", "r=client1,s=,i=4096"})
    CHECK_FALSE(client.answer(runtime::scram_hash::sha_256, challenge, as_bytes("x")));
  CHECK_FALSE(client.trusts(""));
}

} // namespace lance::actors
