// The file `bucket` in a data directory records the store id that the node last saw in `__meta`,
// and whether the directory was cloned since. A clone has read-only access to the bucket until an
// adoption assigns a new store id. The file is absent if the cluster never had a bucket.
//
// The functions block. Their caller holds the directory's lock.
#pragma once

#include <optional>
#include <string>

#include "runtime/uuid.hpp"
#include "storage/disk/file.hpp"

namespace lance::cluster::remote {

class bucket_note {
 public:
  /// `files` outlives the object. If the file is unreadable, the directory is treated as a clone.
  bucket_note(storage::disk& files, const std::string& data_dir);

  /// Durably records that startup has detected a cloned directory. Errors: io_failed.
  result<> mark_as_copy();
  /// Records the non-nil store id of the fully replayed `__meta`. After an error (io_failed) the
  /// next call retries the write.
  result<> follow(const uuid& store);
  [[nodiscard]] bool is_copy() const noexcept { return content_.is_copy; }

 private:
  struct content {
    uuid store{}; ///< Nil if the file is missing or unreadable.
    bool is_copy = false;
    static void layout(auto& self, auto& io) { io.all(self.store, self.is_copy); }
  };
  result<> save();

  storage::disk& files_;
  std::string path_;
  content content_;
  bool is_saved_ = true;
};

} // namespace lance::cluster::remote
