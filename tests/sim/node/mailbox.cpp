#include "tests/sim/node/mailbox.hpp"

#include <caf/actor_cast.hpp>
#include <caf/actor_config.hpp>
#include <caf/make_actor.hpp>
#include <caf/monitorable_actor.hpp>

namespace lance::sim {

class mailbox::endpoint final : public caf::monitorable_actor {
 public:
  endpoint(caf::actor_config& config, mailbox* of) : monitorable_actor(config), owner(of) {}

  using abstract_actor::enqueue;
  void enqueue(caf::mailbox_element_ptr what, caf::execution_unit*) override {
    if (owner != nullptr)
      owner->queue_.push_back(std::move(what));
  }

  mailbox* owner;
};

mailbox::mailbox() {
  caf::actor_config config;
  address_ = caf::make_actor<endpoint, caf::actor>(1, caf::node_id{}, nullptr, config, this);
}

mailbox::~mailbox() {
  static_cast<endpoint*>(caf::actor_cast<caf::abstract_actor*>(address_))->owner = nullptr;
}

bool mailbox::deliver(caf::behavior& handlers, caf::behavior* tap) {
  const bool had_messages = !queue_.empty();
  while (!queue_.empty()) {
    const auto next = std::move(queue_.front());
    queue_.pop_front();
    if (tap != nullptr)
      (*tap)(next->content());
    handlers(next->content());
  }
  return had_messages;
}

} // namespace lance::sim
