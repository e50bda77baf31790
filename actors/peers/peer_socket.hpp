// Sockets between nodes: one that is owned, one that listens, and dialling. The kernel's side of
// the peer port; what is said over it is the brokers'.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <thread>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

/// The kernel ends a connection that is not greeted yet when the other kernel has taken no bytes,
/// or has answered no probe, for so long.
inline constexpr int peer_stall_ms = 5000;
/// Of one dial, all addresses of the host together, once they are looked up: beyond it the next try
/// is more likely to succeed.
inline constexpr int dial_limit_ms = 2000;

/// A connected TCP socket: non-blocking, without delay, and ended by the kernel when its peer has
/// gone silently. Closed with its last owner unless released.
class peer_socket {
 public:
  explicit peer_socket(int descriptor) noexcept; ///< sets it up so
  ~peer_socket();
  peer_socket(const peer_socket&) = delete;
  peer_socket& operator=(const peer_socket&) = delete;

  [[nodiscard]] int release() noexcept { return descriptor_.exchange(-1); }

 private:
  std::atomic<int> descriptor_;
};
using peer_socket_ptr = std::shared_ptr<peer_socket>;

/// Returns another descriptor of the same connection, or null if the process has none left.
[[nodiscard]] peer_socket_ptr duplicate_socket(int descriptor);

/// Replaces `peer_stall_ms` for a greeted connection with twelve election timeouts, at least 12 s.
/// The kernel counts on while this process is paused, so it must wait for longer than `link_watch`.
/// A shard's connection gets at least 30 s: its end would end all connections to the node, and the
/// main pair notices a dead node.
void outlast_link_timeout(int descriptor, std::uint64_t election_ns, bool of_shard) noexcept;

/// Returns whether bytes have arrived that were not read yet.
[[nodiscard]] bool has_unread(int descriptor) noexcept;

/// Ends both directions at once, whoever owns the descriptor: what waits to be sent is lost.
void cut(int descriptor) noexcept;

/// One call to the kernel sends at most so many pieces.
inline constexpr std::size_t send_pieces_max = 64;

/// So many bytes as the socket takes or has without waiting. 0 also at its end, and after an error.
[[nodiscard]] std::size_t send_now(int descriptor, std::span<const byte_view> pieces) noexcept;
[[nodiscard]] std::size_t receive_now(int descriptor, byte_span into) noexcept;

/// Accepts on a thread of its own, so that running out of descriptors costs pauses and not a core.
class peer_acceptor {
 public:
  using taker = std::function<void(peer_socket_ptr)>;

  /// `listener` is a listening socket, the acceptor's from now on. `take` is called on its thread.
  peer_acceptor(int listener, taker take);
  /// Waits for its thread, which does not block.
  ~peer_acceptor();

  /// Nobody is let in before; connections wait in the kernel.
  void begin();
  /// One of those given to `take` is looked after. While `accepted_max` are not, no more are let
  /// in.
  void looked_after() noexcept { unseen_.fetch_sub(1, std::memory_order_relaxed); }
  static constexpr int accepted_max = 64;

 private:
  void run();

  std::atomic<int> unseen_{0};
  int listener_;
  int end_; // an eventfd
  taker take_;
  std::thread thread_;
};

/// Looks hosts up and connects, each on a thread of its own: one that cannot be found delays nobody
/// else. As many at a time as its user asks for.
class peer_dialler {
 public:
  /// What was dialled as `call`: a connection, or null and a sentence why not.
  using taker = std::function<void(std::uint64_t call, peer_socket_ptr, std::string)>;

  /// `take` is called on other threads, one at a time, once for each dial.
  explicit peer_dialler(taker take) : shared_(std::make_shared<shared>()) {
    shared_->take = std::move(take);
  }
  /// Nobody hears of what is under way; a thread that waits for names ends by itself.
  ~peer_dialler();

  /// `address` is host:port.
  void dial(std::uint64_t call, const std::string& address);

 private:
  struct shared {
    std::mutex guard;
    taker take; // empty: the dialler is gone
    void tell(std::uint64_t call, peer_socket_ptr socket, std::string failure);
  };
  std::shared_ptr<shared> shared_;
};

} // namespace lance::actors
