#include "config/listener_tables.hpp"

#include <catch2/catch.hpp>

#include "config/judge.hpp"
#include "config/print.hpp"

namespace lance::config {

namespace {

std::string listener_with(const std::string& lines) {
  return "[listener.a]\nbind = '127.0.0.1:9092'\n" + lines + '\n';
}

void rejects_listener(const std::string& text, const std::string& words) {
  const auto errors = load_text(text, "l.toml").errors;
  CAPTURE(text, errors);
  REQUIRE(errors.size() == 1);
  CHECK_THAT(errors[0], Catch::Contains(words));
}

} // namespace

TEST_CASE("listeners: network.bind and kafka.bind take their protocol from [tls] and [auth]") {
  config values;
  CHECK(listeners_of(values).at(0).protocol == security_protocol::plaintext);
  values.tls.cert = values.tls.key = "node.pem";
  values.auth.enabled = true;
  values.kafka.bind = "127.0.0.1:9092";
  values.kafka.alone = "localhost:19092";
  const auto all = listeners_of(values);
  REQUIRE(all.size() == 2);
  CHECK(name_of(all[0].protocol) == "SASL_SSL");
  CHECK(all[1].name == all[0].name);
  CHECK(all[1].bind_key() == "kafka.bind");
  CHECK(all[1].alone);
  CHECK(all[1].advertised == "localhost:19092");
}

TEST_CASE("listeners: tables keep their order, and replace only the default of network.bind") {
  const auto text = "[listener.z]\nbind = '127.0.0.1:9093'\n" + listener_with("");
  const auto all = listeners_of(load_text(text, "l.toml").values);
  REQUIRE(all.size() == 2);
  CHECK(all[0].bind_key() == "listener.Z.bind");
  CHECK(listeners_of(load_text(text + "[network]\nbind = '127.0.0.1:1992'", "l.toml").values)
            .size() == 3);
}

TEST_CASE("listeners: variables override tables and add listeners, but those of services do not") {
  load_request request;
  request.environment = {{"LANCE_LISTENER_TEST_ENV_BIND", "127.0.0.1:9093"},
                         {"LANCE_LISTENER_A_PROTOCOL", "sasl_plaintext"},
                         {"LANCE_LISTENER_A_MECHANISMS", "PLAIN, SCRAM-SHA-256\r"},
                         {"LANCE_LISTENER_TEST_ENV_PROTOCOL", "PLAINTEXT"},
                         {"LANCE_AUTH_ENABLED", "true"},
                         {"LANCE_LISTENER_PORT", "tcp://192.0.2.7:9092"},
                         {"LANCE_LISTENER_B_SERVICE_PORT_BIND", "9092"}};
  const auto read = load_text(listener_with("protocol = 'PLAINTEXT'"), "l.toml", request);
  CHECK(read.errors == std::vector<std::string>{});
  REQUIRE(read.values.listeners.size() == 2);
  CHECK(read.values.listeners[0].mechanisms == std::vector<std::string>{"PLAIN", "SCRAM-SHA-256"});
  CHECK(read.values.listeners[1].name == "TEST_ENV");
  request.environment = {{"LANCE_LISTENER_A_PROTOCL", "SSL"}};
  CHECK_FALSE(load_text(listener_with(""), "l.toml", request).ok());
}

TEST_CASE("listeners: a store is inherited together with its password") {
  const auto read =
      load_text(listener_with("protocol = 'SSL'\ncert = 'own.p12'\nclient_auth = 'none'") +
                    "[listener.SSL]\nbind = '0.0.0.0:9093'\n[tls]\ncert = 'n.crt'\nkey = 'n.key'\n"
                    "key_password_file = 'word'\nca = 'ca.crt'\nrequire_client_cert = true",
                "l.toml");
  REQUIRE(read.ok());
  const auto all = listeners_of(read.values);
  CHECK(all[0].key == "own.p12");
  CHECK(all[0].secrets.key_password_file.empty());
  CHECK(all[0].ca.empty());
  CHECK(all[1].secrets.key_password_file == "word");
  CHECK(all[1].certificates == client_auth::required);
  CHECK(exposed_ports(read.values).empty());
}

TEST_CASE("listeners: a port is exposed by its own protocol, whatever the node has elsewhere") {
  const auto ports = exposed_ports(
      load_text("[listener.PLAINTEXT]\nbind = '0.0.0.0:9092'\n[auth]\nenabled = true", "l.toml")
          .values);
  REQUIRE(ports.size() == 1);
  CHECK(ports[0].key == "listener.PLAINTEXT.bind");
  CHECK_FALSE(ports[0].asks);
}

TEST_CASE("listeners: each fault is reported once, with its key") {
  rejects_listener("[listener.a]", "l.toml:1: listener.A.bind is missing");
  rejects_listener("[listener]\nbind = 'a:1'", "write [listener.NAME]");
  rejects_listener("[[listener]]", "write [listener.NAME]");
  rejects_listener("[listener.'a b']\nbind = 'a:1'", "needs a name");
  rejects_listener("[network]\nbind = ''", "network.bind takes an address");
  for (const auto& [lines, words] : std::vector<std::pair<std::string, std::string>>{
           {"advertized = 'a:1'", "l.toml:3: listener.A.advertized is not a key; did you mean"},
           {"advertised = '0.0.0.0:1'", "clients can connect to"},
           {"advertised = '" + std::string(254, 'a') + ":1'", "at most 255"},
           {"alone = 1979-05-27", "takes true or false"},
           {"protocol = 'TLS'", "takes one of"},
           {"protocol = 'SSL'", "needs a certificate"},
           {"protocol = 'SSL'\ncert = 'a'\nclient_auth = 'required'", "set listener.A.ca"},
           {"protocol = 'SASL_PLAINTEXT'", "set auth.enabled"},
           {"mechanisms = ['GSSAPI']", "takes a list of \"PLAIN\""},
           {"mechanisms = ['PLAIN']", "has no effect"},
           {"cert = 'a'", "has no effect"},
           {"[auth]\nenabled = true", "protocol is missing"},
           {"[listener.A]", "two tables"},
           {"[listener.b]\nbind = '0.0.0.0:9092'", "same port as listener.A.bind"},
           {"[network]\nadvertised = 'a:1'", "listener.A.advertised"},
           {"[replication]\npeers = ['a:9092', 'b:9092']", "port of network.peer_bind"},
           {"[auth]\nauthorizer = 'kafka'", "needs auth.enabled"},
           {"[auth]\nsuper_users = 'User:a'", "without auth.authorizer"}})
    rejects_listener(listener_with(lines), words);
  std::string many;
  for (int number = 0; number < 20; ++number)
    many += "[listener.L" + std::to_string(number) + "]\nbind = '127.0.0.1:0'\n";
  rejects_listener(many, "at most 16");
}

TEST_CASE("listeners: the printed configuration loads as the same listeners, and has no secret") {
  auto read = load_text(listener_with("protocol = 'SASL_SSL'\ncert = 'a.p12'\nalone = true\n"
                                      "mechanisms = ['PLAIN']\n[auth]\nenabled = true"),
                        "l.toml");
  auto again = load_text(print_config(read), "printed");
  REQUIRE(again.ok());
  CHECK(again.values.network.bind.empty());
  again.listener_origins = read.listener_origins;
  CHECK(listeners_toml(again) == listeners_toml(read));

  read.values.listeners[0].users = {{"shop", "hunter2"}};
  read.values.tls.secrets.key_password = read.values.listeners[0].secrets.key_pem = "hunter2";
  CHECK_THAT(print_config(read), !Catch::Contains("hunter2") && Catch::Contains("set jaas_file"));
}

} // namespace lance::config
