#include "client/kafka/credentials.hpp"

#include <catch2/catch.hpp>

namespace lance::client::kafka {

TEST_CASE("kafka credentials: a certificate implies TLS, and paths begin at the directory") {
  const auto read = parse_credentials("mechanism = \"SCRAM-SHA-512\"\nuser = \"ann\"\n"
                                      "password = 'p#\"w'\nca = \"/ca.pem\"\ncert = \"c.pem\"\n"
                                      "key = \"k.pem\"\n",
                                      "/etc/mirror");
  REQUIRE(read);
  CHECK(read->mechanism == sasl_mechanism::scram_sha_512);
  CHECK(read->user == "ann");
  CHECK(read->password == "p#\"w");
  REQUIRE(read->tls);
  CHECK(read->tls->ca == "/ca.pem");
  CHECK(read->tls->cert == "/etc/mirror/c.pem");
  CHECK(read->tls->key == "/etc/mirror/k.pem");
}

TEST_CASE("kafka credentials: TLS is off unless the file asks for it") {
  CHECK_FALSE(parse_credentials("", "/d").value().tls);
  CHECK_FALSE(parse_credentials("tls = false", "/d").value().tls);
  CHECK(parse_credentials("tls = true", "/d").value().tls);
}

TEST_CASE("kafka credentials: an error names the flaw and never a value") {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"user = \"ann\"\npassword = hunter2", "line 2: this is not TOML"},
      {"hunter2 = 1", "line 1: the keys are"},
      {"mechanism = \"hunter2\"", "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"},
      {"tls = \"hunter2\"", "true or false"},
      {"password = [\"hunter2\"]", "the key password needs a text"},
      {"password = \"hunter2\"", "need the key mechanism"},
      {"mechanism = \"PLAIN\"\npassword = \"hunter2\"", "needs the keys user and password"},
      {"key = \"hunter2\"", "need each other"},
      {"brokers = \"hunter2:0\"", "the key brokers is a list"},
      {"brokers = \"a,[hunter2\"", "the key brokers is a list"},
      {"brokers = \"!hunter2\"", "the key brokers is a list"},
      {"brokers = \",\"", "the key brokers is a list"},
      {"tls = false\nca = \"hunter2\"", "tls = false excludes"},
      {"\n" + std::string(5000, '.'), "line 2: keys and values are nested"}};
  for (const auto& each : cases) {
    const auto read = parse_credentials(each.first, "/d");
    REQUIRE_FALSE(read);
    CHECK(read.error().code == errc::bad_config);
    CHECK_THAT(read.error().sentence, Catch::Contains(each.second) && !Catch::Contains("hunter2"));
  }
}

TEST_CASE("kafka credentials: only the listed brokers are dialled") {
  const auto login =
      parse_credentials("brokers = 'Kafka-*.example.com:9092, 10.1.*.*,[::1]:7'", "/d");
  REQUIRE(login);
  const auto dial =
      dialer_for(*login, [](const endpoint&, deadline) -> outcome<std::unique_ptr<transport>> {
        return refuse(errc::closed, "the test's dialer connects to nothing");
      });
  const auto is_dialled = [&](const char* host, std::uint16_t port) {
    return dial({host, port}, deadline::never()).error().code == errc::closed;
  };
  CHECK(is_dialled("kafka-1.EXAMPLE.com", 9092));
  CHECK(is_dialled("10.1.2.3", 1));
  CHECK(is_dialled("::1", 7));
  CHECK_FALSE(is_dialled("kafka-1.example.com", 9093));
  CHECK_FALSE(is_dialled("kafka-1.other.example.com", 9092));
  CHECK_FALSE(is_dialled("10.1.example.com", 1));
  CHECK_FALSE(is_dialled("10.2.2.3", 1));
}

TEST_CASE("kafka credentials: a name is no path, and needs a directory") {
  CHECK_THAT(read_credentials("/d", "../old").error().sentence, Catch::Contains("1 to 64"));
  CHECK_THAT(read_credentials("", "old").error().sentence,
             Catch::Contains("mirror.credentials_dir"));
}

} // namespace lance::client::kafka
