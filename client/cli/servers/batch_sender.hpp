// Appends batches to one log in their order, each once, with several in flight: as an idempotent
// producer, so that the server refuses a batch whose predecessor is missing, and recognises one
// that is sent again. Batches keep their bytes, but see batch_copier.hpp for gaps. Blocks; one
// thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "client/net/connector.hpp"
#include "client/records/batch_copier.hpp"
#include "wire/batch_commands.hpp"

namespace lance::client::cli {

class batch_sender {
 public:
  batch_sender(const connection_options& options, log_id log)
      : options_(options), connector_(options), retry_(options.retry), log_(log) {}

  /// The batch is on its way; returns when there is room for another one. Fails when nothing was
  /// stored for the request time-out, or a retry cannot help: unsupported where the server does not
  /// take record batches. The batch follows `gap` record numbers that stay unused.
  [[nodiscard]] outcome<> send(const wire::fetched_batch& batch, std::uint64_t gap = 0);
  /// All are stored.
  [[nodiscard]] outcome<> finish();
  /// Bytes of the batches that are stored; those behind them may be, too.
  [[nodiscard]] std::uint64_t stored() const noexcept { return stored_; }

 private:
  struct sent_batch {
    std::uint64_t number = 0;
    std::uint32_t records = 0;
    wire::payload_format format{};
    std::vector<std::byte> payload;
  };
  [[nodiscard]] outcome<> wait_below(std::size_t batches, std::size_t bytes);
  [[nodiscard]] outcome<> go_on(deadline until);
  [[nodiscard]] outcome<> connect(deadline until);
  [[nodiscard]] outcome<> take_reply(deadline until);
  void stored_up_to(std::uint64_t number);

  const connection_options options_;
  connector connector_;
  backoff retry_;
  log_id log_;
  batch_copier copier_;
  std::unique_ptr<channel> line_;
  std::deque<sent_batch> waiting_; ///< not known to be stored, in order
  std::size_t waiting_bytes_ = 0;
  std::size_t posted_ = 0;     ///< of them, on this connection and without an answer
  std::uint64_t producer_ = 0; ///< as the server named us; 0: not yet
  std::uint64_t last_ = 0;
  std::uint64_t stored_ = 0;
};

} // namespace lance::client::cli
