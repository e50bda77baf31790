#include "client/kafka/client_properties.hpp"

#include <fstream>

#include <catch2/catch.hpp>
#include <openssl/pkcs12.h>

#include "runtime/saved_text.hpp"
#include "tests/runtime/certificates.hpp"

namespace lance::client::kafka::properties_testing {

namespace {

struct credentials_directory : runtime::testing::certificate_directory {
  outcome<credentials> read(const std::string& text, const char* file = "old.properties") const {
    std::ofstream{path / file} << text;
    return read_credentials(path, "old");
  }
};

// Writes the files KEY.p12 and KEY.encrypted.
void encrypt_stores(const runtime::testing::certificate& own, std::string password) {
  const auto file = [](const std::string& path, const char* mode) {
    return std::unique_ptr<BIO, decltype(&BIO_free)>{BIO_new_file(path.c_str(), mode), &BIO_free};
  };
  auto* cert = PEM_read_bio_X509(file(own.cert_path, "r").get(), nullptr, nullptr, nullptr);
  auto* key = PEM_read_bio_PrivateKey(file(own.key_path, "r").get(), nullptr, nullptr, nullptr);
  auto* store = PKCS12_create(password.c_str(), "own", key, cert, nullptr, 0, 0, 0, 0, 0);
  i2d_PKCS12_bio(file(own.key_path + ".p12", "w").get(), store);
  PEM_write_bio_PKCS8PrivateKey(file(own.key_path + ".encrypted", "w").get(), key,
                                EVP_aes_128_cbc(), nullptr, 0, nullptr, password.data());
  PKCS12_free(store);
  EVP_PKEY_free(key);
  X509_free(cert);
}

std::string continued_lines(const std::string& path) {
  std::string text;
  std::ifstream file{path};
  for (std::string line; std::getline(file, line);)
    text += " \\\n" + line;
  return text + '\n';
}

} // namespace

TEST_CASE("kafka properties: Java's and librdkafka's logins are read under both file names") {
  const std::string login = GENERATE(
      as<std::string>{}, "sasl.mechanisms=SCRAM-SHA-512\nsasl.username=ann\nsasl.password=p#w ",
      "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram."
      "ScramLoginModule required \\\r\n username='ann' password=\"p#w\";");
  const std::string file = GENERATE(as<std::string>{}, "old.properties", "old.toml");
  const auto read = credentials_directory{}.read(
      "acks=all\nsasl.kerberos.service.name=kafka\nsecurity.protocol=sasl_ssl\n" + login,
      file.c_str());
  REQUIRE(read);
  CHECK(read->mechanism == sasl_mechanism::scram_sha_512);
  CHECK(read->user == "ann");
  CHECK(read->password == "p#w");
  CHECK(read->tls);
}

TEST_CASE("kafka properties: only the key brokers lists addresses, and two files are an error") {
  const credentials_directory home;
  const std::string text = "security.protocol=PLAINTEXT\nbootstrap.servers=a:1\n";
  CHECK(home.read(text).value().brokers.empty());
  CHECK(home.read(text + "brokers=b-*:2").value().brokers.at(0).host == "b-*");
  CHECK_THAT(home.read("", "old.toml").error().sentence, Catch::Contains("remove one"));
}

TEST_CASE("kafka properties: PKCS#12, encrypted PEM and inline PEM give a TLS context") {
  const credentials_directory home;
  const runtime::testing::certificate own{home.path, {.name = "own"}};
  encrypt_stores(own, "secret");
  const std::string ssl = "security.protocol=SSL\nssl.enabled.protocols=TLSv1.3\n";
  const auto pkcs12 = ssl + "ssl.truststore.location=own.key.p12\nssl.truststore.password=secret\n"
                            "ssl.keystore.location=own.key.p12\nssl.keystore.password=";
  const auto pem = ssl + "ssl.ca.location=own.crt\nssl.certificate.location=own.crt\n"
                         "ssl.key.location=own.key.encrypted\nssl.key.password=";
  const auto in_line = ssl + "ssl.truststore.certificates=" + continued_lines(own.cert_path) +
                       "ssl.keystore.certificate.chain=" + continued_lines(own.cert_path) +
                       "ssl.keystore.key=" + continued_lines(own.key_path);
  for (const auto& text : {pkcs12 + "secret", pem + "secret", in_line}) {
    const auto tls = home.read(text).value().tls.value();
    CHECK(tls.key_pem.ends_with(runtime::read_saved_file(own.key_path).value()));
    CHECK(tls.min_version == runtime::tls_version::v1_3);
    std::string why;
    CHECK(runtime::tls_context::make_client(tls, why));
  }
  for (const auto& text : {pkcs12, pem, pkcs12 + "other", pem + "other"})
    CHECK_THAT(home.read(text).error().sentence, Catch::Contains("wrong or missing"));
}

TEST_CASE("kafka properties: an error names the cure and never a value") {
  const credentials_directory home;
  std::ofstream{home.path / "hunter2.jks"} << "\xfe\xed\xfe\xed";
  const std::string ssl = "security.protocol=SSL\n";
  const std::string sasl = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n";
  const std::vector<std::pair<std::string, std::string>> cases{
      {"sasl.password=hunter2", "security.protocol is missing"},
      {"security.protocol=hunter2", "line 1: security.protocol must be"},
      {sasl + "sasl.mechanism=hunter2", "give it a SCRAM"},
      {sasl + "sasl.jaas.config=hunter2 required;", "PlainLoginModule"},
      {sasl + "sasl.jaas.config=hunter2", "semicolon"},
      {sasl + "sasl.jaas.config=a.ScramLoginModule required tokenauth=true;", "delegation"},
      {sasl + "sasl.password=hunter2", "sasl.username"},
      {sasl + "sasl.password=hunter2\\x", "backslash"},
      {sasl + "config.providers=env\nsasl.password=${env:hunter2}", "the value itself"},
      {ssl + "sasl.passwordhunter2=a", "line 2: a mirror cannot honour"},
      {ssl + "ssl.truststore.location=hunter2.jks", "keytool -importkeystore"},
      {ssl + "ssl.truststore.location=hunter2", "cannot be read"},
      {ssl + "ssl.ca.pem=-----BEGIN hunter2----- -----END A-----", "neither complete PEM"},
      {ssl + "ssl.ca.pem=hunter2\nssl.ca.location=a", "conflicts"},
      {ssl + "ssl.key.pem=hunter2", "set both"},
      {ssl + "ssl.keystore.type=hunter2", "PEM or PKCS12"},
      {ssl + "ssl.enabled.protocols=TLSv1.1", "must include"},
      {ssl + "ssl.endpoint.identification.algorithm=", "server_name=NAME"},
      {ssl + "enable.ssl.certificate.verification=false", "must be true"},
      {ssl + "password=hunter2", "no setting of Kafka"},
      {ssl + "brokers=", "is a list"}};
  for (const auto& each : cases) {
    const auto read = home.read(each.first);
    REQUIRE_FALSE(read);
    CHECK_THAT(read.error().sentence, Catch::Contains(each.second) && !Catch::Contains("hunter2"));
  }
}

} // namespace lance::client::kafka::properties_testing
