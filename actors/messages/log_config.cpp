#include "actors/messages/log_config.hpp"

#include <algorithm>

#include "cluster/metadata/topic_retention.hpp"
#include "storage/format/layout.hpp"
#include "wire/kept_groups.hpp"
#include "wire/move_throttles.hpp"
#include "wire/producer_expiration.hpp"

namespace lance::actors {

open_log log_config_of(const node_log_options& node, const cluster::topic& topic,
                       const cluster::log_placement& row,
                       const cluster::remote::bucket_table& bucket, bool follows_source) {
  const auto& settings = topic.policy.settings;
  open_log config;

  auto& policy = config.policy;
  policy.log = row.log;
  policy.directory = storage::layout::log_directory(node.data_directory, topic.name, row.partition);
  policy.first_offset = topic.begin_of(row.partition).offset;
  policy.first_record = topic.begin_of(row.partition).record;
  policy.level = topic.policy.level;
  policy.direct = node.direct;
  policy.linger_ns = node.linger_ns;
  policy.replicated = row.replicas.size() + row.leaving.size() > 1;
  policy.dispensable = row.replicas.size() > 2;
  policy.retention = cluster::log_retention_of(topic.policy, node.retention, follows_source);
  policy.compaction = wire::compaction_settings_of(settings);
  policy.remote =
      wire::remote_settings_of(settings, topic.policy.limits.value_or(node.retention), node.remote);

  auto& group = config.group;
  group.created.voters = row.created;
  std::ranges::sort(group.created.voters);
  group.wanted = row.replicas;
  group.mode = topic.policy.mode;
  group.losses = row.losses();
  group.start = row.start;
  group.from_bucket = bucket.was_lost(row.log);
  group.listed_as_throttled = wire::lists_as_throttled(settings, row.partition);

  if (auto groups = wire::kept_groups(settings); !groups.empty())
    config.kept = std::make_shared<const kept_partition>(
        kept_partition{topic.id, row.partition, topic.name, std::move(groups)});
  if (const auto ms = wire::shortened_producer_expiration_ms(settings))
    config.producer_expiration_ns = *ms * ms_in_ns;
  return config;
}

} // namespace lance::actors
