// This class handles AskMirror (67). Each request that needs the source gets a thread and
// connections of its own. Only the mirror actor calls the functions, and only the destructor
// blocks.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "actors/messages/control_request.hpp"
#include "actors/mirror/link_thread.hpp"

namespace lance::actors::mirror {

class link_requests {
 public:
  /// Any thread may call `reply`. `means` outlives the object.
  link_requests(const link_means& means, std::function<void(control_reply)> reply);

  /// Queues a request, or rejects it if the queue is full. Each request gets one response.
  /// `asked.link` must have all fields of the link, not only its name.
  void ask(const reply_address& from, wire::ask_mirror_request asked);
  void refuse(const reply_address& to, errc code, const std::string& sentence) const;
  void answer(const reply_address& to, byte_view payload) const;
  /// Removes the threads that have ended, and starts the next requests.
  void advance();
  /// Refuses the requests that wait, and stops the threads.
  void stop();
  [[nodiscard]] bool is_idle() const noexcept;

 private:
  struct queued_request {
    reply_address from{};
    wire::ask_mirror_request asked{};
    std::uint64_t since_ns = 0;
  };
  struct queue {
    std::deque<queued_request> waiting;
    std::vector<std::unique_ptr<link_thread>> threads;
  };
  void advance(queue& some);
  void work_on(link_thread& thread, const queued_request& what) const;

  const link_means& means_;
  const std::function<void(control_reply)> reply_;
  queue of_clients_; ///< `has_topic` requests of any client, which must not delay operators.
  queue of_operators_;
};

} // namespace lance::actors::mirror
