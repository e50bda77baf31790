// Decides which values the inherited settings of topics have (wire/topic_defaults.hpp).
//
// The nodes' defaults differ during a rolling restart, or if one node has a wrong file. A topic
// therefore gets the value that keeps most among those of all nodes. A node that has not told its
// defaults counts as wanting the present value. So one node can make topics keep more, and only all
// nodes together can make them keep less. The result does not depend on which node leads, and a
// node that stops changes nothing.
//
// The functions are pure, and the class has one owner.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "cluster/metadata/topic_checks.hpp"

namespace lance::cluster {

/// `nodes` has the defaults of each node in the order of the ids, or nothing for a node that is not
/// connected.
[[nodiscard]] cluster_defaults
combine_defaults(std::span<const std::optional<wire::topic_settings>> nodes);

/// Returns the request with the defaults in place of wire::inherit_value. A setting that the topic
/// inherits already keeps its value. `current` is null for a new topic.
[[nodiscard]] tl::expected<wire::topic_change_request, topic_refusal>
with_defaults(const topic_facts& facts, const topic_policy* current,
              wire::topic_change_request request);

/// Adds the new mark to the `members` of an entry. `asked` is the policy before with_defaults():
/// each setting that it names otherwise than by wire::inherit_value becomes the topic's own.
void mark_inherited(const topic_policy* current, const wire::topic_policy& asked,
                    wire::topic_policy& members);

/// Returns the topic as a node with the defaults `own` applies it to its logs. A raised default
/// thus holds from the node's start, also while `__meta` cannot be written.
[[nodiscard]] topic keeping_own_defaults(topic row, const wire::topic_settings& own);

/// The leader of `__meta` walks through the topics once after each change of the defaults.
class default_updates {
 public:
  /// So many entries are committed together.
  static constexpr std::size_t entries_max = 256;

  /// Begins again with the first topic: after an election, or when an entry was not saved.
  void restart() noexcept { next_ = topic_id{}; }
  /// Returns the next entries, or none if all topics are up to date. The tables must have the
  /// previous ones.
  [[nodiscard]] std::vector<metadata_entry> next(const topic_facts& facts);
  /// Returns the defaults of the last call of next().
  [[nodiscard]] const cluster_defaults& defaults() const noexcept { return defaults_; }

 private:
  cluster_defaults defaults_;
  std::optional<topic_id> next_; // None after the last topic.
};

} // namespace lance::cluster
