// The leader of `__meta` aggregates the nodes' reports about mirrors. Nothing here is persisted: a
// new leader begins with an empty object, and receives all reports within seconds.
//
// The class is pure and has one owner. Times are steady.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/mirror/direct_writes.hpp"
#include "cluster/mirror/mirrors.hpp"

namespace lance::cluster::mirror {

class mirror_reports {
 public:
  /// A node that is unreachable for this long has lost its metadata lease, and forwards nothing.
  static constexpr std::uint64_t away_ns = 5 * s_in_ns;
  /// A node repeats its report within five seconds while it leads the partition.
  static constexpr std::uint64_t error_lasts_ns = 15 * s_in_ns;
  static constexpr std::uint64_t refused_name_lasts_ns = 600 * s_in_ns;
  static constexpr std::size_t refused_names_max = 100;

  /// `now_ns` is the time at which this node became the leader.
  explicit mirror_reports(std::uint64_t now_ns = 0) noexcept : began_ns_(now_ns) {}

  void take(const wire::mirror_report& report, const mirrors& table, const metadata& topics,
            std::uint64_t now_ns);
  /// The owner calls this function each second, and before standing_of(), for each running node.
  void node_is_up(node_id node, std::uint64_t now_ns) { up_ns_[node] = now_ns; }
  /// Forgets deleted links and topics, and rejected topic names that have expired or exist now.
  void prune(const mirrors& table, const metadata& topics, std::uint64_t now_ns);

  /// `nodes` are all nodes of the cluster, and `holders` those with a replica of the topic.
  [[nodiscard]] wire::mirror_standing standing_of(const wire::mirror_topic& row,
                                                  std::span<const node_id> nodes,
                                                  std::span<const node_id> holders,
                                                  std::uint64_t now_ns) const;
  [[nodiscard]] wire::mirror_link_status status_of(const wire::mirror_link& link,
                                                   bool all_groups = false) const;
  /// Without `now_ms`, the wall clock at `now_ns`, the status says nothing about direct writes.
  [[nodiscard]] wire::mirror_topic_status status_of(const wire::mirror_topic& row,
                                                    const metadata& topics, bool partitions,
                                                    std::uint64_t now_ns,
                                                    std::int64_t now_ms = 0) const;

 private:
  struct heard_node {
    std::uint64_t revision = 0;
    std::uint64_t jumped = 0;
  };
  struct heard_partition {
    wire::mirror_progress progress{};
    std::uint64_t heard_ns = 0;
    direct_write_finder writes{};
  };
  struct heard_topic {
    topic_id id{};
    std::uint64_t first_revision = 0; ///< An earlier report may be about a topic before a recopy.
    std::map<node_id, heard_node> nodes{};
    std::map<std::uint32_t, heard_partition> partitions{};
    std::uint64_t jumped = 0;
    std::optional<std::uint64_t> beyond_fork{};
    std::uint64_t observed_ns = 0; ///< Direct writes are known from this time on.
    std::uint64_t direct_ns = 0;
    wire::mirror_error forward_error{};
    std::uint64_t forward_error_ns = 0;
  };
  struct heard_link {
    wire::mirror_link_facts facts{};
    std::map<std::string, std::uint64_t> refused_ns{};
    std::map<node_id, std::uint64_t> reported_ns{};
    wire::mirror_group_list groups{};
  };

  void take_forwarding(const wire::mirror_forwarding& report, std::uint64_t now_ns);
  [[nodiscard]] std::uint64_t settled_ns(const std::string& link, std::uint64_t now_ns) const;
  void take_topic(node_id node, const wire::mirror_topic_report& report,
                  const wire::mirror_topic& row, const topic* known, std::uint64_t now_ns);

  std::uint64_t began_ns_;
  std::map<node_id, std::uint64_t> up_ns_;
  std::map<std::string, heard_link> links_;
  std::map<std::string, heard_topic> topics_;
};

} // namespace lance::cluster::mirror
