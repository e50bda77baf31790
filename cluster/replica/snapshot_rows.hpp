// A follower's copy of its leader's manifest. The copy lies beside the follower's own list until
// the new start of the log installs it.
//
// append() blocks. The object has one owner on any thread, who removes an unfinished copy.
#pragma once

#include <optional>
#include <string>

#include "storage/format/log_start.hpp"
#include "storage/remote/manifest.hpp"

namespace lance::cluster {

class snapshot_rows {
 public:
  /// `directory` is that of the log. The rows end at the `start` of the leader's segments.
  snapshot_rows(storage::disk& files, std::string directory, const storage::log_start& start);

  /// Appends the rows of the next piece, durably. The errors are io_failed and corrupt, and each
  /// ends the copy.
  result<> append(byte_view piece);

  /// Returns the batch from which on the copy lacks rows, or 0 before the first piece.
  [[nodiscard]] std::uint64_t position() const noexcept { return end_.number.value; }
  [[nodiscard]] bool complete() const noexcept { return end_ == border_; }

 private:
  storage::disk& disk_;
  std::string directory_;
  log_id log_;
  storage::log_place border_;
  storage::log_place end_{batch_number{}, {}, {}};
  std::optional<storage::remote::manifest> list_;
};

} // namespace lance::cluster
