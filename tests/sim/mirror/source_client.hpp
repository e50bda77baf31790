// Each task reaches the model source through this client. Like a client of Kafka, the class
// routes by its last catalog, and the source refuses a request with an old topic id or leader
// epoch.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "tests/sim/mirror/model_source.hpp"

namespace lance::sim::mirror {

class source_client final : public cluster::mirror::source_cluster {
 public:
  template <class T = void>
  using one = cluster::mirror::call_result<T>;
  template <class T>
  using many = cluster::mirror::call_results<T>;
  using names = std::span<const std::string>;
  using partitions = std::span<const cluster::mirror::source_partition>;

  /// All calls fail once `is_alive` is false. The arguments outlive the client.
  source_client(environment& world, model_source& source, const bool& is_alive)
      : world_(world), source_(source), is_alive_(is_alive) {}

  /// Returns whether fetches are under way, and the brokers hold all of them.
  [[nodiscard]] bool awaits_records();

  one<cluster::mirror::source_catalog> catalog(names topics) override;
  many<wire::topic_settings> settings(names topics) override;
  many<std::uint64_t> sizes(names topics) override;
  many<std::int64_t> offsets(partitions asked, cluster::mirror::source_position which,
                             std::int64_t time_ms) override;
  many<cluster::mirror::source_epoch_end>
  epoch_ends(std::span<const cluster::mirror::source_epoch> epochs) override;
  void start_fetch(std::int32_t broker, std::span<const cluster::mirror::source_offset> from,
                   const cluster::mirror::source_fetch_limits& limits) override;
  std::vector<cluster::mirror::source_fetched> finish_fetches(std::uint64_t wait_ns) override;
  void start_produce(std::uint64_t cookie, const cluster::mirror::source_partition& to,
                     std::vector<std::byte> batch) override;
  std::vector<cluster::mirror::source_produced> finish_produces(std::uint64_t wait_ns) override;
  void wake() noexcept override {}
  one<std::vector<wire::acl>> acls(const wire::acl_filter& filter, std::int32_t broker) override;
  one<std::vector<cluster::mirror::grant>> grants() override;
  cluster::mirror::default_access access_without_acls() override {
    return cluster::mirror::default_access::denied;
  }
  one<> create_acls(std::span<const wire::acl> added) override;
  one<> delete_acls(std::span<const wire::acl> removed) override;
  many<std::vector<cluster::mirror::source_producer>> producers(partitions asked) override;
  one<std::vector<cluster::mirror::source_transaction>>
  transactions(const cluster::mirror::transaction_filter& filter) override;
  one<> abort_transaction(const std::string& id) override;
  one<std::vector<std::string>> groups() override;
  many<std::uint32_t> members(names asked) override;
  many<std::vector<wire::mirror_offset>> group_offsets(names asked, bool stable) override;
  one<> commit(std::span<const wire::mirror_offset> committed) override;

 private:
  struct route {
    std::string uuid;
    cluster::mirror::source_leader leader;
  };
  struct open_fetch {
    std::int32_t broker = -1;
    std::vector<std::pair<cluster::mirror::source_offset, route>> from;
    cluster::mirror::source_fetch_limits limits;
    std::int64_t sent_ms = 0;
  };
  struct open_produce {
    std::uint64_t cookie = 0;
    cluster::mirror::source_partition to;
    batch_bytes batch;
  };

  [[nodiscard]] bool gets_through();
  /// Runs `serve` at the source. The request or its answer may be lost.
  template <class T, class Serve>
  one<T> call(Serve serve);
  template <class T, class Asked, class Serve>
  many<T> call_each(std::span<const Asked> asked, Serve serve);
  [[nodiscard]] route route_of(const cluster::mirror::source_partition& at) const;
  [[nodiscard]] tl::expected<source_log*, error_code>
  log_at(const cluster::mirror::source_partition& at, const route& known);
  [[nodiscard]] one<source_log*> log_at(const cluster::mirror::source_partition& at);
  /// A broker holds a Fetch until it has records or an error, at most for the Fetch's waiting time.
  [[nodiscard]] bool is_held(const open_fetch& fetch);
  [[nodiscard]] cluster::mirror::source_records
  read(const cluster::mirror::source_offset& from, const route& known,
       const cluster::mirror::source_fetch_limits& limits);

  environment& world_;
  model_source& source_;
  const bool& is_alive_;
  std::map<std::string, cluster::mirror::source_topic> routes_;
  std::set<std::int32_t> connected_;
  std::vector<open_fetch> fetches_;
  std::vector<open_produce> produces_;
  std::deque<batch_bytes> answers_;
};

} // namespace lance::sim::mirror
