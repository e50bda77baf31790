#include "storage/wal/write_ahead_log.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "runtime/released_formats.hpp"
#include "storage/disk/zeros.hpp"
#include "storage/format/layout.hpp"
#include "wire/checksum.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

namespace {

// The caller is about to take the first member of the row.
void prefetch_members(const ring<wal_member*>& row) noexcept {
  runtime::prefetch_ahead(0, row.size(), [&](std::size_t at) {
    return row[at] != nullptr ? &row[at]->memory : nullptr;
  });
}

} // namespace

write_ahead_log::write_ahead_log(const log_environment& environment, const wal_options& chosen,
                                 runtime::buffer_pool& pool)
    : environment_(environment), prefix_(layout::join(chosen.data_directory, "")), buffers_(pool),
      write_bytes_max_(std::min(align_down(buffers_.ring_bytes() / 8, block_bytes), 4 * MiB)),
      reserve_bytes_(std::clamp(align_down(buffers_.ring_bytes() / 16, block_bytes),
                                2 * block_bytes, 1 * MiB)),
      file_(environment, layout::wal_path(chosen.data_directory, chosen.shard),
            {chosen.salt, buffers_.ring_bytes()}, chosen.direct,
            [this](const result<>& outcome) { write_ended(outcome); }),
      trimmer_(environment.chosen, buffers_.ring_bytes() - write_bytes_max_ - reserve_bytes_) {
  LANCE_CHECK(pool.count() > wal_buffers::spare_buffers && ring_bytes() >= ring_bytes_min,
              pool.count());
}

// -- the owner's calls ---------------------------------------------------------------------------

void write_ahead_log::pump(std::uint64_t now_ns) {
  stepping_.run([this, now_ns] { step(now_ns); });
}

void write_ahead_log::tick(std::uint64_t now_ns) {
  if (std::exchange(used_, false))
    used_ns_ = now_ns;
  if (!file_.writing() && now_ns >= used_ns_ + unused_cache_ns)
    buffers_.release_before(start());
  pump(now_ns);
}

void write_ahead_log::close() {
  closing_ = has_work_ = true;
}

wal_progress write_ahead_log::take_progress() noexcept {
  return std::exchange(progress_, {});
}

void write_ahead_log::step(std::uint64_t now_ns) {
  has_work_ = false;
  // A deleted file takes writes as before, but no start would find them. The check runs between two
  // writes, because under load every tick meets a write.
  if (state_ == state::ready && !file_.busy()) {
    if (used_ns_ > looked_for_ns_ && now_ns >= looked_for_ns_ + environment_.chosen.lazy_flush_ns) {
      looked_for_ns_ = now_ns;
      file_.check_path();
    }
    if (file_.is_lost())
      give_up({errc::io_failed, ENOENT});
  }
  trimmer_.grant_turns();
  trimmer_.urge_due(buffers_.end(), now_ns, state_ == state::failed);
  if (file_.busy() || state_ == state::closed)
    return;
  if (closing_) {
    // Batches of a log that did not close are left to the next start.
    if (trimmer_.holds() == 0 && (state_ == state::ready || state_ == state::failed))
      return remove_file();
    state_ = state::closed;
  } else if (state_ == state::wanted) {
    create_file();
  } else if (state_ == state::ready) {
    write_next(now_ns);
  } else if (state_ == state::failed && trimmer_.holds() == 0 && now_ns >= retry_ns_) {
    remove_file();
  }
}

// -- the file ------------------------------------------------------------------------------------

void write_ahead_log::create_file() {
  file_.create([this](const result<>& outcome) {
    has_work_ = true;
    if (outcome) {
      state_ = state::ready;
      flushed_ns_ = now();
      return;
    }
    state_ = state::absent;
    retry_ns_ = now() + environment_.chosen.wal_retry_ns;
    ++progress_.failures;
    runtime::log(runtime::log_level::warning, "wal_not_created",
                 {{"path", file_.path()},
                  {"error", describe_error(outcome.error())},
                  {"meaning", "each partition flushes alone until the next attempt"}});
  });
}

// Without the file no record can be replayed, so its removal counts as a record `closed` of all
// logs.
void write_ahead_log::remove_file() {
  file_.remove([this](const result<>& outcome) {
    has_work_ = true;
    retry_ns_ = now() + environment_.chosen.wal_retry_ns;
    if (closing_)
      state_ = state::closed;
    if (!outcome)
      return runtime::log(runtime::log_level::error, "wal_not_removed",
                          {{"path", file_.path()}, {"error", describe_error(outcome.error())}});
    if (!closing_)
      state_ = state::absent;
    durable_start_ = flushed_ = write_.start = buffers_.end();
    report_voided(closings_.size());
  });
}

// Nothing is known of what the device has after a failure, so the file is never flushed again.
void write_ahead_log::give_up(const error& why) {
  runtime::log(runtime::log_level::error, "wal_failed",
               {{"path", file_.path()},
                {"error", describe_error(why)},
                {"meaning", "no record is lost; each partition flushes alone until the node has "
                            "made a new write-ahead log"},
                {"remedy", "check the disk"}});
  state_ = state::failed;
  retry_ns_ = 0;
  bypassed_ = false; // The next file begins empty, so its start would never move.
  has_work_ = true;
  ++progress_.failures;
  dismiss_waiting();
}

// -- members -------------------------------------------------------------------------------------

bool write_ahead_log::accepts(log_id log, std::uint64_t now_ns, bool may_allocate) {
  if (log != offers_.log)
    offers_.other_ns = offers_.newest_ns;
  offers_.log = log;
  offers_.newest_ns = now_ns;
  const auto window_ns = environment_.chosen.wal_company_ns;
  const bool saves_flushes =
      window_ns == 0 || (offers_.other_ns && now_ns <= *offers_.other_ns + window_ns);
  if (!saves_flushes || closing_)
    return false;
  if (state_ == state::absent && may_allocate && now_ns >= retry_ns_ &&
      runtime::level_of(environment_.formats) >= runtime::wal_level) {
    state_ = state::wanted;
    has_work_ = true;
  }
  return state_ == state::ready && !bypassed_;
}

void write_ahead_log::enlist(wal_member& member) {
  waiting_.push(&member);
  has_work_ = true;
}

std::string_view write_ahead_log::relative(std::string_view directory) const noexcept {
  LANCE_CHECK(directory.starts_with(prefix_));
  return directory.substr(prefix_.size());
}

void write_ahead_log::void_records(wal_member& member, log_id log) {
  closings_.push({&member, log});
  has_work_ = true;
}

void write_ahead_log::forget(const wal_member& member) noexcept {
  strike(waiting_, member);
  strike(write_.members, member);
  trimmer_.forget(member);
  for (std::size_t i = 0; i < closings_.size(); ++i)
    if (closings_[i].member == &member)
      closings_[i].member = nullptr;
}

void write_ahead_log::dismiss_waiting() {
  full_since_ns_.reset();
  while (!waiting_.empty())
    if (auto* member = waiting_.pop(); member != nullptr)
      member->dismissed();
}

void write_ahead_log::report_voided(std::size_t logs) {
  for (; logs > 0; --logs)
    if (auto* member = closings_.pop().member; member != nullptr)
      member->voided();
}

// -- writes --------------------------------------------------------------------------------------

void write_ahead_log::write_next(std::uint64_t now_ns) {
  if (planted(plant::wal_reused_early))
    durable_start_ = start();
  const bool start_moved = start() > durable_start_;
  bypassed_ = bypassed_ && !start_moved;
  write_.position = buffers_.end();
  write_.flushed = false;
  append_closings();
  append_batches(now_ns);
  if (write_.is_open) {
    records_end_ = align_up(buffers_.end(), block_bytes);
    return start_write(now_ns);
  }
  // A write without records makes the start durable: for room, or so that a later replay finds
  // nothing old. The ring always has a block for it, and gets at least one back.
  const bool is_full = !waiting_.empty() || !closings_.empty();
  const bool flush_is_due = now_ns >= flushed_ns_ + environment_.chosen.lazy_flush_ns;
  write_.flushed = true;
  if (start_moved && (is_full || (flush_is_due && durable_start_ < records_end_))) {
    open_write();
    start_write(now_ns);
  } else if (flush_is_due && flushed_ < buffers_.end()) {
    file_.write(buffers_, write_.position, write_.position, true);
  } else if (is_full) {
    wait_for_room(now_ns);
  }
}

// Returns true, and opens the write, if it can take these bytes and leave the reserve free.
bool write_ahead_log::make_room(std::uint64_t record_bytes, std::uint64_t reserve_bytes) {
  const auto end = buffers_.end() + (write_.is_open ? 0 : wal_write_header_bytes) + record_bytes;
  if (end > write_.position + write_bytes_max_ ||
      end + reserve_bytes > durable_start_ + ring_bytes())
    return false;
  if (!write_.is_open)
    open_write();
  return true;
}

void write_ahead_log::open_write() {
  write_.is_open = true;
  write_.start = start();
  append(zeros().first(wal_write_header_bytes));
}

std::uint64_t write_ahead_log::append(byte_view bytes) {
  const auto position = buffers_.end();
  buffers_.append(bytes);
  return position;
}

void write_ahead_log::append_closings() {
  while (write_.closings < closings_.size() && make_room(wal_record_header_bytes, block_bytes)) {
    append(encode(wal_record_header{wal_record_kind::closed, closings_[write_.closings++].log}));
    write_.flushed = true;
  }
}

void write_ahead_log::append_batches(std::uint64_t now_ns) {
  while (!waiting_.empty()) {
    prefetch_members(waiting_);
    auto* member = waiting_.front();
    const auto bytes = member != nullptr ? member->record_bytes() : 0;
    if (bytes > 0) {
      if (!make_room(bytes, reserve_bytes_))
        return;
      write_.flushed = member->append_records(now_ns) || write_.flushed;
      write_.members.push(member);
    }
    waiting_.drop(1);
    full_since_ns_.reset();
  }
}

void write_ahead_log::start_write(std::uint64_t now_ns) {
  // Under constant load no write waits for a pause to be flushed.
  if (flushed_ < write_.position && now_ns >= flushed_ns_ + environment_.chosen.lazy_flush_ns)
    write_.flushed = true;
  const auto records = write_.position + wal_write_header_bytes;
  wal_write_header header{write_.position, write_.start, flushed_,
                          static_cast<std::uint32_t>(buffers_.end() - records), 0};
  for (auto at = records; at < buffers_.end();) {
    const auto some = buffers_.bytes(at, buffers_.end());
    header.record_crc =
        wire::checksum_update(wire::checksum_kind::castagnoli, header.record_crc, some);
    at += some.size();
  }
  encode(header, file_.head().salt, buffers_.bytes(write_.position, records).data());
  append(zeros().first(header.end() - buffers_.end()));
  write_.is_open = false;
  used_ = true;
  file_.write(buffers_, write_.position, header.end(), write_.flushed);
}

// A log that cannot write its deferred batches keeps the ring full. The other logs go on without
// the WAL until the start moves.
void write_ahead_log::wait_for_room(std::uint64_t now_ns) {
  if (waiting_.empty())
    return;
  if (!full_since_ns_)
    full_since_ns_ = now_ns;
  if (now_ns < *full_since_ns_ + environment_.chosen.lazy_flush_ns)
    return;
  runtime::log(runtime::log_level::warning, "wal_full",
               {{"path", file_.path()},
                {"meaning", "a partition cannot write its segment; each partition flushes alone "
                            "until it can"}});
  bypassed_ = true;
  dismiss_waiting();
}

void write_ahead_log::write_ended(const result<>& outcome) {
  const auto now_ns = now();
  const auto closings = std::exchange(write_.closings, 0);
  if (outcome) {
    if (write_.flushed) {
      flushed_ = buffers_.end();
      durable_start_ = std::max(durable_start_, write_.start);
      flushed_ns_ = now_ns;
      ++progress_.flushes;
    }
    progress_.writes += buffers_.end() > write_.position ? 1U : 0U;
    progress_.groups += write_.members.size();
    progress_.bytes += buffers_.end() - write_.position;
    progress_.last = file_.last_times();
  } else {
    give_up(outcome.error());
  }
  while (!write_.members.empty()) {
    prefetch_members(write_.members);
    if (auto* member = write_.members.pop(); member != nullptr)
      member->logged(outcome.has_value());
  }
  if (outcome)
    report_voided(closings);
  // The newest batches stay in memory for consumers, though their segments have them.
  const auto kept = std::min(environment_.chosen.wal_cache_bytes, buffers_.end());
  buffers_.release_before(std::min(start(), buffers_.end() - kept));
  has_work_ = true;
}

} // namespace lance::storage
