#include "client/kafka/client_properties.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <initializer_list>
#include <utility>

#include "runtime/jaas_config.hpp"
#include "runtime/java_properties.hpp"
#include "runtime/key_store.hpp"
#include "runtime/saved_text.hpp"

namespace lance::client::kafka {

namespace {

using property_words = std::initializer_list<std::string_view>;

constexpr auto honoured_properties =
    std::to_array<std::string_view>({"security.protocol",
                                     "sasl.mechanism",
                                     "sasl.mechanisms",
                                     "sasl.jaas.config",
                                     "sasl.username",
                                     "sasl.password",
                                     "ssl.ca.location",
                                     "ssl.ca.pem",
                                     "ssl.certificate.location",
                                     "ssl.certificate.pem",
                                     "ssl.key.location",
                                     "ssl.key.pem",
                                     "ssl.key.password",
                                     "ssl.truststore.location",
                                     "ssl.truststore.password",
                                     "ssl.truststore.type",
                                     "ssl.truststore.certificates",
                                     "ssl.keystore.location",
                                     "ssl.keystore.password",
                                     "ssl.keystore.type",
                                     "ssl.keystore.key",
                                     "ssl.keystore.certificate.chain",
                                     "ssl.protocol",
                                     "ssl.enabled.protocols",
                                     "ssl.endpoint.identification.algorithm"});

/// Keys with these prefixes tune the JVM, or mechanisms that are rejected when they are chosen.
constexpr auto harmless_properties = std::to_array<std::string_view>(
    {"sasl.kerberos.", "sasl.oauthbearer.", "sasl.login.refresh.", "sasl.login.retry.",
     "sasl.login.connect.", "sasl.login.read.", "ssl.keymanager.algorithm",
     "ssl.trustmanager.algorithm", "ssl.secure.random.implementation", "ssl.client.auth"});

constexpr std::string_view other_mechanism_cure =
    ". A mirror cannot use Kerberos (GSSAPI), OAUTHBEARER or AWS IAM: give it a SCRAM or PLAIN "
    "user, or a client certificate, at the source";

bool is_among(std::string_view word, property_words words) {
  return std::ranges::find(words, word) != words.end();
}

bool is_security_property(std::string_view key) {
  return key.starts_with("ssl.") || key.starts_with("sasl.") || key.starts_with("security.");
}

/// The reader continues after an error, and reports the first one.
class properties_reader {
 public:
  properties_reader(const runtime::java_properties& properties, const store_loader& load)
      : properties_(properties), load_(load) {}

  outcome<credentials> read() {
    credentials login;
    const auto protocol = upper("security.protocol");
    if (!is_among(protocol, {"", "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}))
      reject("security.protocol", "must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    // The default would silently ignore all credentials, such as those with a prefix.
    if (protocol.empty())
      reject("security.protocol",
             "is missing: set it to PLAINTEXT, SSL, SASL_PLAINTEXT or "
             "SASL_SSL, and write all keys without a prefix such as consumer.");
    if (protocol.starts_with("SASL_"))
      read_sasl(login);
    if (protocol.ends_with("SSL"))
      login.tls = read_tls();
    login.brokers = broker_patterns_in(value("brokers"));
    if (login.brokers.empty() && properties_.contains("brokers"))
      reject("brokers", "is a list of HOST or HOST:PORT without quotes, such as "
                        "kafka-*.example.com:9092,10.1.*.*");
    reject_unknown_keys();
    if (!error_.empty())
      return refuse(errc::bad_config, error_);
    return login;
  }

 private:
  void reject(std::string_view key, const std::string& why) {
    if (!error_.empty())
      return;
    if (const auto found = properties_.find(key); found != properties_.end())
      error_ = "line " + std::to_string(found->second.line) + ": ";
    error_ += std::string{key} + ' ' + why;
  }

  // Kafka trims each value too.
  std::string value(std::string_view key) {
    const auto found = properties_.find(key);
    if (found == properties_.end())
      return {};
    const auto& text = found->second.value;
    if (text.find('\0') != std::string::npos)
      reject(key, "has a zero character: remove it");
    if (properties_.contains("config.providers") && text.find("${") != std::string::npos)
      reject(key, "refers to one of config.providers: write the value itself");
    return std::string{runtime::trimmed(text)};
  }

  std::string upper(std::string_view key) {
    auto text = value(key);
    for (auto& each : text)
      each = static_cast<char>(std::toupper(static_cast<unsigned char>(each)));
    return text;
  }

  /// Returns the one of several alternative keys that has a value, or an empty text.
  std::string_view chosen(property_words keys) {
    std::string_view found;
    for (const auto key : keys) {
      if (value(key).empty())
        continue;
      if (!found.empty())
        reject(key, "conflicts with " + std::string{found} + ": remove one of them");
      found = key;
    }
    return found;
  }

  void reject_unknown_keys() {
    for (const auto& entry : properties_) {
      const auto& key = entry.first;
      const auto is_prefix = [&](std::string_view each) { return key.starts_with(each); };
      if (is_among(key, {"mechanism", "user", "password", "tls", "ca", "cert", "key"}))
        reject(key, "is no setting of Kafka: use the sasl.* and ssl.* keys, or put all of "
                    "sasl.jaas.config on one line");
      // A misplaced password may be part of an unknown key, so the error omits the key.
      if (error_.empty() && is_security_property(key) && !entry.second.value.empty() &&
          std::ranges::count(honoured_properties, key) == 0 &&
          std::ranges::none_of(harmless_properties, is_prefix))
        error_ = "line " + std::to_string(entry.second.line) +
                 ": a mirror cannot honour this security setting: correct its name, or remove it. "
                 "Cipher suites are fixed, Java classes are not loaded, and CRLs belong in the "
                 "PEM file of the CA";
    }
  }

  void read_sasl(credentials& login) {
    const auto key = chosen({"sasl.mechanism", "sasl.mechanisms"});
    login.mechanism = mechanism_named(upper(key)).value_or(sasl_mechanism::none);
    if (key.empty() || login.mechanism == sasl_mechanism::none)
      reject(key.empty() ? "sasl.mechanism" : key,
             "must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512" + std::string{other_mechanism_cure});
    if (chosen({"sasl.jaas.config", "sasl.password"}) == "sasl.jaas.config") {
      read_jaas(login);
    } else {
      login.user = literal("sasl.username");
      login.password = literal("sasl.password");
    }
    if (login.user.empty() || login.password.empty())
      reject("security.protocol", "needs sasl.jaas.config with username and password, or "
                                  "sasl.username and sasl.password");
  }

  std::string literal(std::string_view key) {
    if (const auto found = properties_.find(key);
        found != properties_.end() && found->second.has_backslash)
      reject(key, "has a backslash, which Java and librdkafka's tools read differently: use "
                  "sasl.jaas.config, with four backslashes for one");
    return value(key);
  }

  void read_jaas(credentials& login) {
    constexpr std::string_view key = "sasl.jaas.config";
    auto jaas = runtime::parse_jaas_config(value(key));
    if (!jaas)
      return reject(key, R"(must be MODULE required username="..." password="..."; with the )"
                         "semicolon, and with a backslash at the end of each continued line");
    // Shaded clients have these classes in other packages.
    if (!jaas->login_module.ends_with(".PlainLoginModule") &&
        !jaas->login_module.ends_with(".ScramLoginModule"))
      reject(key, "must name Kafka's PlainLoginModule or ScramLoginModule" +
                      std::string{other_mechanism_cure});
    if (!is_among(jaas->options["tokenauth"], {"", "false"}))
      reject(key, "has a delegation token, which a mirror cannot use: give it a SCRAM user");
    login.user = jaas->options["username"];
    login.password = jaas->options["password"];
    if ((login.user + login.password).find('\0') != std::string::npos)
      reject(key, "has a zero character: remove it");
  }

  runtime::tls_client_settings read_tls() {
    reject_unsupported_tls();
    runtime::tls_client_settings tls{.server_name = value("server_name")};
    if (const auto versions = upper("ssl.enabled.protocols");
        !versions.empty() && versions.find("TLSV1.2") == std::string::npos) {
      tls.min_version = runtime::tls_version::v1_3;
      if (versions.find("TLSV1.3") == std::string::npos)
        reject("ssl.enabled.protocols", "must include TLSv1.2 or TLSv1.3");
    }
    tls.ca = chosen({"ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location",
                     "ssl.ca.pem"});
    if (value("ssl.ca.location") == "probe") // librdkafka's word for the system's certificates.
      tls.ca.clear();
    tls.cert = chosen({"ssl.keystore.location", "ssl.keystore.certificate.chain",
                       "ssl.certificate.location", "ssl.certificate.pem"});
    tls.key =
        chosen({"ssl.keystore.location", "ssl.keystore.key", "ssl.key.location", "ssl.key.pem"});
    if (tls.cert.empty() != tls.key.empty())
      reject(tls.cert + tls.key, "is not enough: set both a certificate and its private key");
    auto password = value("ssl.keystore.password");
    if (password.empty() || tls.key != "ssl.keystore.location")
      password = value("ssl.key.password");
    tls.ca_pem = read_store(tls.ca, value("ssl.truststore.password"));
    tls.cert_pem = read_store(tls.cert, password);
    tls.key_pem = tls.key == tls.cert ? tls.cert_pem : read_store(tls.key, password);
    return tls;
  }

  void reject_unsupported_tls() {
    constexpr std::string_view identification = "ssl.endpoint.identification.algorithm";
    if (properties_.contains(identification) && upper(identification) != "HTTPS")
      reject(identification, "must be https, because a mirror always verifies the host name: if "
                             "the brokers' certificates have another name, add server_name=NAME");
    if (!is_among(upper("enable.ssl.certificate.verification"), {"", "TRUE", "T", "1"}))
      reject("enable.ssl.certificate.verification",
             "must be true: name the source's CA with ssl.ca.location");
    if (!is_among(upper("ssl.protocol"), {"", "SSL", "TLS", "TLSV1.2", "TLSV1.3"}))
      reject("ssl.protocol", "must be TLSv1.2 or TLSv1.3");
    // Java reads PKCS#12 under its default type JKS too, so the file's content decides.
    for (const auto* key : {"ssl.truststore.type", "ssl.keystore.type"})
      if (!is_among(upper(key), {"", "PEM", "PKCS12", "JKS", "JCEKS"}))
        reject(key, "must be PEM or PKCS12: export the store in one of these formats");
  }

  std::string read_store(const std::string& key, const std::string& password) {
    if (key.empty())
      return {};
    result<std::string> bytes = value(key);
    if (error_.empty() && key.ends_with(".location"))
      bytes = load_(*bytes);
    if (!bytes)
      reject(key, "cannot be read (" + describe_error(bytes.error()) +
                      "): put the file into mirror.credentials_dir, and write only its name");
    if (!error_.empty())
      return {};
    const auto pem = runtime::key_store_as_pem(*bytes, password);
    if (!pem || pem->empty())
      reject(key, pem ? "has no certificate and no key" : pem.error());
    return pem.value_or("");
  }

  const runtime::java_properties& properties_;
  const store_loader& load_;
  std::string error_;
};

} // namespace

outcome<credentials> parse_client_properties(std::string_view text, const store_loader& load) {
  const auto properties = runtime::parse_java_properties(text);
  if (!properties)
    return refuse(errc::bad_config, properties.error());
  return properties_reader{*properties, load}.read();
}

} // namespace lance::client::kafka
