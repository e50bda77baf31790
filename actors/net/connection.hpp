// One client connection, whatever protocol it speaks: received bytes in order, the order and credit
// of its replies, the bytes on their way out, time limits and the end. The first byte decides which
// protocol it is (protocol.hpp); that cuts requests from the bytes and encodes the replies. The
// network actor carries both.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/audit_log.hpp"
#include "actors/clients/client_activity.hpp"
#include "actors/messages/caller.hpp"
#include "actors/net/client_listener.hpp"
#include "actors/net/follower_ways.hpp"
#include "actors/net/long_reply.hpp"
#include "actors/net/received_bytes.hpp"
#include "actors/net/reply_queue.hpp"
#include "actors/net/secure_stream.hpp"
#include "runtime/reactor.hpp"
#include "wire/batch_commands.hpp"
#include "wire/control.hpp"

namespace lance::actors {

class client_protocol;
class connection;
class sasl_mechanism;

/// What the network actor does for its connections. Its thread.
class connection_host {
 public:
  /// The protocol that begins with this byte. Null: none, and the connection is closed.
  virtual std::unique_ptr<client_protocol> begin_protocol(connection& which, std::byte first) = 0;
  /// The connection has something to do as soon as the lane comes round.
  virtual void activate(connection& which) = 0;
  /// The client has said more while it waits for the answer to a request, or has hung up.
  virtual void waits_no_longer(connection& which) = 0;
  /// A buffer to gather replies in; empty when the pool is dry: wants_send_buffer() follows.
  virtual runtime::buffer_ref send_buffer() = 0;
  virtual void wants_send_buffer(connection& which) = 0;
  /// Room for the whole answer of another node, which stays until the client has taken it. False:
  /// too many lie there.
  [[nodiscard]] virtual bool keep_answer(std::size_t bytes) = 0;
  virtual void answer_gone(std::size_t bytes) = 0;
  /// So many replies have been handed to the socket: `began_ns` is when their requests were whole.
  virtual void replied(reply_kind kind, std::uint64_t began_ns, std::size_t count) = 0;
  /// The lane has worked for turn_limit_ns since it last served its sockets. Reads the clock.
  [[nodiscard]] virtual bool turn_is_over() = 0;
  /// Requests and unsent replies take much of the memory that the lane has for them.
  [[nodiscard]] virtual bool memory_is_scarce() const = 0;
  /// Sends the request to the shard of its log; connection::take() follows.
  virtual void request_run(run_request request) = 0;
  /// Nothing of the connection is left in the kernel: it may be used for another client.
  virtual void ended(connection& which) = 0;
  [[nodiscard]] virtual std::uint64_t now_ns() const = 0;

 protected:
  ~connection_host() = default;
};

/// What the network actor knows of the client at the other end; it alone changes this.
struct client_notes {
  static constexpr std::uint64_t never_ends_ns = ~std::uint64_t{0};

  std::shared_ptr<const caller> who; ///< null: unknown
  caller stranger; ///< This is the client before it has authenticated: it has only its address.
  std::shared_ptr<const caller> anonymous; ///< Other actors get this in place of a stranger.
  std::uint64_t login_edition = 0;         ///< The token was shown under this edition of the book.
  /// A request that begins at this time or later is not served, unless it is a new login. The
  /// client keeps its rights for the requests that have begun, because it would not retry a refused
  /// one.
  std::uint64_t login_ends_ns = never_ends_ns;
  std::string id; ///< The client names itself in Kafka's headers, or in Hello.
  /// The subject of the client's certificate waits here while it is no user and no login replaces
  /// it.
  std::string subject;
  bool subject_waits = false;           ///< The subject itself may be empty.
  std::string subject_refusal;          ///< The sentence says why that subject is no user.
  std::shared_ptr<sasl_mechanism> sasl; ///< A login of LWP with several messages is under way.
  audit_budget audited;
  /// Kafka's guard has checked the request in hand, so the gate passes the commands of its handler.
  bool authorized = false;
  std::uint32_t payload_limit = 0;  ///< strangers send no long requests
  wire::producer_identity producer; ///< the LWP batches from here on are its, numbered by their ids
  struct access {
    std::uint64_t edition = ~std::uint64_t{0}; ///< of the book that was asked
    std::uint32_t topic = 0;
    std::optional<errc> refusal = {};
  };
  access last_access;
  std::string quota_name;             ///< under which its bytes are counted
  std::string quota_client;           ///< cluster::client_word(); empty: its protocol has no ids
  std::string counted_as;             ///< the identity of which it is one connection
  std::uint64_t held_until_ns = 0;    ///< over quota; 0: it is not
  std::uint64_t released_ns = 0;      ///< A quota has last delayed a request until this time.
  bool over_quota_noted = false;      ///< for the request in hand
  std::uint64_t fetch = 0;            ///< the last one of many partitions; 0: none
  std::uint64_t older_fetch = 0;      ///< the last Fetch, FetchBatches or OffsetLookup; 0: none
  std::vector<log_id> fetched_topics; ///< a partition of each topic in it
  std::uint64_t leaders_seen = 0;     ///< when they were judged
  /// Kafka's session sets this while the fetches of its consumer name the rack of this node.
  std::optional<follower_ways> followers;
  wire::command asked{}; ///< the last command that its protocol has handed to the node
  /// Overlapping lookups have these fetches instead of older_fetch, one for each part.
  std::vector<std::uint64_t> part_fetches;
  std::uint64_t begun_ns = 0;
  std::size_t counted_bytes = 0;        ///< connection::held_bytes(), as the lane's sum has them
  std::size_t counted_parked_bytes = 0; ///< the same of its parked input
  unsigned failed_logins = 0;
  int descriptor = -1; ///< valid while the connection is open
  /// Its protocol is Kafka's, which remembers the partitions of its fetches, and may name more of
  /// them than LWP.
  bool wide_fetches = false;
  bool inner = false; ///< this node speaks with itself
  /// The node was full (connection_reserve.hpp), and the client has not yet said that it is `lnc`.
  /// Any request but a login or that Hello ends the connection.
  bool on_probation = false;
  const client_listener* listener = &inner_listener;
  bool encrypted = false;
  bool zero_copy_send = false;
  bool listed = false;           ///< in the list of active connections
  bool waits_for_send = false;   ///< for a send buffer
  bool waits_for_memory = false; ///< for anything else
  client_activity activity;      ///< The protocol adds to the activity too.

  [[nodiscard]] const caller& current_caller() const noexcept {
    return who != nullptr ? *who : stranger;
  }
  /// Shortens the wait of a fetch, so that the client gets no records from after its login.
  [[nodiscard]] std::uint32_t wait_ms_within_login(std::uint32_t wait_ms,
                                                   std::uint64_t now_ns) const noexcept {
    const auto left_ms = login_ends_ns > now_ns ? (login_ends_ns - now_ns) / ms_in_ns : 0;
    return left_ms < wait_ms ? static_cast<std::uint32_t>(left_ms) : wait_ms;
  }
};

class connection final : public runtime::stream {
 public:
  connection(connection_host& host, std::uint16_t network, std::uint32_t number);
  ~connection();

  /// Takes over a connected socket. The connection must be free.
  void begin(runtime::reactor& io, int socket);
  /// The same for an encrypted connection, through a stream that no other connection uses.
  /// Errors: internal; the socket is the caller's then.
  [[nodiscard]] result<> begin(runtime::reactor& io, int socket, secure_stream& through,
                               std::shared_ptr<const runtime::tls_context> context);

  // -- for the network actor
  client_notes client;
  /// Hands on what has been received, as far as credit and memory allow, and sends replies.
  void work();
  /// Takes a run of the response that is being sent. A failed run closes the connection, because
  /// the client may have the response's length.
  void take(run_response response);
  void close();
  /// Takes no further requests; closes once every reply has left.
  void drain();
  /// What others wait for at this moment.
  struct scarcity {
    bool assembly = false; ///< the buffers that a torn request holds
    bool replies = false;  ///< the buffers that a reply lies in
    bool answers = false;  ///< the room for answers of other nodes
    bool memory = false;   ///< the memory for requests and unsent replies
    bool send = false;     ///< the buffers that short replies are gathered in
    bool receive = false;  ///< the buffers that unread requests lie in
  };
  /// Ends a connection that holds the server up. True if it did.
  bool sweep(std::uint64_t now_ns, std::uint64_t idle_limit_ns, scarcity wanted);
  /// Returns whether a client of Kafka has the connection, and has sent nothing since that time.
  [[nodiscard]] bool is_silent_kafka_client(std::uint64_t since_ns) const noexcept {
    return open() && client.wide_fetches && !client.inner && last_receive_ns_ < since_ns;
  }
  /// Returns whether no request or response has been under way since that time.
  [[nodiscard]] bool is_idle(std::uint64_t since_ns) const noexcept {
    return replies_.empty() && inputs_.empty() && !sending_ && send_began_ns_ < since_ns;
  }

  /// Memory of its requests in progress and of its unsent replies, without pooled buffers.
  [[nodiscard]] std::size_t held_bytes() const noexcept;
  /// When the send began that the client has not taken yet; nothing: there is none.
  [[nodiscard]] std::optional<std::uint64_t> sending_since_ns() const noexcept {
    return sending_ ? std::optional{send_began_ns_} : std::nullopt;
  }
  /// Prepares for a long wait: unread bytes move out of the receive buffers, which others need, and
  /// no more are received until the next work(). Called within work(), while the protocol has no
  /// view of received bytes.
  void park();
  /// The wait does not take place after all.
  void unpark() noexcept { parked_ = false; }
  [[nodiscard]] bool parked() const noexcept { return parked_; }
  [[nodiscard]] const received_bytes& inputs() const noexcept { return inputs_; }
  /// How long the node has owed the client a reply without any progress, beyond the wait that was
  /// expected. Progress is seen from one call to the next: call it with each sweep.
  [[nodiscard]] std::uint64_t overdue_ns(std::uint64_t now_ns);

  [[nodiscard]] bool open() const noexcept { return handle_ != nullptr && !closing_; }
  [[nodiscard]] bool free() const noexcept { return handle_ == nullptr; }
  /// The client has closed its side of the connection.
  [[nodiscard]] bool peer_done() const noexcept { return peer_done_; }
  /// The receive buffers that its unread requests keep from other connections.
  [[nodiscard]] std::size_t receive_buffers() const noexcept { return inputs_.pooled(); }
  [[nodiscard]] std::uint32_t number() const noexcept { return number_; }
  [[nodiscard]] std::uint32_t generation() const noexcept { return generation_; }
  [[nodiscard]] reply_address address(std::uint64_t ticket) const noexcept {
    return {network_, number_, generation_, ticket};
  }
  /// Of the one request with a long reply, while it is under way.
  [[nodiscard]] reply_address body_address() const noexcept {
    return address(replies_.front_ticket() | part_mark_);
  }
  /// That request may have several commands under way. Each command that starts from now on belongs
  /// to this part, from 1 to 127, and part_of() finds the part in the ticket of its answer. Part 0
  /// stands for a command that is alone.
  void begin_part(std::size_t part) noexcept { part_mark_ = std::uint64_t{part} << part_shift; }
  [[nodiscard]] static std::size_t part_of(std::uint64_t ticket) noexcept {
    return static_cast<std::size_t>(ticket >> part_shift);
  }
  /// When the request in hand was whole.
  [[nodiscard]] std::uint64_t request_ns() const noexcept { return request_ns_; }
  /// Takes the answers to the requests of this client. There is one once a request has come.
  [[nodiscard]] client_protocol& protocol() noexcept { return *protocol_; }
  /// Answers the one request with a long reply by the payload of a control frame with this code,
  void answer(wire::command code, byte_view payload);
  /// or by an error, `CODE: sentence`.
  void refuse(errc code, std::string_view sentence);
  void refuse(std::string_view text);

  // -- for the protocol
  [[nodiscard]] std::uint64_t now_ns() const { return host_.now_ns(); }
  [[nodiscard]] reply_queue& replies() noexcept { return replies_; }
  /// Whether the next request may be read: earlier ones take few enough places and little enough
  /// memory. `protocol_bytes` is what the protocol keeps of them.
  [[nodiscard]] bool has_credit(std::size_t protocol_bytes = 0) const {
    const auto pending = replies_.pending_bytes() + protocol_bytes;
    return replies_.has_room() && (replies_.empty() || pending <= pending_bytes_min ||
                                   (pending <= pending_bytes_max && !memory_scarce_));
  }
  /// Counts a step of work on so many bytes. True: the lane's turn is over, and the protocol
  /// returns to the connection, which works again in the next one.
  [[nodiscard]] bool spend(std::size_t bytes) {
    constexpr std::size_t step_bytes = 64; // what a step costs without any bytes
    spent_bytes_ += bytes + step_bytes;
    return spent_bytes_ >= clock_check_bytes && yields();
  }
  /// A request is whole now.
  void begin_request(std::uint64_t now_ns) noexcept {
    request_ns_ = now_ns;
    client.over_quota_noted = false;
    ++client.activity.requests;
  }
  /// The request with a long reply has made progress, and may now wait for so long without a stall.
  void expect_wait(std::uint64_t wait_ns) { expected_until_ns_ = now_ns() + wait_ns; }
  /// Where the next request begins is not known: what comes is thrown away, and the connection
  /// closes once every reply has left.
  void stop_reading();
  /// Room in the send buffer; null: there is none now, and encode_replies() is called again.
  [[nodiscard]] std::byte* room(std::size_t bytes);
  /// As much of it as there is, up to so many bytes; empty: as above.
  [[nodiscard]] byte_span some_room(std::size_t bytes);
  /// Replies may be ready: work() follows.
  void activate() { host_.activate(*this); }
  /// So many replies in front, of one kind and age, are in the send buffer.
  void replied(std::size_t count = 1);
  /// Room for an answer that another node has sent. False: too many wait for slow clients.
  [[nodiscard]] bool keep_answer(std::size_t bytes);
  /// To be filled for the one request with a long reply; then send_body().
  [[nodiscard]] long_reply& body() noexcept { return body_; }
  void send_body();

  // -- runtime::stream
  void received(runtime::buffer_ref buffer, std::uint32_t size) override;
  void receive_ended(std::int32_t error) override;
  void sent(std::int32_t error) override;
  void stream_closed() override;

 private:
  static constexpr unsigned part_shift = 56;

  void reset();
  void open_with(runtime::socket_handle& handle);
  [[nodiscard]] bool yields();
  void flush();
  [[nodiscard]] bool has_send_buffer();
  void send(byte_view bytes);
  void send_piece();
  void request_runs();
  void drop_body();
  void finish_if_done();
  [[nodiscard]] bool holds_up_others(scarcity wanted) const noexcept;

  connection_host& host_;
  const std::uint16_t network_;
  const std::uint32_t number_;
  std::uint32_t generation_ = 0;
  runtime::socket_handle* handle_ = nullptr;
  std::unique_ptr<client_protocol> protocol_;
  bool closing_ = false;
  bool draining_ = false;
  bool parting_ = false;    // all is said; the peer may read it in peace
  bool peer_done_ = false;  // the peer sends no more; what it sent is answered
  bool unreadable_ = false; // where its next request begins is not known

  // in
  received_bytes inputs_;
  bool receiving_ = false;
  bool holds_request_ = false; // a whole one, which could not be handed on yet
  std::uint64_t last_receive_ns_ = 0;
  std::uint64_t request_ns_ = 0;
  std::size_t spent_bytes_ = 0; // since the clock was last read
  bool memory_scarce_ = false;  // as the host said when work() began
  bool parked_ = false;
  std::uint64_t singly_until_ns_ = 0; // it was parked lately, and receives one buffer at a time

  // out
  reply_queue replies_;
  long_reply body_;
  std::uint64_t part_mark_ = 0; // body_address() adds these bits to its ticket.
  std::size_t body_kept_ = 0;   // bytes of it, as the host was told
  bool sending_body_ = false;
  runtime::buffer_ref out_;
  std::size_t out_size_ = 0;
  bool sending_ = false;
  std::uint64_t send_began_ns_ = 0;
  std::uint64_t parting_ns_ = 0;

  // stalls
  std::uint64_t expected_until_ns_ = 0;
  std::uint64_t progress_ns_ =
      0; // the last sweep that found no reply owed, or another one in front
  std::uint64_t swept_ticket_ = 0;
};

} // namespace lance::actors
