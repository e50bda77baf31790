#include "tests/sim/transactions/stored_outcomes.hpp"

#include "runtime/buffer_pool.hpp"
#include "storage/log/appender.hpp"
#include "storage/log/log.hpp"
#include "storage/segments/tail_cache.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim::transactions {

namespace {

class stored_partition {
 public:
  explicit stored_partition(environment& world) : world_(world) {
    setting_.door = &disk_;
    setting_.cache = &cache_;
    setting_.clock = &clock_;
    setting_.quarantine = "data/quarantine";
    setting_.chosen.segment_bytes = 32 * MiB;
    setting_.chosen.preallocate_bytes = 0;
    policy_.log = log_id{1};
    policy_.directory = "data/segments/t/0";
    LANCE_CHECK(disk_.make_directories("data").has_value());
    open();
  }

  void append(const storage::batch_header& header) {
    const auto payload = as_bytes(std::string_view{"record"});
    storage::append_request request;
    request.payload = {&payload, 1};
    request.payload_crc = wire::checksum(request.payload_sum, payload);
    request.record_count = header.record_count;
    request.flags = header.flags;
    request.producer_id = header.producer_id;
    request.producer_epoch = header.producer_epoch;
    request.producer_sequence = header.producer_sequence;
    request.wall_ns = clock_.wall_ns();
    request.elapsed_ns = storage::elapsed_ns(clock_);
    run_until([&] { return appender_->append(request).has_value(); });
  }
  void end_segment() {
    const auto ended = appender_->end_segment();
    flush();
    log_->end_segment(ended.value());
    run_until([this] { return !log_->ending(); });
  }
  void restart_without_some_files() {
    flush();
    appender_.reset();
    log_.reset();
    disk_.crash();
    const auto names = disk_.list(policy_.directory).value();
    for (const auto& name : names)
      if (name.ends_with(".abt") && world_.one_in(2) &&
          disk_.remove(policy_.directory + "/" + name))
        world_.count(counted::deleted_file);
    open();
  }
  result<bool> is_aborted(batch_number batch) {
    return log_->find_number(batch).and_then(
        [this](const auto& found) { return log_->is_aborted(found); });
  }

 private:
  void open() {
    log_ = storage::log::open(setting_, policy_).value();
    appender_.emplace(log_->start(), setting_.chosen, *pool_,
                      storage::stamp_identity{node_id{1}, 0});
  }
  void turn() {
    for (storage::sealed_run run; appender_->collect(run);)
      log_->submit(run);
    log_->pump(clock_.steady_ns());
    disk_.settle();
    clock_.advance_ns(setting_.chosen.tick_ns);
    log_->tick(clock_.steady_ns());
    if (const auto progress = log_->take_progress(); progress.grant_changed)
      appender_->set_grant(progress.grant);
  }
  void flush() {
    turn();
    run_until([this] { return log_->idle(); });
  }
  void run_until(const std::function<bool()>& is_done) {
    for (unsigned turns = 0; !is_done(); ++turns) {
      LANCE_CHECK(turns < 1'000, turns);
      turn();
    }
  }

  environment& world_;
  sim_disk disk_;
  runtime::manual_clock clock_;
  std::unique_ptr<runtime::buffer_pool> pool_ =
      runtime::buffer_pool::make({16, 64 * KiB, -1, false}).value();
  storage::tail_cache cache_{0};
  storage::log_environment setting_;
  storage::log_policy policy_;
  std::unique_ptr<storage::log> log_;
  std::optional<storage::appender> appender_;
};

} // namespace

void verify_stored_outcomes(environment& world, const partition_log& partition) {
  stored_partition stored{world};
  for (const auto& header : partition.headers()) {
    stored.append(header);
    if (world.one_in(8))
      stored.end_segment();
  }
  stored.restart_without_some_files();
  for (const auto& header : partition.headers()) {
    const bool aborted =
        partition.outcomes().outcome_of(header.number) == storage::batch_outcome::aborted;
    const auto found = stored.is_aborted(header.number);
    world.require(found.has_value() && *found == aborted, "a stored batch has another outcome",
                  header.number.value);
  }
}

} // namespace lance::sim::transactions
