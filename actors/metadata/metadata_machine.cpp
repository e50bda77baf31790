#include "actors/metadata/metadata_machine.hpp"

#include <utility>

namespace lance::actors {

metadata_machine::metadata_machine(journal_contents& tables, listeners owner)
    : tables_(tables), empty_{tables.topics.emptied(), cluster::consumer_offsets{}},
      owner_(std::move(owner)) {}

result<errc> metadata_machine::apply(byte_view entry, std::uint64_t /*now_ns*/) {
  const auto applied = apply_entry(tables_, entry);
  if (!applied)
    return tl::unexpected{applied.error()};
  if (applied->topic)
    topic_change_ = *applied;
  owner_.changed(*applied);
  return applied->refusal;
}

} // namespace lance::actors
