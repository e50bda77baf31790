#include "actors/peers/peer_stream.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "runtime/check.hpp"

namespace lance::actors {

using runtime::tls_session;
using runtime::tls_state;

result<std::optional<peer_frame>> peer_stream::read(byte_view& bytes) {
  while (!bytes.empty() || more_inside_) {
    const auto room = assembler_.room();
    std::size_t got = 0;
    if (tls_) {
      got = tls_->read(bytes, room);
      more_inside_ = got == room.size();
    } else {
      got = std::min(bytes.size(), room.size());
      std::memcpy(room.data(), bytes.data(), got);
      bytes = bytes.subspan(got);
    }
    if (got == 0)
      break;
    auto frame = assembler_.filled(got);
    if (!frame || *frame)
      return frame;
  }
  if (tls_ && (tls_->state() == tls_state::failed || tls_->state() == tls_state::ended))
    return fail(errc::closed);
  return std::nullopt;
}

byte_span peer_stream::room() {
  return tls_ || !assembler_.in_bulk() ? byte_span{} : assembler_.room();
}

std::span<const byte_view> peer_stream::plain(std::span<byte_view> into) const noexcept {
  const auto count = tls_ ? 0 : std::min(into.size(), waiting_.size());
  for (std::size_t i = 0; i < count; ++i)
    into[i] = waiting_[i].rest;
  return into.first(count);
}

void peer_stream::produced(std::size_t bytes) {
  while (bytes > 0) {
    const auto some = std::min(bytes, waiting_.front().rest.size());
    take(some, some);
    bytes -= some;
  }
}

void peer_stream::write(std::vector<std::byte> frames, std::vector<shared_bulk> shared) {
  LANCE_CHECK(!frames.empty());
  const byte_view own{frames};
  std::size_t at = 0;
  for (auto& each : shared) {
    LANCE_CHECK(at < each.at && each.at <= own.size() && !each.bytes->empty(), at, each.at);
    waiting_.push_back({own.subspan(at, each.at - at)});
    const byte_view bulk{*each.bytes};
    waiting_.push_back({bulk, std::move(each.bytes)});
    at = each.at;
  }
  if (at < own.size())
    waiting_.push_back({own.subspan(at)});
  waiting_.back().frames = std::move(frames);
}

void peer_stream::produce(std::vector<char>& into) {
  constexpr std::size_t record = tls_session::record_plain_max + tls_session::record_overhead_max;
  while (into.size() < output_bytes_max) {
    byte_view rest;
    if (!waiting_.empty())
      rest = waiting_.front().rest;
    const auto before = rest.size();
    std::size_t made = 0;
    if (tls_) {
      if (rest.empty() && !tls_->has_output())
        return;
      const auto at = into.size();
      into.resize(at + (rest.size() > tls_session::record_plain_max ? 4 * record : record));
      made = tls_->write(rest, std::as_writable_bytes(std::span{into}.subspan(at)));
      into.resize(at + made);
    } else {
      made = std::min(rest.size(), output_bytes_max - into.size());
      const auto* from = reinterpret_cast<const char*>(rest.data());
      into.insert(into.end(), from, from + made);
      rest = rest.subspan(made);
    }
    if (made == 0)
      return; // nothing waits; or no handshake yet, or it failed
    take(before - rest.size(), made);
  }
}

void peer_stream::take(std::size_t bytes, std::size_t made) {
  produced_ += made;
  if (bytes == 0)
    return; // of the handshake
  auto& first = waiting_.front();
  first.rest = first.rest.subspan(bytes);
  if (!first.rest.empty())
    return;
  if (!first.frames.empty())
    ends_.push_back(produced_);
  waiting_.pop_front();
}

std::size_t peer_stream::sent(std::size_t bytes) {
  sent_ += bytes;
  std::size_t gone = 0;
  for (; !ends_.empty() && ends_.front() <= sent_; ends_.pop_front())
    ++gone;
  return gone;
}

} // namespace lance::actors
