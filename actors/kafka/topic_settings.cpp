#include "actors/kafka/topic_settings.hpp"

#include <algorithm>
#include <limits>
#include <span>
#include <unordered_set>

#include "runtime/released_formats.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/kept_groups.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::actors::kafka {

namespace {

using wire::setting_type;
using wire::kafka::error_code;

/// All settings of a topic with their longest values take about half of this. The bound limits the
/// work on a request that repeats them.
constexpr std::size_t named_bytes_max = 128 * KiB;

tl::unexpected<topic_error> setting_error(std::string_view name, std::string_view why,
                                          error_code code = error_code::invalid_config) {
  return tl::unexpected{topic_error{
      code, std::string{name.substr(0, wire::setting_name_bytes_max)} + ": " + std::string{why}}};
}

// Clients read a limit as a signed number, in which -1 means none.
std::string limit_text(std::uint64_t value, std::uint64_t factor = 1) {
  constexpr std::uint64_t most = std::numeric_limits<std::int64_t>::max();
  return value == 0 ? "-1" : std::to_string(value > most / factor ? most : value * factor);
}

// Joins the items that are not in `left_out`, each once.
std::string joined_items(std::span<const std::string_view> items,
                         std::unordered_set<std::string_view> left_out = {}) {
  std::string text;
  bool first = true;
  for (const auto item : items)
    if (left_out.insert(item).second)
      text.append(std::exchange(first, false) ? "" : ",").append(item);
  return text;
}

std::string changed_list(std::string_view list, std::string_view change, bool appends) {
  auto items = wire::items_of(list == wire::empty_list ? std::string_view{} : list);
  const auto named = wire::items_of(change);
  if (!appends)
    return joined_items(items, {named.begin(), named.end()});
  items.insert(items.end(), named.begin(), named.end());
  return joined_items(items);
}

// Returns the value as Kafka shows it, which accepts blanks, a plus sign, and `True` or `FALSE`.
std::string canonical_value(setting_type type, std::string_view given) {
  auto value = wire::without_blanks(given);
  if (type == setting_type::list)
    return joined_items(wire::items_of(value));
  if (type != setting_type::text && value.size() > 1 && value[0] == '+' && value[1] != '-')
    value.remove_prefix(type == setting_type::boolean ? 0 : 1);
  std::string text{value};
  if (type == setting_type::boolean)
    for (auto& letter : text)
      letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  return text;
}

// Kafka's form is `*`, or items such as `0:1` for a partition and a broker.
bool is_replica_list(std::string_view list) {
  return list == "*" || std::ranges::all_of(wire::items_of(list), [](std::string_view item) {
           return item.empty() || (std::ranges::count(item, ':') == 1 &&
                                   item.find_first_not_of("0123456789:") == std::string_view::npos);
         });
}

// Returns why Kafka refuses a value that a topic could store, or an empty text.
std::string flaw_for_kafka(const wire::known_setting& setting, std::string_view value) {
  switch (setting.type) {
  case setting_type::integer:
  case setting_type::long_integer:
  case setting_type::real:
    return wire::bounds_flaw_of(setting, value);
  case setting_type::list:
    if (value == wire::empty_list || (setting.choices.empty() && !is_replica_list(value)))
      return "the list has an item that this setting does not take";
    break;
  case setting_type::text:
    if (std::ranges::any_of(value, [](char c) { return c < ' ' || c > '~'; }))
      return "the value has to be printable ASCII";
    break;
  case setting_type::boolean:
    break;
  }
  return {};
}

// Without the setting, a topic's retention counts as set wherever it is not the node's default.
setting retention_setting(const wire::known_setting& known, const wire::topic_policy& policy,
                          std::uint64_t retention_s) {
  const bool is_age = known.name == wire::retention_ms_setting;
  const auto limit = (is_age ? policy.max_age_secs : policy.max_bytes).value_or(0);
  setting one{known.name, limit_text(limit, is_age ? 1000 : 1), known.type};
  if (limit != (is_age ? retention_s : 0))
    one.source = setting_source::topic;
  else if (one.value != known.default_value)
    one.source = setting_source::broker;
  return one;
}

bool is_retention(std::string_view name) noexcept {
  return name == wire::retention_ms_setting || name == wire::retention_bytes_setting;
}

} // namespace

void settings_change::remove_all() {
  remove(wire::retention_ms_setting);
  remove(wire::retention_bytes_setting);
  for (const auto& name : inheritable_)
    remove(name);
  // The client has not seen LANCE's own settings.
  for (const auto& each : current_)
    if (each.name != wire::keep_for_setting && each.name != wire::retention_rule_setting)
      remove(each.name);
}

// A change of the policy's retention removes the setting that repeated it.
void settings_change::remove(std::string_view name) {
  if (std::ranges::contains(inheritable_, name))
    wire::set(members_.settings, name, wire::inherit_value);
  else if (name == wire::retention_ms_setting)
    members_.max_age_secs = retention_s_;
  else if (name == wire::retention_bytes_setting)
    members_.max_bytes = 0;
  else
    wire::set(members_.settings, name, {});
}

topic_outcome<> settings_change::apply(config_operation operation, std::string_view name,
                                       const std::optional<std::string_view>& value) {
  const auto* const known = wire::find_setting(name);
  if (operation < config_operation::set || operation > config_operation::subtract)
    return setting_error(name, "the operation is unknown", error_code::invalid_request);
  if (name == wire::keep_for_setting)
    return setting_error(name, "Kafka has no such setting: use lnc topic set --keep-for");
  named_bytes_ += wire::setting_name_bytes_max +
                  std::min(value.value_or("").size(), wire::long_setting_bytes_max);
  if (named_bytes_ > named_bytes_max)
    return setting_error(name, "the request has more than 128 KiB of settings for one topic",
                         error_code::invalid_request);
  if (operation == config_operation::remove) {
    if (known != nullptr) // As in Kafka, it is no error to remove what no topic can have.
      remove(name);
    return {};
  }
  if (!value)
    return setting_error(name, "it needs a value", error_code::invalid_request);
  // The length is checked before a list is split, so that the work has a bound.
  if (known == nullptr || value->size() > wire::long_setting_bytes_max)
    return setting_error(name, wire::flaw_of(name, *value));
  if (operation == config_operation::set)
    return set(*known, canonical_value(known->type, *value));
  if (known->type != setting_type::list)
    return setting_error(name, "only lists are changed in parts");
  const auto list = wire::value_of(current_, name);
  return set(*known, changed_list(list.empty() ? known->default_value : list, *value,
                                  operation == config_operation::append));
}

topic_outcome<> settings_change::set(const wire::known_setting& setting, std::string_view value) {
  const auto name = setting.name;
  const bool is_list = setting.type == setting_type::list;
  auto flaw = value.empty() && !is_list ? "it needs a value" : wire::flaw_of(name, value);
  if (flaw.empty())
    flaw = flaw_for_kafka(setting, value);
  if (!flaw.empty())
    return setting_error(name, flaw);
  auto stored = value.empty() ? wire::empty_list : value;
  if (formats_ < wire::level_of_setting(name, stored)) {
    // Retention, and an empty list that is the default, take effect without being stored.
    if (!is_retention(name) && value != setting.default_value)
      return setting_error(name,
                           "nodes of the previous version cannot follow this value: finish the "
                           "upgrade first (lnc cluster upgrade --finish)",
                           error_code::policy_violation);
    stored = {};
  }
  if (is_retention(name))
    (name == wire::retention_ms_setting ? members_.max_age_secs : members_.max_bytes) =
        wire::retention_limit_of(name, value);
  std::erase_if(members_.settings, [&](const auto& each) { return each.name == name; });
  if (!stored.empty() || !is_retention(name))
    wire::set(members_.settings, name, stored);
  return {};
}

topic_outcome<wire::topic_policy> settings_change::finish() const {
  auto known = members_; // The leader checks the inherited values.
  wire::fill_defaults(known, {});
  if (auto flaw = wire::compaction_flaw_of(current_, known.settings); !flaw.empty())
    return tl::unexpected{topic_error{error_code::invalid_config, std::move(flaw)}};
  return members_;
}

std::vector<setting> settings_of(const wire::topic_policy& policy, std::uint64_t retention_s,
                                 const wire::node_settings& node) {
  const auto limited = wire::with_limits_of(node, policy);
  std::vector<setting> all;
  all.reserve(wire::known_settings().size());
  for (const auto& known : wire::known_settings()) {
    if (const auto value = wire::value_of(policy.settings, known.name); !value.empty())
      all.push_back({known.name, value == wire::empty_list ? "" : std::string{value}, known.type,
                     setting_source::topic});
    else if (is_retention(known.name))
      all.push_back(retention_setting(known, limited, retention_s));
    else if (auto implied = wire::implied_value(known, limited, node); !implied.empty())
      all.push_back({known.name, std::move(implied), known.type, setting_source::broker});
    else if (!known.internal)
      all.push_back({known.name, std::string{known.default_value}, known.type});
  }
  return all;
}

void set_inherited_sources(std::vector<setting>& all, const std::vector<std::string>& inherited,
                           bool has_defaults) {
  for (auto& each : all)
    if (std::ranges::contains(inherited, each.name))
      each.source = each.value == wire::find_setting(each.name)->default_value
                        ? setting_source::default_value
                        : setting_source::broker;
    else if (has_defaults && each.name == wire::retention_ms_setting)
      each.source = setting_source::topic;
}

std::vector<setting> throttle_settings_of(const wire::throttle_table& table,
                                          std::optional<node_id> node) {
  std::vector<setting> all;
  for (const auto& each : wire::throttle_settings) {
    const auto own = node ? wire::own_rate_of(table, node, each.rate) : std::nullopt;
    if (const auto rate = own ? own : wire::own_rate_of(table, std::nullopt, each.rate))
      all.push_back({each.name, std::to_string(*rate), setting_type::long_integer,
                     own ? setting_source::dynamic_broker : setting_source::dynamic_default});
  }
  return all;
}

topic_outcome<> change_throttle(wire::throttle_change& change, config_operation operation,
                                std::string_view name,
                                const std::optional<std::string_view>& value) {
  const auto* const known =
      std::ranges::find(wire::throttle_settings, name, &wire::throttle_setting::name);
  if (known == wire::throttle_settings.end())
    return setting_error(name,
                         "only the throttles of a broker can be changed; a node has its other "
                         "settings in its file",
                         error_code::invalid_request);
  auto& rate = change.rates.*known->rate;
  if (rate)
    return setting_error(name, "the request names it twice", error_code::invalid_request);
  if (operation == config_operation::remove) {
    rate = wire::throttle_removed;
    return {};
  }
  if (operation == config_operation::append || operation == config_operation::subtract)
    return setting_error(name, "only lists are changed in parts");
  if (operation != config_operation::set)
    return setting_error(name, "the operation is unknown", error_code::invalid_request);
  const auto number =
      wire::number_in(canonical_value(setting_type::long_integer, value.value_or(""))).value_or(-1);
  if (number < 0)
    return setting_error(name, "the value has to be a whole number of bytes per second, from 0 on",
                         error_code::invalid_request);
  rate = static_cast<std::uint64_t>(number);
  return {};
}

std::vector<setting> settings_of(const broker_facts& broker) {
  const auto number = [](std::uint64_t value) { return std::to_string(value); };
  const auto replicas = std::min(broker.nodes, 3U);
  using enum wire::setting_type;
  std::vector<setting> all{
      {"advertised.listeners", broker.listener + "://" + broker.address, list},
      {"auto.create.topics.enable", broker.auto_create ? "true" : "false", boolean},
      {"default.replication.factor", number(replicas), integer},
      {"log.cleanup.policy", "delete", list},
      {"log.local.retention.bytes", "-2", long_integer},
      {"log.local.retention.ms", "-2", long_integer},
      {"log.message.timestamp.type", "CreateTime", text},
      {"log.remote.copy.lag.bytes", "-1", long_integer},
      {"log.remote.copy.lag.ms", "0", long_integer},
      {"log.retention.bytes", "-1", long_integer},
      {"log.retention.ms", limit_text(broker.retention_s, 1000), long_integer},
      {"message.max.bytes", "16777216", integer},
      {"min.insync.replicas", number(replicas / 2 + 1), integer},
      {"num.partitions", number(broker.num_partitions), integer},
      {"offsets.retention.minutes",
       number(broker.group_retention_s == 0
                  ? 2'147'483'647
                  : std::min<std::uint64_t>((broker.group_retention_s + 59) / 60, 2'147'483'647)),
       integer},
      {"remote.log.storage.system.enable", broker.has_bucket ? "true" : "false", boolean},
  };
  for (auto& each : all)
    each.source = setting_source::broker;
  return all;
}

} // namespace lance::actors::kafka
