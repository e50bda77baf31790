#include "wire/topic_settings.hpp"

#include <algorithm>
#include <charconv>

#include "wire/frame.hpp"

namespace lance::wire {

namespace {

// The validation of cleanup.policy admits only the items `compact` and `delete`.
bool cleanup_has(const topic_settings& all, std::string_view item) noexcept {
  const auto policy = value_of(all, "cleanup.policy");
  return policy.empty() ? item == "delete" : policy.find(item) != std::string_view::npos;
}

// Earlier versions stored negative limits, which count as not set.
std::int64_t limit_or(const topic_settings& all, std::string_view name,
                      std::int64_t default_value) noexcept {
  const auto number = number_in(value_of(all, name));
  return number && *number >= 0 ? *number : default_value;
}

auto place_of(auto& all, std::string_view name) noexcept {
  return std::ranges::lower_bound(all, name, {}, &topic_setting::name);
}

} // namespace

std::optional<std::int64_t> number_in(std::string_view value) noexcept {
  std::int64_t number = 0;
  const auto* const end = value.data() + value.size();
  const auto [at, fault] = std::from_chars(value.data(), end, number);
  return fault == std::errc{} && at == end ? std::optional{number} : std::nullopt;
}

std::string_view without_blanks(std::string_view text) noexcept {
  const auto is_blank = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
  while (!text.empty() && is_blank(text.front()))
    text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back()))
    text.remove_suffix(1);
  return text;
}

std::vector<std::string_view> items_of(std::string_view list) {
  std::vector<std::string_view> items;
  if (without_blanks(list).empty())
    return items;
  for (std::size_t from = 0; from <= list.size();) {
    const auto comma = std::min(list.find(',', from), list.size());
    items.push_back(without_blanks(list.substr(from, comma - from)));
    from = comma + 1;
  }
  return items;
}

std::string_view value_of(const topic_settings& all, std::string_view name) noexcept {
  const auto found = place_of(all, name);
  return found == all.end() || found->name != name ? std::string_view{} : found->value;
}

void set(topic_settings& all, std::string_view name, std::string_view value) {
  const auto found = place_of(all, name);
  if (found != all.end() && found->name == name)
    found->value = value;
  else
    all.insert(found, {std::string{name}, std::string{value}});
}

void merge(topic_settings& all, const topic_settings& changes) {
  for (const auto& each : changes)
    set(all, each.name, each.value);
  std::erase_if(all, [](const auto& each) { return each.value.empty(); });
}

bool has_long_value(const topic_settings& all) noexcept {
  return std::ranges::any_of(
      all, [](const auto& each) { return each.value.size() > setting_value_bytes_max; });
}

bool is_compacted(const topic_settings& all) noexcept {
  return cleanup_has(all, "compact");
}

bool has_retention(const topic_settings& all) noexcept {
  return cleanup_has(all, "delete");
}

std::uint32_t batch_bytes_max(const topic_settings& all) noexcept {
  constexpr std::int64_t most = payload_bytes_max;
  return static_cast<std::uint32_t>(std::min(limit_or(all, "max.message.bytes", most), most));
}

timestamp_rules timestamp_rules_of(const topic_settings& all) noexcept {
  const timestamp_rules defaults;
  return {value_of(all, "message.timestamp.type") == "LogAppendTime",
          limit_or(all, "message.timestamp.before.max.ms", defaults.before_max_ms),
          limit_or(all, "message.timestamp.after.max.ms", defaults.after_max_ms)};
}

} // namespace lance::wire
