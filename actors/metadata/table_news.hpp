// What the networks and the coordinator of consumer groups are told of the tables: topics with
// their logs, and nodes with the addresses that clients connect to. Each change is told once.
//
// Plain; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>

#include "actors/messages/group_messages.hpp"
#include "actors/metadata/journal.hpp"

namespace lance::actors {

class table_news {
 public:
  /// Kafka's Metadata lists a node for this long after its connection has ended, which is the
  /// default of Kafka's `broker.session.timeout.ms`. librdkafka ends the thread of each broker that
  /// Metadata omits, and can hang afterwards, so a quick restart must not remove a broker.
  static constexpr std::uint64_t broker_session_ns = 9 * s_in_ns;

  /// `tables` outlives this.
  explicit table_news(const journal_contents& tables) noexcept : tables_(tables) {}

  /// All topics, when the tables have been read: one message, however many there are.
  [[nodiscard]] topics_seen all_topics();
  /// A topic that was created, deleted, has more logs or other rules for batches. None: it is as it
  /// was told, or some of its partitions have no log yet. A consumer must not take a part of a
  /// topic for the whole.
  [[nodiscard]] std::optional<topics_seen> topic(topic_id id);

  /// None: as it was told. `cluster`: its id. `connected` has the condition of each connected
  /// node; addresses and racks come from the table. The session of another node runs from the
  /// first call that misses it, so a node that has just started lists all nodes.
  [[nodiscard]] std::optional<nodes_seen>
  nodes(std::string cluster, std::span<const nodes_seen::node> connected, std::uint64_t now_ns);
  /// Like nodes(), of a node that runs alone; its table of nodes may be empty. `advertised` may be
  /// empty.
  [[nodiscard]] std::optional<nodes_seen> only_node(std::string cluster, node_id self,
                                                    std::string advertised, std::string rack = {});

 private:
  [[nodiscard]] topic_seen seen(const cluster::topic& row) const;
  [[nodiscard]] std::optional<nodes_seen> unless_told(nodes_seen now);

  const journal_contents& tables_;
  struct told_topic {
    std::size_t logs = 0;
    batch_rules rules{};
    friend bool operator==(const told_topic&, const told_topic&) = default;
  };
  std::unordered_map<std::uint32_t, told_topic> told_topics_;
  std::optional<nodes_seen> told_nodes_;
  std::map<node_id, std::uint64_t> session_ends_ns_; // Only absent nodes have an entry.
};

} // namespace lance::actors
