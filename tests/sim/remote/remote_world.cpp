#include "tests/sim/remote/remote_world.hpp"

#include <algorithm>
#include <deque>

#include "tests/sim/remote/site.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim::remote {

namespace {

using wire::remote_standing;

/// The time is longer than two of the longest pauses behind a failed request.
constexpr std::uint64_t recovery_ns_max = 200 * s_in_ns;
/// The sweep has had its look for late PUTs after this time, and a new term stands in for a day.
constexpr std::uint64_t day_ns = 10 * s_in_ns;

// A restore leaves out a run of segments between two gaps, if a segment in front has a higher
// history: the run may be one of a dead history. Returns the keys of the other objects.
std::set<std::string> without_doubted_runs(std::set<std::string> keys, sim_store& store) {
  struct stored_run {
    storage::remote::segment_key last{};
    std::uint64_t epoch = 0;
    std::vector<std::string> keys{};
  };
  std::vector<stored_run> runs;
  for (const auto& [text, stored] : store.objects()) {
    const auto key = storage::remote::parse_segment_key(text);
    if (!key)
      continue;
    const auto bytes = as_bytes(stored);
    const auto range = storage::remote::trailer_range(*key, bytes.size(), chunk_bytes)
                           .value_or(storage::remote::object_range{});
    const auto trailer =
        storage::remote::decode_trailer(bytes.subspan(range.position, range.bytes), *key);
    if (!trailer)
      continue;
    if (runs.empty() || runs.back().last.log != key->log || runs.back().last.end < key->first)
      runs.emplace_back();
    auto& run = runs.back();
    run.last = run.last.end < key->end ? *key : run.last;
    run.epoch = std::max(run.epoch, trailer->epoch);
    run.keys.push_back(text);
  }
  std::map<log_id, std::uint64_t> highest;
  for (std::size_t at = 0; at + 1 < runs.size(); ++at) {
    auto& in_front = highest[runs[at].last.log];
    if (runs[at].epoch < in_front && runs[at + 1].last.log == runs[at].last.log)
      for (const auto& text : runs[at].keys)
        keys.erase(text);
    in_front = std::max(in_front, runs[at].epoch);
  }
  return keys;
}

class history {
 public:
  history(std::uint64_t seed, bool print);
  [[nodiscard]] seed_report run();

 private:
  void choose_settings();
  void step();
  void run_for(std::uint64_t time_ns);
  /// Returns false, and reports the text that `obstacle` returns, if that never becomes empty.
  bool run_until(const std::function<std::string_view()>& obstacle);
  void work(std::uint64_t least_ms, std::uint64_t most_ms);
  void harm();
  [[nodiscard]] bool has_state(const site& of);
  [[nodiscard]] record_number stored_first_record(const site& of);
  site* restore(bool is_last);
  bool replace_owner();
  void adopt(site& by);
  void finish();

  environment world_;
  sim_store store_{world_};
  std::deque<site> sites_;
  site* owner_ = nullptr; // The operator wants this site to own the bucket.
  std::optional<task_host> restorer_;
  bool harms_objects_ = false;
};

history::history(std::uint64_t seed, bool print) : world_(seed) {
  world_.told.print = print;
  choose_settings();
  owner_ = &sites_.emplace_back(world_, store_, 1);
  owner_->begin_new(world_.one_in(2) ? 1 : 3);
  harm();
}

void history::choose_settings() {
  auto& raft = world_.raft;
  raft.election_ns = 200 * ms_in_ns;
  raft.heartbeat_ns = 90 * ms_in_ns;
  raft.resend_ns = 200 * ms_in_ns;
  raft.idle_heartbeat_ns = 2 * s_in_ns;
  raft.append_bytes = world_.random.between(300, 2000); // A list travels in several pieces.
  world_.compacts = world_.one_in(6);
  world_.is_regular = world_.one_in(3);
  world_.segment_batches = world_.random.between(3, 7);
  world_.state_ns = world_.some_ns(300, 700);
  world_.requests_per_fault = 10U << world_.random.below(6);
  harms_objects_ = !world_.compacts && world_.one_in(3);
  world_.switches = !world_.compacts && world_.one_in(3);
  world_.first_switch_ns = world_.one_in(2) ? 0 : world_.some_ns(2000, 4000);
  if (world_.switches && !world_.one_in(3)) { // The store works, so keep-for must not give way.
    world_.requests_per_fault = ~std::uint64_t{0};
    harms_objects_ = false;
  }
  world_.bucket = {
      .has_bucket = true, .copy_all = world_.compacts, .segment_s = world_.random.between(1, 2)};
}

seed_report history::run() {
  world_.switches ? work(3000, 6000) : work(2000, 3500);
  for (int round = 0; round < 2 && !world_.switches && world_.one_in(2) && replace_owner(); ++round)
    work(500, 1500);
  finish();
  return {world_.told.hash(), world_.told.events(), world_.events, world_.broken.first()};
}

// -- time and faults -----------------------------------------------------------------------------

void history::step() {
  world_.loop.step();
  for (auto& each : sites_)
    each.end_turn();
  if (restorer_)
    restorer_->end_turn();
}

void history::run_for(std::uint64_t time_ns) {
  for (const auto end_ns = world_.loop.now_ns() + time_ns;
       world_.loop.now_ns() < end_ns && !world_.broken.any();)
    step();
}

bool history::run_until(const std::function<std::string_view()>& obstacle) {
  const auto deadline_ns = world_.loop.now_ns() + recovery_ns_max;
  for (auto text = obstacle(); !text.empty() && !world_.broken.any(); text = obstacle()) {
    world_.require(world_.loop.now_ns() < deadline_ns, std::string{text} + ", in cluster",
                   std::to_integer<unsigned>(owner_->id[0]));
    run_for(100 * ms_in_ns);
  }
  return !world_.broken.any();
}

void history::work(std::uint64_t least_ms, std::uint64_t most_ms) {
  const auto time_ns = world_.some_ns(least_ms, most_ms);
  owner_->writes_left = time_ns / (80 * ms_in_ns);
  run_for(time_ns);
}

void history::harm() {
  world_.loop.after(world_.some_ns(100, 700), [this] { harm(); });
  if (!world_.faults)
    return;
  const auto kind = world_.random.below(24);
  const bool is_calm = !restorer_ && !owner_->awaits_log();
  if (kind == 0) {
    world_.told.note("the store is away", {});
    store_.away_until_ns = world_.loop.now_ns() + world_.some_ns(100, 1500);
  } else if (kind == 1 && is_calm && owner_ == &sites_.front() && !owner_->is_replaced &&
             has_state(*owner_)) { // Without a state, nothing proves whose the objects are.
    world_.told.note("the owner is lost, or is another cluster", {});
    world_.count(counted::harmed_owner);
    store_.objects().erase(cluster::remote::owner_key);
    if (world_.one_in(2))
      store_.objects()[cluster::remote::owner_key] =
          cluster::remote::owner_text({{std::byte{98}}, owner_->id});
  } else if (kind < 10 && harms_objects_ && is_calm) {
    store_.harm_segment();
  } else {
    (world_.one_in(4) ? sites_.back() : *owner_).harm();
  }
}

// -- restores ------------------------------------------------------------------------------------

bool history::has_state(const site& of) {
  const auto folder = cluster::remote::folder_of_states(of.id, cluster::remote::meta_state_log);
  const auto found = store_.objects().lower_bound(folder);
  return found != store_.objects().end() && found->first.starts_with(folder);
}

// Returns the DeleteRecords that the newest stored state has, if that state has the present topic.
record_number history::stored_first_record(const site& of) {
  const auto& [key, bytes] = *std::prev(store_.objects().lower_bound(
      cluster::remote::folder_of_states(of.id, cluster::remote::meta_state_log) + '~'));
  const auto state = decode_state(as_bytes(bytes), *cluster::remote::parse_state_key(key)).value();
  cluster::testing::meta_tables tables;
  tables.apply(state.entries);
  return tables.table.first_record(of.placement()->log);
}

// Returns null if the store was away for too long, or the bucket lacks something for a last drill.
site* history::restore(bool is_last) {
  auto& source = *owner_;
  auto& made = sites_.emplace_back(world_, store_, static_cast<std::uint8_t>(sites_.size() + 1));
  auto& target = made.add_node();
  LANCE_CHECK(target.disk.make_directories(data_directory).has_value());
  const auto log = source.placement()->log;
  // A lost majority may have undone the deletion since that state.
  const auto hidden = std::min(stored_first_record(source), source.tables.table.first_record(log));
  const auto keys_before = source.readable_keys();
  world_.told.note("restore: cluster", {sites_.size()});
  source.is_watched = true;
  restorer_.emplace(world_, store_, target.disk, made.id, [this](const auto&) {
    world_.require(false, "the bucket is changed by restore", sites_.size());
  });
  cluster::remote::store_result<cluster::remote::restored_cluster> restored =
      tl::unexpected{cluster::remote::store_failure{}};
  {
    auto coroutine = restore_cluster(restorer_->loop(), *restorer_, target.disk,
                                     {target.id, data_directory, 1, chunk_bytes, world_.compacts});
    coroutine.begin();
    while (!coroutine.ended() && !world_.broken.any())
      step();
    if (coroutine.ended())
      restored = coroutine.await_resume();
  }
  restorer_.reset();
  source.is_watched = false;
  if (!restored) {
    world_.require(restored.error().fault == cluster::remote::store_fault::unreachable,
                   "a restore fails: " + restored.error().sentence, sites_.size());
    return nullptr;
  }
  world_.require(restored->report.cluster == source.id, "a restore takes another cluster than",
                 std::to_integer<unsigned>(source.id[0]));
  if (is_last) {
    const auto& found = restored->report.partitions.at(0).found;
    const auto& book = source.books.at(log);
    if (world_.compacts && (found.begin.record.value > book.first_owed() ||
                            found.end.record.value < book.end_record()))
      return nullptr;
  }
  const auto keys = without_doubted_runs(source.readable_keys(), store_);
  for (auto [id, book] : source.books) {
    book.restored(
        [&](const auto& key) {
          return keys_before.contains(text_of(key)) && keys.contains(text_of(key));
        },
        id == log ? hidden : record_number{});
    made.books.emplace(id, std::move(book));
  }
  world_.count(counted::second_restore, &source != &sites_.front() ? 1 : 0);
  target.disk.crash();
  made.begin_restored(*restored, source);
  return &made;
}

// Runs a drill, or gives the bucket to a restored cluster. Returns false if no restore is possible.
bool history::replace_owner() {
  auto& previous = *owner_;
  if (world_.broken.any() || !has_state(previous) || previous.awaits_log())
    return false;
  const bool lives_on = !world_.one_in(3);
  previous.writes_left = 8;
  if (!lives_on)
    previous.end();
  site* next = nullptr;
  if (!run_until([&] { return (next = restore(false)) != nullptr ? "" : "each restore fails"; }))
    return false;
  world_.count(counted::drill, lives_on ? 1 : 0);
  next->writes_left = world_.random.below(4);
  run_for(world_.some_ns(100, 600));
  if (lives_on && world_.one_in(3)) {
    next->end();
    return true;
  }
  previous.is_replaced = true;
  // The leader of a compacted log deletes by its own lists, so it must stop before the adoption.
  if (world_.compacts) {
    previous.end();
    run_until([&] { return store_.has_late_requests() ? "requests stay late" : ""; });
  }
  owner_ = next;
  adopt(*next);
  world_.count(counted::adoption);
  world_.loop.after(world_.some_ns(0, 1000), [&previous] { previous.end(); });
  return true;
}

void history::adopt(site& by) {
  run_until([&]() -> std::string_view {
    const auto standing = by.standing();
    if (standing && standing != remote_standing::owner && standing != remote_standing::unknown)
      by.change_bucket(wire::bucket_action::adopt);
    return standing == remote_standing::owner && !by.changes_bucket() && has_state(by)
               ? ""
               : "the bucket cannot be adopted";
  });
}

// -- the end -------------------------------------------------------------------------------------

void history::finish() {
  world_.told.note("the faults end", {});
  world_.faults = false;
  store_.away_until_ns = 0;
  auto& last = *owner_;
  last.end_faults();
  auto day_end_ns = world_.loop.now_ns() + day_ns;
  const auto unfinished = [&]() -> std::string_view {
    if (last.standing() != remote_standing::owner)
      adopt(last);
    const auto& table = last.tables.table;
    if (!table.kept_folders().empty() || table.kept_below(last.placement()->log) != batch_number{})
      last.change_bucket(wire::bucket_action::give_up);
    if (world_.loop.now_ns() >= day_end_ns) {
      day_end_ns += day_ns;
      last.elect();
    }
    return store_.has_late_requests() ? "requests stay late" : last.unfinished();
  };
  const auto read_all = [this](site& from) {
    from.read_again();
    return run_until([&] { return from.has_read_all() ? "" : "a consumer cannot read the log"; });
  };
  if (!run_until(unfinished) || !read_all(last) || last.is_mixed())
    return;
  site* drill = nullptr;
  if (run_until([&] {
        drill = restore(true);
        if (drill == nullptr && run_until(unfinished))
          run_for((sites_.size() * sites_.size()) * 100 * ms_in_ns);
        return drill != nullptr ? "" : "a quiet compacted partition is not whole in the bucket";
      })) {
    last.end();
    read_all(*drill);
  }
}

} // namespace

seed_report run_history(std::uint64_t seed, bool print) {
  return history{seed, print}.run();
}

} // namespace lance::sim::remote
