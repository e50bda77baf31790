// One round takes each topic of a cut-over or a fail-over as far as it can without waiting. The
// round lives for one step of takeover_task, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/mirror/takeover_fence.hpp"
#include "cluster/mirror/takeover_source.hpp"
#include "cluster/mirror/target_cluster.hpp"
#include "cluster/mirror/transaction_import.hpp"

namespace lance::cluster::mirror {

/// A topic's state between the rounds of one cut-over. A new leader of `__meta` rebuilds it.
struct takeover_memory {
  std::int64_t ordered_ms = 0;
  std::vector<std::int64_t> ends{}; ///< The source has had these ends since `ends_ns`.
  std::uint64_t ends_ns = 0;
  std::optional<source_sequences> sequences{}; ///< Sampled when the ends first changed.
  bool has_shape = false;
};

struct takeover_topic {
  wire::mirror_topic row{}; ///< The leader of `__meta` has just confirmed this revision.
  bool nodes_know = false;
  takeover_memory* memory = nullptr;

  // A round fills the remaining fields for all topics together, as far as the step needs them.
  call_result<const source_topic*> there{};
  call_result<wire::mirror_topic> sealed{}; ///< The row has its forks, and the state `own`.
  call_result<std::vector<std::int64_t>> ends{};
  std::vector<result<target_extent>> extents{};
  call_results<std::int64_t> partings{};
};

class takeover_round {
 public:
  takeover_round(const std::string& link, source_cluster& source, target_cluster& target,
                 const mirror_tables& tables, transaction_import& imports)
      : link_(link), source_(source), target_(target), tables_(tables), imports_(imports),
        fences_(source) {}

  /// Seals the logs, and stores the forks. Makes no call to the source.
  void fail_over(std::vector<takeover_topic>& topics);
  void cut_over(std::vector<takeover_topic>& topics);

  /// The round has stored at least one row.
  [[nodiscard]] bool has_advanced() const noexcept { return has_advanced_; }
  /// The round has created the fences of these topics.
  [[nodiscard]] const std::vector<std::string>& fenced() const noexcept { return fenced_; }

 private:
  void look(std::vector<takeover_topic>& topics);
  [[nodiscard]] call_result<> quiet(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] call_result<> fence(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] call_result<> drain(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] call_result<> stop(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] call_result<> abort_named(const wire::mirror_topic& row);
  void import_for_drained();
  void read_extents(const std::vector<takeover_topic*>& topics);
  void seal(const std::vector<takeover_topic*>& topics);
  [[nodiscard]] const call_result<std::vector<source_transaction>>& transactions();
  [[nodiscard]] const std::vector<log_id>* logs_of(const wire::mirror_topic& row) const;
  void go_to(wire::mirror_topic row, wire::mirror_step step);
  void wait_or_fail(const wire::mirror_topic& row, const wire::mirror_error& error);
  void copy_all_shapes(std::vector<takeover_topic>& topics);
  void undo(const std::vector<takeover_topic>& topics);
  void finish(source_cluster* source);

  const std::string& link_;
  source_cluster& source_;
  target_cluster& target_;
  const mirror_tables& tables_;
  transaction_import& imports_;
  takeover_fences fences_;
  std::optional<call_result<std::vector<source_transaction>>> transactions_;
  call_result<> shapes_copied_;
  std::vector<wire::mirror_topic> changed_; ///< The round stores these rows at its end.
  std::vector<const takeover_topic*> drained_;
  std::vector<wire::mirror_topic> owned_;
  std::vector<std::string> fenced_;
  std::uint64_t looked_ns_ = 0; ///< Time just before the source's log ends were read.
  std::int64_t looked_ms_ = 0;
  bool has_advanced_ = false;
};

} // namespace lance::cluster::mirror
