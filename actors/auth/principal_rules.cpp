#include "actors/auth/principal_rules.hpp"

#include <algorithm>
#include <clocale>
#include <cstdlib>
#include <cwchar>
#include <cwctype>
#include <optional>
#include <utility>

#include <re2/re2.h>

#include "runtime/types.hpp"
#include "wire/identity.hpp"

namespace lance::actors {

namespace {

using rule_fault = tl::unexpected<std::string>;

/// A replacement is a row of literal texts, each followed by a group of the match or by nothing.
struct replacement_part {
  std::string literal{};
  int group = -1;
};

RE2::Options mapping_options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_max_mem(1 * MiB);
  return options;
}

void skip_rule_blanks(std::string_view& text) noexcept {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

// Takes a pattern or a replacement, and the slash that ends it. A backslash protects a slash.
std::optional<std::string_view> take_rule_field(std::string_view& text) noexcept {
  for (std::size_t at = 0; at < text.size(); at += text[at] == '\\' ? 2 : 1)
    if (text[at] == '/') {
      const auto field = text.substr(0, at);
      text.remove_prefix(at + 1);
      return field;
    }
  return std::nullopt;
}

bool begins_with_digit(std::string_view text) noexcept {
  return !text.empty() && text.front() >= '0' && text.front() <= '9';
}

// A replacement refers to the pattern's groups as Kafka's does: `$12` is group 12 if that exists,
// and else group 1 and a "2". A reference to a group that the pattern lacks is literal text.
tl::expected<std::vector<replacement_part>, std::string> parse_replacement(std::string_view text,
                                                                           const RE2& pattern) {
  std::vector<replacement_part> parts(1);
  const int groups = pattern.NumberOfCapturingGroups();
  const auto take = [&text] {
    const char first = text.front();
    text.remove_prefix(1);
    return first;
  };
  while (!text.empty()) {
    const char next = take();
    if (next != '$') {
      parts.back().literal += next == '\\' && !text.empty() ? take() : next;
    } else if (text.starts_with('{')) {
      const auto end = text.find('}');
      const auto& named = pattern.NamedCapturingGroups();
      const auto found = named.find(std::string{text.substr(1, end - 1)});
      if (end == std::string_view::npos || found == named.end())
        return rule_fault{"the replacement names a group that the pattern lacks"};
      text.remove_prefix(end + 1);
      parts.back().group = found->second;
      parts.emplace_back();
    } else if (!begins_with_digit(text)) {
      return rule_fault{"a $ in the replacement needs the number of a group, or a backslash"};
    } else if (text.front() - '0' > groups) {
      parts.back().literal += '$';
    } else {
      int group = take() - '0';
      while (begins_with_digit(text) && group * 10 + (text.front() - '0') <= groups)
        group = group * 10 + (take() - '0');
      parts.back().group = group;
      parts.emplace_back();
    }
  }
  return parts;
}

// Java writes a named group as `(?<name>`, and older versions of RE2 only know `(?P<name>`.
std::string in_syntax_of_re2(std::string_view pattern) {
  std::string text;
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const auto rest = pattern.substr(at);
    if (rest.starts_with("(?<") && !rest.starts_with("(?<=") && !rest.starts_with("(?<!")) {
      text += "(?P";
      ++at;
    } else if (rest.starts_with('\\')) {
      text += rest.substr(0, 2);
      ++at;
    } else {
      text += rest.front();
    }
  }
  return text;
}

// Changes the case of valid UTF-8. Letters beyond ASCII need the C library's locale C.UTF-8.
std::optional<std::string> in_case(std::string text, bool upper) {
  if (std::ranges::all_of(text, [](unsigned char code) { return code < 0x80; })) {
    for (char& each : text)
      if (upper ? each >= 'a' && each <= 'z' : each >= 'A' && each <= 'Z')
        each = static_cast<char>(each ^ 0x20);
    return text;
  }
  static const auto unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  if (unicode == nullptr)
    return std::nullopt;
  auto* const previous = ::uselocale(unicode);
  std::wstring letters(text.size(), L'\0');
  letters.resize(
      std::min(std::mbstowcs(letters.data(), text.c_str(), letters.size()), letters.size()));
  std::wstring changed;
  for (const wchar_t each : letters) {
    const auto letter = std::char_traits<wchar_t>::to_int_type(each);
    if (upper && each == L'\u00df')
      changed += L"SS";
    else if (!upper && each == L'\u0130')
      changed += L"i\u0307";
    else
      changed += static_cast<wchar_t>(upper ? std::towupper(letter) : std::towlower(letter));
  }
  text.assign(4 * changed.size(), '\0');
  text.resize(std::min(std::wcstombs(text.data(), changed.c_str(), text.size()), text.size()));
  ::uselocale(previous);
  return text;
}

} // namespace

struct principal_rules::rule {
  explicit rule(const std::string& expression) : pattern(expression, mapping_options()) {}

  /// Replaces every match as Java's replaceAll() does, which Kafka calls. So a pattern without `^`
  /// that also matches the empty end of the subject is replaced twice.
  [[nodiscard]] std::string replace_all(std::string_view subject) const {
    const re2::StringPiece whole{subject.data(), subject.size()};
    std::vector<re2::StringPiece> groups(
        static_cast<std::size_t>(pattern.NumberOfCapturingGroups()) + 1);
    std::string name;
    std::size_t copied = 0;
    for (std::size_t from = 0; from <= subject.size() && name.size() <= name_bytes_max &&
                               pattern.Match(whole, from, subject.size(), RE2::UNANCHORED,
                                             groups.data(), static_cast<int>(groups.size()));) {
      const auto begin = static_cast<std::size_t>(groups[0].data() - subject.data());
      name += subject.substr(copied, begin - copied);
      for (const auto& [literal, group] : replacement) {
        name += literal;
        if (group >= 0 && name.size() <= name_bytes_max) {
          const auto& matched = groups[static_cast<std::size_t>(group)];
          name.append(matched.begin(), matched.end());
        }
      }
      from = copied = begin + groups[0].size();
      if (groups[0].empty()) // The next search begins one character later.
        do
          ++from;
        while (from < subject.size() &&
               (static_cast<unsigned char>(subject[from]) & 0xc0U) == 0x80U);
    }
    return name.append(subject.substr(copied));
  }

  RE2 pattern;
  std::vector<replacement_part> replacement;
  std::optional<bool> upper_case; ///< Without a value the case stays.
};

tl::expected<principal_rules, std::string> principal_rules::parse(std::string_view text) {
  if (text.size() > text_bytes_max)
    return rule_fault{"the rules have at most 16 KiB"};
  principal_rules made;
  const auto take_word = [&text](std::string_view word) {
    const bool found = text.starts_with(word);
    text.remove_prefix(found ? word.size() : 0);
    return found;
  };
  for (skip_rule_blanks(text); !text.empty(); skip_rule_blanks(text)) {
    const auto refuse = [number = made.rules_.size() + 1](const std::string& why) {
      return rule_fault{"rule " + std::to_string(number) + ": " + why};
    };
    if (take_word(","))
      continue;
    if (take_word("DEFAULT")) {
      made.rules_.emplace_back();
    } else {
      const auto pattern = take_word("RULE:") ? take_rule_field(text) : std::nullopt;
      const auto replacement = pattern ? take_rule_field(text) : std::nullopt;
      if (!replacement)
        return refuse(
            "a rule is DEFAULT or RULE:pattern/replacement/, with L or U at its end or not");
      auto added = std::make_shared<rule>(in_syntax_of_re2(*pattern));
      if (!added->pattern.ok())
        return refuse(
            "RE2 does not take the pattern (it has no lookahead and no backreferences): " +
            added->pattern.error().substr(0, 200));
      auto parts = parse_replacement(*replacement, added->pattern);
      if (!parts)
        return refuse(parts.error());
      added->replacement = *std::move(parts);
      if (take_word("L"))
        added->upper_case = false;
      else if (take_word("U"))
        added->upper_case = true;
      made.rules_.push_back(std::move(added));
    }
    skip_rule_blanks(text);
    if (!text.empty() && !text.starts_with(','))
      return refuse("a comma has to follow it; write a slash within a rule as \\/");
  }
  return made;
}

principal_rules::rule_list::const_iterator
principal_rules::first_match(std::string_view subject) const {
  return std::ranges::find_if(rules_, [&](const auto& each) {
    return each == nullptr ||
           RE2::FullMatch(re2::StringPiece{subject.data(), subject.size()}, each->pattern);
  });
}

bool principal_rules::matches(std::string_view subject) const {
  return rules_.empty() || first_match(subject) != rules_.end();
}

tl::expected<std::string, std::string> principal_rules::user_of(std::string_view subject) const {
  if (!wire::is_readable_name(subject) || subject.size() > 4 * name_bytes_max)
    return rule_fault{"the subject is empty or too long, or has control characters"};
  const auto found = first_match(subject);
  if (found == rules_.end() && !rules_.empty())
    return rule_fault{"no rule in tls.principal_rules matches the subject"};
  const auto* chosen = found == rules_.end() ? nullptr : found->get();
  std::optional name{chosen != nullptr ? chosen->replace_all(subject) : std::string{subject}};
  if (chosen != nullptr && chosen->upper_case && wire::is_readable_name(*name))
    name = in_case(*std::move(name), *chosen->upper_case);
  if (!name)
    return rule_fault{"the node needs the locale C.UTF-8 to change the case of the subject"};
  // Rules, quotas and other nodes take identities of at most 1,024 bytes.
  if (wire::user_identity(*name).size() > 1'024)
    return rule_fault{"the name of the user is too long: shorten it with tls.principal_rules"};
  if (!wire::is_readable_name(*name) || name == "*" || name == "ANONYMOUS")
    return rule_fault{"tls.principal_rules maps the subject to no name, to * or to ANONYMOUS"};
  // Other nodes take a name with a colon before its first equals sign for the user of an issuer.
  if (name->find(':') < name->find('='))
    return rule_fault{"tls.principal_rules maps the subject to a name with a colon, which only the "
                      "users of an issuer have: change the rule's replacement"};
  return *std::move(name);
}

} // namespace lance::actors
