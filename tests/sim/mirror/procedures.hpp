// This workload migrates three topics and two applications by a random sequence of what operators
// do, as tests/procedures does on real clusters. It checks the promises on settings and retention.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/mirror/application.hpp"
#include "tests/sim/mirror/workload.hpp"

namespace lance::sim::mirror {

class procedures final : public workload {
 public:
  procedures(environment& world, model_source& source, model_cluster& home);

  void tick() override;
  void run_commands(cluster::mirror::source_cluster& source,
                    cluster::mirror::target_cluster& target) override;
  /// Returns whether all topics are own, and all applications read them here.
  [[nodiscard]] bool has_moved() const override;
  void check_end(cluster::mirror::source_cluster& source,
                 cluster::mirror::target_cluster& target) override;

 private:
  [[nodiscard]] std::string some_topic();
  [[nodiscard]] wire::acl some_acl();
  [[nodiscard]] wire::topic_setting some_setting();
  void produce();
  void delete_records();
  void observe_topics();
  void await_status();
  void check_settings(const std::string& topic) const;
  void check_kept_records() const;

  void create_link();
  bool select(const std::string& topic, bool is_selected);
  bool order(wire::mirror_verb verb, const std::string& topic);
  void change_link();
  void change_topic();
  void change_application();
  void change_configuration();
  void end_rehearsal();
  void complete_migration();

  environment& world_;
  model_source& source_;
  model_cluster& home_;
  migration_state migration_;
  std::vector<application> applications_;
  std::map<std::string, wire::topic_settings> own_settings_; // What each forked topic has to keep.
  std::uint64_t last_id_ = 0;
  std::int64_t status_asked_ms_ = 0;     // 0 unless a status is waiting.
  std::int64_t settings_changed_ms_ = 0; // Or the last time at which a copy could not follow.
  bool uses_force_; // Force excuses repetitions, so most operators do without it.
  bool ends_rehearsal_ = false;
  bool has_lost_source_ = false;
};

} // namespace lance::sim::mirror
