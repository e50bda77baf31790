#include "runtime/reactor.hpp"

#include <bit>
#include <cerrno>
#include <unordered_map>
#include <vector>

#include <fcntl.h>
#include <limits>
#include <list>
#include <optional>
#include <sys/socket.h>
#include <unistd.h>

#include "runtime/check.hpp"
#include "runtime/permit_pool.hpp"
#include "runtime/types.hpp"
#include "runtime/unsent_bytes.hpp"
#include "runtime/uring.hpp"

namespace lance::runtime {

namespace {

constexpr std::uint16_t receive_group = 1;
/// Buffers at the kernel's disposal from the first connection on. It uses them in turns, and so
/// touches them all; there are more as soon as they do not suffice.
constexpr std::size_t first_provided = 32;
/// Fewer bytes between two calls of release_memory() are no load.
constexpr std::uint64_t load_bytes = 1 * MiB;

class uring_reactor;

struct listener final : operation {
  listener(uring_reactor& owner, int descriptor, acceptor& receiver)
      : home(owner), socket(descriptor), target(receiver) {}
  void complete(std::int32_t result, bool more) override;
  uring_reactor& home;
  int socket;
  acceptor& target;
  bool stopping = false;
};

class uring_stream;

/// One zero-copy send. The reactor owns it, because its notification may outlast the stream.
struct zero_copy_send final : operation {
  void complete(std::int32_t result, bool more) override;

  std::list<zero_copy_send>* list = nullptr;
  std::list<zero_copy_send>::iterator place;
  uring_stream* sender = nullptr; ///< Null after the first completion.
  std::shared_ptr<const void> owner;
  permit counted;
};

class uring_stream final : public socket_handle {
 public:
  uring_stream(uring_reactor& home, int socket, stream& owner)
      : home_(home), socket_(socket), owner_(owner), receive_(*this), send_(*this) {}

  void resume_receive() override {
    wanted_ = true;
    arm();
  }
  void pause_receive() override;
  void receive_singly(bool on) override { singly_ = on; }
  void send(byte_view data) override { send_some({&data, 1}, 0); }
  std::size_t send_some(std::span<const byte_view> pieces, std::size_t most_bytes) override;
  std::size_t send_zero_copy(std::span<const byte_view> pieces, std::size_t most_bytes,
                             const std::shared_ptr<const void>& owner) override;
  void end_sending() override;
  void close() override;

  void arm();
  void received(std::int32_t result, bool more);
  void was_sent(std::int32_t result);
  [[nodiscard]] bool idle() const noexcept { return !armed_ && unsent_.empty(); }
  [[nodiscard]] int socket() const noexcept { return socket_; }
  void finish() {
    // The kernel would keep our buffers for minutes if the peer takes no more bytes.
    if (const linger abort{1, 0}; unnotified_ && unnotified_->in_use() > 0)
      ::setsockopt(socket_, SOL_SOCKET, SO_LINGER, &abort, sizeof abort);
    ::close(socket_);
    owner_.stream_closed(); // may end the owner, never this: the reactor frees it
  }

 private:
  struct receive_operation final : operation {
    explicit receive_operation(uring_stream& s) : owner(s) {}
    void complete(std::int32_t result, bool more) override { owner.received(result, more); }
    uring_stream& owner;
  };
  struct send_operation final : operation {
    explicit send_operation(uring_stream& s) : owner(s) {}
    void complete(std::int32_t result, bool) override { owner.was_sent(result); }
    uring_stream& owner;
  };

  void submit_send();

  uring_reactor& home_;
  int socket_;
  stream& owner_;
  receive_operation receive_;
  send_operation send_;
  operation* sending_ = &send_;
  std::optional<permit_pool> unnotified_; ///< Counts the zero-copy sends that the kernel holds.
  unsent_bytes unsent_;
  bool wanted_ = false;
  bool singly_ = false;
  bool armed_ = false;
  bool cancelling_ = false;
  bool ended_ = false;
  bool closing_ = false;
};

class uring_reactor final : public reactor {
 public:
  uring_reactor(std::unique_ptr<uring> ring, buffer_pool& pool)
      : ring_(std::move(ring)), pool_(pool) {}
  ~uring_reactor() override {
    ring_.reset(); // first of all: from here on the kernel touches none of our memory
    for (auto& [handle, owned] : streams_)
      ::close(owned->socket());
  }

  result<> open() {
    const auto places = std::min<std::uint32_t>(std::bit_ceil(pool_.count()), 1U << 15);
    if (auto made = ring_->make_buffer_group(receive_group, places); !made)
      return made;
    held_.resize(places);
    for (auto place = places; place-- > 0;)
      empty_.push_back(static_cast<std::uint16_t>(place));
    return {};
  }

  void listen(int socket, acceptor& owner) override {
    // A ring answers EAGAIN for a non-blocking listener instead of waiting.
    ::fcntl(socket, F_SETFL, ::fcntl(socket, F_GETFL) & ~O_NONBLOCK);
    auto& entry = *listeners_.emplace_back(std::make_unique<listener>(*this, socket, owner));
    ring_->accept(entry, socket);
  }
  void stop_listening(int socket) override {
    for (auto& entry : listeners_)
      if (entry->socket == socket && !entry->stopping) {
        entry->stopping = true;
        ring_->cancel(*entry);
      }
  }
  socket_handle& add(int socket, stream& owner) override {
    auto made = std::make_unique<uring_stream>(*this, socket, owner);
    auto& handle = *made;
    streams_.emplace(&handle, std::move(made));
    if (provided_max_ == 0) {
      provided_max_ = std::min(held_.size(), first_provided);
      refill();
    }
    return handle;
  }
  void await_readable(int descriptor, operation& done) override {
    ring_->await_readable(done, descriptor);
  }

  bool turn() override {
    const bool any = ring_->turn();
    refill();
    return bury() || any;
  }
  void wait(std::uint64_t timeout_ns) override {
    refill();
    ring_->wait(timeout_ns);
  }
  [[nodiscard]] bool ready() const noexcept override {
    // A buffer that returned since the last turn has woken nobody: the lane was not parked yet.
    const bool can_feed = !starved_.empty() && pool_.lent() < pool_.count();
    return can_feed || ring_->ready() || !dying_.empty();
  }
  void wake() noexcept override { ring_->wake(); }
  // Buffers cannot be taken back from the kernel, but their memory can: a ring with deferred task
  // work receives only while this thread is in the kernel, so they are empty while no completion
  // waits.
  void release_memory() override {
    pool_.release_unused();
    if (std::exchange(received_bytes_, 0) >= load_bytes) {
      was_loaded_ = true;
      return;
    }
    provided_max_ = std::min(provided_max_, first_provided);
    const auto provided = held_.size() - empty_.size();
    if (was_loaded_ && ring_->capabilities().single_issuer && !ring_->ready() &&
        pool_.lent() == provided) {
      pool_.release_all();
      was_loaded_ = provided > provided_max_; // the surplus will be touched once more
    }
  }
  [[nodiscard]] uring* ring() noexcept override { return ring_.get(); }
  [[nodiscard]] std::uint64_t enters() const noexcept override { return ring_->enters(); }

  // -- for its parts ---------------------------------------------------------------------------
  buffer_ref take_received(std::int32_t result) {
    received_bytes_ += static_cast<std::uint64_t>(std::max(result, 0));
    const auto place = ring_->last_buffer();
    LANCE_CHECK(place >= 0 && static_cast<std::size_t>(place) < held_.size(), place);
    empty_.push_back(static_cast<std::uint16_t>(place));
    return std::move(held_[static_cast<std::size_t>(place)]);
  }
  [[nodiscard]] bool carries_buffer() const noexcept { return ring_->last_buffer() >= 0; }
  void starve(uring_stream& hungry) { starved_.push_back(&hungry); }
  void kill(uring_stream& dying) { dying_.push_back(&dying); }
  void forget(listener& gone, bool stopped) {
    auto& target = gone.target;
    std::erase_if(listeners_, [&](const auto& entry) { return entry.get() == &gone; });
    if (stopped)
      target.accept_stopped();
  }

 private:
  // Puts returned buffers at the kernel's disposal again and feeds who starved for want of them.
  void refill() {
    bool any = false;
    if (!starved_.empty())
      provided_max_ = std::min(2 * provided_max_, held_.size());
    while (held_.size() - empty_.size() < provided_max_) {
      auto buffer = pool_.take();
      if (!buffer)
        break;
      const auto place = empty_.back();
      empty_.pop_back();
      ring_->provide(receive_group, place, {buffer.data(), buffer.size()});
      held_[place] = std::move(buffer);
      any = true;
    }
    if (any)
      ring_->publish_provided(receive_group);
    // Whoever starved may have heard of it only after the buffers were there again.
    if (starved_.empty() || empty_.size() == held_.size())
      return;
    feeding_.swap(starved_);
    for (auto* hungry : feeding_)
      hungry->arm();
    feeding_.clear();
  }

  bool bury() {
    bool any = false;
    for (std::size_t i = 0; i < dying_.size();) {
      auto* dying = dying_[i];
      if (!dying->idle()) {
        ++i;
        continue;
      }
      dying_[i] = dying_.back();
      dying_.pop_back();
      std::erase(starved_, dying);
      dying->finish();
      streams_.erase(dying);
      any = true;
    }
    return any;
  }

 public:
  std::unique_ptr<uring> ring_;
  std::list<zero_copy_send> zero_copy_sends;

 private:
  buffer_pool& pool_;
  std::vector<buffer_ref> held_;     // by place in the kernel's buffer ring
  std::vector<std::uint16_t> empty_; // places without a buffer
  std::size_t provided_max_ = 0;
  std::uint64_t received_bytes_ = 0;   // since release_memory()
  bool was_loaded_ = false;            // since the memory of all buffers was given back
  std::vector<uring_stream*> starved_; // their receive ended because no buffer was left
  std::vector<uring_stream*> feeding_;
  std::vector<uring_stream*> dying_;
  std::vector<std::unique_ptr<listener>> listeners_;
  std::unordered_map<uring_stream*, std::unique_ptr<uring_stream>> streams_;
};

void listener::complete(std::int32_t result, bool more) {
  if (stopping) {
    if (result >= 0)
      ::close(result);
    if (!more)
      home.forget(*this, true);
    return;
  }
  const bool passing = result == -ECONNABORTED || result == -EINTR || result == -EAGAIN;
  if (result >= 0 || !passing)
    target.accepted(result);
  if (more)
    return;
  if (stopping) // decided within accepted()
    home.forget(*this, true);
  else if (result >= 0 || passing)
    home.ring_->accept(*this, socket);
  else
    home.forget(*this, false);
}

void uring_stream::arm() {
  if (armed_ || !wanted_ || ended_ || closing_)
    return;
  armed_ = true;
  home_.ring_->receive_provided(receive_, socket_, receive_group,
                                home_.ring_->capabilities().multishot_receive && !singly_);
}

void uring_stream::pause_receive() {
  wanted_ = false;
  if (armed_ && !cancelling_) {
    cancelling_ = true;
    home_.ring_->cancel(receive_);
  }
}

void uring_stream::received(std::int32_t result, bool more) {
  if (!more) {
    armed_ = false;
    cancelling_ = false;
  }
  buffer_ref buffer;
  if (home_.carries_buffer())
    buffer = home_.take_received(result);
  if (closing_)
    return;
  if (result > 0) {
    // record 1/9: bytes arrive
    owner_.received(std::move(buffer), static_cast<std::uint32_t>(result));
    if (!more)
      arm();
  } else if (result == -ENOBUFS) {
    if (!armed_)
      home_.starve(*this);
  } else if (result == -ECANCELED || result == -EINTR || result == -EAGAIN) {
    arm(); // paused; wanted again meanwhile?
  } else {
    ended_ = true;
    owner_.receive_ended(result);
  }
}

std::size_t uring_stream::send_some(std::span<const byte_view> pieces, std::size_t most_bytes) {
  LANCE_CHECK(!closing_, socket_);
  const auto taken = unsent_.take(pieces, most_bytes);
  submit_send();
  return taken;
}

std::size_t uring_stream::send_zero_copy(std::span<const byte_view> pieces, std::size_t most_bytes,
                                         const std::shared_ptr<const void>& owner) {
  if (!home_.ring_->capabilities().zero_copy_send)
    return send_some(pieces, most_bytes);
  LANCE_CHECK(!closing_, socket_);
  const auto taken = unsent_.take(pieces, most_bytes);
  if (!unnotified_)
    unnotified_.emplace();
  auto& added = home_.zero_copy_sends.emplace_front();
  added.list = &home_.zero_copy_sends;
  added.place = added.list->begin();
  added.sender = this;
  added.owner = owner;
  added.counted = unnotified_->take(std::numeric_limits<std::size_t>::max());
  sending_ = &added;
  home_.ring_->send_zero_copy(added, socket_, unsent_.message(), unsent_.flags());
  return taken;
}

// A plain send follows a failure, such as the limit of locked memory, and reports a broken socket.
void zero_copy_send::complete(std::int32_t result, bool more) {
  auto* const waiting = std::exchange(sender, nullptr);
  if (!more)
    list->erase(place);
  if (waiting != nullptr)
    waiting->was_sent(result < 0 ? -EAGAIN : result);
}

void uring_stream::submit_send() {
  sending_ = &send_;
  if (unsent_.in_one_piece())
    home_.ring_->send(send_, socket_, unsent_.front(), unsent_.flags());
  else
    home_.ring_->send(send_, socket_, unsent_.message(), unsent_.flags());
}

void uring_stream::was_sent(std::int32_t result) {
  if (result == -EINTR || result == -EAGAIN)
    result = 0;
  else if (result <= 0) {
    unsent_.clear();
    if (!closing_)
      owner_.sent(result == 0 ? -EPIPE : result);
    return;
  }
  unsent_.advance(static_cast<std::size_t>(result));
  if (closing_)
    unsent_.clear();
  else if (!unsent_.empty())
    submit_send();
  else
    owner_.sent(0);
}

void uring_stream::end_sending() {
  LANCE_CHECK(unsent_.empty(), socket_);
  ::shutdown(socket_, SHUT_WR); // of a socket that failed: receiving tells
}

void uring_stream::close() {
  if (closing_)
    return;
  closing_ = true;
  ::shutdown(socket_, SHUT_RDWR); // ends what the kernel has under way
  if (armed_ && !cancelling_) {
    cancelling_ = true;
    home_.ring_->cancel(receive_);
  }
  if (!unsent_.empty())
    home_.ring_->cancel(*sending_);
  home_.kill(*this);
}

} // namespace

result<std::unique_ptr<reactor>> make_uring_reactor(std::unique_ptr<uring> ring,
                                                    buffer_pool& receive_pool) {
  auto made = std::make_unique<uring_reactor>(std::move(ring), receive_pool);
  if (auto opened = made->open(); !opened)
    return tl::unexpected{opened.error()};
  return made;
}

} // namespace lance::runtime
