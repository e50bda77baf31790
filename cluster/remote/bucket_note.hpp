// The file `bucket` of a data directory has the id of the store that the node has last seen in its
// tables, and says whether the directory was copied since. A copy only reads the bucket until an
// adoption gives the store another id. A node whose cluster never had a bucket has no such file.
//
// The functions block. Their caller holds the directory's lock.
#pragma once

#include <optional>
#include <string>

#include "runtime/uuid.hpp"
#include "storage/disk/file.hpp"

namespace lance::cluster {

class bucket_note {
 public:
  /// `files` outlives the note. A file that cannot be read counts as that of a copy.
  bucket_note(storage::disk& files, const std::string& data_dir);

  /// Call this at a start that has found a copy. The mark is durable on return. Errors: io_failed.
  result<> mark_as_copy();
  /// The node's complete tables have this id, which is not nil. After an error (io_failed) the next
  /// call writes the file again.
  result<> follow(const uuid& store);
  [[nodiscard]] bool is_copy() const noexcept { return content_.is_copy; }

 private:
  struct content {
    uuid store{}; ///< The id is nil without a readable file.
    bool is_copy = false;
    static void layout(auto& self, auto& io) { io.all(self.store, self.is_copy); }
  };
  result<> save();

  storage::disk& files_;
  std::string path_;
  content content_;
  bool is_saved_ = true;
};

} // namespace lance::cluster
