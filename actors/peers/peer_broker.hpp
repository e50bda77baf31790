// One connection to another node, on CAF's middleman: encryption, greeting, frames in to whom they
// concern, frames out in order. Spawned by the directory of peers for every connection, accepted or
// dialled; ends with it.
//
// Runs on the middleman's thread, as the directory does. A connection of a shard's pair is greeted
// there, and then continues with another broker on that shard's multiplexer. Bounded:
// `peer_untaken_max` in, what its writers keep to (`peer_unsent_max`) out.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include <caf/io/broker.hpp>
#include <caf/io/network/default_multiplexer.hpp>

#include "actors/messages/cluster_messages.hpp"
#include "actors/peers/link_watch.hpp"
#include "actors/peers/peer_book.hpp"
#include "actors/peers/peer_redial.hpp"
#include "actors/peers/peer_socket.hpp"
#include "actors/peers/peer_stream.hpp"
#include "runtime/clock.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

/// Encryption and greeting together: two round trips, and a node that is busy starting.
inline constexpr std::uint64_t peer_greeting_ns = 5 * s_in_ns;
/// A refusal is to arrive: its reader hangs up. Who does not within this time is hung up on.
inline constexpr std::uint64_t peer_parting_ns = 1 * s_in_ns;
/// Bytes handed on to other actors and not taken by them, of one lane of one
/// peer, all pairs together: a few of the largest frames. Beyond it the lane is not read.
inline constexpr std::uint64_t peer_untaken_max = 64 * MiB;
using untaken_bytes = std::shared_ptr<std::atomic<std::uint64_t>>;

/// A greeted connection on its way from the middleman's thread to a shard's lane.
struct peer_handover {
  peer_socket_ptr socket;
  peer_stream stream;
  std::vector<std::byte> early; ///< The greeting broker has read these bytes behind the hello.
  node_id peer;
};

/// How a broker begins.
struct peer_call {
  std::uint64_t number = 0; ///< of the connection; its link's, once greeted
  peer_socket_ptr socket;
  std::optional<peer_redial::line> dialled; ///< nothing: it was accepted
  std::string host{};                       ///< that was dialled
  wire::peer_hello own{};                   ///< of this node; a dialler's first word
  std::shared_ptr<const std::map<node_id, std::string>> hosts{}; ///< that certificates are to bear
  std::shared_ptr<const runtime::tls_context> tls{};             ///< null: not encrypted
  std::shared_ptr<const peer_routes> routes{};
  caf::actor directory{};
  std::uint64_t election_ns = s_in_ns;
  /// A shard's broker gets these two instead of `socket` and `tls`.
  std::shared_ptr<peer_handover> handover{};
  untaken_bytes untaken{};
  bool allows_plaintext = false; ///< An accepted connection may begin without TLS.
};

/// Broker to directory: it was greeted. Answered by peer_verdict; it reads no further before.
struct peer_heard {
  std::uint64_t number = 0;
  peer_greeting greeting;
  std::string from{}; ///< The other side has this IP address.
};
/// Directory to broker: the answer; later only with a refusal, when the table has changed.
struct peer_verdict {
  std::optional<wire::peer_refusal> refusal;
  wire::peer_hello own{};
  untaken_bytes untaken{}; ///< of the lane, whichever connection brought them
  bool hands_over = false; ///< The broker ends, and its last word has the connection.
};
/// Broker to directory: its last word.
struct peer_ended {
  std::uint64_t number = 0;
  std::optional<wire::peer_refusal> refusal; ///< either side's
  bool refused_us = false;                   ///< it was theirs
  bool silent = false;                       ///< nothing was heard from there for too long
  std::string words;                         ///< for the log
  std::optional<node_id> claimed;            ///< who it said it is
  std::string from;                          ///< the other side's IP address
  std::shared_ptr<peer_handover> handover;   ///< The connection lives on, unless this is null.
  bool lacks_tls = false; ///< The other side answered a TLS handshake in plaintext.
};
/// A broker's or the directory's own: time to look.
struct peer_look {
  std::uint64_t round = 0;
};

class peer_broker final : public caf::io::broker {
 public:
  /// The host of `config` is the multiplexer that runs the broker, and `metrics` is that thread's.
  peer_broker(caf::actor_config& config, peer_call call, runtime::metric_set& metrics);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "peer"; }

  // CAF's brokers know only the middleman's multiplexer. These three keep this one on its own.
  using caf::io::broker::enqueue;
  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit*) override;
  void launch(caf::execution_unit*, bool lazy, bool hide) override;
  resume_result resume(caf::execution_unit*, std::size_t messages_max) override;

 private:
  enum class stage : std::uint8_t {
    greeting, ///< encryption too
    judged,   ///< the directory is asked; nothing is read
    open,
    parting, ///< a refusal is on its way; what comes is not looked at
    ended,
  };

  void begin();
  void add_socket(peer_socket& socket);
  void hand_over();
  void take_over();
  void take(byte_view bytes);
  void take_frames(byte_view bytes);
  void take(peer_frame& frame);
  void read_bulk();
  void fit_reads(std::size_t came);
  void take_greeting(const peer_frame& frame);
  void take_messages(peer_frame& frame);
  void take(const peer_verdict& verdict);
  void hand_on();
  [[nodiscard]] peer_hold hold(std::uint64_t bytes);
  void write(wire::peer_kind kind, byte_view body);
  void flush();
  void send_directly();
  [[nodiscard]] std::size_t send_some(std::span<const byte_view> pieces);
  void acknowledge(std::size_t gone);
  void look();
  void look_for_silence(std::uint64_t now_ns);
  void look_after(std::uint64_t ns, peer_look what);
  void refuse(wire::refusal_reason why, std::string sentence);
  void refuse(wire::peer_refusal refusal);
  void insecure();
  void end(std::string words);
  void steer();

  caf::io::network::default_multiplexer& loop_;
  const bool on_shard_;
  peer_call call_;
  runtime::metric_set& metrics_;
  runtime::real_clock clock_;
  caf::io::connection_handle socket_;
  int descriptor_ = -1; // the scribe's; -1 once it is closed
  peer_stream stream_;
  std::shared_ptr<const void> lent_buffer_; ///< Has the bytes that read_bulk() is parsing.
  stage stage_ = stage::greeting;
  std::uint64_t began_ns_ = 0; // this stage
  std::uint64_t said_ns_ = 0;
  std::optional<link_watch> watch_; // Only the greeted main control connection has one.
  std::size_t read_bytes_ = 0;      // one read's at most
  bool reading_ = true;
  bool looks_again_ = false;     // whether what was handed on has been taken
  bool graceful_ = false;        // what waits to be sent is sent yet
  std::vector<std::byte> early_; // behind the greeting, while it is judged

  node_id peer_;
  wire::peer_lane lane_ = wire::peer_lane::control;
  struct writer {
    caf::actor who;
    std::uint64_t bytes;
  };
  std::deque<writer> writers_; // of what is not told yet, then of what waits in the stream
  std::size_t untold_ = 0;     // writes
  std::uint64_t untold_bytes_ = 0;
  std::vector<peer_messages> heard_; // by shard, of this turn
  std::vector<std::uint64_t> heard_bytes_;
  untaken_bytes untaken_;
  peer_ended last_word_;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_heard)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_verdict)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_look)
