// Simulates more connections than receive buffers, with and without TLS. Connection, protocol and
// encrypted stream are the product's classes. The test plays reactor, network actor and clients, in
// an order that the seed decides.
#include <array>
#include <cerrno>
#include <ctime>
#include <deque>

#include <catch2/catch.hpp>

#include "actors/net/secure_stream.hpp"
#include "tests/actors/net/connection_bench.hpp"
#include "tests/runtime/certificates.hpp"
#include "tests/sim/random_stream.hpp"

namespace lance::actors {
namespace {

namespace receive_pools {

using sim::random_stream;

constexpr int frames_each = 12;

struct tls_contexts {
  std::shared_ptr<const runtime::tls_context> server;
  std::shared_ptr<const runtime::tls_context> client;
};

tls_contexts make_contexts() {
  const runtime::testing::certificate_directory home;
  const runtime::testing::certificate ca{home.path, {.name = "ca", .authority = true}};
  const runtime::testing::certificate node{home.path, {.name = "node"}, &ca};
  std::string why;
  const auto server = runtime::tls_context::make_server(
      {.cert = node.cert_path, .key = node.key_path}, std::time(nullptr), why);
  const auto client = runtime::tls_context::make_client({.ca = ca.cert_path}, why);
  INFO(why);
  REQUIRE(server);
  REQUIRE(client);
  return {*server, *client};
}

/// Counts the events without which a run would prove nothing.
struct shortages {
  int receive = 0;
  int plain = 0;
  int cipher = 0;
  int evictions = 0;
};

/// As in a node, the lane has as many plain buffers as receive buffers.
struct lane_pools {
  lane_pools(std::uint32_t count, shortages& counted)
      : receive(test::pool_of(count, secure_buffer_bytes)),
        plain(test::pool_of(count, secure_buffer_bytes)),
        cipher(test::pool_of(1, secure_buffer_bytes)), seen(counted) {}

  std::unique_ptr<runtime::buffer_pool> receive;
  std::unique_ptr<runtime::buffer_pool> plain;
  std::unique_ptr<runtime::buffer_pool> cipher;
  shortages& seen;
  test::bytes scratch = test::bytes(secure_buffer_bytes); ///< The clients' TLS sessions write here.
};

enum class habit : std::uint8_t { reads, never_reads, vanishes };

/// A client that pipelines batches and requests in torn pieces, and the node's end of its socket.
class pipelining_client final : public secure_host {
 public:
  pipelining_client(lane_pools& pools, habit does, const tls_contexts* tls, random_stream& random)
      : pools_(pools), does_(does) {
    for (std::uint64_t id = 1; id <= frames_each; ++id)
      add_frame(id, random);
    if (tls == nullptr) {
      outgoing_ = frames_;
      return;
    }
    bench_.client.close(); // The bench has begun a connection without TLS.
    bench_.run();
    REQUIRE(bench_.client.begin(bench_.socket, 99, secure_, tls->server));
    bench_.client.client.payload_limit = 1 * MiB;
    tls_.emplace(runtime::tls_session::connect(tls->client, "localhost").value());
    tls_->begin();
    unencrypted_ = frames_;
    encrypt();
  }

  void turn(random_stream& random) {
    if (!bench_.client.open())
      return;
    if (does_ == habit::vanishes && bench_.replies >= frames_each / 3 &&
        !std::exchange(vanished_, true))
      bench_.socket.stream->receive_ended(-ECONNRESET);
    send_piece(random.between(1, 3 * small_frame_bytes));
    if (waits_for_plain_ && pools_.plain->lent() < pools_.plain->count()) {
      waits_for_plain_ = false;
      resumes_ = true;
    }
    if (random.coin()) {
      for (const auto& each : std::exchange(bench_.batches, {}))
        bench_.complete(each.batch.from);
      for (const auto& each : std::exchange(bench_.requests, {}))
        bench_.answer(each, "done");
    }
    const bool shakes_hands = tls_ && tls_->state() == runtime::tls_state::handshake;
    run(random.coin() && (does_ != habit::never_reads || shakes_hands));
  }
  void pass(std::uint64_t ns) { bench_.now += ns; }
  void sweep(connection::scarcity wanted) {
    pools_.seen.evictions += bench_.client.sweep(bench_.now, 0, wanted) ? 1 : 0;
    run(false);
  }
  [[nodiscard]] std::size_t unread_buffers() const { return bench_.client.receive_buffers(); }
  [[nodiscard]] bool awaits_replies() const {
    return does_ == habit::reads && (bench_.replies < frames_each || !bench_.socket.unsent.empty());
  }
  void check_and_close() {
    if (does_ == habit::reads)
      CHECK(bench_.heard() == expected_);
    bench_.client.close();
    run(false);
  }

  // -- secure_host
  runtime::buffer_ref plain_buffer() override { return pools_.plain->take(); }
  runtime::buffer_ref cipher_buffer() override {
    auto buffer = pools_.cipher->take();
    pools_.seen.cipher += buffer ? 0 : 1;
    return buffer;
  }
  void wants(secure_stream&) override {
    waits_for_plain_ = true;
    ++pools_.seen.plain;
  }
  void again(secure_stream&) override { resumes_ = true; }
  void secured(secure_stream&, std::uint64_t) override {}
  void insecure(secure_stream&, runtime::tls_fault) override { CHECK(vanished_); }
  [[nodiscard]] std::uint64_t now_ns() const override { return bench_.now; }

 private:
  void add_frame(std::uint64_t id, random_stream& random) {
    const bool batch = random.coin();
    const test::bytes payload(random.between(1, 6000));
    const auto at = frames_.size();
    frames_.resize(at + wire::frame_header_bytes + payload.size());
    wire::encode_frame(batch ? wire::ingest_header(log_id{5}, id, 1, 1)
                             : wire::control_header(wire::command::list_topics),
                       test::connection_bench::sums, payload, byte_span{frames_}.subspan(at));
    expected_.push_back(batch ? "ack " + std::to_string(id) : "reply done");
  }

  /// As with a reactor, bytes stay in the socket while it is paused or the pool is empty.
  void send_piece(std::size_t most) {
    const auto size = std::min(most, outgoing_.size() - sent_);
    if (size == 0 || vanished_ || !bench_.socket.receiving)
      return;
    auto buffer = pools_.receive->take();
    if (!buffer) {
      ++pools_.seen.receive;
      return;
    }
    std::copy_n(outgoing_.data() + sent_, size, buffer.data());
    sent_ += size;
    bench_.socket.stream->received(std::move(buffer), static_cast<std::uint32_t>(size));
  }

  /// Does the lane's work for this connection until none is left.
  void run(bool client_reads) {
    auto& socket = bench_.socket;
    while (!bench_.client.free()) {
      if (socket.closing) {
        socket.unsent = {};
        socket.stream->stream_closed();
      } else if (std::exchange(resumes_, false)) {
        secure_.resume();
      } else if (std::exchange(bench_.active, false)) {
        bench_.work();
      } else if (client_reads && !socket.unsent.empty()) {
        read(std::exchange(socket.unsent, {}));
        socket.stream->sent(0);
      } else {
        return;
      }
    }
  }

  void read(byte_view arrived) {
    if (tls_)
      arrived = byte_view{pools_.scratch}.first(tls_->read(arrived, pools_.scratch));
    bench_.out.insert(bench_.out.end(), arrived.begin(), arrived.end());
    if (tls_)
      encrypt();
  }

  /// The session takes the frames only after its handshake.
  void encrypt() {
    while (const auto size = tls_->write(unencrypted_, pools_.scratch))
      outgoing_.insert(outgoing_.end(), pools_.scratch.data(), pools_.scratch.data() + size);
  }

  lane_pools& pools_;
  habit does_;
  secure_stream secure_{*this};
  test::connection_bench bench_;
  std::optional<runtime::tls_session> tls_;
  test::bytes frames_;
  byte_view unencrypted_;
  test::bytes outgoing_;
  std::size_t sent_ = 0;
  std::vector<std::string> expected_;
  bool vanished_ = false;
  bool resumes_ = false;
  bool waits_for_plain_ = false;
};

/// Runs fifteen clients on `buffers` receive buffers. `tls` is null for connections without TLS.
void simulate(std::uint64_t seed, std::uint32_t buffers, const tls_contexts* tls, shortages& seen) {
  INFO("seed " << seed);
  constexpr auto round_ns = 5 * ms_in_ns;
  constexpr std::array habits{habit::never_reads, habit::vanishes, habit::reads, habit::reads,
                              habit::reads};
  random_stream random{seed, 0};
  lane_pools pools{buffers, seen};
  std::deque<pipelining_client> clients;
  for (std::size_t at = 0; at < 15; ++at)
    clients.emplace_back(pools, habits[at % habits.size()], tls, random);
  const auto unserved = [&] {
    return std::ranges::count_if(clients, &pipelining_client::awaits_replies);
  };
  // The run ends before a client that does not read is closed without contention.
  for (auto ns = round_ns; ns < stalled_peer_ns && unserved() > 0; ns += round_ns) {
    for (auto steps = clients.size(); steps > 0; --steps)
      clients[random.below(clients.size())].turn(random);
    std::size_t unread = 0;
    for (auto& each : clients) {
      each.pass(round_ns);
      unread += each.unread_buffers();
    }
    if (ns % s_in_ns == 0) // The rule is that of network_actor::scarce_pools().
      for (auto& each : clients)
        each.sweep({.receive = unread > buffers / 2});
  }
  CHECK(unserved() == 0);
  for (auto& each : clients)
    each.check_and_close();
  CHECK(pools.receive->lent() == 0);
  CHECK(pools.plain->lent() == 0);
  CHECK(pools.cipher->lent() == 0);
}

} // namespace receive_pools

TEST_CASE("pools: more connections than receive buffers are all answered, if they read") {
  receive_pools::shortages seen;
  for (std::uint32_t seed = 0; seed < 4; ++seed)
    receive_pools::simulate(seed, 1 + seed, nullptr, seen);
  CHECK(seen.receive > 0);
  CHECK(seen.evictions > 0);
}

TEST_CASE("pools: more TLS connections than plain and cipher buffers are all answered") {
  const auto tls = receive_pools::make_contexts();
  receive_pools::shortages seen;
  for (std::uint32_t seed = 0; seed < 3; ++seed)
    receive_pools::simulate(seed, 1 + seed, &tls, seen);
  CHECK(seen.receive > 0);
  CHECK(seen.plain > 0);
  CHECK(seen.cipher > 0);
  CHECK(seen.evictions > 0);
}

} // namespace
} // namespace lance::actors
