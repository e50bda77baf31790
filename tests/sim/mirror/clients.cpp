#include "tests/sim/mirror/clients.hpp"

#include <algorithm>
#include <map>

#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/mirror/return_task.hpp"
#include "runtime/plant.hpp"

namespace lance::sim::mirror {

namespace {

/// The members of this group move here. The other group is empty, and no client comes for it.
constexpr const char* moving_group = "billing";
constexpr const char* idle_group = "nightly";
constexpr std::int64_t tables_lease_ms = 2'000;

wire::kafka::batch_head first_stamp_of(std::int64_t producer) {
  return {.producer = producer, .producer_epoch = 0, .first_sequence = 0};
}

} // namespace

clients::clients(environment& world, model_source& source, model_cluster& home)
    : world_(world), source_(source), home_(home),
      stray_ticks_(world.random.pick<std::uint64_t>({15, 60, 150, 100'000})),
      transactions_end_ms_(world.at_source == hazard::truncation ? 0 : world.in_ms(0, 30'000)),
      fails_over_(world.one_in(3)), evades_watch_(!world.one_in(4)) {
  may_lose_ = world.at_source == hazard::truncation || world.at_source == hazard::recreation;
  source.link_passes_fence = world.random.coin();
  source.groups = {{moving_group, {.members = 1}}, {idle_group, {}}};
  source.create_topic(main_topic);
  const wire::acl allow{.resource = wire::acl_resource::topic,
                        .name = "*",
                        .principal = "User:*",
                        .operation = wire::acl_operation::all};
  source.change_acls({&allow, 1}, {});
  const auto backlog = world.at_source == hazard::crowd ? 250 : world.random.between(1, 12);
  for (std::uint64_t at = 0; at < backlog; ++at)
    write_at_source(0, next_batch(first_stamp_of(100 + static_cast<std::int64_t>(at))), false);
  source.groups[idle_group].offsets[{main_topic, 0}] = source.main_logs()[0].watermark;
  for (std::uint32_t partition = 0; partition < partition_count; ++partition)
    producers_.push_back({first_stamp_of(partition), partition, world.in_ms(500, 15'000)});
  const bool created = home.change({wire::mirror_verb::create,
                                    {.name = link_name,
                                     .from = {"source:9092"},
                                     .topics = {"orders*"},
                                     .groups = {"*"},
                                     .acls = true}});
  world.require(created, "the link was refused", 0);
}

void clients::tick() {
  deliver_forwarded();
  if (world_.has_faults) {
    for (std::size_t index = 0; index < producers_.size(); ++index)
      if (world_.one_in(8))
        produce(index);
    consume();
    create_late_topic();
  }
  write_without_moving();
  ask_for_end();
  check_epochs();
  check_fence();
  operate();
}

// -- producers -------------------------------------------------------------------------------

batch_bytes clients::next_batch(const wire::kafka::batch_head& stamp) {
  return make_batch(++last_id_, static_cast<int>(world_.random.between(1, 3)), stamp);
}

produce_answer clients::write_at_source(std::uint32_t partition, const batch_bytes& batch,
                                        bool all_acks) {
  const auto answer = source_.produce({main_topic, partition}, batch, false, all_acks);
  if (answer.error != error_code::topic_authorization_failed && home_.row() != nullptr &&
      home_.row()->is_forked())
    may_lose_ = true; // check_fence() judges whether the source was allowed to take the batch.
  if (answer.error == error_code::none && !all_acks)
    acknowledged_.insert(id_of(batch));
  return answer;
}

void clients::produce(std::size_t index) {
  auto& from = producers_[index];
  if (from.is_forwarded)
    return;
  if (from.batch.empty())
    from.batch = next_batch(from.stamp);
  if (world_.now_ms < from.moves_ms)
    return settle(from, write_at_source(from.partition, from.batch, true).error);
  auto* log = home_.log_of(from.partition);
  const auto* known = log == nullptr ? nullptr : home_.row_at(log->leader);
  if (known == nullptr || !home_.nodes[log->leader].is_up)
    return;
  auto& node = home_.nodes[log->leader];
  const auto what =
      cluster::mirror::route_write(known, world_.now_ms < node.current_ms + tables_lease_ms);
  if (what == cluster::mirror::write_route::store) {
    world_.require(home_.row()->is_forked(), "a client's batch was stored in a copy", index);
    settle(from, log->store(from.batch, known) ? error_code::none
                                               : error_code::out_of_order_sequence_number);
  } else if (what == cluster::mirror::write_route::forward) {
    ++node.forwards;
    forwarded_.push_back({index, log->leader, world_.in_ms(0, 300), from.batch});
    from.is_forwarded = true;
    if (runtime::planted(runtime::plant::mirror_forward_acked_early))
      settle(from, error_code::none);
  }
}

void clients::deliver_forwarded() {
  std::erase_if(forwarded_, [this](const forwarded_batch& each) {
    if (world_.now_ms < each.due_ms)
      return false;
    auto& from = producers_[each.producer];
    --home_.nodes[each.node].forwards;
    from.is_forwarded = false;
    const auto answer = world_.fault(20)
                            ? produce_answer{error_code::request_timed_out}
                            : home_.forward(each.node, {main_topic, from.partition}, each.batch);
    if (each.batch == from.batch)
      settle(from, answer.error);
    return true;
  });
}

// A producer whose sequence is refused gives its batch up, and takes the next epoch.
void clients::settle(producer& from, error_code answer) {
  if (world_.fault(10))
    return; // The answer is lost, and the producer sends the batch again.
  world_.note("answered: batch, producer, error", id_of(from.batch), from.stamp.producer, answer);
  if (answer == error_code::none) {
    acknowledged_.insert(id_of(from.batch));
    from.stamp.first_sequence += head_of(from.batch).records;
    from.batch.clear();
  } else if (answer == error_code::out_of_order_sequence_number) {
    // A log recognises no repetition of a batch that it has lost.
    world_.require(may_lose_ || world_.at_source == hazard::retention,
                   "a producer's sequence was refused", from.stamp.producer);
    ++from.stamp.producer_epoch;
    from.stamp.first_sequence = 0;
    from.batch.clear();
  }
}

// These two producers stay at the source, so only the fence and the drain protect their records.
void clients::write_without_moving() {
  const auto partition = static_cast<std::uint32_t>(world_.random.below(partition_count));
  const bool writes = world_.has_faults &&
                      !(evades_watch_ && home_.row() != nullptr && home_.row()->prepares_cutover());
  if (writes && world_.one_in(stray_ticks_))
    write_at_source(partition, next_batch({}), false);
  if (writes && world_.now_ms < transactions_end_ms_ && world_.one_in(60)) {
    auto stamp = first_stamp_of(transactional_producer);
    stamp.transactional = true;
    stamp.first_sequence = transaction_sequences_[partition];
    const auto batch = next_batch(stamp);
    if (write_at_source(partition, batch, false).error == error_code::none)
      transaction_sequences_[partition] += head_of(batch).records;
  }
  if (world_.one_in(100)) {
    const bool commit = world_.random.coin();
    world_.note("source: transaction ended, committed", commit);
    for (auto& log : source_.main_logs())
      log.end_transaction(transactional_producer, commit, world_.now_ms);
  }
}

void clients::check_ledger() {
  std::map<std::uint64_t, int> copies;
  for (std::uint32_t partition = 0; partition < partition_count; ++partition) {
    const auto& log = *home_.log_of(partition);
    log.compare_outcomes();
    for (const auto& each : log.batches())
      ++copies[each.id];
    for (const auto& each : log.original().batches)
      if (each.bytes.empty() || each.end() <= log.original().start)
        copies.try_emplace(each.id, 1);
  }
  for (const auto id : acknowledged_) {
    world_.require(may_lose_ || copies[id] > 0, "an acknowledged batch is lost", id);
    // A renumbering return appends behind the source's tail, which may have the same batch.
    world_.require(has_renumbered_ || copies[id] <= 1, "an acknowledged batch is here twice", id);
  }
}

// -- consumers -------------------------------------------------------------------------------

void clients::consume() {
  auto& there = source_.groups[moving_group];
  const auto partition = static_cast<std::uint32_t>(world_.random.below(partition_count));
  if (there.members > 0 && world_.one_in(10))
    there.offsets[{main_topic, partition}] = source_.main_logs()[partition].watermark;
  if (world_.one_in(400)) { // An old instance may start at the source after the group has moved.
    there.members = home_.groups.has_members(moving_group) && there.members == 0 ? 1 : 0;
    there.joined_ms = world_.now_ms;
  }
  if (!world_.one_in(consumer_has_come_ ? 25 : 300))
    return;
  consumer_has_come_ = true;
  if (const auto* log = home_.log_of(partition); home_.groups.join(moving_group) && log != nullptr)
    home_.groups.commit(moving_group, {main_topic, partition}, log->end());
}

void clients::ask_for_end() {
  const auto* row = home_.row();
  const auto* log = home_.log_of(0);
  if (log == nullptr || !row->is_fetched() || world_.at_source == hazard::truncation)
    return question_.reset();
  const auto id = log->id();
  if (!question_ || question_->log != id)
    question_ = end_question{id, world_.now_ns(), log->original().watermark};
  for (const auto& each : home_.nodes[log->leader].fetched) {
    if (each.log != id || !cluster::mirror::has_reached_source(each.is_fetching, each.complete_ns,
                                                               question_->asked_ns))
      continue;
    world_.require(!each.is_fetching || log->end() >= question_->source_end,
                   "a client was told an end below the source's", log->end());
    return question_.reset();
  }
}

void clients::check_epochs() {
  for (std::uint32_t partition = 0; partition < partition_count; ++partition) {
    const auto* log = home_.log_of(partition);
    if (log == nullptr)
      return;
    const auto* row = home_.row();
    const auto epoch = cluster::mirror::shown_epoch(row, log->in_term);
    world_.require(epoch >= std::exchange(shown_epochs_[partition], epoch) &&
                       epoch > log->original().leader.epoch,
                   "a leader epoch has gone back", epoch);
    // A consumer comes with the source's epoch, and has to go back to the fork if it is beyond.
    const auto answer = cluster::mirror::end_of_epoch(row, partition, log->original().leader.epoch);
    using kind = cluster::mirror::epoch_end_rule::kind;
    const auto end = answer.what == kind::fixed ? answer.end : log->end();
    world_.require(row->is_forked()
                       ? answer.what != kind::wait && end == row->partitions[partition].fork
                       : answer.what == kind::wait,
                   "an epoch of the source does not end at the fork", partition);
  }
}

// -- the operator ----------------------------------------------------------------------------

// A replaced leader of `__meta` may lift a fence late. The status shows what the source takes
// before the watch has created the fence again.
void clients::check_fence() {
  const auto* row = home_.row();
  if (row == nullptr || row->state != wire::mirror_state::own)
    return;
  for (std::uint32_t partition = 0; partition < partition_count; ++partition)
    if (home_.log_of(partition)->original().end() > row->partitions[partition].fork) {
      world_.require(fence_since_ != source_.fences_lifted,
                     "the source has records beyond the fork of a cut-over", partition);
      may_lose_ = true;
    }
}

void clients::create_late_topic() {
  if (!world_.one_in(200) || source_.find(late_topic) != nullptr)
    return;
  source_.create_topic(late_topic);
  world_.require((home_.row() != nullptr && home_.row()->state == wire::mirror_state::own) ||
                     cluster::mirror::claim_on(home_.table(), late_topic).what !=
                         cluster::mirror::mirror_creation::free,
                 "a client may create a topic that the source has", 0);
}

void clients::order(wire::mirror_verb verb) {
  wire::mirror_order options{.with_groups = world_.one_in(4),
                             .renumber = world_.one_in(3),
                             .timeout_ms =
                                 world_.has_faults ? world_.random.between(2'000, 15'000) : 30'000};
  if (world_.one_in(4))
    options.abort_transactions = {transactional_id};
  if (!home_.change({verb, {link_name}, {main_topic}, options}))
    return;
  verbs_.insert(verb);
  fence_since_ =
      verb == wire::mirror_verb::cutover ? std::optional{source_.fences_lifted} : std::nullopt;
  has_renumbered_ = has_renumbered_ || (verb == wire::mirror_verb::give_back && options.renumber);
  may_lose_ = may_lose_ || has_renumbered_ || verb == wire::mirror_verb::failover ||
              verb == wire::mirror_verb::recopy;
}

// The table refuses the verbs that do not fit. After the faults the operator only takes over.
void clients::operate() {
  using verb = wire::mirror_verb;
  const auto* row = home_.row();
  if (row == nullptr || !world_.one_in(50))
    return;
  if (world_.has_faults)
    order(fails_over_ && world_.one_in(12)
              ? verb::failover
              : world_.random.pick<verb>({verb::forward, verb::forward, verb::follow, verb::cutover,
                                          verb::cutover, verb::give_back, verb::recopy}));
  else if (row->step == wire::mirror_step::none)
    order(row->state == wire::mirror_state::stopped ? verb::failover : verb::cutover);
}

bool clients::has_moved() const {
  return home_.row() != nullptr && home_.row()->state == wire::mirror_state::own &&
         forwarded_.empty();
}

bool clients::differs_by_failover() const noexcept {
  return world_.at_source == hazard::none && home_.row()->order.failover &&
         !verbs_.contains(wire::mirror_verb::give_back) &&
         !verbs_.contains(wire::mirror_verb::recopy);
}

std::set<std::uint64_t> clients::print_missing(std::uint32_t partition,
                                               cluster::mirror::source_cluster& source,
                                               cluster::mirror::target_cluster& target) {
  wire::ask_mirror_request asked{wire::mirror_question::missing,
                                 *home_.table().find_link(link_name), main_topic, partition};
  std::set<std::uint64_t> ids;
  for (int pages = 0; pages < 10'000; ++pages) {
    const auto page = cluster::mirror::find_missing(asked, source, target);
    world_.require(page.has_value(), page ? "" : "missing fails: " + page.error().detail, pages);
    if (!page)
      break;
    for (byte_view left{page->batches}; !left.empty();) {
      const auto size = static_cast<std::size_t>(head_of(left).length) + 12;
      ids.insert(id_of(left.first(size)));
      left = left.subspan(size);
    }
    if (page->next >= page->end || page->next == asked.from)
      break;
    asked.from = page->next;
  }
  return ids;
}

void clients::check_end(cluster::mirror::source_cluster& source,
                        cluster::mirror::target_cluster& target) {
  check_ledger();
  if (!differs_by_failover())
    return;
  for (std::uint32_t partition = 0; partition < partition_count; ++partition) {
    const auto& log = *home_.log_of(partition);
    std::set<std::uint64_t> here;
    for (const auto& each : log.batches())
      if (!log.is_aborted(each))
        here.insert(each.id);
    const auto printed = print_missing(partition, source, target);
    for (const auto& each : log.original().batches) {
      const bool is_missing = each.outcome == storage::batch_outcome::committed &&
                              each.end() <= log.original().stable() && !here.contains(each.id);
      world_.require(each.id == 0 || printed.contains(each.id) == is_missing,
                     "missing does not print exactly the batches that are absent", each.id);
    }
  }
}

} // namespace lance::sim::mirror
