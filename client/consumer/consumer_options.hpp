// Where a reader begins, and how it reads. Plain values.
#pragma once

#include <chrono>
#include <cstdint>

#include "client/consumer/skipped_range.hpp"
#include "client/consumer/trouble_watch.hpp"
#include "client/net/connector.hpp"
#include "client/records/record.hpp"
#include "client/records/start_position.hpp"

namespace lance::client {

struct consumer_options {
  connection_options connection;
  /// Asked for per request; a longer batch is got whole. 1 MiB costs one system call per thousand
  /// records of the usual size.
  std::uint32_t fetch_bytes = 1 * MiB;
  /// How long the server may hold a request when there is nothing new, 20 s at most. 0: poll()
  /// returns empty-handed as soon as the end is reached.
  std::chrono::milliseconds fetch_wait{5000};
  /// Pause between requests to a server that does not hold them.
  std::chrono::milliseconds idle_poll{50};
  client::framing framing = framing::records;
  /// Records were removed before they were read. It does not call the consumer.
  skipped_callback skipped{};
  /// Of a topic_reader: a partition cannot be read for now, which holds up no other, or is read
  /// again. A consumer has one partition, and poll() says so. It does not call the reader.
  trouble_callback trouble{};
};

} // namespace lance::client
