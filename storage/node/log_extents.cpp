#include "storage/node/log_extents.hpp"

#include <algorithm>
#include <vector>

#include "runtime/log.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage {

namespace {

constexpr std::size_t extent_rows_max = 262'144; // as votes.log

struct extent_row {
  log_id log;
  log_extent told;
  static constexpr void layout(auto& self, auto& io) {
    io(self.log);
    io.gap(4, {.open = true});
    io.all(self.told.start, self.told.end);
  }
};

struct extents_file {
  std::uint64_t incarnation = 0;
  bool exact = false;
  std::vector<extent_row> rows;
  static void layout(auto& self, auto& io) {
    io.mark({"LNCEXT\0\1", 8});
    io(self.incarnation);
    io.count(self.rows);
    io(self.exact, {.width = 4});
    io.elements(self.rows);
  }
};
constexpr std::size_t extents_bytes_max =
    24 + extent_rows_max * wire::fixed_bytes<extent_row> + wire::checksum_bytes;

} // namespace

log_extents::log_extents(disk& door, const std::string& data_dir, std::uint64_t incarnation)
    : door_(door), path_(layout::join(data_dir, layout::extents_name)), incarnation_(incarnation) {
  read(incarnation - 1);
  urgent_ = !write(false); // of this start now: without, the next one would not believe it
}

void log_extents::read(std::uint64_t before) {
  if (!door_.exists(path_))
    return;
  const auto text = read_small_file(door_, path_, extents_bytes_max);
  const auto file = wire::from_file<extents_file>(text ? as_bytes(*text) : byte_view{});
  if (!file) {
    runtime::log(runtime::log_level::warning, "extents_not_readable", {{"file", path_}});
    return;
  }
  if (file->incarnation != before)
    return; // another build has run here since
  for (const auto& [log, told] : file->rows)
    rows_[log.value] = {told, told, file->exact};
}

std::optional<known_extent> log_extents::find(log_id log) const {
  const std::lock_guard lock{mutex_};
  const auto found = rows_.find(log.value);
  return found == rows_.end()
             ? std::nullopt
             : std::optional{known_extent{found->second.settled, found->second.exact}};
}

void log_extents::set(log_id log, log_extent now, batch_number durable) {
  const std::lock_guard lock{mutex_};
  const auto [found, is_new] = rows_.try_emplace(log.value, row{now, now, false});
  auto& one = found->second;
  if (one.now.end.number > now.end.number && one.now.end.number <= durable)
    now.end = one.now.end;
  if (!is_new && one.now == now)
    return;
  one.now = now;
  one.exact = false;
  changed_ = true;
  urgent_ = urgent_ || is_new;
}

void log_extents::forget(log_id log) {
  const std::lock_guard lock{mutex_};
  const bool known = rows_.erase(log.value) > 0;
  changed_ = changed_ || known;
  urgent_ = urgent_ || known;
  forgot_ = forgot_ || known;
}

void log_extents::forget_if(const std::function<bool(log_id)>& is_gone) {
  const std::lock_guard lock{mutex_};
  if (std::erase_if(rows_, [&](const auto& each) { return is_gone(log_id{each.first}); }) > 0)
    changed_ = urgent_ = forgot_ = true;
}

result<> log_extents::save_forgotten() {
  const std::lock_guard saving{saving_};
  {
    const std::lock_guard lock{mutex_};
    if (!forgot_)
      return {};
  }
  return write_saved(false);
}

void log_extents::forget_if_longer(log_id log, batch_number end) {
  {
    const std::lock_guard lock{mutex_};
    const auto found = rows_.find(log.value);
    if (found == rows_.end())
      return;
    const auto& one = found->second;
    const auto in_file = one.saved.value_or(one.settled);
    if (std::max({one.now.end.number, one.settled.end.number, in_file.end.number}) <= end)
      return;
  }
  forget(log);
  (void)save_forgotten(); // On a full disk the truncation has to make room first.
}

// What is known now has been flushed by the next time.
void log_extents::settle() {
  changed_ = false;
  for (auto& [log, one] : rows_) {
    changed_ = changed_ || one.settled != one.now;
    one.settled = one.now;
  }
}

result<> log_extents::forget_all() {
  {
    const std::lock_guard lock{mutex_};
    rows_.clear();
  }
  return write(false);
}

result<> log_extents::save(std::uint64_t now_ns) {
  const std::lock_guard saving{saving_};
  bool due = false;
  {
    const std::lock_guard lock{mutex_};
    const auto since_ns = now_ns - settled_ns_;
    due = changed_ && since_ns >= saved_every_ns;
    if (!due && !(urgent_ && since_ns >= flushed_after_ns))
      return {};
  }
  const auto written = write(false);
  const std::lock_guard lock{mutex_};
  urgent_ = urgent_ || !written;
  if (due && written) {
    settled_ns_ = now_ns;
    settle();
  }
  return written;
}

result<> log_extents::save_last() {
  const std::lock_guard saving{saving_};
  {
    const std::lock_guard lock{mutex_};
    settle();
    changed_ = false;
  }
  return write(true);
}

result<> log_extents::write(bool exact) {
  {
    const std::lock_guard lock{mutex_};
    urgent_ = false;
    for (auto& [log, one] : rows_)
      one.saved = one.settled;
  }
  return write_saved(exact);
}

result<> log_extents::write_saved(bool exact) {
  extents_file file{incarnation_, exact, {}};
  {
    const std::lock_guard lock{mutex_};
    forgot_ = false;
    file.rows.reserve(rows_.size());
    for (const auto& [log, one] : rows_)
      if (one.saved && file.rows.size() < extent_rows_max)
        file.rows.push_back({log_id{log}, *one.saved});
  }
  const auto written = write_file_atomically(door_, path_, wire::to_file(file));
  const std::lock_guard lock{mutex_};
  forgot_ = forgot_ || !written;
  return written;
}

} // namespace lance::storage
