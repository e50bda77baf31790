#include "actors/auth/audit_log.hpp"

#include <utility>

#include "cluster/security/acl_words.hpp"
#include "runtime/log.hpp"
#include "runtime/types.hpp"
#include "wire/identity.hpp"

namespace lance::actors {

namespace {

/// Clients choose these texts, and may send 32 KiB of each.
constexpr std::size_t audited_text_bytes_max = 255;

void write_audit_line(runtime::log_level level, const audit_event& event,
                      std::uint64_t suppressed) {
  const auto cut = [](std::string_view text) { return text.substr(0, audited_text_bytes_max); };
  const auto* right = event.right;
  std::string groups;
  for (const auto& each : event.identities)
    if (wire::is_group_identity(each))
      groups += (groups.empty() ? "" : " ") + each;
  const auto acl = event.acl != nullptr ? cluster::acl_arguments(*event.acl) : std::string{};
  runtime::log(level, "audit",
               {{"identity", cut(event.identity)},
                {"command", event.command},
                {"topic", cut(event.name)},
                {"outcome", event.outcome},
                {"resource", right != nullptr ? to_text(right->resource) : std::string_view{}},
                {"operation", right != nullptr ? to_text(right->operation) : std::string_view{}},
                {"client", cut(event.client_id)},
                {"address", event.address},
                {"suppressed", suppressed},
                {"acl", cut(acl)},
                {"groups", cut(groups)}});
}

bool take_line(audit_budget& budget, std::uint32_t lines_max, std::uint64_t now_ns) noexcept {
  if (const auto second = now_ns / s_in_ns; second != budget.second)
    budget = {second, 0};
  if (budget.lines == lines_max)
    return false;
  ++budget.lines;
  return true;
}

} // namespace

void audit_log::allowed(const audit_event& event) {
  write_audit_line(runtime::log_level::info, event, 0);
}

void audit_log::refused(const audit_event& event, audit_budget& of_connection,
                        std::uint64_t now_ns) {
  if (take_line(of_connection, connection_lines_per_s, now_ns) &&
      take_line(of_lane_, lane_lines_per_s, now_ns))
    write_audit_line(runtime::log_level::warning, event, std::exchange(suppressed_, 0));
  else
    ++suppressed_;
}

} // namespace lance::actors
