#include "wire/acl.hpp"

#include "runtime/bytes.hpp"
#include "wire/byte_layout.hpp"
#include "wire/control.hpp"

namespace lance::wire {

std::string_view why_invalid(const acl& entry) noexcept {
  if (entry.resource <= acl_resource::any)
    return "an ACL names one type of resource";
  if (entry.pattern != acl_pattern::literal && entry.pattern != acl_pattern::prefixed)
    return "the pattern type of an ACL is LITERAL or PREFIXED";
  if (entry.operation <= acl_operation::any)
    return "an ACL names one operation, or ALL";
  if (entry.permission <= acl_permission::any)
    return "the permission type of an ACL is ALLOW or DENY";
  if (entry.resource == acl_resource::cluster && entry.name != acl_cluster_name)
    return "the only name of the cluster is kafka-cluster";
  if (entry.name.empty() || entry.name.size() > acl_text_bytes_max)
    return "the name of a resource has 1 to 1024 bytes";
  if (entry.principal.find(':') == std::string::npos || entry.principal.size() > acl_text_bytes_max)
    return "a principal is TYPE:NAME, such as User:shop, and has at most 1024 bytes";
  if (entry.host.size() > acl_host_bytes_max)
    return "the host of an ACL has at most 255 bytes";
  if (!is_utf8(as_bytes(entry.name)) || !is_utf8(as_bytes(entry.principal)) ||
      !is_utf8(as_bytes(entry.host)))
    return "the texts of an ACL are in UTF-8";
  return {};
}

std::size_t stored_bytes(const acl& entry) noexcept {
  return size_in_bytes(entry);
}

std::vector<std::span<const acl>> in_batches(std::span<const acl> acls) {
  std::vector<std::span<const acl>> batches;
  while (!acls.empty()) {
    std::size_t count = 1;
    for (auto bytes = stored_bytes(acls.front()); count < std::min(acls.size(), acl_batch_max);
         ++count)
      if (bytes += stored_bytes(acls[count]); bytes > acl_batch_bytes_max)
        break;
    batches.push_back(acls.first(count));
    acls = acls.subspan(count);
  }
  return batches;
}

bool matches(const acl_filter& filter, const acl& entry) noexcept {
  const auto fits = []<class E>(E wanted, E value) { return wanted == E::any || wanted == value; };
  const bool applies = filter.pattern == acl_pattern::match;
  const auto names = [&](std::string_view name) {
    if (!applies)
      return entry.name == name;
    return entry.pattern == acl_pattern::prefixed
               ? name.starts_with(entry.name)
               : entry.name == name || entry.name == acl_wildcard;
  };
  return fits(filter.resource, entry.resource) && fits(filter.operation, entry.operation) &&
         fits(filter.permission, entry.permission) &&
         (applies || fits(filter.pattern, entry.pattern)) &&
         (!filter.name || names(*filter.name)) &&
         (!filter.principal || entry.principal == *filter.principal) &&
         (!filter.host || entry.host == *filter.host);
}

} // namespace lance::wire
