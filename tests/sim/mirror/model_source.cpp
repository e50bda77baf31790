#include "tests/sim/mirror/model_source.hpp"

#include <algorithm>
#include <iterator>

namespace lance::sim::mirror {

using storage::batch_outcome;

const source_batch* source_log::batch_at(std::int64_t base_offset) const noexcept {
  const auto found = std::ranges::upper_bound(batches, base_offset, {}, &source_batch::end);
  return found != batches.end() && found->head.base_offset == base_offset ? &*found : nullptr;
}

cluster::mirror::source_epoch_end source_log::end_of(std::int32_t epoch) const {
  if (epoch > leader.epoch)
    return {};
  const auto next = epoch_starts.upper_bound(epoch);
  return {next == epoch_starts.begin() ? epoch : std::prev(next)->first,
          next == epoch_starts.end() ? end() : next->second};
}

produce_answer source_log::append(const batch_bytes& batch, std::int64_t now_ms) {
  const auto head = head_of(batch);
  bool is_newest = true;
  for (auto at = batches.rbegin(); head.producer >= 0 && !head.control && at != batches.rend();
       ++at) {
    const auto& known = at->head;
    if (known.producer != head.producer || known.control)
      continue;
    if (known.producer_epoch > head.producer_epoch)
      return {error_code::invalid_producer_epoch};
    if (known.producer_epoch == head.producer_epoch && known.first_sequence == head.first_sequence)
      return {error_code::none, known.base_offset};
    const auto next =
        known.producer_epoch == head.producer_epoch ? known.first_sequence + known.records : 0;
    if (std::exchange(is_newest, false) && head.first_sequence == next)
      break;
    if (head.first_sequence >= next)
      return {error_code::out_of_order_sequence_number};
  }
  const auto offset = end();
  const auto bytes = placed(batch, offset, leader.epoch);
  source_batch stored{head_of(bytes), id_of(bytes), bytes, bytes};
  if (head.transactional) {
    open_from = open_from < 0 ? offset : open_from;
    stored.begins = open_from;
    stored.outcome = batch_outcome::open;
  }
  batches.push_back(std::move(stored));
  replicate(now_ms);
  return {error_code::none, offset};
}

void source_log::end_transaction(std::int64_t producer, bool commit, std::int64_t now_ms) {
  if (open_from < 0)
    return;
  append(make_marker(producer, 0, commit), now_ms);
  for (auto& each : batches)
    if (each.begins == open_from)
      each.outcome = commit ? batch_outcome::committed : batch_outcome::aborted;
  open_from = -1;
}

void source_log::replicate(std::int64_t now_ms) {
  if (now_ms < stalled_until_ms)
    return;
  watermark = end();
  for (auto at = batches.rbegin(); at != batches.rend() && at->replicated_ms == 0; ++at)
    at->replicated_ms = now_ms;
}

// As in Kafka, the newest batch of the log and that of each producer stay.
void source_log::compact(environment& world) {
  std::map<std::int64_t, std::size_t> newest;
  for (std::size_t at = 0; at < batches.size(); ++at)
    if (!batches[at].head.control)
      newest[batches[at].head.producer] = at;
  std::set<std::int64_t> with_records; // The set has the begins of transactions.
  for (std::size_t at = 0; at + 1 < batches.size() && batches[at + 1].end() <= stable(); ++at) {
    auto& batch = batches[at];
    if (batch.bytes.empty())
      continue;
    if (!batch.head.control) {
      if (newest[batch.head.producer] != at &&
          (batch.outcome == batch_outcome::aborted || world.one_in(4)))
        batch.bytes.clear();
      else if (world.one_in(4))
        batch.bytes = thinned(batch.original);
      if (!batch.bytes.empty())
        with_records.insert(batch.begins);
    } else if (!with_records.contains(batch.begins)) {
      batch.emptied_ms = batch.emptied_ms == 0 ? world.now_ms : batch.emptied_ms;
      if (world.now_ms - batch.emptied_ms > delete_retention_ms)
        batch.bytes = world.random.coin() ? thinned(batch.original) : batch_bytes{};
    }
  }
}

void source_log::truncate(std::size_t batches_kept) {
  while (batches.size() > batches_kept) {
    lost.push_back(std::move(batches.back()));
    batches.pop_back();
  }
  watermark = std::min(watermark, end());
  std::erase_if(epoch_starts, [this](const auto& each) { return each.second >= end(); });
}

void model_source::create_topic(const std::string& name) {
  std::array<std::byte, 16> id{};
  id[0] = static_cast<std::byte>(all_.size() + 1);
  all_.push_back({name, wire::topic_uuid_text(id)});
  all_.back().settings = {
      {"cleanup.policy", world_.at_source == hazard::compaction ? "compact" : "delete"},
      {"delete.retention.ms", std::to_string(delete_retention_ms)},
      {"retention.ms", "-1"}};
  topics_[name] = &all_.back();
  if (name == main_topic) {
    main_ = &all_.back();
    for (auto& [its_name, group] : groups)
      std::erase_if(group.offsets, [&](const auto& each) { return each.first.first == name; });
  }
  world_.note("source: topic created", all_.size());
}

source_topic_model* model_source::find(const std::string& name) {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : found->second;
}

const source_topic_model& model_source::with_id(const std::string& uuid) const {
  return *std::ranges::find(all_, uuid, &source_topic_model::uuid);
}

produce_answer model_source::produce(const cluster::mirror::source_partition& to,
                                     const batch_bytes& batch, bool is_link, bool awaits_replicas) {
  if (is_link && is_away())
    return {error_code::request_timed_out};
  auto& log = find(to.topic)->logs[to.partition];
  if (acls_at(log.leader.broker).contains(cluster::mirror::fence_of(to.topic)) &&
      !(is_link && link_passes_fence))
    return {error_code::topic_authorization_failed};
  const auto answer = log.append(batch, world_.now_ms);
  world_.note("source: batch, partition, offset, error", id_of(batch), to.partition, answer.offset,
              answer.error);
  if (answer.error == error_code::none && awaits_replicas && answer.offset >= log.watermark)
    return {error_code::request_timed_out};
  return answer;
}

void model_source::change_acls(std::span<const wire::acl> added,
                               std::span<const wire::acl> removed) {
  acls_.insert(added.begin(), added.end());
  for (const auto& each : removed)
    fences_lifted += acls_.erase(each);
  for (auto& due_ms : acls_due_ms_)
    due_ms = world_.in_ms(0, world_.one_in(3) ? 2'500 : 50);
  world_.note("source: ACLs added, removed", added.size(), removed.size());
}

const std::set<wire::acl>& model_source::acls_at(std::int32_t broker) const {
  return broker < 0 ? acls_ : broker_acls_[static_cast<std::size_t>(broker)];
}

void model_source::elect(source_log& log) {
  const auto broker = world_.random.below(broker_acls_.size());
  log.leader = {static_cast<std::int32_t>(broker), log.leader.epoch + 1};
  log.epoch_starts[log.leader.epoch] = log.end();
  broker_acls_[broker] = acls_;
  world_.note("source: elected broker, epoch, end", broker, log.leader.epoch, log.end());
}

void model_source::harm(source_log& log, bool may_lose) {
  if (world_.fault(400))
    elect(log);
  if (world_.fault(400)) {
    log.stalled_until_ms = world_.in_ms(200, 6'000);
    world_.note("source: watermark stalled at, until", log.watermark, log.stalled_until_ms);
  }
  if (!world_.has_faults || log.batches.empty() || world_.at_source == hazard::none)
    return;
  if (world_.at_source == hazard::compaction && world_.one_in(60))
    log.compact(world_);
  const auto back = world_.random.below(std::min<std::size_t>(log.batches.size(), 6));
  const auto some = log.batches.size() - 1 - back;
  if (world_.at_source == hazard::retention && world_.one_in(200) &&
      log.batches[some].end() <= log.stable() && deletions_left_-- > 0) {
    // The start may lie inside a batch.
    log.start = std::max(log.start, log.batches[some].end() - (world_.one_in(3) ? 1 : 0));
    world_.note("source: records deleted before", log.start);
  }
  if (world_.at_source == hazard::truncation && may_lose && world_.one_in(600)) {
    log.truncate(some);
    world_.note("source: truncated to", log.end());
    elect(log);
  }
}

void model_source::disconnect(std::int64_t until_ms) {
  away_until_ms_ = until_ms;
  world_.note("source: away until", until_ms);
}

void model_source::tick(bool may_lose) {
  if (world_.fault(800))
    disconnect(world_.in_ms(100, 7'000));
  if (world_.fault(300))
    slow_until_ms_ = world_.in_ms(500, 4'000);
  if (world_.has_faults && world_.at_source == hazard::recreation && may_lose && world_.one_in(700))
    create_topic(main_topic);
  for (std::size_t broker = 0; broker < broker_acls_.size(); ++broker)
    if (acls_due_ms_[broker] != 0 && world_.now_ms >= acls_due_ms_[broker]) {
      broker_acls_[broker] = acls_;
      acls_due_ms_[broker] = 0;
    }
  for (auto& log : main_logs()) {
    harm(log, may_lose);
    log.replicate(world_.now_ms);
  }
}

} // namespace lance::sim::mirror
