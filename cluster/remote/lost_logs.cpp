#include "cluster/remote/lost_logs.hpp"

#include <algorithm>
#include <utility>

#include "cluster/remote/bucket_listing.hpp"
#include "cluster/remote/owner_object.hpp"
#include "runtime/log.hpp"
#include "storage/format/layout.hpp"
#include "storage/format/log_start.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::cluster::remote {

namespace {

namespace layout = storage::layout;

/// The restores share their requests with the consumers of other logs.
constexpr std::size_t lost_logs_at_once = 2;
/// A log that is not copied must not depend on the store, so its listing is retried only briefly.
constexpr std::uint64_t uncopied_retries_ns = 3 * s_in_ns;

// Each start of the node empties the trash, so a crash leaves nothing of an unfinished restore.
std::string staging_directory_of(const lost_log& lost, std::uint64_t number) {
  const auto trash = layout::join(lost.data_dir, layout::trash_name);
  return layout::join(layout::join(trash, "restored"), std::to_string(number));
}

result<> publish_lost_log(storage::disk& files, const lost_log& lost, const std::string& staging) {
  const auto topic = layout::parent(lost.directory);
  auto done = lost.claim->unless_cancelled([&] {
    auto step = files.exists(lost.directory) ? storage::remove_tree(files, lost.directory)
                                             : files.make_directories(topic);
    return step ? files.rename(staging, lost.directory) : step;
  });
  for (const auto& changed : {topic, layout::parent(topic), layout::parent(staging)})
    if (done)
      done = files.sync_directory(changed);
  return done;
}

void report_restored_log(const lost_log& lost, const log_outcome& found) {
  runtime::log(runtime::log_level::warning, "lost_log_restored",
               {{"log", lost.wanted.log.value},
                {"directory", lost.directory},
                {"first_record", found.begin.record.value},
                {"end_record", found.end.record.value},
                {"newest_ms", found.newest_ns / ms_in_ns},
                {"gaps", found.gaps.size()},
                {"corrupted_objects", found.corrupted.size()},
                {"meaning", "the partition has lost all replicas, and has now what the bucket had. "
                            "Later records are lost"}});
}

} // namespace

// Kafka's clients ignore a leader whose epoch is lower than one that they have seen, and only the
// lost replicas knew the last term. The clock outruns the elections of any log.
term first_term_after_loss(std::uint64_t wall_ns, term last_known) noexcept {
  constexpr std::uint64_t origin_s = 1'767'225'600; // 2026-01-01
  constexpr std::uint64_t seconds_per_term = 4;
  constexpr std::uint64_t by_clock_max = 1U << 29U; // Leader epochs have 31 bits.
  const auto by_clock = (std::max(wall_ns / s_in_ns, origin_s) - origin_s) / seconds_per_term;
  return term{std::max(std::min(by_clock, by_clock_max), last_known.value + 1)};
}

void lost_logs::add(lost_log lost) {
  if (lost.is_copied)
    return enqueue(std::move(lost));
  uncopied_.push_back(std::move(lost));
  if (probing_.size() == 0)
    probing_.spawn(probe());
}

// One listing serves all logs that are not copied, and waits for no restore.
task<> lost_logs::probe() {
  const auto& clock = tools_.scheduler.clock();
  while (!uncopied_.empty()) {
    const auto deadline_ns = clock.steady_ns() + uncopied_retries_ns;
    auto folders = co_await list_log_folders(without_retries_);
    while (!folders && clock.steady_ns() < deadline_ns) {
      co_await tools_.scheduler.sleep(s_in_ns);
      folders = co_await list_log_folders(without_retries_);
    }
    for (auto& lost : std::exchange(uncopied_, {})) {
      auto& has_folder = lost.claim->has_folder;
      if (folders)
        has_folder = std::ranges::binary_search(*folders, lost.wanted.log);
      if (has_folder) {
        enqueue(std::move(lost));
        continue;
      }
      if (!folders)
        runtime::log(
            runtime::log_level::error, "lost_log_not_restored",
            {{"log", lost.wanted.log.value},
             {"directory", lost.directory},
             {"reason", folders.error().sentence},
             {"effect", "the partition has lost all replicas, and begins empty, because "
                        "no upload of it is recorded and this node lacks remote.copy_all"}});
      lost.claim->begins_empty = true;
      lost.done(true);
    }
  }
}

void lost_logs::enqueue(lost_log lost) {
  waiting_.push_back(std::move(lost));
  if (running_.size() < lost_logs_at_once)
    running_.spawn(work());
}

task<> lost_logs::work() {
  while (!waiting_.empty()) {
    const auto lost = std::move(waiting_.front());
    waiting_.pop_front();
    const auto is_wanted = [&lost] {
      return lost.claim->unless_cancelled([] { return result<>{}; });
    };
    store_result<log_outcome> outcome = tl::unexpected{store_failure{}};
    if (is_wanted())
      outcome = co_await restore(lost);
    if (outcome && !lost.is_copied)
      lost.claim->begins_empty = true;
    else if (outcome)
      report_restored_log(lost, *outcome);
    else if (is_wanted())
      runtime::log(
          runtime::log_level::error, "lost_log_not_restored",
          {{"log", lost.wanted.log.value},
           {"directory", lost.directory},
           {"reason", outcome.error().sentence},
           {"effect", "the partition has lost all replicas, and is unavailable meanwhile"}});
    if (outcome && lost.is_copied)
      lost.claim->restored = restore_claim::bounds{outcome->begin, outcome->end};
    lost.done(outcome.has_value());
  }
}

task<store_result<log_outcome>> lost_logs::restore(const lost_log& lost) {
  // A wrong prefix must neither let the log begin empty, nor give it another cluster's records.
  const std::string key{owner_key};
  const auto owner = co_await tools_.bucket.get(key, owner_bytes_max);
  if (!owner)
    co_return tl::unexpected{owner.error()};
  const auto named = parse_owner(as_text(owner->bytes));
  const bool is_own = named && named->store == lost.store;
  if (!is_own && !lost.is_copied)
    co_return log_outcome{};
  if (!is_own)
    co_return tl::unexpected{store_failure{
        store_fault::refused, "the bucket has another owner: check remote.url of this node, and "
                              "see lnc remote status"}};
  const auto staging = staging_directory_of(lost, ++restores_);
  log_request request{lost.wanted, restore_target{staging, lost.self}, true, lost.chunk_bytes};
  if (!lost.is_copied) {
    request.target.reset();
    auto found = co_await restore_log(tools_, std::move(request));
    if (!found || found->newest_ns == 0)
      co_return found;
    co_return tl::unexpected{store_failure{
        store_fault::refused,
        "the bucket has records, but this node lacks remote.copy_all. Set it and restart the node. "
        "If they are outdated, begin empty: lnc remote skip-unreadable"}};
  }
  auto& files = tools_.files;
  // `lance new-cluster` has recorded the highest consumer position in `log.start`.
  const auto read_start = [&](const runtime::stop_flag& /*stop*/) {
    return storage::read_log_start(files, lost.directory, lost.wanted.log);
  };
  const auto noted = co_await tools_.scheduler.offload(runtime::work_class::load, read_start);
  if (const auto start = noted.value_or(std::nullopt)) {
    auto& reached = request.wanted.reached;
    reached = {start->next_number, std::max(reached.offset, start->next_offset),
               std::max(reached.record, start->next_record)};
    request.wanted.keeps_reached = true;
  }
  auto outcome = co_await restore_log(tools_, std::move(request));
  const auto finish = [&](const runtime::stop_flag& /*stop*/) {
    const auto done = outcome ? publish_lost_log(files, lost, staging) : result<>{};
    if (files.exists(staging))
      (void)storage::remove_tree(files, staging); // The next start deletes what remains.
    return done;
  };
  const auto published = co_await tools_.scheduler.offload(runtime::work_class::load, finish);
  if (!published)
    co_return restore_unwritable(lost.directory, published.error());
  co_return outcome;
}

} // namespace lance::cluster::remote
