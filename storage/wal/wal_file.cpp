#include "storage/wal/wal_file.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "runtime/plant.hpp"
#include "storage/disk/paths.hpp"
#include "storage/disk/zeros.hpp"

namespace lance::storage {

wal_file::wal_file(const log_environment& environment, std::string path, const wal_head& head,
                   bool direct, completion write_ended)
    : environment_(environment), path_(std::move(path)), head_(head), direct_(direct),
      write_ended_(std::move(write_ended)) {}

// The file gets its name last, so a file of that name without an intact head is corrupted.
result<std::unique_ptr<file>> wal_file::make() const {
  auto& door = *environment_.door;
  const auto directory = layout::parent(path_);
  const auto data_directory = layout::parent(directory);
  if (!door.exists(data_directory))
    return fail(errc::io_failed, ENOENT);
  auto done = door.make_directories(directory);
  if (done) // Another shard may have made the directory a moment ago.
    done = door.sync_directory(data_directory);
  if (!done)
    return tl::unexpected(done.error());
  const auto temporary = path_ + ".tmp";
  auto made = door.open(temporary, {.create = true, .direct = direct_});
  if (!made)
    return made;
  alignas(block_bytes) std::array<std::byte, block_bytes> block{};
  std::ranges::copy(encode(head_), block.begin());
  done = (*made)->truncate(0);
  if (done)
    done = (*made)->allocate(block_bytes + head_.ring_bytes);
  if (done)
    done = (*made)->write_now(0, block);
  if (done)
    done = (*made)->sync();
  if (done)
    done = door.rename(temporary, path_);
  if (done)
    done = door.sync_directory(directory);
  if (done)
    return made;
  made->reset();
  (void)door.remove(temporary);
  (void)door.remove(path_);
  return tl::unexpected(done.error());
}

void wal_file::create(completion then) {
  job_.start(
      environment_.helper, [this] { outcome_ = make(); },
      [this, then = std::move(then)] {
        auto made = std::exchange(outcome_, {});
        if (made) {
          file_ = std::move(*made);
          checked_ = std::make_shared<checked_file>(file_, path_);
        }
        then(made ? result<>{} : tl::unexpected(made.error()));
      });
}

void wal_file::remove(completion then) {
  file_.reset();
  checked_.reset();
  first_position_.reset();
  job_.start(
      environment_.helper,
      [this] {
        auto done = environment_.door->remove(path_);
        if (done || done.error().system == ENOENT)
          done = environment_.door->sync_directory(layout::parent(path_));
        if (!done && done.error().system != ENOENT)
          outcome_ = tl::unexpected(done.error());
      },
      [this, then = std::move(then)] {
        const auto removed = std::exchange(outcome_, {});
        then(removed ? result<>{} : tl::unexpected(removed.error()));
      });
}

// The ring is a whole number of buffers, so no part passes its end.
void wal_file::write(const wal_buffers& buffers, std::uint64_t from, std::uint64_t to,
                     bool flushed) {
  parts.clear();
  for (auto at = from; at < to; at += parts.back().data.size())
    parts.push_back({head_.file_position(at), buffers.bytes(at, to), nullptr});
  add_zeros(from, to);
  flush = flushed && (parts.empty() || !runtime::planted(runtime::plant::wal_without_flush));
  writing_ = true;
  began_ns_ = flush_began_ns_ = environment_.clock->steady_ns();
  times_ = {};
  if (environment_.pulse != nullptr)
    environment_.pulse->begin(pulse_, began_ns_);
  if (environment_.checks != nullptr)
    check_round_ = environment_.checks->awaited_round();
  file_->write(*this);
}

// A flush into written blocks is faster than one into blocks that are only allocated. So in the
// file's first lap a short write that passes the written blocks has zeros behind it, for the next
// ones. Long writes would only double their bytes.
void wal_file::add_zeros(std::uint64_t from, std::uint64_t to) {
  if (from == to)
    return;
  if (!first_position_)
    first_position_ = written_end_ = from;
  const auto lap_end = *first_position_ + head_.ring_bytes;
  if (to <= written_end_ || to >= lap_end || to - from > zeros().size() / 8)
    return;
  const auto bytes = std::min<std::uint64_t>(
      {zeros().size(), align_down(environment_.chosen.preallocate_bytes, block_bytes), lap_end - to,
       head_.ring_bytes - to % head_.ring_bytes});
  if (bytes > 0)
    parts.push_back({head_.file_position(to), zeros().first(bytes), nullptr});
  written_end_ = to + bytes;
}

void wal_file::parts_written() {
  flush_began_ns_ = environment_.clock->steady_ns();
  times_.write_ns = flush_began_ns_ - began_ns_;
}

void wal_file::parts_flushed() {
  parts_written();
  flush_began_ns_ = began_ns_;
}

void wal_file::written(result<> outcome) {
  if (environment_.checks != nullptr && !environment_.checks->has_ended(check_round_))
    return environment_.checks->after_round([this, outcome] { written(outcome); });
  if (!outcome && !parts.empty() && runtime::planted(runtime::plant::wal_flush_retried)) {
    parts.clear();
    return file_->write(*this);
  }
  writing_ = false;
  if (environment_.pulse != nullptr)
    environment_.pulse->end(pulse_);
  const auto now_ns = environment_.clock->steady_ns();
  times_.flush_ns = now_ns - flush_began_ns_;
  times_.took_ns = now_ns - began_ns_;
  write_ended_(outcome);
}

} // namespace lance::storage
