// Writes the `audit` events of one network lane: changes by administrators, refused requests and
// failed logins. A client must not be able to fill the disk with them, so refusals have a limit for
// each connection and a higher one for the lane. The next line counts those that were left out.
//
// One thread uses it. The time comes in.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "cluster/security/rights.hpp"

namespace lance::actors {

struct audit_event {
  std::string_view identity{};
  std::string_view client_id{};
  std::string_view address{};
  std::string_view command{};
  const cluster::needed_right* right = nullptr; ///< A login needs none.
  std::string_view name{};                      ///< This is the name of the topic or group.
  std::string_view outcome{};
  std::span<const std::string> identities{}; ///< The line shows the groups among them.
  const wire::acl* acl = nullptr;            ///< The ACL that has decided.
};

/// Counts the lines of the current second.
struct audit_budget {
  std::uint64_t second = 0;
  std::uint32_t lines = 0;
};

class audit_log {
 public:
  static constexpr std::uint32_t connection_lines_per_s = 20;
  static constexpr std::uint32_t lane_lines_per_s = 200;

  static void allowed(const audit_event& event);
  void refused(const audit_event& event, audit_budget& of_connection, std::uint64_t now_ns);

 private:
  audit_budget of_lane_;
  std::uint64_t suppressed_ = 0;
};

} // namespace lance::actors
