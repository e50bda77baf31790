#include "actors/metadata/metadata_nodes.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "actors/metadata/metadata_cluster.hpp"
#include "cluster/health/impaired_nodes.hpp"
#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/inherited_settings.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "wire/remote_settings.hpp"

namespace lance::actors {

using runtime::log_level;

namespace {

/// A new cluster begins with the oldest formats and raises them automatically within seconds.
constexpr std::uint64_t upgrade_patience_ns = 60 * s_in_ns;

} // namespace

metadata_actor::node_part::node_part(metadata_actor& actor,
                                     const cluster::journal_progress& journal)
    : actor_(actor), options_(actor.options_.member), journal_(journal),
      search_(options_.self, options_.expected), greeted_(options_.self),
      connected_([&actor](const caf::actor& broker, peer_write frame) {
        frame.from = caf::actor_cast<caf::actor>(&actor);
        actor.send(broker, std::move(frame));
      }),
      began_ns_(actor.clock_.steady_ns()) {}

// -- finding the cluster ---------------------------------------------------------------------

bool metadata_actor::node_part::find_cluster() {
  if (notes_)
    return false;
  const auto found = search_.found();
  if (!found)
    return false;
  cluster::cluster_notes notes{found->cluster, found->founders, {options_.self}};
  if (!search_.is_alone()) { // else the file is written when the second node joins (note_nodes())
    notes.nodes = search_.nodes(greeted_.rows());
    if (!save(notes))
      return false; // the next tick tries again
  }
  join(notes);
  return true;
}

// Before another node hears of it: a node that forgot its cluster would form another one.
bool metadata_actor::node_part::save(const cluster::cluster_notes& found) {
  // The cluster says what may be written. This node knew of none, and began with the newest
  // formats.
  if (!search_.missed_by().empty() && !actor_.directory_.set_formats(runtime::oldest_formats))
    return false;
  if (const auto written =
          cluster::write_cluster_notes(*options_.door, actor_.directory_.path(), found);
      !written) {
    runtime::log(log_level::error, "cluster_not_saved",
                 {{"error", describe_error(written.error())}});
    return false;
  }
  set_shared(found);
  runtime::log(log_level::info, "cluster_formed", {{"cluster", to_text(found.cluster)}});
  return true;
}

// node.json says it, too: without the file `cluster` the directory begins no other cluster.
void metadata_actor::node_part::set_shared(const cluster::cluster_notes& notes) {
  actor_.directory_.set_shared();
  (void)actor_.directory_.set_cluster_uuid(to_text(notes.cluster)); // else the next start does it
}

void metadata_actor::node_part::join(const cluster::cluster_notes& notes) {
  notes_ = notes;
  tell_age();
  tell_peers();
  actor_.send(actor_.routes_.ingestion[actor_.shard_of(meta_log)], log_absent{meta_log});
  place_journal();
}

// A node that waits looks like one that hangs, and it may wait for the operator.
void metadata_actor::node_part::report_search() const {
  if (notes_ || !search_.is_overdue())
    return;
  runtime::log(log_level::warning, "cluster_not_joined",
               {{"node", options_.self.id.value},
                {"nodes_expected", options_.expected.size()},
                {"meaning", "a new cluster forms when all nodes of replication.peers are "
                            "connected; to join an existing cluster, add this node there"},
                {"command", "lnc cluster add " + std::to_string(options_.self.id.value) + ' ' +
                                options_.self.peer + " --server A_NODE_OF_THE_CLUSTER"}});
}

void metadata_actor::node_part::seen(const peer_seen& what) {
  if (!what.refused) {
    greeted_.let_in(what.row);
    search_.met(what.row, what.cluster, what.formats);
    return;
  }
  if (notes_) {
    // It has forgotten its votes: the Raft groups continue without it before it is accepted.
    if (greeted_.kept_out(what.row))
      runtime::log(
          log_level::warning, "node_identity_changed",
          {{"node", what.row.id.value},
           {"uuid", to_text(what.row.uuid)},
           {"meaning", "its data directory was wiped or replaced; its replicas are rebuilt"}});
    return;
  }
  if (search_.missed_by().empty())
    runtime::log(log_level::warning, "data_directory_empty",
                 {{"node", options_.self.id.value},
                  {"cluster", to_text(what.cluster)},
                  {"sought_by", what.row.id.value},
                  {"meaning", "a cluster has lost this node: it joins that one again instead of "
                              "beginning another, and gets new replicas"},
                  {"remedy", "if the old data directory was only not mounted: stop the node, mount "
                             "it, and start again. Name all nodes in replication.peers"}});
  if (search_.missed_by(what.row))
    tell_peers();
}

void metadata_actor::node_part::changed(const compaction_condition& what) {
  if (wire::is_blocked(what.state))
    blocked_compactions_[what.log] = what.state;
  else
    blocked_compactions_.erase(what.log);
}

void metadata_actor::node_part::changed(const shard_verdict& what) {
  const auto before = impaired();
  if (what.impaired)
    verdicts_[what.shard] = *what.impaired;
  else
    verdicts_.erase(what.shard);
  const auto now = impaired();
  if (now == before)
    return;
  if (now)
    runtime::log(log_level::error, "node_impaired",
                 {{"cause", wire::to_text(*now)},
                  {"meaning", "this node leaves its logs to the other nodes where they can lead"},
                  {"remedy", cluster::text_of(*now).remedy}});
  else
    runtime::log(log_level::info, "impairment_ended");
  connected_.say(own_condition());
  for (const auto& storage : actor_.routes_.storage)
    actor_.send(storage, node_verdict{now.has_value()});
}

void metadata_actor::node_part::changed(const internal_log_checked& what) {
  if (what.corrupted)
    corrupted_internal_logs_.insert(what.log);
  else
    corrupted_internal_logs_.erase(what.log);
  connected_.say(own_condition());
}

std::optional<wire::impairment> metadata_actor::node_part::impaired() const {
  if (verdicts_.empty())
    return std::nullopt;
  return verdicts_.begin()->second;
}

void metadata_actor::node_part::tick() {
  elections_.tick(actor_.clock_.steady_ns());
  connected_.say(own_condition());
  search_.tick();
  tell_age();
  if (!notes_ || !journal_.complete())
    return;
  if (std::exchange(topics_searched_at_, journal_.position()) != journal_.position())
    any_tiered_ = std::ranges::any_of(actor_.contents_.topics.topics(), [](const auto& each) {
      return wire::is_tiered(each.second.policy.settings);
    });
  actor_.options_.tell_tables(actor_.cluster_->replica_count(), is_new_cluster(), any_tiered_);
}

// -- the table of nodes ----------------------------------------------------------------------

void metadata_actor::node_part::tell_peers() {
  if (options_.alone)
    return;
  peer_table table;
  if (notes_) {
    table.cluster = notes_->cluster;
    table.nodes = notes_->nodes;
    table.removed = told_removed_ = removed_nodes();
    table.formats = actor_.directory_.formats().level();
  } else {
    for (const auto& [node, row] : search_.missed_by())
      table.nodes.push_back(row);
  }
  actor_.send(actor_.routes_.peers, std::move(table));
}

// Nodes that formed the cluster, or joined it later, and are in the table no longer. One that was
// wiped and waits until it may join again is not among them.
std::vector<node_id> metadata_actor::node_part::removed_nodes() const {
  const auto& places = actor_.contents_.places;
  auto gone = places.removed_nodes();
  if (actor_.is_formed()) // then the table has all founders, or had them
    gone.insert(notes_->founders.begin(), notes_->founders.end());
  std::erase_if(gone, [&](node_id node) {
    return places.find(node) != nullptr || greeted_.strangers().contains(node);
  });
  return {gone.begin(), gone.end()};
}

void metadata_actor::node_part::take_table() {
  take_formats();
  note_nodes();
}

// For the next start, and for the directory of peers.
void metadata_actor::node_part::note_nodes() {
  const auto known = std::views::values(actor_.contents_.places.nodes());
  std::vector<cluster::node_row> nodes{known.begin(), known.end()};
  if (nodes.empty())
    return;
  if (nodes.size() > 1 && options_.expected.size() == 1 &&
      !std::exchange(reported_unnamed_peers_, true))
    runtime::log(log_level::warning, "peers_name_only_this_node",
                 {{"nodes", nodes.size()},
                  {"remedy", "name the other nodes in replication.peers, too: on an empty data "
                             "directory this node would begin a cluster of its own"}});
  if (nodes == notes_->nodes) {
    if (removed_nodes() != told_removed_) // known only now that the table is read
      tell_peers();
    return;
  }
  auto noted = *notes_;
  noted.nodes = std::move(nodes);
  // With the second node the directory is a cluster's. Until then a version that knows no growth
  // opens it; afterwards it refuses, and that must be so before the other node hears of any log.
  const bool shared = actor_.directory_.shared();
  if (shared || noted.nodes.size() > 1) {
    const auto written =
        cluster::write_cluster_notes(*options_.door, actor_.directory_.path(), noted);
    if (!written)
      runtime::log(log_level::error, "cluster_not_saved",
                   {{"error", describe_error(written.error())}});
    if (!written && !shared)
      return; // the next tick tries again
    if (!shared)
      set_shared(noted);
  }
  notes_ = std::move(noted);
  place_journal();
  tell_peers();
}

void metadata_actor::node_part::place_journal() {
  if (!notes_)
    return;
  auto now = cluster::journal_members_of(actor_.contents_.places, notes_->nodes, notes_->founders);
  if (now.wanted.empty() || now == journal_members_)
    return;
  journal_members_ = std::move(now);
  tell_journal_group();
  if (journal_.complete())
    actor_.place_groups();
}

void metadata_actor::node_part::note_cut_links(std::span<const std::pair<node_id, node_id>> links) {
  std::set<node_id> ends;
  for (const auto& [one, other] : links)
    ends.insert({one, other});
  // A node of an older version would hand the leadership back at once.
  for (const auto node : journal_members_.wanted)
    if (!links.empty() && formats_of(node) < runtime::recovery_level)
      ends.insert(node);
  if (std::exchange(cut_ends_, ends) != ends && !journal_members_.wanted.empty())
    tell_journal_group();
}

void metadata_actor::node_part::tell_journal_group() {
  auto group = journal_group();
  auto policy = actor_.journal_policy();
  policy.replicated = has_others(group);
  actor_.send(actor_.routes_.storage[actor_.shard_of(meta_log)],
              open_log{std::move(policy), nullptr, 0, std::move(group)});
}

// The preferred leader reaches all nodes. One that it did not reach would keep revoked rights.
group_policy metadata_actor::node_part::journal_group() const {
  auto wanted = journal_members_.wanted;
  std::ranges::stable_partition(
      std::span{wanted}.first(std::min(wanted.size(), journal_members_.leaders)),
      [this](node_id node) { return !cut_ends_.contains(node); });
  return {{notes_->founders, {}}, std::move(wanted), journal_members_.mute, ack_mode::l2};
}

// -- formats ---------------------------------------------------------------------------------

// First noted in the data directory, which older programs then refuse, then written.
void metadata_actor::node_part::take_formats() {
  const auto level = actor_.contents_.places.formats();
  if (level <= actor_.directory_.formats().level())
    return; // of a single node its directory says it
  if (const auto noted = actor_.directory_.set_formats(level); !noted) {
    runtime::log(
        log_level::error, "formats_not_saved",
        {{"error", describe_error(noted.error())},
         {"meaning", "this node writes the older formats until node.json can be written"}});
    return; // the next tick tries again
  }
  runtime::log(log_level::info, "formats_raised", {{"formats", level}});
  tell_peers();
}

void metadata_actor::node_part::report_upgrade() {
  const auto level = actor_.directory_.formats().level();
  const auto patience = options_.alone ? 0 : upgrade_patience_ns;
  if (reported_upgrade_ || !journal_.complete() || level >= runtime::newest_formats ||
      actor_.clock_.steady_ns() - began_ns_ < patience)
    return;
  reported_upgrade_ = true;
  std::string meaning = "the formats of the previous version are written, with all its features";
  if (level < runtime::kafka_level)
    meaning = "Kafka's clients are refused, and so are new topics with a dot in their name";
  else if (level < runtime::acl_level)
    meaning = "ACLs are stored as coarser rules, and some topic settings and subscriptions are "
              "refused";
  if (level < runtime::mirrors_level)
    meaning += "; mirrors cannot be created";
  if (level < runtime::remote_level)
    meaning += "; topics cannot be tiered, and nothing is stored in a bucket";
  runtime::log(
      log_level::info, "upgrade_not_finished",
      {{"formats", level}, {"meaning", meaning}, {"command", "lnc cluster upgrade --finish"}});
}

std::string metadata_actor::node_part::hinders_upgrade(std::uint32_t level) const {
  for (const auto& [id, row] : actor_.contents_.places.nodes()) {
    if (id == options_.self.id)
      continue;
    const auto name = "node " + std::to_string(id.value);
    if (!connected(id))
      return name + " is not connected: start it, or remove it from the cluster, and try again";
    if (connected_.formats_of(id) < level)
      return name + " runs an older version: upgrade it, and try again";
  }
  return {};
}

// An operator cannot want to return to a program that this cluster never ran.
std::uint32_t metadata_actor::node_part::founding_formats() const {
  std::vector<uuid> founders;
  auto level = runtime::newest_formats;
  for (const auto node : notes_->founders) {
    const auto* row = actor_.contents_.places.find(node);
    if (row == nullptr)
      return runtime::oldest_formats;
    level = std::min(level, runtime::level_of_directory(version_of(row->uuid)));
    founders.push_back(row->uuid);
  }
  return is_combined_from(notes_->cluster, founders) ? level : runtime::oldest_formats;
}

// A cluster that began as one node has the uuid of that node's directory. Data of an older cluster
// that gets a new uuid, as by `lance new-cluster`, keeps the version of its previous one.
bool metadata_actor::node_part::is_new_cluster() const {
  return runtime::level_of_directory(version_of(notes_->cluster)) >= runtime::group_expiry_level;
}

void metadata_actor::node_part::tell_age() const {
  if (!notes_ || actor_.options_.access == nullptr)
    return;
  const auto level =
      std::max(actor_.directory_.formats().level(), actor_.contents_.places.formats());
  const auto founded = runtime::level_of_directory(version_of(notes_->cluster));
  actor_.options_.access->set_age(is_new_cluster()                     ? cluster_age::new_cluster
                                  : level >= runtime::principals_level ? cluster_age::upgraded
                                                                       : cluster_age::upgrading,
                                  founded >= runtime::missing_groups_level);
}

std::map<node_id, std::uint64_t> metadata_actor::node_part::partitions_max() const {
  const auto own = actor_.options_.partitions_max;
  std::map<node_id, std::uint64_t> limits{{options_.self.id, own}};
  for (const auto& [id, row] : actor_.contents_.places.nodes()) {
    const auto* said = connected_.of(id);
    limits.emplace(id, said != nullptr && said->partitions_max != 0 ? said->partitions_max : own);
  }
  return limits;
}

cluster::cluster_defaults metadata_actor::node_part::topic_defaults() const {
  const auto& own = actor_.options_;
  const auto& places = actor_.contents_.places;
  std::vector<std::optional<wire::topic_settings>> told;
  if (places.find(options_.self.id) == nullptr)
    told.emplace_back(own.topic_defaults);
  for (const auto& [id, row] : places.nodes()) {
    const auto* said = connected_.of(id);
    if (id == options_.self.id)
      told.emplace_back(own.topic_defaults);
    else
      told.push_back(said != nullptr ? std::optional{said->topic_defaults} : std::nullopt);
  }
  auto all = cluster::combine_defaults(told);
  all.partitions = own.default_partitions;
  if (own.default_replicas == 2 && own.raises_replicas && cluster::replicas_possible(places) >= 3)
    all.replicas = 3;
  else if (own.default_replicas != 0)
    all.replicas = own.default_replicas;
  return all;
}

std::uint32_t metadata_actor::node_part::formats_due() const {
  // What the only node of the cluster writes anyway, the others are to read.
  const auto own = options_.alone ? runtime::oldest_formats : actor_.directory_.formats().level();
  const auto now = actor_.contents_.places.formats();
  // The founders decide only the first level. An older release may have run their directories and
  // chosen its own level, and then the way back to it stays open until the operator closes it.
  auto due = std::max(own, now == runtime::oldest_formats ? founding_formats() : now);
  // A node of an older release holds the cluster at the level which that node reads, and no lower.
  while (due > now && !hinders_upgrade(due).empty())
    --due;
  return std::max(now, due);
}

// -- who is there ----------------------------------------------------------------------------

std::vector<node_id> metadata_actor::node_part::away() const {
  std::vector<node_id> found;
  for (const auto& [id, row] : actor_.contents_.places.nodes())
    if (id != options_.self.id && !connected(id))
      found.push_back(id);
  return found;
}

std::vector<node_id> metadata_actor::node_part::present() const {
  auto found = connected_.all();
  found.push_back(options_.self.id);
  return found;
}

wire::node_condition metadata_actor::node_part::own_condition() const {
  const auto& all = actor_.options_;
  std::optional<wire::blocked_compaction> blocked;
  if (const auto first = blocked_compactions_.begin(); first != blocked_compactions_.end())
    blocked = wire::blocked_compaction{first->first, first->second,
                                       static_cast<std::uint32_t>(blocked_compactions_.size())};
  wire::node_condition own{all.version,   all.commit,
                           all.unready(), actor_.disk_full_,
                           all.stall(),   all.held_transaction(),
                           blocked};
  own.elections_repeat = elections_.repeats(actor_.clock_.steady_ns());
  own.lacks_cpu = all.lacks_cpu();
  own.reads_bucket = all.reads_bucket();
  own.impaired = impaired();
  own.partitions_max = all.partitions_max;
  own.listeners = all.listeners;
  own.topic_defaults = all.topic_defaults;
  own.internal_log_corrupted = !corrupted_internal_logs_.empty();
  return own;
}

std::uint32_t metadata_actor::node_part::formats_of(node_id node) const {
  return node == options_.self.id ? runtime::newest_formats : connected_.formats_of(node);
}

std::optional<wire::node_condition> metadata_actor::node_part::condition_of(node_id node) const {
  if (node == options_.self.id)
    return own_condition();
  const auto* said = connected_.of(node);
  return said != nullptr ? std::optional{*said} : std::nullopt;
}

} // namespace lance::actors
