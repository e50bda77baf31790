#include "tests/sim/transactions/producer.hpp"

namespace lance::sim::transactions {

producer::producer(environment& world, brokers cluster, ledger& book, application& app)
    : world_(world), brokers_(cluster), ledger_(book), app_(app), uses_version_2_(world.one_in(2)) {
}

void producer::start() {
  if (const auto saved = std::exchange(app_.saved, std::nullopt))
    commit(*saved, true);
  else
    initialize();
}

void producer::kill() {
  world_.note("stopped: producer, epoch", producer_, epoch_);
  is_alive_ = false;
  ++round_;
}

void producer::initialize() {
  ask_coordinator({.step = wire::transaction_step::init,
                   .producer = producer_,
                   .epoch = epoch_,
                   .timeout_ms = app_.timeout_ms},
                  [this](const auto& reply) {
                    if (reply.error != error_code::none)
                      return kill();
                    adopt(reply);
                    find_position();
                  });
}

void producer::adopt(const wire::transaction_reply& reply) {
  producer_ = reply.producer;
  epoch_ = reply.epoch;
  sequences_.clear();
}

void producer::find_position() {
  if (!app_.copies)
    return begin();
  if (generation_ == 0)
    return pause(400, [this] {
      ask([this](const auto& reply) { brokers_.offsets.join_group(reply); },
          [this](std::uint64_t generation) {
            generation_ = generation;
            find_position();
          });
    });
  ask([this](const auto& reply) { brokers_.offsets.fetch_stable(reply); },
      [this](std::uint64_t input) {
        input_ = input;
        begin();
      });
}

void producer::begin() {
  has_just_committed_ = false;
  attempt_ = ledger_.begin(app_.copies ? std::optional{input_} : std::nullopt);
  world_.note("begin: attempt, producer, epoch, version 2, input", attempt_, producer_, epoch_,
              uses_version_2_, input_);
  const auto partitions = brokers_.partitions.size();
  const auto chosen = world_.random.between(1, (1U << partitions) - 1);
  unacknowledged_ = 0;
  for (log_id each; each.value < partitions; ++each.value)
    if ((chosen >> each.value & 1U) != 0) {
      ++unacknowledged_;
      add(each, [this, each] { send_records(each, world_.random.between(1, 2)); });
    }
  if (app_.copies) {
    ++unacknowledged_;
    add(std::nullopt, [this] { send_offset(); });
  }
  if (world_.fault(10)) // The application gives up while its batches are under way.
    pause(30, [this] { abort(); });
}

void producer::add(std::optional<log_id> partition, const next_step& then) {
  if (uses_version_2_)
    return then();
  wire::transaction_request request{
      .step = wire::transaction_step::add, .producer = producer_, .epoch = epoch_};
  if (partition)
    request.partitions = {*partition};
  else
    request.groups = {offsets_log::group};
  ask_coordinator(std::move(request), [this, then](const auto& reply) {
    return reply.error == error_code::none ? then() : abort();
  });
}

wire::join_transaction_request producer::join_request() const {
  return {producer_, epoch_, uses_version_2_ ? wire::join_kind::add : wire::join_kind::verify,
          wire::transactional_id_hash(app_.id)};
}

void producer::send_records(log_id partition, std::uint64_t count) {
  if (count == 0)
    return part_acknowledged();
  partition_log::produce_request request{join_request(), sequences_[partition]++,
                                         ledger_.add_part(attempt_)};
  request.join.partition = partition;
  ask([&log = brokers_.partitions[partition.value],
       request](const auto& reply) { log.produce(request, reply); },
      [this, partition, count](std::uint64_t) { send_records(partition, count - 1); });
}

void producer::send_offset() {
  offsets_log::commit_request request{
      join_request(), generation_, input_ + 1, ledger_.add_part(attempt_),
      [this, round = round_] { return !uses_version_2_ && round != round_; }};
  request.join.group = offsets_log::group;
  ask([this, request](const auto& reply) { brokers_.offsets.commit(request, reply); },
      [this](std::uint64_t) { part_acknowledged(); });
}

void producer::part_acknowledged() {
  if (--unacknowledged_ > 0)
    return;
  ++round_;
  if (world_.fault(5))
    return abort();
  const application::checkpoint ready{attempt_, producer_, epoch_,
                                      brokers_.coordinator.beginnings(app_.id)};
  // A checkpoint needs an epoch of its own, which Flink gets by a new id for each transaction.
  if (!app_.copies && uses_version_2_)
    app_.saved = ready;
  pause(world_.fault(20) ? 1'000 : 10, [this, ready] { commit(ready, false); });
}

void producer::commit(const application::checkpoint& which, bool is_resumed) {
  ledger_.asks_commit(which.attempt);
  const bool bumps = uses_version_2_ && !is_resumed;
  const auto answered = [this, which, is_resumed, bumps](const wire::transaction_reply& reply) {
    world_.note("commit answered: attempt, error, resumed", which.attempt, reply.error, is_resumed);
    const bool committed = reply.error == error_code::none;
    // A row has one outcome. After the next beginning an error says only that the client is fenced.
    const bool is_replaced = brokers_.coordinator.beginnings(app_.id) != which.beginnings;
    if (committed || !is_replaced)
      ledger_.was_told(which.attempt, committed);
    if (committed && is_resumed)
      world_.count(counted::resumed_commit);
    if (!committed || is_resumed)
      return initialize();
    if (bumps)
      adopt(reply);
    ++input_;
    has_just_committed_ = true;
    pause(60, [this] { begin(); });
  };
  ask_coordinator({.step = wire::transaction_step::end,
                   .producer = which.producer,
                   .epoch = which.epoch,
                   .commit = true,
                   .bumps_epoch = bumps},
                  answered);
}

void producer::abort() {
  world_.note("abort: attempt", attempt_);
  ++round_;
  if (!uses_version_2_ && unacknowledged_ > 0) // Only the next epoch makes the sequences certain.
    return initialize();
  ask_coordinator({.step = wire::transaction_step::end,
                   .producer = producer_,
                   .epoch = epoch_,
                   .bumps_epoch = uses_version_2_},
                  [this](const auto& reply) {
                    if (reply.error != error_code::none)
                      return initialize();
                    if (uses_version_2_)
                      adopt(reply);
                    find_position();
                  });
}

void producer::ask_coordinator(wire::transaction_request request,
                               const callback<wire::transaction_reply>& then) {
  request.id = app_.id;
  request.number = number_;
  brokers_.coordinator.request(request, [this, request, then, round = round_](const auto& reply) {
    if (round != round_)
      return;
    if (reply.number || reply.error == error_code::request_timed_out)
      number_ = reply.number;
    if (!is_retriable(reply.error))
      return then(reply);
    pause(40, [this, request, then] { ask_coordinator(request, then); });
  });
}

void producer::ask(const service& serve, const callback<std::uint64_t>& then) {
  world_.call<status_reply>(serve, [this, serve, then, round = round_](const status_reply& reply) {
    if (round != round_)
      return;
    if (reply.error == error_code::none)
      return then(reply.value);
    if (is_retriable(reply.error))
      return pause(60, [this, serve, then] { ask(serve, then); });
    if (reply.error == error_code::illegal_generation)
      generation_ = 0;
    abort();
  });
}

void producer::pause(std::uint64_t most_ms, next_step then) {
  world_.after_ms(1, most_ms, [this, round = round_, step = std::move(then)] {
    if (round == round_)
      step();
  });
}

} // namespace lance::sim::transactions
