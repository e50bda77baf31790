// One thread that reads and writes HTTP connections, and answers probes without any other thread.
//
// Each listening socket has a loop. The health port has a second loop without a listener, which
// takes over every connection that begins TLS or asks for the console. So handshakes and open pages
// cost probes and scrapes neither time nor places.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <thread>

#include "actors/auth/tls_source.hpp"
#include "actors/net/listener.hpp"
#include "actors/ops/http_answers.hpp"
#include "actors/ops/http_site.hpp"
#include "actors/ops/http_workers.hpp"
#include "runtime/descriptor.hpp"

namespace lance::actors {

class http_loop;

/// The objects behind the pointers outlive the loop.
struct http_loop_options {
  std::function<http_answer(const http_request& request)> answer;
  http_site* site = nullptr;
  const tls_source* tls = nullptr;
  /// A loop that listens needs a second loop if it has `site` or `tls`.
  http_loop* second = nullptr;
  /// A further connection replaces the one that has been silent for longest. Load balancers keep a
  /// few connections each.
  std::size_t connections_max = 256;
};

class http_loop {
 public:
  /// Makes a second loop, whose thread starts with its first connection.
  explicit http_loop(http_loop_options options);
  /// Takes over the listening socket, and starts the threads.
  http_loop(http_loop_options options, const listening_socket& listener);
  ~http_loop();
  http_loop(const http_loop&) = delete;
  http_loop& operator=(const http_loop&) = delete;

  [[nodiscard]] const std::string& address_text() const noexcept { return address_; }

 private:
  struct connection;
  struct mailbox;

  void run();
  [[nodiscard]] bool take_mail();
  void accept_some();
  void adopt(connection&& from_listener);
  void begin(connection&& fresh);
  bool make_room();
  void on_event(connection& of);
  void read_some(connection& from);
  void go_on(connection& with);
  void route(connection& from);
  [[nodiscard]] http_reply await_answer(connection& of);
  [[nodiscard]] http_answer answer(const http_message& asked, const http_peer& peer) const;
  void reply(connection& to, const http_answer& what);
  void send_some(connection& to);
  void end(connection& which);
  void on_time(connection& of);

  const http_loop_options options_;
  const std::string machine_;
  const std::shared_ptr<mailbox> mail_;
  std::string address_;
  runtime::descriptor listener_;
  runtime::descriptor spare_; ///< A probe gets this descriptor when the process has no other.
  std::list<connection> connections_;
  std::uint64_t numbers_ = 0;
  std::size_t unsent_bytes_ = 0;
  bool out_of_descriptors_ = false;
  http_workers workers_;
  std::thread thread_;
};

} // namespace lance::actors
