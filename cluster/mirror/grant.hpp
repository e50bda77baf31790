// A grant is the smallest unit of rights that a link copies: one of Kafka's ACLs, or one right of a
// LANCE rule on one pattern. The functions are pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "wire/access_commands.hpp"
#include "wire/mirror_rows.hpp"

namespace lance::cluster::mirror {

struct rule_grant {
  std::string identity{};
  std::uint8_t right = 0; ///< One bit of cluster::right.
  std::string pattern{};
  static void layout(auto& self, auto& io) {
    io(self.identity, {.bytes_max = wire::access_text_bytes_max});
    io(self.right);
    io(self.pattern, {.bytes_max = wire::access_text_bytes_max});
  }
  friend auto operator<=>(const rule_grant&, const rule_grant&) = default;
};
using grant = std::variant<wire::acl, rule_grant>;

/// Leaves out rules that this cluster cannot store.
void add_grants(std::vector<grant>& to, std::span<const wire::rule_facts> rules);
/// Returns few rules that say the same as the rules among the grants.
[[nodiscard]] std::vector<wire::rule_facts> rules_in(std::span<const grant> grants);

[[nodiscard]] wire::mirror_mark grant_mark(const grant& one);
[[nodiscard]] std::optional<grant> marked_grant(const wire::mirror_mark& mark);

[[nodiscard]] std::string grantee_of(const grant& one);
[[nodiscard]] bool is_denial(const grant& one) noexcept;
/// Returns true if the grant allows changes of users, rights and nodes.
[[nodiscard]] bool makes_administrator(const grant& one) noexcept;
[[nodiscard]] bool is_on_topics(const grant& one) noexcept;
/// Returns true for a prefix or a wildcard.
[[nodiscard]] bool has_pattern(const grant& one) noexcept;
/// Returns those of the ascending topics to which the grant applies.
[[nodiscard]] std::vector<std::string_view> topics_under(const grant& one,
                                                         std::span<const std::string> topics);
/// Returns the literal ACLs that say for one topic, or for `*`, what a grant on topics says.
[[nodiscard]] std::vector<wire::acl> narrowed_to(const grant& one, std::string_view topic);

/// Returns the command of `lnc` that adds or removes the grant.
[[nodiscard]] std::string grant_command(const grant& one, bool adds);

} // namespace lance::cluster::mirror
