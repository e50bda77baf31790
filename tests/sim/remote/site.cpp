#include "tests/sim/remote/site.hpp"

#include <algorithm>

#include "cluster/groups/group_table.hpp"

namespace lance::sim::remote {

site::site(environment& in, sim_store& bucket, std::uint8_t name)
    : world(in), store(bucket), id{std::byte{name}}, other_prefix_(in) {}

site::~site() {
  end();
}

machine& site::add_machine() {
  return machines_.emplace_back(world, node_id{static_cast<std::uint16_t>(machines_.size() + 1)});
}

void site::begin_new(std::size_t nodes) {
  unshared = nodes == 1 && world.one_in(2);
  append({encode(cluster::log_start_moved{log_id{cluster::internal_logs}, batch_number{2}})});
  while (first_nodes_.size() < nodes)
    first_nodes_.push_back(add_machine().id);
  if (!unshared)
    append({encode(
        cluster::node_kept{{.id = node_id{1}, .peer = "a:1", .client = "a:2", .rack = {}}})});
  create_topic();
  begin();
}

void site::begin_restored(const cluster::restored_cluster& restored, const site& source) {
  unshared = is_held = true;
  first_nodes_ = {machines_.front().id};
  deleted_logs = source.deleted_logs;
  has_given_up = source.has_given_up;
  transactions_ = source.transactions_;
  append(restored.meta);
  for (const auto& [topic, row] : tables.topics.topics()) {
    log_ = cluster::log_of(topic);
    deleted_logs.erase(log_);
    if (placement() == nullptr) // The journal of a single node leaves this placement out.
      append({encode(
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
  begin();
}

void site::begin() {
  timers_.emplace(world.loop);
  for (auto& one : machines_)
    start(one);
  elect();
  repeat(10, 130, &site::produce);
  repeat(30, 200, &site::read);
  repeat(50, 250, &site::keep_up);
  if (!world.one_in(3))
    repeat(300, 1500, &site::delete_records);
}

void site::end() {
  for (auto& one : machines_)
    retire(one);
  timers_.reset();
}

void site::repeat(std::uint64_t least_ms, std::uint64_t most_ms, void (site::*what)()) {
  timers_->after(world.some_ns(least_ms, most_ms), [=, this] {
    (this->*what)();
    repeat(least_ms, most_ms, what);
  });
}

// -- nodes and network ---------------------------------------------------------------------------

void site::start(machine& one) {
  if (one.is_retired)
    return;
  // A cluster may claim any empty bucket, so the mistake comes only after that.
  one.has_wrong_prefix = tables.table.has_bucket() && !is_held && world.fault(6);
  world.count(counted::wrong_prefix, one.has_wrong_prefix ? 1 : 0);
  if (one.has_wrong_prefix && world.one_in(2))
    other_prefix_.objects()[cluster::owner_key] = cluster::owner_text({{std::byte{99}}, id});
  world.told.note("starts: cluster, node, wrong prefix",
                  {std::to_integer<unsigned>(id[0]), one.id.value, one.has_wrong_prefix});
  one.process =
      std::make_unique<node_process>(*this, one, one.has_wrong_prefix ? other_prefix_ : store);
  one.process->catch_up();
}

void site::stop(machine& one) {
  const bool keeps_power = world.one_in(2);
  world.told.note(keeps_power ? "is killed: cluster, node" : "loses power: cluster, node",
                  {std::to_integer<unsigned>(id[0]), one.id.value});
  one.disk.die();
  one.process.reset();
  keeps_power || one.is_retired ? one.disk.kill() : one.disk.crash();
  if (meta_leader == &one)
    meta_leader = nullptr;
  if (changer_ == &one)
    changer_ = nullptr;
  for (auto& other : machines_)
    if (auto* const hosted = replica_on(other))
      hosted->call([&](auto& replica, auto at) { replica.unlinked(at, one.id); });
}

void site::retire(machine& one) {
  one.is_retired = true;
  if (one.process)
    stop(one);
}

void site::end_turn() {
  if (!lives())
    return;
  for (auto& one : machines_) {
    if (!one.process)
      continue;
    one.process->end_turn();
    if (!one.process->needs_restart())
      continue;
    world.count(counted::crash);
    stop(one);
    timers_->after(world.some_ns(1, world.fault(4) ? 1000 : 100), [this, &one] { start(one); });
  }
}

void site::replica_opened(const machine& on) {
  for (auto& other : machines_)
    if (auto* const hosted = replica_on(other); hosted != nullptr && &other != &on)
      hosted->call([&](auto& replica, auto at) { replica.linked(at, on.id); });
}

void site::send(const cluster::message& what, std::vector<std::byte> beside) {
  auto& from = machines_[what.from.value - 1];
  auto& to = machines_[what.to.value - 1];
  if (world.loop.now_ns() < std::max(from.isolated_until_ns, to.isolated_until_ns) ||
      world.fault(80))
    return;
  timers_->after(world.some_ns(1, world.fault(40) ? 100 : 2), [this, &from, &to, what,
                                                               bytes =
                                                                   std::move(beside)]() mutable {
    world.told.note("message: from, to, kind, term",
                    {what.from.value, what.to.value, what.body.index() + 1, what.in_term.value});
    auto* const hosted = to.process ? to.process->replica_of(what.log) : nullptr;
    if (hosted != nullptr && !from.is_retired)
      hosted->call([&](auto& replica, auto at) { replica.receive(at, what, std::move(bytes)); });
  });
}

machine* site::any_running() {
  const auto first = world.random.below(machines_.size());
  for (std::size_t at = 0; at < machines_.size(); ++at)
    if (auto& one = machines_[(first + at) % machines_.size()]; one.process)
      return &one;
  return nullptr;
}

hosted_replica* site::replica_on(const machine& one) const {
  return one.process ? one.process->replica_of(log_) : nullptr;
}

hosted_replica* site::any_leader() {
  const auto first = world.random.below(machines_.size());
  for (std::size_t at = 0; at < machines_.size(); ++at)
    if (auto* const hosted = replica_on(machines_[(first + at) % machines_.size()]);
        hosted != nullptr && hosted->leads())
      return hosted;
  return nullptr;
}

// -- __meta and __groups -------------------------------------------------------------------------

void site::append(const cluster::encoded_entries& more) {
  for (const auto& each : more) {
    world.told.note("entry: cluster, kind", {std::to_integer<unsigned>(id[0]),
                                             static_cast<std::uint64_t>(*cluster::kind_of(each))});
    tables.accept(entries.emplace_back(each));
  }
  world.require(tables.table.ownership().hold != cluster::bucket_hold::copied,
                "a cluster takes itself for a copy at entry", entries.size());
  for (auto& one : machines_)
    if (one.process)
      one.process->catch_up_later();
}

void site::elect() {
  meta_leader = any_running();
  meta_term = term{meta_term.value + 1};
  reports.clear();
  append({});
  if (meta_leader != nullptr)
    meta_leader->process->catch_up();
}

bool site::takes_entries() const {
  return meta_leader != nullptr && world.loop.now_ns() >= stalled_until_ns_;
}

bool site::commit(term in_term, const cluster::encoded_entries& more) {
  if (in_term != meta_term || !takes_entries())
    return false;
  if (!world.fault(8)) {
    append(more);
    return true;
  }
  append({more.begin(),
          more.begin() + static_cast<std::ptrdiff_t>(world.random.between(0, more.size()))});
  return false;
}

void site::report(node_id by, const wire::start_report& start) {
  wire::log_report facts;
  facts.log = start.log;
  facts.drop_before = start.start;
  reports.add(by, facts, world.loop.now_ns());
  if (takes_entries() && !world.fault(2))
    append(plan_reported_start(tables.table, tables.places, start.log, start.start,
                               start.first_record));
}

void site::report(const cluster::membership& members) {
  if (const auto left = tables.places.plan_left(log_, members); left && takes_entries())
    append({encode(*left)});
}

const cluster::log_placement* site::placement() const {
  return tables.places.find(log_);
}

cluster::encoded_entries site::state_of_groups() const {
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
  if (meta_leader == nullptr)
    elect();
  for (auto& one : machines_)
    if (!placement()->on(one.id))
      retire(one);
    else if (one.process && one.has_wrong_prefix && world.one_in(20))
      one.disk.die(); // The operator corrects the prefix.
}

void site::end_faults() {
  stalled_until_ns_ = writes_left = 0;
  for (auto& one : machines_) {
    one.isolated_until_ns = 0;
    one.disk.die_in(~std::uint64_t{0});
    if (one.process && one.has_wrong_prefix)
      one.disk.die();
  }
}

std::optional<wire::remote_standing> site::standing() const {
  if (meta_leader == nullptr || meta_leader->has_wrong_prefix)
    return std::nullopt;
  return meta_leader->process->keeper().watch().standing();
}

std::string_view site::unfinished() {
  const auto* placed = placement();
  const auto* leader = any_leader();
  if (leader == nullptr || placed == nullptr || !placed->leaving.empty())
    return "the partition has no leader, or a move does not end";
  const auto& book = books.at(log_);
  for (const auto node : placed->replicas) {
    const auto* hosted = replica_on(machines_[node.value - 1]);
    if (hosted == nullptr || !hosted->is_at_rest(book))
      return "a replica keeps the records of a quiet partition on its disk";
  }
  if (tables.table.first_record(log_) < book.deleted_before())
    return "__meta does not learn of a deletion of records";
  const cluster::state_key newest{id, cluster::meta_state_log, tables.table.ownership().history,
                                  tables.position};
  if (!store.objects().contains(text_of(newest)))
    return "the last state of __meta is not stored";
  for (const auto& [key, bytes] : store.objects()) {
    const auto log = storage::log_of_folder(key);
    if (log && deleted_logs.contains(*log) && log->value < tables.topics.next_id())
      return "an object of a deleted topic is left";
    const auto segment = storage::parse_segment_key(key);
    if (segment && log == log_ && segment->end <= leader->decided_start())
      return "an object in front of the start is left";
  }
  return {};
}

} // namespace lance::sim::remote
