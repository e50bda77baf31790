// This part of a site has its clients, its operator, and the faults of its machines.
#include <algorithm>

#include "storage/log/remote_part.hpp"
#include "tests/sim/node/setting_changes.hpp"
#include "tests/sim/remote/site.hpp"

namespace lance::sim::remote {

// -- clients -------------------------------------------------------------------------------------

void site::produce() {
  auto* const leader = any_leader();
  if (leader == nullptr)
    return;
  keyed_batch batch;
  const auto open = log_on(*leader)->files->producers().transactions();
  if (!open.empty() && (writes_left == 0 || world.one_in(4))) {
    batch = {{keyed_record{}}, open.front().producer, world.one_in(2)};
  } else if (writes_left == 0) {
    return;
  } else {
    --writes_left;
    if (const auto which = world.random.below(10); which < 2 && !world.is_regular)
      batch.producer = which < open.size() ? open[which].producer : ++world.transactions;
    batch.records.resize(world.is_regular ? 2 : world.random.between(1, 3));
    for (auto& [key, value] : batch.records) {
      key = static_cast<char>('a' + world.random.below(8));
      value = std::to_string(first_value + world.written.size());
      world.written.push_back({log_});
    }
  }
  leader->running->client.produce(log_, std::move(batch), wire::kafka::codec::none);
}

// The consumer moves among the replicas while there are faults, and commits the end of the log.
void site::read() {
  auto* const node = world.fault(3) ? any_running() : any_leader();
  const auto* const log = node != nullptr ? log_on(*node) : nullptr;
  if (log == nullptr || (has_read_all_ && !world.faults))
    return;
  if (world.fault(15))
    position_ = world.random.below(books.at(log_).end_record() + 1);
  const auto from = position_;
  const bool is_stored = from <= log->replica.visible().records.value;
  const bool is_remote = log->files->remote() != nullptr && from < log->files->start_record().value;
  const auto take = [=, this, consumer = consumers_](const fetch_result& found) {
    if (consumer != consumers_ || from != position_ || log_on(*node) == nullptr)
      return;
    world.count(counted::remote_read, is_remote && !found.refusal ? 1 : 0);
    if (!found.refusal)
      take_records(from, found);
    else if (is_stored)
      take_refusal(*log_on(*node), from, *found.refusal);
    if (position_ > from && !world.fault(2))
      read();
  };
  node->running->client.fetch(log_, from, world.fault(2) ? 400 : 100'000, take);
}

void site::take_records(std::uint64_t from, const fetch_result& found) {
  auto& book = books.at(log_);
  for (const auto& [number, record] : found.records)
    if (!record.is_marker()) {
      book.check_skipped(std::exchange(from, number + 1), number);
      book.check_read(number, record);
    }
  book.check_skipped(from, found.next);
  position_ = found.next;
  has_read_all_ = position_ >= book.end_record();
  if (position_ != found.stable_end.record.value || !world.fault(3))
    return;
  committed_offset_ = {{topic_id{log_.value}, 0}, found.stable_end.offset, found.stable_end.record};
  ++groups_position.value;
}

// The consumer seeks past an object that the store has lost, as its operator would let it.
void site::take_refusal(actors::shard_log& log, std::uint64_t from, errc refusal) {
  auto& files = *log.files;
  if (const auto log_start = log.replica.visible().first_of(files).value; from < log_start) {
    books.at(log_).check_skipped(from, log_start);
    position_ = log_start;
    return;
  }
  world.require(refusal != errc::offset_out_of_range,
                "a fault of the store is told as out of range at record", from);
  const auto record = files.readable_from(record_number{from});
  if (files.remote() == nullptr || record >= files.remote()->border().record ||
      refusal == errc::throttled || refusal == errc::not_leader)
    return;
  world.count(counted::refused_read);
  const auto segment = files.remote()->row_with(record);
  if (segment && store.is_excused(text_of(storage::remote::key_of(log_, *segment)), id))
    position_ = segment->facts.end_record.value;
}

void site::read_again() {
  ++consumers_;
  position_ = 0;
  has_read_all_ = false;
}

// -- the operator --------------------------------------------------------------------------------

void site::create_topic() {
  auto first = tiering_switch(true);
  if (world.compacts) {
    first =
        change_of({{"cleanup.policy", "compact,delete"},
                   {"min.cleanable.dirty.ratio", "0." + std::to_string(world.random.below(7))}});
    first.compact = true;
  } else if (!world.one_in(world.switches ? 2 : 8)) {
    wire::set(first.settings, "local.retention.ms", std::to_string(world.random.between(1, 600)));
  }
  if (world.switches && world.one_in(2)) {
    wire::set(first.settings, "keep.for.groups", kept_group);
    first.max_bytes = world.random.between(300, 2500);
  }
  use_log(meta.next_log());
  books.insert_or_assign(log_, ledger{world, log_});
  deleted_logs.erase(log_);
  committed_offset_.reset();
  read_again();
  meta.create_topic(std::move(first), first_nodes_);
}

void site::replace_topic() {
  world.count(counted::deleted_topic);
  first_nodes_ = placement()->replicas;
  std::ranges::sort(first_nodes_);
  deleted_logs.insert(log_);
  books.at(log_).retain_from(books.at(log_).end_number());
  meta.append({encode(tables.topics.plan_delete(topic_id{log_.value}).value())});
  create_topic();
}

void site::operate() {
  using enum storage::disk_level;
  auto* const node = world.faults ? any_running() : nullptr;
  if (node == nullptr)
    return;
  if (world.one_in(world.switches ? 12 : 3)) {
    delete_records();
  } else if (world.one_in(4)) {
    set_disk(*node, node->disk_level != ok ? ok : world.one_in(6) ? stop_writes : warn);
    world.count(counted::low_disk, node->disk_level != ok ? 1 : 0);
  } else {
    change_settings();
  }
}

void site::change_settings() {
  const bool was_tiered = wire::is_tiered(policy().settings);
  wire::topic_policy change;
  const bool has_remote_part = std::ranges::any_of(nodes_, [this](const sim_broker& node) {
    return log_on(node) != nullptr && log_on(node)->files->remote() != nullptr;
  });
  if (world.switches && world.loop.now_ns() >= world.first_switch_ns &&
      world.one_in(was_tiered && has_remote_part ? 3 : 8))
    change = tiering_switch(!was_tiered);
  else if (world.switches && !was_tiered && world.one_in(4))
    change = some_cleanup_policy(world);
  else if (world.one_in(2))
    change = some_retention_change(world);
  else
    change = wire::is_compacted(policy().settings) ? some_compaction_change(world)
                                                   : some_tiering_change(world);
  if (change_topic(std::move(change)))
    world.count(was_tiered && !wire::is_tiered(policy().settings) ? counted::ended_tiering
                                                                  : counted::changed_setting);
}

void site::change_bucket(wire::bucket_action action) {
  if (!standing() || changes_bucket())
    return;
  world.told.note("operator: cluster, gives up",
                  {std::to_integer<unsigned>(id[0]), action == wire::bucket_action::give_up});
  is_held = false;
  has_given_up = has_given_up || action == wire::bucket_action::give_up;
  changer_ = &node_of(*meta.leader);
  tasks_.at(*meta.leader).manager().change({action}, [this](const auto&) { changer_ = nullptr; });
}

void site::move() {
  world.count(counted::move);
  auto replicas = placement()->replicas;
  auto& added = add_node();
  if (replicas.size() == 3 || world.one_in(2))
    replicas.erase(replicas.begin() +
                   static_cast<std::ptrdiff_t>(world.random.below(replicas.size())));
  replicas.insert(replicas.begin(), added.id); // A new preferred leader takes over without delay.
  meta.append({encode(cluster::log_placed{with_replicas(*placement(), replicas)})});
  start(added);
}

// -- faults --------------------------------------------------------------------------------------

void site::harm() {
  auto* const one = lives() ? any_running() : nullptr;
  if (one == nullptr)
    return;
  const auto* row = placement();
  const bool may_change =
      meta.takes_entries() && !is_held && !is_replaced && !awaits_log_ && row->leaving.empty();
  const bool may_move = may_change && !unshared && nodes_.size() < 6;
  const auto kind = world.random.below(12);
  world.told.note("fault: cluster, node, kind",
                  {std::to_integer<unsigned>(id[0]), one->id.value, kind});
  if (kind < 7) {
    disturb(*one);
  } else if (kind == 7 && may_change && world.one_in(2)) {
    replace_topic();
  } else if (kind == 8 && may_move) {
    move();
  } else if (kind > 8 && may_move && !world.compacts && !world.switches &&
             tables.table.has_bucket()) {
    if (row->replicas.size() == 3)
      isolate_survivor();
    else if (row->replicas.size() == 1 && kind == 9)
      lose_only_replica();
  }
}

// The other two nodes go on for a while, and upload segments that the survivor never gets.
void site::isolate_survivor() {
  const auto& replicas = placement()->replicas;
  auto& survivor = nodes_[replicas[world.random.below(replicas.size())].value - 1];
  const auto wait_ns = world.some_ns(100, 1200);
  network_.isolate(survivor.id, wait_ns);
  timers_->after(wait_ns, [this, &survivor] { lose_majority(survivor); });
}

void site::lose_majority(sim_broker& survivor) {
  auto row = *placement();
  auto* const hosted = log_on(survivor);
  const auto* replica = hosted != nullptr && hosted->replica.at_rest() &&
                                survivor.running->process.to_storage().empty()
                            ? &hosted->replica
                            : nullptr;
  if (replica == nullptr || !world.faults || is_replaced || is_watched ||
      row.replicas.size() != 3 || !row.leaving.empty() || replica->copies_compacted() ||
      !std::ranges::is_permutation(replica->core().members().voters, row.replicas))
    return;
  const auto& known = replica->core().log();
  const auto fork = std::min(known.committed_end, known.durable_end);
  const bool skips = known.terms.end() < row.start && known.durable_end == known.terms.end() &&
                     replica->core().now() != cluster::role::leader;
  if ((fork < row.start && !skips) || fork < books.at(log_).begin_number())
    return;
  world.told.note("the majority is lost: survivor, fork", {survivor.id.value, fork.value});
  world.count(counted::lost_majority);
  books.at(log_).rewind(known.terms, fork);
  if (skips)
    books.at(log_).skip_to(row.start, hosted->files->durable_records());
  deletions_->continue_at(books.at(log_).end_number(), record_number{books.at(log_).end_record()},
                          {});
  row = with_replicas(row, {survivor.id});
  row.lost = row.leaving;
  for (const auto node : row.lost)
    retire(nodes_[node.value - 1]);
  meta.append({encode(cluster::log_placed{row})});
  keep_up(); // A node that has just left the log must not commit for it any more.
  read_again();
}

void site::lose_only_replica() {
  if (is_watched)
    return;
  world.count(counted::lost_log);
  auto row = *placement();
  retire(nodes_[row.replicas.front().value - 1]);
  auto& heir = add_node();
  row.replicas = row.created = {heir.id};
  awaits_log_ = true;
  meta.append({encode(cluster::log_placed{row})});
  keep_up();
  first_record_at_loss_ = tables.table.first_record(log_);
  keys_at_loss_ = readable_keys();
  start(heir);
}

void site::log_restored() {
  if (!std::exchange(awaits_log_, false))
    return;
  const auto keys = readable_keys();
  books.at(log_).restored(
      [&](const auto& key) {
        return keys_at_loss_.contains(text_of(key)) && keys.contains(text_of(key));
      },
      first_record_at_loss_);
  read_again();
}

std::set<std::string> site::readable_keys() {
  std::set<std::string> keys;
  for (const auto& [key, bytes] : store.objects())
    if (!store.is_excused(key, id))
      keys.insert(key);
  return keys;
}

} // namespace lance::sim::remote
