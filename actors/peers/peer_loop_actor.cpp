#include "actors/peers/peer_loop_actor.hpp"

#include <thread>
#include <utility>

namespace lance::actors {

namespace {

using caf::io::network::default_multiplexer;

// CAF keeps its epoll set to itself; what an explicit instantiation names is not checked.
using socket_member = caf::io::network::native_socket default_multiplexer::*;
socket_member epoll_set();
template <socket_member Member>
struct finder {
  friend socket_member epoll_set() { return Member; }
};
template struct finder<&default_multiplexer::epollfd_>;

/// So often it looks before clients, disks and timers have their turn: to hear a batch, and to
/// answer.
constexpr int looks_per_turn = 2;
/// The sockets of ended brokers are closed within a few looks.
constexpr int last_looks_max = 64;

} // namespace

peer_multiplexer& peer_multiplexer::make_another() {
  return *others_.emplace_back(std::make_unique<peer_multiplexer>(&system()));
}

bool peer_multiplexer::turn(runtime::lane& home) {
  due_ = false;
  if (poll_once(false))
    return due_ = true; // there may be more
  if (!std::exchange(awaited_, true))
    home.io().await_readable(this->*epoll_set(), *this);
  return false;
}

void peer_multiplexer::exec_later(caf::resumable* what) {
  if (std::this_thread::get_id() == thread_id())
    due_ = true; // CAF keeps it beside the epoll set
  default_multiplexer::exec_later(what);
}

void peer_multiplexer::complete(std::int32_t, bool) {
  awaited_ = false;
  due_ = true;
}

peer_loop_actor::peer_loop_actor(caf::actor_config& config, peer_multiplexer& loop,
                                 std::promise<void>& begun)
    : resident_actor<>(config), loop_(loop), begun_(begun) {}

caf::behavior peer_loop_actor::make_behavior() {
  loop_.thread_id(std::this_thread::get_id());
  begun_.set_value();
  return {[](caf::unit_t) {}}; // it is told to end, and nothing else
}

// CAF keeps the socket of an ended broker until a write that was under way has failed.
void peer_loop_actor::on_exit() {
  for (int left = last_looks_max; left > 0 && loop_.poll_once(false);)
    --left;
}

bool peer_loop_actor::poll() {
  const auto got = take_messages();
  if (got == mail::ended)
    return true;
  if (const auto now = home_lane().turns(); std::exchange(turn_, now) != now)
    looks_ = 0;
  const bool looks = loop_.due() && looks_++ < looks_per_turn;
  return (looks && loop_.turn(home_lane())) || got == mail::some;
}

bool peer_loop_actor::ready() const {
  return resident_actor<>::ready() || loop_.due();
}

} // namespace lance::actors
