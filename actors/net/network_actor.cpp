#include "actors/net/network_actor.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <random>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <caf/send.hpp>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "actors/messages/mirror_messages.hpp"
#include "actors/messages/mirrored_logs.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/net/connection_reserve.hpp"
#include "actors/net/issuer_question.hpp"
#include "actors/net/socket_ends.hpp"
#include "actors/net/vanished.hpp"
#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/tls_counter.hpp"
#include "runtime/uring.hpp"
#include "wire/batch_commands.hpp"
#include "wire/error_reply.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::gauge;
using runtime::histogram;

namespace {

constexpr std::uint64_t sweep_every_ns = 1 * s_in_ns;
constexpr std::uint64_t accept_again_ns = 100 * ms_in_ns;

std::vector<std::byte> in_one_piece(std::span<const byte_view> pieces) {
  std::vector<std::byte> whole;
  for (const auto piece : pieces)
    whole.insert(whole.end(), piece.begin(), piece.end());
  return whole;
}

/// Kafka's guard decides what its client sees of these answers. The node that serves them must not
/// filter them too: its rules or topics may lag, and a hidden offset would read as "no commit".
bool filtered_by_guard(const connection& from, wire::command code) noexcept {
  return from.client.authorized &&
         (code == wire::command::get_group_positions || code == wire::command::describe_access ||
          code == wire::command::describe_topic); // The handlers need the settings themselves.
}

/// A coordinator records who has reset or deleted a group, also if no rules apply. Returns that
/// caller, or null for other requests. Kafka's tools reset with a commit that names no member.
std::shared_ptr<const caller> author_for(const connection& from, wire::command code,
                                         byte_view payload) {
  using wire::command;
  const auto member_at = payload.empty() ? 0 : 1 + std::to_integer<std::size_t>(payload[0]);
  const bool may_reset = code == command::commit_classic_group && member_at < payload.size() &&
                         payload[member_at] == std::byte{0};
  if (!may_reset && code != command::set_group_offsets && code != command::set_group_positions &&
      code != command::delete_group && code != command::delete_group_positions)
    return nullptr;
  if (from.client.who == nullptr)
    return std::make_shared<const caller>(from.client.stranger);
  return from.client.who->node ? nullptr : from.client.who;
}

/// The leader does not know when a client's login ends, so a forwarded FetchBatches carries a wait
/// that ends in time. The result is that payload, or empty if the client's own payload will do.
std::vector<std::byte> fetch_within_login(const connection& from, wire::command code,
                                          byte_view payload, std::uint64_t now_ns) {
  if (code != wire::command::fetch_batches ||
      from.client.login_ends_ns == client_notes::never_ends_ns)
    return {};
  auto asked = wire::decode_fetch_batches(payload);
  if (!asked) // The leader refuses the request.
    return {};
  asked->max_wait_ms = from.client.wait_ms_within_login(asked->max_wait_ms, now_ns);
  const auto bytes = wire::encode(*asked);
  return {bytes.begin(), bytes.end()};
}

} // namespace

result<std::unique_ptr<network_memory>>
network_memory::make(std::uint32_t assembly_buffers, std::uint32_t plain_buffers, int numa_node) {
  auto made = std::make_unique<network_memory>();
  auto assembly = runtime::buffer_pool::make(
      {.count = assembly_buffers, .buffer_bytes = 64 * KiB, .numa_node = numa_node});
  if (!assembly)
    return tl::unexpected{assembly.error()};
  made->assembly = std::move(*assembly);
  auto send = runtime::buffer_pool::make(
      {.count = send_buffers, .buffer_bytes = send_buffer_bytes, .numa_node = numa_node});
  if (!send)
    return tl::unexpected{send.error()};
  made->send = std::move(*send);
  if (plain_buffers == 0)
    return made;
  auto plain = runtime::buffer_pool::make(
      {.count = plain_buffers, .buffer_bytes = secure_buffer_bytes, .numa_node = numa_node});
  if (!plain)
    return tl::unexpected{plain.error()};
  made->plain = std::move(*plain);
  auto cipher = runtime::buffer_pool::make(
      {.count = cipher_buffers, .buffer_bytes = secure_buffer_bytes, .numa_node = numa_node});
  if (!cipher)
    return tl::unexpected{cipher.error()};
  made->cipher = std::move(*cipher);
  return made;
}

network_actor::network_actor(caf::actor_config& config, const network_options& options,
                             network_memory& memory, runtime::metric_set& metrics)
    : resident_actor<>(config), options_(options), memory_(memory), metrics_(metrics),
      leaders_(options.node), budget_(*memory.assembly, memory.assembly->count()),
      batches_(memory.frames_messages, memory.opened_bytes, &metrics),
      fetches_(*this, options.number, wire::batches_head_bytes),
      entrances_(options.sockets.size()) {
  topics_.set_lease({});
  for (std::size_t i = 0; i < entrances_.size(); ++i) {
    entrances_[i].home = this;
    entrances_[i].descriptor = options.sockets[i].first;
    entrances_[i].listener = options.sockets[i].second;
  }
}

// Buffers and messages may come back after their user has gone.
network_actor::~network_actor() {
  memory_.assembly->on_return(nullptr, nullptr);
  memory_.send->on_return(nullptr, nullptr);
  memory_.frames_messages.on_return(nullptr, nullptr);
  if (memory_.plain != nullptr)
    memory_.plain->on_return(nullptr, nullptr);
}

caf::behavior network_actor::make_behavior() {
  memory_.assembly->on_return(&network_actor::feed, this);
  memory_.send->on_return(&network_actor::feed, this);
  memory_.frames_messages.on_return(&network_actor::feed, this);
  if (memory_.plain != nullptr)
    memory_.plain->on_return(&network_actor::feed, this);
  now_ns_ = home_lane().time().steady_ns();
  budget_.allow_borrowing(home_lane().receive_pool().count() / borrowed_receive_share);
  if (const auto* ring = home_lane().io().ring();
      options_.zero_copy_send && options_.number == 0 &&
      (ring == nullptr || !ring->capabilities().zero_copy_send))
    runtime::log(runtime::log_level::warning, "zero_copy_send_ignored",
                 {{"reason", "network.zero_copy_send needs io_uring and Linux 6.1"}});
  set_default_handler(caf::drop);
  return {
      [this](runtime::message_ref<outcomes>& settled) { take(*settled); },
      [this](runtime::message_ref<read_reply>& reply) { fetches_.take(std::move(reply), now_ns_); },
      [this](const logs_changed& news) { fetches_.take(news, now_ns_); },
      [this](run_response& response) {
        if (auto* to = find(response.to))
          to->take(std::move(response));
      },
      [this](control_reply& reply) { take(reply); },
      [this](forward_replies& replies) { take(replies); },
      [this](network_routes& routes) {
        routes_ = std::move(routes);
        batches_.begin(home_lane(), routes_.ingestion);
        if (routes_.forwarder)
          leaders_.ask_leader_of(meta_log);
        listen();
        for (const auto& each : std::exchange(early_, {}))
          serve_node(each);
        home_lane().arm(*this, now_ns_ + sweep_every_ns);
      },
      [this](const log_led& what) {
        if (what.alone)
          leaders_.led_alone(what.log, what.in_term);
        else
          leaders_.led(what.log, what.in_term, what.leader, what.here);
      },
      [this](const log_placed& what) { leaders_.placed(what.log, what.replicas); },
      [this](const leaders_reported& what) { take(what); },
      [this](const tables_lease& lease) { renew(lease); },
      [this](const metadata_charge& what) { leaders_.knows_all(what.here); },
      [this](const groups_placed& what) {
        group_logs_ = static_cast<std::uint32_t>(what.starts.size());
      },
      [this](topic_named& what) {
        if (what.name.empty())
          names_.remove(what.id);
        else
          names_.add(what.id, std::move(what.name));
      },
      [this](const partition_named& what) {
        if (what.topic)
          names_.add_log(what.log, *what.topic);
        else
          names_.remove_log(what.log);
      },
      [this](topics_seen& what) { topics_.take(std::move(what)); },
      [this](const mirrors_seen& what) { topics_.set_mirrors(what.view); },
      [this](nodes_seen& what) { see_nodes(what); },
      [this](const inner_connection& what) { serve_node(what); },
      [this](const readers_wait&) { replies_wanted_until_ns_ = now_ns_ + readers_wait_ns; },
      [this](const stop_serving& wanted) {
        draining_for_ = wanted.requester;
        begin_drain();
      },
  };
}

void network_actor::on_exit() {
  routes_ = {};
  draining_for_ = nullptr;
  home_lane().forget(*this);
  home_lane().forget(quota_timer_);
  home_lane().forget(login_timer_);
  home_lane().forget(fetch_timer_);
}

void network_actor::feed(void* self) {
  auto* actor = static_cast<network_actor*>(self);
  actor->fed_.exchange(true, std::memory_order_release);
  actor->home_lane().notify();
}

bool network_actor::ready() const {
  return resident_actor<>::ready() || !active_.empty() || !resuming_.empty() ||
         ((!hungry_.empty() || !thirsty_.empty()) && fed_.load(std::memory_order_acquire));
}

namespace {

/// Resumes the streams that are in their handshake, the oldest first, for half a turn of the lane.
/// Hundreds of clients that connect at once would otherwise hold the lane for a second.
/// `taken` is an empty list that lends its memory.
void continue_handshakes(std::vector<secure_stream*>& waiting, std::vector<secure_stream*>& taken,
                         const runtime::clock& clock) {
  taken.swap(waiting); // A stream that is resumed may add itself to `waiting`.
  std::optional<std::uint64_t> until_ns;
  bool has_time = true;
  std::size_t kept = 0;
  for (auto* each : taken) {
    if (!has_time || !each->shaking_hands()) {
      taken[kept++] = each;
      continue;
    }
    if (!until_ns)
      until_ns = clock.steady_ns() + turn_limit_ns / 2;
    each->listed = false;
    each->resume();
    has_time = clock.steady_ns() < *until_ns;
  }
  taken.resize(kept);
  waiting.insert(waiting.begin(), taken.begin(), taken.end());
  taken.clear();
}

} // namespace

bool network_actor::poll() {
  now_ns_ = home_lane().time().steady_ns();
  const bool new_turn = turn_.number != home_lane().turns();
  if (new_turn)
    turn_ = {home_lane().turns(), now_ns_};
  const bool may_work = now_ns_ - turn_.began_ns <= turn_limit_ns && !turn_.over;
  const auto got = take_messages();
  if (got == mail::ended)
    return true;
  const bool waiting = !hungry_.empty() || !thirsty_.empty();
  const bool fed = waiting && fed_.exchange(false);
  if (!hungry_.empty() && (fed || budget_.left() > budget_seen_ ||
                           memory_.opened_bytes.load(std::memory_order_relaxed) < plain_seen_)) {
    budget_seen_ = budget_.left();
    plain_seen_ = 0;
    const auto hungry = std::move(hungry_);
    hungry_.clear();
    assembly_waiters_ = 0;
    for (auto* each : hungry) {
      each->client.waits_for_memory = each->client.waits_for_send = false;
      activate(*each);
    }
  }
  if (new_turn && !resuming_.empty())
    continue_handshakes(resuming_, resumed_, home_lane().time());
  bool worked = !secure_.empty() && resume_secure(fed);
  worked = worked || !active_.empty();
  if (may_work && !active_.empty())
    work_connections();
  batches_.send();
  if (!forwarding_.list.empty())
    send(routes_.forwarder, std::exchange(forwarding_, {}));
  if (!secure_.empty())
    resume_secure(false); // replies of this turn leave in it
  return worked || got == mail::some;
}

// -- connections -----------------------------------------------------------------------------

void network_actor::listen() {
  if (draining_)
    return;
  for (auto& each : entrances_)
    if (!std::exchange(each.listening, true))
      home_lane().io().listen(each.descriptor, each);
}

void network_actor::accepted(entrance& at, std::int32_t socket_or_error) {
  now_ns_ = home_lane().time().steady_ns();
  if (socket_or_error < 0) {
    at.listening = false; // tried again by the next sweep, when descriptors may be free
    metrics_.add(counter::errors_io);
    runtime::log(runtime::log_level::error, "accept_failed",
                 {{"error", std::strerror(-socket_or_error)},
                  {"remedy", "raise the limit of open files or lower network.max_connections"}});
    home_lane().arm(*this, now_ns_ + accept_again_ns);
    return;
  }
  if (draining_) {
    ::close(socket_or_error);
    metrics_.add(counter::errors_backpressure);
    return;
  }
  const bool reserved = !options_.places->try_take(1);
  if (reserved)
    press(true);
  if (reserved && !make_room_in_reserve()) {
    report_node_full(peer_end(socket_or_error).host);
    ::close(socket_or_error);
    return;
  }
  ask_when_silent(socket_or_error, pressed_ ? asking::pressed : asking::usual);
  if (options_.tcp_nodelay) {
    const int on = 1;
    ::setsockopt(socket_or_error, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  if (begin(free_connection(), socket_or_error, *at.listener))
    count_in(reserved);
  else if (!reserved)
    options_.places->give_back(1);
}

// A closed connection keeps its descriptor until the kernel has returned its operations.
bool network_actor::make_room_in_reserve() {
  if (reserved_.size() < reserved_connections)
    return true;
  if (reserved_.size() >= 2 * reserved_connections)
    return false;
  using standing = reserve_holder::standing;
  std::vector<connection*> open;
  std::vector<reserve_holder> holders;
  for (auto* each : reserved_)
    if (const auto& client = each->client; each->open()) {
      open.push_back(each);
      holders.push_back({client.on_probation     ? standing::unknown
                         : client.who == nullptr ? standing::lnc
                                                 : standing::lnc_with_login,
                         client.stranger.address, client.begun_ns});
    }
  if (open.size() >= reserved_connections)
    open[displaced_holder(holders)]->close();
  return true;
}

// The name gives no rights. It keeps applications out, which then try another node.
bool network_actor::end_probation(connection& of) {
  if (of.client.id != "lnc" && of.client.activity.library != "lnc") {
    of.close();
    return false;
  }
  of.client.on_probation = false;
  metrics_.add(counter::connections);
  return true;
}

// The node is full, or no longer: those who have vanished are to give their places back soon.
void network_actor::press(bool on) {
  if (std::exchange(pressed_, on) == on)
    return;
  for (const auto& each : connections_)
    if (each->open() && !each->client.inner)
      ask_when_silent(each->client.descriptor, on ? asking::pressed : asking::usual);
  if (on)
    runtime::log(runtime::log_level::warning, "connections_full",
                 {{"connections", options_.places->limit()},
                  {"remedy", "connections of vanished clients are closed within seconds; if there "
                             "are none, raise network.max_connections, or where it is 0 "
                             "node.memory_bytes and the limit of open files"}});
}

connection& network_actor::free_connection() {
  if (free_.empty()) {
    free_.push_back(static_cast<std::uint32_t>(connections_.size()));
    connections_.emplace_back(new connection(*this, options_.number, free_.back()));
    if (memory_.plain != nullptr)
      secure_.emplace_back(new secure_stream(*this));
  }
  return *connections_[free_.back()];
}

// The one that free_connection() gave has begun.
void network_actor::count_in(bool reserved) {
  auto& fresh = free_connection();
  free_.pop_back();
  ++client_count_;
  fresh.client.on_probation = reserved;
  if (reserved)
    reserved_.push_back(&fresh);
  else
    metrics_.add(counter::connections);
  metrics_.set(gauge::connections_active, client_count_);
}

void network_actor::serve_node(const inner_connection& what) {
  if (draining_)
    return;
  if (routes_.ingestion.empty()) { // where requests go is not known yet
    early_.push_back(what);
    return;
  }
  static const auto node = std::make_shared<const caller>(caller{{node_identity_name}, true});
  auto& fresh = free_connection();
  fresh.begin(home_lane().io(), what.socket->release());
  fresh.client.who = node;
  fresh.client.payload_limit = options_.max_frame_bytes;
  fresh.client.inner = true; // no client: it takes none of their places
  if (what.on_behalf_of != nullptr)
    logins_.act_for(fresh, *what.on_behalf_of);
  free_.pop_back();
  ++inner_count_;
}

bool network_actor::begin(connection& fresh, int socket, const client_listener& listener) {
  bool begun = true;
  if (listener.tls == nullptr) {
    fresh.begin(home_lane().io(), socket);
  } else {
    auto& secure = *secure_[fresh.number()];
    secure.allows_plaintext = listener.allows_plaintext;
    begun = fresh.begin(home_lane().io(), socket, secure, listener.tls->current()).has_value();
  }
  if (begun) {
    fresh.client.descriptor = socket;
    // The address is read at once: after a reset the socket no longer tells it.
    fresh.client.stranger.address = peer_end(socket).host;
    fresh.client.stranger.by_sasl_listener = listener.login == listener_login::required;
    fresh.client.listener = &listener;
    fresh.client.zero_copy_send = options_.zero_copy_send;
    fresh.client.encrypted = listener.tls != nullptr;
    fresh.client.payload_limit = logins_.payload_limit_of(fresh);
    return true;
  }
  ::close(socket);
  metrics_.add(counter::tls_failures_internal);
  metrics_.add(counter::errors_internal);
  return false;
}

void network_actor::ended(connection& which) {
  std::erase(active_, &which);
  std::erase(hungry_, &which);
  std::erase(over_quota_, &which);
  fetches_.drop(std::exchange(which.client.fetch, 0));
  fetches_.drop(std::exchange(which.client.older_fetch, 0));
  for (const auto fetch : std::exchange(which.client.part_fetches, {}))
    fetches_.drop(fetch);
  report_end(which);
  logins_.uncount(which);
  count_memory(which);
  if (which.client.on_probation)
    report_node_full(which.client.stranger.address, which.client.id);
  if (std::erase(reserved_, &which) == 0 && !which.client.inner)
    options_.places->give_back(1);
  if (memory_.plain != nullptr) {
    auto& secure = *secure_[which.number()];
    std::erase(resuming_, &secure);
    std::erase(thirsty_, &secure);
    secure.listed = secure.waits = false;
  }
  which.client.listed = which.client.waits_for_memory = which.client.waits_for_send = false;
  free_.push_back(which.number());
  --(which.client.inner ? inner_count_ : client_count_);
  metrics_.set(gauge::connections_active, client_count_);
  if (draining_ && empty() && !listening())
    say_drained();
}

void network_actor::expired(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  listen();
  auto wanted = scarce_pools();
  wanted.memory = requests_.scarce();
  for (auto& each : secure_)
    if ((each->shaking_hands() && now_ns - each->began_ns() > handshake_limit_ns) ||
        (each->parting() && now_ns - each->began_ns() > farewell_ns))
      each->time_out();
  logins_.sweep(now_ns);
  judge_kept();
  for (auto& each : connections_)
    if (each->sweep(now_ns, options_.idle_timeout_ns, wanted))
      metrics_.add(counter::errors_timeout);
  close_idle_kafka_clients();
  for (auto* each : std::vector{reserved_})
    if (each->client.on_probation && now_ns - each->client.begun_ns > stranger_limit_ns)
      each->close();
  report_stalls();
  for (auto& each : connections_) {
    count_memory(*each);
    if (each->open())
      report_activity(*each);
  }
  report_silent_connections();
  requests_.report();
  record_batches_.release_memory();
  if (auto* ring = home_lane().io().ring())
    metrics_.add(counter::zero_copy_sends, ring->take_notifications());
  if (const auto most = options_.places->limit(); options_.places->used() < most - most / 8)
    press(false);
  metrics_.set(gauge::queue_saturation, memory_.frames_messages.under_way());
  home_lane().arm(*this, now_ns + sweep_every_ns);
}

void network_actor::close_idle_kafka_clients() {
  const auto idle_ns = silent_.idle_ns();
  if (idle_ns == 0 || now_ns_ < idle_ns)
    return;
  for (auto& each : connections_)
    if (each->is_silent_kafka_client(now_ns_ - idle_ns) && each->is_idle(now_ns_ - idle_ns))
      each->close();
}

void network_actor::see_nodes(nodes_seen& what) {
  const bool was_warned = silent_.keeps_older_default() || options_.number != 0;
  if (const auto isolated_ns = silent_.see(what, home_lane().time().steady_ns()))
    for (auto& each : connections_)
      if (each->is_silent_kafka_client(*isolated_ns))
        each->close();
  if (silent_.keeps_older_default() && !was_warned)
    runtime::log(runtime::log_level::warning, "idle_connections_kept",
                 {{"meaning", "a version before 0.6.0 made this cluster, so idle connections of "
                              "Kafka's clients stay open"},
                  {"remedy", "set kafka.idle_timeout_ms to 600000 as in Kafka, or to 0"}});
  leaders_.set_relayed(what.relayed_nodes());
  nodes_ = std::move(what);
  if (flapping_.awaits_return(now_ns_))
    activate_all();
}

void network_actor::begin_drain() {
  if (draining_)
    return;
  draining_ = true;
  if (!listening() && empty())
    say_drained();
  for (const auto& each : entrances_)
    if (each.listening)
      home_lane().io().stop_listening(each.descriptor);
  for (auto& each : connections_)
    if (each->open())
      each->drain();
}

void network_actor::accept_stopped(entrance& at) {
  at.listening = false;
  ::close(at.descriptor);
  if (empty() && !listening())
    say_drained();
}

void network_actor::say_drained() {
  send(draining_for_, drained{options_.number});
}

// -- encrypted streams -----------------------------------------------------------------------

bool network_actor::resume_secure(bool fed) {
  if (fed) {
    for (auto* each : thirsty_) {
      each->waits = false;
      again(*each);
    }
    thirsty_.clear();
  }
  if (resuming_.empty())
    return false;
  resumed_.swap(resuming_);
  for (auto* each : resumed_) {
    if (each->shaking_hands()) { // Handshakes are resumed by continue_handshakes() only.
      resuming_.push_back(each);
      continue;
    }
    each->listed = false;
    each->resume();
  }
  resumed_.clear();
  return true;
}

void network_actor::again(secure_stream& which) {
  if (!which.listed) {
    which.listed = true;
    resuming_.push_back(&which);
  }
}

void network_actor::wants(secure_stream& which) {
  if (!which.waits) {
    which.waits = true;
    thirsty_.push_back(&which);
    metrics_.add(counter::pool_exhausted);
  }
}

void network_actor::secured(secure_stream& which, std::uint64_t ns) {
  metrics_.add(counter::tls_handshakes);
  if (which.tls().resumed())
    metrics_.add(counter::tls_resumptions);
  metrics_.observe(histogram::tls_handshake, ns);
  logins_.identify(connection_of(which), which.tls());
}

void network_actor::insecure(secure_stream& which, runtime::tls_fault why) {
  metrics_.add(counter_of(why));
  if (why == runtime::tls_fault::truncated) // so many clients end that it says nothing of security
    return;
  metrics_.add(counter::errors_auth);
  report_refusal(connection_of(which), "tls_" + std::string{runtime::name_of(why)},
                 which.tls().describe_fault());
  if (const auto told = tls_lines_.take(now_ns_))
    runtime::log(runtime::log_level::info, "tls_refused",
                 {{"reason", runtime::name_of(why)},
                  {"detail", which.tls().describe_fault()},
                  {"suppressed", told->held_back}});
}

// -- what connections and their protocols ask ------------------------------------------------

std::unique_ptr<client_protocol> network_actor::begin_protocol(connection& which, std::byte first) {
  if (const auto* secure = secure_of(which); secure != nullptr && secure->plaintext())
    which.client.encrypted = false;
  auto begun = options_.speak(first, which, *this, budget_);
  if (begun == nullptr) {
    protocol_fault(wire::verdict::bad_magic);
    report_unknown_protocol(which, first);
  }
  if (which.client.on_probation && which.client.activity.protocol == wire::spoken_protocol::kafka)
    return nullptr;
  return begun;
}

void network_actor::activate(connection& which) {
  if (!which.client.listed) {
    which.client.listed = true;
    active_.push_back(&which);
  }
}

void network_actor::wants_send_buffer(connection& which) {
  if (!which.client.waits_for_send && !which.client.waits_for_memory)
    hungry_.push_back(&which);
  which.client.waits_for_send = true;
  metrics_.add(counter::pool_exhausted);
}

// One answer is always kept, however small the share is.
bool network_actor::keep_answer(std::size_t bytes) {
  auto* const share = options_.kept_answers;
  if (share == nullptr || share->try_take(bytes))
    return true;
  if (share->used() == 0) {
    share->take(bytes);
    return true;
  }
  metrics_.add(counter::errors_backpressure);
  answers_wanted_until_ns_ = now_ns_ + readers_wait_ns;
  return false;
}

void network_actor::answer_gone(std::size_t bytes) {
  if (options_.kept_answers != nullptr)
    options_.kept_answers->give_back(bytes);
}

void network_actor::wants_memory(connection& which) {
  if (!which.client.waits_for_send && !which.client.waits_for_memory)
    hungry_.push_back(&which);
  which.client.waits_for_memory = true;
  // The least that any of the hungry has seen. What ingestion takes of decompressed payloads wakes
  // nobody, but their acknowledgements come after it.
  budget_seen_ = std::min(budget_seen_, budget_.left());
  plain_seen_ = std::max(plain_seen_, memory_.opened_bytes.load(std::memory_order_relaxed));
  metrics_.add(counter::pool_exhausted);
}

void network_actor::wants_assembly(connection& which) {
  const bool crowded =
      assembly_waiters_ >= home_lane().receive_pool().count() / assembly_waiters_share;
  const bool may_wait = !crowded || park(which);
  if (which.client.waits_for_memory)
    return; // counted already; something else made it look again
  if (!may_wait) {
    metrics_.add(counter::errors_backpressure);
    which.close();
    return;
  }
  ++assembly_waiters_;
  wants_memory(which);
}

void network_actor::replied(reply_kind kind, std::uint64_t began_ns, std::size_t count) {
  if (kind == reply_kind::ack)
    metrics_.observe(histogram::ingest_latency, now_ns_ - std::min(began_ns, now_ns_), count);
}

void network_actor::protocol_fault(wire::verdict why) {
  const bool sum = why == wire::verdict::bad_header_crc || why == wire::verdict::bad_payload_crc;
  if (sum)
    metrics_.add(counter::crc_failures);
  metrics_.add(sum ? counter::errors_checksum : counter::errors_protocol);
}

std::string network_actor::too_large(connection& which, std::uint32_t payload_bytes) {
  metrics_.add(counter::errors_protocol);
  const auto limit = logins_.payload_limit_of(which);
  const bool stranger = limit < options_.max_frame_bytes;
  if (const auto told = too_large_lines_.take(now_ns_))
    runtime::log(
        runtime::log_level::warning, "frame_too_large",
        {{"identity", which.client.who != nullptr ? which.client.who->name() : caller{}.name()},
         {"payload_bytes", payload_bytes},
         {"limit", limit},
         {"setting", stranger ? "none: not authenticated" : "network.max_frame_bytes"},
         {"suppressed", told->held_back}});
  auto text = stranger
                  ? wire::error_text(errc::not_authenticated,
                                     "Authentication required before a frame with a payload of " +
                                         std::to_string(payload_bytes) + " bytes")
                  : too_large_text(payload_bytes, limit);
  which.client.activity.note_error_reply({}, text);
  return text;
}

wire::kafka::judged<record_batch_judge::judged_batch>
network_actor::judge_records(std::span<const byte_view> payload, bool count_compressed) {
  return record_batches_.judge(payload, home_lane().time().wall_ns(), count_compressed);
}

void network_actor::strange_frame(wire::frame_kind kind) {
  if (kind == wire::frame_kind::backpressure)
    metrics_.add(counter::backpressure_events);
}

batch_route network_actor::route(connection& from, log_id log) {
  batch_route route;
  if (log.value > client_log_max)
    route.refusal = errc::topic_not_found;
  else
    route.refusal = judge_ingest(from, log.value);
  if (route.refusal)
    return route;
  from.client.activity.writes.select(log, names_);
  route.way = routes_.forwarder ? way_to(log) : whereabouts{place::here, {}};
  if (route.way.at == place::leaderless)
    route.refusal = errc::forward_failed;
  route.has_quota = counts(from) && options_.quotas->limits(quota_book::way::ingest);
  return route;
}

bool network_actor::ingest_compressed(const incoming_batch& batch,
                                      std::span<const byte_view> pieces, result<>& opened) {
  return batches_.add_compressed(batch, in_one_piece(pieces), options_.max_frame_bytes, now_ns_,
                                 opened);
}

// -- requests --------------------------------------------------------------------------------

bool network_actor::request(connection& from, const client_frame& frame) {
  byte_view payload = frame.pieces.empty() ? byte_view{} : frame.pieces.front();
  if (frame.pieces.size() > 1) {
    joined_ = in_one_piece(frame.pieces);
    payload = joined_;
  }
  const auto code = wire::command_of(frame.header);
  note_request(from, code);
  if (code == wire::command::fetch_partitions) { // each partition is judged alone
    const bool stranger = !knows(from);
    return (stranger && !admit(from, frame, payload)) || fetch_partitions(from, payload);
  }
  if (code == wire::command::hello) {
    note_hello(from, payload);
    if (from.client.on_probation && !end_probation(from))
      return true;
    if (answer_issuer_question(from, payload, book()))
      return true;
  }
  if (options_.access != nullptr && !admit(from, frame, payload))
    return true;
  const auto* what = find_operation(code);
  if (what == nullptr) {
    metrics_.add(counter::errors_protocol);
    from.refuse(errc::invalid_request, "Invalid client command");
    return true;
  }
  if (code == wire::command::delete_records && refuse_mirrored_deletion(from, payload))
    return true;
  if (bool waits = false; routes_.forwarder && send_away(from, frame, payload, waits))
    return !waits;
  switch (what->actor) {
  case served_at::storage:
    read_for(from, code, payload);
    return true;
  case served_at::metadata:
    hand_on(from, routes_.metadata, code, payload);
    return true;
  case served_at::groups:
    hand_on(from, routes_.groups, code, payload);
    return true;
  case served_at::ingestion:
    ask_ingestion(from, code, payload);
    return true;
  case served_at::forwarder:
    ask_for_reports(from, payload);
    return true;
  case served_at::network:
    break;
  }
  if (code == wire::command::authenticate)
    logins_.authenticate(from, payload);
  else
    register_producer(from, payload);
  return true;
}

void network_actor::register_producer(connection& from, byte_view payload) {
  auto asked = wire::decode_producer(payload);
  if (!asked) {
    metrics_.add(counter::errors_protocol);
    from.refuse(asked.error().code, refusal_sentence(asked.error().code, 0));
    return;
  }
  for (std::random_device source; asked->producer == 0;)
    asked->producer = std::uint64_t{source()} << 32 | source();
  from.client.producer = *asked;
  from.answer(wire::command::producer_registered, wire::encode(*asked));
}

bool network_actor::refuse_mirrored_deletion(connection& from, byte_view payload) {
  const auto asked = wire::decode_offset_lookup(payload);
  const auto* row = asked ? find_mirrored(topics_, asked->log).row : nullptr;
  if (row == nullptr || row->stores_writes())
    return false;
  from.refuse(errc::invalid_request,
              mirror_sentence(*row) + ": delete its records at the source, or cut it over first");
  return true;
}

// MirrorLog begins with its log, as DescribeProducers does.
void network_actor::ask_ingestion(connection& from, wire::command code, byte_view payload) {
  const bool has_more = code == wire::command::mirror_log && payload.size() > sizeof(log_id);
  const auto request = wire::from_bytes<wire::describe_producers_request>(
      has_more ? payload.first(sizeof(log_id)) : payload);
  if (!request) {
    metrics_.add(counter::errors_protocol);
    return from.refuse(errc::invalid_request, "the payload of DescribeProducers is a log's number");
  }
  if (request->log.value > client_log_max)
    return from.refuse(refusal_text(errc::topic_not_found, request->log.value));
  hand_on(from, routes_.ingestion[shard_of(request->log)], code, payload);
}

void network_actor::hand_on(connection& from, const caf::actor& to, wire::command code,
                            byte_view payload) {
  if (payload.size() > request_bytes_max(code)) {
    from.refuse(errc::too_large, "a control request is at most 64 KiB long");
    return;
  }
  const bool is_node = from.client.who != nullptr && from.client.who->node;
  const bool by_caller =
      is_node ? needs_caller(code) : judged(from, code) && !filtered_by_guard(from, code);
  auto who = author_for(from, code, payload);
  if (who == nullptr && by_caller)
    who = asker(from);
  send(to, control_request{from.body_address(),
                           code,
                           {payload.begin(), payload.end()},
                           std::move(who),
                           from.request_ns()});
}

bool network_actor::judges_by_caller(wire::command code) {
  return options_.access != nullptr && goes_by_caller(book(), code);
}

// An older request, for one partition that lies here.
void network_actor::read_for(connection& from, wire::command code, byte_view payload) {
  read_request wanted;
  if (const auto asked = read_of(code, payload, wanted); !asked) {
    metrics_.add(counter::errors_protocol);
    return from.refuse(asked.error().code, payload.empty()
                                               ? "Fetch request payload required"
                                               : "Protocol error: Fetch request payload too small");
  }
  if (wanted.log.value > client_log_max)
    return from.refuse(errc::topic_not_found,
                       refusal_sentence(errc::topic_not_found, wanted.log.value));
  wanted.max_wait_ms = from.client.wait_ms_within_login(wanted.max_wait_ms, now_ns_);
  from.expect_wait(wanted.max_wait_ms * ms_in_ns);
  wanted.waits_for_buffers = !from.body().lends();
  const auto fetch = fetches_.open(from.body_address(), wanted, routes_.storage.size());
  if (const auto part = connection::part_of(from.body_address().ticket); part > 0) {
    auto& fetches = from.client.part_fetches;
    fetches.resize(std::max(fetches.size(), part));
    fetches[part - 1] = fetch;
  } else {
    from.client.older_fetch = fetch;
  }
  fetches_.start(fetch, now_ns_);
}

// -- what other nodes lead -------------------------------------------------------------------

// Requests may wait for the tables.
void network_actor::renew(const tables_lease& lease) {
  const bool changed = lease.status(now_ns_) != topics_.lease().status(now_ns_);
  topics_.set_lease(lease);
  if (changed)
    activate_all();
}

void network_actor::take(const leaders_reported& what) {
  leaders_.take(what);
  if (what.unlinked)
    flapping_.ended(what.node, home_lane().time().steady_ns());
  if (flapping_.awaits_return(now_ns_))
    activate_all();
}

void network_actor::activate_all() {
  for (const auto& each : connections_)
    if (each->open())
      activate(*each);
}

// The leader of `__meta` refuses a log that it does not know, but only while its tables are
// current.
whereabouts network_actor::way_to(log_id log) const {
  const auto way = leaders_.where(log);
  const bool unsure =
      way.at == place::unknown && topics_.lease().status(now_ns_) != tables_status::current;
  return unsure ? whereabouts{place::leaderless, {}} : way;
}

// True: the request is not this node's to answer. It is on its way, refused, or has to wait.
bool network_actor::send_away(connection& from, const client_frame& frame, byte_view payload,
                              bool& waits) {
  const auto log = log_of(frame.header, payload, group_logs_);
  if (!log || (log->value > client_log_max && *log != meta_log && !is_group_log(*log)) ||
      payload.size() > request_bytes_max(wire::command_of(frame.header)))
    return false; // served or refused here
  switch (way_to(*log).at) {
  case place::unknown:
  case place::here:
    return false;
  case place::leaderless:
    if (*log != meta_log) {
      from.refuse(refusal_text(errc::forward_failed, log->value));
      return true;
    }
    break; // the forwarder waits for a leader
  case place::node:
    break;
  }
  auto header = frame.header;
  const auto shortened = fetch_within_login(from, wire::command_of(header), payload, now_ns_);
  if (!shortened.empty()) {
    payload = shortened;
    header = wire::seal(header, frame.kind, payload);
  }
  waits = !forward(from, from.body_address().ticket, {header, frame.kind, {&payload, 1}});
  return true;
}

bool network_actor::forward(connection& from, std::uint64_t ticket, const client_frame& frame) {
  const auto& [header, kind, pieces, producer] = frame;
  const auto log = log_of(header, pieces.empty() ? byte_view{} : pieces.front(), group_logs_);
  const auto towards = leaders_.where(*log).node;
  const auto bytes = wire::frame_header_bytes + header.payload_length;
  auto& under_way = forwarded_bytes_[towards.value];
  if (under_way >= forward_bytes_max) // beyond it by one frame: the largest waits for nobody's end
    return false;
  under_way += bytes;
  auto& added = forwarding_.list.emplace_back();
  added.from = from.address(ticket);
  added.towards = towards;
  added.kind = kind;
  added.producer = producer;
  const auto code = wire::classify(header) == wire::frame_kind::control ? wire::command_of(header)
                                                                        : wire::command{};
  added.judged = judged(from, code) && !filtered_by_guard(from, code);
  added.who = asker(from);
  if (auto author = author_for(from, code, pieces.empty() ? byte_view{} : pieces.front())) {
    added.judged = true; // Only such a request takes its caller to the other node.
    added.who = std::move(author);
  }
  added.frame.reserve(bytes);
  added.frame.resize(wire::frame_header_bytes);
  wire::encode_header(header, kind, added.frame.data());
  for (const auto piece : pieces)
    added.frame.insert(added.frame.end(), piece.begin(), piece.end());
  return true;
}

void network_actor::take(forward_replies& replies) {
  for (auto& each : replies.list) {
    forwarded_bytes_[each.towards.value] -= each.request_bytes;
    if (each.to.session == partition_fetches::session) {
      fetches_.answered(each.to, std::move(each.frame), now_ns_);
      continue;
    }
    auto* to = find(each.to);
    if (to == nullptr)
      continue;
    const auto bytes = each.frame.size() - wire::frame_header_bytes;
    if (to->protocol().relay(each.to.ticket, std::move(each.frame)) && each.read)
      count_fetched(*to, *each.read, bytes);
  }
  fed_.exchange(true, std::memory_order_release); // Waiting requests may find room on the way now.
}

// -- answers ---------------------------------------------------------------------------------

connection* network_actor::find(const reply_address& to) noexcept {
  if (to.session >= connections_.size())
    return nullptr;
  auto& found = *connections_[to.session];
  return found.open() && found.generation() == to.generation ? &found : nullptr;
}

void network_actor::take(const outcomes& settled) {
  if (settled.durable_ns != 0)
    metrics_.observe(histogram::stage_ack, now_ns_ - std::min(settled.durable_ns, now_ns_));
  // Those of one connection that follow each other are one call.
  for (std::span<const ingest_outcome> left{settled.list}; !left.empty();) {
    const auto& first = left.front();
    const auto end = std::ranges::find_if(left, [&](const ingest_outcome& each) {
      return each.session != first.session || each.generation != first.generation;
    });
    const auto run = left.first(static_cast<std::size_t>(end - left.begin()));
    if (auto* to = find({options_.number, first.session, first.generation, first.ticket}))
      to->protocol().settled(run);
    left = left.subspan(run.size());
  }
}

std::function<void(control_reply)> network_actor::reply_channel() {
  return [self = caf::actor_cast<caf::actor>(this)](control_reply reply) {
    caf::anon_send(self, std::move(reply));
  };
}

void network_actor::take(control_reply& reply) {
  if (auto* to = find(reply.to))
    to->protocol().answer(reply);
}

} // namespace lance::actors
