// A draft is the next revision of one transactional id's row. It has the rules of Kafka's two
// transaction protocols: each request gets its answer here, and may change the row. Requests that
// wait together share one draft, and so one entry.
//
// A draft is pure and short-lived. It copies the table's row only when a request changes it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "cluster/transactions/transaction.hpp"
#include "cluster/transactions/transaction_host.hpp"
#include "wire/imported_transaction.hpp"

namespace lance::cluster {

/// A request that has only a name is an operator's abort.
using transaction_input = std::variant<wire::transaction_request, wire::join_transaction_request,
                                       wire::transaction_name, wire::imported_transaction>;
using transaction_answer = std::variant<wire::transaction_reply, wire::join_transaction_reply>;

/// Returns an answer with only this error, of the type that the request needs.
[[nodiscard]] transaction_answer error_answer(const transaction_input& request,
                                              wire::kafka::error_code error);

struct transaction_verdict {
  enum class timing : std::uint8_t {
    ready,         ///< The answer waits only for the entry, or for a confirmed leadership.
    after_markers, ///< The request has decided the transaction, and also waits for its markers.
    blocked, ///< The request is judged again after the markers. It gets `answer` if they are late.
  };
  transaction_answer answer;
  timing when = timing::ready;
};

class transaction_draft {
 public:
  using end_cause = transaction_host::end_cause;
  struct context {
    const transaction_options& options;
    std::int64_t wall_ms = 0;
    bool admits_id = true;      ///< The table has room for one more id.
    std::size_t free_bytes = 0; ///< Joins may take so much memory.
    std::function<std::int64_t()> new_producer;
    std::function<bool(log_id)> has_partition;
  };

  /// `stored` is the table's row, or nullptr. It must not change while the draft is in use.
  transaction_draft(const transaction_row* stored, context with)
      : stored_(stored), context_(std::move(with)) {}

  [[nodiscard]] transaction_verdict judge(const transaction_input& request);
  /// Aborts the ongoing transaction with the next epoch. Its producer may initialize again.
  void interrupt(end_cause cause);
  /// Notes that all markers of the decision are committed. That alone needs no entry.
  void complete();
  /// Returns true if later revisions of the row may have been lost. The row must exist.
  [[nodiscard]] bool is_inherited() const noexcept;
  /// Asks for an entry, even if no request changes the row.
  void force_entry() { (void)edit(); }

  [[nodiscard]] bool needs_entry() const noexcept { return needs_entry_; }
  /// Returns the cause if this draft has decided a transaction.
  [[nodiscard]] std::optional<end_cause> decided_by() const noexcept { return decided_by_; }
  /// Returns the row for the entry, and ends the use of the draft.
  [[nodiscard]] transaction_row take_row();

 private:
  using error_code = wire::kafka::error_code;
  using timing = transaction_verdict::timing;

  transaction_verdict init_producer(const wire::transaction_request& request);
  transaction_verdict add_to_transaction(const wire::transaction_request& request);
  transaction_verdict end_transaction(const wire::transaction_request& request);
  transaction_verdict end_ongoing(const wire::transaction_request& request);
  transaction_verdict join_transaction(const wire::join_transaction_request& request);
  transaction_verdict abort_by_operator();
  transaction_verdict import_row(const wire::imported_transaction& imported);
  [[nodiscard]] transaction_verdict end_imported(const wire::transaction_request& request) const;
  [[nodiscard]] transaction_verdict repeat_end(bool commit) const;
  [[nodiscard]] transaction_verdict check(const wire::join_transaction_request& request);

  [[nodiscard]] error_code judge_unlisted(const wire::join_transaction_request& request) const;
  [[nodiscard]] bool may_resume(const wire::transaction_request& request) const;
  [[nodiscard]] error_code validate_producer(std::int64_t producer, std::int16_t epoch) const;
  [[nodiscard]] bool made_last_step(const wire::transaction_request& request) const;
  error_code add(std::span<const log_id> partitions, std::span<const std::string> groups);
  void decide(bool commit, bool bumps_epoch, end_cause cause);
  void bump_epoch();
  [[nodiscard]] transaction_verdict success(timing when = timing::ready) const;
  [[nodiscard]] static transaction_verdict failure(error_code error, timing when = timing::ready);

  [[nodiscard]] bool exists() const noexcept { return copy_ || stored_ != nullptr; }
  [[nodiscard]] const transaction_row& row() const noexcept { return copy_ ? *copy_ : *stored_; }
  transaction_row& copy();
  transaction_row& edit();

  const transaction_row* stored_;
  context context_;
  std::optional<transaction_row> copy_;
  std::optional<end_cause> decided_by_;
  bool needs_entry_ = false;
};

} // namespace lance::cluster
