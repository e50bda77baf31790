// This part of a site has its clients, its operator, and the faults of its machines.
#include <algorithm>

#include "tests/sim/compaction/payloads.hpp"
#include "tests/sim/remote/site.hpp"

namespace lance::sim::remote {

// -- clients -------------------------------------------------------------------------------------

void site::produce() {
  namespace flag = storage::batch_flag;
  auto* const leader = any_leader();
  if (leader == nullptr)
    return;
  storage::append_request request;
  request.flags = flag::record_batch;
  keyed_batch batch;
  if (const auto open = leader->producers().transactions();
      !open.empty() && (writes_left == 0 || world.one_in(4))) {
    batch = {{keyed_record{}}, open.front().producer, world.one_in(2)};
    request.flags |= flag::transactional | flag::marker;
    request.producer_sequence =
        storage::sequence_in_transaction(open.front().number, batch.commits ? 1 : 0);
  } else if (writes_left == 0) {
    return;
  } else {
    --writes_left;
    if (!world.is_regular && world.one_in(5)) {
      request.flags |= flag::transactional | flag::counts_records;
      batch.producer = world.random.between(1, 2);
      const auto own = leader->producers().transaction_of(batch.producer);
      request.producer_sequence = storage::sequence_in_transaction(
          own ? own->number : ++transactions_, static_cast<std::uint32_t>(world.written.size()));
    }
    batch.records.resize(world.is_regular ? 2 : world.random.between(1, 3));
    for (auto& [key, value] : batch.records) {
      key = static_cast<char>('a' + world.random.below(8));
      value = std::to_string(first_value + world.written.size());
      world.written.push_back({log_});
    }
  }
  request.producer_id = batch.producer;
  const auto payload = compaction::kafka_payload(batch, {});
  leader->append(request, payload, std::move(batch));
}

// The consumer moves among the replicas while there are faults, and commits the end of the log.
void site::read() {
  auto* const one = world.fault(3) ? any_running() : nullptr;
  auto* const hosted = one != nullptr ? replica_on(*one) : any_leader();
  if (hosted == nullptr || (has_read_all_ && !world.faults))
    return;
  if (world.fault(15))
    position_ = world.random.below(books.at(log_).end_record() + 1);
  const auto end = hosted->read(position_);
  if (!end)
    return;
  has_read_all_ = position_ >= books.at(log_).end_record();
  if (!world.fault(3))
    return;
  committed_offset_ = {{topic_id{log_.value}, 0}, end->offset, end->record};
  ++groups_position.value;
}

void site::read_again() {
  position_ = 0;
  has_read_all_ = false;
}

// -- the operator --------------------------------------------------------------------------------

void site::create_topic() {
  const topic_id topic{tables.topics.next_id()};
  const auto name = "t" + std::to_string(topic.value);
  cluster::create_request request{name};
  if (world.compacts)
    request.policy.settings = {{"cleanup.policy", "compact"},
                               {std::string{wire::compaction_switch_setting}, "true"}};
  else
    request.policy.settings = {{std::string{wire::remote_enable_setting}, "true"}};
  log_ = cluster::log_of(topic);
  books.insert_or_assign(log_, ledger{world, log_});
  deleted_logs.erase(log_);
  committed_offset_.reset();
  read_again();
  append({encode(tables.topics.plan_create(request, 1).value()),
          encode(cluster::log_placed{
              {log_, topic, 0, first_nodes_, batch_number{1}, first_nodes_, {}}})});
}

void site::replace_topic() {
  world.count(counted::deleted_topic);
  first_nodes_ = placement()->replicas;
  std::ranges::sort(first_nodes_);
  deleted_logs.insert(log_);
  books.at(log_).retain_from(books.at(log_).end_number());
  append({encode(tables.topics.plan_delete(topic_id{log_.value}).value())});
  create_topic();
}

void site::delete_records() {
  if (auto* const leader = world.faults ? any_leader() : nullptr)
    world.one_in(2) ? leader->delete_records() : leader->enforce_retention();
}

void site::change_bucket(wire::bucket_action action) {
  if (!standing() || changes_bucket())
    return;
  world.told.note("operator: cluster, gives up",
                  {std::to_integer<unsigned>(id[0]), action == wire::bucket_action::give_up});
  is_held = false;
  has_given_up = has_given_up || action == wire::bucket_action::give_up;
  changer_ = meta_leader;
  meta_leader->process->keeper().change({action}, [this](const auto&) { changer_ = nullptr; });
}

void site::move() {
  world.count(counted::move);
  auto replicas = placement()->replicas;
  auto& added = add_machine();
  if (replicas.size() < 3 && world.one_in(2))
    replicas.push_back(added.id);
  else
    replicas[world.random.below(replicas.size())] = added.id;
  append({encode(cluster::log_placed{with_replicas(*placement(), replicas)})});
  start(added);
}

// -- faults --------------------------------------------------------------------------------------

void site::harm() {
  auto* const one = lives() ? any_running() : nullptr;
  if (one == nullptr)
    return;
  const auto* placed = placement();
  const bool may_change =
      takes_entries() && !is_held && !is_replaced && !awaits_log_ && placed->leaving.empty();
  const bool may_move = may_change && !unshared && machines_.size() < 6;
  const auto kind = world.random.below(12);
  world.told.note("fault: cluster, node, kind",
                  {std::to_integer<unsigned>(id[0]), one->id.value, kind});
  if (kind < 2) {
    one->disk.die_in(world.random.below(60));
  } else if (kind == 2) {
    one->isolated_until_ns = world.loop.now_ns() + world.some_ns(100, 1000);
  } else if (kind == 3) {
    if (auto* const leader = any_leader())
      leader->call([&](auto& replica, auto at) { (void)replica.transfer(at, one->id); });
  } else if (kind == 4) {
    elect();
  } else if (kind == 5) {
    stalled_until_ns_ = world.loop.now_ns() + world.some_ns(100, 1000);
  } else if (kind == 6) {
    one->disk_level = world.one_in(2) ? storage::disk_level::warn : storage::disk_level::ok;
  } else if (kind == 7 && may_change && world.one_in(2)) {
    replace_topic();
  } else if (kind == 8 && may_move) {
    move();
  } else if (kind > 8 && may_move && !world.compacts && tables.table.has_bucket()) {
    if (placed->replicas.size() == 3)
      isolate_survivor();
    else if (placed->replicas.size() == 1 && kind == 9)
      lose_only_replica();
  }
}

// The other two nodes go on for a while, and upload segments that the survivor never gets.
void site::isolate_survivor() {
  const auto& replicas = placement()->replicas;
  auto& survivor = machines_[replicas[world.random.below(replicas.size())].value - 1];
  const auto wait_ns = world.some_ns(100, 1200);
  survivor.isolated_until_ns = world.loop.now_ns() + wait_ns;
  timers_->after(wait_ns, [this, &survivor] { lose_majority(survivor); });
}

void site::lose_majority(machine& survivor) {
  auto row = *placement();
  auto* const hosted = replica_on(survivor);
  const auto* replica = hosted != nullptr ? hosted->readable() : nullptr;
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
    books.at(log_).skip_to(row.start, hosted->readable()->log()->durable_records());
  row = with_replicas(row, {survivor.id});
  row.lost = row.leaving;
  for (const auto node : row.lost)
    retire(machines_[node.value - 1]);
  append({encode(cluster::log_placed{row})});
  keep_up(); // A node that has just left the log must not commit for it any more.
  read_again();
}

void site::lose_only_replica() {
  if (is_watched)
    return;
  world.count(counted::lost_log);
  auto row = *placement();
  retire(machines_[row.replicas.front().value - 1]);
  auto& heir = add_machine();
  row.replicas = row.created = {heir.id};
  awaits_log_ = true;
  append({encode(cluster::log_placed{row})});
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
