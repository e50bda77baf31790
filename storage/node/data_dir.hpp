// The data directory: one process at a time, and who this node is. Opening it is the first thing
// the server does with the disk. Blocks; used at start, on the main thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "runtime/formats_in_use.hpp"
#include "runtime/types.hpp"
#include "storage/disk/file.hpp"

namespace lance::storage {

/// node.json. A wiped directory gets a new node_uuid, so it can never speak for the old one.
struct node_identity {
  node_id id;
  std::string cluster_uuid; ///< empty until the node belongs to a cluster
  std::string node_uuid;
  std::uint64_t incarnation = 0; ///< starts of this node on this directory, from 1
  /// The newest formats that may lie in the directory (runtime/formats.hpp); format_version.
  std::uint32_t formats = runtime::oldest_formats;
  static void layout(auto& self, auto& io) {
    io("format_version", self.formats);
    io("node_id", self.id);
    io("cluster_uuid", self.cluster_uuid);
    io("node_uuid", self.node_uuid);
    io("incarnation", self.incarnation);
  }
  friend bool operator==(const node_identity&, const node_identity&) = default;
};

/// Text of node.json, and back. Errors: bad_format; unsupported for a format version that is newer
/// than runtime::newest_formats.
[[nodiscard]] std::string to_json(const node_identity& identity);
[[nodiscard]] result<node_identity> identity_from_json(std::string_view text);

/// Deletes a file, or a directory with all that is in it, and syncs nothing.
result<> remove_tree(disk& door, const std::string& path);

/// Returns what data_dir::copied() would, and changes nothing.
[[nodiscard]] bool is_copied_directory(disk& door, const std::string& path);

/// Holds the lock while it lives.
class data_dir {
 public:
  /// Makes the directory when missing, takes the lock, reads node.json or writes `fresh` into it,
  /// counts the incarnation up and writes that durably. Never deletes anything but reserves (the
  /// ballast, spares), and those only when the disk is too full to write node.json. On an error
  /// `explanation` is a sentence for the operator. Errors: closed (another process holds it),
  /// unsupported (unknown format version), bad_format (damaged node.json), invalid_request (the
  /// directory belongs to another node id), io_failed.
  static result<std::unique_ptr<data_dir>>
  open(disk& door, const std::string& path, const node_identity& fresh, std::string& explanation);

  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  /// It is a copy, made file by file, of a directory that a node may have been writing to
  /// meanwhile: files of one log may be from different moments. Holds until a start has come so far
  /// that it called settled(). Only where the file system knows when a file was made.
  [[nodiscard]] bool copied() const noexcept { return copied_; }
  /// All logs are open: from the next start on this is a directory like any other.
  void settled();
  /// Why nothing that is written here is kept any more: the directory, or what makes it this
  /// node's, was deleted, moved away or replaced. Empty while all is well. A lock file that alone
  /// is missing is made again. Blocks briefly; one thread.
  [[nodiscard]] std::string lost();
  [[nodiscard]] const node_identity& identity() const noexcept { return identity_; }
  [[nodiscard]] std::string quarantine() const;
  [[nodiscard]] std::string log_directory(std::string_view topic, std::uint32_t partition) const;
  /// Durable on return.
  result<> set_cluster_uuid(const std::string& uuid);
  /// The directory speaks for another node from now on, which belongs to a cluster of its own: both
  /// have this uuid. Durable on return.
  result<> set_identity(const std::string& uuid);
  /// When it was opened it belonged to a cluster, or had done so: its logs may name other members.
  /// Any thread.
  [[nodiscard]] bool once_shared() const noexcept { return once_shared_; }
  /// Which formats may be written here. Any thread.
  [[nodiscard]] const runtime::formats_in_use& formats() const noexcept { return formats_; }
  /// Another node may have a replica of some log here: the file `cluster` is there. Any thread.
  [[nodiscard]] bool shared() const noexcept { return shared_; }
  /// The file has been written. Before another node hears of any log.
  void set_shared() noexcept { shared_ = true; }
  /// Durable on return, and before anything is written in a format of that level. One at a time.
  result<> set_formats(std::uint32_t level);

  /// Takes the directory of a whole log (or topic) out of sight by renaming it into trash/, then
  /// deletes it. After a crash in between, open() deletes the rest. The directory of a topic goes
  /// with its last log. The log must be closed. Any thread; several may be at it.
  result<> remove_directory(const std::string& directory);
  /// Moves logs under segments/ into the quarantine unless `known` has their directory, or that of
  /// their topic: no new topic of the same name takes them for its own. They are what a deletion
  /// left that a crash cut short, or their topic was lost. A topic of which nothing is known goes
  /// as a whole. Empty directories are removed. Returns where each lies now; durable on return.
  [[nodiscard]] result<std::vector<std::string>>
  set_aside_unknown(std::span<const std::string> known);
  /// The directory of a log that is closed, into the quarantine under this name and a number. Where
  /// it lies now, durable on return; none: there was none.
  [[nodiscard]] result<std::optional<std::string>> set_aside(const std::string& directory,
                                                             const std::string& name);
  /// The same for the directory of one log, if it holds another one's: of a topic that was deleted,
  /// and made anew under its name, while this node was away. Where it lies now; none: nothing was
  /// moved.
  [[nodiscard]] result<std::optional<std::string>> set_aside_other(const std::string& directory,
                                                                   log_id log);

 private:
  data_dir(disk& door, std::string path) : door_(door), path_(std::move(path)) {}
  void look_for_copy();
  void note_born(std::uint64_t born_ns);
  result<> store();
  result<> empty_trash();
  result<std::string> quarantine_directory(const std::string& from, const std::string& name);

  disk& door_;
  std::string path_;
  std::unique_ptr<file_lock> lock_;
  node_identity identity_;
  runtime::formats_in_use formats_{runtime::oldest_formats};
  std::string place_; // which directory it is
  bool copied_ = false;
  std::atomic<bool> shared_{false};
  bool once_shared_ = false;
  std::atomic<std::uint64_t> trashed_{0}; // names in trash/, which open() has emptied
};

} // namespace lance::storage
