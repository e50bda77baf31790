#include "actors/mirror/local_target_appends.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors::mirror {

using client::deadline;

void local_target_appends::append(log_id log,
                                  std::span<const cluster::mirror::mirror_frame> frames) {
  constexpr std::size_t gathered_bytes = 64 * KiB;
  auto& to = lines_[log.value % lines_.size()];
  if (frames.empty())
    return;
  if (to.channel != nullptr && to.open.empty() && to.channel->stale())
    to.channel.reset();
  if (to.open.empty())
    to.silent_until = deadline::after(timeout_);
  to.open.push_back({{.log = log, .end = frames.back().from + frames.back().count}, frames.size()});
  if (to.channel == nullptr) {
    auto made = connector_.connect(deadline::after(timeout_));
    if (!made)
      return fail(to, made.error().code);
    to.channel = std::move(*made);
  }
  for (const auto& frame : frames) {
    if (to.channel == nullptr)
      return;
    const auto payload = frame.payload();
    auto header =
        wire::ingest_header(log, ++batch_id_, static_cast<std::uint64_t>(frame.from), frame.count);
    header.format = wire::payload_format::mirrored_batch;
    const auto at = to.unsent.size();
    to.unsent.resize(at + wire::frame_header_bytes);
    wire::encode_header(wire::seal(header, to.channel->kind(), payload), to.channel->kind(),
                        to.unsent.data() + at);
    if (to.unsent.size() + payload.size() < gathered_bytes)
      to.unsent.insert(to.unsent.end(), payload.begin(), payload.end());
    else
      send(to, payload);
  }
}

// The node stops reading a connection with unread responses, so a blocked send has to read them.
void local_target_appends::send(line& to, byte_view more) {
  byte_view first{to.unsent};
  while (!first.empty() || !more.empty()) {
    const std::array parts{first, more};
    const auto sent = to.channel->line().send(parts);
    if (!sent)
      return fail(to, sent.error().code);
    const auto of_first = std::min(*sent, first.size());
    first = first.subspan(of_first);
    more = more.subspan(*sent - of_first);
    if (*sent != 0)
      continue;
    receive(to);
    if (to.channel == nullptr)
      return;
    if (const auto ready = to.channel->line().wait(client::interest::both, to.silent_until); !ready)
      return fail(to, ready.error().code);
  }
  to.unsent.clear();
}

void local_target_appends::receive(line& from) {
  while (!from.open.empty()) {
    const auto reply = from.channel->try_receive();
    if (!reply)
      return fail(from, reply.error().code);
    if (!*reply) {
      if (from.silent_until.passed())
        fail(from, errc::timed_out);
      return;
    }
    from.silent_until = deadline::after(timeout_);
    auto& oldest = from.open.front();
    if ((*reply)->kind() != wire::frame_kind::ack && oldest.result.outcome)
      oldest.result.outcome = lance::fail((*reply)->is(wire::command::error_response)
                                              ? client::failure_of_reply((*reply)->payload, {}).code
                                              : errc::throttled);
    if (--oldest.replies_due == 0) {
      ended_.push_back(oldest.result);
      from.open.pop_front();
    }
  }
}

void local_target_appends::fail(line& broken, errc code) {
  for (const auto& each : broken.open)
    ended_.push_back({each.result.log, each.result.end, lance::fail(code)});
  broken = {};
}

std::vector<cluster::mirror::target_appended>
local_target_appends::appended(std::uint64_t wait_ns) {
  const auto until = deadline::at_ns(deadline::now_ns() + wait_ns);
  while (true) {
    std::vector<client::transport*> waiting;
    for (auto& each : lines_) {
      if (!each.unsent.empty())
        send(each, {});
      receive(each);
      if (!each.open.empty())
        waiting.push_back(&each.channel->line());
    }
    if (!ended_.empty() || waiting.empty() || until.passed())
      return std::exchange(ended_, {});
    client::wait_for_any(waiting, until);
  }
}

} // namespace lance::actors::mirror
