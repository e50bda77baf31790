// The target tries rules that map subjects to users, and the names in identities.
//
// The input is the rules, a line feed, and a subject.
#include "actors/auth/principal_rules.hpp"
#include "cluster/security/access.hpp"
#include "cluster/security/acl_table.hpp"
#include "runtime/types.hpp"
#include "tests/fuzz/target.hpp"

namespace lance::fuzz {

// Each rule is a compiled expression of RE2.
const std::uint64_t allocated_bytes_max = 256 * MiB;

void one_input(byte_view input) {
  const auto text = as_text(input).substr(0, 512);
  const auto end = text.find('\n');
  const auto subject = text.substr(end + 1);
  LANCE_CHECK(wire::unescaped_name(wire::escaped_name(subject)) == subject, subject.size());
  const auto rules = actors::principal_rules::parse(text.substr(0, end));
  if (!rules)
    return;
  if (const auto user = rules->user_of(subject)) {
    const auto identity = wire::user_identity(*user);
    LANCE_CHECK(cluster::valid_identity(identity), identity.size());
    LANCE_CHECK(cluster::identity_of(wire::principal_of(identity)) == identity, identity.size());
  }
}

} // namespace lance::fuzz
