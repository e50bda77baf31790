#include "cluster/security/acl_words.hpp"

#include "runtime/shell_word.hpp"

namespace lance::cluster {

std::string acl_arguments(const wire::acl& entry, std::string_view more) {
  std::string options;
  const auto add = [&options](std::string_view option) {
    options.append(options.empty() ? "" : " ").append(option);
  };
  if (entry.pattern == wire::acl_pattern::prefixed)
    add("--prefixed");
  if (entry.host != wire::acl_wildcard)
    add(runtime::lnc_option("--host", entry.host));
  if (entry.permission == wire::acl_permission::deny)
    add("--deny");
  if (!more.empty())
    add(more);
  return runtime::lnc_arguments(
      {entry.principal, to_text(entry.operation), to_text(entry.resource), entry.name}, options);
}

std::vector<needed_right> operations_of_right(right wanted, std::string_view name, bool of_group) {
  switch (wanted) {
  case right::produce:
    return {rights::write_topic};
  case right::consume:
    return {rights::read_topic};
  case right::group:
    return {rights::read_group};
  case right::create:
    return {rights::create_topic};
  case right::describe:
    return {of_group ? rights::describe_group : rights::describe_topic};
  case right::admin:
    break;
  }
  if (of_group)
    return {rights::manage_group, rights::delete_group};
  if (name == "*")
    return {rights::alter_cluster, rights::alter_cluster_configs};
  return {rights::alter_topic, rights::alter_topic_configs, rights::delete_topic};
}

} // namespace lance::cluster
