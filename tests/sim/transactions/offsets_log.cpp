#include "tests/sim/transactions/offsets_log.hpp"

#include "runtime/plant.hpp"

namespace lance::sim::transactions {

namespace {

constexpr cluster::topic_partition input_partition{topic_id{9}, 0};

/// The revision of the group's row serves as its generation.
cluster::group_entry generation_entry(std::uint64_t generation) {
  return cluster::classic_changed{offsets_log::group, generation, {}};
}

cluster::partition_offset position_in(const cluster::group_table& table) {
  const auto& offsets = table.find(offsets_log::group)->offsets;
  return offsets.empty() ? cluster::partition_offset{input_partition, {}, record_number{}}
                         : offsets.at(input_partition);
}

} // namespace

class offsets_log::leader {
 public:
  leader(offsets_log& owner, std::uint64_t in_term) : owner_(owner), term_(in_term) {
    for (const auto& bytes : owner.committed_.snapshot())
      apply(cluster::decode_group(bytes).value());
    owner.world_.require(table_ == owner.committed_, "a snapshot gives other offsets", in_term);
    generation_ = table_.find(group)->row.revision;
  }

  void apply(const entry& committed) { (void)table_.apply(committed); }
  void step_down() {}

  void join_group(const callback<status_reply>& reply) {
    append(generation_entry(++generation_), reply);
  }
  void fetch_stable(const callback<status_reply>& reply) {
    owner_.log_.confirm(term_, [this, reply](bool leads) {
      if (!leads)
        return reply({error_code::not_coordinator});
      if (table_.find(group)->pending.contains(input_partition))
        return reply({error_code::unstable_offset_commit});
      reply({error_code::none, position_in(table_).record->value});
    });
  }
  void commit(const commit_request& request, const callback<status_reply>& reply) {
    owner_.coordinator_.join(request.join, [this, request, reply, earlier = generation_,
                                            settled = settled_[request.join.producer]](
                                               const auto& answer) {
      if (answer.error != error_code::none)
        return reply({answer.error});
      if (request.is_outdated())
        return;
      if (settled != settled_[request.join.producer])
        return commit(request, reply);
      if (request.generation !=
          (runtime::planted(runtime::plant::generation_judged_early) ? earlier : generation_))
        return reply({error_code::illegal_generation});
      const cluster::partition_offset position{input_partition, byte_offset{owner_.parts_.size()},
                                               record_number{request.next_input}};
      owner_.parts_.push_back(request.part);
      append(
          table_
              .plan_pending(
                  {group, {request.join.producer, answer.number}, request.join.epoch, {position}})
              .value(),
          reply);
    });
  }
  void settle(const wire::transaction_marker& marker, const callback<status_reply>& reply) {
    ++settled_[marker.producer];
    append(cluster::offsets_settled{group, {marker.producer, marker.number}, marker.commit}, reply);
  }
  void check_open() {
    for (const auto& [which, open] : table_.find(group)->pending.transactions())
      owner_.coordinator_.join({.producer = which.producer,
                                .epoch = open.epoch,
                                .kind = wire::join_kind::check,
                                .number = which.number,
                                .group = group},
                               [this](const auto& answer) {
                                 if (answer.ended)
                                   settle(*answer.ended, [](const auto&) {});
                               });
  }

 private:
  void append(entry next, const callback<status_reply>& reply) {
    owner_.log_.append(term_, std::move(next), [reply, generation = generation_](bool committed) {
      reply({committed ? error_code::none : error_code::not_coordinator, generation});
    });
  }

  offsets_log& owner_;
  std::uint64_t term_;
  cluster::group_table table_;
  std::uint64_t generation_ = 0;
  std::map<std::int64_t, std::uint64_t> settled_; // The leader counts the markers of each producer.
};

offsets_log::offsets_log(environment& world, coordinator_log& coordinator, ledger& book)
    : world_(world), coordinator_(coordinator), ledger_(book),
      log_(
          world, [this](std::uint64_t in_term) { return std::make_unique<leader>(*this, in_term); },
          [this](const entry& committed) { on_commit(committed); }) {
  (void)committed_.apply(generation_entry(1));
}

offsets_log::~offsets_log() = default;

void offsets_log::elect() {
  world_.note("group coordinator replaced");
  log_.elect();
}

void offsets_log::join_group(const callback<status_reply>& reply) {
  auto* node = log_.route();
  return node != nullptr ? node->join_group(reply) : reply({error_code::not_coordinator});
}

void offsets_log::fetch_stable(const callback<status_reply>& reply) {
  auto* node = log_.route();
  return node != nullptr ? node->fetch_stable(reply) : reply({error_code::not_coordinator});
}

void offsets_log::commit(const commit_request& request, const callback<status_reply>& reply) {
  auto* node = log_.route();
  return node != nullptr ? node->commit(request, reply) : reply({error_code::not_coordinator});
}

void offsets_log::settle(const wire::transaction_marker& marker,
                         const callback<status_reply>& reply) {
  if (world_.loses_data && world_.fault(20)) {
    world_.count(counted::lost_marker);
    reply({});
    return elect();
  }
  auto* node = log_.route();
  return node != nullptr ? node->settle(marker, reply) : reply({error_code::not_coordinator});
}

void offsets_log::check_open() {
  if (auto* node = log_.leader())
    node->check_open();
}

void offsets_log::on_commit(const entry& committed) {
  const auto before = position_in(committed_);
  world_.require(committed_.apply(committed).has_value(), "the group table rejects an entry",
                 committed.index());
  const auto after = position_in(committed_);
  world_.note("group: generation, stable, next input", committed_.find(group)->row.revision,
              is_stable(), after.record->value);
  if (after != before)
    ledger_.saw(parts_[after.offset.value]);
}

} // namespace lance::sim::transactions
