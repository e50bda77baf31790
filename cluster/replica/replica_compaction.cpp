// A replica agrees with the others on the limit and the horizon of compaction, and tells its owner.
#include "cluster/replica/replica_compaction.hpp"

#include <algorithm>
#include <utility>

#include "cluster/replica/replica.hpp"

namespace lance::cluster {

replica_compaction& replica::compaction() {
  if (!compaction_)
    compaction_ = std::make_unique<replica_compaction>(*this, owner_, shared_);
  return *compaction_;
}

// -- the owner's calls ---------------------------------------------------------------------------

// A longer delete.retention.ms protects the tombstones that no pass has removed yet.
void replica::set_compaction(const std::optional<wire::compaction_settings>& settings) {
  const auto previous = std::exchange(policy_.compaction, settings);
  auto& state = compaction();
  state.due_ns = state.aging_ns = 0;
  if (previous && settings && settings->delete_retention_ns <= previous->delete_retention_ns)
    return;
  state.leader.reset();
  state.told.horizon = state.view.horizon = {};
}

void replica::set_compaction_wish(moment at, batch_number old_end, bool ignore_replicas) {
  auto& state = compaction();
  if (state.wish == old_end && state.ignore_replicas == ignore_replicas)
    return;
  at_ = at;
  state.wish = old_end;
  state.ignore_replicas = ignore_replicas;
  state.due_ns = 0;
  go_on();
}

batch_number replica::compaction_limit() const noexcept {
  return compaction_ && !broken_ ? compaction_->view.limit : batch_number{};
}

record_number replica::compaction_horizon() const noexcept {
  return compaction_ ? compaction_->view.horizon : record_number{};
}

std::optional<node_id> replica::horizon_holder() const noexcept {
  return compaction_ ? compaction_->view.horizon_holder : std::nullopt;
}

bool replica::copies_compacted() const noexcept {
  return compaction_ && (compaction_->copy.receives() || compaction_->copy.sends());
}

bool replica::piece_in_flight(node_id to) const noexcept {
  return compaction_ && compaction_->copy.in_flight(to);
}

bool replica::take_compaction_news() noexcept {
  return compaction_ && std::exchange(compaction_->has_news, false);
}

// -- messages ------------------------------------------------------------------------------------

void replica::say(node_id to, decltype(message::body) body) {
  owner_.send(*this, {policy_.log, shared_.self, to, core_->current_term(), std::move(body)}, {});
}

// The Raft core never sees these messages, so they change neither its term nor its idle state.
void replica::take_compaction_message() {
  const auto& what = incoming_.what;
  const bool leads = core_->now() == role::leader;
  if (what.in_term != core_->current_term() || !told_fit_ ||
      (!leads && core_->leader() != what.from))
    return;
  auto& state = compaction();
  state.due_ns = 0;
  if (const auto* bounds = std::get_if<compaction_state>(&what.body); bounds != nullptr && !leads) {
    if (std::exchange(state.told_in, what.in_term) != what.in_term ||
        bounds->sequence >= state.told.sequence)
      state.told = *bounds;
    report_clean_end();
  } else if (const auto* reply = std::get_if<compaction_reply>(&what.body); reply != nullptr) {
    if (state.leader)
      state.leader->receive(what.from, *reply);
  } else {
    state.copy.receive(what, std::move(incoming_.beside.detach()), at_.now_ns);
  }
  owner_.wake(*this); // The message may have changed due_ns().
}

// A follower that copies a snapshot is about to lose its clean end, so it reports 0.
void replica::report_clean_end() {
  const auto& state = *compaction_;
  const auto leader = core_->leader();
  if (!leader || *leader == shared_.self || state.told_in != core_->current_term())
    return;
  const auto* list = log_->compacted();
  const auto aged = list != nullptr && policy_.compaction && !state.copy.receives()
                        ? list->aged_clean_end(policy_.compaction->delete_retention_ns, log_->now())
                        : record_number{};
  say(*leader, compaction_reply{state.told.sequence, aged});
}

// -- the bounds ----------------------------------------------------------------------------------

// The replica calls the function when no other input is left. Returns true if it has begun an
// output.
bool replica::tend_compaction() {
  auto& state = *compaction_;
  if (const auto previous = std::exchange(state.known_leader, core_->leader());
      previous != state.known_leader) {
    if (previous)
      state.former_leaders[*previous] = at_.now_ns;
    state.due_ns = 0;
  }
  state.copy.send_pieces(state.wish, at_.now_ns);
  if (take_copied_rebase())
    return true;
  keep_up_compacted();
  if (state.leader && state.leader->update_members())
    state.due_ns = state.aging_ns = 0;
  const auto wanted = state.leader ? state.wish : state.told.limit;
  if (at_.now_ns >= state.due_ns || state.view.limit < wanted ||
      state.view.copies != copies_compacted())
    update_compaction_view();
  return false;
}

void replica::update_compaction_view() {
  auto& state = *compaction_;
  state.due_ns = never_due_ns;
  compaction_view now{.copies = copies_compacted()};
  if (core_->now() == role::leader && policy_.compaction) {
    lead_compaction();
    now.horizon_holder = state.leader->horizon_holder();
  } else {
    state.leader.reset();
  }
  if (log_->remote() == nullptr) // A log has only one kind of front part at a time.
    now.limit = safe_limit(core_->log(), *log_, who_.unshared, state.told.limit);
  if (const auto* list = log_->compacted(); list != nullptr)
    now.horizon = std::min(std::max(state.told.horizon, list->horizon), list->clean_end);
  if (std::exchange(state.view, now) != now) {
    state.has_news = true;
    owner_.wake(*this);
  }
}

void replica::lead_compaction() {
  auto& state = *compaction_;
  if (!state.leader) {
    const auto* list = log_->compacted();
    const auto stored = list != nullptr ? list->horizon : record_number{};
    state.told.horizon = std::max(state.told.horizon, stored);
    state.leader.emplace(shared_.chosen, *core_, state.told);
    state.leader->update_members();
    state.aging_ns = 0;
  }
  if (at_.now_ns >= state.aging_ns)
    age_clean_end();
  auto& leader = *state.leader;
  leader.update_limit(*log_, safe_limit(core_->log(), *log_, who_.unshared, state.wish),
                      state.ignore_replicas, at_.now_ns);
  leader.update_horizon(state.aged_clean_end, at_.now_ns);
  state.told = leader.state();
  state.told_in = core_->current_term();
  for (const auto to : leader.take_recipients(at_.now_ns))
    say(to, state.told);
  state.due_ns = std::min(state.aging_ns, leader.due_ns());
}

// A consumer may have read an old value from a leader that has left the Raft group since, and that
// reports no clean end any more. The horizon then waits for delete.retention.ms.
void replica::age_clean_end() {
  auto& state = *compaction_;
  const auto retention_ns = policy_.compaction->delete_retention_ns;
  state.aged_clean_end = {};
  state.aging_ns = never_due_ns;
  std::erase_if(state.former_leaders,
                [&](const auto& each) { return at_.now_ns >= each.second + retention_ns; });
  for (const auto& [node, until_ns] : state.former_leaders)
    if (!core_->members().has(node))
      state.aging_ns = until_ns + retention_ns;
  // A removed replica may return until its removal is committed.
  if (core_->log().members.latest().at >= core_->log().committed_end)
    state.aging_ns = at_.now_ns + shared_.chosen.election_ns;
  const auto* list = log_->compacted();
  if (list == nullptr || state.aging_ns != never_due_ns)
    return;
  const auto now = log_->now();
  state.aged_clean_end = list->aged_clean_end(retention_ns, now);
  if (const auto wait_ns = list->next_aging_ns(retention_ns, now))
    state.aging_ns =
        at_.now_ns + std::clamp<std::uint64_t>(*wait_ns, ms_in_ns, wire::compaction_ns_max);
}

// The node may have restarted, or gets a new start.
void replica::forget_clean_end(node_id node) {
  compaction_->due_ns = 0;
  if (compaction_->leader)
    compaction_->leader->forget(node);
}

std::uint64_t replica::compaction_due_ns() const noexcept {
  const auto& state = *compaction_;
  return std::min({state.due_ns, state.copy.due_ns(),
                   state.upkeep.retry_at_ns != 0 ? state.upkeep.retry_at_ns : never_due_ns});
}

// The replica keeps the bounds that it has sent, as its followers do.
void replica::stop_leading_compaction() {
  auto& state = *compaction_;
  state.leader.reset();
  state.wish = {};
  state.due_ns = 0;
}

// The log is about to be closed. Its next opening deletes all files that the list does not name.
// The bounds end too, because below level `fsync` a truncation may give their numbers to other
// records.
void replica::close_compaction() {
  auto& state = *compaction_;
  state.leader.reset();
  state.copy.close();
  state.wish = {};
  state.told = {};
  state.view = {};
  state.due_ns = 0;
  state.has_news = true;
  state.upkeep.discarded.clear();
  if (std::exchange(state.upkeep.switching, false))
    state.upkeep.outcome = fail(errc::log_opening);
}

} // namespace lance::cluster
