// The coordinator has the product's table of groups, and imitates
// actors/groups/mirrored_groups.cpp. It knows the committed `__meta`, applies each entry at once,
// and checks what a link changes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/groups/group_table.hpp"
#include "cluster/mirror/group_gate.hpp"
#include "tests/sim/mirror/model_source.hpp"

namespace lance::sim::mirror {

class model_cluster;

class model_coordinator {
 public:
  model_coordinator(environment& world, model_source& source, model_cluster& home)
      : world_(world), source_(source), home_(home) {}

  /// Only a take-over may release a group that still has members, or for which no client waits.
  [[nodiscard]] cluster::mirror::call_result<wire::mirror_groups_state>
  change(std::span<const wire::mirror_group_change> changes, bool is_takeover);
  [[nodiscard]] std::vector<wire::mirror_offset> offsets_in(const std::string& topic) const;
  void forget(topic_id topic);

  /// Both functions return false if the client has to wait.
  bool join(const std::string& group);
  bool commit(const std::string& group, const partition_name& at, std::int64_t offset);
  /// Returns nothing if the client has to wait, and -1 if the group has no offset.
  [[nodiscard]] std::optional<std::int64_t> fetch(const std::string& group,
                                                  const partition_name& at);
  void leave(const std::string& group);
  /// Returns false if the group has members, or does not exist.
  bool remove(const std::string& group);
  [[nodiscard]] bool has_members(const std::string& group) const;

 private:
  [[nodiscard]] bool waits(const std::string& group, cluster::mirror::group_access access);
  [[nodiscard]] cluster::topic_partition id_of_partition(const partition_name& at) const;
  [[nodiscard]] std::int64_t offset_of(const std::string& group, cluster::topic_partition at) const;
  void apply(const cluster::group_entry& entry);
  [[nodiscard]] bool merge(const wire::mirror_group_change& change,
                           wire::mirror_groups_state& response);
  [[nodiscard]] bool copy(const wire::mirror_group_change& change);
  void check_release(const wire::mirror_group_change& change);
  void check_offsets(const wire::mirror_group_change& change);

  environment& world_;
  model_source& source_;
  model_cluster& home_;
  cluster::group_table table_;
  std::map<std::string, std::int64_t> wanted_ms_; // A client last waited at this time.
  std::set<std::string> ever_wanted_;
  // The commits of clients that no copy has replaced, by group.
  std::map<std::string, std::map<cluster::topic_partition, std::int64_t>> commits_;
};

} // namespace lance::sim::mirror
