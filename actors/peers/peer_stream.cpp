#include "actors/peers/peer_stream.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "runtime/check.hpp"

namespace lance::actors {

using runtime::tls_session;
using runtime::tls_state;

result<std::optional<peer_frame>> peer_stream::read(byte_view& bytes, bool lends) {
  while (!bytes.empty() || more_inside_) {
    std::size_t got = 0;
    if (tls_) {
      const auto room = assembler_.room();
      got = tls_->read(bytes, room);
      more_inside_ = got == room.size();
    } else if (auto whole = lends ? assembler_.lend(bytes) : std::nullopt) {
      return whole;
    } else {
      got = assembler_.copy(bytes);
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
  return tls_ || assembler_.missing_bulk() < direct_bytes_min ? byte_span{} : assembler_.room();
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
    LANCE_CHECK(at <= each.at && each.at <= own.size() && !each.bytes.empty(), at, each.at);
    if (at < each.at)
      waiting_.push_back({own.subspan(at, each.at - at)});
    waiting_.push_back({each.bytes, std::move(each.owner)});
    at = each.at;
  }
  if (at < own.size())
    waiting_.push_back({own.subspan(at)});
  waiting_.back().frames = std::move(frames);
}

void peer_stream::produce(std::vector<char>& into, std::size_t most) {
  while (tls_ && into.size() < most && encrypt(into))
    ;
  while (!tls_ && into.size() < most && !waiting_.empty()) {
    const auto some = as_text(waiting_.front().rest).substr(0, most - into.size());
    into.insert(into.end(), some.begin(), some.end());
    take(some.size(), some.size());
  }
}

bool peer_stream::encrypt(std::vector<char>& into) {
  constexpr std::size_t records = 4;
  if (waiting_.empty() && !tls_->has_output())
    return false;
  std::array<byte_view, 64> next;
  std::size_t count = 0;
  std::size_t offered = 0;
  for (; count < std::min(next.size(), waiting_.size()) &&
         offered < records * tls_session::record_plain_max;
       ++count) {
    next[count] = waiting_[count].rest;
    offered += next[count].size();
  }
  std::span<const byte_view> following{next.data() + 1, count - std::min<std::size_t>(count, 1)};
  const auto at = into.size();
  into.resize(at + (offered > tls_session::record_plain_max ? records : 1) *
                       (tls_session::record_plain_max + tls_session::record_overhead_max));
  const auto made =
      tls_->write(next.front(), following, std::as_writable_bytes(std::span{into}.subspan(at)));
  into.resize(at + made);
  offered -= next.front().size();
  for (const auto each : following)
    offered -= each.size();
  take(offered, made);
  return made > 0;
}

void peer_stream::take(std::size_t bytes, std::size_t made) {
  produced_ += made;
  while (bytes > 0) {
    auto& first = waiting_.front();
    const auto some = std::min(bytes, first.rest.size());
    first.rest = first.rest.subspan(some);
    bytes -= some;
    if (!first.rest.empty())
      return;
    if (!first.frames.empty())
      ends_.push_back(produced_);
    waiting_.pop_front();
  }
}

std::size_t peer_stream::sent(std::size_t bytes) {
  sent_ += bytes;
  std::size_t gone = 0;
  for (; !ends_.empty() && ends_.front() <= sent_; ends_.pop_front())
    ++gone;
  return gone;
}

} // namespace lance::actors
