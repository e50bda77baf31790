// One round takes each topic of a cut-over or a fail-over as far as it can without waiting. The
// round lives for one step of takeover_course, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/mirror/mirror_site.hpp"
#include "cluster/mirror/takeover_fence.hpp"
#include "cluster/mirror/takeover_source.hpp"

namespace lance::cluster {

/// The course remembers these facts between the rounds of one order. A successor finds them again.
struct takeover_memory {
  std::int64_t ordered_ms = 0;
  std::vector<std::int64_t> ends{}; ///< The source has had these ends since `ends_ns`.
  std::uint64_t ends_ns = 0;
  std::optional<source_sequences> sequences{}; ///< The sample is from when the ends first moved.
  bool has_shape = false;
};

struct takeover_topic {
  wire::mirror_topic row{}; ///< The leader of `__meta` has just confirmed this revision.
  bool nodes_know = false;
  takeover_memory* memory = nullptr;

  // A round fills the remaining members for all topics together, as far as the step needs them.
  mirror_result<const source_topic*> there{};
  mirror_result<wire::mirror_topic> sealed{}; ///< The row has its forks, and the state `own`.
  mirror_result<std::vector<std::int64_t>> ends{};
  std::vector<result<site_extent>> extents{};
  mirror_results<std::int64_t> partings{};
};

class takeover_round {
 public:
  takeover_round(const std::string& link, mirror_source& source, mirror_site& site,
                 const mirror_tables& tables)
      : link_(link), source_(source), site_(site), tables_(tables), fences_(source) {}

  /// Seals the logs, and stores the forks. Makes no call to the source.
  void fail_over(std::vector<takeover_topic>& topics);
  void cut_over(std::vector<takeover_topic>& topics);

  /// The round has stored at least one row.
  [[nodiscard]] bool has_advanced() const noexcept { return has_advanced_; }
  /// The round has created the fences of these topics.
  [[nodiscard]] const std::vector<std::string>& fenced() const noexcept { return fenced_; }

 private:
  void look(std::vector<takeover_topic>& topics);
  [[nodiscard]] mirror_result<> quiet(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] mirror_result<> fence(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] mirror_result<> drain(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] mirror_result<> stop(takeover_topic& topic, const source_topic& there);
  [[nodiscard]] mirror_result<> abort_named(const wire::mirror_topic& row);
  void import_for_drained();
  void read_extents(const std::vector<takeover_topic*>& topics);
  void seal(const std::vector<takeover_topic*>& topics);
  [[nodiscard]] const mirror_result<std::vector<source_transaction>>& transactions();
  [[nodiscard]] const std::vector<log_id>* logs_of(const wire::mirror_topic& row) const;
  [[nodiscard]] bool is_overdue(const wire::mirror_topic& row) const noexcept;
  void go_to(wire::mirror_topic row, wire::mirror_step step);
  void wait_or_fail(const wire::mirror_topic& row, const wire::mirror_trouble& trouble);
  void copy_all_shapes(std::vector<takeover_topic>& topics);
  void undo(const std::vector<takeover_topic>& topics);
  void finish(mirror_source* source);

  const std::string& link_;
  mirror_source& source_;
  mirror_site& site_;
  const mirror_tables& tables_;
  takeover_fences fences_;
  std::optional<mirror_result<std::vector<source_transaction>>> transactions_;
  mirror_result<> shapes_copied_;
  std::vector<wire::mirror_topic> changed_; ///< The round stores these rows at its end.
  std::vector<wire::mirror_topic> drained_;
  std::vector<wire::mirror_topic> owned_;
  std::vector<std::string> fenced_;
  std::uint64_t looked_ns_ = 0; ///< The source's ends were asked for after these times.
  std::int64_t looked_ms_ = 0;
  bool has_advanced_ = false;
};

} // namespace lance::cluster
