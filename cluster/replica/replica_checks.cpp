// A replica checks each message here before its Raft core gets it: the batches verify, and the disk
// has room for them.
#include <algorithm>

#include "cluster/replica/replica.hpp"
#include "cluster/replica/replica_compaction.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "storage/recovery/producer_recovery.hpp"

namespace lance::cluster {

using runtime::log_level;
using storage::log_state;

namespace {

bool is_empty(const log_terms& terms) noexcept {
  return terms.start() == terms.end();
}

} // namespace

// Consumers and the markers of transactions need a leader, and so does all that frees a disk:
// retention, compaction and DeleteRecords. So a replica begins a term although it is out of space.
bool replica::leads_without_space() const noexcept {
  return log_->state() == log_state::no_space;
}

bool replica::has_space_for(const append& sent) {
  urgent_ = false;
  if (!copies_)
    return false;
  if (copies_->state() == log_state::open) {
    exception_ = {};
    return true;
  }
  // The voter that has helped to commit may be down by now. A backlog that fits into one message
  // then counts as uncommitted. The longer backlogs of many logs would fill the rest of the disk.
  const auto is_down = [this](node_id node) {
    const auto* links = shared_.chosen.links;
    return node != who_.self && links != nullptr && !links->is_up(node);
  };
  const bool catches_up = sent.urgent && sent.end >= sent.committed_end &&
                          std::ranges::any_of(core_->members().voters, is_down);
  urgent_ = copies_->state() == log_state::no_space && sent.from <= copies_->next_number() &&
            exception_.admits(
                incoming_.beside.view(), copies_->next_number(),
                catches_up ? batch_number{} : sent.committed_end,
                sent.urgent || log_->producers().holds_readers() || policy_.compaction, at_.now_ns);
  return urgent_;
}

// A message reaches the Raft core only if the replica can carry it out: its batches verify and fit
// on the disk, or its new start of the log is complete.
bool replica::usable() {
  batches_.clear();
  if (const auto* body = std::get_if<rebase>(&incoming_.what.body); body != nullptr)
    return usable_rebase(*body);
  // A replica without room for the batch that begins a term must not become the leader.
  if (std::holds_alternative<timeout_now>(incoming_.what.body))
    return log_ && log_->state() == log_state::open;
  const auto* sent = std::get_if<append>(&incoming_.what.body);
  if (sent == nullptr || sent->from == sent->end)
    return true;
  if (!has_space_for(*sent)) {
    // A leader still passes on an append of a current or newer term, which may depose it.
    if (copies_ || incoming_.what.in_term < core_->current_term()) {
      ++counts_.messages_starved;
      return false;
    }
  }
  // Batches that continue this log must also match the checksum of its last header.
  std::optional<std::uint32_t> previous_crc;
  if (copies_ && !is_empty(core_->log().terms) && copies_->next_number() == sent->from &&
      core_->log().terms.end() == sent->from &&
      core_->log().terms.last_term() == sent->previous_term)
    previous_crc = copies_->last_header_crc();
  auto taken = take_copies(policy_.log, *sent, incoming_.beside.view(), previous_crc);
  if (!taken) {
    ++counts_.messages_refused;
    runtime::log(log_level::warning, "replica_batches_refused",
                 {{"log", policy_.log.value},
                  {"from", incoming_.what.from.value},
                  {"batch", sent->from.value},
                  {"error", describe(taken.error().code)}});
    return false;
  }
  batches_ = std::move(*taken);
  return true;
}

// An append is misplaced if this log is empty, and the first batch to be written does not begin a
// segment.
bool replica::misplaced() const {
  const auto& terms = core_->log().terms;
  const auto* sent = std::get_if<append>(&incoming_.what.body);
  if (sent == nullptr || !is_empty(terms) || terms.end() < sent->from || terms.end() >= sent->end)
    return false;
  const auto first = storage::decode(batches_[terms.end().value - sent->from.value].header);
  return first && !first->has(storage::batch_flag::starts_segment);
}

bool replica::usable_rebase(const rebase& body) {
  const byte_view beside = incoming_.beside.view();
  const auto start = beside.size() < storage::log_start_bytes
                         ? fail(errc::bad_format)
                         : storage::decode_log_start(beside.first(storage::log_start_bytes));
  auto known = beside.subspan(std::min(beside.size(), storage::log_start_bytes));
  bool good = start && start->log == policy_.log && start->next_number == body.start &&
              start->last_term == body.base_term && !(start->compacted && start->remote);
  auto list = good ? snapshot_copy::list_of_rebase(*start, known) : fail(errc::bad_format);
  good = good && list;
  if (good && !known.empty()) {
    const auto producers = storage::decode_producers(known);
    good = producers && producers->log == policy_.log && producers->end == body.start;
  }
  if (!good) {
    ++counts_.messages_refused;
    return false;
  }
  new_start_ = *start;
  new_producers_.assign(known.begin(), known.end());
  if (!start->compacted && !start->remote)
    return true;
  // The leader repeats a rebase that the follower can neither pass on nor hold.
  const auto in_term = incoming_.what.in_term;
  if (in_term != core_->current_term())
    return in_term < core_->current_term();
  if (!core_->needs_start(body))
    return true;
  if (start->remote && runtime::level_of(shared_.environment->formats) < runtime::remote_level)
    return false; // This node has not heard of the finished upgrade yet.
  // A job of the log could delete an own file that the leader's list names too.
  if (told_fit_ && core_->leader() == incoming_.what.from && job_ == deed::none &&
      !log_->has_compacted_job({}))
    compaction().copy.begin(
        {incoming_.what, new_start_, std::move(new_producers_), std::move(*list)});
  return false;
}

// Returns true if the copy of a snapshot is complete, and the core has got its rebase.
bool replica::take_copied_rebase() {
  auto copied = compaction_->copy.request_pieces(told_fit_, at_.now_ns);
  if (!copied)
    return false;
  new_start_ = copied->start;
  new_producers_ = std::move(copied->producers);
  incoming_ = {std::move(copied->what), {}};
  core_->receive(at_, incoming_.what, out_);
  look_at_committed();
  begin_output();
  return true;
}

} // namespace lance::cluster
