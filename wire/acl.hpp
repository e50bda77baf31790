// Kafka's ACLs, as clients give them and the cluster stores them. The numbers of the enumerations
// are those of Kafka's protocol, and they are stored in entries of `__meta`.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "wire/layout.hpp"

namespace lance::wire {

enum class acl_resource : std::uint8_t {
  unknown,
  any,
  topic,
  group,
  cluster,
  transactional_id,
  delegation_token,
  user,
};
enum class acl_pattern : std::uint8_t { unknown, any, match, literal, prefixed };
enum class acl_operation : std::uint8_t {
  unknown,
  any,
  all,
  read,
  write,
  create,
  remove, ///< Kafka calls it Delete.
  alter,
  describe,
  cluster_action,
  describe_configs,
  alter_configs,
  idempotent_write,
  create_tokens,
  describe_tokens,
  two_phase_commit,
};
enum class acl_permission : std::uint8_t { unknown, any, deny, allow };

[[nodiscard]] constexpr std::array<std::string_view, 8> words_of(acl_resource) noexcept {
  return {"unknown",          "any", "topic", "group", "cluster", "transactional-id",
          "delegation-token", "user"};
}
[[nodiscard]] constexpr std::array<std::string_view, 5> words_of(acl_pattern) noexcept {
  return {"unknown", "any", "match", "literal", "prefixed"};
}
[[nodiscard]] constexpr std::array<std::string_view, 16> words_of(acl_operation) noexcept {
  return {"unknown",
          "any",
          "all",
          "read",
          "write",
          "create",
          "delete",
          "alter",
          "describe",
          "cluster-action",
          "describe-configs",
          "alter-configs",
          "idempotent-write",
          "create-tokens",
          "describe-tokens",
          "two-phase-commit"};
}
[[nodiscard]] constexpr std::array<std::string_view, 4> words_of(acl_permission) noexcept {
  return {"unknown", "any", "deny", "allow"};
}

/// Returns the enumerator with Kafka's number, or `unknown`.
template <worded E>
[[nodiscard]] constexpr E from_kafka_number(std::int8_t number) noexcept {
  const bool known = number >= 0 && static_cast<std::size_t>(number) < words_of(E{}).size();
  return known ? static_cast<E>(number) : E{};
}

/// The wildcard stands for every host, and as a literal name for every resource of a type.
inline constexpr std::string_view acl_wildcard = "*";
inline constexpr std::string_view acl_cluster_name = "kafka-cluster";

/// With these bounds the longest ACL fits into one entry of `__meta`.
inline constexpr std::size_t acl_text_bytes_max = 1024;
inline constexpr std::size_t acl_host_bytes_max = 255;
/// One change has ACLs of so many bytes at most, as stored_bytes() counts them.
inline constexpr std::size_t acl_batch_bytes_max = 4000;
inline constexpr std::size_t acl_batch_max = 250;

struct acl {
  acl_resource resource{};
  acl_pattern pattern = acl_pattern::literal;
  std::string name{};
  std::string principal{};
  std::string host{acl_wildcard};
  acl_operation operation{};
  acl_permission permission = acl_permission::allow;
  static void layout(auto& self, auto& io) {
    io("resource", self.resource, {.required = true});
    io("pattern", self.pattern, {.required = true});
    io("name", self.name, {.required = true, .bytes_max = acl_text_bytes_max});
    io("principal", self.principal, {.required = true, .bytes_max = acl_text_bytes_max});
    io("host", self.host, {.required = true, .bytes_max = acl_host_bytes_max});
    io("operation", self.operation, {.required = true});
    io("permission", self.permission, {.required = true});
  }
  friend auto operator<=>(const acl&, const acl&) = default;
};

/// Returns why an ACL cannot be stored, or nothing if it can.
[[nodiscard]] std::string_view why_invalid(const acl& entry) noexcept;

/// Returns the bytes that an ACL takes in an entry of `__meta`.
[[nodiscard]] std::size_t stored_bytes(const acl& entry) noexcept;

/// Cuts valid ACLs into runs of which each fits into one change.
[[nodiscard]] std::vector<std::span<const acl>> in_batches(std::span<const acl> acls);

/// A member without a value, or with `any`, matches every ACL. The pattern `match` selects the ACLs
/// that apply to the resource with this name.
struct acl_filter {
  acl_resource resource = acl_resource::any;
  acl_pattern pattern = acl_pattern::any;
  std::optional<std::string> name{};
  std::optional<std::string> principal{};
  std::optional<std::string> host{};
  acl_operation operation = acl_operation::any;
  acl_permission permission = acl_permission::any;
  static void layout(auto& self, auto& io) {
    io("resource", self.resource, {.sparse = true});
    io("pattern", self.pattern, {.sparse = true});
    io("name", self.name, {.sparse = true});
    io("principal", self.principal, {.sparse = true});
    io("host", self.host, {.sparse = true});
    io("operation", self.operation, {.sparse = true});
    io("permission", self.permission, {.sparse = true});
  }
  friend bool operator==(const acl_filter&, const acl_filter&) = default;
};

[[nodiscard]] bool matches(const acl_filter& filter, const acl& entry) noexcept;

} // namespace lance::wire
