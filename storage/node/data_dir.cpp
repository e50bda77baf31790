#include "storage/node/data_dir.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>
#include <utility>

#include "runtime/log.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/batch_header.hpp"
#include "storage/format/flat_object.hpp"
#include "storage/format/layout.hpp"
#include "storage/format/log_start.hpp"
#include "storage/node/ballast.hpp"

namespace lance::storage {

namespace {

constexpr std::uint64_t node_file_limit = 64 * KiB; // ours has some 200 bytes

bool plain(std::string_view text) noexcept {
  return std::none_of(text.begin(), text.end(), [](char c) {
    return c == '"' || c == '\\' || static_cast<unsigned char>(c) < 0x20;
  });
}

// Makes it durable that a log left its topic's directory, which goes with the last one. Another
// removal may do that at the same time.
result<> note_removal(disk& door, const std::string& topic, const std::string& segments) {
  if (topic == segments || !door.remove_directory(topic)) // it still has logs, or is gone
    if (const auto synced = door.sync_directory(topic); synced || synced.error().system != ENOENT)
      return synced;
  return door.sync_directory(segments);
}

// Another program deleted node.json: the logs stay, but other nodes take this one for a new one.
void tell_missing_identity(disk& door, const std::string& path) {
  const auto topics = door.list(layout::join(path, layout::segments_name));
  if (topics && !topics->empty())
    runtime::log(runtime::log_level::warning, "node_identity_missing",
                 {{"file", layout::join(path, layout::node_name)},
                  {"effect", "the node gets a new identity; its logs are opened"},
                  {"remedy", "in a cluster, put the file back, or see docs/operation.md, Replace a "
                             "node or its disk"}});
}

// An earlier start, or the operator, may have made the directories without syncing their names. A
// directory that this process cannot sync, for example without the permission, is not its own.
result<> sync_parents(disk& door, std::string path) {
  for (auto above = layout::parent(path); above != path; above = layout::parent(path)) {
    if (const auto synced = door.sync_directory(above);
        !synced && (synced.error().system == EIO || passes(synced.error())))
      return synced;
    path = above;
  }
  return {};
}

// The server of this name that is written in Rust has such a file for each topic, and no node.json.
bool is_of_rust_server(disk& door, const std::string& path) {
  const auto segments = layout::join(path, layout::segments_name);
  const auto topics = door.list(segments);
  return topics && std::ranges::any_of(*topics, [&](const std::string& topic) {
           return door.exists(layout::join(layout::join(segments, topic), "metadata.json"));
         });
}

} // namespace

result<> remove_tree(disk& door, const std::string& path) {
  const auto names = door.list(path);
  if (!names)
    return names.error().system == ENOTDIR ? door.remove(path)
                                           : result<>{tl::unexpected(names.error())};
  for (const auto& name : *names)
    if (const auto removed = remove_tree(door, layout::join(path, name)); !removed)
      return removed;
  return door.remove_directory(path);
}

std::string to_json(const node_identity& identity) {
  return to_flat_json(identity, indented);
}

result<node_identity> identity_from_json(std::string_view text) {
  flat_reader io{text};
  node_identity identity;
  identity.formats = 0;
  node_identity::layout(identity, io);
  if (!io.good() || identity.formats == 0)
    return fail(errc::bad_format);
  // A later version may have other members: its number decides.
  if (identity.formats > runtime::newest_formats)
    return fail(errc::unsupported, static_cast<int>(std::min(identity.formats, 0x7fff'ffffU)));
  if (!io.complete() || io.has_others() || identity.node_uuid.empty())
    return fail(errc::bad_format);
  return identity;
}

result<std::unique_ptr<data_dir>> data_dir::open(disk& door, const std::string& path,
                                                 const node_identity& fresh,
                                                 std::string& explanation) {
  const auto give_up = [&](const error& why, std::string sentence) {
    explanation = std::move(sentence);
    return tl::unexpected(why);
  };
  const auto node_path = layout::join(path, layout::node_name);
  if (!door.exists(node_path) && is_of_rust_server(door, path))
    return give_up({errc::bad_config, 0},
                   "the data directory " + path +
                       " belongs to the LANCE server written in Rust, whose files this server does "
                       "not read. Nothing was changed: set node.data_dir to a new directory, and "
                       "copy the topics with lnc while that server runs on another port "
                       "(docs/operation.md has the commands)");
  if (const auto made = door.make_directories(path); !made)
    return give_up(made.error(), "cannot create the data directory " + path);
  auto lock = door.lock(layout::join(path, layout::lock_name));
  if (!lock && lock.error().system == EWOULDBLOCK)
    return give_up({errc::closed, EWOULDBLOCK}, "another process uses the data directory " + path +
                                                    "; stop it or choose another data_dir");
  if (!lock)
    return give_up(lock.error(), "cannot lock " + layout::join(path, layout::lock_name));

  std::unique_ptr<data_dir> opened{new data_dir(door, path)};
  opened->lock_ = std::move(*lock);
  opened->place_ = door.identity_of(path).value_or("");
  opened->identity_ = fresh;
  opened->identity_.incarnation = 0;
  if (door.exists(node_path)) {
    const auto text = read_small_file(door, node_path, node_file_limit);
    if (!text)
      return give_up(text.error(), "cannot read " + node_path);
    auto known = identity_from_json(*text);
    if (!known && known.error().code == errc::unsupported)
      return give_up(known.error(),
                     node_path + " has format version " + std::to_string(known.error().system) +
                         "; this version supports version " +
                         std::to_string(runtime::newest_formats) +
                         " and older: start the newer version that wrote it. Nothing was changed");
    if (!known)
      return give_up(known.error(), node_path + " is corrupted. Nothing was changed");
    if (known->id != fresh.id)
      return give_up({errc::invalid_request, 0},
                     "the data directory " + path + " belongs to node " +
                         std::to_string(known->id.value) + ", not to node " +
                         std::to_string(fresh.id.value));
    opened->identity_ = std::move(*known);
  } else {
    tell_missing_identity(door, path);
    if (const auto synced = sync_parents(door, path); !synced)
      return give_up(synced.error(), "cannot sync the directories above " + path);
  }
  opened->formats_.set(opened->identity_.formats);
  opened->shared_ = door.exists(layout::join(path, layout::cluster_name));
  opened->once_shared_ = opened->shared_ || !opened->identity_.cluster_uuid.empty();
  opened->look_for_copy();
  ++opened->identity_.incarnation;
  auto stored = opened->store();
  // The one thing a start must write. The reserves are there for that.
  for (const auto release : {&remove_ballast, &remove_spares})
    if (!stored && no_space(stored.error()) && release(door, path))
      stored = opened->store();
  if (!stored && no_space(stored.error()))
    return give_up(stored.error(), "cannot write " + node_path +
                                       ": the disk is full, and no reserve is left to release");
  if (!stored)
    return give_up(stored.error(), "cannot write " + node_path);
  if (const auto emptied = opened->empty_trash(); !emptied)
    return give_up(emptied.error(), "cannot empty " + layout::join(path, layout::trash_name));
  return opened;
}

// The lock file holds the time at which it was made: a copy of it tells the time of the original.
// One that was missing or is empty proves nothing: operators delete stale lock files, and older
// versions write nothing into them.
bool is_copied_directory(disk& door, const std::string& path) {
  const auto lock_path = layout::join(path, layout::lock_name);
  const auto born = door.born_ns(lock_path);
  if (born == 0)
    return false;
  const auto text = read_small_file(door, lock_path, node_file_limit);
  std::uint64_t told = 0;
  return text && to_number(std::string_view{*text}.substr(0, text->find('\n')), told) &&
         told != born;
}

void data_dir::look_for_copy() {
  copied_ = is_copied_directory(door_, path_);
  if (!copied_)
    return settled();
  runtime::log(
      runtime::log_level::warning, "data_directory_copied",
      {{"path", path_},
       {"remedy", "logs that end too early in the copy are reported as copied_log_ends_early"}});
}

// Best effort: without, the next start looks for a copy's traces once more.
void data_dir::note_born(std::uint64_t born_ns) {
  const auto path = layout::join(path_, layout::lock_name);
  const auto text = std::to_string(born_ns) + '\n';
  if (const auto known = read_small_file(door_, path, node_file_limit); known && *known == text)
    return;
  if (auto file = door_.open(path, {}); file && (*file)->truncate(0))
    (void)(*file)->write_now(0, as_bytes(text));
}

void data_dir::settled() {
  if (const auto born = door_.born_ns(layout::join(path_, layout::lock_name)); born != 0)
    note_born(born);
}

std::string data_dir::lost() {
  const auto lock_path = layout::join(path_, layout::lock_name);
  const auto place = door_.identity_of(path_);
  const auto node = door_.identity_of(layout::join(path_, layout::node_name));
  for (const auto* each : {&place, &node})
    if (!*each && (each->error().system == ENOENT || each->error().system == ENOTDIR))
      return "the data directory " + path_ +
             " was deleted, moved away or unmounted while the node ran";
  if (!place || !node)
    return {}; // the next look tells
  const bool other = *place != place_;
  if (!other && lock_->is_at(lock_path))
    return {};
  if (other || door_.exists(lock_path))
    return "the data directory " + path_ + " was replaced by another one while the node ran";
  auto again = door_.lock(lock_path);
  if (!again && again.error().system == EWOULDBLOCK)
    return lock_path + " was deleted, and another process uses the data directory now";
  if (!again)
    return {};
  runtime::log(
      runtime::log_level::warning, "lock_file_recreated",
      {{"path", lock_path},
       {"remedy", "do not delete this file: it keeps a second process from using the directory"}});
  lock_ = std::move(*again);
  return {};
}

std::string data_dir::quarantine() const {
  return layout::join(path_, layout::quarantine_name);
}

std::string data_dir::log_directory(std::string_view topic, std::uint32_t partition) const {
  return layout::log_directory(path_, topic, partition);
}

result<> data_dir::set_cluster_uuid(const std::string& uuid) {
  if (!plain(uuid))
    return fail(errc::invalid_request);
  identity_.cluster_uuid = uuid;
  return store();
}

result<> data_dir::set_identity(const std::string& uuid) {
  if (!plain(uuid))
    return fail(errc::invalid_request);
  identity_.node_uuid = identity_.cluster_uuid = uuid;
  return store();
}

result<> data_dir::set_formats(std::uint32_t level) {
  if (level == identity_.formats)
    return {};
  const auto before = std::exchange(identity_.formats, level);
  const auto stored = store();
  if (stored)
    formats_.set(level);
  else
    identity_.formats = before;
  return stored;
}

result<> data_dir::store() {
  const auto text = to_json(identity_);
  return write_file_atomically(door_, layout::join(path_, layout::node_name), as_bytes(text));
}

result<> data_dir::remove_directory(const std::string& directory) {
  const auto trash = layout::join(path_, layout::trash_name);
  if (const auto made = door_.make_directories(trash); !made)
    return made;
  const auto aside = layout::join(trash, std::to_string(trashed_++));
  auto done = door_.rename(directory, aside);
  if (!done && done.error().system == ENOENT)
    return {}; // the log was never made
  if (done)
    done = door_.sync_directory(trash);
  if (done)
    done =
        note_removal(door_, layout::parent(directory), layout::join(path_, layout::segments_name));
  return done ? remove_tree(door_, aside) : done;
}

// Durable when both directories are synced.
result<std::string> data_dir::quarantine_directory(const std::string& from,
                                                   const std::string& name) {
  if (const auto made = door_.make_directories(quarantine()); !made)
    return tl::unexpected(made.error());
  std::string to;
  std::uint64_t number = 0;
  do
    to = layout::join(quarantine(), name + "-" + std::to_string(number++));
  while (door_.exists(to));
  if (const auto done = door_.rename(from, to); !done)
    return tl::unexpected(done.error());
  return to;
}

result<std::optional<std::string>> data_dir::set_aside(const std::string& directory,
                                                       const std::string& name) {
  if (!door_.exists(directory))
    return std::nullopt;
  auto to = quarantine_directory(directory, name);
  if (!to)
    return tl::unexpected(to.error());
  for (const auto& changed : {quarantine(), layout::parent(directory)})
    if (const auto synced = door_.sync_directory(changed); !synced)
      return tl::unexpected(synced.error());
  return std::move(*to);
}

result<std::optional<std::string>> data_dir::set_aside_other(const std::string& directory,
                                                             log_id log) {
  if (!door_.exists(directory))
    return std::nullopt;
  auto names = door_.list(directory);
  if (!names)
    return tl::unexpected(names.error());
  std::sort(names->begin(), names->end());
  for (const auto& name : *names) {
    const auto kind = layout::parse(name).kind;
    if (kind != layout::file_kind::active_segment && kind != layout::file_kind::closed_segment)
      continue;
    const auto data = door_.open(layout::join(directory, name), {.read_only = true});
    if (!data)
      return tl::unexpected(data.error());
    // What the system reads ahead it takes for data from then on, and recovery would read all of
    // the space that was only allocated: see end_of_data() in quarantine.cpp.
    (*data)->set_read_ahead(false);
    std::array<std::byte, batch_header_bytes> room{};
    const auto got = (*data)->read_now(0, room);
    if (!got)
      return tl::unexpected(got.error());
    const auto header = *got == room.size() ? decode(byte_view{room}) : fail(errc::bad_format);
    if (!header)
      continue; // an empty one, or damaged: recovery says more
    if (header->log == log)
      return std::nullopt;
    return set_aside(directory, "log-" + std::to_string(header->log.value));
  }
  // A compacted log may have all its records below the border, and no segment.
  if (const auto text =
          read_small_file(door_, layout::join(directory, layout::log_start_name), log_start_bytes))
    if (const auto start = decode_log_start(as_bytes(*text));
        start && start->compacted && start->log != log)
      return set_aside(directory, "log-" + std::to_string(start->log.value));
  return std::nullopt;
}

result<std::vector<std::string>> data_dir::set_aside_unknown(std::span<const std::string> known) {
  std::vector<std::string> moved;
  const auto segments = layout::join(path_, layout::segments_name);
  if (!door_.exists(segments))
    return moved;
  const auto names = door_.list(segments);
  if (!names)
    return tl::unexpected(names.error());
  const auto move = [&](const std::string& from, const std::string& name) -> result<> {
    const auto content = door_.list(from);
    if (!content)
      return {}; // not a directory
    if (content->empty()) {
      (void)door_.remove_directory(from); // else it stays: it does no harm
      return {};
    }
    auto to = set_aside(from, "topic-" + name);
    if (!to)
      return tl::unexpected(to.error());
    moved.push_back(std::move(**to));
    return {};
  };
  const std::set<std::string> kept{known.begin(), known.end()};
  for (const auto& name : *names) {
    const auto topic = layout::join(segments, name);
    if (kept.contains(topic))
      continue;
    const auto first = kept.lower_bound(topic + "/");
    if (first == kept.end() || layout::parent(*first) != topic) { // nothing is known of it
      if (const auto done = move(topic, name); !done)
        return tl::unexpected(done.error());
      continue;
    }
    const auto partitions = door_.list(topic);
    if (!partitions)
      return tl::unexpected(partitions.error());
    for (const auto& each : *partitions)
      if (const auto log = layout::join(topic, each); !kept.contains(log))
        if (const auto done = move(log, name + "-" + each); !done)
          return tl::unexpected(done.error());
  }
  return moved;
}

result<> data_dir::empty_trash() {
  const auto trash = layout::join(path_, layout::trash_name);
  if (!door_.exists(trash)) {
    (void)door_.make_directories(trash); // later the disk may be full, and deletions need it
    return {};
  }
  const auto names = door_.list(trash);
  if (!names)
    return tl::unexpected(names.error());
  for (const auto& name : *names)
    if (const auto removed = remove_tree(door_, layout::join(trash, name)); !removed)
      return removed;
  return {};
}

} // namespace lance::storage
