// The judge makes this node's warnings from the history (history_patterns.hpp). It works only when
// a report is asked for, so an idle node spends nothing on it. Any thread may call the judge.
#pragma once

#include <mutex>

#include "actors/clients/client_table.hpp"
#include "actors/history/cluster_watch.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

class history_judge {
 public:
  /// The references outlive the judge. A node that runs alone tells Kafka's clients the address
  /// `advertised`; an empty one means the address at which each client has reached the node.
  history_judge(const history::store& kept, const history::cluster_watch& tables,
                const client_table& clients, std::string advertised);

  /// While no client reaches the node, a call may block for the resolver and half a second.
  void add_warnings(std::vector<wire::warning>& to);

 private:
  void add_unreached(std::vector<wire::warning>& to);
  [[nodiscard]] std::string probe(const std::string& address);

  const history::store& kept_;
  const history::cluster_watch& tables_;
  const client_table& clients_;
  const std::string advertised_;
  const std::uint64_t started_ms_;
  std::mutex guard_; ///< The mutex guards the members below. Their times are steady.
  std::string probe_failure_;
  std::uint64_t probe_due_ms_ = 0;
};

} // namespace lance::actors
