// Parses the TOML of a manifest, and checks everything that can be checked without a cluster.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <toml++/toml.h>

#include "client/admin/retention.hpp"
#include "client/cli/apply/manifest.hpp"
#include "client/cli/input/identity_word.hpp"
#include "client/cli/input/units.hpp"
#include "cluster/security/access.hpp"
#include "cluster/security/credentials.hpp"
#include "cluster/security/quota.hpp"
#include "runtime/nearest.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/toml_depth.hpp"
#include "wire/known_settings.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_names.hpp"

namespace lance::client::cli {

namespace {

using manifest_mistakes = std::multimap<manifest_line, std::string>;

// Helm and other generators write whole numbers as `6.0`, so such a number counts as `6`.
std::optional<std::string> scalar_text(const toml::node& node) {
  if (const auto* text = node.as_string())
    return text->get();
  if (const auto* flag = node.as_boolean())
    return flag->get() ? "true" : "false";
  if (const auto* whole = node.as_integer())
    return std::to_string(whole->get());
  const auto* real = node.as_floating_point();
  constexpr double exact_max = 0x1p53;
  if (real == nullptr || !(std::abs(real->get()) <= exact_max))
    return std::nullopt;
  std::array<char, 64> digits{};
  const auto [end, fault] =
      std::to_chars(digits.begin(), digits.end(), real->get(), std::chars_format::fixed);
  return fault == std::errc{} ? std::optional{std::string{digits.begin(), end}} : std::nullopt;
}

std::string choices_text(const std::vector<std::string>& choices) {
  std::string text;
  for (const auto& each : choices)
    text += (text.empty() ? "" : ", ") + each;
  return text;
}

// Kafka's tools write `DescribeConfigs` and `DESCRIBE_CONFIGS` for `describe-configs`.
std::string folded_word(std::string_view word) {
  std::string folded;
  for (const char c : word)
    if (c != '-' && c != '_')
      folded += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return folded;
}

// Reads the values of one table. A wrong value is recorded as a mistake, and counts as absent.
class entry_reader {
 public:
  entry_reader(const toml::table& table, manifest_mistakes& mistakes)
      : table_(table), mistakes_(mistakes), mistakes_before_(mistakes.size()) {}

  [[nodiscard]] const toml::node* find(std::string_view key) const { return table_.get(key); }
  [[nodiscard]] bool is_valid() const { return mistakes_.size() == mistakes_before_; }
  /// Returns the line of the key, or that of the table if it lacks the key.
  [[nodiscard]] manifest_line line(std::string_view key = {}) const {
    const auto* node = find(key);
    return (node != nullptr ? node->source() : table_.source()).begin.line;
  }
  void reject(std::string_view key, const std::string& why) { mistakes_.emplace(line(key), why); }
  void reject(const toml::node& node, const std::string& why) {
    mistakes_.emplace(node.source().begin.line, why);
  }

  /// The first `required` of the keys have to be there.
  void expect_keys(const std::vector<std::string>& keys, std::size_t required) {
    for (const auto& [key, value] : table_) {
      const std::string name{key.str()};
      if (std::ranges::contains(keys, name))
        continue;
      const auto meant = runtime::nearest(name, keys);
      reject(value, "unknown key '" + name + "'; " +
                        (meant.empty() ? "the keys here are " + choices_text(keys)
                                       : "did you mean " + meant + "?"));
    }
    for (std::size_t at = 0; at < required && is_valid(); ++at)
      if (find(keys[at]) == nullptr)
        reject(table_, "the entry needs the key '" + keys[at] + "'");
  }

  std::optional<std::string> text(const std::string& key) {
    const auto* node = find(key);
    if (node != nullptr && !node->is_string())
      reject(key, key + " has to be a text in quotes");
    return node != nullptr ? node->value_exact<std::string>() : std::nullopt;
  }

  /// A single text counts as a list of one.
  std::vector<std::string> texts(const std::string& key) {
    const auto* node = find(key);
    if (node == nullptr)
      return {};
    if (node->is_string())
      return {*text(key)};
    std::vector<std::string> items;
    if (const auto* list = node->as_array();
        list != nullptr && list->is_homogeneous(toml::node_type::string))
      for (const auto& item : *list)
        items.push_back(item.as_string()->get());
    if (items.empty())
      reject(key, key + " has to be a list of one or more texts in quotes");
    return items;
  }

  template <class Parse>
  auto parsed(const std::string& key, const std::string& expected, Parse parse) {
    const auto* node = find(key);
    const auto given = node != nullptr ? scalar_text(*node) : std::nullopt;
    const auto value = given ? parse(*given) : std::nullopt;
    if (node != nullptr && !value)
      reject(key, key + " has to be " + expected + (given ? ", not '" + *given + "'" : ""));
    return value;
  }

  std::optional<std::uint32_t> count(const std::string& key, std::uint32_t most) {
    return parsed(key, "a whole number from 1 to " + std::to_string(most), [&](const auto& given) {
      const auto number = wire::number_in(given).value_or(0);
      return number >= 1 && number <= most ? std::optional{static_cast<std::uint32_t>(number)}
                                           : std::nullopt;
    });
  }

  std::optional<std::uint64_t> size(const std::string& key) {
    return parsed(key, "a size such as 4096 or \"10GiB\"", parse_bytes);
  }

  /// The enumerators before `first` exist only in filters.
  template <class E>
  E acl_word(const std::string& key, const std::string& given, E first) {
    const auto words = words_of(first);
    for (auto at = static_cast<std::size_t>(first); at < words.size(); ++at)
      if (folded_word(words[at]) == folded_word(given))
        return static_cast<E>(at);
    reject(key, key + ": '" + given + "' is not one of " +
                    choices_text({words.begin() + static_cast<int>(first), words.end()}));
    return first;
  }

  template <class Entry>
  void add_once(std::map<std::string, Entry>& to, const std::string& name, const Entry& entry) {
    if (const auto [known, is_new] = to.try_emplace(name, entry); !is_new)
      reject(table_, "'" + name + "' is already in line " + std::to_string(known->second.line));
  }

 private:
  const toml::table& table_;
  manifest_mistakes& mistakes_;
  std::size_t mistakes_before_;
};

std::string setting_mistake(const std::string& name, const std::optional<std::string>& value) {
  const auto* known = wire::find_setting(name);
  if (known == nullptr) {
    std::vector<std::string> names;
    for (const auto& each : wire::known_settings())
      names.emplace_back(each.name);
    const auto meant = runtime::nearest(name, names);
    return wire::flaw_of(name, {}) + (meant.empty() ? "" : "; did you mean " + meant + "?");
  }
  return value ? wire::flaw_of(name, *value) : "write the value as one text in quotes";
}

// TOML reads `cleanup.policy` without quotes as a table `cleanup` with the key `policy`.
void read_topic_settings(entry_reader& entry, const toml::table& table, const std::string& prefix,
                         wire::topic_policy& policy) {
  for (const auto& [key, node] : table) {
    const auto name = prefix + std::string{key.str()};
    if (node.is_table() && name.size() < wire::setting_name_bytes_max) {
      read_topic_settings(entry, *node.as_table(), name + ".", policy);
      continue;
    }
    const auto value = scalar_text(node);
    const bool is_age = name == wire::retention_ms_setting;
    if (const auto mistake = setting_mistake(name, value); !mistake.empty()) {
      entry.reject(node, "setting '" + name + "': " + mistake);
    } else if (is_age || name == wire::retention_bytes_setting) {
      auto& limit = is_age ? policy.max_age_secs : policy.max_bytes;
      if (limit)
        entry.reject(node, name + " repeats " + (is_age ? "max_age" : "max_bytes") + ": keep one");
      limit = wire::retention_limit_of(name, *value);
      if (!limit)
        entry.reject(node, name + " has to be a number; -1 means no limit");
      if (!is_age && limit > 1U)
        wire::set(policy.settings, name, *value); // for take_kafka_size()
    } else if (!wire::value_of(policy.settings, name).empty()) {
      entry.reject(node, "setting '" + name + "' occurs twice");
    } else {
      wire::set(policy.settings, name, *value);
    }
  }
}

// A size under Kafka's name gets the rule that it would get from a Kafka client.
void take_kafka_size(wire::topic_settings& settings) {
  const auto is_size = [](const auto& each) { return each.name == wire::retention_bytes_setting; };
  if (std::erase_if(settings, is_size) > 0 && !wire::names_retention_rule(settings))
    wire::set(settings, wire::retention_rule_setting, wire::automatic_rule);
}

// A number without a unit is refused, because Kafka's users would mean milliseconds.
std::optional<std::uint64_t> parse_max_age(const std::string& given) {
  const auto ns = parse_duration_ns(given);
  if (!ns || (*ns != 0 && wire::real_in(runtime::trimmed(given))))
    return std::nullopt;
  return max_age_secs_of(*ns);
}

void read_topic_entry(entry_reader& entry, manifest& into) {
  entry.expect_keys({"name", "partitions", "replicas", "mode", "durability", "max_age", "max_bytes",
                     "compact", "settings"},
                    1);
  wire::topic_policy policy;
  policy.partitions = entry.count("partitions", wire::topic_partitions_max);
  policy.replicas = entry.count("replicas", wire::topic_replicas_max);
  policy.mode = entry.parsed("mode", "L1 or L2", wire::parse_ack_mode);
  policy.durability =
      entry.parsed("durability", "fsync, written or memory", wire::parse_durability);
  policy.max_age_secs =
      entry.parsed("max_age", "0 or a duration with its unit, such as \"7d\"", parse_max_age);
  policy.max_bytes = entry.size("max_bytes");
  policy.compact = entry.parsed("compact", "true or false", [](const std::string& given) {
    return given == "true" || given == "false" ? std::optional{given == "true"} : std::nullopt;
  });
  if (const auto* settings = entry.find("settings"); settings != nullptr && settings->is_table())
    read_topic_settings(entry, *settings->as_table(), {}, policy);
  else if (settings != nullptr)
    entry.reject(*settings, "settings has to be a table, such as { cleanup.policy = \"compact\" }");
  take_kafka_size(policy.settings);
  if (policy.compact.value_or(false) && !wire::is_compacted(policy.settings) &&
      std::ranges::contains(policy.settings, "cleanup.policy", &wire::topic_setting::name))
    entry.reject("compact", "compact = true needs a cleanup.policy with compact, or none");
  const auto name = entry.text("name");
  if (!name)
    return;
  if (!wire::valid_topic_name(*name))
    entry.reject("name",
                 "'" + *name + "' is not a topic name: " + std::string{wire::topic_name_rule});
  else if (wire::is_reserved_topic_name(*name))
    entry.reject("name", "'" + *name + "' is the name of an internal log of LANCE or Kafka");
  entry.add_once(into.topics, *name, {std::move(policy), entry.line()});
}

void read_user_entry(entry_reader& entry, manifest& into) {
  if (entry.find("password") != nullptr)
    return entry.reject("password", "the file takes no passwords: use password_file or "
                                    "password_env");
  entry.expect_keys({"name", "password_file", "password_env"}, 1);
  const auto file = entry.text("password_file");
  const auto variable = entry.text("password_env");
  const std::string source = variable ? "password_env" : file ? "password_file" : "name";
  if (file && variable)
    entry.reject(source, "use either password_file or password_env");
  if (file == "" || variable == "")
    entry.reject(source, source + " is empty");
  const auto name = entry.text("name");
  if (!name)
    return;
  if (!cluster::valid_user_name(*name))
    entry.reject("name", std::string{cluster::user_name_rule});
  entry.add_once(into.users, *name,
                 {.password_file = file.value_or(""),
                  .password_env = variable.value_or(""),
                  .line = entry.line(source)});
}

void read_acl_entry(entry_reader& entry, manifest& into) {
  entry.expect_keys(
      {"principal", "operations", "resource", "name", "pattern", "host", "permission"}, 3);
  const auto word = [&](const char* key, const char* usual, auto first) {
    return entry.acl_word(key, entry.text(key).value_or(usual), first);
  };
  wire::acl acl;
  acl.principal = entry.text("principal").value_or("");
  acl.resource = word("resource", "topic", wire::acl_resource::topic);
  acl.pattern = word("pattern", "literal", wire::acl_pattern::literal);
  acl.permission = word("permission", "allow", wire::acl_permission::deny);
  acl.host = entry.text("host").value_or(acl.host);
  if (acl.resource == wire::acl_resource::cluster)
    acl.name = wire::acl_cluster_name;
  acl.name = entry.text("name").value_or(acl.name);
  for (const auto& operation : entry.texts("operations")) {
    acl.operation = entry.acl_word("operations", operation, wire::acl_operation::all);
    into.acls.emplace(acl, entry.line());
  }
  if (const auto why = why_invalid(acl); entry.is_valid() && !why.empty())
    entry.reject(acl.principal.find(':') == std::string::npos ? "principal" : "name",
                 std::string{why});
}

void read_rule_entry(entry_reader& entry, manifest& into) {
  entry.expect_keys({"identity", "rights", "topics"}, 3);
  const auto identity = identity_named(entry.text("identity").value_or(""));
  std::uint8_t rights = 0;
  for (const auto& word : entry.texts("rights"))
    if (const auto bits = cluster::parse_rights(word))
      rights |= *bits;
    else
      entry.reject("rights", "rights: '" + word +
                                 "' is not one of produce, consume, group, create, describe, "
                                 "admin, all");
  for (const auto& pattern : entry.texts("topics")) {
    if (std::string why;
        entry.is_valid() && !cluster::access_rules{}.add({identity, rights, {pattern}}, why))
      entry.reject(cluster::valid_identity(identity) ? "topics" : "identity", why);
    auto& rule = into.rules[{identity, pattern}];
    rule.rights |= rights;
    rule.line = entry.line();
  }
}

void read_quota_entry(entry_reader& entry, manifest& into) {
  entry.expect_keys({"identity", "ingest", "fetch"}, 1);
  const wire::quota_facts limits{quota_subject_named(entry.text("identity").value_or("")),
                                 entry.size("ingest"), entry.size("fetch")};
  if (!entry.is_valid())
    return;
  if (!cluster::quota_subject::parse(limits.identity))
    entry.reject("identity",
                 "'" + limits.identity +
                     "' is not an identity: use User:NAME, token:NAME, cert:NAME, client:ID, "
                     "'User:NAME client:ID', or *");
  if (!limits.ingest && !limits.fetch)
    entry.reject("identity", "a quota needs ingest, fetch or both");
  entry.add_once(into.quotas, limits.identity, {limits, entry.line()});
}

manifest_mistakes read_manifest_entries(const toml::table& root, manifest& into) {
  manifest_mistakes mistakes;
  entry_reader top{root, mistakes};
  top.expect_keys({"topics", "users", "acls", "rules", "quotas", "incomplete"}, 0);
  for (const auto& kind : top.texts("incomplete")) {
    if (kind != "topics" && kind != "quotas")
      top.reject("incomplete", "incomplete: '" + kind + "' is not one of topics, quotas");
    into.incomplete.insert(kind);
  }
  const auto read_list = [&](const std::string& key, void (*read)(entry_reader&, manifest&)) {
    const auto* node = top.find(key);
    if (node == nullptr)
      return;
    const auto* list = node->as_array();
    if (list == nullptr || !(list->empty() || list->is_array_of_tables()))
      return top.reject(key, "begin each entry with [[" + key + "]], in double brackets");
    for (const auto& each : *list) {
      entry_reader entry{*each.as_table(), mistakes};
      read(entry, into);
    }
  };
  read_list("topics", read_topic_entry);
  read_list("users", read_user_entry);
  read_list("acls", read_acl_entry);
  read_list("rules", read_rule_entry);
  read_list("quotas", read_quota_entry);
  into.blank = root.empty();
  into.lists_topics = root.contains("topics");
  return mistakes;
}

} // namespace

tried<manifest> parse_manifest(std::string_view bytes, const std::string& file) {
  const auto text = runtime::plain_text(bytes);
  if (!text)
    return gives_up(exit_code::usage, file + ": " + text.error());
  manifest wanted{.file = file};
  if (const auto line = runtime::too_deep_toml_line(*text))
    return gives_up(exit_code::usage, wanted.place(*line) + std::string{runtime::toml_too_deep});
  manifest_mistakes mistakes;
  try {
    mistakes = read_manifest_entries(toml::parse(std::string_view{*text}), wanted);
  } catch (const toml::parse_error& broken) {
    mistakes.emplace(broken.source().begin.line,
                     "invalid TOML: " + std::string{broken.description()});
  }
  if (mistakes.empty())
    return wanted;
  constexpr std::size_t shown_max = 20;
  std::string lines;
  std::size_t count = 0;
  for (const auto& [line, why] : mistakes)
    if (++count <= shown_max)
      lines += (lines.empty() ? "" : "\n") + printable_in_line(wanted.place(line) + why);
  if (count > shown_max)
    lines += "\nand " + show_count(count - shown_max, "more mistake");
  return gives_up(exit_code::usage, lines);
}

} // namespace lance::client::cli
