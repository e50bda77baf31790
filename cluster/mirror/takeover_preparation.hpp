// The first step of a cut-over does all that needs no pause of the producers: it watches the source
// for direct writes, lets the copy catch up, and copies transactional ids and rights. The step
// changes nothing at the source, so a failure needs no undoing, and a successor begins again.
//
// One thread owns the object. Calls block as those of the source and the target do.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/mirror/takeover_fence.hpp"
#include "cluster/mirror/transaction_import.hpp"

namespace lance::cluster::mirror {

class takeover_preparation {
 public:
  /// The arguments outlive the object.
  takeover_preparation(const std::string& link, source_cluster& source, target_cluster& target,
                       transaction_import& imports)
      : link_(link), source_(source), target_(target), imports_(imports) {}

  /// Advances each topic that prepares its cut-over to `sealing`, fails its cut-over, or leaves it
  /// for the next call. Returns false if there is no such topic.
  bool step(const mirror_tables& tables);

 private:
  struct watch {
    std::int64_t ordered_ms = 0;
    std::uint64_t began_ns = 0;
    std::vector<std::int64_t> first_ends{}; ///< A direct write beyond these fails the cut-over.
    std::vector<std::int64_t> first_stable{};
    std::vector<std::int64_t> last_ends{}; ///< The source's high watermarks when the watch ended.
  };
  struct prepared_topic {
    const wire::mirror_topic* row = nullptr;
    const source_topic* there = nullptr;
    std::vector<std::int64_t> ends{};
    std::vector<std::int64_t> stable{};
    wire::mirror_topic_status status{};
    call_result<> ready{};
  };

  void read(std::vector<prepared_topic>& topics, const call_result<source_catalog>& catalog);
  [[nodiscard]] call_result<> check(const prepared_topic& topic, takeover_fences& fences);
  [[nodiscard]] call_result<> require_no_write(const prepared_topic& topic, watch& since);
  [[nodiscard]] call_result<> await_watch(const prepared_topic& topic, watch& since) const;
  void copy_state(const mirror_tables& tables, const std::vector<prepared_topic*>& ready);

  const std::string& link_;
  source_cluster& source_;
  target_cluster& target_;
  transaction_import& imports_;
  std::map<std::string, watch> watches_;
};

} // namespace lance::cluster::mirror
