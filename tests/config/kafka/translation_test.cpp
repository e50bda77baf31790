// Kafka's configuration, from a file or from the variables of an image, to a validated node.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <catch2/catch.hpp>

#include "config/kafka/jaas.hpp"
#include "config/load.hpp"
#include "config/print.hpp"
#include "tests/runtime/seed.hpp"

namespace lance::config::translation_test {

namespace {

using variables = std::vector<std::string>;

struct folder {
  std::string path = std::filesystem::temp_directory_path() / "lance-kafka-XXXXXX";

  folder() { REQUIRE(::mkdtemp(path.data()) != nullptr); }
  folder(const folder&) = delete;
  folder& operator=(const folder&) = delete;
  ~folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
  [[nodiscard]] std::string save(const std::string& text, const char* name = "/file") const {
    std::ofstream{path + name, std::ios::binary} << text;
    return path + name;
  }
};

variables with(variables all, const variables& more) {
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

loaded translated(const variables& all, const std::string& file = {}) {
  load_request request{{}, {}, {}, "box", file, true};
  for (const auto& each : all)
    request.environment.emplace_back(each.substr(0, each.find('=')),
                                     each.substr(each.find('=') + 1));
  return load(request);
}

std::string text_of(const std::vector<std::string>& lines) {
  std::string text;
  for (const auto& each : lines)
    text += each + '\n';
  return text;
}

config valid(const variables& all, const std::string& file = {}) {
  const auto result = translated(all, file);
  REQUIRE(text_of(result.errors) == std::string{});
  return result.values;
}

std::string ports(const variables& all, const std::string& file = {}) {
  std::string text;
  for (const auto& each : listeners_of(valid(all, file)))
    text += each.name + ' ' + each.bind + ' ' + each.advertised + ';';
  return text;
}

std::string plain_module(const std::string& options) {
  return "org.apache.kafka.common.security.plain.PlainLoginModule required " + options;
}

variables secured() {
  return {"KAFKA_LISTENERS=SASL_SSL://:9092,SSL://:9093",
          "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN",
          "KAFKA_LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG=" +
              plain_module("\\\n user_ann=\"sesame\"\n;"),
          "KAFKA_SSL_KEYSTORE_LOCATION=/k.p12",
          "KAFKA_SSL_KEYSTORE_PASSWORD=sesame",
          "KAFKA_SSL_TRUSTSTORE_FILENAME=t.p12",
          "KAFKA_SSL_TRUSTSTORE_CREDENTIALS=t",
          "KAFKA_SSL_CLIENT_AUTH=required"};
}

variables combined(const std::string& map) {
  return {"KAFKA_NODE_ID=2",
          "KAFKA_PROCESS_ROLES=broker,controller",
          "CLUSTER_ID=abc",
          "KAFKA_LISTENERS=IN://:9092,C://:9093",
          "KAFKA_CONTROLLER_LISTENER_NAMES=C",
          "KAFKA_INTER_BROKER_LISTENER_NAME=IN",
          "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256",
          "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093,3@c:9093",
          "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=" + map};
}

} // namespace

TEST_CASE("Kafka's configuration: each image's way to name listeners") {
  CHECK(ports({"KAFKA_PORT=tcp://10.0.0.1:9092", "KAFKA_SECURITY_SERVICE_PORT=1"}) ==
        "PLAINTEXT 0.0.0.0:9092 localhost:9092;");
  CHECK(ports({"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k:29092, tc-0://[::1]:9090",
               "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=TC-0 : PLAINTEXT"}) ==
        "PLAINTEXT 0.0.0.0:29092 k:29092;TC-0 0.0.0.0:9090 [::1]:9090;");
  CHECK(ports({"KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://k:29092"}) ==
        "PLAINTEXT 0.0.0.0:9092 k:29092;");
  CHECK(ports({"KAFKA_CFG_LISTENERS=PLAINTEXT://:1,CONTROLLER://:2", "KAFKA_LISTENERS=SSL://:3"}) ==
        "PLAINTEXT 0.0.0.0:1 box:1;");
  CHECK(ports({"KAFKA_ADVERTISED_HOST_NAME=k", "KAFKA_PORT=7", "KAFKA_BROKER_ID=-1"}) ==
        "PLAINTEXT 0.0.0.0:7 k:7;");
}

TEST_CASE("Kafka's configuration: variables override the file, and LANCE's override both") {
  const folder files;
  const auto file = files.save("num.partitions=2\nnode.id=70000\nlog.dirs=/a,/b");
  const auto values =
      valid({"KAFKA_NUM_PARTITIONS=3", "LANCE_NODE_ID=4", "LANCE_NODE_DATA_DIR=/c"}, file);
  CHECK(values.kafka.num_partitions == 3);
  CHECK(values.node.id == 4);
  CHECK(ports({"LANCE_NETWORK_BIND=127.0.0.1:5"}) == "CLIENTS 127.0.0.1:5 ;");
  CHECK(ports({"LANCE_LISTENER_PLAINTEXT_ADVERTISED=k:1"}) == "PLAINTEXT 0.0.0.0:9092 k:1;");
  CHECK_THAT(text_of(load({{}, {{"KAFKA_LISTENERS", "x"}}, {}}).notices),
             Catch::Contains("--kafka-env"));
  CHECK(load({{}, {{"KAFKA_BROKERS", "x"}}, {}}).notices.empty());
}

TEST_CASE("Kafka's configuration: a version of TLS without a cipher suite is off") {
  const auto tls_of = [](const variables& more) {
    const auto tls = valid(with(secured(), more)).tls;
    return (tls.min_version == tls_version::tls_1_3 ? "1.3;" : "1.2;") + tls.ciphers + ';' +
           tls.ciphersuites;
  };
  const std::string suites = "KAFKA_SSL_CIPHER_SUITES=";
  const std::string of_1_2 = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384";
  const std::string of_1_3 = "TLS_AES_256_GCM_SHA384";
  CHECK(tls_of({}) == "1.2;;");
  CHECK(tls_of({"KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1.2,TLSv1.1"}) == "1.2;;none");
  CHECK(tls_of({"KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1.2", "LANCE_TLS_MIN_VERSION=1.3"}) == "1.3;;");
  CHECK(tls_of({suites + of_1_2}) == "1.2;ECDHE-RSA-AES256-GCM-SHA384;none");
  CHECK(tls_of({suites + of_1_3}) == "1.3;;" + of_1_3);
  CHECK(tls_of({suites + of_1_3 + ", " + of_1_2}) == "1.2;ECDHE-RSA-AES256-GCM-SHA384;" + of_1_3);
  CHECK(tls_of({suites + "A", "LANCE_TLS_CIPHERS=B", "LANCE_TLS_CIPHERSUITES=C"}) == "1.2;B;C");
  CHECK(tls_of({suites + "TLS_EMPTY_RENEGOTIATION_INFO_SCSV," + of_1_3}) == "1.3;;" + of_1_3);
}

TEST_CASE("Kafka's configuration: cipher suites that lnc and the peers do not offer") {
  const std::string cbc = "KAFKA_SSL_CIPHER_SUITES=TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384";
  const auto alone = translated(with(secured(), {cbc}));
  CHECK(alone.ok());
  CHECK_THAT(text_of(alone.notices), Catch::Contains("lnc cannot use TLS"));
  const auto cluster =
      with(combined("C:SSL,IN:PLAINTEXT"),
           {"KAFKA_SSL_KEYSTORE_LOCATION=/k.p12", "KAFKA_SSL_TRUSTSTORE_LOCATION=/t.p12"});
  CHECK_THAT(text_of(translated(with(cluster, {cbc})).errors), Catch::Contains("each other"));
  for (const auto* more : {",TLS_AES_256_GCM_SHA384", ",TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"})
    CHECK(text_of(translated(with(cluster, {cbc + more})).errors) == std::string{});
}

TEST_CASE("Kafka's configuration: files as people save them") {
  const folder files;
  const std::string text = "listeners = PLAINTEXT://k:1,\\\r\n  CONTROLLER://:2 \r\n";
  std::string utf16 = "\xff\xfe";
  for (const char each : text)
    utf16 += {each, '\0'};
  for (const auto& saved : {text, "\xef\xbb\xbf" + text, utf16})
    CHECK(ports({}, files.save(saved)) == "PLAINTEXT k:1 k:1;");
  for (const auto* saved :
       {"listeners=PLAINTEXT://k:1,\\ \n SSL://:2", "log.retention.hours=1 # short",
        "controller.quorum.voters=1@a:1,\\ \n 2@b:1", "super.users=User:a;\\ \n User:b",
        "log.dirs\xc2\xa0=/a", "KAFKA_NODE_ID=1", "log.dirs=/a\\\nssl.key.password=b"})
    CHECK_THAT(text_of(translated({}, files.save(saved)).errors), Catch::Contains("/file:"));
}

TEST_CASE("Kafka's configuration: defaults of topics and groups") {
  const auto values =
      valid({"KAFKA_LOG_RETENTION_HOURS=1", "KAFKA_LOG_RETENTION_MINUTES=2",
             "KAFKA_LOG_RETENTION_BYTES=9", "KAFKA_LOG_CLEANUP_POLICY=compact,delete",
             "KAFKA_DELETE_TOPIC_ENABLE=\"false\"", "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0",
             "KAFKA_OFFSETS_RETENTION_MINUTES=1"});
  CHECK(values.kafka.retention_s == 120);
  CHECK(values.kafka.topic_settings == "retention.bytes=9; cleanup.policy=compact,delete");
  CHECK(values.kafka.inherit_defaults);
  CHECK(!values.kafka.delete_topics);
  CHECK(values.groups.initial_rebalance_delay_ms == 0);
  CHECK(values.groups.retention_s == 60);
  CHECK(valid({"KAFKA_LOG_RETENTION_MS=1"}).kafka.retention_s == 1);
  for (const auto* zero : {"KAFKA_LOG_RETENTION_MS=0", "KAFKA_LOG_RETENTION_HOURS=0",
                           "KAFKA_OFFSETS_RETENTION_MINUTES=0"})
    CHECK_THAT(text_of(translated({zero}).errors), Catch::Contains("at least 1"));
  CHECK(valid({"KAFKA_LOG_RETENTION_HOURS=-1"}).kafka.retention_s == 0);
  CHECK(valid({"KAFKA_LOG_RETENTION_HOURS=9223372036854775807"}).kafka.retention_s == 0);
}

TEST_CASE("Kafka's configuration: stores, users and the authorizer") {
  const auto values = valid(secured());
  CHECK(values.auth.authorizer == authorizer_kind::none);
  CHECK(values.listeners.at(0).users.at(0).password == "sesame");
  CHECK(values.listeners.at(0).certificates == client_auth::none);
  CHECK(values.listeners.at(1).certificates == client_auth::required);
  CHECK(values.listeners.at(1).secrets.ca_password_file == "/etc/kafka/secrets/t");
  for (const auto& each : valid(with(secured(), {"KAFKA_SSL_CLIENT_AUTH=none", "LANCE_TLS_CA=/ca",
                                                 "LANCE_TLS_REQUIRE_CLIENT_CERT=true"}))
                              .listeners)
    CHECK(each.certificates == client_auth::required);
  CHECK(valid(with(secured(), {"LANCE_AUTH_ACL=/rules"})).auth.authorizer ==
        authorizer_kind::lance);
  const auto strict = translated(
      with(secured(), {"KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer",
                       "KAFKA_SUPER_USERS=User:ann"}));
  const auto printed = load_text(print_config(strict), "printed");
  CHECK(text_of(printed.errors) == std::string{});
  CHECK(printed.values.auth.authorizer == authorizer_kind::kafka);
  CHECK(printed.values.auth.super_users == "User:ann");
  CHECK(listeners_of(printed.values).size() == 2);
  CHECK(printed.values.listeners.at(1).certificates == client_auth::required);
  const auto bitnami = valid({"KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1", "KAFKA_CLIENT_USERS=a,b",
                              "KAFKA_CLIENT_PASSWORDS=x;y"});
  CHECK(bitnami.listeners.at(0).users.at(1).password == "y");
}

TEST_CASE("Kafka's configuration: nodes talk on the controller's listener") {
  const auto open = translated(combined("C:PLAINTEXT,IN:SASL_PLAINTEXT"));
  CHECK(open.ok());
  CHECK(open.values.cluster.insecure);
  CHECK(open.values.network.peer_bind == "0.0.0.0:9093");
  CHECK(open.values.replication.peers.size() == 3);
  CHECK_THAT(text_of(open.notices), Catch::Contains("inter-broker login unused"));
  for (const auto* map : {"C:SSL,IN:PLAINTEXT", "C:PLAINTEXT,IN:SSL"}) {
    const auto values = valid(with(secured(), combined(map)));
    CHECK(!values.cluster.insecure);
    CHECK(values.tls.secrets.key_password == "sesame");
  }
  CHECK(valid(with(combined("IN:PLAINTEXT"),
                   {"STORAGE_FORMAT_ARGS=--initial-controllers 2@b:9093:x-I,4@d:9093:y"}))
            .replication.peers == variables{"2@b:9093", "4@d:9093"});
}

TEST_CASE("Kafka's configuration: what cannot be honoured stops the start") {
  const std::vector<std::pair<variables, std::string>> cases{
      {{"KAFKA_PROCESS_ROLES=broker"}, "both roles"},
      {{"KAFKA_ZOOKEEPER_CONNECT=z", "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3"},
       "several brokers"},
      {{"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:1,b:1"}, "other nodes"},
      {{"KAFKA_NODE_ID=2", "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1"}, "one of the ids"},
      {{"HOSTNAME_COMMAND=hostname"}, "shell command"},
      {{"KAFKA_LISTENERS=OUT://:1"}, "OUT:PROTOCOL"},
      {{"KAFKA_LISTENERS=SASL_PLAINTEXT://:1"}, "Kerberos"},
      {{"KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1"}, "no default password"},
      {{"KAFKA_AUTHORIZER_CLASS_NAME=my.Own"}, "StandardAuthorizer"},
      {{"KAFKA_AUTHORISER_CLASS_NAME=x"}, "cannot honour"},
      {{"KAFKA_LOG_RETENTION_DAYS=30"}, "cannot honour"},
      {{"KAFKA_LOG_CLEANER_ENABLE=false"}, "cleanup.policy"},
      {{"KAFKA_CONFIG_PROVIDERS=env", "KAFKA_SSL_KEY_PASSWORD=${env:A}"}, "config.providers"},
      {with(secured(), {"KAFKA_SSL_CIPHER_SUITES=A"}), "OpenSSL does not know"},
      {with(secured(), {"KAFKA_SSL_CIPHER_SUITES=TLS_AES_256_GCM_SHA384",
                        "KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1.2"}),
       "has no suite"},
      {{"KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1", "KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN",
        "KAFKA_CLIENT_USERS=ANONYMOUS", "KAFKA_CLIENT_PASSWORDS=a"},
       "reserved"},
      {{"KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1", "KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN",
        "KAFKA_CFG_INTER_BROKER_LISTENER_NAME=SASL_PLAINTEXT", "KAFKA_CLIENT_USERS=a",
        "KAFKA_CLIENT_PASSWORDS=a", "KAFKA_INTER_BROKER_USER=ANONYMOUS",
        "KAFKA_INTER_BROKER_PASSWORD=b"},
       "reserved"},
      {with(secured(), {"KAFKA_LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG=" +
                        plain_module("user_ANONYMOUS=\"a\";")}),
       "reserved"},
      {with(secured(), {"KAFKA_SASL_SERVER_CALLBACK_HANDLER_CLASS=a"}), "Java classes"},
      {combined("C:SASL_PLAINTEXT,IN:PLAINTEXT"), "only by certificates"},
      {combined("C:SSL,IN:PLAINTEXT"), "mutual TLS"}};
  for (const auto& [all, expected] : cases)
    CHECK_THAT(text_of(translated(all).errors), Catch::Contains(expected));
  const folder files;
  (void)files.save("", "/meta.properties");
  CHECK_THAT(text_of(load({{}, {}, {{"node.data_dir", files.path}}}).errors),
             Catch::Contains("Kafka's data"));
}

TEST_CASE("Kafka's configuration: the defaults of topics have one source") {
  const std::string own = "LANCE_KAFKA_TOPIC_SETTINGS=cleanup.policy=compact";
  for (const auto* other : {"KAFKA_LOG_CLEANUP_POLICY=delete", "KAFKA_MESSAGE_MAX_BYTES=9000"})
    CHECK_THAT(text_of(translated({own, other}).errors), Catch::Contains("kafka.topic_settings"));
  for (const auto* other : {"KAFKA_LOG_CLEANUP_POLICY=compact", "KAFKA_LOG_RETENTION_HOURS=1"})
    CHECK(valid({own, other}).kafka.topic_settings == "cleanup.policy=compact");
}

TEST_CASE("Kafka's configuration: empty values") {
  const folder files;
  CHECK(valid({}, files.save("log.cleanup.policy=")).kafka.topic_settings == "cleanup.policy=");
  CHECK(valid({"KAFKA_LOG_CLEANUP_POLICY="}).kafka.topic_settings == "cleanup.policy=");
  for (const auto* line : {"log.retention.ms=", "log.dirs=", "ssl.client.auth="})
    CHECK_THAT(text_of(translated({}, files.save(line)).errors), Catch::Contains("is empty"));
  const auto file = files.save("authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n"
                               "super.users=User:a");
  CHECK(valid(with(secured(), {"KAFKA_SUPER_USERS="}), file).auth.super_users.empty());
}

TEST_CASE("Kafka's configuration: Java's options beside a JAAS file") {
  const auto with_option = [](const std::string& option) {
    return translated(
        with(secured(), {"KAFKA_OPTS=-Djava.security.auth.login.config=/j " + option}));
  };
  for (const std::string name :
       {"-Dcom.sun.net.ssl.checkRevocation", "-Djdk.tls.namedGroups", "-Djava.security.properties"})
    CHECK_THAT(text_of(with_option(name + "=true").errors), Catch::Contains(name));
  const auto harmless =
      with_option("-javaagent:/a -Dcom.sun.management.jmxremote.ssl=true -Djavax.net.debug=ssl");
  CHECK(harmless.ok());
  CHECK_THAT(text_of(harmless.notices), Catch::Contains("KAFKA_OPTS"));
  CHECK_THAT(text_of(with_option("").notices), !Catch::Contains("KAFKA_OPTS"));
  CHECK(translated({"KAFKA_OPTS=-Djdk.tls.namedGroups=x25519"}).ok());
}

TEST_CASE("Kafka's configuration: a stray backslash hides no setting") {
  const folder files;
  for (const std::string line : {"num.io.threads=8 ", "ssl.key.password=a", "sasl.jaas.config=a; "})
    for (const auto* next : {"authorizer.class.name=a", "log.retention.ms = -1"})
      CHECK_THAT(text_of(translated({}, files.save(line + "\\\r\n" + next)).errors),
                 Catch::Contains("/file:1 ends with a backslash"));
  CHECK(valid({}, files.save("# a \\\nnum.partitions=2")).kafka.num_partitions == 2);
}

TEST_CASE("Kafka's configuration: older and misplaced settings of logs") {
  CHECK(!translated({"KAFKA_LOG_CLEANER_THREADS=0"}).ok());
  CHECK(valid({"KAFKA_LOG_MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS=5",
               "KAFKA_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS=7"})
            .kafka.topic_settings ==
        "message.timestamp.before.max.ms=5; message.timestamp.after.max.ms=7");
  const folder files;
  CHECK_THAT(text_of(translated({}, files.save("retention.ms=1\ncleanup.policy=compact")).notices),
             Catch::Contains("log.retention.ms") && Catch::Contains("log.cleanup.policy"));
}

TEST_CASE("JAAS: a listener's own section wins, and errors name the line") {
  const folder files;
  const auto path =
      files.save("// users\r\nKafkaServer {" + plain_module("username=a user_b=c;};") +
                 "out.KafkaServer {" + plain_module("user_d='e';}; Client {};"));
  CHECK(read_jaas_users(path, "IN").value().at(0).name == "b");
  CHECK(read_jaas_users(path, "OUT").value().at(0).name == "d");
  const auto error_of = [&](const std::string& entry) {
    const auto users = read_jaas_users(files.save("KafkaServer {\n" + entry + "\n};\n\n"), "IN");
    return users ? "" : users.error();
  };
  CHECK_THAT(error_of(plain_module("user_a=b")), Catch::Contains("/file:3:"));
  CHECK_THAT(error_of(plain_module("user_a='${b}';")), Catch::Contains("${...}"));
  CHECK_THAT(error_of("my.Ldap required;"), Catch::Contains("cannot run"));
}

TEST_CASE("Kafka's configuration: a damaged file never shows a password") {
  std::mt19937_64 random{runtime::testing::choose_seed("Kafka's configuration")};
  const folder files;
  const auto intact =
      "listeners=SASL_SSL://"
      "[::1]:9092\nssl.keystore.password=sesame\nsasl.enabled.mechanisms=PLAIN\n"
      "listener.name.sasl_ssl.plain.sasl.jaas.config=" +
      plain_module("\\\n user_ann=\"sesame\";\n") +
      "controller.quorum.voters=1@a:1\nlog.cleanup.policy=compact\nssl.keystore.location=/k\n";
  constexpr std::string_view marks = "\\\\\n\n\"=:;,@[ ";
  for (int round = 0; round < 500; ++round) {
    auto text = intact;
    for (int change = 0; change < round % 4; ++change)
      text.replace(random() % text.size(), random() % 2, 1, marks[random() % marks.size()]);
    const auto result = translated({}, files.save(text));
    INFO(text);
    REQUIRE_THAT(text_of(result.errors) + text_of(result.notices) +
                     (result.ok() ? print_config(result) : ""),
                 !Catch::Contains("sesame"));
  }
}

} // namespace lance::config::translation_test
