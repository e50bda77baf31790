// Permissions on topics and consumer groups: rules, and the one question they answer. Denied unless
// a rule allows it; no rule takes anything away, so that their order says nothing.
//
//   # lance access 1
//   <identity> <rights, comma separated> <names, comma separated>
//   token:shop      produce           orders,orders-*
//   cert:spiffe://reports/nightly  consume  *
//   token:shop      group             billing.v2,team:*
//   *               consume           public-*
//   anonymous       consume           public-news   # a comment
//
// Identities (wire/identity.hpp): `token:<name>`, `group:<name>`, `cert:<subjectAltName>`, `*` for
// all that have been authenticated, or `anonymous` for clients that have not, which only rules of
// its own name let in. They match as a whole and letter by letter. Names are those of topics and
// groups. `*` in them stands for any run of characters; a backslash before `*`, `,`, a quote or
// another backslash means just that letter. Rights: produce, consume, group, create, describe,
// admin, all.
//
// Unchanging after parse(); any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "runtime/result.hpp"

namespace lance::cluster {

inline constexpr std::size_t access_rules_max = 10'000;
inline constexpr std::size_t topics_of_rule_max = 100;

enum class right : std::uint8_t {
  produce = 1,
  consume = 2,
  group = 4,
  admin = 8, ///< create, change, delete and describe
  // From format level 3 on:
  create = 16,
  describe = 32, ///< that the name exists, and its settings: every right includes it
};
/// What `all` says, since before there were more.
inline constexpr std::uint8_t all_rights = 15;
inline constexpr std::uint8_t known_rights = 63;
[[nodiscard]] std::string_view name_of(right which) noexcept;
/// As parse_rights() takes them: "produce,consume", or "all".
[[nodiscard]] std::string text_of_rights(std::uint8_t rights);

/// The identity of clients that have shown neither a token nor a certificate.
inline constexpr std::string_view anonymous_identity = "anonymous";

struct access_rule {
  std::string identity;
  std::uint8_t rights = 0;         ///< bits of `right`
  std::vector<std::string> topics; ///< patterns for names of topics and groups, with backslashes
  friend bool operator==(const access_rule&, const access_rule&) = default;
};

/// The format level from which on nodes read this rule.
[[nodiscard]] std::uint32_t level_of(const access_rule& rule) noexcept;

/// As a rule may name it, in the form above.
[[nodiscard]] bool valid_identity(std::string_view identity) noexcept;

class access_rules {
 public:
  /// Errors: bad_format, with the line in `line` (from 1) and what is wrong in `why`; unsupported
  /// for a first line of a newer version; throttled beyond access_rules_max.
  static result<access_rules> parse(std::string_view text, std::size_t& line, std::string& why);
  [[nodiscard]] std::string text() const;

  /// Errors: bad_format with `why`, throttled.
  result<> add(access_rule rule, std::string& why);
  /// Takes the rules of the identity away; how many there were.
  std::size_t remove(std::string_view identity);

  /// Whether somebody known by these identities (one at least, or nothing is allowed) may do this.
  [[nodiscard]] bool allow(std::span<const std::string> identities, right wanted,
                           std::string_view topic) const noexcept;
  /// The same for any of the rights: may they know that the topic is there?
  [[nodiscard]] bool allow_any(std::span<const std::string> identities,
                               std::string_view topic) const noexcept;

  /// Tells whether there is any rule for one of these identities.
  [[nodiscard]] bool apply_to(std::span<const std::string> identities) const noexcept;

  /// Tells whether a rule names exactly this identity.
  [[nodiscard]] bool names(const std::string& identity) const { return places_.contains(identity); }

  /// Whether a rule names anonymous clients.
  [[nodiscard]] bool know_anonymous() const noexcept;

  [[nodiscard]] const std::vector<access_rule>& rules() const noexcept { return rules_; }

 private:
  [[nodiscard]] std::uint8_t rights_of(std::span<const std::string> identities,
                                       std::string_view topic) const noexcept;
  std::vector<access_rule> rules_;
  std::unordered_map<std::string, std::vector<std::size_t>> places_; ///< in rules_, by identity
};

/// A list of patterns, as it stands in a file, at its commas.
[[nodiscard]] std::vector<std::string> split_patterns(std::string_view list);
/// `*` in the pattern stands for any run of characters, `\*` for itself.
[[nodiscard]] bool matches(std::string_view pattern, std::string_view name) noexcept;

/// Reads `produce,consume` or `all`. Errors: bad_format.
[[nodiscard]] result<std::uint8_t> parse_rights(std::string_view text) noexcept;

} // namespace lance::cluster
