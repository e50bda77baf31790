// Reads the batches of one log as the server keeps them. A request is sent again for as long as the
// request time-out says and a retry may help. Blocks; one thread.
#pragma once

#include <memory>
#include <optional>

#include "client/net/connector.hpp"
#include "wire/batch_commands.hpp"

namespace lance::client::cli {

class batch_fetcher {
 public:
  batch_fetcher(const connection_options& options, log_id log,
                wire::isolation level = wire::isolation::committed)
      : options_(options), connector_(options), retry_(options.retry), log_(log), level_(level) {}

  /// From the batch that holds `from` on: at least one unless the log ends there. Valid until the
  /// next call.
  [[nodiscard]] outcome<wire::batches_view> fetch(byte_offset from, std::uint32_t max_bytes);

  /// Each call returns the batch at `from`, where the previous one ended, or the first one behind
  /// it if retention or compaction has deleted that batch. The result is empty at the end of the
  /// log, and is valid until the next call.
  [[nodiscard]] outcome<std::optional<wire::fetched_batch>> next(byte_offset from);
  /// Asks whether the log starts at or before the offset. If so, records that are missing there
  /// are a gap, and retention has not deleted them.
  [[nodiscard]] outcome<bool> reaches_back_to(byte_offset offset) const;
  /// Where the log ended when next() asked for batches last.
  [[nodiscard]] byte_offset log_end() const noexcept { return log_end_; }
  /// Returns the reply from which next() has just returned a batch.
  [[nodiscard]] const wire::batches_view& reply() const noexcept { return *fetched_; }
  /// Drops the batches that were fetched ahead, so that next() may begin at another place.
  void rewind() noexcept { fetched_.reset(); }

 private:
  [[nodiscard]] outcome<wire::batches_view> ask(byte_offset from, std::uint32_t max_bytes,
                                                deadline until);
  const connection_options options_;
  connector connector_;
  backoff retry_;
  log_id log_;
  wire::isolation level_;
  std::unique_ptr<channel> line_;
  std::optional<wire::batches_view> fetched_; ///< by next(), and not yet returned
  byte_offset log_end_{};
};

} // namespace lance::client::cli
