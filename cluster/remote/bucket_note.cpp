#include "cluster/remote/bucket_note.hpp"

#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "wire/byte_layout.hpp"

namespace lance::cluster::remote {

bucket_note::bucket_note(storage::disk& files, const std::string& data_dir)
    : files_(files), path_(storage::layout::join(data_dir, "bucket")) {
  if (!files_.exists(path_))
    return;
  const auto bytes = storage::read_small_file(files_, path_, 1 * KiB).value_or("");
  content_ = wire::from_file<content>(as_bytes(bytes)).value_or(content{{}, true});
}

result<> bucket_note::mark_as_copy() {
  if (is_nil(content_.store) || content_.is_copy)
    return {};
  content_.is_copy = true;
  return save();
}

result<> bucket_note::follow(const uuid& store) {
  if (store == content_.store)
    return is_saved_ ? result<>{} : save();
  content_ = {store, content_.is_copy && is_nil(content_.store)};
  return save();
}

result<> bucket_note::save() {
  auto written = storage::write_file_atomically(files_, path_, wire::to_file(content_));
  is_saved_ = written.has_value();
  return written;
}

} // namespace lance::cluster::remote
