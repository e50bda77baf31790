#include "cluster/replica/snapshot_file.hpp"

#include <utility>

#include "runtime/plant.hpp"

namespace lance::cluster {

namespace {

// One sync of a whole file would delay the flushes of producers, and the helper thread's other
// jobs.
constexpr std::uint64_t unsynced_copy_bytes_max = 4 * MiB;

} // namespace

snapshot_file::snapshot_file(storage::disk& files, std::string directory, log_id log,
                             const storage::compacted_facts& facts)
    : disk_(files), directory_(std::move(directory)), facts_(facts),
      checker_(log, facts.stored.id, facts.stored.file_bytes) {}

result<> snapshot_file::append(byte_view piece) {
  const auto from = position();
  const auto entries = index_bytes_of(piece);
  if (!entries)
    return tl::unexpected(entries.error());
  auto done = from == 0 ? create() : result<>{};
  if (done)
    done = data_->write_now(from, piece);
  if (done && !entries->empty())
    done = index_->write_now(index_bytes_, *entries);
  index_bytes_ += entries->size();
  const bool due = complete() || position() - synced_ >= unsynced_copy_bytes_max;
  return done && due && !runtime::planted(runtime::plant::rebase_before_files) ? sync() : done;
}

// An earlier attempt may have left files whose sync has failed, so the copy takes new ones.
result<> snapshot_file::create() {
  if (const auto gone = storage::remove_compacted_file(disk_, directory_, facts_); !gone)
    return gone;
  auto data = disk_.open(storage::compacted_path(directory_, facts_), {.create = true});
  if (!data)
    return tl::unexpected(data.error());
  auto index = disk_.open(storage::compacted_index_path(directory_, facts_), {.create = true});
  if (!index)
    return tl::unexpected(index.error());
  data_ = std::move(*data);
  index_ = std::move(*index);
  return {};
}

result<std::vector<std::byte>> snapshot_file::index_bytes_of(byte_view piece) {
  if (piece.size() > facts_.stored.file_bytes - position())
    return fail(errc::corrupt);
  auto bytes = storage::derive_index(checker_, piece);
  if (complete() && (checker_.within_batch() || checker_.number() != facts_.stored.end_number()))
    return fail(errc::corrupt);
  return bytes;
}

result<> snapshot_file::sync() {
  synced_ = position();
  auto done = data_->sync();
  if (done)
    done = index_->sync();
  return done && complete() ? disk_.sync_directory(storage::compacted_directory(directory_)) : done;
}

} // namespace lance::cluster
