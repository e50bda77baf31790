#include "client/cli/input/identity_word.hpp"

#include <algorithm>

#include "cluster/security/acl_table.hpp"

namespace lance::client::cli {

std::string identity_named(std::string_view word) {
  // The operator means a pattern by `User:shop*`, and no user has patterns. The unchanged word is
  // no identity, so the command refuses it. The subject of a certificate may have a star.
  if (word != "User:*" && word.find('*') != std::string_view::npos &&
      word.find('=') == std::string_view::npos)
    return std::string{word};
  return cluster::identity_of(word).value_or(std::string{word});
}

std::string quota_subject_named(std::string_view words) {
  const auto end = std::min(words.rfind(" client:"), words.size());
  return identity_named(words.substr(0, end)).append(words.substr(end));
}

} // namespace lance::client::cli
