// The real target of a link's tasks. It connects to the local node, which routes requests to each
// leader as it does for a client. A rejection or a timeout has the cause `local_failure`.
//
// One thread owns the target, and the view outlives it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/mirror/link_view.hpp"
#include "actors/mirror/local_target_appends.hpp"
#include "client/admin/admin.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::actors::mirror {

class local_target final : public cluster::mirror::target_cluster {
 public:
  local_target(node_id self, const link_view& view, const client::connection_options& options);

  node_id self() const noexcept override { return self_; }
  std::uint64_t steady_ns() const noexcept override;
  std::int64_t wall_ms() const noexcept override;
  std::shared_ptr<const cluster::mirror::mirror_tables> tables() override { return view_.tables(); }
  std::vector<log_id> led_logs() override { return view_.duties()->led; }
  bool disk_is_short() override { return view_.duties()->disk_is_short; }

  cluster::mirror::call_result<wire::mirror_updated>
  update(const wire::mirror_update& changes) override;
  cluster::mirror::call_result<> report(const wire::mirror_report& report) override;
  cluster::mirror::call_result<std::vector<wire::mirror_topic_status>>
  statuses(std::span<const std::string> topics) override;
  cluster::mirror::call_result<std::vector<std::string>> topic_names() override;

  std::vector<result<wire::mirror_log_state>>
  ask_logs(std::span<const wire::mirror_log_request> requests) override;
  void append(log_id log, std::span<const cluster::mirror::mirror_frame> frames) override {
    appends_.append(log, frames);
  }
  std::vector<cluster::mirror::target_appended> appended(std::uint64_t wait_ns) override {
    return appends_.appended(wait_ns);
  }
  std::vector<result<cluster::mirror::target_extent>>
  extents(std::span<const log_id> logs) override;
  cluster::mirror::call_result<std::vector<cluster::mirror::target_batch>>
  read(log_id log, std::int64_t offset, std::uint32_t bytes, bool stable) override;
  cluster::mirror::call_results<std::vector<cluster::mirror::target_batch>>
  read_heads(std::span<const cluster::mirror::target_place> places) override;

  cluster::mirror::call_result<wire::mirror_groups_state>
  change_groups(const std::string& link,
                std::span<const wire::mirror_group_change> changes) override;
  cluster::mirror::call_result<std::vector<wire::mirror_offset>>
  group_offsets(const std::string& topic) override {
    return group_offsets_in({&topic, 1});
  }
  cluster::mirror::call_result<std::vector<wire::mirror_offset>>
  group_offsets_in(std::span<const std::string> topics) override;
  cluster::mirror::call_result<std::vector<wire::mirror_offset>>
  offsets_of_groups(std::span<const std::string> groups,
                    std::span<const std::string> topics) override;
  cluster::mirror::call_results<wire::group_config>
  group_configs(std::span<const std::string> groups) override;
  cluster::mirror::call_result<> set_group_config(const std::string& group,
                                                  const wire::group_config& config) override;
  cluster::mirror::call_result<>
  import_transactions(std::span<const wire::imported_transaction> transactions) override;

  cluster::mirror::call_result<std::vector<cluster::mirror::grant>> grants() override;
  cluster::mirror::call_result<>
  adopt_missing_groups(const wire::missing_groups_policy& policy) override;
  cluster::mirror::call_result<>
  change_grants(std::span<const cluster::mirror::grant> added,
                std::span<const cluster::mirror::grant> removed) override;

  [[nodiscard]] client::admin& admin() noexcept { return admin_; }

 private:
  using reply_taker = std::function<void(std::size_t, const client::outcome<byte_view>&)>;
  /// Pipelines the requests, and retries none. `take` gets each response or failure once, in the
  /// order of the requests.
  void call_all(wire::command code, std::size_t count,
                const std::function<std::vector<std::byte>(std::size_t)>& payload_of,
                const reply_taker& take, wire::command expected = wire::command::topic_response);
  /// The response lives until the next call.
  [[nodiscard]] client::outcome<byte_view> call(wire::command code, byte_view payload);
  [[nodiscard]] client::outcome<> connect();
  [[nodiscard]] client::outcome<wire::batches_view> fetch(log_id log, byte_offset start,
                                                          std::uint32_t bytes, bool stable);
  [[nodiscard]] cluster::mirror::call_result<std::int64_t> record_at(log_id log,
                                                                     byte_offset offset);

  node_id self_;
  const link_view& view_;
  client::connection_options options_;
  client::admin admin_;
  client::connector connector_;
  std::unique_ptr<client::channel> connection_;
  local_target_appends appends_;
};

} // namespace lance::actors::mirror
