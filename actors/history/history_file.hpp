// The file `history` of the data directory carries the store over a restart. New pages are appended
// without a flush, so the history never competes with producers for one. When the file has doubled,
// it is replaced by the store's contents. A reader stops at the first block with a wrong checksum.
//
// One thread uses the file. All calls block.
#pragma once

#include <optional>
#include <string>

#include "actors/history/store.hpp"
#include "storage/disk/file.hpp"

namespace lance::actors::history {

/// The next process compares itself with these facts about the previous one.
struct process_state {
  static constexpr std::size_t config_bytes_max = 256 * KiB;

  std::string version{};
  std::string config{}; ///< The text is that of `lance --print-config`, which has no secrets.
  bool stopped = false;
  static void layout(auto& self, auto& io) {
    io.all(self.stopped, self.version);
    io(self.config, {.bytes_max = config_bytes_max});
  }
  friend bool operator==(const process_state&, const process_state&) = default;
};

class history_file {
 public:
  /// `files` and `kept` outlive the object.
  history_file(storage::disk& files, const std::string& data_dir, store& kept);

  /// Adds the file's pages to the store, and returns the state that was saved last.
  std::optional<process_state> load();
  /// Saves a page that was added to the store, the changes that this node has noted since the last
  /// call, and the state. After a failure, the next call saves the whole store. Errors: io_failed.
  result<> save(const page& added, const process_state& state);
  /// The caller has not saved a page, so the next save() writes the whole store.
  void skip() noexcept { complete_ = false; }

 private:
  result<> append(const page& added, const process_state& state);
  result<> replace(const process_state& state);
  result<> write_since(storage::file& to, std::vector<cursor> cursors);
  result<> write_block(storage::file& to, const std::vector<std::byte>& block);

  storage::disk& files_;
  const std::string directory_;
  const std::string directory_identity_;
  const std::string path_;
  store& kept_;
  bool complete_ = false; ///< The file is intact, and has all pages that were added.
  std::uint64_t end_ = 0;
  std::uint64_t replaced_bytes_ = 0;
  std::uint64_t saved_change_us_ = 0;
  process_state saved_state_;
};

} // namespace lance::actors::history
