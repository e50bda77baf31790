#include "tests/sim/transactions/partition_log.hpp"

#include "runtime/plant.hpp"

namespace lance::sim::transactions {

class partition_log::leader {
 public:
  leader(partition_log& owner, std::uint64_t in_term)
      : owner_(owner), term_(in_term), table_(owner.rebuild_table()), size_(owner.headers_.size()) {
    owner_.read_committed(table_);
  }

  void apply(const entry&) { owner_.read_committed(table_); }
  void step_down() {}

  void produce(const produce_request& request, std::optional<std::uint32_t> joined,
               const callback<status_reply>& reply) {
    const storage::producer_stamp stamp{static_cast<std::uint64_t>(request.join.producer),
                                        static_cast<std::uint32_t>(request.join.epoch),
                                        request.sequence, 1};
    const auto judged =
        table_.judge_transactional(stamp, joined, request.join.kind == wire::join_kind::add);
    if (judged.verdict == storage::producer_verdict::duplicate)
      return acknowledge_duplicate(judged.newest, reply);
    if (judged.verdict != storage::producer_verdict::fresh)
      return reply({judged.verdict == storage::producer_verdict::stale
                        ? error_code::invalid_producer_epoch
                        : error_code::out_of_order_sequence_number});
    if (judged.need == storage::transaction_need::check) {
      check(*table_.transaction_of(stamp.producer));
      return reply({error_code::concurrent_transactions});
    }
    if (!joined &&
        (judged.need == storage::transaction_need::join || !joined_.contains(stamp.producer)))
      return owner_.coordinator_.join(request.join, [this, request, reply](const auto& answer) {
        return answer.error == error_code::none ? produce(request, answer.number, reply)
                                                : reply({answer.error});
      });
    joined_.insert(stamp.producer);
    append({next_header(storage::batch_flag::counts_records, stamp, judged.number), request.record},
           reply);
  }

  void write_marker(const wire::transaction_marker& marker, const callback<status_reply>& reply) {
    const storage::producer_stamp stamp{static_cast<std::uint64_t>(marker.producer),
                                        static_cast<std::uint32_t>(marker.epoch),
                                        marker.commit ? 1U : 0U};
    const auto judged = table_.judge_marker(stamp.producer, marker.number);
    if (judged.verdict == storage::producer_verdict::duplicate)
      return acknowledge_duplicate(judged.newest, reply);
    if (const auto open = table_.transaction_of(stamp.producer);
        open && wire::is_later_transaction(marker.number, open->number)) {
      check(*open);
      return reply({error_code::concurrent_transactions});
    }
    joined_.erase(stamp.producer);
    append({next_header(storage::batch_flag::marker, stamp, marker.number), {}}, reply);
  }

  void check_open() {
    for (const auto& open : table_.transactions())
      check(open);
  }

 private:
  void check(const storage::open_transaction& open) {
    owner_.coordinator_.join({.producer = static_cast<std::int64_t>(open.producer),
                              .epoch = static_cast<std::int16_t>(open.epoch),
                              .kind = wire::join_kind::check,
                              .number = open.number,
                              .partition = owner_.id_},
                             [this](const auto& answer) {
                               if (answer.ended)
                                 write_marker(*answer.ended, [](const auto&) {});
                             });
  }

  storage::batch_header next_header(std::uint16_t flag, const storage::producer_stamp& stamp,
                                    std::uint32_t number) {
    storage::batch_header header;
    header.flags = flag | storage::batch_flag::record_batch | storage::batch_flag::transactional;
    header.offset = byte_offset{size_};
    header.first_record = record_number{size_};
    header.number = batch_number{++size_};
    header.record_count = header.payload_length = 1;
    header.producer_id = stamp.producer;
    header.producer_epoch = stamp.epoch;
    header.producer_sequence = storage::sequence_in_transaction(number, stamp.sequence);
    return header;
  }
  void append(const entry& batch, const callback<status_reply>& reply) {
    table_.appended(batch.header);
    if (runtime::planted(runtime::plant::transaction_acked_durable))
      reply({});
    replicate(batch, reply);
  }
  void acknowledge_duplicate(batch_number original, const callback<status_reply>& reply) {
    const bool is_committed =
        owner_.log_.leader() == this && original.value <= owner_.headers_.size();
    return is_committed ? reply({}) : replicate(std::nullopt, reply);
  }
  void replicate(const std::optional<entry>& batch, const callback<status_reply>& reply) {
    owner_.log_.append(term_, batch, [reply](bool committed) {
      reply({committed ? error_code::none : error_code::not_leader_or_follower});
    });
  }

  partition_log& owner_;
  std::uint64_t term_;
  storage::producer_table table_;
  std::uint64_t size_;
  std::set<std::uint64_t>
      joined_; // The leader has joined the open transactions of these producers.
};

partition_log::partition_log(environment& world, log_id id, coordinator_log& coordinator,
                             ledger& book)
    : world_(world), id_(id), coordinator_(coordinator), ledger_(book),
      log_(
          world, [this](std::uint64_t in_term) { return std::make_unique<leader>(*this, in_term); },
          [this](const entry& committed) { on_commit(committed); }) {}

partition_log::~partition_log() = default;

void partition_log::elect() {
  world_.note("leader replaced: partition", id_.value);
  log_.elect();
}

void partition_log::produce(const produce_request& request, const callback<status_reply>& reply) {
  auto* node = log_.route();
  return node != nullptr ? node->produce(request, std::nullopt, reply)
                         : reply({error_code::not_leader_or_follower});
}

void partition_log::write_marker(const wire::transaction_marker& marker,
                                 const callback<status_reply>& reply) {
  auto* node = log_.route();
  if (node == nullptr)
    return reply({error_code::not_leader_or_follower});
  if (world_.loses_data && world_.fault(10)) {
    world_.count(counted::lost_marker);
    reply({});
    return elect();
  }
  node->write_marker(marker, [this, marker, reply](const status_reply& answer) {
    if (answer.error == error_code::none)
      ended_.emplace(marker.producer, marker.number);
    reply(answer);
  });
}

void partition_log::check_open() {
  if (auto* node = log_.leader())
    node->check_open();
}

void partition_log::on_commit(const entry& committed) {
  const auto& header = committed.header;
  const bool is_marker = header.has(storage::batch_flag::marker);
  world_.note(is_marker ? "marker: partition, producer, epoch, number, commit"
                        : "batch: partition, producer, epoch, number, sequence",
              id_.value, header.producer_id, header.producer_epoch, header.transaction(),
              header.sequence());
  world_.require(is_marker || !ended_.contains({header.producer_id, header.transaction()}),
                 "a batch has joined a transaction that had ended", committed.record.attempt);
  headers_.push_back(header);
  records_.push_back(committed.record);
  outcomes_.appended(header);
}

void partition_log::read_committed(storage::producer_table& table) {
  const auto size = headers_.size();
  const storage::log_place committed{batch_number{size + 1}, byte_offset{size},
                                     record_number{size}};
  table.settle(committed.number);
  const auto stable = table.stable_end(committed).record.value;
  world_.require(stable >= read_, "the stable end went back", id_.value);
  world_.require(stable <= size, "the stable end has passed the committed end", id_.value);
  for (; read_ < std::min(stable, size); ++read_) {
    const auto outcome = outcomes_.outcome_of(headers_[read_].number);
    if (outcome != storage::batch_outcome::committed)
      world_.require(outcome == storage::batch_outcome::aborted,
                     "the stable end has passed an open transaction", id_.value);
    else if (!headers_[read_].has(storage::batch_flag::marker))
      ledger_.saw(records_[read_]);
  }
}

// The replica got the producers at some batch as bytes, and has the headers from there on.
storage::producer_table partition_log::rebuild_table() {
  const std::span all{headers_};
  const auto skipped = world_.random.below(all.size() + 1);
  const batch_number start{skipped + 1};
  storage::producer_table table;
  for (const auto& header : all.first(skipped))
    table.appended(header);
  table = storage::decode_producers(storage::encode_producers(id_, start, table.before(start)))
              .value()
              .table;
  for (const auto& header : all.subspan(skipped))
    table.appended(header);
  return table;
}

} // namespace lance::sim::transactions
