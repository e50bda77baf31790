// This class sends the frames of a fetcher to its own node, and matches the replies to the appends.
// A log always uses the same connection, so its frames keep their order. One thread owns the
// object.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "client/net/connector.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::actors::mirror {

class local_target_appends {
 public:
  explicit local_target_appends(const client::connection_options& options)
      : connector_(options), timeout_(options.request_timeout) {}

  /// Buffers small frames until appended() is called. Blocks while the node applies backpressure.
  void append(log_id log, std::span<const cluster::mirror::mirror_frame> frames);
  [[nodiscard]] std::vector<cluster::mirror::target_appended> appended(std::uint64_t wait_ns);

 private:
  struct open_append {
    cluster::mirror::target_appended result{};
    std::size_t replies_due = 0;
  };
  struct line {
    std::unique_ptr<client::channel> channel;
    std::vector<std::byte> unsent;
    std::deque<open_append> open;
    /// The next reply is due at this deadline.
    client::deadline silent_until = client::deadline::never();
  };

  void send(line& to, byte_view more);
  void receive(line& from);
  void fail(line& broken, errc code);

  client::connector connector_;
  std::chrono::milliseconds timeout_;
  /// Replies of one connection come in order, so a log that waits for its followers delays the
  /// others there. Several connections also spread the work over the network lanes.
  std::array<line, 4> lines_;
  std::vector<cluster::mirror::target_appended> ended_;
  std::uint64_t batch_id_ = 0;
};

} // namespace lance::actors::mirror
