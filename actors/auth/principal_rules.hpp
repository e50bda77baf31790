// Maps the subject of a certificate to a user, by rules in the syntax of Kafka's
// `ssl.principal.mapping.rules`: `DEFAULT` or `RULE:pattern/replacement/[L|U]`, with commas between
// them. The first rule whose pattern matches the whole subject decides. Patterns are those of RE2,
// so matching takes linear time.
//
// The rules do not change after parse(), and any thread may use them.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/result.hpp"

namespace lance::actors {

class principal_rules {
 public:
  static constexpr std::size_t text_bytes_max = 16'384;
  /// A longer name of a user does not fit into an ACL.
  static constexpr std::size_t name_bytes_max = 1'019;

  /// The error is a sentence. Without any rule, each subject is its own user.
  [[nodiscard]] static tl::expected<principal_rules, std::string> parse(std::string_view text);

  /// Returns the name of the user, or a sentence that says why the subject has none.
  [[nodiscard]] tl::expected<std::string, std::string> user_of(std::string_view subject) const;
  /// Tells whether a rule applies to the subject, whatever name it gives.
  [[nodiscard]] bool matches(std::string_view subject) const;

 private:
  struct rule;
  using rule_list = std::vector<std::shared_ptr<const rule>>;

  [[nodiscard]] rule_list::const_iterator first_match(std::string_view subject) const;

  rule_list rules_; ///< Null stands for `DEFAULT`.
};

} // namespace lance::actors
