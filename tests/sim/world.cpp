#include "tests/sim/world.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "storage/format/layout.hpp"
#include "tests/sim/checkers/wal_files.hpp"
#include "tests/sim/former_leader.hpp"
#include "tests/sim/sim_client.hpp"
#include "tests/sim/sim_node.hpp"

namespace lance::sim {

namespace {

// The streams of random numbers of one seed; those of the disk are in sim_disk.hpp.
enum concern : std::uint64_t { shape = 1, story, harm, process, network, wal, clients = 50 };

// Opening writes the indexes that a crash has left short, a few blocks per log.
constexpr std::uint64_t ballast_bytes = 192 * KiB;

class world {
 public:
  world(std::uint64_t seed, history_length length, bool print);
  run_report run();

 private:
  void choose_options();
  void watch_disk();
  void choose_wals();
  void choose_logs();
  void make_clients();
  [[nodiscard]] std::shared_ptr<sim_connection> dial();

  void live();
  void choose_weather();
  bool disk_is_full();
  void clear_weather();
  void set_clock();
  void some_harm();
  void rot();
  void lift_fences(bool all);
  bool survives_disturbed_replay();
  bool start_process();
  void stop_in_order();
  template <class Until>
  bool happens_without_faults(const char* otherwise, Until until);
  void corrupt_wal();
  void end_process(ending how);
  void delete_files();
  void run_for(std::uint64_t span_ns);
  template <class Until>
  bool run_until(std::uint64_t limit_ns, Until until);
  void end_well();
  void read_everything();

  const bool brief_;
  run_report report_;
  trace told_;
  event_loop loop_{told_};
  violations broken_;
  random_stream shape_;
  random_stream story_;
  random_stream harm_;
  random_stream process_;
  random_stream network_;
  random_stream wal_;
  client::on_unknown rule_;
  std::size_t window_;
  bool idempotent_;
  deliveries sent_;
  sim_disk disk_;
  wal_ring_checker rings_{broken_};
  storage::options chosen_;
  std::uint64_t recycle_bytes_ = 0;
  std::uint64_t cached_bytes_ = 0;
  std::unique_ptr<runtime::buffer_pool> append_pool_;
  std::unique_ptr<runtime::buffer_pool> read_pool_;
  std::vector<std::unique_ptr<runtime::buffer_pool>> wal_pools_;
  std::size_t wals_ = 0; // The newest process has so many write-ahead logs.
  bool shares_buffers_ = false;
  std::vector<std::unique_ptr<log_world>> logs_;
  std::vector<std::weak_ptr<sim_connection>> lines_;
  std::vector<std::unique_ptr<sim_client>> clients_;
  std::unique_ptr<sim_node> node_;
  std::uint64_t incarnation_ = 0;
  bool serving_ = false;
  bool weather_ = false; ///< things go wrong
};

world::world(std::uint64_t seed, history_length length, bool print)
    : brief_(length == history_length::brief), shape_(seed, concern::shape),
      story_(seed, concern::story), harm_(seed, concern::harm), process_(seed, concern::process),
      network_(seed, concern::network), wal_(seed, concern::wal),
      rule_(shape_.coin() ? client::on_unknown::resend : client::on_unknown::report),
      window_(shape_.below(3) == 0 ? 1 : shape_.between(2, 8)), idempotent_(shape_.coin()),
      sent_(broken_, rule_, window_, idempotent_), disk_(seed) {
  report_.seed = seed;
  told_.print = print;
  disk_.told = &told_;
  disk_.counted = &report_.faults;
  // On some machines a write or a read has ended before the call that starts it returns.
  disk_.later = [this, at_once = wal_.below(8) == 0](std::uint64_t delay_ns,
                                                     std::function<void()> deed) {
    if (at_once)
      return deed();
    loop_.after(delay_ns, std::move(deed));
  };
  watch_disk();
  LANCE_CHECK(disk_.make_directories("data/segments").has_value());
  choose_options();
  choose_wals();
  choose_logs();
  make_clients();
}

void world::watch_disk() {
  disk_.on_failed_flush = [this](const std::string& name) {
    for (const auto& one : logs_)
      if (name.starts_with(one->policy.directory + '/') || name.ends_with(".wal"))
        one->history.flush_failed();
  };
  disk_.on_rename = [this](const std::string& from, const std::string& to) {
    report_.recycled += from.ends_with(".spare") && to.ends_with(".spare") ? 1 : 0;
    if (to.ends_with(storage::layout::deferred_name))
      report_.faults.note(fault::deferred_kept);
    rings_.named(to);
  };
  disk_.on_write = [this](const sim_inode& file, const storage::write_request& request) {
    rings_.write_began(file, request);
  };
  disk_.on_flush = [this](const sim_inode& file) { rings_.flushed(file); };
}

// Segments of a few batches, so that everything that can happen to a log happens often.
void world::choose_options() {
  chosen_.payload_bytes_max = 16 * KiB;
  chosen_.segment_bytes = 32 * KiB + shape_.below(5) * 8 * KiB;
  chosen_.allocate_bytes = 40 * KiB;
  chosen_.first_allocate_bytes = 4 * KiB << shape_.below(4);
  chosen_.quiesce_after_ns = shape_.between(5, 200) * ms_in_ns;
  chosen_.preallocate_bytes = shape_.below(3) * 8 * KiB;
  chosen_.group_bytes = shape_.coin() ? 16 * KiB : 128 * KiB;
  chosen_.tail_cache_bytes = shape_.below(3) * 64 * KiB;
  chosen_.read_depth = static_cast<std::uint32_t>(shape_.between(1, 4));
  chosen_.open_segments = 2;
  chosen_.index_group_entries = static_cast<std::uint32_t>(shape_.between(1, 8));
  chosen_.tick_ns = shape_.between(2, 30) * ms_in_ns;
  chosen_.lazy_flush_ns = shape_.between(5, 100) * ms_in_ns;
  recycle_bytes_ = shape_.below(3) * 160 * KiB;
  cached_bytes_ = shape_.below(3) * storage::image_cache::extent_bytes;
  // A brief history takes little memory, because the kernel would need longer for it than the rest.
  if (brief_ && shape_.below(8) != 0)
    cached_bytes_ = 0;
  // Every fourth seed has an append pool that a few batches fill.
  const std::uint32_t appends = report_.seed % 4 == 0 ? 6 : brief_ ? 16 : 64;
  append_pool_ = *runtime::buffer_pool::make(
      {.count = appends, .buffer_bytes = shape_.coin() ? 8 * KiB : 16 * KiB, .huge_pages = false});
  // One buffer holds the largest batch, so that all that is read is verified.
  read_pool_ = *runtime::buffer_pool::make(
      {.count = chosen_.read_depth, .buffer_bytes = 32 * KiB, .huge_pages = false});
  LANCE_CHECK(storage::validate(chosen_).empty());
}

// Most histories have one write-ahead log for all logs, some have up to three, and some have none.
void world::choose_wals() {
  shares_buffers_ = wal_.below(3) != 0;
  if (!brief_ && wal_.below(4) == 0)
    return;
  choose_wal_options(chosen_, wal_);
  wals_ = wal_.coin() ? 1 : wal_.between(2, 3);
  while (wal_pools_.size() < wals_)
    wal_pools_.push_back(make_wal_pool(wal_));
}

void world::choose_logs() {
  const auto count = shape_.between(2, 4);
  for (std::uint32_t i = 1; i <= count; ++i) {
    storage::log_policy policy;
    policy.log = log_id{i};
    policy.directory = "data/segments/t" + std::to_string(i) + "/0";
    constexpr auto sure = durability::fsync;
    constexpr durability levels[] = {
        sure, sure, sure, sure, durability::written, durability::memory};
    policy.level = shape_.pick(levels);
    policy.linger_ns = shape_.below(3) == 0 ? 300 * us_in_ns : 0;
    if (shape_.coin())
      policy.retention.max_bytes = shape_.between(3, 12) * 32 * KiB;
    if (shape_.below(3) != 0)
      policy.retention.max_age_ns = shape_.between(50, 1500) * ms_in_ns;
    logs_.push_back(std::make_unique<log_world>(policy, broken_, sent_));
  }
}

void world::make_clients() {
  const auto count = shape_.between(1, 3);
  for (std::uint32_t i = 0; i < count; ++i) {
    const sim_client_shape how{.number = i,
                               .logs = logs_.size(),
                               .window = window_,
                               .batch_bytes = shape_.between(500, 9000),
                               .rule = rule_,
                               .idempotent = idempotent_,
                               .pause_ns = shape_.between(300, 6000) * us_in_ns};
    clients_.push_back(
        std::make_unique<sim_client>(how, loop_, random_stream{report_.seed, concern::clients + i},
                                     sent_, told_, [this] { return dial(); }));
  }
}

std::shared_ptr<sim_connection> world::dial() {
  if (!serving_)
    return nullptr;
  auto line = std::make_shared<sim_connection>(loop_, network_);
  if (weather_ && harm_.below(8) == 0) {
    former_leader::serve(loop_, network_, report_.faults, line);
    return line;
  }
  node_->accept(line);
  lines_.push_back(line);
  return line;
}

// -- time ----------------------------------------------------------------------------------------

template <class Until>
bool world::run_until(std::uint64_t limit_ns, Until until) {
  const auto end = loop_.now_ns() + limit_ns;
  while (!broken_.any() && !until()) {
    if (loop_.now_ns() >= end || !loop_.step())
      return false;
    if (disk_.dead())
      return false;
    node_->end_turn();
  }
  return !broken_.any();
}

void world::run_for(std::uint64_t span_ns) {
  const auto end = loop_.now_ns() + span_ns;
  (void)run_until(span_ns, [&] { return loop_.now_ns() >= end; });
}

// -- lives ---------------------------------------------------------------------------------------

run_report world::run() {
  const auto lives = brief_ ? story_.between(3, 5) : story_.between(9, 14);
  for (std::uint64_t i = 0; i < lives && !broken_.any(); ++i)
    live();
  end_well();
  serving_ = false;
  clients_.clear();
  if (node_) {
    disk_.die();
    node_.reset();
  }
  for (const auto& one : logs_) {
    report_.read_bytes += one->reads.bytes();
    report_.dropped += one->retention.dropped();
  }
  report_.acknowledged = sent_.acknowledged();
  report_.resent = sent_.resent();
  report_.hash = told_.hash();
  report_.events = told_.events();
  report_.simulated_ns = loop_.now_ns();
  report_.violation = broken_.first();
  return report_;
}

// A process starts, does its work in some weather, and dies.
void world::live() {
  choose_weather();
  if (harm_.below(4) == 0)
    set_clock();
  if (story_.below(5) == 0)
    disk_.die_in(story_.below(150));
  lift_fences(false);
  if (!wal_files(disk_).empty() && wal_.below(3) == 0 && !survives_disturbed_replay())
    return end_process(story_.coin() ? ending::power_cut : ending::killed);
  if (!start_process()) {
    if (disk_.dead())
      report_.faults.note(fault::died_in_start);
    else if (disk_.rates.cold_failed == 0 && disk_.rates.flush_failed == 0)
      broken_.report("comes back", "the logs do not open although the device only is full");
    return end_process(story_.coin() ? ending::power_cut : ending::killed);
  }
  const auto span = story_.below(4) == 0
                        ? story_.between(100 * us_in_ns, 4 * ms_in_ns)
                        : story_.between(5 * ms_in_ns, (brief_ ? 50 : 250) * ms_in_ns);
  const auto end = loop_.now_ns() + span;
  while (!broken_.any() && !disk_.dead() && loop_.now_ns() < end) {
    run_for(story_.between(500 * us_in_ns, 20 * ms_in_ns));
    some_harm();
    if (node_->any_fenced() && story_.coin())
      break;
  }
  if (broken_.any())
    return;
  if (!disk_.dead() && wal_.below(6) == 0)
    stop_in_order();
  else if (!disk_.dead() && story_.coin())
    disk_.die_in(story_.below(40)); // in the middle of something
  run_for(story_.between(1, 3 * ms_in_ns));
  end_process(story_.below(100) < 60 ? ending::power_cut : ending::killed);
}

void world::choose_weather() {
  weather_ = true;
  disk_.rates = {};
  disk_.capacity = ~std::uint64_t{0};
  auto& rates = disk_.rates;
  if (harm_.below(3) == 0)
    rates.slow = harm_.between(1'000, 30'000);
  if (harm_.below(3) == 0)
    rates.flush_failed = harm_.between(500, 20'000);
  if (harm_.below(5) == 0)
    rates.write_failed = harm_.between(500, 20'000);
  if (harm_.below(3) == 0)
    rates.read_failed = harm_.between(1'000, 50'000);
  if (harm_.below(3) == 0)
    rates.flipped = harm_.between(1'000, 50'000);
  if (harm_.below(4) == 0)
    rates.cold_failed = harm_.between(200, 4'000);
  // A full disk, with as much room as the ballast gives a process that starts.
  if (harm_.below(8) == 0)
    disk_.capacity = disk_.used() + ballast_bytes;
}

bool world::disk_is_full() {
  const bool bounded = disk_.capacity != ~std::uint64_t{0};
  for (const auto& one : logs_)
    if (bounded)
      one->retention.disk_was_full();
  return bounded;
}

void world::clear_weather() {
  weather_ = false;
  disk_.rates = {};
  disk_.capacity = ~std::uint64_t{0};
}

// Somebody sets the clock: by up to an hour, or by years.
void world::set_clock() {
  const auto most = harm_.coin() ? 3600 * s_in_ns : 30 * 365 * 24 * 3600 * s_in_ns;
  loop_.clock.jump(static_cast<std::int64_t>(harm_.below(2 * most)) -
                   static_cast<std::int64_t>(most));
  report_.faults.note(fault::clock_jumped);
}

void world::some_harm() {
  if (harm_.below(6) == 0)
    set_clock();
  std::erase_if(lines_, [](const auto& one) { return one.expired(); });
  if (!lines_.empty() && harm_.below(5) == 0)
    if (const auto line = lines_[harm_.below(lines_.size())].lock(); line && line->whole()) {
      report_.faults.note(fault::connection_lost);
      told_.note("connection_lost", {});
      line->cut();
    }
  const bool bounded = disk_is_full();
  if (harm_.below(8) == 0)
    disk_.capacity = bounded ? ~std::uint64_t{0} : disk_.used() + harm_.below(100 * KiB);
  if (harm_.below(12) == 0)
    rot();
}

// A bit of a closed segment's payload turns over on the device.
void world::rot() {
  std::vector<std::pair<log_world*, std::string>> closed;
  for (const auto& one : logs_)
    for (const auto& path : disk_.files())
      if (path.starts_with(one->policy.directory + '/') && disk_.durable_name(path) &&
          storage::layout::parse(path.substr(one->policy.directory.size() + 1)).kind ==
              storage::layout::file_kind::closed_segment)
        closed.emplace_back(one.get(), path);
  if (closed.empty())
    return;
  const auto& [log, path] = closed[harm_.below(closed.size())];
  const auto id = storage::layout::parse(path.substr(log->policy.directory.size() + 1)).segment;
  auto& history = log->history;
  std::uint64_t batches = 0;
  while (id.first.value + batches < history.next() &&
         history.batch(id.first.value + batches).place.segment == id)
    ++batches;
  if (batches == 0)
    return;
  auto& victim = history.batch(id.first.value + harm_.below(batches));
  const auto at = victim.place.position + storage::batch_header_bytes +
                  harm_.below(victim.place.header.payload_length);
  disk_.inode(path).flip(at, static_cast<unsigned>(harm_.below(8)));
  victim.rotted = true;
  report_.faults.note(fault::bit_rotted);
  told_.note("rotted", {log->policy.log.value, victim.place.header.number.value});
}

// An operator looks after some of the fenced logs before the process starts, in the end after all.
void world::lift_fences(bool all) {
  for (const auto& one : logs_) {
    const auto note = one->policy.directory + '/' + std::string{storage::layout::fence_name};
    const bool fenced = disk_.exists(note) || disk_.exists(note + ".tmp");
    one->lift_fence = fenced && (all || story_.coin());
    if (one->lift_fence)
      report_.faults.note(fault::fence_lifted);
  }
}

// A replay is over so soon that the usual faults would seldom meet it.
bool world::survives_disturbed_replay() {
  const auto weather = disk_.rates;
  if (wal_.coin()) {
    disk_.die_in(wal_.below(80));
  } else {
    disk_.rates.cold_failed = 20'000;
    disk_.rates.flush_failed = 300'000;
  }
  const auto replayed = replay(disk_);
  disk_.rates = weather;
  return replayed.has_value() && !disk_.dead(); // A later start reports a corrupted file.
}

bool world::start_process() {
  if (const auto replayed = replay(disk_); !replayed) {
    if (replayed.error().code != errc::io_failed)
      broken_.report("acknowledged stays", "a write-ahead log is corrupted by a crash");
    return false;
  }
  if (!wal_pools_.empty() && wal_.below(3) == 0) {
    const auto wals = wal_.below(8) == 0 ? 0 : wal_.between(1, wal_pools_.size());
    if (std::exchange(wals_, wals) != wals)
      report_.faults.note(fault::shards_changed);
  }
  node_ = std::make_unique<sim_node>(node_world{loop_,
                                                disk_,
                                                told_,
                                                report_.faults,
                                                sent_,
                                                process_,
                                                *append_pool_,
                                                *read_pool_,
                                                chosen_,
                                                recycle_bytes_,
                                                cached_bytes_,
                                                logs_,
                                                ++incarnation_,
                                                {wal_pools_.data(), wals_},
                                                shares_buffers_,
                                                brief_ ? 16U : 1U});
  if (!node_->open() || disk_.dead() || broken_.any())
    return false;
  node_->run();
  serving_ = true;
  return true;
}

// Returns false if the process dies first, or if a promise is broken.
template <class Until>
bool world::happens_without_faults(const char* otherwise, Until until) {
  disk_is_full();
  clear_weather();
  const bool happened = run_until(60 * s_in_ns, until);
  if (!happened && !disk_.dead())
    broken_.report("nothing hangs", std::string{otherwise} + " after a minute without faults");
  return happened && !disk_.dead();
}

// The stop begins among the faults of this life, or when all is done. The process may die in it.
void world::stop_in_order() {
  const bool removals_fail = disk_.rates.cold_failed != 0;
  node_->stop_work();
  if (wal_.coin() && !happens_without_faults("batches have no answer, or are still deferred,",
                                             [this] { return node_->is_drained(); }))
    return;
  node_->close_logs();
  run_for(wal_.between(1, 5 * ms_in_ns));
  if (wal_.below(4) == 0 ||
      !happens_without_faults("a log is not closed", [this] { return node_->logs_are_closed(); }))
    return;
  if (!logs_to_replay(disk_).empty())
    broken_.report("closed logs are not replayed", "a write-ahead log has batches of a closed log");
  for (const auto& one : node_->logs())
    if (one->log().state() == storage::log_state::closed)
      one->world().history.closed();
  node_->close_wals();
  if (!happens_without_faults("a write-ahead log is not closed",
                              [this] { return node_->wals_are_closed(); }))
    return;
  report_.faults.note(fault::stopped_in_order);
  if (!removals_fail && !wal_files(disk_).empty())
    broken_.report("closed logs are not replayed", "an orderly stop leaves a write-ahead log");
}

void world::end_process(ending how) {
  serving_ = false;
  disk_is_full();
  disk_.die();
  node_.reset();
  ++report_.crashes;
  told_.note(how == ending::power_cut ? "power_cut" : "killed", {});
  for (const auto& one : logs_)
    one->history.process_ended(how);
  if (how == ending::power_cut) {
    disk_.crash();
  } else {
    report_.faults.note(fault::process_killed);
    disk_.kill();
  }
  if (wal_.below(4) == 0)
    corrupt_wal();
  if (harm_.below(6) == 0)
    delete_files();
  if (how == ending::killed && wal_.below(8) == 0) // The power goes before the next start.
    end_process(ending::power_cut);
}

void world::corrupt_wal() {
  const auto weather = std::exchange(disk_.rates, {});
  if (judge_corrupted_wal(disk_, wal_, broken_))
    report_.faults.note(fault::wal_corrupted);
  disk_.rates = weather;
}

// Another program deletes the oldest closed segments of a log, but not the last. What only they say
// of idempotent producers is gone then, so those are spared.
void world::delete_files() {
  if (idempotent_)
    return;
  const auto weather = std::exchange(disk_.rates, {});
  auto& log = *logs_[harm_.below(logs_.size())];
  const auto& directory = log.policy.directory;
  const auto names = disk_.list(directory);
  std::vector<std::pair<std::string, storage::layout::file_name>> segments;
  for (const auto& name : names ? *names : std::vector<std::string>{})
    if (const auto one = storage::layout::parse(name);
        one.kind == storage::layout::file_kind::closed_segment ||
        one.kind == storage::layout::file_kind::active_segment)
      segments.emplace_back(name, one);
  const auto closed = static_cast<std::size_t>(std::ranges::count_if(segments, [](const auto& one) {
    return one.second.kind == storage::layout::file_kind::closed_segment;
  }));
  if (closed >= 2) {
    const auto count = harm_.between(1, closed - 1);
    for (std::size_t i = 0; i < count; ++i)
      LANCE_CHECK(disk_.remove(storage::layout::join(directory, segments[i].first)).has_value());
    LANCE_CHECK(disk_.sync_directory(directory).has_value());
    log.retention.deleted(segments[count].second.segment.first.value);
    report_.faults.note(fault::files_deleted);
    told_.note("files_deleted", {log.policy.log.value, count});
  }
  disk_.rates = weather;
}

// -- the end -------------------------------------------------------------------------------------

void world::end_well() {
  if (broken_.any())
    return;
  clear_weather();
  lift_fences(true);
  if (!start_process()) {
    broken_.report("comes back", "the logs do not open although the device is well");
    return;
  }
  for (const auto& one : clients_)
    one->stop();
  const bool answered = run_until(60 * s_in_ns, [this] {
    return std::ranges::all_of(clients_, [](const auto& one) { return one->done(); });
  });
  if (!answered)
    broken_.report("answered once", "clients still wait after a minute of good weather");
  if (broken_.any())
    return;
  end_process(story_.coin() ? ending::power_cut : ending::killed);
  if (start_process())
    read_everything();
  else
    broken_.report("comes back", "the logs do not open although the device is well");
  if (!broken_.any())
    sent_.judge_all();
}

void world::read_everything() {
  if (!run_until(60 * s_in_ns, [this] { return node_->all_read(); }))
    broken_.report("readers get what was sent", "readers do not come to the end");
}

} // namespace

run_report run_seed(std::uint64_t seed, history_length length, bool print) {
  return world{seed, length, print}.run();
}

} // namespace lance::sim
