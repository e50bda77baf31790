// What this node does while it leads `__meta`: it takes reports of the leaders of logs, and carries
// out the duties that cluster/metadata/leader_duties.hpp decides. Private to the metadata actor's
// source files.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "actors/metadata/metadata_actor.hpp"
#include "actors/metadata/metadata_nodes.hpp"
#include "actors/metadata/metadata_replicas.hpp"
#include "actors/metadata/plan_turns.hpp"
#include "cluster/metadata/inherited_settings.hpp"
#include "cluster/metadata/journal_progress.hpp"
#include "cluster/metadata/leader_duties.hpp"
#include "cluster/metadata/log_reports.hpp"

namespace lance::actors {

class metadata_actor::leader_part {
 public:
  /// All of them outlive this.
  leader_part(metadata_actor& actor, const cluster::journal_progress& journal, node_part& nodes,
              const replica_part& replicas);

  void leadership_changed(bool leads);
  [[nodiscard]] bool leads() const noexcept { return actor_.journal_.leads(); }

  /// Plans and writes what is due, until there is nothing left to do.
  void work();
  void tick();
  /// Runs an operator's change when the tables have everything that was planned before.
  void take_turn(plan_turns::plan change) { turns_.take(std::move(change)); }
  /// Writes what was planned from the tables.
  void write(const cluster::topology_entry& entry, journal_writer::continuation then) {
    turns_.write(actor_.journal_, cluster::encode(entry), std::move(then));
  }
  /// No placement is planned until the returned function is called.
  [[nodiscard]] std::function<void()> hold_plans();
  /// Something has changed that a repair may follow from.
  void check_soon() noexcept { duties_.check_soon(); }

  /// This node or another one reports the logs that it leads.
  void take(const wire::logs_report& report);

  // An entry was applied, also while another node leads.

  /// The topic may have partitions without a placement.
  void place(topic_id topic);
  void altered(log_id log, const cluster::topic& row);
  void placed(log_id log);

  [[nodiscard]] const cluster::log_reports& reports() const noexcept { return reports_; }

 private:
  void begin();
  void end();
  /// Gives the inherited settings of topics the values that the nodes' defaults have now.
  void update_inherited();
  [[nodiscard]] std::vector<cluster::topology_entry> next();
  [[nodiscard]] bool is_implied(const cluster::topology_entry& entry) const;
  bool apply_implied(const cluster::topology_entry& entry);
  void learn_leader(log_id log, term in_term, node_id leader);

  metadata_actor& actor_;
  const member_options& options_;
  const cluster::journal_progress& journal_;
  node_part& nodes_;
  const replica_part& replicas_;
  cluster::log_reports reports_;
  cluster::leader_duties duties_;
  std::vector<cluster::topology_entry> unwritten_; ///< of the tables, and not in the journal yet
  plan_turns turns_;
  cluster::default_updates updates_;
  bool update_waits_ = false; ///< update_inherited() waits for its turn.
};

} // namespace lance::actors
