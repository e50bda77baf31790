#include "cluster/security/quota.hpp"

#include "cluster/security/access.hpp"
#include "wire/identity.hpp"

namespace lance::cluster {

namespace {

constexpr std::string_view client_prefix = "client:";

// Nothing: client_word() does not write this.
std::optional<std::string> client_id_of(std::string_view word) {
  const auto id = wire::unescaped_name(word.substr(client_prefix.size()));
  const bool fits = !id.empty() && id.size() <= client_id_bytes_max;
  return fits && client_word(id) == word ? std::optional{id} : std::nullopt;
}

bool can_have_quota(std::string_view identity) noexcept {
  return valid_identity(identity) && identity != anonymous_identity &&
         !wire::is_group_identity(identity) &&
         !(identity.starts_with("token:") && identity.find('*') != std::string_view::npos);
}

} // namespace

std::string client_word(std::string_view client_id) {
  // A longer id keeps one byte too many: so it matches no quota of a shorter one.
  return std::string{client_prefix} +
         wire::escaped_name(client_id.substr(0, client_id_bytes_max + 1));
}

std::string quota_subject::text() const {
  if (!by_client)
    return identity;
  const auto client = client_id ? client_word(*client_id) : std::string{every_client};
  return identity.empty() ? client : identity + ' ' + client;
}

std::optional<quota_subject> quota_subject::parse(std::string_view text) {
  if (text.size() > quota_subject_bytes_max)
    return std::nullopt;
  quota_subject subject;
  if (!text.starts_with(client_prefix)) {
    const auto space = text.find(' ');
    subject.identity = text.substr(0, space);
    if (!can_have_quota(subject.identity))
      return std::nullopt;
    if (space == std::string_view::npos)
      return subject;
    text.remove_prefix(space + 1);
  }
  subject.by_client = true;
  if (text == every_client)
    return subject;
  if (text.starts_with(client_prefix))
    subject.client_id = client_id_of(text);
  return subject.client_id ? std::optional{subject} : std::nullopt;
}

} // namespace lance::cluster
