// The coordinator of the transactional ids of one `__groups` log (cluster/design.md,
// "Transactions"). It decides when entries are written, markers are sent and requests are answered.
// The answers themselves come from transaction_draft.
//
// Inputs only take note, and never call the host. The owner calls run() after one input or after
// several, and at next_run_ns(). Joins that come before one run() share an entry. The work of a run
// does not depend on the number of ids that have nothing to do.
//
// The coordinator is pure and has one owner, which keeps it from one term to the next.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/transactions/marker_delivery.hpp"
#include "cluster/transactions/marker_queue.hpp"
#include "cluster/transactions/transaction_draft.hpp"
#include "cluster/transactions/transaction_host.hpp"
#include "cluster/transactions/transaction_table.hpp"

namespace lance::cluster {

class transaction_coordinator {
 public:
  /// Requests wait for the markers of a decision at most so long.
  static constexpr std::uint64_t marker_wait_ns = 1 * s_in_ns;
  /// The state `committed` or `aborted` is written so late, unless the next join replaces it.
  static constexpr std::uint64_t completion_delay_ns = 500 * ms_in_ns;
  /// The coordinator writes again so long after an entry has failed.
  static constexpr std::uint64_t rewrite_pause_ns = 250 * ms_in_ns;

  /// The table and the host outlive the coordinator. The owner applies entries to the table.
  transaction_coordinator(const transaction_table& table, transaction_host& host)
      : table_(table), host_(host) {}

  /// This node leads the log, and the table has all entries of earlier terms.
  void became_leader(const transaction_options& options);
  /// The next run() answers all requests with NOT_COORDINATOR. Late results decide nothing.
  void lost_leadership();

  /// The next three take TransactionRequest, JoinTransaction and AbortTransaction.
  void request(std::uint64_t ticket, wire::transaction_request asked);
  void join(std::uint64_t ticket, wire::join_transaction_request asked);
  void abort(std::uint64_t ticket, const std::string& id);
  /// Takes ImportTransaction. The answer is THROTTLING_QUOTA_EXCEEDED without room for the id.
  void import_row(std::uint64_t ticket, const wire::imported_transaction& imported) {
    enqueue(imported.id, ticket, imported);
  }

  /// `applied` says that the entry is committed, and that the table has accepted it. Otherwise its
  /// outcome may be unknown.
  void entry_settled(std::uint64_t cookie, bool applied);
  void leadership_confirmed(std::uint64_t cookie, bool leads);
  /// `committed` is also true if `__meta` says that the partition's topic is deleted.
  void marker_answered(std::uint64_t cookie, bool committed);

  /// Does all that inputs and the time ask for. A call from within the host's functions returns at
  /// once, and the outer call does the work.
  void run(transaction_time now);
  /// Returns the steady time of the next run() if no input comes, or nothing if there is no need.
  [[nodiscard]] std::optional<std::uint64_t> next_run_ns() const noexcept;

  /// Returns a row of the table as operators see it. A decided transaction has only the partitions
  /// and groups that lack their marker, and is `committed` or `aborted` if none does.
  [[nodiscard]] transaction_row describe(const transaction_row& row) const;
  [[nodiscard]] wire::transaction_state state_of(const transaction_row& row) const;
  /// Returns false while the bounds of ids or memory make InitProducerId fail for this unknown id.
  /// The dominant family has to leave a little room for the others.
  [[nodiscard]] bool admits_id(std::string_view id = {}) const noexcept;

 private:
  static constexpr std::uint64_t never = marker_queue::never;

  struct waiting_request {
    std::uint64_t ticket = 0;
    transaction_input input;
  };
  struct held_answer {
    std::uint64_t ticket = 0;
    transaction_answer answer;
  };
  using answers = std::vector<held_answer>;
  struct pending_entry {
    std::size_t reserved_bytes = 0;
    bool adds_id = false;
    bool commits = false;
    std::optional<transaction_host::end_cause> decided_by{};
    std::optional<bool> applied{};
  };
  struct pending_markers {
    std::uint64_t serial = 0;
    wire::transaction_marker marker;
    marker_delivery delivery;
    std::uint64_t answer_by_ns = 0;
    std::uint64_t complete_at_ns = never;
  };
  /// Only an id with an open transaction, a request or an entry under way has this state.
  struct active_id {
    std::string id;
    std::vector<waiting_request> requests;
    answers after_entry;
    answers after_markers;
    std::optional<pending_entry> entry;
    std::optional<pending_markers> markers;
    /// A failed entry may still be applied. The row is certain again after the next entry.
    std::uint64_t rewrite_at_ns = never;
    std::uint64_t timer_ns = never;
    bool is_queued = false;
  };

  void enqueue(const std::string& id, std::uint64_t ticket, transaction_input input);
  active_id& activate(std::string_view id);
  void wake(active_id& active);
  void release(answers& held);
  void refuse(answers& held, wire::kafka::error_code error);

  bool step();
  void advance(active_id& active);
  void finish_entry(active_id& active);
  void track_decision(active_id& active, const transaction_row* row);
  void start_delivery(active_id& active, const transaction_row& row);
  void send_marker(std::uint64_t cookie);
  [[nodiscard]] active_id* owner_of_marker(std::uint64_t cookie) const;
  [[nodiscard]] transaction_draft begin_draft(const active_id& active, const transaction_row* row);
  void judge_requests(active_id& active, transaction_draft& draft);
  void write(active_id& active, transaction_draft& draft, const transaction_row* stored);
  void schedule(active_id& active, const transaction_row* row);
  bool remove_idle_ids();
  [[nodiscard]] transactions_removed due_ids(const transaction_table::idle_set& ids,
                                             bool may_evict);
  [[nodiscard]] std::int64_t idle_limit_ms(std::size_t ids, std::size_t bytes) const noexcept;
  [[nodiscard]] std::int64_t new_producer();
  [[nodiscard]] const marker_delivery* delivery_of(const transaction_row& row) const;

  const transaction_table& table_;
  transaction_host& host_;
  transaction_options options_;
  transaction_time now_;
  bool leads_ = false;
  bool is_running_ = false;
  std::uint64_t serial_ = 0;

  std::map<std::string, active_id, std::less<>> active_;
  std::map<std::uint64_t, active_id*> by_serial_; // Entries and deliveries have serial numbers.
  std::set<std::pair<std::uint64_t, std::string_view>> timers_;
  std::deque<active_id*> queue_;
  marker_queue marker_queue_;
  std::size_t unanswered_ = 0;
  std::size_t reserved_ids_ = 0; // The entries under way add these ids and bytes to the table.
  std::size_t reserved_bytes_ = 0;

  /// The host is called between the steps of ids, so that it may give any input at once.
  std::deque<std::function<void()>> effects_;
  answers ready_;
  answers unconfirmed_; // The answers wait for the next confirmation.
  answers confirming_;
  std::uint64_t confirmation_ = 0; // Both cookies are 0 while nothing is under way.
  std::uint64_t removal_ = 0;
  std::uint64_t removal_pause_ends_ns_ = 0;
  std::uint64_t removal_due_ns_ = never;
};

} // namespace lance::cluster
