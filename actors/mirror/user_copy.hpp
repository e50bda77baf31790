// These functions copy the users, tokens and quotas of a LANCE source over LWP. A link marks an
// object before it creates it, and changes or removes only what it has marked. No note has a hash
// or a key.
//
// The functions that take a connection or its means block. The others are pure.
#pragma once

#include <span>
#include <vector>

#include "actors/mirror/kafka_source.hpp"

namespace lance::actors::mirror {

struct cluster_users {
  std::vector<wire::exported_user> users{};
  std::vector<wire::quota_facts> quotas{};
};

/// Reads the users of the link's source, which has to be a LANCE that exports them.
[[nodiscard]] cluster::mirror::call_result<cluster_users>
read_source_users(const wire::mirror_link& link, const source_means& means);
[[nodiscard]] cluster::mirror::call_result<cluster_users> read_own_users(client::admin& own);

/// A step brings one user, token or quota into the state that it has at the source.
struct user_step {
  wire::mirror_mark mark{};
  bool creates = false; ///< The object does not exist here, so it gets its mark first.
  bool removes = false; ///< The source no longer has the object, so it loses its mark afterwards.
  std::vector<wire::access_change> changes{};
};
struct user_plan {
  std::vector<user_step> steps{};
  std::vector<wire::mirror_note> notes{};
};
[[nodiscard]] user_plan plan_users(const cluster_users& at_source, const cluster_users& here,
                                   std::span<const wire::mirror_mark> marks);

} // namespace lance::actors::mirror
