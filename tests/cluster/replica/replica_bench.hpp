// The bench is node 1 around one replica on a simulated disk. A test plays node 2 by hand.
#pragma once

#include <string>

#include <catch2/catch.hpp>

#include "cluster/replica/control_entry.hpp"
#include "cluster/replica/replica.hpp"
#include "runtime/clock.hpp"
#include "storage/wal/write_ahead_log.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::cluster::replica_testing {

inline const std::string log_place = "data/segments/t/0";
inline const membership alone{{node_id{1}}, {}};
inline const membership both{{node_id{1}, node_id{2}}, {}};

struct sent_message {
  message what;
  std::vector<std::byte> beside;
};

// The node around a replica: ingestion, transport, votes.
class replica_bench final : public storage::log_owner, public replica_owner {
 public:
  explicit replica_bench(membership created) : created_(std::move(created)) {
    environment.door = &door;
    environment.cache = &cache;
    environment.clock = &clock;
    environment.owner = this;
    environment.quarantine = "data/quarantine";
    REQUIRE(door.make_directories("data"));
    environment.chosen.payload_bytes_max = 64 * KiB;
    environment.chosen.segment_bytes = 128 * KiB;
    environment.chosen.allocate_bytes = 160 * KiB;
    environment.chosen.preallocate_bytes = 0;
    environment.chosen.tail_cache_bytes = 64 * KiB;
    policy.log = log_id{7};
    policy.directory = log_place;
    policy.replicated = true;
    chosen.append_bytes = 8 * KiB;
    pool =
        *runtime::buffer_pool::make({.count = 64, .buffer_bytes = 16 * KiB, .huge_pages = false});
    read_pool = *runtime::buffer_pool::make(
        {.count = environment.chosen.read_depth, .buffer_bytes = 64 * KiB, .huge_pages = false});
    reader = std::make_unique<storage::reader>(*read_pool, environment.chosen);
  }
  ~replica_bench() { stop(); }

  void start() {
    auto found = open_replica(environment, policy, identity());
    REQUIRE(found);
    REQUIRE(made_of(std::move(*found)));
  }
  // Small commit groups go through a write-ahead log. A test calls this before start().
  void use_wal() {
    environment.chosen.wal_company_ns = 0;
    wal_pool =
        *runtime::buffer_pool::make({.count = 66, .buffer_bytes = 16 * KiB, .huge_pages = false});
    wal = std::make_unique<storage::write_ahead_log>(
        environment, storage::wal_options{"data", 0, 1, true}, *wal_pool);
    environment.wal = wal.get();
  }
  replica_identity identity() const { return {node_id{1}, created_, promised, votes_sound}; }
  bool made_of(opened_replica found) {
    const replica_places places{&environment, pool.get(), reader.get(), chosen,
                                node_id{1},   0,          arena};
    one = std::make_unique<replica>(places, policy, identity(), std::move(found), *this, now());
    return true;
  }
  void stop() {
    door.cancel_reads();
    one.reset();
    ingestion.reset();
  }
  void lose_power() {
    stop();
    door.crash();
  }

  moment now() const { return {clock.steady_ns(), 0}; }
  // Until nothing is under way.
  void settle() {
    for (int i = 0; i < 10'000; ++i) {
      woken = false;
      one->settle(now());
      if (wal && wal->has_work())
        wal->pump(clock.steady_ns());
      if (!door.step() && !woken && !(wal && wal->has_work()))
        return;
    }
    FAIL("it never settles");
  }
  void pass(std::uint64_t ns) {
    clock.advance_ns(ns);
    one->tick(now());
    settle();
  }
  // The first tick after so long counts as a stall of this node, and the second one decides.
  void miss_leader() {
    pass(2 * chosen.election_ns);
    pass(chosen.heartbeat_ns);
  }
  void lead_alone() {
    pass(1);
    if (one->core().now() != role::leader) // it has a learner
      miss_leader();
    REQUIRE(one->core().now() == role::leader);
    REQUIRE(ingestion);
  }
  // By the vote of the other one, in the next term.
  void be_elected() {
    const auto before = one->core().current_term().value;
    miss_leader();
    receive(vote_reply{true, true, term{before + 1}}, before);
    receive(vote_reply{false, true, term{before + 1}}, before + 1);
    REQUIRE(one->core().now() == role::leader);
  }
  // With a first batch of the term, as groups of several members begin theirs.
  void lead() {
    lead_alone();
    append(1);
  }
  void append(std::size_t bytes, const storage::producer_stamp& stamp = {}) {
    take(bytes, stamp);
    collect();
    settle();
  }
  // Appends a batch in the turn that collect() ends.
  void take(std::size_t bytes, const storage::producer_stamp& stamp = {}) {
    const std::vector<std::byte> payload(bytes, std::byte{'x'});
    const byte_view piece{payload};
    storage::append_request request;
    request.payload = {&piece, 1};
    request.payload_crc = wire::checksum(request.payload_sum, payload);
    request.record_count = 1;
    request.flags = batch_flags;
    request.wall_ns = clock.wall_ns();
    request.elapsed_ns = storage::elapsed_ns(clock);
    request.producer_id = stamp.producer;
    request.producer_epoch = stamp.epoch;
    request.producer_sequence = stamp.sequence;
    clock.advance_ns(1000);
    for (int tries = 0; !ingestion->append(request); ++tries) {
      REQUIRE(tries < 100);
      collect();
      settle();
      (void)ingestion->release_idle();
      cache.shrink_to(0);
    }
  }
  // Appends the control batch that the replica has requested from ingestion.
  void append_asked_control() {
    REQUIRE_FALSE(control.empty());
    const byte_view piece{control};
    storage::append_request request;
    request.payload = {&piece, 1};
    request.payload_crc = wire::checksum(request.payload_sum, control);
    request.flags = storage::batch_flag::control;
    request.producer_sequence = deletes_before.value;
    request.wall_ns = clock.wall_ns();
    request.elapsed_ns = storage::elapsed_ns(clock);
    REQUIRE(ingestion->append(request));
    collect();
    settle();
  }
  void collect() {
    while (ingestion->collect(run))
      one->submit(now(), leads_in, run);
  }
  void receive(decltype(message::body) body, std::uint64_t in_term,
               std::vector<std::byte> beside = {}) {
    one->receive(now(), {log_id{7}, node_id{2}, node_id{1}, term{in_term}, std::move(body)},
                 std::move(beside));
    settle();
  }
  template <class Body>
  const Body* last() const {
    for (auto at = outbox.rbegin(); at != outbox.rend(); ++at)
      if (const auto* body = std::get_if<Body>(&at->what.body))
        return body;
    return nullptr;
  }

  // replica_owner
  void persist(replica& who, const vote_record& row) override {
    ++persists;
    asked = row;
    if (hold_votes)
      return;
    if (!fail_votes)
      promised = row;
    who.persisted(row, fail_votes ? fail(errc::io_failed, EIO) : result<>{});
  }
  void send(replica&, const message& what, std::span<const byte_view> beside) override {
    sent_message made{what, {}};
    for (const auto& piece : beside)
      made.beside.insert(made.beside.end(), piece.begin(), piece.end());
    outbox.push_back(std::move(made));
  }
  std::uint64_t fetch_bytes(const fetch_request& what) const override {
    return fetch_limit.value_or(what.bytes_max);
  }
  void lead(replica&, const storage::append_start& start, term in_term) override {
    ingestion = std::make_unique<storage::appender>(start, environment.chosen, *pool,
                                                    storage::stamp_identity{node_id{1}, 1});
    ingestion->set_term(in_term);
    leads_in = in_term;
  }
  void append_control(replica&, const control_batch& what) override {
    control = encode(what);
    deletes_before = what.deletes_before.value_or(record_number{});
  }
  void progressed(replica&, const storage::log_progress&) override { ++progress_reports; }
  void granted(replica&, const storage::append_grant& grant) override {
    if (ingestion)
      ingestion->set_grant(grant);
  }
  void follow(replica&) override { ingestion.reset(); }
  void told(replica&, const raft_output& out) override { committed = out.committed_end; }
  bool let_go(replica&, storage::log&) override { return !hold_log; }
  void opened(replica&) override { ++openings; }
  void wake(replica&) override { woken = true; }
  void log_changed(storage::log&) override { woken = true; }

  sim::sim_disk door;
  runtime::manual_clock clock;
  storage::tail_cache cache{64 * KiB};
  storage::log_environment environment;
  storage::log_policy policy;
  raft_options chosen;
  std::unique_ptr<runtime::buffer_pool> pool;
  std::unique_ptr<runtime::buffer_pool> read_pool;
  std::unique_ptr<storage::reader> reader;
  storage::append_arena* arena = nullptr;
  std::unique_ptr<runtime::buffer_pool> wal_pool;
  std::unique_ptr<storage::write_ahead_log> wal;
  std::unique_ptr<storage::appender> ingestion;
  std::unique_ptr<replica> one;
  storage::sealed_run run;
  term leads_in;
  vote_record asked; ///< last
  std::optional<vote_record> promised;
  std::vector<sent_message> outbox;
  std::vector<std::byte> control;
  record_number deletes_before; ///< with `control`
  batch_number committed;
  std::optional<std::uint64_t> fetch_limit;
  std::uint16_t batch_flags = 0;
  bool votes_sound = true;
  bool hold_votes = false;
  bool fail_votes = false;
  bool hold_log = false;
  bool woken = false;
  int persists = 0;
  int openings = 0;
  int progress_reports = 0;

 private:
  membership created_;
};

} // namespace lance::cluster::replica_testing
