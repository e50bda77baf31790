#include "cluster/replica/snapshot_sender.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "runtime/log.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/log/remote_part.hpp"

namespace lance::cluster {

namespace {

// Switches wait for so many election timeouts after a follower's last request.
constexpr std::uint64_t copy_hold_timeouts = 60;

const storage::compacted_facts* listed_file(const storage::log& log, std::uint64_t id) {
  if (log.compacted() == nullptr)
    return nullptr;
  const auto& files = log.compacted()->files;
  const auto found = std::ranges::find(files, id, &storage::compacted_facts::id);
  return found == files.end() ? nullptr : &*found;
}

} // namespace

void snapshot_sender::receive(node_id from, const piece_request& request, std::uint64_t now_ns) {
  std::erase_if(copies_, [from](const copy& each) { return each.node == from; });
  if (request.corrupted)
    return doubt(request.file);
  copies_.push_back({from, request, now_ns + copy_hold_timeouts * chosen_.election_ns});
}

void snapshot_sender::resume(node_id to) noexcept {
  for (auto& each : copies_)
    if (each.node == to && each.now == stage::deferred)
      each.now = stage::requested;
}

std::optional<snapshot_sender::piece> snapshot_sender::step(const permit_source& permits) {
  if (busy())
    return std::nullopt;
  if (auto done = std::exchange(read_, std::nullopt)) {
    permit_.reset();
    if (outcome_)
      return done;
    runtime::log(runtime::log_level::error, "snapshot_read_failed",
                 {{"log", log_.id().value},
                  {"directory", log_.directory()},
                  {"error", describe_error(outcome_.error())}});
    if (!done->reply.rows) // The follower repeats its request after a timeout.
      doubt(done->reply.file);
    else if (outcome_.error().code == errc::corrupt && log_.remote() != nullptr)
      log_.remote()->note_corrupted_list();
  }
  for (auto& each : copies_) {
    if (each.now != stage::requested)
      continue;
    auto permit = permits(each.node);
    each.now = permit ? stage::sent : stage::deferred;
    if (!permit)
      continue;
    piece next{each.node, {each.request.file, each.request.position, each.request.rows}, {}};
    auto work = work_for(next);
    if (!work)
      return next;
    read_ = std::move(next);
    permit_ = std::move(*permit);
    job_.start(environment_.upkeep_or_helper(), std::move(work), wake_);
    break;
  }
  return std::nullopt;
}

// Returns the job that reads the piece into `read_`, or none if the log no longer has the piece.
std::function<void()> snapshot_sender::work_for(piece& next) {
  if (next.reply.rows && log_.remote() != nullptr)
    return [this, directory = log_.directory(), log = log_.id()] {
      outcome_ = read_rows(directory, log);
    };
  const auto* facts = next.reply.rows ? nullptr : listed_file(log_, next.reply.file);
  if (facts == nullptr || next.reply.position >= facts->stored.file_bytes)
    return {};
  next.bytes.resize(std::min(chosen_.append_bytes, facts->stored.file_bytes - next.reply.position));
  return
      [this, path = storage::compacted_path(log_.directory(), *facts)] { outcome_ = read(path); };
}

void snapshot_sender::release(const std::vector<follower_view>& followers, batch_number end,
                              std::uint64_t now_ns) {
  for (auto& each : copies_) {
    const auto view = std::ranges::find(followers, each.node, &follower_view::node);
    const bool installed = view != followers.end() && view->how != feed::rebasing &&
                           view->durable_end >= log_.start_number() && each.now >= stage::sent;
    if (installed)
      each.now = stage::installed;
    if (view == followers.end() || (installed && view->durable_end >= end))
      each.expires_ns = 0;
  }
  std::erase_if(copies_, [now_ns](const copy& each) { return now_ns >= each.expires_ns; });
}

bool snapshot_sender::in_flight(node_id to) const noexcept {
  return std::ranges::any_of(
      copies_, [to](const copy& each) { return each.node == to && each.now == stage::sent; });
}

std::uint64_t snapshot_sender::due_ns() const noexcept {
  return copies_.empty() ? std::numeric_limits<std::uint64_t>::max() : copies_.front().expires_ns;
}

result<> snapshot_sender::read(const std::string& path) {
  const auto file = environment_.door->open(path, {.read_only = true});
  if (!file)
    return tl::unexpected(file.error());
  const auto got = (*file)->read_now(read_->reply.position, read_->bytes);
  if (!got)
    return tl::unexpected(got.error());
  return *got == read_->bytes.size() ? result<>{} : fail(errc::corrupt);
}

result<> snapshot_sender::read_rows(const std::string& directory, log_id log) {
  auto bytes = storage::remote::read_sent_entries(
      *environment_.door, directory, log, batch_number{read_->reply.position},
      batch_number{read_->reply.file}, chosen_.append_bytes);
  if (!bytes)
    return tl::unexpected(bytes.error());
  read_->bytes = std::move(*bytes);
  return {};
}

// The scrubber decides whether the file is corrupted, and a damaged leader then hands over.
void snapshot_sender::doubt(std::uint64_t file) {
  if (const auto* facts = listed_file(log_, file); facts != nullptr)
    log_.damage().doubt(facts->stored.id.first);
}

} // namespace lance::cluster
