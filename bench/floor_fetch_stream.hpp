// Streams a planned response through a fixed window. Each run of batches takes one O_DIRECT read,
// and one walk that verifies and stamps the batches. The program copies no payload.
#pragma once

#include <liburing.h>

#include <cstddef>
#include <span>
#include <string>

#include "bench/floor_fetch_index.hpp"

namespace lance::bench::fetch_floor {

struct planned_partition {
  std::string fields; ///< the bytes that precede the records in the response
  batch_run run;
  bool loaded = false;
};

/// Belongs to the thread of one connection.
class response_stream {
 public:
  explicit response_stream(int socket);
  ~response_stream();
  response_stream(const response_stream&) = delete;
  response_stream& operator=(const response_stream&) = delete;

  /// Blocks until the socket has taken all bytes. It ignores a closed connection, which the
  /// caller's next receive reports.
  void send(std::span<planned_partition> partitions);

 private:
  [[nodiscard]] std::byte* slot(std::size_t number) const;
  void send_loaded(planned_partition& partition, std::byte* at) const;

  int socket_;
  io_uring ring_{};
  void* window_;
};

} // namespace lance::bench::fetch_floor
