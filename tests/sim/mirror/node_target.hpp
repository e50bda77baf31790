// Each task has this connection to the simulated cluster. A request or its answer may be lost.
#pragma once

#include <vector>

#include "tests/sim/mirror/model_cluster.hpp"

namespace lance::sim::mirror {

class node_target final : public cluster::mirror::target_cluster {
 public:
  template <class T = void>
  using one = cluster::mirror::call_result<T>;

  /// All calls fail once `is_alive` is false. The arguments outlive the target.
  node_target(environment& world, model_cluster& home, std::size_t node, const bool& is_alive,
              bool is_takeover)
      : world_(world), home_(home), node_(node), is_alive_(is_alive), is_takeover_(is_takeover) {}

  [[nodiscard]] bool has_appends() const noexcept { return !appends_.empty(); }

  node_id self() const noexcept override { return node_id{static_cast<std::uint16_t>(node_ + 1)}; }
  std::uint64_t steady_ns() const noexcept override { return world_.now_ns(); }
  std::int64_t wall_ms() const noexcept override { return world_.now_ms; }
  std::shared_ptr<const cluster::mirror::mirror_tables> tables() override {
    return home_.nodes[node_].tables;
  }
  std::vector<log_id> led_logs() override;
  bool disk_is_short() override { return world_.fills_disks && world_.fault(2'000); }

  one<wire::mirror_updated> update(const wire::mirror_update& changes) override;
  one<> report(const wire::mirror_report& told) override;
  one<std::vector<wire::mirror_topic_status>>
  statuses(std::span<const std::string> topics) override;
  one<std::vector<std::string>> topic_names() override;
  std::vector<result<wire::mirror_log_state>>
  ask_logs(std::span<const wire::mirror_log_request> requests) override;
  void append(log_id log, std::span<const cluster::mirror::mirror_frame> frames) override;
  std::vector<cluster::mirror::target_appended> appended(std::uint64_t wait_ns) override;
  std::vector<result<cluster::mirror::target_extent>>
  extents(std::span<const log_id> logs) override;
  one<std::vector<cluster::mirror::target_batch>> read(log_id log, std::int64_t offset,
                                                       std::uint32_t bytes, bool stable) override;
  one<wire::mirror_groups_state>
  change_groups(const std::string& link,
                std::span<const wire::mirror_group_change> changes) override;
  one<std::vector<wire::mirror_offset>> group_offsets(const std::string& topic) override;
  one<> import_transactions(std::span<const wire::imported_transaction> transactions) override;
  one<std::vector<cluster::mirror::grant>> grants() override;
  one<> change_grants(std::span<const cluster::mirror::grant> added,
                      std::span<const cluster::mirror::grant> removed) override;

 private:
  struct open_append {
    log_id log;
    std::vector<cluster::mirror::mirror_frame> frames;
  };

  [[nodiscard]] bool gets_through();
  template <class T, class Serve>
  one<T> call(Serve serve);
  template <class T, class Serve>
  result<T> call_log(Serve serve);

  environment& world_;
  model_cluster& home_;
  const std::size_t node_;
  const bool& is_alive_;
  const bool is_takeover_;
  std::vector<open_append> appends_;
  std::int64_t grants_read_ms_ = 0;
};

} // namespace lance::sim::mirror
