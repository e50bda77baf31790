#include "actors/node/system_cluster.hpp"

#include <algorithm>
#include <cerrno>

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include "actors/shard/vote_actor.hpp"
#include "cluster/metadata/own_cluster.hpp"
#include "runtime/lane_scheduler.hpp"
#include "runtime/log.hpp"
#include "runtime/shell_word.hpp"
#include "storage/format/layout.hpp"

namespace lance::actors {

namespace {

constexpr const char* default_cluster_name = "lance";
constexpr std::string_view findings_metric = "lance_health_findings"; // by kind

std::string name_of(const config::config& values) {
  return values.cluster.id.empty() ? default_cluster_name : values.cluster.id;
}

// This node among them.
std::vector<node_id> member_ids(const config::peer_plan& plan, node_id self) {
  std::vector<node_id> ids{self};
  for (const auto& each : plan.peers)
    if (each.id != self.value)
      ids.push_back(node_id{each.id});
  std::ranges::sort(ids);
  return ids;
}

std::string if_others_are_lost(const std::string& data_dir) {
  return "If the other nodes are lost for good: lance new-cluster --data-dir " +
         runtime::shell_word(data_dir);
}

config::tls_section for_peers(const config::config& values) {
  auto section = values.tls;
  section.require_client_cert = true;
  return section;
}

} // namespace

cluster_parts::cluster_parts(const config::config& values, storage::disk& door,
                             storage::data_dir& home)
    : values_(values), plan_(config::plan_peers(values)), door_(door), home_(home) {}

result<std::unique_ptr<cluster_parts>>
cluster_parts::make(const config::config& values, storage::disk& door, storage::data_dir& home,
                    std::int64_t now_s, std::string& explanation) {
  if (values.replication.peers.empty()) {
    if (home.shared()) {
      explanation = home.path() +
                    " belongs to a node of a cluster: set replication.peers, or use another data "
                    "directory. " +
                    if_others_are_lost(home.path());
      return fail(errc::bad_config);
    }
    std::unique_ptr<cluster_parts> made{new cluster_parts(values, door, home)};
    if (auto known = made->read_identity(explanation); !known)
      return tl::unexpected{known.error()};
    return made;
  }
  explanation = config::unprotected_peers(values);
  if (!explanation.empty())
    return fail(errc::bad_config);
  std::unique_ptr<cluster_parts> made{new cluster_parts(values, door, home)};
  if (auto done = made->read_directory(explanation); !done)
    return tl::unexpected{done.error()};
  if (auto done = made->read_certificates(now_s, explanation); !done)
    return tl::unexpected{done.error()};
  return made;
}

result<> cluster_parts::read_identity(std::string& explanation) {
  const auto identity = uuid_of(home_.identity().node_uuid);
  if (!identity) {
    explanation = home_.path() + "/node.json has an invalid node_uuid: restore the file";
    return tl::unexpected{identity.error()};
  }
  identity_ = *identity;
  return {};
}

result<> cluster_parts::read_directory(std::string& explanation) {
  if (auto known = read_identity(explanation); !known)
    return known;
  auto notes = cluster::read_cluster_notes(door_, home_.path());
  if (!notes) {
    explanation = home_.path() + "/cluster cannot be read: restore it, or move this directory away "
                                 "and start the node with an empty one";
    return tl::unexpected{notes.error()};
  }
  notes_ = std::move(*notes);
  if (notes_)
    cluster::correct_founders(*notes_);
  const auto refuse_votes = [&](const error& why, const char* state) {
    explanation = home_.path() + "/votes.log " + state +
                  ", and without it this node could vote twice in a term: restore it, or move this "
                  "directory away and start the node with an empty one. " +
                  if_others_are_lost(home_.path());
    runtime::log(runtime::log_level::error, "votes_not_known", {{"reason", explanation}});
    return tl::unexpected{why};
  };
  // It has been there since before the directory belonged to a cluster.
  if (notes_ && !door_.exists(storage::layout::join(home_.path(), storage::layout::votes_name)))
    return refuse_votes({errc::bad_config, ENOENT}, "is missing");
  auto votes = storage::vote_book::open(door_, home_.path());
  if (!votes)
    return refuse_votes(votes.error(), "cannot be read");
  if (notes_ && home_.identity().cluster_uuid != to_text(notes_->cluster))
    (void)home_.set_cluster_uuid(to_text(notes_->cluster)); // else the next start does it
  votes_ = std::move(*votes);
  for (const auto& row : votes_->rows())
    promised_[row.log] = {row.log, row.current, row.vote};
  return {};
}

result<> cluster_parts::read_certificates(std::int64_t now_s, std::string& explanation) {
  if (values_.cluster.insecure || !values_.cluster.tls)
    return {};
  auto watch = certificate_watch::make(for_peers(values_), now_s, explanation);
  if (!watch)
    return tl::unexpected{watch.error()};
  certificates_ = std::move(*watch);
  explanation.clear(); // The gauge of the expiry reports a certificate out of its time.
  return read_own_certificate(explanation);
}

result<> cluster_parts::read_own_certificate(std::string& explanation) {
  seen_ = certificates_->source().current();
  if (const auto flaw = flaw_of_node_certificate(values_, *seen_); !flaw.empty())
    runtime::log(runtime::log_level::error, "peer_certificate_rejected", {{"reason", flaw}});
  auto own = runtime::tls_context::make_client(certificates_->client_settings(), explanation);
  if (!own)
    return tl::unexpected{own.error()};
  if (own_certificate_)
    own_certificate_->replace(std::move(*own));
  else
    own_certificate_.emplace(std::move(*own));
  return {};
}

// A directory without the file `cluster` begins a cluster when nothing in it says that it belonged
// to one, or an operator has decided so.
result<> cluster_parts::may_found(const journal_contents& known, std::string& explanation) const {
  const auto& identity = home_.identity();
  const bool own = identity.cluster_uuid.empty() || identity.cluster_uuid == identity.node_uuid;
  const bool tables_lost = !identity.cluster_uuid.empty() && known.entries == 0;
  if (own && !tables_lost && !cluster::shared_with_others(known.places, identity.id))
    return {};
  explanation =
      home_.path() +
      " belongs to a node of a cluster, and its file `cluster` is missing: restore it, or "
      "start the node with an empty directory. " +
      if_others_are_lost(home_.path());
  return fail(errc::bad_config);
}

// The cluster keeps the name that clients know its first node by.
void cluster_parts::found(byte_offset read_to, std::vector<cluster::topology_entry> unwritten) {
  const auto self = home_.identity().id;
  notes_ = cluster::cluster_notes{identity_, {self}, {}};
  read_to_ = read_to;
  unwritten_ = std::move(unwritten);
}

replication_options cluster_parts::groups() const {
  replication_options groups;
  groups.self = home_.identity().id;
  groups.alone = alone();
  groups.raft.election_ns = values_.cluster.election_ms * ms_in_ns;
  groups.raft.heartbeat_ns = values_.cluster.heartbeat_ms * ms_in_ns;
  groups.raft.evict_ns = values_.cluster.evict_ms * ms_in_ns;
  groups.raft.evict_after = static_cast<std::uint32_t>(values_.cluster.evict_after);
  groups.raft.rejoin_after = static_cast<std::uint32_t>(values_.cluster.rejoin_after);
  groups.quorum_timeout_ns = values_.cluster.quorum_timeout_ms * ms_in_ns;
  groups.promised = promised_;
  return groups;
}

result<> cluster_parts::start(const places& where, runtime::metrics_registry& metrics,
                              std::string& explanation) {
  const auto& identity = home_.identity();
  self_.id = identity.id;
  self_.uuid = identity_;
  forwarder_ = runtime::lane_scheduler::of(*where.system)
                   .spawn_on<forward_actor>(where.lane,
                                            forward_options{where.networks, identity.id,
                                                            where.max_frame_bytes, &home_.formats(),
                                                            alone()},
                                            std::ref(forward_memory_));
  if (alone())
    return {};
  peer_options options;
  options.node = identity.id;
  options.identity = identity_;
  options.incarnation = identity.incarnation;
  options.cluster_name = name_of(values_);
  options.client_address = where.client_address;
  options.rack = values_.cluster.rack;
  options.listen = plan_.bind;
  options.election_ns = values_.cluster.election_ms * ms_in_ns;
  for (const auto& each : plan_.peers)
    options.peers.push_back({node_id{each.id}, each.address});
  if (certificates_ != nullptr) {
    options.tls_server = &certificates_->source();
    options.tls_client = &*own_certificate_;
    options.allow_plaintext = values_.cluster.allow_plaintext;
  }
  for (const auto& shard : where.shards) {
    options.shard_lanes.insert(shard.ingest_lane);
    options.shard_lanes.insert(shard.io_lane);
  }
  if (where.shards.size() > 1)
    for (std::size_t shard = 0; shard < where.shards.size(); ++shard)
      options.shards.push_back({where.shards[shard].io_lane, &metrics.make_peer_set(shard)});
  auto started = start_peers(*where.system, options, metrics.make_set(), explanation);
  if (!started) {
    explanation = "network.peer_bind: " + explanation;
    return tl::unexpected{started.error()};
  }
  peers_ = std::move(*started);
  self_ = {
      identity.id, identity_, cluster::node_state::active, peers_.address, options.client_address,
      options.rack};
  for (const auto& each : plan_.peers)
    if (each.id == identity.id.value)
      self_.peer = each.address; // as the others reach it
  vote_keeper_ = where.system->spawn<vote_actor, caf::detached>(std::move(*votes_),
                                                                std::ref(metrics.make_set()));
  return {};
}

member_options cluster_parts::member() {
  member_options options;
  options.alone = alone();
  options.election_ns = values_.cluster.election_ms * ms_in_ns;
  options.cluster_name = name_of(values_);
  options.self = self_;
  options.expected = member_ids(plan_, self_.id);
  for (const auto& each : plan_.peers)
    options.peers.emplace(node_id{each.id}, each.address);
  options.notes = notes_;
  if (options.notes && options.notes->nodes.empty())
    options.notes->nodes.push_back(self_);
  options.read_to = read_to_;
  options.unwritten = unwritten_;
  options.door = &door_;
  options.reads = &journal_reads_;
  options.tell_status = [this](const wire::cluster_status& now, bool ready, bool current) {
    const std::lock_guard lock{status_mutex_};
    status_ = now;
    ready_ = ready;
    current_ = current;
  };
  options.tell_findings = [this](const std::vector<wire::finding>& findings) {
    std::map<std::string, std::uint32_t, std::less<>> counts;
    for (const auto& each : findings)
      if (each.degraded)
        counts[each.kind] += each.count;
    const std::lock_guard lock{status_mutex_};
    found_ = std::move(counts);
  };
  return options;
}

void cluster_parts::tell_routes(const std::vector<caf::actor>& ingestion,
                                const std::vector<caf::actor>& storage,
                                const std::vector<caf::actor>& networks, const caf::actor& metadata,
                                const caf::actor& groups) {
  caf::anon_send(forwarder_, forward_routes{ingestion, storage, networks, metadata, groups});
  if (alone())
    return;
  nodes_seen configured; // Reports name these nodes until the table of nodes has been read.
  for (const auto id : member_ids(plan_, self_.id))
    configured.list.push_back({.id = id});
  caf::anon_send(forwarder_, std::move(configured));
  for (const auto& shard : storage)
    caf::anon_send(shard, replica_routes{vote_keeper_, forwarder_});
  caf::anon_send(peers_.directory, peer_routes{storage, metadata, forwarder_});
}

void cluster_parts::stop(caf::actor_system& system) {
  if (peers_.directory)
    stop_peers(system, std::exchange(peers_, {}));
  if (vote_keeper_)
    caf::anon_send_exit(vote_keeper_, caf::exit_reason::user_shutdown);
  vote_keeper_ = nullptr;
  forwarder_ = nullptr;
}

bool cluster_parts::coordinated() const {
  const std::lock_guard lock{status_mutex_};
  return alone() || (ready_ && current_);
}

bool cluster_parts::current() const {
  const std::lock_guard lock{status_mutex_};
  return current_;
}

void cluster_parts::refresh(std::int64_t now_s, bool forced, runtime::metric_set& metrics) {
  if (certificates_ != nullptr) {
    certificates_->look(now_s, forced, metrics);
    std::string why;
    if (certificates_->source().current() != seen_ && !read_own_certificate(why))
      runtime::log(runtime::log_level::error, "peer_certificate_not_read", {{"reason", why}});
  }
  using runtime::gauge;
  const std::lock_guard lock{status_mutex_};
  metrics.set(gauge::cluster_leader_id, status_.leader ? status_.leader->value : -1);
  metrics.set(gauge::cluster_current_term, static_cast<double>(status_.current_term.value));
  metrics.set(gauge::cluster_node_count, status_.node_count);
  metrics.set(gauge::cluster_healthy_nodes, status_.healthy_nodes);
  metrics.set(gauge::cluster_is_leader, status_.is_leader);
  metrics.set(gauge::cluster_quorum_available, status_.quorum_available);
  metrics.set(gauge::cluster_leader_ready, ready_);
  metrics.set(gauge::cluster_coordinator_ready, ready_);
  for (const auto& row : runtime::metric_names().gauge_rows)
    if (row.name == findings_metric) {
      const auto found = found_.find(row.label_value);
      metrics.set(static_cast<gauge>(row.which), found == found_.end() ? 0 : found->second);
    }
}

} // namespace lance::actors
