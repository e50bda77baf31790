// Which batches may be on the wire, and what each answer means: the deciding half of a producer's
// sending. Plain code without sockets or clocks of its own. Owned by the producer's I/O thread.
//
// A batch is ready, then in flight, then completed; refused as "later, please" or caught in a lost
// connection it is ready again, in front of those begun after it. With more than one batch in
// flight, a batch that had to wait this way may so end up behind a later one; a window of one keeps
// the order strictly.
//
// A partition that takes nothing for now is given a rest: its batches wait apart, and those for
// others go on (partition_outages.hpp).
//
// An idempotent producer's batches are numbered per partition, from 1, when they are first taken,
// and keep their number however often they are sent: the server stores each once, and in that
// order. A number that is given up leaves a gap which the server will not pass. Then no new batch
// of this partition is taken until all numbered ones have their answer, and it goes on in a new
// epoch with new numbers. What may be stored never gets another number. The epoch is one of the
// connection: partitions without open numbers follow it, and for the others it is changed back.
//
// To keep the order, an idempotent producer's batch moves only to a partition that has got no later
// one. So while a batch that may move tries a partition that is not known to take batches, the
// later ones of its topic wait for the answer. They would else reach all other partitions first.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "client/net/channel.hpp"
#include "client/producer/outgoing_batch.hpp"
#include "client/producer/partition_outages.hpp"

namespace lance::client {

/// What becomes of a batch that was sent when the connection is lost before the answer.
enum class on_unknown : std::uint8_t {
  resend, ///< it may then be stored twice: at least once
  report, ///< it may be stored once or not at all: at most once, and the sender is told
};

class send_window {
 public:
  /// `idempotent`: what has no answer is sent again, whatever `unknown` says.
  send_window(std::size_t in_flight_max, on_unknown unknown, bool idempotent = false) noexcept
      : in_flight_max_(in_flight_max), unknown_(unknown), idempotent_(idempotent) {}

  /// Batches come in the order they are to be sent in.
  void push(batch_ptr batch);

  /// The next batch to send on this connection, now in flight, its batch id given; null when the
  /// window is full or nothing is ready. It stays owned here.
  [[nodiscard]] outgoing_batch* take(std::uint64_t& batch_id);

  /// What an answer asks the I/O thread to do.
  enum class verdict : std::uint8_t {
    go_on,
    pause,    ///< the server asks to slow down: wait before the next take()
    redirect, ///< the server does not lead: go to who does when all else has its answer
    look,     ///< the leader is gone, or out of its reach: pause, and see who leads then
    broken,   ///< not an answer to what was sent: drop the connection
  };
  [[nodiscard]] verdict on_reply(const reply_frame& reply, const std::string& node);

  /// The connection is gone. What was wholly sent is ready again or completed as unknown.
  void on_lost(const failure& why);

  /// Gives up on ready batches begun before `limit_ns`.
  void expire(std::uint64_t limit_ns, const failure& why);
  /// Gives up on everything.
  void abandon(const failure& why);

  /// Finished batches, in the order they finished. The caller takes them away.
  [[nodiscard]] std::vector<completed_batch>& completed() noexcept { return completed_; }

  // --- partitions that take nothing for now

  /// The partition of the last answer that asks to pause or to look; null: it is about all.
  [[nodiscard]] const outgoing_topic* refused() const noexcept { return refused_; }
  /// Its batches wait until then, and hold up no others. One of them is tried after that.
  void rest(std::uint64_t now_ns, std::uint64_t until_ns);
  /// Tries those whose rest is over.
  void wake(std::uint64_t now_ns) { outages_.wake(now_ns, ready_); }
  [[nodiscard]] std::uint64_t next_try_ns() const noexcept { return outages_.next_try_ns(); }
  [[nodiscard]] partition_outages& outages() noexcept { return outages_; }
  /// Batches that wait for such a partition although any other one of their topic would do, and
  /// that are not stored there. The caller gives them another one and pushes them, or keep()s them.
  [[nodiscard]] std::vector<batch_ptr> take_movable(std::uint64_t now_ns);
  void keep(batch_ptr batch);
  /// Returns whether take_movable() may find batches that it has not returned before.
  [[nodiscard]] bool moves_due() const noexcept { return moves_due_; }

  // --- what is to be done

  [[nodiscard]] bool can_take() const noexcept;
  [[nodiscard]] bool has_ready() const noexcept { return !ready_.empty(); }
  [[nodiscard]] bool has_room() const noexcept {
    return in_flight_.size() + ready_.size() < in_flight_max_;
  }
  [[nodiscard]] std::size_t in_flight() const noexcept { return in_flight_.size(); }
  /// The epoch to register the producer with, before anything is taken on a connection.
  [[nodiscard]] std::uint32_t epoch() const noexcept { return epoch_; }
  /// Nothing is in flight, and the next batch needs another epoch: begin_epoch(), then register
  /// with it.
  [[nodiscard]] bool wants_epoch() const noexcept;
  void begin_epoch() noexcept;

  /// Record batches are ready to be sent.
  [[nodiscard]] bool has_record_batches() const noexcept;
  /// Gives up on those: the server takes none.
  void give_up_record_batches(const failure& why);

  /// The log is another topic's by now: what is ready for it ends, and the topic is looked up anew.
  void give_up_topic(log_id log, const failure& why);

  /// The log of the next batch, rather of one that takes batches; none when nothing is ready.
  [[nodiscard]] std::optional<log_id> next_log() const noexcept;

  /// When the batch that waits longest for its answer was sent; ~0 when none does.
  [[nodiscard]] std::uint64_t oldest_sent_ns() const noexcept;
  /// When the batch that waits longest to be sent was begun; ~0 when none does.
  [[nodiscard]] std::uint64_t oldest_ready_ns() const noexcept {
    const auto resting = outages_.oldest_ns();
    return ready_.empty() ? resting : std::min(resting, ready_.front()->begun_ns);
  }
  /// Batches sent again though an earlier sending may have stored them.
  [[nodiscard]] std::uint64_t resent() const noexcept { return resent_; }
  /// How long the last refusal asked to wait; zero when it did not.
  [[nodiscard]] std::chrono::milliseconds asked_to_wait() const noexcept { return asked_to_wait_; }
  /// What the last answer said that asks to pause or to look.
  [[nodiscard]] const failure& last_refusal() const noexcept { return last_refusal_; }
  /// `<ip>:<port>` of the leader, as the last redirect told it; empty when it did not.
  [[nodiscard]] const std::string& leader() const noexcept { return leader_; }

 private:
  struct flying {
    batch_ptr batch;
    std::uint64_t id = 0;
  };

  [[nodiscard]] batch_ptr land();
  [[nodiscard]] verdict on_refusal(const reply_frame& reply, const std::string& node);
  void complete(batch_ptr batch, fate end, std::optional<failure> problem);
  void give_up(batch_ptr batch, const failure& why);
  [[nodiscard]] verdict on_refused_number(batch_ptr batch, const failure& why);
  [[nodiscard]] bool follows_another(const outgoing_batch& batch) const noexcept;
  [[nodiscard]] std::size_t next() const noexcept;
  [[nodiscard]] bool is_trial(const outgoing_batch& batch) const noexcept;
  [[nodiscard]] bool awaits_trial(const outgoing_batch& batch) const noexcept;
  [[nodiscard]] std::uint32_t epoch_of(const outgoing_batch& batch) const noexcept;
  void give_number(outgoing_batch& batch) const noexcept;
  static void take_number(outgoing_batch& batch) noexcept;
  static void take_last_numbers(partition_outage& from) noexcept;
  void break_off(outgoing_topic& topic);
  void recover(outgoing_topic& topic);
  void hold_back(partition_outage& out, std::uint64_t sequence);
  [[nodiscard]] bool may_move(const outgoing_batch& batch, std::uint64_t out_ns) const noexcept;
  void give_up_late(batch_ptr batch, const failure& why);
  void give_up_all(const failure& why);
  void unanswered(batch_ptr batch, const failure& why); ///< by the rule for unknown fates
  void ready_again(batch_ptr batch);

  std::size_t in_flight_max_;
  on_unknown unknown_;
  bool idempotent_;
  std::uint32_t epoch_ = 0;       ///< of the connection
  std::optional<failure> fenced_; ///< somebody else goes on as this producer
  std::deque<batch_ptr> ready_;   ///< in the order they were begun in
  partition_outages outages_;
  outgoing_topic* refused_ = nullptr;
  bool moves_due_ = false; ///< take_movable() may find some
  std::deque<flying> in_flight_;
  std::vector<completed_batch> completed_;
  std::uint64_t next_id_ = 1; ///< per connection
  std::uint64_t resent_ = 0;
  std::chrono::milliseconds asked_to_wait_{};
  failure last_refusal_;
  std::string leader_;
};

} // namespace lance::client
