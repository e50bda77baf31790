// The part of network_actor that serves fetches of many partitions: judges each partition, and
// makes LWP of what partition_fetches has collected.
#include <algorithm>
#include <memory>
#include <unordered_map>
#include <utility>

#include "actors/messages/replies.hpp"
#include "actors/net/network_actor.hpp"
#include "runtime/log.hpp"
#include "wire/error_reply.hpp"
#include "wire/fetch_partitions.hpp"
#include "wire/sent_ranges.hpp"

namespace lance::actors {

using runtime::counter;

namespace {

std::uint32_t fetch_partitions_max_of(const connection& from) noexcept {
  return from.client.wide_fetches ? wire::wide_fetch_partitions_max : wire::fetch_partitions_max;
}

// A follower's refusal does not reach the consumer. The partition has nothing in this answer, and
// the next fetch is forwarded to the leader, whose errors are final.
void withhold_refusals(fetched_partitions& what, const leader_map& leaders, follower_ways& ways,
                       std::uint64_t now_ns) {
  for (auto& shard : what.shards)
    for (auto& part : shard.reply->parts) {
      const auto& asked = what.asked[shard.parts[part.at]];
      if (part.became != read_part::outcome::refused || leaders.where(asked.log).at != place::node)
        continue;
      part.became = read_part::outcome::nothing;
      ways.note_refusal(asked.log, now_ns);
    }
}

} // namespace

bool network_actor::fetch_partitions(connection& from, byte_view payload) {
  const auto request = wire::decode_fetch_partitions(payload, fetch_partitions_max_of(from));
  if (!request) {
    metrics_.add(counter::errors_protocol);
    from.refuse(request.error().code,
                request.error().code == errc::too_large
                    ? "a request has at most " + std::to_string(wire::fetch_partitions_max) +
                          " partitions: send several requests"
                    : "invalid FetchPartitions request: the payload does not match the command");
    return true;
  }
  begin_fetch(from, *request, std::nullopt, false);
  return true;
}

bool network_actor::fetch(connection& from, const wire::fetch_partitions_request& wanted,
                          std::uint32_t extra_bytes) {
  constexpr auto code = wire::command::fetch_partitions;
  if (!knows(from)) { // The client's token has just ended, and the gate judges only frames.
    const auto payload = wire::encode(wanted);
    const byte_view piece{payload};
    constexpr auto kind = wire::checksum_kind::castagnoli;
    return request(from, {wire::seal(wire::control_header(code), kind, piece), kind, {&piece, 1}});
  }
  note_request(from, code);
  if (counts(from) && options_.quotas->limits(quota_book::way::fetch))
    extra_bytes = 0; // The debt of a long response would stop all consumers of its quota.
  begin_fetch(from, wanted, extra_bytes, from.client.followers.has_value());
  return true;
}

void network_actor::begin_fetch(connection& from, const wire::fetch_partitions_request& request,
                                std::optional<std::uint32_t> extra_bytes, bool from_follower) {
  from.expect_wait(request.max_wait_ms * ms_in_ns);
  from.client.activity.fetches = request.max_bytes > 0;
  const auto most = from.client.wide_fetches ? long_fetched_bytes_max : fetched_bytes_max;
  fetch_limits limits{.max_bytes = std::min(request.max_bytes, most),
                      .min_bytes = request.min_bytes,
                      .until_ns = now_ns_ + request.max_wait_ms * ms_in_ns,
                      .first = request.first,
                      .stays = request.max_bytes > 0,
                      .formats = request.formats,
                      .by_record = request.by_record,
                      .ends = request.ends,
                      .both_ends = request.both_ends,
                      .gaps = request.gaps,
                      .isolation = wire::isolation_of(request.uncommitted),
                      .remembered = from.client.wide_fetches,
                      .only_waits = request.only_waits,
                      .streams = extra_bytes.has_value(),
                      .extra_bytes = extra_bytes.value_or(0),
                      .reader = wire::tag_of_reader(from.client.id, from.client.stranger.address),
                      .from_follower = from_follower};
  if (request.goes_on)
    limits = fetches_.limits_after(from.client.fetch, limits);
  limits.until_ns = std::min(limits.until_ns, from.client.login_ends_ns);
  std::vector<asked_partition> wanted;
  if (!request.goes_on) {
    wanted.reserve(request.partitions.size());
    for (const auto& each : request.partitions)
      wanted.push_back(
          {.log = each.log, .start = each.position(limits.by_record), .max_bytes = each.max_bytes});
  } else {
    const auto before = fetches_.asked(from.client.fetch);
    if (std::ranges::any_of(request.partitions,
                            [&](const auto& each) { return each.log.value >= before.size(); }) ||
        before.empty()) {
      if (!limits.remembered) // else the fetch was evicted, and the protocol repeats it
        metrics_.add(counter::errors_protocol);
      from.refuse(errc::invalid_request,
                  "this connection has asked for no such partition: name all partitions");
      return;
    }
    if (may_go_on(from)) {
      moved_.clear();
      for (const auto& each : request.partitions)
        moved_.push_back({each.log.value, each.max_bytes, each.position(limits.by_record)});
      fetches_.go_on(from.client.fetch, from.body_address(), moved_, limits, now_ns_);
      return;
    }
    wanted.assign(before.begin(), before.end());
    for (const auto& each : request.partitions) {
      wanted[each.log.value].start = each.position(limits.by_record);
      wanted[each.log.value].max_bytes = each.max_bytes;
    }
  }
  judge(from, wanted, limits.max_bytes > 0, from_follower);
  fetches_.drop(from.client.fetch);
  from.client.fetch =
      fetches_.open(from.body_address(), std::move(wanted), limits, routes_.storage.size());
  if (from.client.fetch == 0) {
    metrics_.add(counter::errors_backpressure);
    if (const auto permit = fetch_lines_.take(now_ns_))
      runtime::log(
          runtime::log_level::warning, "fetch_refused",
          {{"reason", "the fetches that wait on this network lane name too many partitions"},
           {"limit", fetched_partitions_max},
           {"suppressed", permit->held_back},
           {"remedy", "add nodes, or network lanes (lanes.network)"}});
    from.refuse(errc::throttled,
                wire::with_retry_after("clients of this node read too many partitions: more than " +
                                           std::to_string(fetched_partitions_max) + " at a time",
                                       fetch_refusal_ms));
    return;
  }
  fetches_.start(from.client.fetch, now_ns_);
}

// Says of each partition whether the client may have it, and where it is led.
void network_actor::judge(connection& from, std::vector<asked_partition>& wanted, bool reads,
                          bool from_follower) {
  std::unordered_map<std::uint32_t, std::string> refusals; // by topic
  from.client.fetched_topics.clear();
  from.client.leaders_seen = leaders_.edition();
  auto* const followers =
      from_follower && from.client.followers ? &*from.client.followers : nullptr;
  if (followers != nullptr)
    followers->begin_choice(now_ns_);
  for (auto& one : wanted) {
    one.way = {};
    if (one.log.value > client_log_max) {
      one.refusal = refusal_text(errc::topic_not_found, one.log.value);
      continue;
    }
    const auto topic = names_.topic_of(one.log.value);
    const auto [judged, fresh] = refusals.try_emplace(topic);
    if (fresh) {
      judged->second = refusal_to_fetch(from, one.log, topic, reads);
      from.client.fetched_topics.push_back(one.log);
    }
    one.refusal = judged->second;
    if (!one.refusal.empty() || !routes_.forwarder)
      continue;
    one.way = way_to(one.log);
    if (one.way.at == place::leaderless)
      one.refusal = refusal_text(errc::forward_failed, one.log.value);
    else if (followers != nullptr && one.way.at == place::node &&
             followers->is_served_here(leaders_, one.log))
      one.way = {place::here, leaders_.self()};
  }
}

// Nothing has changed since all partitions of its last request were judged.
bool network_actor::may_go_on(connection& from) {
  return fetches_.can_go_on(from.client.fetch) && from.client.leaders_seen == leaders_.edition() &&
         (!from.client.followers || from.client.followers->is_current(now_ns_)) &&
         std::ranges::all_of(from.client.fetched_topics, [&](log_id one) {
           return refusal_to_fetch(from, one, names_.topic_of(one.value)).empty();
         });
}

// Empty: the client may read the topic, and is within its quota.
std::string network_actor::refusal_to_fetch(connection& from, log_id log, std::uint32_t topic,
                                            bool reads) {
  if (options_.access != nullptr) {
    const auto judged = judge_fetch(from, log, reads);
    if (judged == permission::not_yet)
      return wire::error_text(errc::forward_failed,
                              "the cluster's ACLs are being loaded; try again");
    if (judged != permission::allowed) {
      if (knows(from) && not_heard_of(log.value))
        return refusal_text(errc::forward_failed, log.value);
      note_refusal(from, wire::name_of(wire::command::fetch_partitions),
                   reads ? &cluster::rights::read_topic : &cluster::rights::describe_topic,
                   names_.find(log.value), judged);
      return refusal_text(judged == permission::not_authenticated ? errc::not_authenticated
                                                                  : errc::not_authorized,
                          log.value);
    }
  }
  if (const auto wait_ns = reads ? fetch_wait_ns(from, topic) : 0; wait_ns > 0) {
    if (!from.client.over_quota_noted)
      ++from.client.activity.throttled;
    return wire::error_text(errc::throttled,
                            quota_sentence(std::max<std::uint64_t>(wait_ns / ms_in_ns, 1)));
  }
  return {};
}

std::uint64_t network_actor::fetch_wait_ns(connection& from, std::uint32_t topic) {
  return counts(from) && options_.quotas->limits(quota_book::way::fetch)
             ? options_.quotas->wait_ns(quota_book::way::fetch, quota_name(from), topic, now_ns_,
                                        line_of(from), 0, from.client.quota_client)
             : 0;
}

// One topic over its quota holds up no other: the request waits while none may be read.
std::uint64_t network_actor::least_fetch_wait_ns(connection& from, byte_view payload) {
  const auto request = wire::decode_fetch_partitions(payload, fetch_partitions_max_of(from));
  return request ? least_fetch_wait_ns(from, *request) : 0; // fetch_partitions() refuses the rest.
}

std::uint64_t network_actor::fetch_quota_wait(connection& from,
                                              const wire::fetch_partitions_request& wanted) {
  const bool limited =
      counts(from) && !draining_ && options_.quotas->limits(quota_book::way::fetch);
  return limited ? least_fetch_wait_ns(from, wanted) : 0;
}

std::uint64_t network_actor::least_fetch_wait_ns(connection& from,
                                                 const wire::fetch_partitions_request& request) {
  auto logs = from.client.fetched_topics;
  if (!request.goes_on) {
    logs.clear();
    for (const auto& each : request.partitions)
      logs.push_back(each.log);
  }
  auto least = logs.empty() ? 0 : ~std::uint64_t{0};
  std::optional<std::uint32_t> asked;
  for (const auto log : logs)
    if (const auto topic = names_.topic_of(log.value); std::exchange(asked, topic) != topic)
      if (least = std::min(least, fetch_wait_ns(from, topic)); least == 0)
        break;
  return least;
}

void network_actor::waits_no_longer(connection& which) {
  if (which.peer_done()) {
    fetches_.give_up(which.client.fetch);
    fetches_.give_up(which.client.older_fetch);
    for (const auto fetch : which.client.part_fetches)
      fetches_.give_up(fetch);
  }
  if (which.client.fetch != 0)
    fetches_.end_wait(which.client.fetch, now_ns_);
}

// The kernel does not say who waits for a receive buffer. They count as scarce when unread requests
// lie in half of them.
connection::scarcity network_actor::scarce_pools() {
  connection::scarcity wanted{.assembly = assembly_waiters_ > 0,
                              .replies = now_ns_ < replies_wanted_until_ns_,
                              .answers = now_ns_ < answers_wanted_until_ns_};
  if (const auto* share = options_.kept_answers) // other lanes may be waiting for it
    wanted.answers = wanted.answers || share->used() > share->limit() - share->limit() / 4;
  std::size_t unread = 0;
  for (const auto& each : connections_) {
    unread += each->receive_buffers();
    wanted.send = wanted.send || each->client.waits_for_send;
  }
  wanted.receive = unread > home_lane().receive_pool().count() / 2;
  return wanted;
}

void network_actor::fetched(const reply_address& client, fetched_partitions what) {
  auto* to = find(client);
  if (to == nullptr)
    return;
  metrics_.observe(runtime::histogram::fetch_latency,
                   now_ns_ - std::min(to->request_ns(), now_ns_));
  if (what.from_follower && to->client.followers)
    withhold_refusals(what, leaders_, *to->client.followers, now_ns_);
  to->protocol().answer(std::move(what));
}

void network_actor::tell(std::size_t shard, fetch_step what) {
  const auto& to = routes_.storage[shard];
  if (const auto* read = std::get_if<read_request>(&what))
    if (auto message = memory_.read_messages.take()) {
      *message = *read;
      return memory_.read_messages.send(to, std::move(message), context());
    }
  std::visit([&](auto& each) { send(to, std::move(each)); }, what);
}

void network_actor::request_run(run_request request) {
  const auto& to = routes_.storage[shard_of(request.run.log)];
  send(to, std::move(request));
}

bool network_actor::ask(node_id node, const reply_address& from,
                        const std::vector<std::byte>& payload) {
  auto& under_way = forwarded_bytes_[node.value];
  if (under_way >= forward_bytes_max)
    return false;
  auto& added = forwarding_.list.emplace_back();
  added.from = from;
  added.towards = node;
  added.kind = wire::checksum_kind::castagnoli;
  added.frame.resize(wire::frame_header_bytes + payload.size());
  wire::encode_frame(wire::control_header(wire::command::fetch_partitions), added.kind, payload,
                     added.frame);
  under_way += added.frame.size();
  return true;
}

void network_actor::end_wait(const end_forwarded_fetch& what) {
  if (!forwarding_.list.empty()) // the fetch may be among them
    send(routes_.forwarder, std::exchange(forwarding_, {}));
  send(routes_.forwarder, what);
}

void network_actor::wake_fetches(std::uint64_t at_ns) {
  if (fetch_timer_.deadline_ns == 0 || at_ns < fetch_timer_.deadline_ns)
    home_lane().arm(fetch_timer_, at_ns);
}

} // namespace lance::actors
