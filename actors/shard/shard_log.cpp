#include "actors/shard/shard_log.hpp"

#include "actors/shard/log_tiering.hpp"
#include "actors/shard/shard_context.hpp"

namespace lance::actors {

shard_log::shard_log(shard_context& shard, const open_log& wanted)
    : id(wanted.policy.log), directory(wanted.policy.directory), config(wanted),
      replica(shard, *this), retention{.policy = {wanted.policy.retention,
                                                  shard.options.retention_grace_ns,
                                                  shard.now_ns()}},
      opened_ns(shard.now_ns()) {
  if (wanted.kept != nullptr)
    retention.hold = shard.options.holds->add(wanted.kept);
}

shard_log::~shard_log() = default;

bool shard_log::is_damaged() const {
  return replica.was_damaged() || replica.core().stands_apart() ||
         (files != nullptr &&
          (reported_state == storage::log_state::damaged || files->damage().size() > 0));
}

} // namespace lance::actors
