#include "cluster/replica/snapshot_rows.hpp"

#include <utility>

namespace lance::cluster {

snapshot_rows::snapshot_rows(storage::disk& files, std::string directory,
                             const storage::log_start& start)
    : disk_(files), directory_(std::move(directory)),
      log_(start.log), border_{start.next_number, start.next_offset, start.next_record} {}

result<> snapshot_rows::append(byte_view piece) {
  const auto rows = storage::remote::decode_sent_entries(piece);
  if (!rows)
    return tl::unexpected(rows.error());
  const auto end = storage::end_place(rows->back().facts);
  if (end.number <= end_.number || (end.number >= border_.number && end != border_))
    return fail(errc::corrupt);
  // The leader's retention has passed the rows that the copy has, so the list begins later.
  if (storage::begin_place(rows->front().facts) != end_) {
    list_.reset();
    auto made = storage::remote::manifest::create(disk_, directory_, log_,
                                                  storage::remote::copied_manifest_name);
    if (!made)
      return tl::unexpected(made.error());
    list_.emplace(std::move(*made));
  }
  auto done = list_->append(*rows, end);
  if (done)
    done = list_->commit();
  if (done)
    end_ = end;
  return done;
}

} // namespace lance::cluster
