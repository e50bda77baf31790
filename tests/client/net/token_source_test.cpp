#include "client/net/token_source.hpp"

#include <filesystem>
#include <fstream>

#include <catch2/catch.hpp>
#include <unistd.h>

#include "client/net/connector.hpp"
#include "client/records/text.hpp"
#include "tests/client/fake_server.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::testing;
using namespace std::chrono_literals;

namespace {

std::string jwt_with_claims(std::string_view claims) {
  std::string text;
  append_base64(text, as_bytes(claims));
  std::erase(text, '=');
  return "e30." + text + ".c2ln";
}

void accept_each_token(peer& from, int /*number*/) {
  while (from.read())
    from.send(wire::control_header(wire::command::authenticate_response),
              wire::encode(wire::authenticate_reply{true, "Authenticated"}));
}

} // namespace

TEST_CASE("token source: the next login is due after half of a JWT's remaining time") {
  const auto token = jwt_with_claims(R"({"exp":10000})");
  CHECK(time_until_next_login(token, 9'940s) == 30s);
  CHECK(time_until_next_login(token, 9'999s) == 1s);
  CHECK(time_until_next_login(token, 0s) == 30min);
  CHECK(time_until_next_login(token, 10'001s) == 10s);
  CHECK(time_until_next_login(jwt_with_claims(R"({"exp":1e300})"), 0s) == 30min);
}

TEST_CASE("token source: a token without a readable expiry needs no second login") {
  for (const auto* claims : {"{}", R"({"exp":"soon"})", "[1]", "{", ""})
    CHECK_FALSE(time_until_next_login(jwt_with_claims(claims), 0s).has_value());
  for (const auto* token : {"stored-token", "a.!.c", "..", "a.b.c.d"})
    CHECK_FALSE(time_until_next_login(token, 0s).has_value());
}

TEST_CASE("token source: a file is read again, and its last token bridges a replacement") {
  const auto path =
      std::filesystem::temp_directory_path() / ("lance-token-" + std::to_string(::getpid()));
  const auto source = token_from_file(path);
  CHECK_FALSE(source().has_value());
  for (const auto& [content, token] : {std::pair{"# a comment\nfirst\n", "first"},
                                       std::pair{"", "first"}, std::pair{"second", "second"}}) {
    std::ofstream{path} << content;
    CHECK(source().value_or("") == token);
  }
  std::filesystem::remove(path);
  CHECK(source().value_or("") == "second");
}

TEST_CASE("token source: a connection is replaced when its login is due") {
  const fake_server server{accept_each_token};
  auto token = jwt_with_claims(R"({"exp":1e12})");
  connection_options options;
  options.servers = {server.where()};
  options.token_source = [&token] { return token; };
  connector servers{options};
  {
    const auto line = servers.connect(soon());
    REQUIRE(line.has_value());
    CHECK((*line)->next_login().left() <= 30min);
    CHECK_FALSE(servers.wants_look());
    CHECK_FALSE((*line)->stale());
    (*line)->set_next_login(deadline::at_ns(0));
    CHECK((*line)->stale());
  }
  token = "stored-token";
  const auto line = servers.connect(soon());
  REQUIRE(line.has_value());
  CHECK((*line)->next_login().left() > 24h);
}
