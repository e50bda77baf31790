// Makes this node's report `remote` (wire/remote_report.hpp) from the board. The reporter adds the
// names of topics and the forecast for the disk, and hides what the caller may not see. Any thread
// may call it.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/clients/report_service.hpp"
#include "actors/health/disk_forecast.hpp"
#include "actors/messages/partition_facts.hpp"
#include "actors/messages/remote_board.hpp"
#include "runtime/metrics.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

class remote_reporter {
 public:
  /// The function asks for the replicas of the node. The future is not valid while the node starts.
  using replica_source = std::function<std::future<std::vector<partition_facts>>()>;

  /// `board` and `metrics` outlive the reporter. The numbers are disk.stop_writes and
  /// remote.state_s.
  remote_reporter(const remote_board& board, const runtime::metrics_registry& metrics,
                  double stop_writes, std::uint64_t state_s, replica_source replicas);

  /// Notes the free space of the disk. A node with a bucket calls the function every few seconds.
  void sample();
  /// Returns the part of the report `symptoms`, or nothing if the cluster does not use a bucket.
  /// The call may block briefly for the name of a topic.
  [[nodiscard]] std::optional<wire::remote_report> symptoms(const report_call& call);
  /// Adds a warning for each topic that has a blocking_front on this node, and one if the disk will
  /// be full soon.
  void add_warnings(const report_call& call, node_id self, std::vector<wire::warning>& to);
  /// With a topic as the query, the call blocks while the node lists its partitions.
  [[nodiscard]] result<std::string> report(const report_call& call);

 private:
  [[nodiscard]] wire::remote_report shown_report(const report_call& call);
  [[nodiscard]] result<std::string> report_partitions(std::string_view topic) const;
  [[nodiscard]] std::optional<std::uint64_t> room_bytes() const;
  void add_name(wire::remote_segment& to, const visible_names& visible);

  const remote_board& board_;
  const runtime::metrics_registry& metrics_;
  const double stop_writes_;
  const std::uint64_t state_s_;
  const replica_source ask_replicas_;
  std::mutex disk_mutex_;
  disk_forecast disk_;
  std::optional<std::uint64_t> fills_since_ms_;
  std::uint64_t full_in_secs_ = 0;
  std::mutex names_mutex_; ///< The mutex guards the members below.
  std::map<log_id, wire::concerned_partition> names_;
  std::future<std::vector<partition_facts>> replicas_;
  std::uint64_t replicas_due_ms_ = 0;
};

} // namespace lance::actors
