// Simulates more consumers than reply buffers. The readers of two shards, their logs and a network
// actor's fetches are the product's classes. The test carries their messages, steps the disk and
// plays the clients, in an order that the seed decides. No thread runs, and no timer expires.

#include <deque>
#include <map>

#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>
#include <catch2/catch.hpp>

#include "actors/compaction/compaction_thread.hpp"
#include "actors/net/partition_fetches.hpp"
#include "actors/shard/lane_host.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/shard_context.hpp"
#include "storage/remote/manifest_job.hpp"
#include "tests/cluster/remote/memory_store.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/remote/memory_bucket.hpp"
#include "tests/storage/sim_disk.hpp"
#include "tests/wire/random.hpp"

namespace lance::actors {
namespace {

namespace reply_pool {

using wire::test::random_source;

constexpr std::uint16_t shard_count = 2;
constexpr std::uint32_t log_count = 4;
constexpr node_id own_node{1};
/// In a world with a bucket, the logs from this one on have all their batches there.
constexpr std::uint32_t first_tiered_log = 3;

/// Provides the actor that a shard sends from, and the mailbox that it sends to.
struct idle_lane {
  struct sender final : runtime::resident_actor<> {
    using resident_actor<>::resident_actor;
  };
  idle_lane() {
    caf::actor_config on_lane{&lane};
    actor = system.spawn_class<sender, caf::hidden>(on_lane);
  }
  ~idle_lane() { lane.drain(); }

  caf::actor_system_config config;
  caf::actor_system system{config.set("scheduler.max-threads", std::size_t{1})};
  runtime::lane lane{system, {}};
  caf::scoped_actor mailbox{system};
  caf::actor actor;
  runtime::metrics_registry metrics;
  compaction_thread compaction{metrics, 0};
};

/// Does for the readers of one shard what its storage actor does.
class shard final : runtime::lane_timer, answer_sink, storage::log_owner {
 public:
  shard(idle_lane& on, std::uint16_t number, random_source& random)
      : disk(random.up_to(1'000'000)), on_(on) {
    const auto pool = [](std::uint64_t count) {
      return *runtime::buffer_pool::make({static_cast<std::uint32_t>(count), 64 * KiB, -1, false});
    };
    shard_storage_options options;
    options.shard = number;
    options.remote = &service_;
    options.groups.self = own_node;
    options.groups.alone = true;
    options.storage = storage::testing::setup{}.chosen;
    options.storage.read_depth = static_cast<std::uint32_t>(1 + random.up_to(2));
    memory.replies = pool(2 + random.up_to(4));
    memory.reads = pool(options.storage.read_depth);
    memory.copies = pool(1);
    std::string explanation;
    storage::node_identity identity;
    identity.id = own_node;
    home_ = storage::data_dir::open(disk, "data", identity, explanation).value();
    auto& actor = static_cast<idle_lane::sender&>(*caf::actor_cast<caf::abstract_actor*>(on.actor));
    host_.emplace(actor, storage_lane_host::options{on.compaction, false});
    context_.emplace(*host_, static_cast<lane_timer&>(*this), static_cast<answer_sink&>(*this),
                     options, memory, *home_, metrics_);
    context_->routes.networks = {caf::actor_cast<caf::actor>(on.mailbox)};
    auto& environment = context_->environment;
    environment.door = &disk;
    environment.cache = &cache_;
    environment.clock = &clock_;
    environment.owner = this;
    environment.chosen = options.storage;
    context_->tiering->start([this] { context_->turn_again(); });
    context_->replica_places = {
        &environment, memory.copies.get(), &readers().disk(), options.groups.raft, own_node, 0};
    memory.replies->on_return([](void* to) { static_cast<shard_context*>(to)->turn_again(); },
                              &*context_);
  }
  ~shard() {
    memory.replies->on_return(nullptr, nullptr);
    on_.lane.forget(*this);
  }

  /// Returns the end of the new log. Its batches take up to two reply buffers.
  byte_offset add_log(log_id id, random_source& random, bool tiered) {
    storage::testing::setup how;
    how.policy.log = id;
    how.policy.directory = "data/segments/t/" + std::to_string(id.value);
    how.policy.unshared = tiered;
    storage::testing::log_bench writer{disk, how, [this] { return disk.step(); }};
    REQUIRE(writer.open());
    for (int batch = 0; batch < 3; ++batch)
      writer.append_durably(1, 1 + random.up_to(100'000));
    if (tiered)
      offload(writer);
    writer.close();

    open_log wanted;
    wanted.policy = how.policy;
    wanted.policy.unshared = true;
    wanted.group.created.voters = wanted.group.wanted = {own_node};
    const cluster::replica_identity who{own_node, wanted.group.created, {}, true, true, true};
    auto& log = context_->logs.try_emplace(id.value, *context_, wanted).first->second;
    log.replica.begin(who,
                      cluster::open_replica(context_->environment, wanted.policy, who).value());
    log.replica.tick(context_->now_ns());
    for (bool more = true; more; more = disk.step())
      log.replica.settle();
    REQUIRE(log.replica.leads());
    REQUIRE(log.replica.visible().end > byte_offset{});
    return log.replica.visible().end;
  }

  /// As on a lane, the shard gets a turn only if something has woken it.
  void turn(std::uint64_t messages) {
    if (!context_->has_turn.exchange(false) && inbox.empty() && !readers().has_replies() &&
        !readers().has_news())
      return;
    for (; messages > 0 && !inbox.empty(); --messages, inbox.pop_front())
      std::visit([this](auto& each) { take(each); }, inbox.front());
    context_->tiering->advance();
    readers().serve_waiting();
    readers().send_replies();
    readers().send_news();
  }
  log_readers& readers() { return *context_->readers; }
  void run_courses() {
    for (const auto& step : std::exchange(posted_, {}))
      step();
    loop_.turn();
  }

  sim::sim_disk disk;
  cluster::testing::memory_store store;
  storage_memory memory;
  std::deque<fetch_step> inbox;

 private:
  void offload(storage::testing::log_bench& writer) {
    writer.end_segment();
    auto& log = writer.log();
    storage::testing::memory_bucket bucket;
    bucket.chunk_bytes = 64 * KiB;
    const auto trailer = bucket.upload(disk, log.source_of_object(batch_number{1}).value()).value();
    store.objects.merge(bucket.objects);
    auto job = log.begin_offload({trailer.metadata}).value();
    REQUIRE(job.run(disk));
    log.finish_remote_job(job);
    REQUIRE(log.drop_segments_before(log.border()));
  }
  void take(const read_request& what) { readers().add(what); }
  void take(read_logs& what) { readers().read(what); }
  void take(const watch_logs& what) { readers().watch(what); }
  void take(const watch_on& what) { readers().watch(what); }
  void take(const end_read& what) { readers().end(what); }
  void take(const end_watch& what) { readers().end(what); }
  void expired(std::uint64_t) override {}
  void answer(const pending_ack&, log_id, bool, errc) override {}
  void log_changed(storage::log&) override {}

  idle_lane& on_;
  runtime::manual_clock clock_;
  runtime::metric_set metrics_;
  storage::tail_cache cache_{0, nullptr};
  std::unique_ptr<storage::data_dir> home_;
  runtime::task_scheduler loop_{clock_, store};
  std::vector<std::function<void()>> posted_;
  remote_board board_;
  remote::segment_service service_{
      {loop_, store, [this](std::function<void()> step) { posted_.push_back(std::move(step)); },
       [] { return std::optional<std::uint64_t>{}; }, disk, board_, "data", 16 * MiB, shard_count}};
  std::optional<storage_lane_host> host_;
  std::optional<shard_context> context_;
};

enum class habit : std::uint8_t {
  reads,
  reads_onward, ///< The client asks for more while it holds an answer, as Kafka sessions do.
  never_reads,
  vanishes,
};

struct consumer {
  habit does = habit::reads;
  std::map<std::uint32_t, byte_offset> backlog; ///< Has the position in each unfinished log.
  std::uint64_t fetch = 0;
  std::vector<runtime::message_ref<read_reply>> unsent;
  bool may_read_onward = false;
};

class world final : fetch_host {
 public:
  world(idle_lane& on, random_source& random, bool has_bucket = false)
      : on_(on), random_(random), local_end_(has_bucket ? first_tiered_log : log_count + 1) {
    for (std::uint16_t number = 0; number < shard_count; ++number)
      shards_.emplace_back(on, number, random).store.hangs = true;
    for (std::uint32_t log = 1; log <= log_count; ++log)
      ends_[log] = shards_[log % shard_count].add_log(log_id{log}, random, log >= local_end_);
    consumers_.resize(16 + random.up_to(16));
    for (auto& each : consumers_) {
      each.does = static_cast<habit>(random.up_to(3));
      for (auto logs = 1 + random.up_to(log_count); logs > 0; --logs)
        each.backlog[static_cast<std::uint32_t>(1 + random.up_to(log_count - 1))] = {};
    }
  }
  ~world() {
    while (deliver()) {
    }
  }

  void step() {
    auto& one = shards_[random_.up_to(shard_count - 1)];
    const auto event = random_.up_to(99);
    if (event < 25)
      one.turn(1 + random_.up_to(7));
    else if (event < 42)
      one.disk.step();
    else if (event < 45)
      one.run_courses();
    else if (event < 65)
      deliver();
    else if (event < 99)
      act(static_cast<std::uint32_t>(random_.up_to(consumers_.size() - 1)));
    else
      one.readers().ask_for_buffers(now_ns_ += s_in_ns);
  }
  /// Counts the clients that read, and have not reached the ends of their logs below `end`.
  [[nodiscard]] auto unserved(std::uint32_t end = log_count + 1) const {
    return std::ranges::count_if(consumers_, [end](const consumer& each) {
      return each.does <= habit::reads_onward && !each.backlog.empty() &&
             each.backlog.begin()->first < end;
    });
  }
  void serve(std::uint32_t end = log_count + 1) {
    for (int steps = 0; steps < 200'000 && unserved(end) > 0; ++steps)
      step();
  }
  void release_stores() {
    for (auto& each : shards_)
      each.store.release();
  }
  void disconnect_all() {
    for (auto& each : consumers_)
      disconnect(each);
  }
  [[nodiscard]] bool all_returned() const {
    return std::ranges::all_of(shards_, [](const shard& each) {
      return each.inbox.empty() && each.memory.replies->lent() == 0;
    });
  }

  int shortages = 0; ///< Counts how often a shard has said that reads wait for buffers.

 private:
  void disconnect(consumer& client) {
    fetches_.drop(client.fetch);
    client = {};
  }

  void act(std::uint32_t number) {
    auto& client = consumers_[number];
    const reply_address address{0, number, 1, 0};
    if (client.does == habit::vanishes && random_.up_to(3) == 0)
      return random_.up_to(1) == 0 ? disconnect(client) : fetches_.give_up(client.fetch);
    if (client.fetch != 0 || (client.does == habit::never_reads && !client.unsent.empty()))
      return;
    if (std::exchange(client.may_read_onward, false) && !client.backlog.empty() &&
        client.backlog.begin()->first < local_end_) {
      read_request onward;
      onward.log = log_id{client.backlog.begin()->first};
      onward.what = data_fetch{.start = client.backlog.begin()->second, .max_bytes = 1 * MiB};
      onward.waits_for_buffers = false;
      client.fetch = fetches_.open(address, onward, shard_count);
    } else if (!client.unsent.empty() || client.backlog.empty()) {
      return client.unsent.clear();
    } else {
      std::vector<asked_partition> wanted;
      wanted.reserve(client.backlog.size());
      for (const auto& [log, position] : client.backlog)
        wanted.push_back({log_id{log}, position, 1 * MiB, {}, {place::here, {}}});
      const auto first = static_cast<std::uint32_t>(random_.up_to(wanted.size() - 1));
      client.fetch = fetches_.open(address, std::move(wanted),
                                   {1 * MiB, 1, began_ns_ + 3600 * s_in_ns, first}, shard_count);
    }
    fetches_.start(client.fetch, began_ns_);
  }

  /// Hands the next message of a shard to the network actor. Returns false if there is none.
  bool deliver() {
    bool any = true;
    on_.mailbox->receive(
        [this](runtime::message_ref<read_reply>& reply) { fetches_.take(std::move(reply), 1); },
        [this](const logs_changed& news) { fetches_.take(news, 1); },
        [this](const readers_wait&) {
          ++shortages;
          for (auto& each : consumers_)
            if (each.does == habit::never_reads && !each.unsent.empty())
              disconnect(each);
        },
        caf::after(std::chrono::seconds{0}) >> [&any] { any = false; });
    return any;
  }

  void fetched(const reply_address& to, fetched_partitions what) override {
    auto& client = consumers_[to.session];
    const auto advance = [&](log_id log, byte_offset next) {
      client.backlog.at(log.value) = next;
      if (next == ends_[log.value])
        client.backlog.erase(log.value);
    };
    client.fetch = 0;
    CHECK(what.refused.empty());
    if (what.older && what.older->done) {
      advance(what.older->log, what.older->next);
      client.unsent.push_back(std::move(what.older));
    }
    for (auto& each : what.shards) {
      for (const auto& part : each.reply->parts)
        if (part.batch_count > 0)
          advance(what.asked[each.parts[part.at]].log, part.next);
      client.unsent.push_back(std::move(each.reply));
      client.may_read_onward = client.does == habit::reads_onward;
    }
  }
  void tell(std::size_t to, fetch_step what) override {
    shards_[to].inbox.push_back(std::move(what));
  }
  bool ask(node_id, const reply_address&, const std::vector<std::byte>&) override { return false; }
  void end_wait(const end_forwarded_fetch&) override {}
  void wake_fetches(std::uint64_t) override {}

  idle_lane& on_;
  random_source& random_;
  const std::uint32_t local_end_; ///< The logs below this one have no remote part.
  const std::uint64_t began_ns_ = on_.lane.time().steady_ns();
  std::deque<shard> shards_;
  std::map<std::uint32_t, byte_offset> ends_;
  partition_fetches fetches_{*this, 0, wire::batches_head_bytes};
  std::vector<consumer> consumers_;
  std::uint64_t now_ns_ = 0;
};

} // namespace reply_pool

TEST_CASE("pools: more consumers than reply and read buffers are all served") {
  wire::test::random_source random{"reply pool"};
  reply_pool::idle_lane lane;
  int shortages = 0;
  for (int run = 0; run < 20; ++run) {
    INFO("run " << run);
    reply_pool::world world{lane, random};
    world.serve();
    CHECK(world.unserved() == 0);
    world.disconnect_all();
    for (int steps = 0; steps < 5000; ++steps)
      world.step();
    REQUIRE(world.all_returned());
    shortages += world.shortages;
  }
  CHECK(shortages > 20);
}

// No wait ends by time here, so each client that gets records from the bucket was woken for them.
TEST_CASE("pools: reads that wait for a hanging store keep no buffers from local readers") {
  wire::test::random_source random{"reply pool with a bucket"};
  reply_pool::idle_lane lane;
  for (int run = 0; run < 8; ++run) {
    INFO("run " << run);
    reply_pool::world world{lane, random, true};
    world.serve(reply_pool::first_tiered_log);
    CHECK(world.unserved(reply_pool::first_tiered_log) == 0);
    world.release_stores();
    world.serve();
    CHECK(world.unserved() == 0);
    world.disconnect_all();
    for (int steps = 0; steps < 5000; ++steps)
      world.step();
    REQUIRE(world.all_returned());
  }
#ifdef LANCE_PLANTS
  runtime::planted_now = runtime::plant::remote_parked_holds_buffer;
  bool starved = false;
  for (int run = 0; run < 20 && !starved; ++run) {
    reply_pool::world world{lane, random, true};
    world.serve(reply_pool::first_tiered_log);
    starved = world.unserved(reply_pool::first_tiered_log) > 0;
    world.disconnect_all();
    for (int steps = 0; steps < 5000; ++steps)
      world.step();
  }
  runtime::planted_now = {};
  CHECK(starved);
#endif
}

} // namespace
} // namespace lance::actors
