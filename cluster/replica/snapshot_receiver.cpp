#include "cluster/replica/snapshot_receiver.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "runtime/log.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::cluster {

namespace {

// The longest timeout of a request is shorter than the time for which the leader holds its switches
// back. The longest pause is longer, so a follower that always fails does not stop compaction.
constexpr unsigned request_doublings_max = 4;
constexpr unsigned pause_doublings_max = 8;
// The files of a cancelled copy wait for so many election timeouts.
constexpr std::uint64_t unused_copy_timeouts = 30;

} // namespace

snapshot_receiver::snapshot_receiver(const storage::log_environment& environment,
                                     std::string directory, std::uint64_t election_ns,
                                     std::function<void()> wake)
    : environment_(environment), directory_(std::move(directory)), election_ns_(election_ns),
      wake_(std::move(wake)) {}

void snapshot_receiver::begin(held_rebase wanted, const storage::compacted_list* own) {
  held_ = std::move(wanted);
  const auto name_of = [](const auto& facts) { return storage::compacted_path({}, facts); };
  std::set<std::string> lacked;
  for (const auto& each : held_.list.files)
    lacked.insert(name_of(each));
  if (own != nullptr)
    for (const auto& each : own->files)
      lacked.erase(name_of(each));
  file_list unwanted;
  if (file_)
    unwanted.push_back(missing_.back());
  file_.reset();
  for (const auto& each : std::exchange(finished_, {}))
    (lacked.erase(name_of(each)) > 0 ? finished_ : unwanted).push_back(each);

  missing_.clear();
  if (held_.start.remote)
    rows_.emplace(*environment_.door, directory_, held_.start);
  else
    rows_.reset();
  std::uint64_t bytes = 0;
  for (const auto& each : held_.list.files)
    if (lacked.contains(name_of(each))) {
      missing_.push_back(each);
      bytes += each.stored.file_bytes + each.stored.batches * storage::index_entry_bytes;
    }
  runtime::log(runtime::log_level::info, "snapshot_copy_started",
               {{"log", held_.what.log.value},
                {"leader", held_.what.from.value},
                {"files", missing_.size()},
                {"bytes", bytes}});
  active_ = true;
  due_ns_ = paused_until_ns_ = 0;
  requests_ = 0;
  start([this, unwanted = std::move(unwanted), bytes] { return prepare(unwanted, bytes); });
}

void snapshot_receiver::receive(const piece_reply& piece, std::vector<std::byte> bytes,
                                std::uint64_t now_ns) {
  const auto asked = active_ && !pending_ ? next_request() : std::nullopt;
  if (!asked || piece.file != asked->file || piece.position != asked->position ||
      piece.rows != asked->rows)
    return;
  if (bytes.empty()) // The leader's front part has changed, and its next rebase describes that.
    return cancel(now_ns);
  if (std::exchange(requests_, 0) == 1 && timeouts_ > 0)
    --timeouts_;
  due_ns_ = 0;
  if (rows_)
    return start([this, bytes = std::move(bytes)] { return rows_->append(bytes); });
  if (!file_)
    file_.emplace(*environment_.door, directory_, held_.what.log, missing_.back());
  start([this, bytes = std::move(bytes)] { return file_->append(bytes); });
}

std::optional<piece_request> snapshot_receiver::step(std::uint64_t now_ns) {
  if (busy())
    return std::nullopt;
  if (std::exchange(pending_, false)) {
    if (!outcome_ && active_)
      return give_up(outcome_.error(), now_ns);
    if (outcome_ && file_ && file_->complete()) {
      file_.reset();
      finished_.push_back(missing_.back());
      missing_.pop_back();
    }
  }
  if (!active_)
    clean_up(now_ns);
  if (!active_ || !next_request() || now_ns < due_ns_)
    return std::nullopt;
  if (++requests_ > 1)
    timeouts_ = std::min(timeouts_ + 1, request_doublings_max);
  due_ns_ = now_ns + (election_ns_ << timeouts_);
  return next_request();
}

std::optional<piece_request> snapshot_receiver::next_request() const noexcept {
  if (rows_ && !rows_->complete())
    return piece_request{held_.start.next_number.value, rows_->position(), false, true};
  if (missing_.empty())
    return std::nullopt;
  return piece_request{missing_.back().id, file_ ? file_->position() : 0};
}

void snapshot_receiver::cancel(std::uint64_t now_ns) noexcept {
  active_ = false;
  held_.producers = std::vector<std::byte>{};
  due_ns_ = now_ns + unused_copy_timeouts * election_ns_;
}

bool snapshot_receiver::ignores(term in_term, std::uint64_t now_ns) const noexcept {
  return in_term == held_.what.in_term && (active_ || now_ns < paused_until_ns_);
}

std::uint64_t snapshot_receiver::due_ns() const noexcept {
  const bool waits =
      !pending_ && (active_ ? next_request().has_value() : file_ || rows_ || !finished_.empty());
  return waits ? due_ns_ : std::numeric_limits<std::uint64_t>::max();
}

void snapshot_receiver::start(std::function<result<>()> work) {
  pending_ = true;
  job_.start(
      environment_.upkeep_or_helper(), [this, work = std::move(work)] { outcome_ = work(); },
      wake_);
}

// A copy that cannot fit would only fill the disk for all other logs.
result<> snapshot_receiver::prepare(const file_list& unwanted, std::uint64_t bytes) {
  auto& files = *environment_.door;
  auto done = remove(unwanted);
  if (done)
    done = storage::make_log_directory(files, directory_);
  if (rows_)
    return done;
  if (done)
    done = files.make_directories(storage::compacted_directory(directory_));
  if (done) // An earlier process may have made the directory without syncing its name.
    done = files.sync_directory(directory_);
  if (!done)
    return done;
  const auto space = files.space(directory_);
  if (!space)
    return tl::unexpected(space.error());
  const auto margin = std::min(bytes, environment_.chosen.segment_bytes);
  return space->free_bytes < bytes + margin ? fail(errc::io_failed, ENOSPC) : result<>{};
}

// The next opening of the log removes the files that an error leaves.
result<> snapshot_receiver::remove(const file_list& files) {
  result<> all;
  for (const auto& each : files)
    if (const auto gone = storage::remove_compacted_file(*environment_.door, directory_, each);
        !gone)
      all = gone;
  return all;
}

std::optional<piece_request> snapshot_receiver::give_up(const error& why, std::uint64_t now_ns) {
  const auto pause_ns = election_ns_ << std::min(failures_++, pause_doublings_max);
  runtime::log(runtime::log_level::error, "snapshot_copy_failed",
               {{"log", held_.what.log.value},
                {"directory", directory_},
                {"leader", held_.what.from.value},
                {"error", describe_error(why)},
                {"retry_ms", pause_ns / ms_in_ns}});
  paused_until_ns_ = now_ns + pause_ns;
  cancel(paused_until_ns_);
  if (storage::no_space(why))
    due_ns_ = now_ns;
  if (why.code != errc::corrupt || rows_)
    return std::nullopt;
  return piece_request{missing_.back().id, 0, true};
}

void snapshot_receiver::clean_up(std::uint64_t now_ns) {
  if (now_ns < due_ns())
    return;
  if (file_)
    finished_.push_back(missing_.back());
  file_.reset();
  missing_.clear();
  const bool has_rows = rows_.has_value();
  rows_.reset();
  start([this, unused = std::exchange(finished_, {}), has_rows] {
    if (has_rows)
      (void)environment_.door->remove(
          storage::remote::manifest_path(directory_, storage::remote::copied_manifest_name));
    return remove(unused);
  });
}

} // namespace lance::cluster
