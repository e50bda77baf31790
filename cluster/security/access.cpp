#include "cluster/security/access.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "cluster/entries/words.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/saved_text.hpp"
#include "wire/identity.hpp"

namespace lance::cluster {

namespace {

constexpr std::string_view rules_first_line = "# lance access 1";
constexpr std::string_view rules_of_any_version = "# lance access ";
constexpr std::size_t word_bytes_max = 1024;
constexpr std::size_t name_bytes_max = 255; // of a topic or group
constexpr std::string_view escaped_letters = "*,\\\"'";

constexpr std::array<std::pair<std::string_view, std::uint8_t>, 7> right_words{
    {{"produce", static_cast<std::uint8_t>(right::produce)},
     {"consume", static_cast<std::uint8_t>(right::consume)},
     {"group", static_cast<std::uint8_t>(right::group)},
     {"create", static_cast<std::uint8_t>(right::create)},
     {"describe", static_cast<std::uint8_t>(right::describe)},
     {"admin", static_cast<std::uint8_t>(right::admin)},
     {"all", all_rights}}};

// Calls take(part) for each part between commas; false from it ends with false.
template <class Take>
bool each_part(std::string_view list, Take take) {
  for (;;) {
    const auto end = std::min(list.find(','), list.size());
    if (!take(list.substr(0, end)))
      return false;
    if (end == list.size())
      return true;
    list.remove_prefix(end + 1);
  }
}

// Of topics: what the rules of all versions hold.
bool plain_letter(char c) noexcept {
  return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
         c == '_' || c == '*';
}

bool valid_pattern(std::string_view pattern) noexcept {
  std::size_t letters = 0;
  for (std::size_t i = 0; i < pattern.size(); ++i, ++letters) {
    const char c = pattern[i];
    if (c <= ' ' || c > '~')
      return false;
    if (c == '\\') {
      if (++i == pattern.size() || escaped_letters.find(pattern[i]) == std::string_view::npos)
        return false;
    } else if (c != '*' && escaped_letters.find(c) != std::string_view::npos) {
      return false;
    }
  }
  return letters > 0 && letters <= name_bytes_max;
}

} // namespace

bool valid_identity(std::string_view identity) noexcept {
  if (wire::is_group_identity(identity))
    return identity.size() <= word_bytes_max && !wire::name_in(identity).empty();
  const auto rest = [&](std::string_view kind) {
    return identity.starts_with(kind) && identity.size() > kind.size();
  };
  return identity.size() <= word_bytes_max &&
         (identity == "*" || identity == anonymous_identity || rest("token:") || rest("cert:")) &&
         std::all_of(identity.begin(), identity.end(), [](char c) { return c > ' ' && c <= '~'; });
}

std::string_view name_of(right which) noexcept {
  for (const auto& [word, bits] : right_words)
    if (bits == static_cast<std::uint8_t>(which))
      return word;
  return "?";
}

std::string text_of_rights(std::uint8_t rights) {
  if (rights == all_rights)
    return "all";
  std::string text;
  for (const auto& [word, bits] : right_words)
    if (bits != all_rights && (rights & bits) != 0)
      text += (text.empty() ? "" : ",") + std::string{word};
  return text;
}

bool matches(std::string_view pattern, std::string_view name) noexcept {
  // Greedy with one point to come back to: linear in practice, quadratic at worst, never more.
  std::size_t at = 0;
  std::size_t in = 0;
  auto star = std::string_view::npos;
  std::size_t star_at = 0;
  const auto escaped = [&] { return pattern[at] == '\\' && at + 1 < pattern.size(); };
  while (in < name.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = at++;
      star_at = in;
    } else if (at < pattern.size() && pattern[at + (escaped() ? 1 : 0)] == name[in]) {
      at += escaped() ? 2 : 1;
      ++in;
    } else if (star != std::string_view::npos) {
      at = star + 1;
      in = ++star_at;
    } else {
      return false;
    }
  }
  while (at < pattern.size() && pattern[at] == '*')
    ++at;
  return at == pattern.size();
}

std::vector<std::string> split_patterns(std::string_view list) {
  std::vector<std::string> parts(1);
  for (std::size_t i = 0; i < list.size(); ++i)
    if (list[i] == ',')
      parts.emplace_back();
    else if (parts.back() += list[i]; list[i] == '\\' && i + 1 < list.size())
      parts.back() += list[++i];
  return parts;
}

std::uint32_t level_of(const access_rule& rule) noexcept {
  if (wire::is_group_identity(rule.identity))
    return runtime::principals_level;
  if ((rule.rights & ~all_rights) != 0)
    return 3;
  const bool plain = rule.identity != anonymous_identity &&
                     std::all_of(rule.topics.begin(), rule.topics.end(), [](const auto& pattern) {
                       return std::all_of(pattern.begin(), pattern.end(), plain_letter);
                     });
  return plain ? 1 : 2;
}

result<std::uint8_t> parse_rights(std::string_view text) noexcept {
  std::uint8_t rights = 0;
  const bool good = each_part(text, [&](std::string_view part) {
    for (const auto& [word, bits] : right_words)
      if (part == word) {
        rights = static_cast<std::uint8_t>(rights | bits);
        return true;
      }
    return false;
  });
  if (!good)
    return fail(errc::bad_format);
  return rights;
}

result<access_rules> access_rules::parse(std::string_view text, std::size_t& line,
                                         std::string& why) {
  access_rules made;
  line = 1;
  if (why = runtime::why_no_text(text); !why.empty())
    return fail(errc::bad_format);
  const auto read =
      each_line(text, rules_of_any_version, line, [&](auto identity, auto rest) -> result<> {
        const auto rights = next_word(rest);
        const auto names = next_word(rest);
        if (names.empty() || !ends_here(rest)) {
          why = "a rule is three words: identity, rights, names; separate names by commas, without "
                "spaces";
          return fail(errc::bad_format);
        }
        const auto parsed = parse_rights(rights);
        if (!parsed) {
          why = "rights are produce, consume, group, create, describe, admin or all, separated by "
                "commas";
          return fail(errc::bad_format);
        }
        return made.add({std::string{identity}, *parsed, split_patterns(names)}, why);
      });
  if (read)
    return made;
  if (read.error().code == errc::unsupported)
    why = "it was written by a newer version";
  return tl::unexpected{read.error()};
}

std::string access_rules::text() const {
  std::string made{rules_first_line};
  made += '\n';
  for (const auto& rule : rules_) {
    made += rule.identity + ' ' + text_of_rights(rule.rights);
    for (std::size_t i = 0; i < rule.topics.size(); ++i)
      made += (i == 0 ? ' ' : ',') + rule.topics[i];
    made += '\n';
  }
  return made;
}

result<> access_rules::add(access_rule rule, std::string& why) {
  if (!valid_identity(rule.identity)) {
    why = "an identity is token:<name>, group:<name>, cert:<subjectAltName>, anonymous, or * for "
          "all authenticated clients; without quotes, and with %20 for a blank";
    return fail(errc::bad_format);
  }
  if (rule.rights == 0 || (rule.rights & ~known_rights) != 0) {
    why = "a rule needs at least one right";
    return fail(errc::bad_format);
  }
  if (rule.topics.empty() || rule.topics.size() > topics_of_rule_max ||
      !std::all_of(rule.topics.begin(), rule.topics.end(), valid_pattern)) {
    why = "a rule has 1 to 100 names of topics or groups, without spaces or quotes; * matches any "
          "characters, and a backslash escapes * , \\ \" and '";
    return fail(errc::bad_format);
  }
  if (rules_.size() >= access_rules_max) {
    why = "the maximum is 10,000 rules";
    return fail(errc::throttled);
  }
  places_[rule.identity].push_back(rules_.size());
  rules_.push_back(std::move(rule));
  return {};
}

std::size_t access_rules::remove(std::string_view identity) {
  const auto gone =
      std::erase_if(rules_, [&](const auto& each) { return each.identity == identity; });
  places_.clear();
  for (std::size_t i = 0; i < rules_.size(); ++i)
    places_[rules_[i].identity].push_back(i);
  return gone;
}

bool access_rules::know_anonymous() const noexcept {
  return std::any_of(rules_.begin(), rules_.end(),
                     [](const auto& each) { return each.identity == anonymous_identity; });
}

bool access_rules::apply_to(std::span<const std::string> identities) const noexcept {
  return std::ranges::any_of(identities, [&](const auto& each) {
    return places_.contains(each) || (each != anonymous_identity && places_.contains("*"));
  });
}

std::uint8_t access_rules::rights_of(std::span<const std::string> identities,
                                     std::string_view topic) const noexcept {
  std::uint8_t rights = 0;
  if (identities.empty())
    return rights;
  static const std::string all_known{"*"};
  const auto add_rights_of = [&](const std::string& identity) {
    const auto found = places_.find(identity);
    if (found == places_.end())
      return;
    for (const auto place : found->second)
      if (const auto& rule = rules_[place];
          std::any_of(rule.topics.begin(), rule.topics.end(),
                      [&](const auto& pattern) { return matches(pattern, topic); }))
        rights = static_cast<std::uint8_t>(rights | rule.rights);
  };
  if (identities.front() != anonymous_identity)
    add_rights_of(all_known);
  for (const auto& each : identities)
    if (each != all_known)
      add_rights_of(each);
  return rights;
}

bool access_rules::allow(std::span<const std::string> identities, right wanted,
                         std::string_view topic) const noexcept {
  auto enough = static_cast<std::uint8_t>(wanted);
  if (wanted == right::create)
    enough |= static_cast<std::uint8_t>(right::admin);
  return (rights_of(identities, topic) & enough) != 0;
}

bool access_rules::allow_any(std::span<const std::string> identities,
                             std::string_view topic) const noexcept {
  return rights_of(identities, topic) != 0;
}

} // namespace lance::cluster
