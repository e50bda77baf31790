#include "actors/peers/forward_actor.hpp"

#include <algorithm>
#include <limits>
#include <unordered_set>
#include <utility>

#include "actors/messages/internal_logs.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "actors/messages/state_messages.hpp"
#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "wire/error_reply.hpp"
#include "wire/fetch_partitions.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::actors {

using wire::frame_header_bytes;

namespace {

constexpr std::uint64_t look_every_ns = 1 * s_in_ns;

/// For so long a request waits for a leader of `__meta`. Elections take a second or two, a cluster
/// that starts some more; clients give up after 30 s.
constexpr std::uint64_t leader_wait_ns = 10 * s_in_ns;
constexpr std::size_t leaderless_max = 10'000;
constexpr std::uint64_t unled_alone_ns = 2 * s_in_ns;

byte_view payload_of(const std::vector<std::byte>& frame) noexcept {
  return byte_view{frame}.subspan(frame_header_bytes);
}

// A whole frame and nothing behind it. The sum of the payload is not looked at: who took the bytes
// in has verified it, and it is kept with the batch.
result<wire::frame_header> judge_frame(byte_view frame, wire::checksum_kind kind,
                                       std::uint32_t payload_limit) noexcept {
  const auto judged = wire::judge_header(frame, kind, payload_limit);
  if (judged.outcome == wire::verdict::too_large)
    return fail(errc::too_large);
  if (judged.outcome != wire::verdict::ok ||
      frame.size() - frame_header_bytes != judged.header.payload_length)
    return fail(errc::bad_frame);
  return judged.header;
}

// Whether a frame can be the answer to what was asked.
bool answers(const wire::frame_header& header, std::size_t frame_bytes, const asked_frame& what) {
  const auto kind = wire::classify(header);
  if (!what.batch)
    return kind == wire::frame_kind::control;
  if (frame_bytes > batch_reply_bytes_max)
    return false;
  if (kind == wire::frame_kind::ack)
    return header.batch_id == what.batch_id;
  return kind == wire::frame_kind::backpressure ||
         (kind == wire::frame_kind::control &&
          wire::command_of(header) == wire::command::error_response);
}

} // namespace

std::uint64_t forward_actor::outgoing::bytes() const noexcept {
  std::uint64_t size = wire::peer_header_bytes + body.size() + bulk.size();
  if (read) {
    size += frame_header_bytes + wire::error_text_bytes_max; // more than any head
    for (const auto each : read->sizes)
      size += each;
  }
  return size;
}

forward_actor::forward_actor(caf::actor_config& config, const forward_options& options,
                             forward_memory& memory)
    : resident_actor<>(config), options_(options), memory_(memory), leaders_(options.node),
      batches_(memory.frames_messages, memory.waiting_bytes, nullptr),
      fetches_(*this, options.number, wire::batches_head_bytes) {
  leaders_.ask_leader_of(meta_log);
}

// Messages may come back after their user has gone.
forward_actor::~forward_actor() {
  memory_.frames_messages.on_return(nullptr, nullptr);
}

caf::behavior forward_actor::make_behavior() {
  memory_.frames_messages.on_return(&forward_actor::feed, this);
  set_default_handler(caf::drop); // what is told to all networks
  return {
      [this](forward_routes& routes) {
        routes_ = std::move(routes);
        batches_.begin(home_lane(), routes_.ingestion);
        replies_.resize(routes_.networks.size());
        if (!options_.alone)
          home_lane().arm(*this, home_lane().time().steady_ns() + look_every_ns);
      },
      [this](forward_requests& requests) { take(requests); },
      [this](node_calls& calls) { take(calls); },
      [this](peer_link& what) { take(what); },
      [this](const peer_wrote& what) { take(what); },
      [this](peer_forward& frame) { take(frame); },
      [this](runtime::message_ref<outcomes>& settled) { take(*settled); },
      [this](runtime::message_ref<read_reply>& reply) { fetches_.take(std::move(reply), now_ns_); },
      [this](const control_reply& reply) { take(reply); },
      [this](const logs_changed& news) { fetches_.take(news, now_ns_); },
      [this](const end_forwarded_fetch& what) { end_wait(what); },
      [this](const log_led& what) { leaders_.led(what.log, what.in_term, what.leader, what.here); },
      [this](const log_placed& what) { leaders_.placed(what.log, what.replicas); },
      [this](const leaders_reported& what) { leaders_.take(what); },
      [this](const metadata_charge& what) { leaders_.knows_all(what.here); },
      [this](const report_routes& routes) { reports_.service = routes.service; },
      [this](nodes_seen& what) {
        leaders_.set_relayed(what.relayed_nodes());
        reports_.members = std::move(what);
      },
      [this](const control_request& request) { gather_reports(request); },
      [this](const groups_placed& what) {
        group_logs_ = static_cast<std::uint32_t>(what.starts.size());
      },
  };
}

void forward_actor::on_exit() {
  routes_ = {};
  links_.clear();
  peers_.clear();
  callers_.clear();
  home_lane().forget(*this);
  home_lane().forget(fetch_timer_);
  home_lane().forget(report_timer_);
}

void forward_actor::feed(void* self) {
  auto* actor = static_cast<forward_actor*>(self);
  actor->fed_.exchange(true, std::memory_order_release);
  actor->home_lane().notify();
}

bool forward_actor::ready() const {
  return resident_actor<>::ready() || fed_.load(std::memory_order_acquire);
}

bool forward_actor::poll() {
  if (!ready()) // Most turns of the lane have nothing for this actor, and need not read the clock.
    return false;
  now_ns_ = home_lane().time().steady_ns();
  const auto got = take_messages();
  if (got == mail::ended)
    return true;
  const bool fed = fed_.load(std::memory_order_relaxed) && fed_.exchange(false);
  if (got == mail::none && !fed)
    return false;
  see_to_leaderless();
  serve_waiting();
  take_own_answers();
  send_all();
  return true;
}

// What a turn brought leaves together: a message per shard, network actor and connection.
void forward_actor::send_all() {
  batches_.send();
  for (std::size_t network = 0; network < replies_.size(); ++network)
    if (!replies_[network].list.empty())
      send(routes_.networks[network], std::exchange(replies_[network], {}));
  for (auto& [asking, answered] : callers_)
    if (!answered.list.empty())
      send(asking, std::exchange(answered, {}));
  for (auto& [node, peer] : peers_)
    if (!peer.gathered.empty())
      send(peer.broker,
           peer_write{std::exchange(peer.gathered, {}), caf::actor_cast<caf::actor>(this)});
}

// -- which way -------------------------------------------------------------------------------

void forward_actor::take(forward_requests& requests) {
  for (auto& each : requests.list) {
    const auto header =
        judge_frame(each.frame, each.kind, std::numeric_limits<std::uint32_t>::max());
    LANCE_CHECK(header.has_value(), each.frame.size());
    arrival what;
    what.what.by.to = each.from;
    what.what.by.towards = each.towards;
    what.what.by.request_bytes = static_cast<std::uint32_t>(each.frame.size());
    what.what.kind = each.kind;
    what.head.hops = 0;
    what.head.judged = each.judged;
    what.head.kind = each.kind;
    what.head.producer = each.producer;
    if (each.who != nullptr)
      what.head.identities = each.who->identities;
    if (each.judged && each.who != nullptr &&
        runtime::level_of(options_.formats) >= runtime::acl_level)
      what.head.address = each.who->address;
    what.frame = std::move(each.frame);
    route(what);
  }
}

void forward_actor::take(node_calls& calls) {
  std::uint32_t number = 0;
  while (number < callers_.size() && callers_[number].first != calls.requester)
    ++number;
  if (number == callers_.size())
    callers_.emplace_back(calls.requester, node_answers{});
  for (auto& each : calls.list) {
    arrival what;
    what.what.by.to = {.network = reply_address::actor,
                       .ticket = calls_.open({number, each.cookie}, now_ns_)};
    what.what.kind = what.head.kind = node_call_sums;
    what.head.hops = 0;
    what.head.judged = false;
    what.frame = std::move(each.frame);
    route(what);
  }
}

void forward_actor::take_asked(peer_forward& frame) {
  auto head = wire::decode_forward(frame.body);
  if (!head) {
    note("forwarded_request_malformed", frame.from);
    return;
  }
  arrival what;
  what.what.by.node = frame.from;
  what.what.by.link = frame.link;
  what.what.by.place = head->place;
  what.what.arrived_ns = now_ns_;
  what.what.kind = head->kind;
  what.head = std::move(*head);
  what.frame = std::move(frame.bulk);
  const auto header = judge_frame(what.frame, what.what.kind, options_.max_frame_bytes);
  if (!header) {
    note("forwarded_request_rejected", frame.from);
    if (header.error().code != errc::too_large)
      return refuse(what.what, errc::invalid_request);
    return answer(
        what.what,
        text_frame(what.what.kind,
                   too_large_text(what.frame.size() - frame_header_bytes, options_.max_frame_bytes,
                                  "the leader, node " + std::to_string(options_.node.value))));
  }
  if (wire::classify(*header) == wire::frame_kind::control) {
    if (wire::command_of(*header) == wire::command::end_fetch)
      return end_fetch(frame.link, payload_of(what.frame));
    if (wire::command_of(*header) == wire::command::get_node_reports)
      return serve_report(what);
  }
  route(what);
}

void forward_actor::route(arrival& what) {
  const auto header =
      judge_frame(what.frame, what.what.kind, std::numeric_limits<std::uint32_t>::max());
  auto& asked = what.what;
  asked.batch = wire::classify(*header) == wire::frame_kind::ingest;
  asked.batch_id = header->batch_id;
  asked.asks_place = (header->flags & wire::flag::place) != 0;
  asked.read = !asked.batch && who_serves(wire::command_of(*header)) == served_by::log_leader;
  asked.awaits_rebalance =
      !asked.batch && is_rebalance_request(wire::command_of(*header), payload_of(what.frame));
  const auto log = log_of(*header, payload_of(what.frame), group_logs_);
  if (!log) {
    refuse(asked, errc::invalid_request);
    return;
  }
  asked.log = *log;
  auto way = options_.alone ? whereabouts{place::here, options_.node} : leaders_.where(*log);
  if (is_call(asked))
    calls_.routed(asked.by.to.ticket, *log, way);
  if ((asked.by.link != 0 || asked.by.to.network == reply_address::actor) && asked.read &&
      wire::command_of(*header) == wire::command::fetch_partitions)
    way.at = place::here; // this node may lead some of its partitions, though not the first one
  switch (way.at) {
  case place::unknown:
  case place::here:
    if (asked.read)
      (void)serve(what); // which waits for no message
    else if (asked.by.link != 0 && stalled_.contains(*log))
      refuse(asked, errc::forward_failed);
    else
      arrivals_.push_back(std::move(what));
    break;
  case place::node:
    pass_on(what, way.node);
    break;
  case place::leaderless:
    await_leader(what);
    break;
  }
}

// A node takes clients before its cluster has a leader, and between two of them. Batches and reads
// are not kept: their clients have more of them, and find the leader themselves. Neither are the
// requests of this node's actors, which repeat them.
void forward_actor::await_leader(arrival& what) {
  const auto& asked = what.what;
  if (asked.batch || asked.log != meta_log || is_call(asked) ||
      leaderless_.size() >= leaderless_max) {
    refuse(asked, errc::forward_failed);
    return;
  }
  if (what.leaderless_since_ns == 0)
    what.leaderless_since_ns = now_ns_;
  leaderless_.push_back(std::move(what));
}

void forward_actor::see_to_leaderless() {
  const auto way = leaders_.where(meta_log);
  const bool led = way.at == place::here || way.at == place::unknown ||
                   (way.at == place::node && way_to(meta_log, way.node) != nullptr);
  if (led)
    unled_since_ns_ = 0;
  else if (unled_since_ns_ == 0)
    unled_since_ns_ = now_ns_;
  if (leaderless_.empty())
    return;
  for (auto& each : std::exchange(leaderless_, {})) {
    if (now_ns_ >= each.leaderless_since_ns + leader_wait_ns) {
      refuse(each.what, errc::forward_failed);
    } else if (led) {
      route(each);
    } else if (const auto other = somebody_else(); other && each.head.hops == 0) {
      pass_on(each, *other);
    } else {
      leaderless_.push_back(std::move(each));
    }
  }
}

// Whom to ask where no leader has been heard of for longer than an election takes: the way to it
// may be cut from here alone.
std::optional<node_id> forward_actor::somebody_else() {
  if (unled_since_ns_ == 0 || now_ns_ < unled_since_ns_ + unled_alone_ns)
    return std::nullopt;
  std::vector<node_id> linked;
  for (const auto& [node, peer] : peers_)
    if (links_.is_up(node_id{node}))
      linked.emplace_back(node);
  if (linked.empty())
    return std::nullopt;
  return linked[next_ticket_++ % linked.size()];
}

void forward_actor::pass_on(arrival& what, node_id leader) {
  if (what.head.hops >= wire::forward_hops_max) {
    refuse(what.what, errc::forward_failed);
    return;
  }
  // A detour takes both hops. A leader that was killed is not relayed, so it gets none.
  const bool is_detour =
      what.head.hops == 0 && !links_.is_up(leader) && leaders_.is_relayed(leader);
  auto* way = is_detour ? detour_for(what.what.log) : way_to(what.what.log, leader);
  if (way == nullptr) {
    await_leader(what);
    return;
  }
  if (what.what.batch && ledger_.would_overtake(what.what.log, leader, way->link)) {
    refuse(what.what, errc::forward_failed);
    return;
  }
  outgoing frame;
  frame.ticket = is_detour ? ledger_.open_detour(what.what, leader, way->link, now_ns_)
                           : ledger_.open(what.what, way->link, now_ns_);
  if (const auto& to = what.what.by.to;
      what.what.by.link == 0 && to.session == partition_fetches::session)
    forwarded_fetches_[{to.network, to.generation, to.ticket}] = {way->link, frame.ticket};
  frame.kind = wire::peer_kind::forward;
  what.head.place = {.network = options_.number, .ticket = frame.ticket};
  ++what.head.hops;
  frame.body = wire::encode(what.head);
  frame.bulk = std::move(what.frame);
  write(*way, std::move(frame));
}

// A node that has a replica knows who leads it.
forward_actor::peer_state* forward_actor::way_to(log_id log, node_id leader) {
  auto* way = peer_if_up(leader);
  const auto replicas = leaders_.replicas(log);
  if (std::ranges::find(replicas, options_.node) != replicas.end())
    return way; // the others know no more than the replica here
  for (const auto each : replicas)
    if (way == nullptr)
      way = peer_if_up(each);
  return way;
}

// Returns a third node that reaches the relayed leader. A replica that is in sync surely does.
forward_actor::peer_state* forward_actor::detour_for(log_id log) {
  if (const auto* report = leaders_.report_of(log))
    for (const auto each : report->in_sync)
      if (auto* way = peer_if_up(each))
        return way;
  for (auto& [node, peer] : peers_)
    if (links_.is_up(node_id{node}))
      return &peer;
  return nullptr;
}

// -- connections -----------------------------------------------------------------------------

void forward_actor::take(peer_link& what) {
  if (what.lane != wire::peer_lane::bulk)
    return;
  auto& peer = peers_[what.peer.value];
  if (!what.broker) {
    if (peer.link == what.link)
      lose(what.peer);
    return;
  }
  if (links_.is_up(what.peer))
    lose(what.peer);
  links_.connect(what.peer, what.formats >= runtime::resignations_level, now_ns_);
  peer.broker = std::move(what.broker);
  peer.link = what.link;
  peer.formats = what.formats;
  auto early = std::exchange(peer.early, {});
  for (auto& each : early)
    if (each.link >= peer.link)
      take(each);
}

void forward_actor::lose(node_id node) {
  links_.disconnect(node, now_ns_);
  auto& gone = peers_.at(node.value);
  std::unordered_set<std::uint64_t> undone;
  for (const auto& each : gone.waiting)
    if (each.kind == wire::peer_kind::forward)
      undone.insert(each.ticket);
  gone.broker = nullptr;
  gone.unsent = 0;
  gone.gathered.clear();
  gone.waiting.clear();
  for (const auto& [ticket, what] : ledger_.lost(gone.link))
    answer_for(what, undone.contains(ticket));
}

void forward_actor::take(const peer_wrote& what) {
  const auto found = peers_.find(what.peer.value);
  if (found == peers_.end() || found->second.link != what.link)
    return;
  auto& peer = found->second;
  peer.unsent -= std::min(what.bytes, peer.unsent);
  write_waiting(peer);
}

void forward_actor::write(peer_state& to, outgoing what) {
  to.waiting.push_back(std::move(what));
  write_waiting(to);
}

void forward_actor::write_waiting(peer_state& to) {
  while (!to.waiting.empty()) {
    const auto& next = to.waiting.front();
    if (to.unsent >= peer_untold_max && to.unsent + next.bytes() > peer_unsent_max)
      return;
    put(to, next);
    to.waiting.pop_front();
  }
}

void forward_actor::put(peer_state& to, const outgoing& what) {
  std::vector<std::byte> copied;
  if (what.read)
    copied = frame_of(*what.read, what.sums);
  const byte_view bulk{what.read ? copied : what.bulk};
  auto body = what.body;
  wire::add_bulk_sum(body, bulk);
  const auto header =
      wire::encode_peer_header(what.kind, body, static_cast<std::uint32_t>(bulk.size()));
  auto& out = to.gathered;
  const auto before = out.size();
  out.insert(out.end(), header.begin(), header.end());
  out.insert(out.end(), body.begin(), body.end());
  out.insert(out.end(), bulk.begin(), bulk.end());
  to.unsent += out.size() - before;
}

void forward_actor::take(peer_forward& frame) {
  auto& peer = peers_[frame.from.value];
  if (frame.link > peer.link) { // heard of by its broker before the directory's word
    peer.early.push_back(std::move(frame));
    return;
  }
  if (!links_.is_up(frame.from) || frame.link != peer.link)
    return; // of a connection that is gone: its other end knows
  if (frame.kind == wire::peer_kind::forward)
    take_asked(frame);
  else
    take_answer(frame);
}

// -- answers of other nodes ------------------------------------------------------------------

void forward_actor::take_answer(peer_forward& frame) {
  const auto place = wire::decode_forwarded(frame.body);
  if (!place) {
    note("forwarded_reply_malformed", frame.from);
    return;
  }
  const auto what = ledger_.take(place->ticket, frame.link);
  if (!what)
    return; // it came too late, and was answered for
  const auto header = judge_frame(frame.bulk, what->kind, wire::partitions_reply_bytes_max);
  if (header && answers(*header, frame.bulk.size(), *what)) {
    answer(*what, std::move(frame.bulk));
    return;
  }
  note("forwarded_reply_malformed", frame.from);
  answer_for(*what, false);
}

void forward_actor::expired(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  fail_abandoned_calls();
  fail_overdue_forwards();
  shed_overdue_requests();
  see_to_leaderless();
  serve_waiting();
  send_all();
  home_lane().arm(*this, now_ns + look_every_ns);
}

// -- as the leader ---------------------------------------------------------------------------

// Small frames may take long to decompress. After turn_limit_ns the others wait for the next turn.
void forward_actor::serve_waiting() {
  if (std::exchange(turn_, home_lane().turns()) != home_lane().turns())
    decompressed_ns_ = 0;
  while (!arrivals_.empty() && decompressed_ns_ <= turn_limit_ns && serve(arrivals_.front()))
    arrivals_.pop_front();
  if (!arrivals_.empty() && decompressed_ns_ > turn_limit_ns)
    fed_.exchange(true, std::memory_order_relaxed);
}

// True when the frame is done with.
bool forward_actor::serve(arrival& what) {
  const auto header =
      judge_frame(what.frame, what.what.kind, std::numeric_limits<std::uint32_t>::max());
  if (what.what.batch)
    return serve_batch(what, *header);
  const auto payload = payload_of(what.frame);
  if (what.what.read) {
    serve_read(what, wire::command_of(*header), payload);
    return true;
  }
  if (payload.size() > request_bytes_max(wire::command_of(*header))) {
    refuse(what.what, errc::too_large);
    return true;
  }
  const auto code = wire::command_of(*header);
  const auto& names = what.head.identities;
  const bool is_node = !what.head.judged && names.size() == 1 && names[0] == node_identity_name;
  auto who = is_node && needs_caller(code) ? std::make_shared<const caller>(caller{names, true})
                                           : take_caller(what.head);
  send(about_groups(code) ? routes_.groups : routes_.metadata,
       control_request{
           own_address(what.what), code, {payload.begin(), payload.end()}, std::move(who)});
  return true;
}

std::shared_ptr<const caller> forward_actor::take_caller(wire::forward_head& head) {
  if (!head.judged)
    return nullptr;
  return std::make_shared<const caller>(
      caller{std::move(head.identities), false, head.address.value_or("")});
}

bool forward_actor::serve_batch(arrival& what, const wire::frame_header& header) {
  if (header.payload_length == 0) {
    answer(what.what, ack_frame(what.what.kind, header.batch_id));
    return true;
  }
  if (header.topic_id > client_log_max) {
    refuse(what.what, errc::topic_not_found);
    return true;
  }
  auto batch = batch_of(header, what.what.kind, what.head.producer, own_address(what.what));
  const auto payload = payload_of(what.frame);
  const bool compressed = (header.flags & wire::flag::compressed) != 0;
  if (header.format != wire::payload_format::plain) {
    const auto commits = header.format == wire::payload_format::marker
                             ? wire::kafka::marker_commits(payload)
                             : std::nullopt;
    if (compressed || payload.size() < wire::kafka::batch_head_bytes ||
        header.format > wire::payload_format::sparse_batch ||
        (header.format == wire::payload_format::marker && !commits)) {
      (void)served(batch.from.ticket);
      refuse(what.what, errc::invalid_request);
      return true;
    }
    const auto head = wire::kafka::read_batch_head(payload.data());
    if (commits)
      take_marker(batch, head, *commits);
    else
      take_record_batch(batch, header.format, head);
  }
  bool taken = true;
  result<> opened;
  if (compressed) {
    const auto began_ns = home_lane().time().steady_ns();
    taken = batches_.add_compressed(batch, payload, options_.max_frame_bytes, now_ns_, opened);
    decompressed_ns_ += home_lane().time().steady_ns() - began_ns;
  } else if (auto* to = batches_.room_for(batch.log, 1, false, now_ns_)) {
    to->add(batch, payload, std::move(what.frame)); // its bytes stay where they are
  } else {
    taken = false;
  }
  if (taken && opened)
    return true;
  (void)served(batch.from.ticket);
  if (taken)
    refuse(what.what, opened.error().code);
  return taken;
}

void forward_actor::serve_read(const arrival& what, wire::command code, byte_view payload) {
  if (code == wire::command::fetch_partitions)
    return fetch_partitions(what, payload);
  if (code == wire::command::describe_producers || code == wire::command::mirror_log) {
    if (what.what.log.value > client_log_max)
      return refuse(what.what, errc::topic_not_found);
    return send(
        routes_.ingestion[shard_of(what.what.log)],
        control_request{own_address(what.what), code, {payload.begin(), payload.end()}, nullptr});
  }
  read_request wanted;
  if (const auto read = read_of(code, payload, wanted); !read)
    return refuse(what.what, read.error().code);
  if (wanted.log.value > client_log_max)
    return refuse(what.what, errc::topic_not_found);
  fetches_.start(fetches_.open(own_address(what.what), wanted, routes_.storage.size()), now_ns_);
}

reply_address forward_actor::own_address(const asked_frame& what) {
  served_.try_emplace(next_ticket_, what);
  return {.network = options_.number, .ticket = next_ticket_++};
}

std::optional<asked_frame> forward_actor::served(std::uint64_t ticket) {
  const auto found = served_.find(ticket);
  if (found == served_.end())
    return std::nullopt;
  auto what = std::move(found->second);
  served_.erase(found);
  return what;
}

void forward_actor::take(const outcomes& settled) {
  for (const auto& each : settled.list) {
    const auto what = served(each.ticket);
    if (!what)
      continue;
    if (each.done)
      answer(*what, what->asks_place && each.first_record
                        ? ack_frame(what->kind, what->batch_id, what->log, *each.first_record)
                        : ack_frame(what->kind, what->batch_id));
    else
      refuse(*what, each.refusal);
  }
}

void forward_actor::take(const control_reply& reply) {
  if (const auto what = served(reply.to.ticket))
    answer(*what, frame_of(reply, what->kind));
}

// -- answers to who asked --------------------------------------------------------------------

void forward_actor::refuse(const asked_frame& what, errc why) {
  answer(what, text_frame(what.kind, what.batch ? batch_refusal_text(why, what.log.value)
                                                : refusal_text(why, what.log.value)));
}

// Nobody else will answer any more.
void forward_actor::answer_for(const asked_frame& what, bool surely_undone) {
  refuse(what, what.batch && !surely_undone ? errc::outcome_unknown : errc::forward_failed);
}

void forward_actor::answer(const asked_frame& what, std::vector<std::byte> frame) {
  if (what.by.link == 0) {
    answer_client(what, std::move(frame));
    return;
  }
  auto* to = link_of(what.by);
  if (to == nullptr)
    return; // its connection is gone, and it has answered for itself
  if (!what.read && frame.size() > batch_reply_bytes_max && !has_room_for_long_answer(*to))
    frame = text_frame(what.kind, refusal_text(errc::forward_failed, what.log.value));
  outgoing out;
  out.kind = wire::peer_kind::forwarded;
  const auto body = wire::encode_forwarded(what.by.place);
  out.body.assign(body.begin(), body.end());
  out.bulk = std::move(frame);
  write(*to, std::move(out));
}

void forward_actor::answer_client(const asked_frame& what, std::vector<std::byte> frame) {
  if (const auto& to = what.by.to; to.network == reply_address::actor) {
    if (to.session == report_session)
      return take_report(what, frame);
    if (const auto call = calls_.close(to.ticket))
      callers_[call->caller].second.list.push_back(node_answer_of(call->cookie, frame));
    return;
  }
  forward_reply reply;
  reply.to = what.by.to;
  reply.towards = what.by.towards;
  reply.request_bytes = what.by.request_bytes;
  if (reply.to.session == partition_fetches::session) {
    forwarded_fetches_.erase({reply.to.network, reply.to.generation, reply.to.ticket});
    if (reply.to.network == options_.number) {
      reply.frame = std::move(frame);
      own_answers_.push_back(std::move(reply));
      fed_.exchange(true, std::memory_order_release); // take_own_answers() takes the reply.
      return;
    }
  }
  const auto header = judge_frame(frame, what.kind, wire::partitions_reply_bytes_max);
  const auto code = header ? wire::command_of(*header) : wire::command::error_response;
  if (what.read && (code == wire::command::fetch_response || code == wire::command::batches_reply))
    reply.read = what.log;
  reply.frame = std::move(frame);
  replies_[what.by.to.network].list.push_back(std::move(reply));
}

forward_actor::peer_state* forward_actor::peer_if_up(node_id node) {
  return links_.is_up(node) ? &peers_.at(node.value) : nullptr;
}

forward_actor::peer_state* forward_actor::link_of(const asker& who) {
  auto* peer = peer_if_up(who.node);
  return peer != nullptr && peer->link == who.link ? peer : nullptr;
}

void forward_actor::note(runtime::log_name event, node_id from) {
  if (const auto told = lines_.take(now_ns_))
    runtime::log(runtime::log_level::warning, event,
                 {{"node", from.value}, {"suppressed", told->held_back}});
}

} // namespace lance::actors
