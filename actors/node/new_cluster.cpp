#include "actors/node/new_cluster.hpp"

#include <algorithm>
#include <cerrno>
#include <map>
#include <optional>
#include <ostream>
#include <set>

#include "actors/messages/group_logs.hpp"
#include "actors/metadata/journal.hpp"
#include "actors/node/bucket_restore.hpp"
#include "actors/node/new_cluster_report.hpp"
#include "actors/node/system_disk.hpp"
#include "actors/ops/clock_watch.hpp"
#include "cluster/entries/entry.hpp"
#include "cluster/groups/group_table.hpp"
#include "cluster/metadata/cluster_notes.hpp"
#include "cluster/metadata/own_cluster.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/transactions/transaction.hpp"
#include "runtime/clock.hpp"
#include "runtime/formats.hpp"
#include "runtime/metrics.hpp"
#include "runtime/shell_word.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "storage/format/log_start.hpp"
#include "storage/integrity/stored_batches.hpp"
#include "storage/recovery/cut_log.hpp"
#include "storage/recovery/offline_replay.hpp"
#include "storage/recovery/open_log.hpp"
#include "storage/remote/manifest.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::actors {

namespace {

namespace layout = storage::layout;

constexpr int exit_failed = 1;
constexpr int exit_usage = 2;
constexpr std::uint64_t small_file_max = 64 * KiB;

/// How far readers of a partition are: an empty log that takes its place continues there, so that
/// no committed offset ever points into the middle of other records.
struct reached {
  byte_offset offset;
  record_number record;
  batch_number batch; ///< End of the node's own replica, if that is replaced.

  void add(byte_offset at, record_number number = {}) {
    offset = std::max(offset, at);
    record = std::max(record, number);
  }
};

// Adds the records that the replica has only in the bucket. A node reports a corrupted manifest
// when it opens the log.
void add_remote_records(storage::disk& files, const std::string& directory, log_id log,
                        const storage::stored_log& local, topic_left& to) {
  const auto remote =
      storage::remote::manifest::open(files, directory, log).and_then([](auto list) {
        return list.summary();
      });
  if (!remote || remote->empty())
    return;
  const auto first = remote->front.metadata.facts.first_record;
  const auto& last = remote->back.metadata.facts;
  const auto end =
      local.batches > 0 ? std::clamp(local.first_record, first, last.end_record) : last.end_record;
  auto records = end.value - first.value;
  for (const auto& gap : remote->gaps)
    records -= std::min(records, gap.to.record.value - gap.from.record.value);
  to.records += records;
  to.newest_ns = std::max(to.newest_ns, last.last_ns);
}

journal_contents empty_tables() {
  return {cluster::metadata{{}, {.replicas_max = cluster::members_max}},
          cluster::consumer_offsets{}};
}

class left_node {
 public:
  left_node(storage::disk& door, std::string path) : door_(door), path_(std::move(path)) {}

  /// Brings the batches that a crash left in write-ahead logs into their segments. The caller holds
  /// the lock.
  result<> replay(bool is_corrupted);
  /// Reads everything, changes nothing. On an error `problem()` is a sentence.
  result<new_cluster_report> look();
  /// Finds the partitions of which the bucket has more than this node, and adds them to the report.
  void compare_with_bucket(const cluster::remote::restored_cluster& bucket,
                           new_cluster_report& report);
  /// The decision, and what follows from it. Durable on return.
  result<> begin_own_cluster();
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 private:
  result<> read_identity();
  result<> read_tables();
  result<> read_groups();
  void note_positions();
  result<topic_left> look_at(const cluster::topic& row);
  result<std::string> decide();
  result<> rewrite_tables(storage::data_dir& home);
  [[nodiscard]] std::optional<storage::log_place> end_of(const cluster::log_placement& placed);
  [[nodiscard]] record_number uploaded_end_of(const cluster::log_placement& placed) const;
  void follow_newer_tables(const cluster::remote::encoded_entries& meta);
  /// Returns whether the replica continues its log.
  bool fit_to_tables(const cluster::log_placement& placed,
                     cluster::remote::encoded_entries& entries);
  result<> begin_empty(storage::data_dir& home, const cluster::log_placement& placed);
  result<> remove(std::string_view name);
  template <class T>
  tl::unexpected<error> fails(const result<T>& done, const std::string& what) {
    if (problem_.empty())
      problem_ = what + ": " + describe_error(done.error());
    return tl::unexpected{done.error()};
  }
  /// The directory says that the node belongs to a cluster, or did.
  [[nodiscard]] bool had_cluster() const {
    return !identity_.cluster_uuid.empty() || door_.exists(path_of(layout::cluster_name)) ||
           door_.exists(path_of(layout::new_cluster_name));
  }
  [[nodiscard]] std::string path_of(std::string_view name) const {
    return layout::join(path_, name);
  }

  storage::disk& door_;
  const std::string path_;
  std::string problem_;
  storage::node_identity identity_;
  std::optional<cluster::cluster_notes> notes_;
  journal_contents tables_ = empty_tables();
  std::uint64_t tables_ns_ = 0;
  std::uint64_t groups_ = 0;
  std::map<log_id, reached> reached_;
  std::map<log_id, storage::log_place> uploaded_; // Where the logs end in the bucket.
  cluster::remote::encoded_entries
      missed_; // `tables_` has these entries, and the journal lacks them.
  std::set<log_id> missed_deletions_;
  bool restores_lagging_ = false;
};

result<> left_node::read_identity() {
  const auto text = storage::read_small_file(door_, path_of(layout::node_name), small_file_max);
  auto known = text ? storage::identity_from_json(*text) : tl::unexpected{text.error()};
  if (!known)
    return fails(known, path_of(layout::node_name) + " cannot be read");
  identity_ = std::move(*known);
  auto notes = cluster::read_cluster_notes(door_, path_);
  if (notes) // a damaged file is no hindrance: it goes
    notes_ = std::move(*notes);
  return {};
}

result<> left_node::read_tables() {
  const auto directory = layout::log_directory(path_, meta_name, 0);
  const auto stored = storage::look_at_log(door_, directory, meta_log);
  if (!stored)
    return fails(stored, directory + " cannot be read");
  tables_ns_ = stored->newest_ns;
  tables_.whole = stored->batches == 0 || stored->first == storage::first_batch_number;
  const auto read =
      storage::read_stored_batches(door_, directory, meta_log, [this](byte_view entry) -> result<> {
        const auto applied = apply_entry(tables_, entry);
        return applied ? result<>{} : tl::unexpected{applied.error()};
      });
  if (!read)
    return fails(read, directory + " cannot be read");
  if (tables_.whole && stored->batches > 0)
    return {};
  if (stored->batches == 0 && !had_cluster())
    problem_ = "the node has never belonged to a cluster, so there is none to replace. Start the "
               "node instead: it waits for the other nodes that replication.peers names. To use it "
               "alone, remove them from replication.peers first";
  else
    problem_ = "the node had not received the tables of its cluster yet: there is nothing that a "
               "cluster could begin with. Run the command on another node, or restore a backup";
  return fail(errc::corrupt);
}

result<> left_node::read_groups() {
  std::uint32_t logs = 0;
  for (const auto& [log, start] : tables_.places.internal_starts())
    if (is_group_log(log))
      logs = std::max(logs, log.value - cluster::internal_logs + 1);
  for (std::uint32_t number = 0; number < logs; ++number) {
    cluster::group_table table;
    const auto directory = layout::log_directory(path_, groups_name, number);
    const auto read = storage::read_stored_batches(
        door_, directory, group_log_at(number), [&table](byte_view entry) -> result<> {
          if (std::ranges::equal(entry, cluster::encode_summary_begins()) ||
              std::ranges::equal(entry, cluster::encode_summary_ends()) ||
              cluster::is_transaction_entry(entry))
            return {};
          const auto decoded = cluster::decode_group(entry);
          if (!decoded)
            return tl::unexpected{decoded.error()};
          (void)table.apply(*decoded); // what does not fit changes nothing, as on a node that runs
          return {};
        });
    if (!read)
      return fails(read, directory + " cannot be read");
    groups_ += table.groups().size();
    for (const auto& [name, group] : table.groups())
      for (const auto& [at, offset] : group.offsets)
        if (const auto* placed = tables_.places.find(at.topic, at.partition);
            placed != nullptr && !offset.is_negative())
          reached_[placed->log].add(offset.offset, offset.record.value_or(record_number{}));
  }
  return {};
}

void left_node::note_positions() {
  for (const auto& entry : tables_.offsets.snapshot())
    if (const auto decoded = cluster::decode_offset(entry))
      if (const auto* one = std::get_if<cluster::offset_committed>(&*decoded))
        reached_[one->log].add(one->offset);
  for (const auto& [id, tee] : tables_.tees.rows())
    if (const auto* placed = tables_.places.find(tee.topic, tee.partition))
      reached_[placed->log].add(tee.cursor.offset);
}

result<topic_left> left_node::look_at(const cluster::topic& row) {
  topic_left found{row.name, row.policy.partitions, {}, 0, 0, false};
  for (std::uint32_t partition = 0; partition < row.policy.partitions; ++partition) {
    const auto* placed = tables_.places.find(row.id, partition);
    if (placed == nullptr)
      continue; // it was never used
    if (!placed->open_on(identity_.id)) {
      found.missing.push_back(partition);
      continue;
    }
    const auto stored =
        storage::look_at_log(door_, layout::log_directory(path_, row.name, partition), placed->log);
    if (!stored)
      return fails(stored, "partition " + std::to_string(partition) + " of " + row.name +
                               " cannot be read");
    found.records += stored->records();
    add_remote_records(door_, layout::log_directory(path_, row.name, partition), placed->log,
                       *stored, found);
    found.newest_ns = std::max(found.newest_ns, stored->newest_ns);
    found.may_lack_newest =
        found.may_lack_newest || placed->replicas.size() + placed->leaving.size() > 1;
  }
  return found;
}

result<new_cluster_report> left_node::look() {
  for (const auto step : {&left_node::read_identity, &left_node::read_tables})
    if (const auto done = (this->*step)(); !done)
      return tl::unexpected{done.error()};
  new_cluster_report report;
  report.data_dir = path_;
  report.node = identity_.id;
  const bool interrupted = door_.exists(path_of(layout::new_cluster_name));
  if (!interrupted && !door_.exists(path_of(layout::cluster_name)) &&
      !cluster::shared_with_others(tables_.places, identity_.id))
    return report;
  if (const auto done = read_groups(); !done)
    return tl::unexpected{done.error()};
  note_positions();
  report.cluster = notes_ ? to_text(notes_->cluster) : "unknown";
  for (const auto& [node, row] : tables_.places.nodes())
    if (node != identity_.id)
      report.others.push_back(node);
  if (const auto& own = tables_.topics.default_topic(); tables_.places.find(own.id, 0) != nullptr) {
    auto found = look_at(own);
    if (!found)
      return tl::unexpected{found.error()};
    if (found->records > 0) // operators who never used it do not know it
      report.topics.push_back(std::move(*found));
  }
  for (const auto& [id, row] : tables_.topics.topics()) {
    auto found = look_at(row);
    if (!found)
      return tl::unexpected{found.error()};
    report.topics.push_back(std::move(*found));
  }
  std::ranges::sort(report.topics, {}, &topic_left::name);
  report.consumer_groups = groups_;
  report.tokens = tables_.rights.tokens().rows().size();
  report.rules = tables_.rights.rules().rules().size();
  report.tees = tables_.tees.rows().size();
  report.mirrors = tables_.mirrors.links().size();
  report.has_bucket = tables_.bucket.has_bucket();
  report.tables_ns = tables_ns_;
  return report;
}

// Returns nothing for a damaged replica, which the node reports when it opens the log.
std::optional<storage::log_place> left_node::end_of(const cluster::log_placement& placed) {
  const auto* topic = tables_.topics.find(placed.topic);
  if (topic == nullptr)
    return std::nullopt;
  const auto directory = layout::log_directory(path_, topic->name, placed.partition);
  const auto noted = storage::read_log_start(door_, directory, placed.log);
  const auto stored = storage::look_at_log(door_, directory, placed.log);
  if (!noted || !stored)
    return std::nullopt;
  const auto start = noted->value_or(storage::log_start{});
  return storage::log_place{std::max({batch_number{stored->first.value + stored->batches},
                                      start.next_number, storage::first_batch_number}),
                            {},
                            std::max(stored->end_record, start.next_record)};
}

record_number left_node::uploaded_end_of(const cluster::log_placement& placed) const {
  const auto found = uploaded_.find(placed.log);
  return std::max(tables_.bucket.uploaded_end(placed.log, placed.start),
                  found != uploaded_.end() ? found->second.record : record_number{});
}

// An outdated retention would delete records that the cluster has kept, and an outdated log start
// would send readers to objects that it has deleted.
void left_node::follow_newer_tables(const cluster::remote::encoded_entries& meta) {
  auto newer = empty_tables();
  for (const auto& entry : meta)
    (void)apply_entry(newer, entry); // The restore has validated the entries.
  for (auto [id, row] : tables_.topics.topics())
    if (const auto* current = newer.topics.find(id);
        current != nullptr && (current->policy.limits != row.policy.limits ||
                               current->policy.settings != row.policy.settings)) {
      row.policy.limits = current->policy.limits;
      row.policy.settings = current->policy.settings;
      missed_.push_back(encode(cluster::metadata_entry{cluster::topic_kept{row}}));
    }
  for (const auto& [log, placed] : tables_.places.logs()) {
    if (newer.bucket.first_record(log) > tables_.bucket.first_record(log))
      missed_deletions_.insert(log);
    std::ranges::move(cluster::remote::plan_reported_start(tables_.bucket, tables_.places, log,
                                                           newer.places.start_of(log),
                                                           newer.bucket.first_record(log)),
                      std::back_inserter(missed_));
  }
  for (const auto& entry : missed_)
    (void)apply_entry(tables_, entry);
}

void left_node::compare_with_bucket(const cluster::remote::restored_cluster& bucket,
                                    new_cluster_report& report) {
  const auto next = cluster::remote::next_ids_of(tables_.topics, tables_.places);
  for (const auto& each : bucket.report.partitions) {
    if (!each.found.has_objects())
      continue;
    uploaded_[each.log] = each.found.end;
    if (!next.has_passed(each.log))
      report.unknown_partitions.push_back(each.topic + '/' + std::to_string(each.partition));
  }
  // A replica is given up only for a bucket that still exists. Before format level 6 nothing would
  // make its log wait for that bucket.
  report.restores_lagging = restores_lagging_ =
      report.bucket_error.empty() && identity_.formats >= runtime::recovery_level;
  if (restores_lagging_ && bucket.report.tables_ms > tables_ns_ / ms_in_ns)
    follow_newer_tables(bucket.meta);
  for (const auto& [log, placed] : tables_.places.logs()) {
    const auto uploaded_end = uploaded_end_of(placed);
    if (uploaded_end == record_number{} || !placed.open_on(identity_.id))
      continue;
    if (const auto end = end_of(placed); end && end->record < uploaded_end)
      report.lagging.push_back(
          {tables_.topics.find(placed.topic)->name + '/' + std::to_string(placed.partition),
           end->record, uploaded_end});
  }
  if (!report.restores_lagging)
    uploaded_.clear();
}

// -- what is done ----------------------------------------------------------------------------

// Others refuse the old uuid, and this node refuses theirs: nothing of the old cluster mixes in.
result<std::string> left_node::decide() {
  const auto path = path_of(layout::new_cluster_name);
  if (door_.exists(path)) { // an earlier run was interrupted
    auto text = storage::read_small_file(door_, path, small_file_max);
    if (text && uuid_of(*text))
      return text;
  }
  // The uuid's version decides whether subjects are users, so a new uuid keeps the cluster's age.
  if (const auto known = read_identity(); !known)
    return tl::unexpected{known.error()};
  const auto previous = notes_ ? notes_->cluster : uuid_of(identity_.cluster_uuid).value_or(uuid{});
  const auto age = std::min(runtime::level_of_directory(version_of(previous)), identity_.formats);
  auto name = to_text(new_directory_uuid(age));
  if (const auto written = storage::write_file_atomically(door_, path, as_bytes(name)); !written)
    return fails(written, path + " cannot be written");
  return name;
}

// A replica that has lost acknowledged batches must never vote in its old cluster. So the decision
// is durable before the corrupted write-ahead log, which keeps the node from starting, is removed.
result<> left_node::replay(bool is_corrupted) {
  const bool accept_loss = is_corrupted && (door_.exists(path_of(layout::cluster_name)) ||
                                            door_.exists(path_of(layout::new_cluster_name)));
  if (accept_loss)
    if (const auto name = decide(); !name)
      return tl::unexpected{name.error()};
  if (const auto done = storage::replay_offline(door_, path_, accept_loss, problem_); !done)
    return tl::unexpected{done.error()};
  // The tables are read from the segments, so these must have all entries.
  const auto directory = layout::log_directory(path_, meta_name, 0);
  const auto fits = storage::restore_deferred_offline(door_, directory);
  const auto path = layout::join(directory, layout::deferred_name);
  if (!fits)
    return fails(fits, path + " cannot be restored");
  if (*fits)
    return {};
  problem_ = path + " does not fit its segment. Accept the loss with: lnc segment repair " +
             runtime::shell_word(path);
  return fail(errc::corrupt);
}

result<> left_node::remove(std::string_view name) {
  if (!door_.exists(path_of(name)))
    return {};
  auto done = door_.remove(path_of(name));
  if (done)
    done = door_.sync_directory(path_);
  return done ? done : fails(done, path_of(name) + " cannot be removed");
}

result<> left_node::begin_empty(storage::data_dir& home, const cluster::log_placement& placed) {
  const auto* topic = tables_.topics.find(placed.topic);
  if (topic == nullptr)
    return {};
  const auto directory = home.log_directory(topic->name, placed.partition);
  if (const auto moved = home.set_aside(directory, "log-" + std::to_string(placed.log.value));
      !moved)
    return fails(moved, directory + " cannot be moved to the quarantine");
  const auto& at = reached_[placed.log];
  if (at.offset == byte_offset{} && at.record == record_number{} &&
      std::max(placed.start, at.batch) == storage::first_batch_number)
    return {}; // it begins where every log does
  storage::log_start start;
  start.log = placed.log;
  start.next_number = std::max({placed.start, at.batch, batch_number{2}});
  start.next_offset = at.offset;
  start.next_record = at.record;
  auto done = storage::make_log_directory(door_, directory);
  if (done)
    done = storage::begin_log_at(door_, directory, start);
  return done ? done : fails(done, directory + " cannot be written");
}

// The node may know of deletions that its replica has not reached. New batches below the start
// would be deleted as if they were old, so a replica that ends there counts as missing. So does one
// that ends before the uploaded records, whose offsets it would reuse.
bool left_node::fit_to_tables(const cluster::log_placement& placed,
                              cluster::remote::encoded_entries& entries) {
  using cluster::remote::bucket_entry;
  const auto* topic = tables_.topics.find(placed.topic);
  const auto first_kept = tables_.bucket.first_record(placed.log);
  const auto uploaded_end = uploaded_end_of(placed);
  if (topic == nullptr || (placed.start == storage::first_batch_number &&
                           std::max(first_kept, uploaded_end) == record_number{}))
    return true;
  const auto is_whole = storage::restore_deferred_offline(
      door_, layout::log_directory(path_, topic->name, placed.partition));
  const auto end = end_of(placed);
  if (!is_whole.value_or(false) || !end)
    return true;
  const bool lags = end->record < uploaded_end;
  // A restore applies a DeleteRecords that the replica has missed, if that costs no other record.
  const bool is_replaced =
      (lags && restores_lagging_) ||
      (missed_deletions_.contains(placed.log) && end->record <= std::max(first_kept, uploaded_end));
  // New records must not get deleted offsets, which a restore hides.
  if (!is_replaced && end->number >= placed.start && end->record >= first_kept) {
    if (lags)
      entries.push_back(encode(bucket_entry{cluster::remote::uploaded_end_kept{placed.log}}));
    return true;
  }
  auto& at = reached_[placed.log];
  at.add({}, std::max(end->record, first_kept));
  at.batch = end->number;
  if (tables_.bucket.has_bucket())
    entries.push_back(encode(identity_.formats >= runtime::recovery_level
                                 ? bucket_entry{cluster::remote::log_loss_kept{placed.log}}
                                 : bucket_entry{cluster::remote::remote_log_lost{placed.log}}));
  return false;
}

result<> left_node::rewrite_tables(storage::data_dir& home) {
  auto entries = missed_;
  const auto& bucket = tables_.bucket;
  if (bucket.has_bucket()) // The previous cluster may still run, and use it.
    entries.push_back(encode(cluster::remote::bucket_entry{
        cluster::remote::with_hold(bucket.ownership(), cluster::remote::bucket_hold::new_cluster,
                                   cluster::remote::next_ids_of(tables_.topics, tables_.places))}));
  if (bucket.has_bucket() && notes_ && identity_.formats >= runtime::recovery_level)
    entries.push_back(
        encode(cluster::remote::bucket_entry{cluster::remote::cluster_continued{notes_->cluster}}));
  std::vector<const cluster::log_placement*> emptied;
  for (const auto& [log, placed] : tables_.places.logs())
    if (!placed.open_on(identity_.id) || !fit_to_tables(placed, entries)) {
      if (const auto end = uploaded_.find(log); end != uploaded_.end())
        entries.push_back(encode(cluster::remote::bucket_entry{
            cluster::remote::uploaded_end_kept{log, end->second.number, end->second.record}}));
      emptied.push_back(&placed);
    }
  // The marks precede the removals, after which a repeated command could not tell what was lost.
  if (const auto marks = std::exchange(entries, {}); !marks.empty())
    if (const auto done = append_to_journal(door_, home, runtime::real_clock{}, marks, problem_);
        !done)
      return done;
  for (const auto* placed : emptied)
    if (const auto done = begin_empty(home, *placed); !done)
      return done;
  for (const auto& each : cluster::mirror::plan_reading_only(tables_.mirrors))
    entries.push_back(cluster::mirror::encode(each));
  for (const auto& each : cluster::without_others(tables_.places, identity_.id))
    entries.push_back(cluster::encode(each));
  return append_to_journal(door_, home, runtime::real_clock{}, entries, problem_);
}

result<> left_node::begin_own_cluster() {
  auto home = storage::data_dir::open(door_, path_, identity_, problem_);
  if (!home)
    return tl::unexpected{home.error()};
  const auto name = decide();
  if (!name)
    return tl::unexpected{name.error()};
  runtime::metrics_registry metrics;
  const clock_watch times{door_, path_, metrics.make_set()}; // batches carry its times
  if (const auto done = rewrite_tables(**home); !done)
    return done;
  if (const auto done = remove(layout::cluster_name); !done)
    return done;
  if (const auto done = (*home)->set_identity(*name); !done)
    return fails(done, path_of(layout::node_name) + " cannot be written");
  return remove(layout::new_cluster_name);
}

// Returns whether one of the write-ahead logs is corrupted.
result<bool> report_wals(storage::disk& door, const std::string& data_dir, bool replays,
                         std::ostream& errors) {
  const auto waiting = storage::find_wals(door, data_dir);
  if (!waiting)
    return tl::unexpected{waiting.error()};
  const auto corrupted = storage::find_corrupted_wals(door, data_dir);
  if (!corrupted)
    return tl::unexpected{corrupted.error()};
  for (const auto& path : *corrupted)
    errors << "lance: new-cluster: " << path
           << " is corrupted: a new cluster may lack what this node acknowledged in about its last "
              "10 s, in any partition\n";
  if (!replays && corrupted->empty() && !waiting->empty())
    errors << "lance: new-cluster: a write-ahead log is waiting, so the node may have more than "
              "this report shows. --yes replays it, and so does: lnc segment repair "
           << runtime::shell_word(data_dir) << '\n';
  return !corrupted->empty();
}

} // namespace

int run_new_cluster(const config::config& values, const new_cluster_options& options,
                    std::ostream& out, std::ostream& errors) {
  const auto& data_dir = values.node.data_dir;
  const auto give_up = [&](const std::string& why, int code) {
    errors << "lance: new-cluster: " << why << '\n';
    return code;
  };
  const auto door = storage::make_posix_disk({});
  if (door->exists(layout::join(data_dir, layout::restoring_name)))
    return give_up("a restore has not finished on " + data_dir + ": repeat it with --from-bucket",
                   exit_usage);
  if (!door->exists(layout::join(data_dir, layout::node_name)))
    return give_up(data_dir + " is no data directory of a node: name it with --data-dir, or "
                              "restore the cluster with --from-bucket",
                   exit_usage);
  left_node node{*door, data_dir};
  std::optional<result<new_cluster_report>> report;
  { // the node does not run, and does not start meanwhile
    const auto lock = door->lock(layout::join(data_dir, layout::lock_name));
    if (!lock && lock.error().system == EWOULDBLOCK)
      return give_up("a node runs on " + data_dir + ": stop it first", exit_usage);
    if (!lock)
      return give_up("cannot lock " + data_dir + ": " + describe_error(lock.error()), exit_failed);
    const auto is_corrupted = report_wals(*door, data_dir, options.yes, errors);
    if (!is_corrupted)
      return give_up("cannot read the write-ahead logs in " + data_dir + ": " +
                         describe_error(is_corrupted.error()),
                     exit_failed);
    if (options.yes && !node.replay(*is_corrupted))
      return give_up(node.problem(), exit_failed);
    report = node.look();
    if (*report && (*report)->has_bucket) {
      const auto bucket = preview_bucket_restore(values, (*report)->cluster, errors);
      if (!bucket && values.remote.enabled() && options.yes && !options.skip_unreadable)
        return give_up("the bucket may have later records than this node, and cannot be read: " +
                           bucket.error() + ". To continue without them, add --skip-unreadable",
                       exit_failed);
      (*report)->bucket_error = bucket ? "" : bucket.error();
      node.compare_with_bucket(bucket.value_or(cluster::remote::restored_cluster{}), **report);
    }
  }
  if (!*report)
    return give_up(node.problem(), exit_failed);
  auto& found = **report;
  if (options.yes && !found.cluster.empty()) {
    if (const auto done = node.begin_own_cluster(); !done)
      return give_up(node.problem().empty() ? describe_error(done.error()) : node.problem(),
                     exit_failed);
    found.done = true;
  }
  out << (options.json ? json_of(found) : text_of(found)) << std::flush;
  return 0;
}

} // namespace lance::actors
