#include "actors/net/partition_fetches.hpp"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "wire/error_reply.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors {

using wire::partition_outcome;

namespace {

constexpr std::array<std::uint32_t, 1> only_part{0};

// A log that was read alone, as one of several would be.
read_part part_of(const read_reply& reply) {
  read_part part;
  const bool later = reply.refusal == errc::throttled; // retention was faster: it is asked again
  part.became = reply.done ? read_part::outcome::read
                : later    ? read_part::outcome::nothing
                           : read_part::outcome::refused;
  part.refusal = reply.refusal;
  part.beyond_end = !reply.done && reply.catching_up;
  part.compacted = reply.compacted;
  part.next = reply.next;
  part.end = reply.end;
  part.start_record = reply.start_record;
  part.records = reply.records;
  part.batch_count = reply.batch_count;
  part.damaged = reply.damaged;
  part.damaged_end = reply.damaged_end;
  part.bytes = std::accumulate(reply.sizes.begin(), reply.sizes.end(), std::uint64_t{0});
  part.runs = static_cast<std::uint32_t>(reply.runs.size());
  for (const auto& each : reply.runs)
    part.bytes += each.payload_bytes;
  return part;
}

} // namespace

partition_fetches::open_fetch::open_fetch(const reply_address& from,
                                          std::vector<asked_partition> wanted,
                                          const fetch_limits& limits, std::size_t shards)
    : client(from), asked(std::move(wanted)), limits_asked(limits) {
  const auto& first = asked.front();
  log = first.log;
  shard = log.value % shards;
  if (asked.size() > 1 || !first.refusal.empty() || first.way.at == place::node)
    core.emplace(asked, limits, shards);
  if (core && limits.by_record && limits.max_bytes > 0)
    ends.resize(asked.size());
  for (std::uint32_t number = 0; number < asked.size(); ++number)
    if (!asked[number].refusal.empty())
      came.refused.push_back(number);
}

std::uint64_t partition_fetches::open(const reply_address& client,
                                      std::vector<asked_partition> wanted,
                                      const fetch_limits& limits, std::size_t shards) {
  if (wanted.size() > narrow_fetch_partitions) {
    // Lookups of where partitions end do not wait, so they have some room beside the readers.
    const auto most =
        fetched_partitions_max + (limits.max_bytes == 0 ? fetched_partitions_max / 4 : 0);
    if (partitions_ + wanted.size() > most)
      make_room(wanted.size());
    if (partitions_ + wanted.size() > most)
      return 0;
  }
  partitions_ += wanted.size();
  open_.emplace(next_, std::make_unique<open_fetch>(client, std::move(wanted), limits, shards));
  return next_++;
}

void partition_fetches::make_room(std::size_t partitions) {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> idle; // since when, and which fetch
  for (const auto& [fetch, one] : open_)
    if (one->core && one->core->is_over() && one->asked.size() > narrow_fetch_partitions)
      idle.emplace_back(one->since_ns, fetch);
  std::ranges::sort(idle);
  for (const auto& [since_ns, fetch] : idle) {
    if (partitions_ + partitions <= fetched_partitions_max)
      return;
    const auto& one = *find(fetch);
    evicted_fetch kept{{}, one.limits_asked};
    if (!kept.limits.remembered) {
      kept.partitions.reserve(one.asked.size());
      for (const auto& each : one.asked)
        kept.partitions.push_back(wire::wanted_partition::at(each.log, each.start, each.max_bytes));
    }
    drop(fetch);
    evicted_.emplace(fetch, std::move(kept));
  }
}

// As many of them can be open as there are connections.
std::uint64_t partition_fetches::open(const reply_address& client, const read_request& what,
                                      std::size_t shards) {
  if (spare_.empty()) {
    open_.emplace(next_, std::make_unique<open_fetch>());
  } else {
    spare_.back().key() = next_;
    open_.insert(std::move(spare_.back()));
    spare_.pop_back();
  }
  auto& made = *find(next_);
  made.client = client;
  made.log = what.log;
  made.shard = what.log.value % shards;
  made.has_read = made.gave_up = made.hurried = false;
  made.older = what;
  return next_++;
}

partition_fetches::open_fetch* partition_fetches::find(std::uint64_t fetch) noexcept {
  const auto found = open_.find(fetch);
  return found == open_.end() ? nullptr : found->second.get();
}

void partition_fetches::start(std::uint64_t fetch, std::uint64_t now_ns) {
  if (auto* one = find(fetch)) {
    one->since_ns = now_ns;
    if (one->core)
      advance(fetch, now_ns);
    else
      read_alone(fetch, *one);
  }
}

read_request partition_fetches::request_for(const open_fetch& one) const {
  const auto& asked = one.asked.front();
  const auto& limits = one.limits_asked;
  read_request request;
  request.log = asked.log;
  request.isolation = limits.isolation;
  request.confirms_end = limits.confirms_end();
  request.from_follower = limits.from_follower;
  request.max_wait_ms = static_cast<std::uint32_t>(
      (limits.until_ns - std::min(limits.until_ns, one.since_ns)) / ms_in_ns);
  if (limits.max_bytes == 0) {
    request.what = lookup_of(asked.start);
    return request;
  }
  const auto most = std::min(asked.max_bytes, limits.max_bytes);
  data_fetch data{
      .max_bytes = most,
      .min_bytes = std::min(limits.min_bytes, std::max(most, 1U)),
      .front_bytes = front_bytes_for(limits),
      .formats = limits.formats,
      .gaps = limits.gaps,
      .runs_ahead = runs_ahead_for(1),
      .streamed_bytes =
          limits.streams ? std::min(asked.max_bytes, limits.max_bytes + limits.extra_bytes) : 0,
      .reader = limits.reader};
  data.start_at(asked.start);
  request.what = data;
  return request;
}

// Its log waits until there is enough.
void partition_fetches::read_alone(std::uint64_t fetch, open_fetch& one) {
  auto what = one.older ? *one.older : request_for(one);
  what.from = {.network = network_, .ticket = fetch};
  what.received_ns = one.since_ns;
  what.waits_for_buffers = what.waits_for_buffers && !one.gave_up;
  one.has_read = false;
  host_.tell(one.shard, what);
}

void partition_fetches::end_alone(std::uint64_t fetch, const open_fetch& one) {
  if (!one.has_read)
    host_.tell(one.shard, end_read{one.log, {.network = network_, .ticket = fetch}, one.gave_up});
}

std::span<const asked_partition> partition_fetches::asked(std::uint64_t fetch) {
  if (const auto* one = find(fetch))
    return one->asked;
  restored_.clear();
  if (const auto kept = evicted_.find(fetch); kept != evicted_.end())
    for (const auto& each : kept->second.partitions)
      restored_.push_back({.log = each.log,
                           .start = each.position(kept->second.limits.by_record),
                           .max_bytes = each.max_bytes});
  return restored_;
}

fetch_limits partition_fetches::limits_after(std::uint64_t fetch, fetch_limits limits) noexcept {
  const auto* one = find(fetch);
  const auto kept = evicted_.find(fetch);
  if (one != nullptr || kept != evicted_.end()) {
    const auto& first = one != nullptr ? one->limits_asked : kept->second.limits;
    limits.formats = first.formats;
    limits.by_record = first.by_record;
    limits.ends = first.ends;
    limits.both_ends = first.both_ends;
    limits.gaps = first.gaps;
    limits.isolation = first.isolation;
  }
  return limits;
}

bool partition_fetches::can_go_on(std::uint64_t fetch) noexcept {
  const auto* one = find(fetch);
  return one != nullptr && one->limits_asked.stays &&
         (one->core ? one->core->can_go_on() : one->has_read);
}

void partition_fetches::go_on(std::uint64_t fetch, const reply_address& client,
                              std::span<const move> moved, const fetch_limits& limits,
                              std::uint64_t now_ns) {
  auto& one = *find(fetch);
  one.client = client;
  one.limits_asked = limits;
  for (const auto& each : moved) {
    auto& asked = one.asked[each.number];
    asked.start = each.start;
    asked.max_bytes = each.max_bytes;
  }
  if (one.core) {
    one.moved.resize(one.core->sources().size());
    for (auto& each : one.moved)
      each.reserve(moved.size() / one.moved.size());
    for (const auto& each : moved) {
      const auto lies = one.core->moved(each.number, each.max_bytes);
      one.moved[lies.from].push_back({lies.at, each.start});
    }
    one.core->go_on(limits);
  }
  start(fetch, now_ns);
}

void partition_fetches::advance(std::uint64_t fetch, std::uint64_t now_ns) {
  auto* one = find(fetch);
  if (one == nullptr)
    return;
  while (const auto step = one->core->next(now_ns)) {
    if (step->what == partition_fetch::deed::answer)
      return answer(fetch, *one);
    carry_out(fetch, *one, *step, now_ns);
  }
  if (const auto at = one->core->wake_ns(); at != ~std::uint64_t{0})
    host_.wake_fetches(at);
}

void partition_fetches::carry_out(std::uint64_t fetch, open_fetch& one,
                                  const partition_fetch::step& step, std::uint64_t now_ns) {
  const auto& source = one.core->sources()[step.from];
  switch (step.what) {
  case partition_fetch::deed::watch:
    return watch(fetch, one, step.from);
  case partition_fetch::deed::ask:
    return ask(fetch, one, step.from, now_ns);
  case partition_fetch::deed::end_wait:
    return host_.end_wait({network_, static_cast<std::uint32_t>(step.from), fetch});
  case partition_fetch::deed::read: {
    read_logs wanted;
    wanted.to = {network_, fetch};
    wanted.front_bytes = front_bytes_for(one.limits_asked);
    wanted.formats = one.limits_asked.formats;
    wanted.gaps = one.limits_asked.gaps;
    wanted.streams = one.limits_asked.streams;
    wanted.extra_bytes = one.limits_asked.extra_bytes;
    wanted.waits_for_buffers = !one.gave_up;
    one.core->wanted_of(step.from, wanted);
    return host_.tell(source.shard, std::move(wanted));
  }
  case partition_fetch::deed::forget:
    return host_.tell(source.shard, end_watch{{network_, fetch}, one.limits_asked.stays});
  case partition_fetch::deed::answer:
    break;
  }
}

void partition_fetches::watch(std::uint64_t fetch, open_fetch& one, std::size_t source) {
  const auto& of = one.core->sources()[source];
  const fetch_address to{network_, fetch};
  const auto& limits = one.limits_asked;
  if (!one.moved.empty())
    return host_.tell(of.shard, watch_on{to, one.since_ns, std::exchange(one.moved[source], {}),
                                         limits.confirms_end()});
  watch_logs what{to, one.since_ns, limits.max_bytes > 0, limits.stays, {}, limits.isolation};
  what.confirms_end = limits.confirms_end();
  what.reader = limits.reader;
  what.from_follower = limits.from_follower;
  what.logs.reserve(of.parts.size());
  for (const auto number : of.parts)
    what.logs.push_back({one.asked[number].log, one.asked[number].start});
  host_.tell(of.shard, std::move(what));
}

// -- other nodes -----------------------------------------------------------------------------

void partition_fetches::ask(std::uint64_t fetch, open_fetch& one, std::size_t source,
                            std::uint64_t now_ns) {
  const auto& of = one.core->sources()[source];
  const auto& limits = one.limits_asked;
  wire::fetch_partitions_request request;
  const auto its = one.core->limits_of(source);
  request.max_bytes = its.max_bytes;
  request.min_bytes = its.min_bytes;
  request.max_wait_ms =
      static_cast<std::uint32_t>((limits.until_ns - std::min(limits.until_ns, now_ns)) / ms_in_ns);
  const auto first = limits.first % static_cast<std::uint32_t>(one.asked.size());
  request.first =
      static_cast<std::uint32_t>(std::ranges::lower_bound(of.parts, first) - of.parts.begin());
  request.formats = limits.formats;
  request.by_record = limits.by_record;
  request.ends = limits.ends;
  request.both_ends = limits.both_ends;
  request.gaps = limits.gaps;
  request.only_waits = limits.only_waits;
  request.uncommitted = limits.isolation == wire::isolation::uncommitted;
  for (const auto number : of.parts) {
    const auto& each = one.asked[number];
    request.partitions.push_back(wire::wanted_partition::at(each.log, each.start, each.max_bytes));
  }
  const reply_address from{network_, session, static_cast<std::uint32_t>(source), fetch};
  if (!host_.ask(*of.node, from, wire::encode(request)))
    refuse(one, source, errc::throttled);
}

void partition_fetches::refuse(open_fetch& one, std::size_t source, errc why) {
  if (source < one.frames.size()) // a partition gets one answer
    one.frames[source].clear();
  for (const auto number : one.core->sources()[source].parts) {
    auto& each = one.asked[number];
    one.came.refused.push_back(number);
    each.refusal = why == errc::unsupported
                       ? wire::error_text(why, "its leader is an older server; use FetchBatches")
                       : refusal_text(why, each.log.value);
  }
  one.core->answered(source, {.refused = true});
}

void partition_fetches::answered(const reply_address& to, std::vector<std::byte> frame,
                                 std::uint64_t now_ns) {
  auto* one = find(to.ticket);
  if (one == nullptr || !one->core || one->core->is_over() ||
      to.generation >= one->core->sources().size())
    return; // it has its answer, or its client has gone
  const auto source = to.generation;
  const auto& parts = one->core->sources()[source].parts;
  const auto judged = wire::judge_header(frame, std::nullopt, wire::partitions_reply_bytes_max);
  const auto payload = byte_view{frame}.subspan(wire::frame_header_bytes);
  const auto code = wire::command_of(judged.header);
  const auto reply = wire::partitions_view::decode(payload);
  if (code != wire::command::partitions_reply || !reply || !reply->fits(parts.size())) {
    auto why = errc::forward_failed;
    if (code == wire::command::error_response)
      why = wire::parse_error(as_text(payload)).code;
    refuse(*one, source, why == errc::invalid_request ? errc::unsupported : why); // an older one
    return advance(to.ticket, now_ns);
  }
  partition_fetch::node_answer came;
  for (std::uint32_t at = 0; at < reply->size(); ++at) {
    const auto answer = (*reply)[at];
    came.refused = came.refused || answer.outcome == partition_outcome::refused;
    const auto read = wire::decode_batches(answer, one->limits_asked.both_ends);
    if (!read)
      continue;
    const auto& head = read->batches.head();
    const auto bytes = read->data.size();
    // By record it is at least a byte for each, which is enough to ask for more.
    const auto left = head.end.value - std::min(head.end, head.next).value;
    came.bytes += bytes;
    came.there += one->core->counted(parts[answer.partition], bytes + left);
  }
  one->frames.resize(one->core->sources().size());
  one->frames[source] = std::move(frame);
  one->core->answered(source, came);
  advance(to.ticket, now_ns);
}

// -- what comes ------------------------------------------------------------------------------

std::size_t partition_fetches::source_of(const open_fetch& one, std::size_t shard) noexcept {
  const auto& all = one.core->sources();
  return static_cast<std::size_t>(
      std::ranges::find_if(all,
                           [&](const auto& each) { return !each.node && each.shard == shard; }) -
      all.begin());
}

void partition_fetches::take(const logs_changed& news, std::uint64_t now_ns) {
  if (auto* one = find(news.fetch); one != nullptr && one->core) {
    const auto source = source_of(*one, news.shard);
    if (!one->ends.empty())
      for (const auto& each : news.logs)
        one->ends[one->core->sources()[source].parts[each.at]] = each.records;
    one->core->heard(source, news.logs);
    advance(news.fetch, now_ns);
  }
}

void partition_fetches::take(runtime::message_ref<read_reply> reply, std::uint64_t now_ns) {
  const auto fetch = reply->to.ticket;
  auto* one = find(fetch);
  if (one == nullptr)
    return;
  if (!one->core) {
    one->has_read = reply->done;
    if (one->older) {
      one->came.older = std::move(reply);
    } else {
      reply->parts.assign(1, part_of(*reply));
      one->came.shards.push_back({only_part, std::move(reply)});
    }
    return answer(fetch, *one);
  }
  std::uint64_t bytes = 0;
  for (const auto& part : reply->parts)
    bytes += part.charge(one->limits_asked.extra_bytes);
  const auto source = source_of(*one, reply->shard);
  one->came.shards.push_back({one->core->sources()[source].parts, std::move(reply)});
  one->core->read(bytes);
  advance(fetch, now_ns);
}

void partition_fetches::expired(std::uint64_t now_ns) {
  std::vector<std::uint64_t> due;
  auto next = ~std::uint64_t{0};
  for (const auto& [fetch, one] : open_)
    if (const auto at = one->core ? one->core->wake_ns() : ~std::uint64_t{0}; at <= now_ns)
      due.push_back(fetch);
    else
      next = std::min(next, at);
  for (const auto fetch : due)
    advance(fetch, now_ns);
  if (next != ~std::uint64_t{0})
    host_.wake_fetches(next);
}

// -- ends ------------------------------------------------------------------------------------

void partition_fetches::answer(std::uint64_t fetch, open_fetch& one) {
  auto came = std::exchange(one.came, {});
  came.ticket = one.client.ticket;
  came.asked = one.asked;
  came.ends = one.ends;
  came.tells_ends = one.limits_asked.ends;
  came.by_record = one.limits_asked.by_record && one.limits_asked.max_bytes > 0;
  came.both_ends = one.limits_asked.both_ends;
  came.from_follower = one.limits_asked.from_follower;
  came.isolation = one.limits_asked.isolation;
  came.with_terms = one.limits_asked.by_record;
  for (std::size_t i = 0; i < one.frames.size(); ++i)
    if (!one.frames[i].empty() && one.core->has_taken(i))
      came.nodes.push_back({one.core->sources()[i].parts, std::move(one.frames[i])});
  one.frames.clear();
  const bool stays = one.limits_asked.stays;
  host_.fetched(one.client, std::move(came)); // which may drop it
  if (!stays)
    close(fetch);
}

void partition_fetches::end_wait(std::uint64_t fetch, std::uint64_t now_ns) {
  auto* one = find(fetch);
  if (one == nullptr)
    return;
  one->hurried = true;
  if (!one->core)
    return end_alone(fetch, *one);
  one->core->end_wait();
  advance(fetch, now_ns);
}

bool partition_fetches::was_hurried(std::uint64_t fetch) noexcept {
  const auto* one = find(fetch);
  return one != nullptr && one->hurried;
}

void partition_fetches::give_up(std::uint64_t fetch) {
  auto* one = find(fetch);
  if (one == nullptr || std::exchange(one->gave_up, true))
    return;
  if (!one->core)
    return end_alone(fetch, *one);
  for (const auto& each : one->core->sources())
    if (!each.node)
      host_.tell(each.shard, end_read{one->log, {.network = network_, .ticket = fetch}, true});
}

void partition_fetches::drop(std::uint64_t fetch) {
  evicted_.erase(fetch);
  auto* one = find(fetch);
  if (one == nullptr)
    return;
  if (!one->core) {
    one->gave_up = true;
    end_alone(fetch, *one);
    return close(fetch);
  }
  const auto& sources = one->core->sources();
  for (std::size_t i = 0; i < sources.size(); ++i)
    if (!sources[i].node)
      host_.tell(sources[i].shard, end_watch{{network_, fetch}});
    else
      host_.end_wait({network_, static_cast<std::uint32_t>(i), fetch});
  close(fetch);
}

void partition_fetches::close(std::uint64_t fetch) {
  auto closed = open_.extract(fetch);
  if (closed.empty())
    return;
  partitions_ -= closed.mapped()->asked.size();
  if (closed.mapped()->older && spare_.size() < spare_max)
    spare_.push_back(std::move(closed));
}

} // namespace lance::actors
