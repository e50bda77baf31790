#include "client/cli/output/acl_text.hpp"

#include "runtime/shell_word.hpp"

namespace lance::client::cli {

std::string acl_arguments(const wire::acl& entry) {
  auto text = runtime::shell_word(entry.principal) + " " + std::string{to_text(entry.operation)} +
              " " + std::string{to_text(entry.resource)} + " " + runtime::shell_word(entry.name);
  if (entry.pattern == wire::acl_pattern::prefixed)
    text += " --prefixed";
  if (entry.host != wire::acl_wildcard)
    text += " --host " + runtime::shell_word(entry.host);
  if (entry.permission == wire::acl_permission::deny)
    text += " --deny";
  return text;
}

} // namespace lance::client::cli
