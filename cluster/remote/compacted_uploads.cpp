#include "cluster/remote/compacted_uploads.hpp"

#include <algorithm>
#include <deque>

#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/format/batch_checker.hpp"

namespace lance::cluster {

namespace {

/// Each check has one upload open, so segments keep half of the class's requests.
constexpr std::size_t compacted_checks_max = requests_at_once(request_class::upload) / 2;
/// An open file stays readable when a pass replaces it, so frequent passes starve no upload.
constexpr std::size_t pinned_files_max = 256;
constexpr std::uint64_t compacted_pause_max_ns = 60 * s_in_ns;

using pinned_files = std::deque<std::shared_ptr<storage::file>>;

// Returns whether segments in the bucket lead from one batch to the other.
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

// Returns how long the upload of the leader's list can wait, or forever_ns if none is needed.
std::uint64_t wait_for_list(const log_folder& folder, const storage::compacted_list* stored,
                            const storage::compacted_list& own, const compacted_key& own_key,
                            std::uint64_t interval_ns) {
  const auto start = own.start.number;
  if (stored == nullptr)
    return 0;
  const auto& key = folder.lists.begin()->first;
  if (!folder.has_files(key, *stored, start) ||
      (key.history != own_key.history && stored->border != own.border) ||
      !has_segments_between(folder, std::max(stored->border.number, start), own.border.number))
    return 0;
  const bool is_outdated = stored->border.number < own.border.number ||
                           (stored->border.number == own.border.number &&
                            records_of_list(own, start) < records_of_list(*stored, start));
  // The time of the list may be that of a clock that was ahead.
  const auto age_ms = own_key.number >= key.number ? own_key.number - key.number : forever_ns;
  return !is_outdated                      ? forever_ns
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

// Verifies each batch, because a restore trusts the file more than the segments behind it.
result<object_content> content_of_compacted(std::shared_ptr<storage::file> data, log_id log,
                                            const storage::segment_facts& facts,
                                            const stop_flag& stop) {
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

compacted_uploads::compacted_uploads(course_loop& loop, object_store& store, storage::disk& files,
                                     owner_watch& watch, std::uint64_t interval_ns)
    : loop_(loop), uploads_(loop, store, request_class::upload),
      control_(loop, store, request_class::control), disk_(files), watch_(watch),
      interval_ns_(interval_ns), changed_(loop), running_(loop) {
  running_.spawn(dispatch());
}

void compacted_uploads::offer(compacted_offer offered) {
  const auto log = offered.log;
  auto& known = logs_[log];
  known.offered = std::move(offered);
  // A log whose check has failed keeps its pause.
  if (known.pause_ns == 0 || known.due_ns == forever_ns)
    check_at(log, std::min(known.due_ns, loop_.clock().steady_ns()));
}

void compacted_uploads::withdraw(log_id log) {
  if (!logs_.contains(log))
    return;
  check_at(log, forever_ns);
  logs_.erase(log);
}

void compacted_uploads::check_at(log_id log, std::uint64_t due_ns) {
  due_.erase({std::exchange(logs_.at(log).due_ns, due_ns), log});
  if (due_ns != forever_ns)
    due_.emplace(due_ns, log);
  changed_.notify();
}

task<> compacted_uploads::dispatch() {
  for (std::uint64_t history = 0;;) {
    co_await watch_.permission();
    const auto now_ns = loop_.clock().steady_ns();
    // The bucket may have the lists of another cluster behind an adoption.
    if (std::exchange(history, watch_.history()) != watch_.history())
      for (const auto& [log, known] : logs_)
        check_at(log, now_ns);
    const auto next = std::ranges::find_if(
        due_, [this](const auto& each) { return !checking_.contains(each.second); });
    auto wait_ns = logs_.empty() ? forever_ns : compacted_pause_max_ns;
    if (next != due_.end() && checking_.size() < compacted_checks_max)
      wait_ns = std::min(wait_ns, next->first - std::min(next->first, now_ns));
    if (wait_ns > 0) {
      co_await changed_.wait(wait_ns);
      continue;
    }
    const auto log = next->second;
    check_at(log, forever_ns);
    checking_.insert(log);
    running_.spawn(run(log));
  }
}

task<> compacted_uploads::run(log_id log) {
  check_result wait_ns = forever_ns;
  if (logs_.contains(log))
    wait_ns = co_await check(logs_.at(log).offered);
  checking_.erase(log);
  changed_.notify();
  const auto known = logs_.find(log);
  if (known == logs_.end())
    co_return;
  const auto now_ns = loop_.clock().steady_ns();
  auto& pause_ns = known->second.pause_ns;
  const auto previous_ns = std::exchange(
      pause_ns, wait_ns ? 0 : std::clamp(2 * pause_ns, s_in_ns, compacted_pause_max_ns));
  // A single failure is usual, as when a pass has just replaced a file.
  if (!wait_ns && previous_ns == 2 * s_in_ns)
    runtime::log(runtime::log_level::warning, "compacted_upload_failed",
                 {{"log", log.value},
                  {"reason", wait_ns.error()},
                  {"effect", "a restore from the bucket may lack the newest records of this "
                             "partition; the upload is retried"}});
  if (!wait_ns)
    check_at(log, now_ns + pause_ns);
  else if (*wait_ns != forever_ns)
    check_at(log, std::min(known->second.due_ns, now_ns + *wait_ns));
}

task<compacted_uploads::check_result> compacted_uploads::check(compacted_offer offered) {
  const auto read_own = [&](const stop_flag& /*stop*/) {
    return storage::read_compacted_list(disk_, offered.directory, offered.log);
  };
  const auto own = co_await loop_.offload(work_class::upload, read_own);
  if (!own)
    co_return tl::unexpected{"the list cannot be read: " + describe_error(own.error())};
  if (!*own || (*own)->border.number <= (*own)->start.number)
    co_return forever_ns;
  const auto folder = co_await list_log_folder(control_, offered.log);
  if (!folder)
    co_return tl::unexpected{folder.error().sentence};
  const auto now_ms = loop_.clock().wall_ns() / ms_in_ns;
  compacted_key key{offered.log, watch_.history(), offered.in_term, true, now_ms};
  auto newest = compacted_key{};
  store_result<std::optional<storage::compacted_list>> stored;
  if (!folder->lists.empty()) {
    newest = folder->lists.begin()->first;
    if (std::pair{newest.history, newest.in_term} > std::pair{key.history, key.in_term})
      co_return forever_ns; // Another node leads the log.
    stored = co_await read_stored_list(control_, newest);
  }
  if (!stored)
    co_return tl::unexpected{stored.error().sentence};
  const auto wait_ns =
      wait_for_list(*folder, *stored ? &**stored : nullptr, **own, key, interval_ns_);
  if (wait_ns == 0) {
    const bool is_own = newest.history == key.history && newest.in_term == key.in_term;
    key.number = std::max({now_ms, last_list_ms_ + 1, is_own ? newest.number + 1 : 0});
    last_list_ms_ = std::max(last_list_ms_ + 1, now_ms);
    co_return co_await store_list(key, offered.directory, **own, *folder);
  }
  const superseded_sweep sweep{key, &**own, offered.is_compacted, now_ms};
  const bool is_swept = co_await sweep_superseded(control_, watch_, *folder, sweep);
  if (!is_swept)
    co_return tl::unexpected{std::string{"the objects of earlier lists cannot be deleted"}};
  const auto aged_ms = std::min(newest.number, now_ms) + previous_list_ms;
  co_return aged_ms > now_ms ? std::min(wait_ns, (aged_ms - now_ms) * ms_in_ns) : wait_ns;
}

// The next check follows in a second, and sweeps by the new list.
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
    const auto read = [&](const stop_flag& stop) {
      return pin_compacted_files(disk_, directory, std::span{missing}.subspan(at), open)
          .and_then([&] {
            return content_of_compacted(open.front(), key.log, missing[at].stored, stop);
          });
    };
    auto content = co_await loop_.offload(work_class::upload, read);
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
  if (!watch_.may_write() || watch_.history() != key.history || known == logs_.end() ||
      known->second.offered.in_term != key.in_term)
    co_return tl::unexpected{std::string{"the node no longer leads the log, or may not write"}};
  const auto text = text_of(key);
  const auto answer = co_await uploads_.put(text, std::move(content));
  if (!answer)
    co_return tl::unexpected{answer.error().sentence};
  co_return s_in_ns;
}

} // namespace lance::cluster
