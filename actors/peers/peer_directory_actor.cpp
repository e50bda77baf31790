#include "actors/peers/peer_directory_actor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <caf/io/middleman.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include "actors/net/listener.hpp"
#include "actors/peers/peer_loop_actor.hpp"
#include "runtime/check.hpp"
#include "runtime/lane_scheduler.hpp"
#include "runtime/placement.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::log_level;

namespace {

/// Messages a broker takes, and reads of one socket, before another one's turn comes: with more,
/// whole backlogs are encoded before a byte leaves, or one bulk connection holds up all votes.
constexpr std::size_t messages_per_turn = 16;
constexpr std::size_t reads_per_turn = 4;

/// Between two looks for nodes that should have dialled this one. Whoever is missed twice is asked.
constexpr auto inquire_every = std::chrono::milliseconds{1500};
constexpr auto inquiry_round = ~std::uint64_t{0};
constexpr auto lane_watch_round = inquiry_round - 1;
/// Nodes that start together may take this long to appear, and to get their names into DNS.
constexpr std::uint64_t joint_start_ns = 60 * s_in_ns;

counter counter_of(wire::refusal_reason why) noexcept {
  return static_cast<counter>(static_cast<std::size_t>(counter::peer_refusals_version) +
                              static_cast<std::size_t>(why) - 1);
}
static_assert(static_cast<std::size_t>(counter::peer_refusals_malformed) -
                  static_cast<std::size_t>(counter::peer_refusals_version) + 1 ==
              static_cast<std::size_t>(wire::refusal_reason::malformed));

wire::peer_hello own_hello(const peer_options& options) {
  wire::peer_hello hello;
  hello.node = options.node;
  hello.incarnation = options.incarnation;
  hello.identity = options.identity;
  hello.cluster_name = options.cluster_name;
  hello.client_address = options.client_address;
  hello.rack = options.rack;
  hello.features =
      runtime::newest_formats | wire::takes_condition | wire::shard_features(options.shards.size());
  return hello;
}
static_assert(runtime::shards_max <= 255); // The hello has a byte for the number.

// Returns when the multiplexer knows its thread, which it must before a broker is spawned on it.
caf::actor run_on_lane(caf::actor_system& system, peer_multiplexer& loop, std::size_t lane) {
  std::promise<void> begun;
  auto runner = runtime::lane_scheduler::of(system).spawn_on<peer_loop_actor>(lane, std::ref(loop),
                                                                              std::ref(begun));
  begun.get_future().wait();
  return runner;
}

} // namespace

void configure_middleman(caf::actor_system_config& config, bool on_lane) {
  config.load<caf::io::middleman, peer_multiplexer>();
  config.set("middleman.manual-multiplexing", on_lane);
  config.set("scheduler.max-throughput", messages_per_turn);
  config.set("middleman.max-consecutive-reads", reads_per_turn);
  config.set("middleman.workers", std::size_t{0}); // they decode CAF's own protocol
}

result<started_peers> start_peers(caf::actor_system& system, const peer_options& options,
                                  runtime::metric_set& metrics, std::string& explanation) {
  auto listening = listen_on(options.listen, explanation);
  if (!listening)
    return tl::unexpected{listening.error()};
  auto& backend = dynamic_cast<peer_multiplexer&>(system.middleman().backend());
  std::vector<caf::actor> loops;
  if (caf::get_or(system.config(), "middleman.manual-multiplexing", false))
    loops.push_back(run_on_lane(system, backend, 0));
  std::vector<caf::execution_unit*> shard_loops;
  for (const auto& shard : options.shards) {
    auto& loop = backend.make_another();
    loops.push_back(run_on_lane(system, loop, shard.lane));
    shard_loops.push_back(&loop);
  }
  caf::actor_config config{&backend};
  return started_peers{system.spawn_class<peer_directory_actor, caf::no_spawn_options>(
                           config, options, listening->descriptor, metrics, std::move(shard_loops)),
                       std::move(loops), std::move(listening->address)};
}

void stop_peers(caf::actor_system& system, const started_peers& peers) {
  caf::scoped_actor self{system};
  const auto stop = [&self](const caf::actor& one) {
    self->send_exit(one, caf::exit_reason::user_shutdown);
    self->wait_for(one);
  };
  if (peers.directory)
    stop(peers.directory); // The directory waits for its brokers, which need their loops.
  std::ranges::for_each(peers.loops, stop);
}

peer_directory_actor::peer_directory_actor(caf::actor_config& config, const peer_options& options,
                                           int listener, runtime::metric_set& metrics,
                                           std::vector<caf::execution_unit*> shard_loops)
    : caf::io::broker(config), options_(options), metrics_(metrics),
      shard_loops_(std::move(shard_loops)), book_(own_hello(options), options.peers) {
  acceptor_.emplace(listener, [to = caf::actor_cast<caf::actor>(this)](peer_socket_ptr socket) {
    caf::anon_send(to, peer_arrived{0, std::move(socket)});
  });
}

caf::behavior peer_directory_actor::make_behavior() {
  set_default_handler(caf::drop);
  set_exit_handler([this](const caf::exit_msg&) { end(); });
  dialler_.emplace([to = caf::actor_cast<caf::actor>(this)](
                       std::uint64_t number, peer_socket_ptr socket, std::string failure) {
    caf::anon_send(to, peer_arrived{number, std::move(socket), std::move(failure)});
  });
  return {
      [this](peer_routes& routes) {
        routes_ = std::make_shared<const peer_routes>(std::move(routes));
      },
      [this](const peer_table& table) { take(table); },
      [this](peer_arrived& arrived) { take(arrived); },
      [this](const peer_heard& heard) { take(heard); },
      [this](const peer_ended& ended) { take(ended); },
      [this](const peer_look& what) {
        if (what.round == inquiry_round)
          inquire();
        else if (what.round == lane_watch_round)
          watch_lanes();
        else if (what.round == dial_round_)
          dial();
      },
  };
}

void peer_directory_actor::take(const peer_table& table) {
  if (ending_)
    return;
  LANCE_CHECK(routes_ != nullptr);
  book_.set_table(table.cluster, table.nodes, table.removed, table.formats);
  for (const auto& [number, each] : connections_)
    if (each.greeted)
      if (auto objection = book_.objection(*each.greeted))
        send(each.broker, peer_verdict{std::move(objection)});
  redial_.want(book_.dialled());
  acceptor_->begin();
  dial();
  if (!std::exchange(inquiring_, true)) {
    inquire();
    watch_lanes();
  }
}

// -- a shard hangs ---------------------------------------------------------------------------

// Where this actor runs on the lane that hangs, the signs of life end instead. The other nodes
// then close the connections after the link's timeout, also where hang_watch would wait for longer.
void peer_directory_actor::watch_lanes() {
  if (ending_ || options_.shard_lanes.empty())
    return;
  const auto now = clock_.steady_ns();
  std::optional<std::size_t> hung;
  for (const auto number : options_.shard_lanes) {
    const auto& watched = runtime::lane_scheduler::of(system()).at(number);
    auto& lane_watch = lane_watches_.try_emplace(number, options_.election_ns).first->second;
    const auto turns = watched.turns();
    lane_watch.look(
        now, {turns, watched.cpu_ns(), !lane_watch.has_moved(turns) && watched.is_runnable()});
    if (lane_watch.hangs())
      hung = number;
  }
  caf::delayed_anon_send(caf::actor_cast<caf::actor>(this),
                         std::chrono::nanoseconds{hang_watch::period_ns},
                         peer_look{lane_watch_round});
  if (std::exchange(hangs_, hung.has_value()) == hung.has_value())
    return;
  if (!hung) {
    runtime::log(log_level::info, "shard_recovered",
                 {{"effect", "this node connects to the other nodes again"}});
    return dial();
  }
  runtime::log(log_level::error, "shard_hangs",
               {{"lane", *hung},
                {"effect", "this node disconnects from the other nodes until the thread continues, "
                           "so that they elect new leaders"},
                {"remedy", "check the memory and the disk of the node; if it lasts, restart the "
                           "node and report it as a bug"}});
  disconnect_all();
}

// The links count as silent: the other nodes still run, and this one is cut off from them. A broker
// on the lane that hangs ends later, but the other node closes all pairs with the main one.
void peer_directory_actor::disconnect_all() {
  while (!links_.empty())
    lose_all(links_.begin()->first.peer, "a shard of this node hangs", true);
  for (const auto& [number, each] : connections_)
    if (each.broker && !each.greeted)
      caf::anon_send_exit(each.broker, caf::exit_reason::kill);
}

// -- connections come ------------------------------------------------------------------------

void peer_directory_actor::dial() {
  if (ending_ || hangs_)
    return;
  const auto now = clock_.steady_ns();
  for (const auto line : redial_.take_due(now)) {
    const auto number = next_number_++;
    auto& one = connections_[number];
    one.dialled = line;
    one.address = hints_.address_of(line.peer, book_.address_of(line.peer), now);
    dialler_->dial(number, one.address);
  }
  if (const auto next = redial_.next_due_ns())
    caf::delayed_anon_send(caf::actor_cast<caf::actor>(this),
                           std::chrono::nanoseconds{*next > now ? *next - now : 0},
                           peer_look{++dial_round_});
}

// The node with the lower id dials. One that lost its data directory, or that belongs to another
// cluster now, may not know that it should: it learns of this cluster when it is asked, and the
// log here says what it answers. One that is well refuses, and dials itself. So an inquiry names
// the address for nodes where others name that for clients.
void peer_directory_actor::inquire() {
  if (ending_)
    return;
  std::set<node_id> missing;
  for (const auto node : book_.awaited())
    if (!links_.contains({node, wire::peer_lane::control}))
      missing.insert(node);
  for (const auto node : missing) {
    const peer_redial::line line{node, wire::peer_lane::control};
    const bool asked = std::ranges::any_of(
        connections_, [&](const auto& each) { return each.second.dialled == line; });
    if (!missed_.contains(node) || asked || hangs_)
      continue;
    const auto number = next_number_++;
    auto& one = connections_[number];
    one.dialled = line;
    one.inquires = true;
    dialler_->dial(number, book_.address_of(node));
  }
  missed_ = std::move(missing);
  caf::delayed_anon_send(caf::actor_cast<caf::actor>(this), inquire_every,
                         peer_look{inquiry_round});
}

void peer_directory_actor::take(peer_arrived& arrived) {
  if (ending_)
    return;
  if (arrived.number == 0) {
    acceptor_->looked_after();
    if (hangs_)
      return; // The socket closes with the message.
    make_room();
    return begin(next_number_++, std::move(arrived.socket));
  }
  const auto found = connections_.find(arrived.number);
  const auto line = *found->second.dialled;
  // The main pair may have ended meanwhile, and the node may be back with a version without pairs.
  if (hangs_ || (line.pair != wire::main_pair && !redial_.wants(line))) {
    connections_.erase(found);
    return redial_.broke(line, clock_.steady_ns(), random_());
  }
  if (arrived.socket != nullptr)
    return begin(arrived.number, std::move(arrived.socket));
  const bool inquired = found->second.inquires;
  hints_.failed(line.peer, found->second.address);
  without_tls_.erase(line.peer);
  connections_.erase(found);
  if (inquired)
    return; // it does not run
  metrics_.add(counter::peer_dials_failed);
  const bool expected =
      !met_.contains(line.peer) && clock_.steady_ns() - started_ns_ < joint_start_ns;
  note("peer_not_reached", line.peer, book_.address_of(line.peer), arrived.failure,
       expected ? log_level::info : log_level::warning);
  redial_.broke(line, clock_.steady_ns(), random_());
  dial();
}

void peer_directory_actor::make_room() {
  std::size_t strangers = 0;
  connection* oldest = nullptr;
  for (auto& [number, each] : connections_)
    if (!each.dialled && !each.greeted && !each.admitted && !each.made_room && ++strangers == 1)
      oldest = &each;
  // Each node that returns dials the pairs of all shards at once.
  const auto expected = 2 * options_.shards.size() * book_.awaited().size();
  if (oldest == nullptr || strangers < options_.strangers_max + expected)
    return;
  oldest->made_room = true;
  caf::anon_send_exit(oldest->broker, caf::exit_reason::kill);
}

peer_call peer_directory_actor::call_of(std::uint64_t number) {
  peer_call call;
  call.number = number;
  call.dialled = connections_.at(number).dialled;
  call.hosts = book_.hosts();
  call.routes = routes_;
  call.directory = caf::actor_cast<caf::actor>(this);
  call.election_ns = options_.election_ns;
  return call;
}

void peer_directory_actor::begin(std::uint64_t number, peer_socket_ptr socket) {
  auto& one = connections_[number];
  auto call = call_of(number);
  call.socket = std::move(socket);
  call.own = one.dialled ? book_.own(one.dialled->lane, one.dialled->pair)
                         : book_.own(wire::peer_lane::control);
  if (const auto address = book_.address_of(options_.node); one.inquires && !address.empty())
    call.own.client_address = address;
  if (one.dialled)
    call.host = host_of(book_.address_of(one.dialled->peer));
  const auto* certificates = one.dialled ? options_.tls_client : options_.tls_server;
  if (certificates != nullptr && !(one.dialled && without_tls_.contains(one.dialled->peer)))
    call.tls = certificates->current();
  one.encrypted = one.dialled && call.tls != nullptr;
  call.allows_plaintext = options_.allow_plaintext && !one.dialled;
  caf::actor_config config{&system().middleman().backend()};
  one.broker =
      system().spawn_class<peer_broker, caf::no_spawn_options>(config, std::move(call), metrics_);
}

// -- and are greeted -------------------------------------------------------------------------

void peer_directory_actor::take(const peer_heard& heard) {
  const auto found = connections_.find(heard.number);
  if (ending_ || hangs_ || found == connections_.end())
    return;
  const auto& hello = heard.greeting.hello;
  auto judged = book_.judge(heard.greeting);
  redial_.want(book_.dialled());
  if (judged.seen && hello.pair == wire::main_pair)
    send(routes_->metadata,
         peer_seen{std::move(*judged.seen), hello.cluster, judged.refusal.has_value(),
                   wire::formats_read(hello.features)});
  if (judged.refusal) {
    if (judged.refusal->reason == wire::refusal_reason::duplicate &&
        heard.greeting.certificate != peer_certificate::wrong)
      hints_.heard(hello.node, book_.address_of(hello.node), heard.from, clock_.steady_ns());
    send(found->second.broker, peer_verdict{std::move(judged.refusal)});
    return;
  }
  auto& one = found->second;
  one.version = judged.version;
  if (hello.pair != wire::main_pair) {
    one.admitted = hello;
    send(one.broker, peer_verdict{.refusal = std::nullopt, .hands_over = true});
    return;
  }
  // The broker and this actor have one thread: before it has this word, everybody has heard of the
  // link, and nobody writes to it earlier.
  send(one.broker, peer_verdict{std::nullopt, book_.own(hello.lane), untaken_of(hello)});
  hints_.linked(hello.node, book_.address_of(hello.node), hello.client_address, heard.from,
                clock_.steady_ns());
  link(heard.number, hello);
}

// Returns false if the connection is no longer wanted; its socket then closes with the message.
bool peer_directory_actor::move_to_shard(const peer_ended& ended) {
  auto& one = connections_.at(ended.number);
  const auto hello = *one.admitted;
  if (ending_ || hangs_ || book_.objection(hello) || (one.dialled && !redial_.wants(*one.dialled)))
    return false;
  auto call = call_of(ended.number);
  call.own = book_.own(hello.lane, hello.pair);
  call.handover = ended.handover;
  call.untaken = untaken_of(hello);
  const std::size_t shard = hello.pair - 1U;
  caf::actor_config config{shard_loops_.at(shard)};
  one.broker = system().spawn_class<peer_broker, caf::no_spawn_options>(
      config, std::move(call), *options_.shards.at(shard).metrics);
  link(ended.number, hello);
  return true;
}

// All pairs to a node share the count of a lane.
untaken_bytes peer_directory_actor::untaken_of(const wire::peer_hello& hello) {
  auto& untaken = untaken_[{hello.node, hello.lane}];
  if (untaken == nullptr)
    untaken = std::make_shared<std::atomic<std::uint64_t>>(0);
  return untaken;
}

void peer_directory_actor::link(std::uint64_t number, const wire::peer_hello& hello) {
  const peer_redial::line line{hello.node, hello.lane, hello.pair};
  // Its dialler dials when its own end has gone: the old connection is dead, whatever it looks like
  // from here.
  if (const auto old = links_.find(line); old != links_.end()) {
    const auto& dead = connections_.at(old->second);
    lose(line, "replaced by a new connection");
    caf::anon_send_exit(dead.broker, caf::exit_reason::kill);
    if (book_.shard_pairs(*dead.greeted) > 0)
      lose_all(hello.node, "replaced by a new connection");
  }
  auto& one = connections_.at(number);
  one.greeted = hello;
  links_[line] = number;
  if (one.dialled)
    redial_.held(line, clock_.steady_ns());
  told_.erase(hello.node);
  met_.insert(hello.node);
  const auto pairs = book_.shard_pairs(hello);
  tell({hello.node, hello.lane, one.broker, number, one.version, hello.client_address,
        wire::formats_read(hello.features), (hello.features & wire::takes_condition) != 0,
        hello.pair, pairs, false, hints_.stale_until_ns(hello.node)},
       {});
  if (one.dialled && pairs > 0 && line == peer_redial::line{hello.node, wire::peer_lane::control}) {
    redial_.want_shard_pairs(hello.node, pairs);
    dial();
  }
}

// -- and go ----------------------------------------------------------------------------------

void peer_directory_actor::take(const peer_ended& ended) {
  if (ended.handover != nullptr && move_to_shard(ended))
    return;
  const auto found = connections_.find(ended.number);
  const auto gone = found->second;
  const auto node = gone.dialled ? std::optional{gone.dialled->peer} : ended.claimed;
  const bool is_well =
      gone.inquires && ended.refusal && ended.refusal->reason == wire::refusal_reason::duplicate;
  if (ended.refusal && !is_well) {
    metrics_.add(counter_of(ended.refusal->reason));
    if (ended.refused_us)
      note("refused_by_peer", node, ended.from, ended.refusal->sentence);
    else if (ended.refusal->reason != wire::refusal_reason::duplicate) // An inquiry is no fault.
      note("peer_refused", node, ended.from, ended.refusal->sentence);
  }
  if (gone.greeted) {
    const peer_redial::line line{gone.greeted->node, gone.greeted->lane, gone.greeted->pair};
    const bool has_shard_pairs = book_.shard_pairs(*gone.greeted) > 0;
    if (const auto held = links_.find(line); held != links_.end() && held->second == ended.number) {
      lose(line, ended.words, ended.silent);
      if (has_shard_pairs)
        lose_all(line.peer, ended.words, ended.silent);
    }
    // The other lane gives no signs of life: who waits there for an answer would do so for long.
    if (const auto other = links_.find({line.peer, wire::peer_lane::bulk});
        ended.silent && !has_shard_pairs && other != links_.end())
      caf::anon_send_exit(connections_.at(other->second).broker, caf::exit_reason::kill);
  } else if (!ended.refusal && ended.handover == nullptr) {
    note("peer_handshake_failed", node, ended.from, ended.words);
  }
  connections_.erase(found);
  if (ending_ && connections_.empty())
    return quit();
  if (gone.dialled) {
    learn_from(gone, ended);
    redial_.broke(*gone.dialled, clock_.steady_ns(), random_());
    dial();
  }
}

// Only a node that answers in plaintext is dialled so: a bad certificate stays an error. TLS is
// tried again after each such connection, because the node may have restarted with it.
void peer_directory_actor::learn_from(const connection& gone, const peer_ended& ended) {
  const auto node = gone.dialled->peer;
  if (!gone.encrypted)
    without_tls_.erase(node);
  if (options_.allow_plaintext && ended.lacks_tls)
    without_tls_.insert(node);
  else if (ended.claimed != node || (ended.refusal && !gone.greeted))
    hints_.failed(node, gone.address);
}

void peer_directory_actor::lose(peer_redial::line line, std::string_view why, bool silent) {
  const auto held = links_.find(line);
  const auto number = held->second;
  links_.erase(held);
  peer_link lost{line.peer, line.lane, nullptr, number};
  lost.pair = line.pair;
  lost.silent = silent;
  lost.shard_pairs = book_.shard_pairs(*connections_.at(number).greeted);
  tell(lost, why);
}

// Between nodes with pairs for shards all connections end together, so that the shards, the
// metadata actor and the other node agree on whether the two are connected. The links are lost at
// once: the later ends of their brokers leave newer connections alone.
void peer_directory_actor::lose_all(node_id node, std::string_view why, bool silent) {
  redial_.want_shard_pairs(node, 0);
  for (auto next = links_.lower_bound({node}); next != links_.end() && next->first.peer == node;) {
    const auto [line, number] = *next++;
    lose(line, why, silent);
    caf::anon_send_exit(connections_.at(number).broker, caf::exit_reason::kill);
  }
}

void peer_directory_actor::tell(const peer_link& what, std::string_view why) {
  metrics_.set(runtime::gauge::peer_connections, static_cast<double>(links_.size()));
  if (what.pair != wire::main_pair) { // The log has the main pair, which stands for all.
    for (std::size_t shard = what.pair - 1U; shard < routes_->storage.size();
         shard += what.shard_pairs)
      send(routes_->storage[shard], what);
    return;
  }
  const auto* lane = what.lane == wire::peer_lane::control ? "control" : "bulk";
  if (const auto told = linked_lines_.take(clock_.steady_ns()); told && what.broker)
    runtime::log(log_level::info, "peer_connected",
                 {{"node", what.peer.value}, {"lane", lane}, {"suppressed", told->held_back}});
  else if (told)
    runtime::log(log_level::warning, "peer_disconnected",
                 {{"node", what.peer.value},
                  {"lane", lane},
                  {"reason", why},
                  {"suppressed", told->held_back}});
  for (const auto& shard : routes_->storage)
    send(shard, what);
  send(routes_->metadata, what);
  send(routes_->forwarder, what);
}

// A node that is away is dialled for ever: the log says why, and again when that changes.
void peer_directory_actor::note(runtime::log_name event, std::optional<node_id> node,
                                std::string_view address, std::string_view why, log_level level) {
  const std::pair line{std::string{why}, level};
  if (node && book_.hosts()->contains(*node) && std::exchange(told_[*node], line) == line)
    return;
  if (const auto told = lines_.take(clock_.steady_ns()))
    runtime::log(level, event,
                 {{"node", node ? std::to_string(node->value) : "unknown"},
                  {"address", address},
                  {"reason", why},
                  {"suppressed", told->held_back}});
}

void peer_directory_actor::end() {
  if (std::exchange(ending_, true))
    return;
  std::erase_if(connections_, [](const auto& each) { return !each.second.broker; });
  for (const auto& [number, each] : connections_)
    caf::anon_send_exit(each.broker, caf::exit_reason::user_shutdown);
  if (connections_.empty())
    quit();
}

void peer_directory_actor::on_exit() {
  acceptor_.reset();
  dialler_.reset();
  routes_ = nullptr;
  for (const auto& [number, each] : connections_) // only where somebody killed this actor
    caf::anon_send_exit(each.broker, caf::exit_reason::kill);
  connections_.clear();
}

} // namespace lance::actors
