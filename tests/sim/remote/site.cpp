#include "tests/sim/remote/site.hpp"

#include <algorithm>

#include "actors/shard/log_compaction.hpp"
#include "cluster/groups/group_table.hpp"
#include "storage/log/remote_part.hpp"
#include "tests/sim/node/setting_changes.hpp"

namespace lance::sim::remote {

site::site(environment& in, sim_store& bucket, std::uint8_t name)
    : sim_cluster(in), world(in), store(bucket), id{std::byte{name}}, other_prefix_(in) {}

site::~site() {
  end();
}

void site::begin_new(std::size_t nodes) {
  unshared = nodes == 1 && world.one_in(2);
  meta.append({encode(cluster::log_start_moved{log_id{cluster::internal_logs}, batch_number{2}})});
  while (first_nodes_.size() < nodes)
    first_nodes_.push_back(add_node().id);
  if (!unshared)
    meta.form_cluster();
  create_topic();
  start_workload();
}

void site::begin_restored(const cluster::remote::restored_cluster& restored, const site& source) {
  unshared = is_held = true;
  first_nodes_ = {nodes_.front().id};
  deleted_logs = source.deleted_logs;
  has_given_up = source.has_given_up;
  meta.append(restored.meta);
  for (const auto& [topic, row] : tables.topics.topics()) {
    use_log(cluster::log_of(topic));
    deleted_logs.erase(log_);
    if (placement() == nullptr) // The journal of a single node leaves this placement out.
      meta.append({encode(
          cluster::log_placed{{log_, topic, 0, first_nodes_, batch_number{1}, first_nodes_, {}}})});
  }
  cluster::group_table groups;
  for (const auto& entry : restored.groups.at(0))
    LANCE_CHECK(groups.apply(cluster::decode_group(entry).value()).has_value());
  for (const auto& [name, group] : groups.groups())
    for (const auto& [at, offset] : group.offsets) {
      const auto& found = restored.report.partitions.at(0).found;
      world.require(offset.offset <= found.end.offset && offset.record <= found.end.record,
                    "a restore leaves an offset beyond the end", found.end.record.value);
      world.count(counted::moved_offset, restored.report.partitions[0].moved_offsets);
      committed_offset_ = offset;
    }
  start_workload();
}

void site::start_workload() {
  begin();
  for (auto& one : nodes_)
    start(one);
  elect();
  if (world.switches && world.one_in(2))
    set_disk(nodes_[world.random.below(nodes_.size())], storage::disk_level::warn);
  repeat(10, 150, [this] { produce(); });
  repeat(30, 200, [this] { read(); });
  repeat(50, 250, [this] { keep_up(); });
  if (world.switches || !world.one_in(3))
    repeat(100, world.switches ? 600 : 1000, [this] { operate(); });
}

// -- nodes ---------------------------------------------------------------------------------------

void site::starting(sim_broker& node, actors::shard_storage_options& options) {
  // A cluster may claim any empty bucket, so the mistake comes only after that.
  const bool has_wrong_prefix = tables.table.has_bucket() && !is_held && world.fault(6);
  world.count(counted::wrong_prefix, has_wrong_prefix ? 1 : 0);
  if (has_wrong_prefix && world.one_in(2))
    other_prefix_.objects()[cluster::remote::owner_key] =
        cluster::remote::owner_text({{std::byte{99}}, id});
  world.told.note("cluster, wrong prefix", {std::to_integer<unsigned>(id[0]), has_wrong_prefix});
  auto& tasks = tasks_.try_emplace(node.id, *this, node, has_wrong_prefix ? other_prefix_ : store)
                    .first->second;
  options.remote = &tasks.segments();
  options.chunk_bytes = chunk_bytes;
  options.overdue_upload_ns = 3 * world.state_ns;
  // The node dies at one of the steps of an offload.
  node.disk.on_change = [this, &node](const std::string& name) {
    if (name.find("/0/remote/") != std::string::npos && world.fault(30))
      node.disk.die_in(world.random.below(40));
  };
}

void site::stopped(sim_broker& node) {
  world.count(counted::crash, node.is_retired ? 0 : 1);
  tasks_.erase(node.id);
  if (changer_ == &node)
    changer_ = nullptr;
}

void site::end_turn() {
  if (!lives())
    return;
  for (auto& [node, tasks] : tasks_)
    if (!tasks.host().disk.dead())
      tasks.end_turn();
  poll();
}

bool site::store_works() {
  return !store.has_failed && std::ranges::all_of(tasks_, [](auto& each) {
    return each.second.manager().watch().may_write();
  });
}

void site::placed(const storage::batch_header& header, keyed_batch batch) {
  books.at(header.log).placed(header.number, header.in_term, std::move(batch));
}

void site::inspect(sim_broker& node, actors::shard_log& log) {
  auto& book = books.at(log.id);
  auto& files = *log.files;
  if (book.opened(files) && log.id == log_) {
    const auto end = files.durable_records();
    const auto deleted = std::max(book.ever_deleted(), tables.table.first_record(log_));
    deletions_->continue_at(book.end_number(), end, std::clamp(deleted, files.first_record(), end));
    for (auto record = files.first_record(); record < end; ++record.value)
      if (files.readable_from(record) > record)
        deletions_->missing(record);
  }
  book.committed(log.replica.core().log().terms, log.replica.core().log().committed_end);
  check_deletions(log);
  book.retain_from(files.first_number());
  if (files.remote() != nullptr && log_on(node) == &log)
    check_offloads(node, files);
}

// An entry of the manifest that is being loaded is checked after a later turn.
void site::check_offloads(sim_broker& node, storage::log& log) {
  auto& next = tasks_.at(node.id).checked_offloads[log_];
  next = std::max({next, log.first_number(), books.at(log_).begin_number()});
  while (next < log.border()) {
    const auto segment = log.remote()->row_with(next);
    if (!segment)
      return;
    world.told.note("offloaded: node, first, end",
                    {node.id.value, next.value, segment->facts.end_number().value});
    world.count(counted::offload);
    check_offload(*this, log_, *segment);
    next = segment->facts.end_number();
  }
}

// -- __meta and __groups -------------------------------------------------------------------------

void site::tables_changed() {
  world.require(tables.table.ownership().hold != cluster::remote::bucket_hold::copied,
                "a cluster takes itself for a copy at entry", meta.entries.size());
  books.at(log_).retain_from(placement()->start);
  if (deletions_->was_compacted())
    books.at(log_).allow_compaction();
}

bool site::commit(term in_term, const cluster::remote::encoded_entries& more) {
  if (in_term != meta.current_term || !meta.takes_entries())
    return false;
  if (!world.fault(8)) {
    meta.append(more);
    return true;
  }
  meta.append({more.begin(),
               more.begin() + static_cast<std::ptrdiff_t>(world.random.between(0, more.size()))});
  return false;
}

cluster::remote::encoded_entries site::state_of_groups() const {
  if (!committed_offset_)
    return {};
  cluster::group_row row;
  row.name = "readers";
  row.revision = row.generation = 1;
  return {
      encode(cluster::group_entry{cluster::group_kept{row}}),
      encode(cluster::group_entry{cluster::positions_restored{row.name, {*committed_offset_}}})};
}

// -- the end -------------------------------------------------------------------------------------

void site::keep_up() {
  for (auto& one : nodes_)
    if (!placement()->on(one.id))
      retire(one);
  for (const auto& [node, tasks] : tasks_)
    if (tasks.has_wrong_prefix && (!world.faults || world.one_in(20)))
      node_of(node).disk.die(); // The operator corrects the prefix.
}

void site::end_faults() {
  writes_left = 0;
  heal();
  keep_up();
  auto last = change_of({{"remote.storage.enable", "true"},
                         {"cleanup.policy", "delete"},
                         {"remote.log.copy.disable", ""},
                         {"local.retention.ms", "100"},
                         {"local.retention.bytes", ""},
                         {"remote.copy.lag.ms", ""},
                         {"remote.copy.lag.bytes", ""}});
  if (world.compacts || is_mixed())
    last = {};
  last.max_age_secs = last.max_bytes = 0;
  world.require(meta.change_topic(log_, last), "the last settings are refused for log", log_.value);
}

std::optional<wire::remote_standing> site::standing() {
  if (!meta.leader || tasks_.at(*meta.leader).has_wrong_prefix)
    return std::nullopt;
  return tasks_.at(*meta.leader).manager().watch().standing();
}

// Returns whether the replica has all records, and those of a tiered topic only in the bucket.
bool site::is_idle(sim_broker& node) const {
  const auto* const log = log_on(node);
  if (log == nullptr || node.running->process.shard().compaction->runs_on(*log))
    return false;
  // The leader of an empty log appends nothing, so a follower may keep an uncommitted batch.
  const auto& book = books.at(log_);
  if (book.end_number() == batch_number{1})
    return true;
  const auto& files = *log->files;
  const auto& known = log->replica.core().log();
  return files.durable_records().value == book.end_record() &&
         known.committed_end == known.terms.end() && files.producers().transactions().empty() &&
         !log->awaits_trim() &&
         (deletions_->was_compacted() || files.start_record() == files.durable_records());
}

std::string_view site::unfinished() {
  const auto* leader = any_leader();
  if (leader == nullptr || !placement()->leaving.empty())
    return "the partition has no leader, or a move does not end";
  const auto& book = books.at(log_);
  for (const auto node : placement()->replicas)
    if (!is_idle(node_of(node)))
      return "a replica keeps the records of a quiet partition on its disk";
  // The first segment of a restored log may lie after a gap, and older objects stay then.
  const auto first = log_on(*leader)->files->first_number();
  const auto start = first > book.begin_number() ? first : placement()->start;
  if (tables.table.first_record(log_) < book.deleted_before())
    return "__meta does not learn of a deletion of records";
  const cluster::remote::state_key newest{id, cluster::remote::meta_state_log,
                                          tables.table.ownership().epoch, tables.position};
  if (!store.objects().contains(text_of(newest)))
    return "the last state of __meta is not stored";
  for (const auto& [key, bytes] : store.objects()) {
    const auto log = storage::remote::log_of_folder(key);
    if (log && deleted_logs.contains(*log) && log->value < tables.topics.next_id())
      return "an object of a deleted topic is left";
    const auto segment = storage::remote::parse_segment_key(key);
    if (segment && log == log_ && segment->end <= start)
      return "an object in front of the start is left";
  }
  return {};
}

} // namespace lance::sim::remote
