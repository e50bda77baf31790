// Finds the ACLs that a cluster stores without complaint, as Kafka does, and that match no request.
// A DENY that matches no request leaves open what its author believes to be closed.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <string>
#include <string_view>

#include "wire/acl.hpp"

namespace lance::cluster {

/// Returns why the ACL can never match a request, and what to write instead. The text is empty if
/// the ACL can match.
[[nodiscard]] std::string why_never_matches(const wire::acl& entry);

/// A node offers this feature in Hello while subjects and groups are principals in its cluster.
inline constexpr std::string_view kafka_principals_feature = "kafka_principals";

/// Returns whether the principal is the subject of a certificate or a group. Such a principal
/// matches only in a cluster that offers kafka_principals_feature.
[[nodiscard]] bool needs_kafka_principals(std::string_view principal) noexcept;

/// Returns why the ACL probably misses what it was meant for, or an empty text. Groups and
/// transactional ids may have any name, so a star or a blank in such a name is only suspicious.
[[nodiscard]] std::string why_suspicious(const wire::acl& entry);

} // namespace lance::cluster
