#include "client/net/channel.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>

#include "runtime/copy_bytes.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::client {

namespace {

// Room for a few hundred acknowledgements, or one fetch of the default size, per system call.
constexpr std::size_t buffer_bytes = 256 * KiB;

// Used again: a reader of many partitions holds one reply while the next one comes.
constexpr std::size_t buffers_left_max = 2;

// Free in front of what comes. A large vector begins 16 bytes behind a page, and what the kernel
// has of a reply often at one: some CPUs (AMD Zen 3 and 4) take three times as long for a copy that
// moves bytes by 1 to 31 within a page.
constexpr std::size_t front_bytes = 1 * KiB;

} // namespace

channel::channel(std::unique_ptr<transport> line, std::string node)
    : line_(std::move(line)), node_(std::move(node)),
      cutter_(wire::partitions_reply_bytes_max, wire::checksum_kind::iso_hdlc),
      buffer_(std::make_shared<buffer>(front_bytes + buffer_bytes)), begin_(front_bytes),
      end_(front_bytes) {}

outcome<> channel::post(const wire::frame_header& header, byte_view payload, deadline until) {
  std::array<std::byte, wire::frame_header_bytes> head;
  wire::encode_header(wire::seal(header, kind(), payload), kind(), head.data());
  byte_view first{head};
  while (!first.empty() || !payload.empty()) {
    const std::array parts{first, payload};
    const auto sent = line_->send(parts);
    if (!sent)
      return lost(sent.error(), "sending");
    const auto of_first = std::min(*sent, first.size());
    first = first.subspan(of_first);
    payload = payload.subspan(*sent - of_first);
    if (*sent != 0)
      continue;
    if (until.passed())
      return lost({errc::timed_out, 0}, "sending");
    if (const auto ready = line_->wait(interest::send, until); !ready)
      return lost(ready.error(), "sending");
  }
  return {};
}

outcome<std::optional<reply_frame>> channel::try_receive() {
  while (true) {
    const auto cut = cutter_.next(unread());
    if (cut.outcome == wire::verdict::ok) {
      begin_ += cut.consumed;
      wanted_ = wire::frame_header_bytes;
      return reply_frame{cut.header, cut.payload};
    }
    if (cut.outcome != wire::verdict::need_more)
      return lost({errc::bad_frame, 0}, "receiving");
    wanted_ = std::max(cut.wanted, wire::frame_header_bytes);
    const auto got = read_some();
    if (!got)
      return lost(got.error(), "receiving");
    if (!*got)
      return std::nullopt;
  }
}

outcome<reply_frame> channel::receive(deadline until) {
  while (true) {
    auto reply = try_receive();
    if (!reply)
      return tl::unexpected{reply.error()};
    if (*reply)
      return **reply;
    if (until.passed())
      return lost({errc::timed_out, 0}, "waiting for an answer");
    if (const auto ready = line_->wait(interest::receive, until); !ready)
      return lost(ready.error(), "receiving");
  }
}

outcome<reply_frame> channel::call(const wire::frame_header& header, byte_view payload,
                                   deadline until) {
  if (auto posted = post(header, payload, until); !posted)
    return tl::unexpected{posted.error()};
  return receive(until);
}

outcome<> channel::ping(deadline until) {
  const auto reply = call(wire::keepalive_header(), {}, until);
  if (!reply)
    return tl::unexpected{reply.error()};
  if (reply->kind() != wire::frame_kind::keepalive)
    return lost({errc::bad_frame, 0}, "waiting for a keepalive response");
  return {};
}

bool channel::stale() {
  const auto got = read_some();
  return !got || *got || begin_ != end_ || next_login_.passed();
}

result<bool> channel::read_some() {
  make_room(wanted_);
  const auto got = line_->receive(byte_span{*buffer_}.subspan(end_));
  if (!got)
    return tl::unexpected{got.error()};
  end_ += *got;
  return *got != 0;
}

// Leaves room after end_, and for `wanted` bytes from begin_ on. Moves or grows; a frame handed out
// before is invalid from here.
void channel::make_room(std::size_t wanted) {
  if (buffer_.use_count() > 1)
    return leave_buffer(wanted);
  // use_count() is a relaxed load. The fence orders the last reads of another thread, which has
  // released the buffer, before the writes to it.
  std::atomic_thread_fence(std::memory_order_acquire);
  if (begin_ == end_)
    begin_ = end_ = front_bytes;
  auto& bytes = *buffer_;
  if (begin_ + wanted <= bytes.size() && end_ < bytes.size())
    return;
  std::memmove(bytes.data() + front_bytes, bytes.data() + begin_, end_ - begin_);
  end_ -= begin_ - front_bytes;
  begin_ = front_bytes;
  if (begin_ + wanted > bytes.size()) // at most one reply of the largest size and some more
    bytes.resize(begin_ + wanted + buffer_bytes);
  if (end_ == bytes.size())
    bytes.resize(bytes.size() + buffer_bytes);
}

// A reader still uses a reply in it. A buffer that no reader holds takes its place, or a new one.
void channel::leave_buffer(std::size_t wanted) {
  const auto rest = unread();
  const auto size = front_bytes + std::max(wanted, rest.size()) + buffer_bytes;
  const auto free =
      std::ranges::find_if(left_, [](const auto& each) { return each.use_count() == 1; });
  std::atomic_thread_fence(std::memory_order_acquire); // make_room() explains this fence.
  auto next = free == left_.end() ? std::make_shared<buffer>() : std::move(*free);
  if (free != left_.end())
    left_.erase(free);
  if (next->size() < size)
    next->resize(size);
  runtime::copy_bytes(rest, next->data() + front_bytes);
  if (left_.size() < buffers_left_max)
    left_.push_back(buffer_);
  buffer_ = std::move(next);
  begin_ = front_bytes;
  end_ = begin_ + rest.size();
}

} // namespace lance::client
