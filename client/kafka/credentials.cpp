#include "client/kafka/credentials.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <filesystem>
#include <utility>

#include <toml++/toml.h>

#include "client/kafka/client_properties.hpp"
#include "client/net/tls_dialer.hpp"
#include "runtime/java_properties.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/toml_depth.hpp"
#include "wire/mirror_rows.hpp"

namespace lance::client::kafka {

namespace {

constexpr std::size_t credentials_bytes_max = 64 * KiB;
/// The largest bundles of CA certificates have 1 MiB.
constexpr std::size_t store_bytes_max = 4 * MiB;

tl::unexpected<failure> flaw_in_line(std::size_t line, const std::string& sentence) {
  return refuse(errc::bad_config, "line " + std::to_string(line) + ": " + sentence);
}

outcome<toml::table> credentials_table(std::string_view text) {
  if (const auto line = runtime::too_deep_toml_line(text))
    return flaw_in_line(*line, std::string{runtime::toml_too_deep});
  try {
    return toml::parse(text);
  } catch (const toml::parse_error& broken) {
    // The parser's description quotes the file, which may be the password.
    return flaw_in_line(broken.source().begin.line,
                        "this is not TOML: write key = \"value\", or name Kafka's "
                        "client.properties NAME.properties");
  }
}

std::string lower_case_host(std::string_view host) {
  std::string lower{host};
  for (auto& each : lower)
    each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return lower;
}

std::optional<endpoint> broker_pattern_in(std::string_view text) {
  const bool is_ipv6 = text.starts_with('[');
  const auto host_end = text.find(is_ipv6 ? ']' : ':');
  if (is_ipv6 && host_end == std::string_view::npos)
    return std::nullopt;
  endpoint pattern{
      lower_case_host(is_ipv6 ? text.substr(1, host_end - 1) : text.substr(0, host_end)), 0};
  if (pattern.host.empty() || pattern.host.find_first_not_of(
                                  "abcdefghijklmnopqrstuvwxyz0123456789-_.:*") != std::string::npos)
    return std::nullopt;
  const auto port = text.substr(pattern.host.size() + (is_ipv6 ? 2U : 0U));
  if (port.empty())
    return pattern;
  const auto* const end = port.data() + port.size();
  if (port.front() != ':' || std::from_chars(port.data() + 1, end, pattern.port).ptr != end ||
      pattern.port == 0)
    return std::nullopt;
  return pattern;
}

// With as many dots on both sides, no `*` can stand for one. A pattern for addresses must not fit a
// name: `10.1.*.*` is not meant for the owner of the domain in `10.1.example.com`.
bool broker_fits(const endpoint& pattern, const endpoint& where) {
  const auto is_numeric = [](const std::string& text) {
    return text.find_first_not_of("0123456789.*") == std::string::npos;
  };
  const auto host = lower_case_host(where.host);
  return (pattern.port == 0 || pattern.port == where.port) &&
         std::ranges::count(pattern.host, '.') == std::ranges::count(host, '.') &&
         (!is_numeric(pattern.host) || is_numeric(host)) &&
         wire::matches_patterns({&pattern.host, 1}, host);
}

outcome<> check_complete(const credentials& read) {
  const bool logs_in = read.mechanism != sasl_mechanism::none;
  if (logs_in && (read.user.empty() || read.password.empty()))
    return refuse(errc::bad_config, "the key mechanism needs the keys user and password");
  if (!logs_in && (!read.user.empty() || !read.password.empty()))
    return refuse(errc::bad_config, "the keys user and password need the key mechanism");
  if (read.tls && read.tls->cert.empty() != read.tls->key.empty())
    return refuse(errc::bad_config, "the keys cert and key need each other");
  return {};
}

// No valid TOML file has this key, and each valid client.properties has it.
bool holds_client_properties(std::string_view text) {
  const auto properties = runtime::parse_java_properties(text);
  return properties && properties->contains("security.protocol");
}

} // namespace

std::optional<sasl_mechanism> mechanism_named(std::string_view name) {
  using enum sasl_mechanism;
  for (const auto each : {plain, scram_sha_256, scram_sha_512})
    if (name == name_of(each))
      return each;
  return std::nullopt;
}

std::vector<endpoint> broker_patterns_in(std::string_view list) {
  constexpr std::string_view separators = ", ";
  std::vector<endpoint> patterns;
  for (auto begin = list.find_first_not_of(separators); begin != std::string_view::npos;) {
    const auto end = list.find_first_of(separators, begin);
    auto pattern = broker_pattern_in(list.substr(begin, end - begin));
    if (!pattern)
      return {};
    patterns.push_back(*std::move(pattern));
    begin = list.find_first_not_of(separators, end);
  }
  return patterns;
}

std::string_view name_of(sasl_mechanism mechanism) noexcept {
  constexpr std::array<std::string_view, 4> names{"", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"};
  return names[static_cast<std::size_t>(mechanism)];
}

outcome<credentials> parse_credentials(std::string_view text, const std::string& directory) {
  const auto table = credentials_table(text);
  if (!table)
    return tl::unexpected{table.error()};
  credentials read;
  runtime::tls_client_settings tls;
  std::string mechanism;
  std::string brokers;
  std::optional<bool> wants_tls;
  const std::array<std::pair<std::string_view, std::string*>, 8> texts{
      {{"mechanism", &mechanism},
       {"user", &read.user},
       {"password", &read.password},
       {"ca", &tls.ca},
       {"cert", &tls.cert},
       {"key", &tls.key},
       {"server_name", &tls.server_name},
       {"brokers", &brokers}}};
  for (const auto& [key, node] : *table) {
    const std::string name{key.str()};
    const std::size_t line = node.source().begin.line;
    if (name == "tls") {
      wants_tls = node.value_exact<bool>();
      if (!wants_tls)
        return flaw_in_line(line, "the key tls is true or false");
      continue;
    }
    const auto* const known =
        std::ranges::find_if(texts, [&](const auto& each) { return each.first == name; });
    if (known == texts.end()) // A misplaced password may stand here, so the error omits the key.
      return flaw_in_line(line, "the keys are mechanism, user, password, tls, ca, cert, key, "
                                "server_name and brokers");
    auto value = node.value_exact<std::string>();
    if (!value || value->empty() || value->find('\0') != std::string::npos)
      return flaw_in_line(line, "the key " + name + " needs a text in quotes");
    if (name == "mechanism" && !mechanism_named(*value))
      return flaw_in_line(line, "the key mechanism is PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
    if (name == "brokers" && broker_patterns_in(*value).empty())
      return flaw_in_line(line, "the key brokers is a list of HOST or HOST:PORT, such as "
                                "kafka-*.example.com:9092,10.1.*.*");
    *known->second = *std::move(value);
  }
  read.brokers = broker_patterns_in(brokers);
  read.mechanism = mechanism_named(mechanism).value_or(sasl_mechanism::none);
  bool implies_tls = !tls.server_name.empty();
  for (auto* path : {&tls.ca, &tls.cert, &tls.key}) {
    implies_tls = implies_tls || !path->empty();
    if (!path->empty() && !path->starts_with('/') && !directory.empty())
      *path = directory + '/' + *path;
  }
  if (implies_tls && !wants_tls.value_or(true))
    return refuse(errc::bad_config, "tls = false excludes the keys ca, cert, key and server_name");
  if (wants_tls.value_or(implies_tls))
    read.tls = std::move(tls);
  if (const auto complete = check_complete(read); !complete)
    return tl::unexpected{complete.error()};
  return read;
}

outcome<credentials> read_credentials(const std::string& directory, const std::string& name) {
  if (!wire::valid_mirror_name(name))
    return refuse(errc::bad_config, "the name of credentials has 1 to 64 of A-Z a-z 0-9 - _");
  if (directory.empty())
    return refuse(errc::bad_config, "this node has no mirror.credentials_dir: set it to the "
                                    "directory of " +
                                        name + ".toml or " + name + ".properties");
  const auto stem = directory + '/' + name;
  std::error_code ignored; // Reading the file reports the cause.
  const bool has_toml = std::filesystem::exists(stem + ".toml", ignored);
  const bool has_properties = std::filesystem::exists(stem + ".properties", ignored);
  if (has_toml && has_properties)
    return refuse(errc::bad_config,
                  stem + ".toml and " + name + ".properties both exist: remove one");
  const auto path = stem + (has_properties ? ".properties" : ".toml");
  const auto text = runtime::read_saved_file(path, credentials_bytes_max);
  if (!text)
    return refuse(errc::bad_config,
                  text.error() +
                      (has_toml || has_properties ? "" : " (also tried " + name + ".properties)"));
  const auto load = [&](const std::string& store) {
    return runtime::read_text_file(std::filesystem::path{directory} / store, store_bytes_max);
  };
  auto read = has_properties || holds_client_properties(*text)
                  ? parse_client_properties(*text, load)
                  : parse_credentials(*text, directory);
  if (!read)
    read.error().sentence.insert(0, path + ": ");
  return read;
}

dialer dialer_for(const credentials& login, const dialer& plain) {
  return [brokers = login.brokers, dial = login.tls ? tls_dialer(*login.tls, plain) : plain](
             const endpoint& where, deadline until) -> outcome<std::unique_ptr<transport>> {
    const auto fits = [&](const endpoint& each) { return broker_fits(each, where); };
    if (!brokers.empty() && std::ranges::none_of(brokers, fits))
      return refuse(errc::bad_config,
                    "the key brokers of the credentials does not list this address",
                    to_text(where));
    return dial(where, until);
  };
}

} // namespace lance::client::kafka
