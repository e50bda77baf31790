// Asks a cluster for the facts from which diagnosis.hpp makes problems. The functions block until
// `servers.until` at the latest, and return what the caller may see.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/clients.hpp"
#include "wire/mirror_commands.hpp"
#include "wire/symptoms.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::client {

struct cluster_findings {
  wire::cluster_status status{};
  /// The description is missing if the node runs alone, or if no leader answers.
  std::optional<wire::cluster_description> cluster{};
  /// The findings are those of the leader, or else of the node that answers.
  std::vector<wire::finding> findings{};
  bool judged = false;  ///< Older servers make no findings.
  std::string notice{}; ///< The sentence says why the leader has not answered.
  /// add_mirror_findings() stores the list, or the failure to get it.
  outcome<wire::mirror_list> mirrors{};
};

/// Asks one node, and then the leader, for which it waits `election_wait` if the node knows none.
/// With `logs`, the description has the rows of all partitions.
[[nodiscard]] outcome<cluster_findings> ask_findings(const connection_options& servers, bool logs,
                                                     std::chrono::milliseconds election_wait);
/// Returns a finding for each tee that cannot copy.
[[nodiscard]] std::vector<wire::finding> waiting_tees(const connection_options& servers);
/// Asks for the mirrors, and adds a finding for the stopped ones.
void add_mirror_findings(const connection_options& servers, cluster_findings& to);

struct cluster_symptoms {
  std::map<node_id, wire::node_symptoms> nodes{}; ///< The groups of the nodes are in `groups`.
  std::map<std::string, wire::group_symptoms> groups{};
  std::vector<std::string> notices{}; ///< Each sentence names something that is missing.
};

/// Asks the `nodes`, or else all. A server that is too old for the request yields no symptoms, and
/// no notice.
[[nodiscard]] cluster_symptoms ask_symptoms(admin& servers, const wire::symptoms_query& query,
                                            std::vector<node_id> nodes = {});

/// Returns the transactions that have been open for 10 s or longer, the oldest first.
[[nodiscard]] std::vector<wire::transaction_info>
ask_long_transactions(const connection_options& servers, std::vector<std::string>& notices);

/// Returns options with which no request takes longer than `limit`, or lasts beyond their `until`.
[[nodiscard]] connection_options limited(connection_options servers,
                                         std::chrono::milliseconds limit);

} // namespace lance::client
