#include "tests/sim/compaction/compacted_cluster.hpp"

#include <algorithm>

#include "actors/shard/log_compaction.hpp"
#include "tests/sim/compaction/compacted_files.hpp"
#include "tests/sim/node/setting_changes.hpp"

namespace lance::sim::compaction {

namespace {

// The time is longer than the longest pause between two attempts to copy a snapshot.
constexpr std::uint64_t recovery_ns_max = 120 * s_in_ns;

} // namespace

compacted_cluster::compacted_cluster(environment& world)
    : sim_cluster(world), world_(world), has_io_errors_(world.one_in(5)) {
  std::vector<node_id> replicas(world_.one_in(3) ? 1 : 3);
  for (auto& each : replicas)
    each = add_node().id;
  unshared = replicas.size() == 1 && !world_.one_in(4);
  if (!unshared)
    meta.form_cluster();
  use_log(meta.next_log());
  meta.create_topic(first_policy(), replicas);
  begin();
  for (auto& node : nodes_) {
    if (has_io_errors_) {
      node.disk.rates = {.write_failed = 2'000, .flush_failed = 3'000, .cold_failed = 3'000};
      node.chosen.scrub_bytes_per_s = 0; // The scrubber calls a file damaged that it cannot read.
    }
    // The node dies at one of the steps of a switch, or of the next file.
    node.disk.on_change = [this, &node](const std::string& name) {
      if (name.find(".cmp") != std::string::npos && world_.fault(16))
        node.disk.die_in(world_.random.below(70));
    };
    const bool is_late = node.id.value == 3 && world_.one_in(4);
    timers_->after(world_.some_ns(0, is_late ? 2000 : 10), [this, &node] { start(node); });
  }
  repeat(0, 160, [this] { produce(); });
  repeat(10, 100, [this] { read(consumer_, any_running()); });
  repeat(10, world_.one_in(4) ? 1000 : 200, [this] { read(backup_, any_leader()); });
  repeat(100, 900, [this] { harm(); });
  if (world_.one_in(2))
    repeat(100, 700, [this] { operate(); });
}

wire::topic_policy compacted_cluster::first_policy() {
  auto& random = world_.random;
  const auto min_lag_ms = world_.one_in(4) ? random.between(50, 400) : 0;
  auto first = change_of(
      {{"cleanup.policy", "compact,delete"},
       {"min.compaction.lag.ms", std::to_string(min_lag_ms)},
       {"delete.retention.ms", std::to_string(world_.one_in(8) ? 0 : random.between(150, 600))},
       {"segment.ms", std::to_string(random.between(200, 800))},
       {"min.cleanable.dirty.ratio", "0." + std::to_string(random.below(7))}});
  if (world_.one_in(3))
    wire::set(first.settings, "max.compaction.lag.ms",
              std::to_string(min_lag_ms + random.between(200, 800)));
  first.compact = true;
  return first;
}

void compacted_cluster::run() {
  run_for(world_.some_ns(2000, 4000));
  world_.told.note("the faults end", {});
  world_.faults = false;
  heal();
  const auto lag_ms = world_.min_lag_ns / ms_in_ns;
  const auto last =
      change_of({{"cleanup.policy", "compact"},
                 {"min.compaction.lag.ms", std::to_string(lag_ms)},
                 {"max.compaction.lag.ms", std::to_string(lag_ms + 100)},
                 {"delete.retention.ms", std::to_string(world_.delete_retention_ns / ms_in_ns)}});
  world_.require(meta.change_topic(log_, last), "compaction cannot be switched on for log",
                 log_.value);
  run_until_clean();
  if (world_.broken.any())
    return;
  for (auto& node : nodes_) // The compacted part must outlast a last power cut.
    node.disk.die();
  run_until_clean();
}

void compacted_cluster::run_for(std::uint64_t time_ns) {
  const auto end_ns = world_.loop.now_ns() + time_ns;
  for (poll(); world_.loop.now_ns() < end_ns && !world_.broken.any(); poll())
    world_.loop.step();
}

void compacted_cluster::run_until_clean() {
  const auto deadline_ns = world_.loop.now_ns() + recovery_ns_max;
  while (!world_.broken.any()) {
    run_for(100 * ms_in_ns);
    const auto dirty =
        std::ranges::find_if_not(nodes_, [this](sim_broker& node) { return is_clean(node); });
    if (dirty == nodes_.end())
      return;
    world_.require(world_.loop.now_ns() < deadline_ns, "compaction does not finish on node",
                   dirty->id.value);
  }
}

// After an I/O error an unused file may stay until the next start.
bool compacted_cluster::is_clean(sim_broker& node) {
  const auto* const log = log_on(node);
  if (log == nullptr || !log->replica.at_rest() ||
      node.running->process.shard().compaction->runs_on(*log))
    return false;
  const auto& files = *log->files;
  const auto& known = replicas_.at(node.id);
  if (known.checked_digest != digest_of(files) || files.durable_next() < ledger_.end_number() ||
      files.start_record().value != ledger_.end_record() || !ledger_.is_minimal(known.kept))
    return false;
  const auto stored = std::ranges::count_if(
      node.disk.files(), [](const auto& name) { return name.ends_with(".cmp"); });
  return has_io_errors_ || stored == std::ssize(files.compacted_or_empty().files);
}

// -- nodes ---------------------------------------------------------------------------------------

void compacted_cluster::starting(sim_broker& node, actors::shard_storage_options&) {
  replicas_[node.id] = {};
}

void compacted_cluster::stopping(sim_broker& node) {
  if (replicas_.erase(node.id) == 0) // The shard has not started.
    return;
  auto& process = node.running->process;
  world_.count(counted::pass, process.metrics().read(runtime::counter::compaction_passes));
  world_.count(counted::failed_pass, process.metrics().read(runtime::counter::compaction_failures));
  if (const auto* const log = process.shard().find(log_)) {
    world_.count(counted::crash_in_pass, process.shard().compaction->runs_on(*log) ? 1 : 0);
    world_.count(counted::crash_in_copy, log->replica.copies_compacted() ? 1 : 0);
  }
}

void compacted_cluster::receiving(actors::peer_message& message) {
  if (!std::holds_alternative<cluster::piece_reply>(message.what.body))
    return;
  if (!message.beside.empty() && world_.fault(12)) {
    message.beside.detach()[world_.random.below(message.beside.size())] ^= std::byte{1};
    world_.count(counted::corrupted_piece);
  }
  if (world_.fault(4)) // The node dies at one of the steps of the copy, or of the new start.
    node_of(message.what.to).disk.die_in(world_.random.below(world_.one_in(2) ? 12 : 100));
}

void compacted_cluster::placed(const storage::batch_header& header, keyed_batch batch) {
  batch.append_ns = header.append_time_ns;
  ledger_.placed(header.number, header.in_term, std::move(batch));
}

void compacted_cluster::inspect(sim_broker& node, actors::shard_log& log) {
  ledger_.committed(log.replica.core().log().terms, log.replica.core().log().committed_end);
  check_deletions(log);
  ledger_.retain_from(deletions_->first_record());
  auto& known = replicas_.at(node.id);
  known.was_copying = known.was_copying || log.replica.copies_compacted();
  const auto digest = digest_of(*log.files);
  if (known.checked_digest == digest || log_on(node) == nullptr)
    return;
  auto kept = check_compacted_files(world_, ledger_, *log.files, node.disk);
  if (!kept)
    return;
  const auto list = log.files->compacted_or_empty();
  world_.told.note("list: node, first, border, clean end, horizon, files",
                   {node.id.value, list.start.record.value, list.border.record.value,
                    list.clean_end.value, list.horizon.value, list.files.size()});
  world_.count(counted::snapshot, known.was_copying ? 1 : 0);
  world_.count(counted::several_files, list.files.size() > 1 ? 1 : 0);
  if (known.checked_digest && list.removed_tombstones_end > known.removed_tombstones_end)
    world_.count(counted::removed_tombstones);
  known = {digest, std::move(*kept), list.removed_tombstones_end};
}

void compacted_cluster::tables_changed() {
  const auto lower = [this](std::uint64_t& least_ns, std::string_view name,
                            std::int64_t default_ms) {
    const auto ms = wire::number_in(wire::value_of(policy().settings, name)).value_or(default_ms);
    least_ns = std::min(least_ns, static_cast<std::uint64_t>(ms) * ms_in_ns);
  };
  lower(world_.min_lag_ns, "min.compaction.lag.ms", 0);
  lower(world_.delete_retention_ns, "delete.retention.ms", 86'400'000);
}

// -- clients, the operator and faults ------------------------------------------------------------

void compacted_cluster::produce() {
  if (auto* const leader = any_leader())
    producer_.write(leader->running->client, *log_on(*leader)->files);
}

// A reply to a fetch by record lacks the bounds of the compacted part. They are taken from the
// replica, so the reader gets only those replies during which they have not changed.
template <class Reader>
void compacted_cluster::read(Reader& reader, sim_broker* from) {
  const auto* const log = from != nullptr ? log_on(*from) : nullptr;
  if (log == nullptr)
    return;
  const auto first =
      std::max(reader.position(), log->replica.visible().first_of(*log->files).value);
  const auto take = [this, &reader, from, first, position = reader.position(),
                     digest = digest_of(*log->files)](const fetch_result& found) {
    world_.require(found.refusal != errc::corrupt && found.refusal != errc::internal,
                   "a read fails at record", first);
    fetch_reply reply{.next = found.next, .stable_end = found.stable_end.record.value};
    for (const auto& [number, record] : found.records)
      if (ledger_.check_record(number, record))
        reply.records.push_back(number);
    const auto* const now = log_on(*from);
    if (found.refusal || now == nullptr || digest_of(*now->files) != digest ||
        reader.position() != position)
      return;
    reply.list = now->files->compacted_or_empty();
    reply.lacks_records =
        first < reply.list.border.record.value && reply.records.size() < found.next - first;
    reader.take(reply);
  };
  from->running->client.fetch(
      log_, first, static_cast<std::uint32_t>(world_.random.between(1, Reader::fetch_bytes_max)),
      take);
}

void compacted_cluster::harm() {
  using enum storage::disk_level;
  constexpr storage::disk_level levels[] = {ok, warn, stop_writes};
  auto* const node = world_.faults ? any_running() : nullptr;
  if (node == nullptr)
    return;
  if (world_.one_in(5))
    set_disk(*node, node->disk_level == ok ? world_.random.pick(levels) : ok);
  else if (world_.one_in(5))
    node->delays_passes = !node->delays_passes;
  else
    disturb(*node);
}

void compacted_cluster::operate() {
  if (!world_.faults)
    return;
  const auto kind = world_.random.below(8);
  if (kind == 0)
    delete_records();
  else if (change_topic(kind == 1  ? some_cleanup_policy(world_)
                        : kind < 5 ? some_retention_change(world_)
                                   : some_compaction_change(world_)))
    world_.count(counted::changed_setting);
}

} // namespace lance::sim::compaction
