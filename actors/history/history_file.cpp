#include "actors/history/history_file.hpp"

#include <algorithm>
#include <limits>

#include "runtime/log.hpp"
#include "storage/disk/paths.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors::history {

namespace {

constexpr std::size_t history_block_bytes_max = 1 * MiB;
constexpr auto end_of_time = std::numeric_limits<std::uint64_t>::max();

struct page_block {
  page content;
  static void layout(auto& self, auto& io) {
    io.mark("LHP1");
    io(self.content);
  }
};

struct state_block {
  process_state content;
  static void layout(auto& self, auto& io) {
    io.mark("LHS1");
    io(self.content);
  }
};

// Returns no bytes unless a complete block begins at the position.
std::vector<std::byte> block_at(storage::file& from, std::uint64_t position) {
  std::array<std::byte, sizeof(std::uint32_t)> head{};
  if (from.read_now(position, head).value_or(0) != head.size())
    return {};
  const auto length = load_le<std::uint32_t>(head.data());
  std::vector<std::byte> block(length <= history_block_bytes_max ? length : 0);
  if (from.read_now(position + head.size(), block).value_or(0) != block.size())
    return {};
  return block;
}

} // namespace

history_file::history_file(storage::disk& files, const std::string& data_dir, store& kept)
    : files_(files), directory_(data_dir),
      directory_identity_(files.identity_of(data_dir).value_or("")),
      path_(storage::layout::join(data_dir, "history")), kept_(kept) {}

std::optional<process_state> history_file::load() {
  const auto from = files_.open(path_, {.read_only = true});
  if (!from) {
    if (from.error().system != ENOENT)
      runtime::log(runtime::log_level::warning, "history_not_loaded",
                   {{"path", path_}, {"error", describe_error(from.error())}});
    return std::nullopt;
  }
  std::optional<process_state> state;
  for (std::uint64_t aged_at = 0;;) {
    const auto block = block_at(**from, end_);
    if (auto read = wire::from_file<page_block>(block))
      kept_.add(std::move(read->content));
    else if (auto saved = wire::from_file<state_block>(block))
      state = std::move(saved->content);
    else
      break;
    end_ += sizeof(std::uint32_t) + block.size();
    if (end_ > aged_at + store::page_bytes) {
      kept_.age(); // Expired spans must not use up the budget of the others.
      aged_at = end_;
    }
  }
  kept_.age();
  if (const auto size = (*from)->size().value_or(end_); size != end_)
    runtime::log(runtime::log_level::info, "history_truncated",
                 {{"path", path_}, {"intact_bytes", end_}, {"bytes", size}});
  return state;
}

result<> history_file::save(const page& added, const process_state& state) {
  // A directory that has replaced this node's one belongs to another process.
  if (files_.identity_of(directory_).value_or("") != directory_identity_) {
    skip();
    return fail(errc::io_failed, ENOENT);
  }
  // A backup may share the file by a hard link, or an operator may have deleted it.
  const bool appends =
      complete_ && end_ < 2 * replaced_bytes_ + MiB && files_.name_count(path_).value_or(0) == 1;
  const auto done = appends ? append(added, state) : replace(state);
  complete_ = done.has_value();
  saved_state_ = state;
  return done;
}

result<> history_file::append(const page& added, const process_state& state) {
  const auto to = files_.open(path_, {});
  if (!to)
    return tl::unexpected{to.error()};
  result<> done;
  if (state != saved_state_)
    done = write_block(**to, wire::to_file(state_block{state}));
  if (done && !(added.samples.empty() && added.changes.empty()))
    done = write_block(**to, wire::to_file(page_block{added}));
  cursor own_changes{kept_.self()};
  own_changes.sampled_ms.fill(end_of_time);
  const bool set_back = saved_change_us_ / 1000 > kept_.now_ms() + clock_skew_max_ms;
  own_changes.changed_us = set_back ? 0 : saved_change_us_;
  return done ? write_since(**to, {own_changes}) : done;
}

result<> history_file::replace(const process_state& state) {
  const auto temporary = path_ + ".tmp";
  const auto to = files_.open(temporary, {.create = true});
  if (!to)
    return tl::unexpected{to.error()};
  auto starts = kept_.ends();
  for (auto& each : starts)
    each = {each.node};
  end_ = 0;
  auto done = (*to)->truncate(0);
  if (done)
    done = write_block(**to, wire::to_file(state_block{state}));
  if (done)
    done = write_since(**to, std::move(starts));
  // Without the flush, a power failure could leave an empty file in place of the previous one.
  if (done && files_.exists(path_))
    done = (*to)->sync();
  if (done)
    done = files_.rename(temporary, path_);
  if (!done)
    (void)files_.remove(temporary);
  replaced_bytes_ = end_;
  return done;
}

result<> history_file::write_since(storage::file& to, std::vector<cursor> cursors) {
  for (bool more = true; more;) {
    const page_block next{kept_.since(cursors, end_of_time)};
    if (next.content.samples.empty() && next.content.changes.empty())
      break;
    if (const auto done = write_block(to, wire::to_file(next)); !done)
      return done;
    advance(cursors, next.content);
    more = next.content.more;
  }
  saved_change_us_ = cursor_of(cursors, kept_.self()).changed_us;
  return {};
}

result<> history_file::write_block(storage::file& to, const std::vector<std::byte>& block) {
  auto bytes = wire::to_bytes(static_cast<std::uint32_t>(block.size()));
  bytes.insert(bytes.end(), block.begin(), block.end());
  const auto done = to.write_now(end_, bytes);
  end_ += bytes.size();
  return done;
}

} // namespace lance::actors::history
