#include "config/kafka/broker_settings.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "runtime/java_properties.hpp"
#include "runtime/saved_text.hpp"

namespace lance::config::kafka {

namespace {

// The key of a line may be a part of a password or a private key whose line was not continued.
bool is_printable_setting(std::string_view name) {
  return name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.") == std::string::npos &&
         is_one_of(name.substr(0, name.find('.')),
                   {"advertised",  "allow",       "alter",         "authorizer", "auto",
                    "background",  "broker",      "compression",   "config",     "confluent",
                    "connections", "controller",  "create",        "default",    "delegation",
                    "delete",      "fetch",       "group",         "inter",      "leader",
                    "listener",    "listeners",   "log",           "max",        "message",
                    "metadata",    "metric",      "min",           "node",       "num",
                    "offsets",     "port",        "principal",     "process",    "producer",
                    "queued",      "quota",       "remote",        "replica",    "request",
                    "sasl",        "security",    "share",         "socket",     "ssl",
                    "super",       "transaction", "transactional", "unclean",    "zookeeper"});
}

// Returns the number of the first line whose backslash appends another setting to it, or 0.
std::size_t line_with_stray_backslash(std::string_view text) {
  bool continues = false;
  bool in_jaas = false; // The options of a login module can look like settings.
  for (std::size_t previous = 0; !text.empty(); ++previous) {
    const auto written = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(written.size() + 1, text.size()));
    const auto line = runtime::trimmed(written);
    const auto key = runtime::trimmed(line.substr(0, line.find('=')));
    if (!continues && starts_with_any(line, {"#", "!"}))
      continue;
    if (continues && !in_jaas && key != line && is_printable_setting(dotted(key)))
      return previous;
    const auto content = written.substr(0, written.find_last_not_of('\\') + 1);
    in_jaas = (continues ? in_jaas : contains_any(key, {"jaas"})) &&
              !runtime::trimmed(content).ends_with(';');
    continues = (written.size() - content.size()) % 2 == 1;
  }
  return 0;
}

} // namespace

bool is_one_of(std::string_view text, words all) {
  return std::ranges::find(all, text) != all.end();
}

bool contains_any(std::string_view text, words all) {
  return std::ranges::any_of(all, [&](auto each) { return text.find(each) != std::string::npos; });
}

bool starts_with_any(std::string_view text, words all) {
  return std::ranges::any_of(all, [&](auto each) { return text.starts_with(each); });
}

bool ends_with_any(std::string_view text, words all) {
  return std::ranges::any_of(all, [&](auto each) { return text.ends_with(each); });
}

std::string lower_case(std::string_view text) {
  std::string changed{text};
  for (auto& each : changed)
    each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return changed;
}

std::string upper_case(std::string_view text) {
  std::string changed{text};
  for (auto& each : changed)
    each = static_cast<char>(std::toupper(static_cast<unsigned char>(each)));
  return changed;
}

std::optional<std::int64_t> whole_number(std::string_view text) {
  std::int64_t value = 0;
  const auto* const end = text.data() + text.size();
  const auto [at, fault] = std::from_chars(text.data(), end, value);
  return fault == std::errc{} && at == end ? std::optional{value} : std::nullopt;
}

std::string dotted(std::string_view name) {
  std::string text;
  for (const char each : lower_case(name))
    if (each != '_' && each != '-' && each != '.')
      text += each;
    else if (!text.ends_with('.'))
      text += '.';
  return text;
}

void broker_settings::read_file(const std::string& path) {
  const auto text = runtime::read_saved_file(path);
  if (!text)
    return errors.push_back(text.error());
  const auto properties = runtime::parse_java_properties(*text);
  if (!properties)
    return errors.push_back(path + ": " + properties.error());
  if (const auto line = line_with_stray_backslash(*text); line != 0)
    return errors.push_back(path + ':' + std::to_string(line) +
                            " ends with a backslash, which makes the next setting a part of its "
                            "value: remove the backslash");
  for (const auto& [key, property] : *properties) {
    const auto name = key.starts_with("listener.name.") ? dotted(key) : key;
    const auto line = static_cast<unsigned>(property.line);
    if (all[name].from.line > line)
      continue;
    all[name] = {std::string{runtime::trimmed(property.value)},
                 {source::kafka, line, path + ':' + std::to_string(line)}};
    if (std::ranges::any_of(key, [](char each) { return each <= ' ' || each > '~'; }))
      reject(name, "has an invisible or non-ASCII character in its name: retype the line");
    else if (key.starts_with("KAFKA_") || key.starts_with('[') || key == "export")
      reject(name, "is not in the format of server.properties: use --kafka-env for variables, "
                   "and --config for lance.toml");
    else if (property.value.starts_with("//") || contains_any(key, {",", "@"}) ||
             starts_with_any(key, {"User", "SCRAM-"}))
      reject(name, "seems to continue the previous line: end that line with a backslash, without "
                   "a space after it");
    else if (contains_any(property.value, {"authorizer.class.name"}) ||
             (!contains_any(name, {"jaas", "password"}) && // Errors would show such a path.
              contains_any(property.value, {"password=", "password =", "LoginModule"})))
      reject(name, "has another setting in its value: give each its own line, without a backslash "
                   "between them");
  }
}

std::string broker_settings::peek(const std::string& name) const {
  const auto found = all.find(name);
  return found == all.end() ? std::string{} : found->second.value;
}

std::string broker_settings::first_of(words names) const {
  std::string name;
  for (const auto each : names) {
    name = each;
    if (has(name))
      break;
  }
  return name;
}

origin broker_settings::origin_of(const std::string& name) const {
  const auto found = all.find(name);
  return found == all.end() ? origin{source::kafka, 0, "Kafka's configuration"}
                            : found->second.from;
}

std::string broker_settings::subject(const std::string& name) const {
  const auto from = origin_of(name);
  const bool has_name = !all.contains(name) || (from.line != 0 && is_printable_setting(name));
  return has_name ? from.name + ": " + name : from.name;
}

std::string broker_settings::take(const std::string& name) {
  if (const auto found = all.find(name); found != all.end())
    found->second.used = true;
  return peek(name);
}

std::optional<std::int64_t> broker_settings::take_number(const std::string& name,
                                                         std::int64_t least) {
  if (const auto value = whole_number(take(name)); value >= least)
    return value;
  if (has(name))
    reject(name, "must be a whole number from " + std::to_string(least) +
                     " on, without a unit or a comment");
  return std::nullopt;
}

void broker_settings::reject(const std::string& name, const std::string& why) {
  take(name);
  constexpr std::size_t errors_max = 50; // The file may be of another kind altogether.
  auto sentence = subject(name) + ' ' + why;
  if (errors.size() < errors_max && !std::ranges::contains(errors, sentence))
    errors.push_back(std::move(sentence));
}

void broker_settings::note(const std::string& name, const std::string& what) {
  take(name);
  if (auto sentence = subject(name) + ' ' + what; !std::ranges::contains(notices, sentence))
    notices.push_back(std::move(sentence));
}

} // namespace lance::config::kafka
