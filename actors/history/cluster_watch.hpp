// The watch follows the tables of the cluster, and notes their changes in the store. It also tells
// the history's thread which partitions and nodes exist. Any thread may call it.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <utility>

#include "actors/clients/change_authors.hpp"
#include "actors/history/store.hpp"
#include "actors/metadata/tables_observer.hpp"

namespace lance::actors::history {

struct watched_log {
  log_id log{};
  std::uint64_t topic_key = 0;
  /// The partition was created since the previous list, so all its records are new.
  bool created = false;
};

class cluster_watch final : public tables_observer {
 public:
  /// The function returns who has asked this node for a change, or an empty text.
  using author_source = std::function<std::string(requested_change, std::string_view topic)>;
  /// A longer interval between two ticks means that the node has stood still.
  static constexpr std::uint64_t freeze_ms = 4'500;

  struct place {
    bool alone = true;
    std::string address{};                 ///< The cluster tells clients this address of the node.
    std::optional<node_id> same_address{}; ///< Another node may have the same address.
    std::size_t leads = 0;                 ///< The node leads so many partitions of topics.
  };

  /// `kept` outlives the watch.
  explicit cluster_watch(store& kept, author_source authors = {})
      : kept_(kept), authors_(std::move(authors)) {}

  void completed(const journal_contents& tables) override;
  void applied(const journal_contents& tables, const applied_entry& what, bool recent) override;
  void tick(const leader_map& leaders, std::span<const peer> peers) override;

  /// Returns all partitions of the cluster, ordered by their logs.
  [[nodiscard]] std::vector<watched_log> take_logs();
  /// Returns the other nodes that are connected, or those that are not.
  [[nodiscard]] std::vector<node_id> peers(bool connected) const;
  [[nodiscard]] place own_place() const;
  /// Calls `visit` for each existing topic that has a point in the span.
  void each_topic(const span& values,
                  const std::function<void(const std::string& name, const point&)>& visit) const;

 private:
  struct topic_row {
    std::string name;
    std::uint64_t key = 0;
    cluster::topic_policy policy;
  };
  struct log_row {
    topic_id topic{};
    std::uint32_t partition = 0;
    bool created = false;
    std::optional<node_id> leader{};
  };
  struct peer_row {
    bool connected = false;
    bool lost = false; ///< The loss of the connection was noted.
    std::string version{};
  };

  void put(const cluster::topic& row, bool created);
  [[nodiscard]] std::vector<change> apply_topic(const cluster::metadata_change& what, bool recent);
  void note_leaders(const leader_map& leaders);
  void note_peer(const peer& now, bool in_majority);

  store& kept_;
  const author_source authors_;
  mutable std::mutex guard_;
  std::map<topic_id, topic_row> topics_;
  std::map<log_id, log_row> logs_;
  std::map<node_id, cluster::node_row> members_;
  std::map<node_id, peer_row> peers_;
  cluster::security rights_;
  std::uint32_t formats_ = 0;
  std::uint64_t leaders_edition_ = 0;
  std::optional<std::uint64_t> ticked_ms_;
};

} // namespace lance::actors::history
