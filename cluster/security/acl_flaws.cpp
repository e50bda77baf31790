#include "cluster/security/acl_flaws.hpp"

#include <algorithm>
#include <array>

#include "cluster/security/rights.hpp"
#include "runtime/ip_address.hpp"
#include "wire/control.hpp"
#include "wire/topic_settings.hpp"

namespace lance::cluster {

namespace {

/// Requests are checked for these pairs of an operation and a type of resource, and for no others.
constexpr std::array checked_rights{
    rights::describe_topic,
    rights::describe_topic_configs,
    rights::read_topic,
    rights::write_topic,
    rights::create_topic,
    rights::delete_topic,
    rights::alter_topic,
    rights::alter_topic_configs,
    rights::describe_group,
    rights::describe_group_configs,
    rights::read_group,
    rights::delete_group,
    rights::alter_group_configs,
    rights::describe_cluster,
    rights::describe_cluster_configs,
    rights::idempotent_write,
    rights::alter_cluster,
    rights::alter_cluster_configs,
    rights::create_any_topic,
    rights::delete_any_topic,
    rights::cluster_action,
    rights::describe_transaction,
    rights::write_transaction,
};

constexpr std::string_view star_advice =
    "a star stands for all names only as the whole of a literal name: use the prefixed pattern "
    "with the beginning of the names, without a star";

bool has_outer_blanks(std::string_view text) noexcept {
  return wire::without_blanks(text) != text;
}

bool has_misplaced_star(const wire::acl& entry) noexcept {
  return entry.name.find('*') != std::string::npos &&
         (entry.name != wire::acl_wildcard || entry.pattern != wire::acl_pattern::literal);
}

// A subject is spelled as in RFC 2253, without blanks around `=` and the commas between its parts.
bool has_blanks_between_parts(std::string_view subject) noexcept {
  for (std::size_t at = 0; at + 1 < subject.size(); ++at) {
    const auto two = subject.substr(at, 2);
    if (two.front() == '\\')
      ++at;
    else if (two == ", " || two == " ," || two == " =" || two == "= ")
      return true;
  }
  return false;
}

std::string principal_flaw(std::string_view principal) {
  const bool of_group = principal.starts_with("Group:");
  if (!of_group && !principal.starts_with("User:"))
    return "a principal begins with 'User:' or 'Group:', as in User:shop or User:CN=shop";
  auto name = principal.substr(principal.find(':') + 1);
  if (!of_group && name == wire::acl_wildcard)
    return {};
  const bool of_alt_name = !of_group && name.starts_with("cert:");
  if (of_alt_name || (!of_group && name.starts_with("token:")))
    name.remove_prefix(name.find(':') + 1);
  if (name.empty())
    return "the principal has no name";
  const bool subject = !of_group && !of_alt_name && name.find('=') < name.find(':');
  if (has_outer_blanks(name) && !(subject && name.ends_with("\\ ")))
    return "the name in the principal begins or ends with a blank";
  if (subject && has_blanks_between_parts(name))
    return "a subject has no blanks around its commas and equals signs: write User:CN=shop,O=Shop";
  if (!subject && !of_alt_name && name.find('*') != std::string_view::npos)
    return "a star in a principal is no pattern; all clients are User:*";
  return {};
}

std::string topic_name_flaw(const wire::acl& entry) {
  if (has_misplaced_star(entry))
    return std::string{star_advice};
  if (has_outer_blanks(entry.name))
    return "the name begins or ends with a blank";
  const bool possible =
      entry.name == wire::acl_wildcard || entry.name == "0" || wire::valid_topic_name(entry.name) ||
      (entry.pattern == wire::acl_pattern::prefixed && wire::valid_topic_name(entry.name + "a"));
  return possible ? "" : "no topic can have such a name; one ACL has one name";
}

bool is_ever_checked(const wire::acl& entry) {
  using op = wire::acl_operation;
  const bool allows_describe = entry.permission == wire::acl_permission::allow &&
                               (entry.operation == op::read || entry.operation == op::write ||
                                entry.operation == op::remove || entry.operation == op::alter);
  return std::ranges::any_of(checked_rights, [&](const needed_right& each) {
    return each.resource == entry.resource &&
           (entry.operation == op::all || each.operation == entry.operation ||
            (allows_describe && each.operation == op::describe));
  });
}

} // namespace

std::string why_never_matches(const wire::acl& entry) {
  if (auto flaw = principal_flaw(entry.principal); !flaw.empty())
    return flaw;
  if (entry.resource == wire::acl_resource::topic)
    if (auto flaw = topic_name_flaw(entry); !flaw.empty())
      return flaw;
  const std::string_view host{entry.host};
  if (host != wire::acl_wildcard && !runtime::address_matches(host, host.substr(0, host.find('/'))))
    return "the host has to be an IP address, a network such as 10.0.0.0/8, or *";
  if (!is_ever_checked(entry))
    return "no request needs the operation " + std::string{wire::to_text(entry.operation)} +
           " on a resource of the type " + std::string{wire::to_text(entry.resource)};
  return {};
}

bool needs_kafka_principals(std::string_view principal) noexcept {
  if (principal.starts_with("Group:"))
    return true;
  auto name = principal.substr(principal.find(':') + 1);
  if (name.starts_with("token:"))
    name.remove_prefix(name.find(':') + 1);
  return name.find('=') < name.find(':'); // The prefix of an issuer, and `cert:`, end with a colon.
}

std::string why_suspicious(const wire::acl& entry) {
  if (has_misplaced_star(entry))
    return std::string{star_advice};
  return has_outer_blanks(entry.name) ? "the name begins or ends with a blank" : "";
}

} // namespace lance::cluster
