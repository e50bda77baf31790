// An actor address whose messages wait in a queue until the simulator delivers them. It needs
// neither a scheduler nor an actor system.
#pragma once

#include <deque>
#include <utility>

#include <caf/actor.hpp>
#include <caf/behavior.hpp>
#include <caf/mailbox_element.hpp>

namespace lance::sim {

class mailbox {
 public:
  mailbox();
  /// Later messages to the address are dropped.
  ~mailbox();
  mailbox(const mailbox&) = delete;
  mailbox& operator=(const mailbox&) = delete;

  [[nodiscard]] const caf::actor& address() const noexcept { return address_; }
  [[nodiscard]] bool empty() const noexcept { return queue_.empty(); }

  template <class What>
  void post(What&& what) {
    queue_.push_back(
        caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, std::forward<What>(what)));
  }
  /// Passes each message to `tap`, if there is one, and then to `handlers`. A message without a
  /// handler is dropped. Returns false if there was no message.
  bool deliver(caf::behavior& handlers, caf::behavior* tap = nullptr);

 private:
  class endpoint;

  std::deque<caf::mailbox_element_ptr> queue_;
  caf::actor address_;
};

} // namespace lance::sim
