#include "cluster/remote/compacted_uploads.hpp"

#include <algorithm>
#include <deque>

#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/format/batch_checker.hpp"

namespace lance::cluster::remote {

namespace {

/// Each check runs one upload, which leaves half of the upload requests for segments.
constexpr std::size_t compacted_checks_max = requests_at_once(request_class::upload) / 2;
/// An open file stays readable when compaction replaces it, so frequent passes starve no upload.
constexpr std::size_t pinned_files_max = 256;
constexpr std::uint64_t compacted_pause_max_ns = 60 * s_in_ns;

using pinned_files = std::deque<std::shared_ptr<storage::file>>;

// Returns whether the bucket has contiguous segments for the batches [from, to).
bool has_segments_between(const log_folder& folder, batch_number from, batch_number to) {
  std::set<batch_number> reached{from};
  for (const auto& [key, object] : folder.segments)
    if (reached.contains(key.first))
      reached.insert(key.end);
  return from >= to || reached.contains(to);
}

std::uint64_t records_of_list(const storage::compacted_list& list, batch_number start) noexcept {
  std::uint64_t records = 0;
  for (const auto& each : list.files)
    records += each.covers.end_number() > start ? each.records : 0;
  return records;
}

// A restore reads the newest list with its files, and then the segments after it.
compacted_status status_of_compacted(const log_folder& folder,
                                     const storage::compacted_list* stored,
                                     const storage::compacted_list& own, std::uint64_t epoch) {
  auto end = own.start;
  if (stored != nullptr) {
    const auto& key = folder.lists.begin()->first;
    if (!folder.has_files(key, *stored, own.start.number) ||
        (key.epoch != epoch && stored->border != own.border))
      return {end, true};
    if (stored->border.number > end.number)
      end = stored->border;
  }
  const bool has_gap = !has_segments_between(folder, end.number, own.border.number);
  return {has_gap ? end : own.border, has_gap};
}

// Returns how long the upload of the leader's list can wait, or forever_ns if none is needed.
std::uint64_t wait_for_list(const log_folder& folder, const storage::compacted_list* stored,
                            const storage::compacted_list& own, const compacted_key& own_key,
                            std::uint64_t interval_ns) {
  const auto start = own.start.number;
  if (stored == nullptr)
    return 0;
  const auto& key = folder.lists.begin()->first;
  const bool is_outdated = stored->border.number < own.border.number ||
                           (stored->border.number == own.border.number &&
                            records_of_list(own, start) < records_of_list(*stored, start));
  // The list's timestamp may be in the future because of clock skew.
  const auto age_ms =
      own_key.number >= key.number ? own_key.number - key.number : runtime::forever_ns;
  return !is_outdated                      ? runtime::forever_ns
         : age_ms < interval_ns / ms_in_ns ? interval_ns - age_ms * ms_in_ns
                                           : 0;
}

result<> pin_compacted_files(storage::disk& files, const std::string& directory,
                             std::span<const storage::compacted_facts> wanted, pinned_files& open) {
  while (open.size() < std::min(wanted.size(), pinned_files_max)) {
    auto next =
        files.open(storage::compacted_path(directory, wanted[open.size()]), {.read_only = true});
    if (!next)
      return tl::unexpected{next.error()};
    open.emplace_back(std::move(*next));
  }
  return {};
}

// Verifies each batch, because a restore prefers this file to the segments that it replaces.
result<object_content> content_of_compacted(std::shared_ptr<storage::file> data, log_id log,
                                            const storage::segment_facts& facts,
                                            const runtime::stop_flag& stop) {
  storage::batch_checker checker{log, facts.id, facts.file_bytes};
  runtime::md5 sum;
  std::vector<std::byte> room(std::min<std::uint64_t>(facts.file_bytes, 1 * MiB));
  while (checker.position() < facts.file_bytes) {
    const auto part = byte_span{room}.first(
        std::min<std::uint64_t>(room.size(), facts.file_bytes - checker.position()));
    const auto got = stop ? fail(errc::closed) : data->read_now(checker.position(), part);
    if (!got)
      return tl::unexpected{got.error()};
    if (*got != part.size() || !storage::derive_index(checker, part))
      return fail(errc::corrupt);
    sum.add(part);
  }
  return object_content{std::move(data), facts.file_bytes, {}, sum.finish()};
}

} // namespace

compacted_uploads::compacted_uploads(runtime::task_scheduler& scheduler, object_store& store,
                                     storage::disk& files, owner_watch& watch,
                                     std::uint64_t interval_ns)
    : scheduler_(scheduler), uploads_(scheduler, store, request_class::upload),
      control_(scheduler, store, request_class::control), disk_(files), watch_(watch),
      interval_ns_(interval_ns), changed_(scheduler), running_(scheduler) {
  running_.spawn(dispatch());
}

void compacted_uploads::offer(compacted_offer offered) {
  const auto log = offered.log;
  const runtime::backoff retries{s_in_ns, compacted_pause_max_ns,
                                 scheduler_.clock().steady_ns() + log.value};
  auto& known = logs_.try_emplace(log, led_log{.retries = retries}).first->second;
  known.offered = std::move(offered);
  // A new offer does not shorten the backoff after a failure.
  if (known.retries.failures() == 0 || known.due_ns == runtime::forever_ns)
    check_at(log, std::min(known.due_ns, scheduler_.clock().steady_ns()));
}

void compacted_uploads::withdraw(log_id log) {
  if (!logs_.contains(log))
    return;
  check_at(log, runtime::forever_ns);
  logs_.erase(log);
}

void compacted_uploads::check_at(log_id log, std::uint64_t due_ns) {
  due_.erase({std::exchange(logs_.at(log).due_ns, due_ns), log});
  if (due_ns != runtime::forever_ns)
    due_.emplace(due_ns, log);
  changed_.notify();
}

void compacted_uploads::report(const compacted_offer& offered,
                               const compacted_status& status) const {
  const auto known = logs_.find(offered.log);
  if (listener_ && known != logs_.end() && known->second.offered.in_term == offered.in_term)
    listener_({.work = segment_work::compacted, .log = offered.log, .compacted = status});
}

task<> compacted_uploads::dispatch() {
  for (std::uint64_t epoch = 0;;) {
    co_await watch_.permission();
    const auto now_ns = scheduler_.clock().steady_ns();
    // After an adoption, the lists in the bucket may belong to another cluster.
    if (std::exchange(epoch, watch_.epoch()) != watch_.epoch())
      for (const auto& [log, known] : logs_)
        check_at(log, now_ns);
    const auto next = std::ranges::find_if(
        due_, [this](const auto& each) { return !checking_.contains(each.second); });
    auto wait_ns = logs_.empty() ? runtime::forever_ns : compacted_pause_max_ns;
    if (next != due_.end() && checking_.size() < compacted_checks_max)
      wait_ns = std::min(wait_ns, next->first - std::min(next->first, now_ns));
    if (wait_ns > 0) {
      co_await changed_.wait(wait_ns);
      continue;
    }
    const auto log = next->second;
    check_at(log, runtime::forever_ns);
    checking_.insert(log);
    running_.spawn(run(log));
  }
}

task<> compacted_uploads::run(log_id log) {
  check_result wait_ns = runtime::forever_ns;
  if (logs_.contains(log))
    wait_ns = co_await check(logs_.at(log).offered);
  checking_.erase(log);
  changed_.notify();
  const auto known = logs_.find(log);
  if (known == logs_.end())
    co_return;
  const auto now_ns = scheduler_.clock().steady_ns();
  auto& retries = known->second.retries;
  if (wait_ns)
    retries.reset();
  // Warn at the third failure in a row. One is normal when compaction has just replaced a file.
  if (!wait_ns && retries.failures() == 2)
    runtime::log(runtime::log_level::warning, "compacted_upload_failed",
                 {{"log", log.value},
                  {"reason", wait_ns.error()},
                  {"effect", "a restore from the bucket may lack the newest records of this "
                             "partition; the upload is retried"}});
  if (!wait_ns && retries.failures() >= 2)
    report(known->second.offered, {});
  if (!wait_ns)
    check_at(log, now_ns + retries.next_ns());
  else
    check_at(log, std::min(known->second.due_ns, now_ns + std::min(*wait_ns, audit_interval_ns)));
}

task<compacted_uploads::check_result> compacted_uploads::check(compacted_offer offered) {
  const auto read_own = [&](const runtime::stop_flag& /*stop*/) {
    return storage::read_compacted_list(disk_, offered.directory, offered.log);
  };
  const auto own = co_await scheduler_.offload(runtime::work_class::upload, read_own);
  if (!own)
    co_return tl::unexpected{"the list cannot be read: " + describe_error(own.error())};
  if (!*own || (*own)->border.number <= (*own)->start.number)
    co_return runtime::forever_ns;
  const auto folder = co_await list_log_folder(control_, offered.log);
  if (!folder)
    co_return tl::unexpected{folder.error().sentence};
  const auto now_ms = scheduler_.clock().wall_ns() / ms_in_ns;
  compacted_key key{offered.log, watch_.epoch(), offered.in_term, true, now_ms};
  auto newest = compacted_key{};
  store_result<std::optional<storage::compacted_list>> stored;
  if (!folder->lists.empty()) {
    newest = folder->lists.begin()->first;
    if (std::pair{newest.epoch, newest.in_term} > std::pair{key.epoch, key.in_term})
      co_return runtime::forever_ns; // Another node leads the log.
    stored = co_await read_stored_list(control_, newest);
  }
  if (!stored)
    co_return tl::unexpected{stored.error().sentence};
  const auto* const list = *stored ? &**stored : nullptr;
  const auto status = status_of_compacted(*folder, list, **own, key.epoch);
  report(offered, status);
  const auto wait_ns = status.has_gap ? 0 : wait_for_list(*folder, list, **own, key, interval_ns_);
  if (wait_ns == 0) {
    const bool is_own = newest.epoch == key.epoch && newest.in_term == key.in_term;
    key.number = std::max({now_ms, last_list_ms_ + 1, is_own ? newest.number + 1 : 0});
    last_list_ms_ = std::max(last_list_ms_ + 1, now_ms);
    auto uploaded = co_await store_list(key, offered.directory, **own, *folder);
    if (uploaded)
      report(offered, {(*own)->border});
    co_return uploaded;
  }
  const superseded_sweep sweep{key, &**own, offered.is_compacted, now_ms};
  const bool is_swept = co_await sweep_superseded(control_, watch_, *folder, sweep);
  if (!is_swept)
    co_return tl::unexpected{std::string{"the objects of earlier lists cannot be deleted"}};
  const auto aged_ms = std::min(newest.number, now_ms) + previous_list_ms;
  co_return aged_ms > now_ms ? std::min(wait_ns, (aged_ms - now_ms) * ms_in_ns) : wait_ns;
}

// The next check follows in a second, and deletes what the new list supersedes.
task<compacted_uploads::check_result>
compacted_uploads::store_list(compacted_key key, const std::string& directory,
                              const storage::compacted_list& list, const log_folder& folder) {
  const auto encoded = content_of(encode(list));
  if (runtime::planted(runtime::plant::remote_list_before_files))
    co_await put(key, encoded);
  auto missing = list.files;
  std::erase_if(missing, [&](const storage::compacted_facts& each) {
    const auto found = folder.files.find(key.file(each));
    return found != folder.files.end() && found->second.size == each.stored.file_bytes;
  });
  pinned_files open;
  for (std::size_t at = 0; at < missing.size(); ++at) {
    const auto read = [&](const runtime::stop_flag& stop) {
      return pin_compacted_files(disk_, directory, std::span{missing}.subspan(at), open)
          .and_then([&] {
            return content_of_compacted(open.front(), key.log, missing[at].stored, stop);
          });
    };
    auto content = co_await scheduler_.offload(runtime::work_class::upload, read);
    if (!content)
      co_return tl::unexpected{storage::compacted_path(directory, missing[at]) +
                               " cannot be read: " + describe_error(content.error())};
    open.pop_front();
    const auto file_key = key.file(missing[at]);
    const auto stored = co_await put(file_key, std::move(*content));
    if (!stored)
      co_return stored;
  }
  for (const auto& each : list.files) {
    const auto text = text_of(key.file(each));
    const auto head = co_await control_.head(text);
    if (!head || head->size != each.stored.file_bytes)
      co_return tl::unexpected{head ? text + " has a wrong size" : head.error().sentence};
  }
  co_return co_await put(key, encoded);
}

task<compacted_uploads::check_result> compacted_uploads::put(compacted_key key,
                                                             object_content content) {
  const auto known = logs_.find(key.log);
  if (!watch_.may_write() || watch_.epoch() != key.epoch || known == logs_.end() ||
      known->second.offered.in_term != key.in_term)
    co_return tl::unexpected{std::string{"the node no longer leads the log, or may not write"}};
  const auto text = text_of(key);
  const auto response = co_await uploads_.put(text, std::move(content));
  if (!response)
    co_return tl::unexpected{response.error().sentence};
  co_return s_in_ns;
}

} // namespace lance::cluster::remote
