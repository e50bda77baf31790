#include "cluster/health/recovery_advice.hpp"

#include <algorithm>
#include <set>

#include "cluster/health/wording.hpp"
#include "runtime/formats.hpp"
#include "wire/topic_names.hpp"

namespace lance::cluster {

namespace {

constexpr const char* elected_soon = "a leader is elected within seconds";
/// A log that cannot have a majority is given so long, because the facts may be out of date.
constexpr std::uint64_t election_timeout_secs = 5;

struct absent_nodes {
  absent_nodes(const node_ids& gone, const node_ids& all_replaced) {
    for (const auto node : gone)
      (contains(all_replaced, node) ? replaced : stopped).push_back(node);
  }
  /// A node that greets with an empty data directory has lost its replicas, which a reboot does not
  /// undo.
  [[nodiscard]] bool known_loss() const noexcept { return stopped.empty() && !replaced.empty(); }
  [[nodiscard]] std::string cause() const {
    std::string text = stopped.empty() ? "" : nodes_named(stopped) + " offline";
    if (!replaced.empty())
      text += (text.empty() ? "" : ", ") + nodes_named(replaced) + " with an empty data directory";
    return text;
  }
  [[nodiscard]] std::string first_step() const {
    std::string text = stopped.empty() ? "" : "start " + nodes_named(stopped);
    if (!replaced.empty())
      text += (text.empty() ? "" : ", and ") +
              ("mount the previous data of " + nodes_named(replaced) + " again");
    return text;
  }
  [[nodiscard]] std::string last_resort(const std::string& loss) const {
    const auto count = stopped.size() + replaced.size();
    const std::string disks = count == 0   ? "disks are"
                              : count == 1 ? "its disk is"
                                           : "their disks are";
    return ". Only if " + disks + " gone for good (may lose " + loss + "): ";
  }

  node_ids stopped;
  node_ids replaced;
};

} // namespace

recovery_advice::recovery_advice(const health_facts& facts, const cluster_view& view)
    : view_(view), may_lose_all_(facts.status.formats >= runtime::recovery_level) {
  std::set<node_id> awaited;
  std::map<std::string, std::size_t> losses; // The values count partitions.
  for (const auto* logs : {&view.cluster().logs, &facts.internal})
    for (const auto& log : *logs) {
      if (log.leader || !other_remedy(log).empty())
        continue;
      const auto gone = view.offline_of(electorate(log));
      awaited.insert(gone.begin(), gone.end());
      ++losses[logs == &facts.internal          ? "the newest offset commits and transactions"
               : has_records_without(log, gone) ? "the newest records"
               : may_lose_all_                  ? "all records outside a bucket"
                                                : "all records"];
    }
  std::string loss;
  for (const auto& [what, count] : losses)
    loss += (loss.empty() ? "" : ", and ") + what + " of " + std::to_string(count) +
            (count == 1 ? " partition" : " partitions");
  const node_ids gone{awaited.begin(), awaited.end()};
  const absent_nodes absent{gone, view.replaced()};
  recovery_ = absent.first_step() + absent.last_resort(loss) + "lnc cluster recover --lost " +
              node_list(gone);
}

recovery_advice::advice recovery_advice::for_log(const wire::cluster_log& log) const {
  const auto other = other_remedy(log);
  return {absent_nodes{view_.offline_of(electorate(log)), view_.replaced()}.cause(),
          other.empty() ? recovery_ : other};
}

std::string recovery_advice::other_remedy(const wire::cluster_log& log) const {
  if (!view_.full().empty())
    return "free disk space first: a leader needs it";
  const auto nodes = electorate(log);
  const auto gone = view_.offline_of(nodes);
  const absent_nodes absent{gone, view_.replaced()};
  const auto& voters = log.voters.empty() ? nodes : log.voters;
  // The voters may have changed after the last report, so a majority of them is trusted for a time.
  const bool may_elect =
      gone.empty() || (view_.offline_of(voters).size() * 2 < voters.size() && !absent.known_loss());
  if (log.leaderless_secs < (may_elect ? wire::majority_patience_secs : election_timeout_secs)) {
    if (gone.empty() && log.voters.empty())
      return std::string{"it is being created, or "} + elected_soon;
    return may_elect || absent.stopped.empty() ? elected_soon : absent.first_step();
  }
  if (gone.empty()) // A node on an older copy of its data is online, and cannot help.
    return std::string{elected_soon} + "; if not, the log of " + nodes_named(nodes) +
           " says why. If a node has lost data, stop it, and ask again";
  if (gone.size() == nodes.size() && absent.stopped.empty())
    return "no replica is left: wait until the partition is placed on another node";
  if (gone.size() == nodes.size() && !may_lose_all_)
    return absent.first_step() + absent.last_resort("all records") +
           "start with an empty data directory";
  return {};
}

// Every node has a replica of the internal logs.
node_ids recovery_advice::electorate(const wire::cluster_log& log) const {
  if (!wire::is_internal_log_name(log.topic))
    return holders_of(log);
  node_ids all;
  for (const auto& node : view_.cluster().nodes)
    if (node.state != wire::node_state::joining)
      all.push_back(node.id);
  return all;
}

// A node that is merely stopped or cut off may bring the majority back, and would then be part of
// another cluster, so it is waited for much longer. An election can take several rounds.
std::string advice_without_controller(const health_facts& facts) {
  const auto& status = facts.status;
  node_ids gone;
  node_ids intact{status.node};
  for (const auto& [id, state] : status.peer_states)
    (state == wire::peer_state::connected ? intact : gone).emplace_back(id);
  std::ranges::sort(intact);
  const absent_nodes absent{gone, facts.replaced};
  const auto timeout_secs = absent.known_loss()
                                ? (status.quorum_available ? 3 : 1) * election_timeout_secs
                                : wire::majority_patience_secs;
  const bool waits = status.no_majority_secs < timeout_secs;
  auto text = absent.first_step();
  if (!absent.stopped.empty())
    text += ", or restore the network to them: until then topics cannot change";
  if (text.empty() || (waits && (status.quorum_available || absent.stopped.empty())))
    text = std::string{elected_soon} + "; if not, see the log of the nodes" +
           (absent.stopped.empty() ? "" : ", and start " + nodes_named(absent.stopped));
  if (waits)
    return text;
  return text + absent.last_resort("all that the remaining node lacks") + "stop " +
         nodes_named(intact) + (intact.size() > 1 ? ", choose the one with the most records" : "") +
         ", then run there: lance new-cluster";
}

} // namespace lance::cluster
