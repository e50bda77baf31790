// What a node knows of its cluster before any actor runs, its votes, the certificates that nodes
// show each other, and the actors that talk to other nodes. `system` starts them between the
// others. A node without replication.peers is a cluster of one: it has no port for others, and none
// of these actors.
//
// The main thread. Outlives the actor system but for stop().
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include <caf/actor.hpp>

#include "actors/auth/certificate_watch.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "actors/peers/forward_actor.hpp"
#include "actors/peers/peer_directory_actor.hpp"
#include "actors/shard/storage_options.hpp"
#include "config/config.hpp"
#include "config/peers.hpp"
#include "runtime/metrics.hpp"
#include "runtime/placement.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/node/votes.hpp"

namespace lance::actors {

class cluster_parts {
 public:
  /// Looks into the data directory. Errors, with a sentence: bad_config (nodes that are not
  /// protected; a directory of a cluster, without replication.peers), bad_format (the file
  /// `cluster` or votes.log is damaged), io_failed.
  static result<std::unique_ptr<cluster_parts>> make(const config::config& values,
                                                     storage::disk& door, storage::data_dir& home,
                                                     std::int64_t now_s, std::string& explanation);

  /// No other node can join while this process runs.
  [[nodiscard]] bool alone() const noexcept { return plan_.peers.empty(); }
  /// The directory belongs to a cluster already: others know how far its journal is committed.
  [[nodiscard]] bool joined() const noexcept { return notes_.has_value(); }
  /// Whether this node may begin a cluster with these tables. Errors, with a sentence: bad_config.
  result<> may_found(const journal_contents& known, std::string& explanation) const;
  /// This node begins the cluster with what it has. `read_to`: its journal was read up to here;
  /// `unwritten`: of its tables, what does not stand there yet.
  void found(byte_offset read_to, std::vector<cluster::topology_entry> unwritten);

  [[nodiscard]] replication_options groups() const;
  /// Replicas of a topic that does not say how many: it survives one node. A cluster that has fewer
  /// nodes keeps as many as it can, and the others as nodes join.
  static constexpr std::uint32_t default_replicas = 3;

  struct places {
    caf::actor_system* system = nullptr;
    std::size_t lane = 0;       ///< of the forwarder
    std::uint16_t networks = 0; ///< network actors
    std::string client_address; ///< as advertised
    std::uint32_t max_frame_bytes = 0;
    std::span<const runtime::shard_plan> shards;
  };
  /// Spawns the forwarder. If other nodes can join, opens their port and spawns votes and the
  /// directory of peers. Errors: as of listen_on().
  result<> start(const places& where, runtime::metrics_registry& metrics, std::string& explanation);
  [[nodiscard]] member_options member();
  /// Says hello to nobody yet: the metadata actor says when.
  void tell_routes(const std::vector<caf::actor>& ingestion, const std::vector<caf::actor>& storage,
                   const std::vector<caf::actor>& networks, const caf::actor& metadata,
                   const caf::actor& groups);
  /// Before the actor system goes.
  void stop(caf::actor_system& system);

  [[nodiscard]] const caf::actor& forwarder() const noexcept { return forwarder_; }
  [[nodiscard]] const caf::actor& directory() const noexcept { return peers_.directory; }
  [[nodiscard]] const std::string& address() const noexcept { return peers_.address; }

  /// Takes changed certificates over, and shows what the cluster looks like from here.
  void refresh(std::int64_t now_s, bool forced, runtime::metric_set& metrics);
  /// The cluster's state is known here, and the replicas here have caught up since the start.
  [[nodiscard]] bool coordinated() const;
  /// The replicas here have caught up since the start, and the node is not cut off.
  [[nodiscard]] bool current() const;

 private:
  cluster_parts(const config::config& values, storage::disk& door, storage::data_dir& home);
  result<> read_identity(std::string& explanation);
  result<> read_directory(std::string& explanation);
  result<> read_certificates(std::int64_t now_s, std::string& explanation);
  result<> read_own_certificate(std::string& explanation);

  const config::config values_;
  const config::peer_plan plan_;
  storage::disk& door_;
  storage::data_dir& home_;
  uuid identity_{};
  std::optional<cluster::cluster_notes> notes_;
  std::optional<byte_offset> read_to_;
  std::vector<cluster::topology_entry> unwritten_;
  std::optional<storage::vote_book> votes_; ///< until its actor has it
  std::map<log_id, cluster::vote_record> promised_;
  std::unique_ptr<certificate_watch> certificates_; ///< null: nodes speak without TLS
  std::shared_ptr<const runtime::tls_context> seen_;
  std::optional<tls_source> own_certificate_; ///< what this node shows when it dials
  forward_memory forward_memory_;
  runtime::message_pool<read_request> journal_reads_{2};
  caf::actor vote_keeper_;
  caf::actor forwarder_;
  started_peers peers_;
  cluster::node_row self_;
  mutable std::mutex status_mutex_;
  wire::cluster_status status_;
  bool ready_ = false;
  bool current_ = false; ///< the replicas here have caught up since the start
  std::map<std::string, std::uint32_t, std::less<>> found_; ///< things with a problem, by its kind
};

} // namespace lance::actors
