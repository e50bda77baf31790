// Decides whether a client has a right. Kafka's requests, LWP's commands, HTTP and tees all ask
// here. A DENY among the ACLs comes first; otherwise an ACL or a rule has to allow.
// With auth.authorizer = "kafka", super users come before the DENY, and a resource without an ACL
// may be open to all clients.
//
// An authorizer refers to a book and a caller, and is made for the questions of one moment: it must
// not be kept while a coroutine waits. It allocates nothing, and any thread may use one.
#pragma once

#include <cstdint>
#include <string_view>

#include "actors/auth/access_book.hpp"
#include "actors/messages/caller.hpp"
#include "cluster/security/rights.hpp"

namespace lance::actors {

enum class permission : std::uint8_t {
  allowed,
  not_authenticated,
  not_authorized,
  no_operation, ///< There is no such operation.
  not_yet,      ///< The cluster's tokens and rules are not known yet; the client tries again.
};

class authorizer {
 public:
  authorizer(const access_book& book, const caller& who) noexcept;

  /// A right on the cluster needs no name.
  [[nodiscard]] permission check(const cluster::needed_right& right,
                                 std::string_view name = {}) const noexcept;
  [[nodiscard]] bool has(const cluster::needed_right& right,
                         std::string_view name = {}) const noexcept {
    return check(right, name) == permission::allowed;
  }
  /// Tells whether an ACL denies a right on a topic or group, rather than nothing allowing it.
  [[nodiscard]] bool is_denied(const cluster::needed_right& right,
                               std::string_view name) const noexcept;
  /// Returns the DENY that applies, or else an ALLOW, or null. It is valid as long as the book.
  [[nodiscard]] const wire::acl* deciding_acl(const cluster::needed_right& right,
                                              std::string_view name) const noexcept;
  /// Tells whether auth.allow_if_no_acl opens the resource.
  [[nodiscard]] bool is_open(const cluster::needed_right& right,
                             std::string_view name) const noexcept;
  /// Tells whether no ACL limits the caller: it is the node or a super user, or nothing is checked.
  [[nodiscard]] bool is_unlimited() const noexcept { return unlimited_; }
  [[nodiscard]] const access_book& book() const noexcept { return book_; }
  /// Checks a right on a topic within a request about a group. Rules do not ask about the topic
  /// there: the rule that grants `on_group` is enough.
  [[nodiscard]] permission check_in_group(const cluster::needed_right& on_topic,
                                          std::string_view topic,
                                          const cluster::needed_right& on_group,
                                          std::string_view group) const noexcept;
  /// Tells whether the client has the right on every topic or group, including future ones.
  [[nodiscard]] bool has_on_all(const cluster::needed_right& right) const noexcept;
  /// Tells whether the client may have a producer id: it may write somewhere.
  [[nodiscard]] bool may_be_producer() const noexcept;
  /// Returns Kafka's `authorized_operations`: bit N is set for the operation with the number N.
  [[nodiscard]] std::int32_t operations_on(wire::acl_resource resource,
                                           std::string_view name = {}) const noexcept;

  [[nodiscard]] bool checks_acls() const noexcept {
    return book_.enabled && !book_.allows_everything();
  }
  /// Tells whether this node has a DENY of Write on the topic for every client.
  [[nodiscard]] bool knows_fence(std::string_view topic) const noexcept {
    return book_.acls.judge({}, wire::acl_operation::write, wire::acl_resource::topic, topic) ==
           cluster::acl_verdict::denied;
  }

  /// Tells whether the tokens, rules and ACLs of the cluster are known.
  [[nodiscard]] bool can_decide() const noexcept { return !book_.enabled || book_.complete; }
  /// Tells whether the client is authenticated, or a rule or an ACL admits anonymous clients.
  [[nodiscard]] bool is_admitted() const noexcept {
    if (who_.must_log_in())
      return false;
    return who_.known() || (book_.follows_kafka() ? !who_.by_http : book_.anonymous);
  }
  /// Returns the answer to a client that lacks a right: a token may help one that has shown none.
  [[nodiscard]] permission refusal() const noexcept {
    return who_.known() || (book_.follows_kafka() && is_admitted()) ? permission::not_authorized
                                                                    : permission::not_authenticated;
  }

 private:
  [[nodiscard]] permission decide(const cluster::needed_right& right, std::string_view acl_name,
                                  std::string_view rule_name) const noexcept;
  [[nodiscard]] bool rules_grant(cluster::by_rule rule, std::string_view name) const noexcept;

  const access_book& book_;
  const caller& who_;
  cluster::acl_client client_;
  bool unlimited_;
};

} // namespace lance::actors
