// A transaction log has the transactions of one `__groups` log. Every replica keeps their table.
// The leader also runs their coordinator (cluster/transactions), passes commands to it, and turns
// its effects into entries, calls and replies.
//
// The class is plain, and has one owner. Inputs only take note: the owner calls run() after each
// message that it has passed to this class or to the log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/auth/gate.hpp"
#include "actors/journal/internal_log.hpp"
#include "actors/messages/control_request.hpp"
#include "actors/messages/event_limit.hpp"
#include "actors/messages/node_calls.hpp"
#include "actors/transactions/partition_index.hpp"
#include "actors/transactions/transaction_watch.hpp"
#include "cluster/transactions/transaction_coordinator.hpp"
#include "runtime/clock.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

/// All logs of a node share these settings, and read them whenever they become leader.
struct transaction_settings {
  std::int32_t timeout_max_ms = 3'600'000;
  std::size_t memory_bytes = 768 * MiB; ///< Each log may take an equal part of this memory.
  std::uint32_t logs = 1;
  std::string cluster{};                 ///< The name changes whenever rows may have been lost.
  const access_source* access = nullptr; ///< Without it, every caller sees every name.
  std::uint64_t set_back_ms = 0;         ///< The node's logs were last set back at this Unix time.
  transaction_watch* watch = nullptr;    ///< The watch hears of each commit, and may be null.
};

class transaction_log_host {
 public:
  virtual void reply(const reply_address& to, wire::command code, byte_view payload) = 0;
  virtual void refuse(const reply_address& to, errc code, const std::string& sentence) = 0;
  /// answered() gets the answer. Cookies are below 2^48.
  virtual void call_for_transaction(log_id log, node_call call) = 0;
  /// confirmed() gets the result of a confirmation of leadership that begins after this call.
  virtual void confirm_for_transaction(log_id log, std::uint64_t cookie) = 0;

 protected:
  ~transaction_log_host() = default;
};

class transaction_log final : private state_machine, private cluster::transaction_host {
 public:
  /// A partition counts as deleted when it has refused its marker for so long, while this node's
  /// tables were current and lacked it. One refusal proves nothing, because the topic may be new.
  static constexpr std::uint64_t deleted_after_ns = 3 * s_in_ns;

  /// All arguments outlive the state machine.
  transaction_log(internal_log& log, const transaction_settings& settings,
                  transaction_log_host& host, partition_index& partitions,
                  const runtime::clock& time, runtime::metric_set& metrics);
  transaction_log(const transaction_log&) = delete;
  transaction_log& operator=(const transaction_log&) = delete;

  [[nodiscard]] static bool serves(wire::command code) noexcept;
  /// The owner has checked the format level. For ListTransactions and DescribeTransaction it has
  /// also confirmed its leadership.
  void handle(const control_request& request);
  void answered(const node_answer& received);
  void confirmed(std::uint64_t cookie, bool leads) {
    coordinator_.leadership_confirmed(cookie, leads);
  }
  void run() { coordinator_.run({clock_.steady_ns(), clock_.wall_ns()}); }
  /// The owner has changed `set_back_ms` of the settings, and none of the log's entries is under
  /// way.
  void set_back() {
    if (log_.leads())
      became_leader(clock_.steady_ns());
  }
  /// Adds the open transactions if this node coordinates them.
  void report(transaction_watch& watch) const;
  [[nodiscard]] const cluster::transaction_table& table() const noexcept { return table_; }

 private:
  struct sent_marker {
    std::uint64_t cookie = 0;          ///< The coordinator has chosen this cookie.
    std::optional<log_id> partition{}; ///< The marker of a group has no partition.
  };
  struct missing_partition {
    std::uint64_t first_ns = 0;
    std::uint64_t last_ns = 0;
  };

  // -- state_machine
  [[nodiscard]] bool owns(std::uint8_t kind) const noexcept override;
  [[nodiscard]] result<errc> apply(byte_view entry, std::uint64_t now_ns) override;
  void clear() override { table_ = cluster::transaction_table{}; }
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const override {
    return table_.snapshot();
  }
  void became_leader(std::uint64_t now_ns) override;
  void lost_leadership() override;
  void tick(std::uint64_t now_ns) override;

  // -- transaction_host
  void append(std::uint64_t cookie, std::vector<std::byte> entry) override;
  void confirm_leadership(std::uint64_t cookie) override;
  void send_marker(std::uint64_t cookie, log_id partition,
                   const wire::transaction_marker& marker) override;
  void settle_offsets(std::uint64_t cookie, const std::string& group,
                      const wire::transaction_marker& marker) override;
  void answer(std::uint64_t ticket, const wire::transaction_reply& reply) override;
  void answer(std::uint64_t ticket, const wire::join_transaction_reply& reply) override;
  void decided(const std::string& id, bool commit, end_cause cause) override;
  void evicts(const std::string& first_id, std::size_t count) override;
  bool has_partition(log_id partition) override { return partitions_.find(partition).has_value(); }
  std::uint64_t random() override;

  result<> dispatch(const control_request& request);
  result<> take_step(const control_request& request);
  result<> list(const control_request& request);
  [[nodiscard]] std::uint64_t ticket_for(const reply_address& to);
  void reply_to(std::uint64_t ticket, byte_view payload);
  void answer_import(std::uint64_t ticket, wire::kafka::error_code outcome);
  [[nodiscard]] bool is_deleted(log_id partition);

  internal_log& log_;
  const transaction_settings& settings_;
  transaction_log_host& host_;
  partition_index& partitions_;
  const runtime::clock& clock_;
  runtime::metric_set& metrics_;
  cluster::transaction_table table_;
  cluster::transaction_coordinator coordinator_{table_, *this};
  std::uint64_t serial_ = 0;
  std::unordered_map<std::uint64_t, reply_address> tickets_;
  std::set<std::uint64_t> imports_; // These tickets belong to ImportTransaction.
  std::unordered_map<std::uint64_t, sent_marker> markers_; // Markers outlive their term.
  std::map<log_id, missing_partition> missing_;
  std::random_device chance_;
  event_limit lines_;
  std::uint64_t evicted_ids_ = 0; // The count has the evictions since the last log line.
  std::uint64_t next_eviction_line_ns_ = 0;
};

} // namespace lance::actors
