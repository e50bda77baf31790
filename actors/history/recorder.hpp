// The recorder keeps the history of the console on a thread of its own. Every ten seconds it takes
// a sample of this node, copies the new samples of the other nodes, and saves both.
//
// The history does not go through a replicated log, because it is needed most when the cluster has
// no majority or no disk space. Each node is the only author of its own samples, so copies need no
// agreement. Below format level 4, a node keeps only its own history, and only in memory.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <thread>

#include <caf/actor.hpp>

#include "actors/clients/client_table.hpp"
#include "actors/clients/report_service.hpp"
#include "actors/history/history_file.hpp"
#include "actors/history/meters.hpp"
#include "actors/history/peer_clocks.hpp"
#include "client/net/connector.hpp"
#include "client/net/wakeup.hpp"
#include "storage/node/data_dir.hpp"
#include "wire/client_report.hpp"

namespace lance::actors::history {

/// All sources outlive the recorder, and its thread calls the functions.
struct sources {
  storage::disk& files;
  const storage::data_dir& directory;
  const runtime::metrics_registry& metrics;
  const lag_book& lags;
  double stop_writes = 1;
  std::string version;
  std::string commit;
  std::function<std::string()> config_text;
  client_table& clients;
};

class recorder {
 public:
  /// `reports` must stop before the recorder is destroyed.
  recorder(sources from, report_service& reports);
  ~recorder() { stop(); }
  recorder(const recorder&) = delete;
  recorder& operator=(const recorder&) = delete;

  [[nodiscard]] tables_observer& observer() noexcept { return tables_; }
  [[nodiscard]] const cluster_watch& tables() const noexcept { return tables_; }
  [[nodiscard]] store& kept() noexcept { return store_; }
  /// Starts the thread. `shards` are the storage actors.
  void start(client::dialer own_node, std::vector<caf::actor> shards);
  /// Saves the history, ends the thread, and releases the actors. The function blocks.
  void stop();

 private:
  void run();
  void begin();
  [[nodiscard]] bool sleep_for(std::uint64_t ms);
  void take_sample(std::uint64_t to_ms);
  [[nodiscard]] std::optional<topic_meter::reading> measure_topics(double seconds);
  void note_own_changes();
  void note_node(const std::string& text);
  void copy_from_peers();
  /// The clocks of the nodes are all so far ahead of this node's.
  void copy_pages(client::admin& own, std::vector<node_id> asked, std::int64_t ahead_ms,
                  std::uint64_t end_ns);
  void keep(page read);
  [[nodiscard]] bool keeps_level_5() const noexcept;
  [[nodiscard]] bool is_upgraded() const noexcept;
  [[nodiscard]] std::string notice() const;

  const sources from_;
  runtime::real_clock clock_;
  const std::uint64_t started_ns_ = clock_.steady_ns();
  store store_;
  cluster_watch tables_;
  history_file file_;
  client::dialer own_node_;
  std::vector<caf::actor> shards_;

  node_meter node_meter_;
  topic_meter topic_meter_;
  std::uint64_t sampled_ns_;
  process_state state_;
  std::vector<wire::client_key> clients_;
  bool disk_full_ = false;
  std::vector<cursor> copied_; ///< The cursors have times of this node's clock, as the store has.
  peer_clocks clocks_;
  /// Other nodes have returned the samples that this node could not save before its restart.
  bool recovered_ = false;

  mutable std::mutex guard_;
  std::string save_error_;
  std::atomic<bool> stopped_{false};
  client::wakeup stopping_;
  std::thread thread_;
};

} // namespace lance::actors::history
