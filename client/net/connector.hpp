// Finds a server that answers among those configured, and from there the leader of a log: whoever
// leads it serves it without another node between. Shared by everything of this library that holds
// a connection: each part has a connector of its own. One thread at a time.
//
// Every node of a cluster serves every client, by handing on what another one leads. So a leader
// that cannot be reached from here (its address is one behind a NAT, say) is no trouble: the node
// that answers stays.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/net/backoff.hpp"
#include "client/net/channel.hpp"
#include "client/net/connection.hpp"
#include "client/net/token_source.hpp"

namespace lance::wire {
struct hello_reply;
}

namespace lance::client {

class known_cluster;

/// Only servers of another cluster than before are at the addresses that were named.
inline constexpr errc other_cluster = errc::bad_config;

/// What servers offer (Hello) that know Kafka's record batches and take them.
inline constexpr std::string_view record_batches_feature = "record_batches";
/// The failure of a request that needs it.
[[nodiscard]] failure lacks_record_batches(std::string_view node, std::string_view topic = {});

/// Waits for `until.left()` and asks then whether `until` has passed: it may be given up before its
/// time.
using dialer =
    std::function<outcome<std::unique_ptr<transport>>(const endpoint& where, deadline until)>;

/// Sends a payload of Authenticate, and returns the text of the reply if the server accepts it.
using login_exchange = std::function<outcome<std::string>(std::string_view payload)>;
/// Carries out a login of several messages. Several threads may call it at once.
using login_procedure = std::function<outcome<>(const login_exchange& exchange)>;

struct connection_options {
  std::vector<endpoint> servers{{"127.0.0.1", default_port}};
  /// Per server tried.
  std::chrono::milliseconds connect_timeout{10'000};
  /// From a request to its answer, reconnects included.
  std::chrono::milliseconds request_timeout{30'000};
  backoff_options retry;
  /// A log may get another leader without a word to its clients, whom the old one goes on serving
  /// by handing on. So a connection is given up for a new look after this time. A minute: what a
  /// look costs, some round trips, is nothing then.
  std::chrono::milliseconds leader_look{60'000};
  /// A leader that stands still keeps its connections. After so long without the answer that is
  /// due, another server is asked who leads by now; where none knows of another leader, asked again
  /// after twice the time. A second: long beside a flush, short beside an election.
  std::chrono::milliseconds leader_silence{1'000};
  /// Shown on every connection before anything else; empty: none is.
  std::string token = {};
  dialer dial = &client::dial; ///< the seam for tests and for encrypted streams
  /// For so long a connection that finds only servers of another cluster is tried again: addresses
  /// change hands faster than names are looked up anew.
  std::chrono::milliseconds other_cluster_patience{10'000};
  /// Whoever is given the same one works with the same cluster. Null: each producer, consumer and
  /// admin stays with the cluster that it began with.
  std::shared_ptr<known_cluster> cluster = nullptr;
  /// Nothing that is asked with these options takes longer than until then, however many questions
  /// and connections it needs. For who has to answer by then; the time-outs above still hold.
  deadline until = deadline::never();
  /// Servers show this name in their list of clients, cut to 80 bytes. If it is empty, they show
  /// the name of the program.
  std::string client_id = {};
  /// If this procedure is set, it logs each connection in, and `token` is not used.
  login_procedure log_in = nullptr;
  /// If this source is set, each connection asks it for the token and ignores `token`. The client
  /// replaces a connection before its JWT expires.
  token_function token_source = nullptr;
};

/// The options with a cluster to stay with, where they name none.
[[nodiscard]] connection_options of_one_cluster(connection_options options);

class connector {
 public:
  explicit connector(const connection_options& options);

  /// Tries each server once, the last good one first, as far as there is time: each gets half of
  /// what is left. With a log, goes on to its leader when the server names one that can be reached.
  /// After a request for a leader was refused, a server that names one goes before those that do
  /// not: they may be cut off from it.
  /// Servers of another cluster than the known one are passed over: other_cluster, where no other
  /// one is left. topic_not_found: the log's number is another topic's by now. The failure is the
  /// last server's. Blocks.
  [[nodiscard]] outcome<std::unique_ptr<channel>> connect(deadline until,
                                                          std::optional<log_id> log = {});

  /// The server last connected to answers Hello, so that connecting again finds another leader, if
  /// there is one. Servers of LWP v1 do not.
  [[nodiscard]] bool finds_leaders() const noexcept { return finds_leaders_; }

  /// What that server offers (Hello).
  [[nodiscard]] bool offers(std::string_view feature) const;

  /// The longest payload that it takes; 0: it does not say.
  [[nodiscard]] std::uint64_t payload_limit() const noexcept { return payload_limit_; }

  /// It is time to connect again, to see whether another node leads the log by now. Never where
  /// nobody told a leader, unless the connection's token expires and a new login is due.
  [[nodiscard]] bool wants_look() const noexcept {
    return deadline::now_ns() >= look_at_ns_ || next_login_.passed();
  }

  /// Of the log last connected for: the address of its leader, if another server knows a newer one
  /// than when this line was made. Blocks, for a second at most.
  [[nodiscard]] std::optional<std::string> successor(const channel& silent);

  /// Another server knows a leader of this log: the way to it may be cut from this one alone.
  /// Blocks, for a second at most.
  [[nodiscard]] bool others_know(log_id log, const channel& current) const;
  /// The server of this connection answers no new one either, and another server does. Blocks, for
  /// two seconds at most.
  [[nodiscard]] bool stands_still(const channel& silent);

  /// Begin with this one next time: a server named it as the leader. Text as in NOT_LEADER replies;
  /// ignored when it is no address.
  void prefer(std::string_view address);

  /// What the server answered to a request for a leader; errc{}: it was done. True after two
  /// seconds of forward_failed, which is more than an election takes: the server may be cut off
  /// from the others, and the next connect() begins with another one.
  bool answered(errc refusal) noexcept;

  /// The next connect() begins with the server after the current one.
  void skip() noexcept;

  /// The cluster of the server last connected to; empty where it named none.
  [[nodiscard]] const std::string& cluster() const noexcept { return named_; }
  /// It did something for us: from now on no other cluster will do.
  void settle();

 private:
  connection_options options_;
  struct greeted;
  [[nodiscard]] outcome<greeted> reach(const endpoint& where, std::optional<log_id> log,
                                       deadline until) const;
  [[nodiscard]] outcome<> authenticate(channel& line, std::string_view token, deadline until) const;
  [[nodiscard]] outcome<std::optional<wire::hello_reply>>
  greet(std::optional<log_id> log, channel& line, deadline until) const;
  [[nodiscard]] outcome<> judge(const wire::hello_reply& told, const channel& line) const;
  [[nodiscard]] failure among_strangers(failure stranger);
  [[nodiscard]] std::unique_ptr<channel> take(greeted from, std::optional<log_id> log,
                                              deadline until);
  void learn_from(const greeted& server);
  [[nodiscard]] std::unique_ptr<channel> go_on(greeted from, log_id log, deadline until);
  [[nodiscard]] std::optional<wire::hello_reply> ask_others(std::optional<log_id> log,
                                                            const channel& current) const;
  std::vector<endpoint> servers_; ///< rotated: the one to try first is at current_
  std::size_t current_ = 0;
  log_id log_{};                  ///< last connected for, where finds_leaders_
  std::optional<node_id> leader_; ///< then
  bool finds_leaders_ = false;
  std::string named_;                    ///< the cluster of the server last connected to
  std::vector<std::string> features_;    ///< of the same
  std::uint64_t payload_limit_ = 0;      ///< of the same
  std::uint64_t strangers_since_ns_ = 0; ///< only servers of another cluster answer; 0: not so
  std::uint64_t look_at_ns_ = ~std::uint64_t{0};
  deadline next_login_ = deadline::never(); ///< The last connection has this next_login().
  std::uint64_t leaderless_since_ns_ = 0;   ///< 0: the last request was done
  bool began_ = false;                      ///< with the server that others of this cluster know
  bool served_ = true;                      ///< the current one has, and the others know
  std::optional<endpoint> out_of_reach_;    ///< a leader; not tried again before
  std::uint64_t out_of_reach_until_ns_ = 0;
};

/// Name and version of this library, as servers log it.
[[nodiscard]] std::string_view library_version() noexcept;

} // namespace lance::client
