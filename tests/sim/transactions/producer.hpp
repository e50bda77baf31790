// A producer is one instance of an application with a transactional id. It retries as Kafka's
// clients do, opens a new connection after a timeout, and stops for good when it is fenced.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "tests/sim/transactions/offsets_log.hpp"
#include "tests/sim/transactions/partition_log.hpp"

namespace lance::sim::transactions {

struct brokers {
  coordinator_log& coordinator;
  offsets_log& offsets;
  std::deque<partition_log>& partitions;
};

struct application {
  /// A sink saves this before it commits, as Flink does. Its next instance repeats the commit.
  struct checkpoint {
    std::size_t attempt = 0;
    std::int64_t producer = -1;
    std::int16_t epoch = -1;
    std::uint64_t beginnings = 0; ///< The coordinator's log had this count at that time.
  };

  std::string id;
  bool copies = false; ///< The producer is a member of the copy job, or else a sink.
  std::int32_t timeout_ms = 0;
  std::optional<checkpoint> saved{};
};

class producer {
 public:
  producer(environment& world, brokers cluster, ledger& book, application& app);

  void start();
  void kill();
  [[nodiscard]] bool is_alive() const noexcept { return is_alive_; }
  /// Returns true if the last thing that the producer did was a successful commit.
  [[nodiscard]] bool has_just_committed() const noexcept { return has_just_committed_; }

 private:
  using next_step = std::function<void()>;
  using service = std::function<void(const callback<status_reply>&)>;

  void initialize();
  void find_position();
  void begin();
  void send_records(log_id partition, std::uint64_t count);
  void send_offset();
  void part_acknowledged();
  void commit(const application::checkpoint& which, bool is_resumed);
  void abort();
  void adopt(const wire::transaction_reply& reply);

  void add(std::optional<log_id> partition, const next_step& then);
  void ask_coordinator(wire::transaction_request request,
                       const callback<wire::transaction_reply>& then);
  /// Retries a request until it succeeds. A final error aborts the transaction.
  void ask(const service& serve, const callback<std::uint64_t>& then);
  void pause(std::uint64_t most_ms, next_step then);
  [[nodiscard]] wire::join_transaction_request join_request() const;

  environment& world_;
  brokers brokers_;
  ledger& ledger_;
  application& app_;
  bool uses_version_2_;
  bool is_alive_ = true;
  bool has_just_committed_ = false;
  std::uint64_t round_ = 0; // The producer ignores answers to the requests of earlier rounds.
  std::int64_t producer_ = -1;
  std::int16_t epoch_ = -1;
  std::optional<std::uint32_t> number_; // The node at the other end of the connection has this.
  std::map<log_id, std::uint64_t> sequences_;
  std::uint64_t generation_ = 0;
  std::uint64_t input_ = 0;
  std::size_t attempt_ = 0;
  std::size_t unacknowledged_ = 0;
};

} // namespace lance::sim::transactions
