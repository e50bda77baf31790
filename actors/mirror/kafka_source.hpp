// This file declares the real source of a link, and the parts of a link that only a real cluster
// has.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "client/admin/admin.hpp"
#include "client/net/connector.hpp"
#include "cluster/mirror/source_cluster.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::actors::mirror {

struct source_means {
  /// The dialer checks each address by `mirror.targets`, and its connections end when the owner
  /// stops the thread.
  client::dialer dial{};
  std::string credentials_dir{};
  std::chrono::milliseconds timeout{10'000}; ///< Timeout of each request.
  bool has_targets = false; ///< The operator has listed addresses in `mirror.targets`.
};

/// Does not block. The source connects on demand, and reads the credentials for each connection.
[[nodiscard]] std::unique_ptr<cluster::mirror::source_cluster>
make_kafka_source(const wire::mirror_link& link, const source_means& means);

/// Handles mirror_question::survey, the dry run of a link. `own` is connected to this node. Blocks.
[[nodiscard]] cluster::mirror::call_result<wire::mirror_survey>
survey_source(const wire::mirror_link& link, const source_means& means,
              cluster::mirror::target_cluster& target, client::admin& own);

/// Handles mirror_question::forward_plan: checks that the link may write to the topics. Blocks.
[[nodiscard]] cluster::mirror::call_result<wire::mirror_survey>
survey_forwarding(const wire::ask_mirror_request& asked, const source_means& means,
                  cluster::mirror::target_cluster& target);

/// Copies the users, tokens and quotas of a LANCE source once, and returns notes on what it left
/// out. Blocks.
[[nodiscard]] cluster::mirror::call_result<std::vector<wire::mirror_note>>
copy_users(const wire::mirror_link& link, const source_means& means,
           cluster::mirror::target_cluster& target, client::admin& own);

} // namespace lance::actors::mirror
