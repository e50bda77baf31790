// The simulated store loses, delays and repeats requests. A process reaches it through a
// task_host, which also drives the process's tasks and their workers.
#pragma once

#include <map>
#include <set>

#include "tests/cluster/remote/kept_bucket.hpp"
#include "tests/sim/remote/environment.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim::remote {

class sim_store {
 public:
  using answer_sink = std::function<void(cluster::remote::store_outcome)>;

  explicit sim_store(environment& world) : world_(world) {}

  /// The content of the request is in memory. `done` is called once, and not within this call.
  void send(const uuid& cluster, cluster::remote::store_request request, const answer_sink& done);
  /// The store loses the object of a segment, or flips one of its bits.
  void harm_segment();

  [[nodiscard]] std::map<std::string, std::string>& objects() noexcept { return bucket_.objects; }
  /// Returns whether the store has harmed the object, or another cluster has deleted it.
  [[nodiscard]] bool is_excused(const std::string& key, const uuid& cluster) const;
  [[nodiscard]] bool had(const std::string& key) const { return stored_.contains(key); }
  [[nodiscard]] bool has_late_requests() const noexcept { return late_ > 0; }

  std::uint64_t away_until_ns = 0;
  bool has_failed = false; ///< A request has failed, or an object was harmed.

 private:
  cluster::remote::store_outcome perform(const uuid& cluster,
                                         const cluster::remote::store_request& request);

  environment& world_;
  cluster::testing::kept_bucket bucket_;
  std::set<std::string> stored_;
  std::multimap<std::string, uuid> removed_by_; // The store's own faults have the nil id.
  std::size_t late_ = 0;
};

/// Nothing of a host happens after its end, except the requests that it has sent.
class task_host final : public cluster::remote::object_store, private runtime::task_workers {
 public:
  /// The host shows each PUT and DELETE to this function, before the request leaves.
  using change_judge = std::function<void(const cluster::remote::store_request&)>;

  task_host(environment& world, sim_store& store, const sim_disk& disk, uuid cluster,
            change_judge judge)
      : world_(world), store_(store), disk_(disk), cluster_(cluster), judge_(std::move(judge)),
        timers_(world.loop), loop_(world.loop.clock, *this) {}

  void start(cluster::remote::store_request request,
             std::function<void(cluster::remote::store_outcome)> done) override;
  /// The owner calls the function after each event.
  void end_turn();

  [[nodiscard]] runtime::task_scheduler& loop() noexcept { return loop_; }
  /// Returns whether the newest answer about `owner` names this cluster, and has not expired.
  [[nodiscard]] bool has_seen_own_owner() const;

 private:
  void submit(runtime::work_class kind, runtime::blocking_job& job) override;
  void withdraw(runtime::blocking_job& job) override;
  void note_owner(std::uint64_t asked_ns, const cluster::remote::store_outcome& answer);

  environment& world_;
  sim_store& store_;
  const sim_disk& disk_;
  uuid cluster_;
  change_judge judge_;
  mortal_timers timers_;
  runtime::task_scheduler loop_;
  std::map<runtime::blocking_job*, std::uint64_t> jobs_; // The value tells reused addresses apart.
  std::uint64_t submitted_ = 0;
  std::uint64_t timer_ns_ = runtime::forever_ns;
  std::uint64_t owner_asked_ns_ = 0;
  bool owner_is_own_ = false;
  std::shared_ptr<task_host*> self_ = std::make_shared<task_host*>(this);
};

} // namespace lance::sim::remote
