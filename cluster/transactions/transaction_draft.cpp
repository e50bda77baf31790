#include "cluster/transactions/transaction_draft.hpp"

#include <algorithm>
#include <vector>

#include "cluster/transactions/transaction_table.hpp"
#include "runtime/plant.hpp"
#include "wire/group_commands.hpp"

namespace lance::cluster {

namespace {

/// Returns those of `wanted` that the ascending list `joined` lacks, ascending and once each.
template <class T>
std::vector<T> not_yet_joined(const std::vector<T>& joined, std::span<const T> wanted) {
  std::vector<T> missing;
  for (const auto& each : wanted)
    if (!std::binary_search(joined.begin(), joined.end(), each))
      missing.push_back(each);
  std::sort(missing.begin(), missing.end());
  missing.erase(std::unique(missing.begin(), missing.end()), missing.end());
  return missing;
}

template <class T>
void merge_joined(std::vector<T>& joined, const std::vector<T>& more) {
  const auto middle = joined.insert(joined.end(), more.begin(), more.end());
  std::inplace_merge(joined.begin(), middle, joined.end());
}

} // namespace

transaction_answer error_answer(const transaction_input& request, wire::kafka::error_code error) {
  if (std::holds_alternative<wire::join_transaction_request>(request))
    return wire::join_transaction_reply{error};
  return wire::transaction_reply{error};
}

transaction_verdict transaction_draft::judge(const transaction_input& request) {
  if (const auto* join = std::get_if<wire::join_transaction_request>(&request))
    return join->kind == wire::join_kind::check ? check(*join) : join_transaction(*join);
  if (const auto* imported = std::get_if<wire::imported_transaction>(&request))
    return import_row(*imported);
  const auto* of_client = std::get_if<wire::transaction_request>(&request);
  if (of_client == nullptr)
    return abort_by_operator();
  if (!wire::valid_group_name(of_client->id))
    return failure(error_code::invalid_request);
  if (of_client->step == wire::transaction_step::init)
    return init_producer(*of_client);
  return of_client->step == wire::transaction_step::add ? add_to_transaction(*of_client)
                                                        : end_transaction(*of_client);
}

// -- InitProducerId --------------------------------------------------------------------------

transaction_verdict transaction_draft::init_producer(const wire::transaction_request& request) {
  const bool resumes = request.producer >= 0;
  if (resumes != (request.epoch >= 0))
    return failure(error_code::invalid_request);
  if (request.timeout_ms <= 0 || request.timeout_ms > context_.options.timeout_max_ms)
    return failure(error_code::invalid_transaction_timeout);
  if (!exists() && !context_.admits_id)
    return failure(error_code::coordinator_not_available);

  if (exists() && resumes) {
    if (made_last_step(request) && row().last_step->kind == producer_step_kind::initialized &&
        !is_inherited())
      return success();
    if (!may_resume(request))
      return failure(error_code::producer_fenced);
  }
  if (exists() && row().is_ongoing()) {
    interrupt(resumes ? end_cause::client : end_cause::fenced);
    if (!resumes)
      edit().last_step.reset();
  }
  if (exists() && row().is_decided())
    return failure(error_code::concurrent_transactions, timing::blocked);

  // A known id keeps counting its epochs in a new cluster: Flink takes epoch 0 for an unused id.
  const bool needs_producer = !exists() || is_inherited();
  auto& next = edit();
  if (needs_producer)
    next.producer = context_.new_producer();
  if (needs_producer || !runtime::planted(runtime::plant::old_instance_not_fenced))
    bump_epoch();
  next.id = request.id;
  next.cluster = context_.options.cluster;
  next.state = wire::transaction_state::empty;
  next.timeout_ms = request.timeout_ms;
  next.begin_ms = -1;
  next.last_step.reset();
  if (resumes)
    next.last_step = {request.producer, request.epoch, producer_step_kind::initialized};
  return success();
}

bool transaction_draft::may_resume(const wire::transaction_request& request) const {
  // The client has not heard of its new epoch, unless a transaction uses that epoch already.
  if (made_last_step(request) && !row().is_ongoing())
    return true;
  // The row of an earlier cluster may lack the last epochs.
  return request.producer == row().producer &&
         (is_inherited() ? request.epoch >= row().epoch : request.epoch == row().epoch);
}

// -- partitions and groups join --------------------------------------------------------------

transaction_verdict
transaction_draft::add_to_transaction(const wire::transaction_request& request) {
  if (const auto error = validate_producer(request.producer, request.epoch);
      error != error_code::none)
    return failure(error);
  if (row().is_decided())
    return failure(error_code::concurrent_transactions, timing::blocked);
  const auto error = add(request.partitions, request.groups);
  return error == error_code::none ? success() : failure(error);
}

transaction_verdict
transaction_draft::join_transaction(const wire::join_transaction_request& request) {
  using reply = wire::join_transaction_reply;
  if (exists() && request.id_hash != wire::transactional_id_hash(row().id))
    return {reply{error_code::invalid_producer_id_mapping}};
  if (const auto error = validate_producer(request.producer, request.epoch);
      error != error_code::none)
    return {reply{error}};

  const bool of_group = !request.group.empty();
  const bool has_joined = of_group
                              ? std::ranges::binary_search(row().groups, request.group)
                              : std::ranges::binary_search(row().partitions, request.partition);
  if (has_joined && row().is_ongoing())
    return {reply{error_code::none, row().number}};
  if (request.kind == wire::join_kind::verify)
    if (const auto error = judge_unlisted(request); error != error_code::none)
      return {reply{error}};
  if (row().is_decided())
    return {reply{error_code::concurrent_transactions}, timing::blocked};
  const auto error = of_group ? add({}, {&request.group, 1}) : add({&request.partition, 1}, {});
  return {reply{error, error == error_code::none ? row().number : 0}};
}

// A client of the older protocol adds a partition once, by its name. A topic that is deleted and
// created again has other logs, which the row lacks. The row has no names, so any partition may
// join a transaction that has lost one. That is safe, because the partition then gets its marker.
wire::kafka::error_code
transaction_draft::judge_unlisted(const wire::join_transaction_request& request) const {
  if (!request.group.empty() || !row().is_ongoing())
    return error_code::transaction_abortable;
  if (!context_.has_partition(request.partition))
    return error_code::coordinator_load_in_progress;
  const bool has_all = std::ranges::all_of(
      row().partitions, [this](log_id partition) { return context_.has_partition(partition); });
  return has_all ? error_code::transaction_abortable : error_code::none;
}

wire::kafka::error_code transaction_draft::add(std::span<const log_id> partitions,
                                               std::span<const std::string> groups) {
  if (!std::ranges::all_of(groups, wire::valid_group_name))
    return error_code::invalid_group_id;
  const auto new_partitions = not_yet_joined(row().partitions, partitions);
  const auto new_groups = not_yet_joined(row().groups, groups);
  const bool begins = !row().is_ongoing();
  if (!begins && new_partitions.empty() && new_groups.empty())
    return error_code::none;
  if (row().partitions.size() + new_partitions.size() > wire::transaction_partitions_max ||
      row().groups.size() + new_groups.size() > wire::transaction_groups_max)
    return error_code::invalid_request;
  const auto bytes = (begins ? open_transaction_memory_bytes : 0) +
                     new_partitions.size() * joined_partition_memory_bytes +
                     new_groups.size() * joined_group_memory_bytes;
  if (bytes > context_.free_bytes)
    return error_code::concurrent_transactions; // The client retries until others have ended.
  context_.free_bytes -= bytes;

  auto& next = edit();
  if (begins) {
    next.state = wire::transaction_state::ongoing;
    next.begin_ms = context_.wall_ms;
    ++next.number;
  }
  merge_joined(next.partitions, new_partitions);
  merge_joined(next.groups, new_groups);
  return error_code::none;
}

transaction_verdict transaction_draft::check(const wire::join_transaction_request& request) {
  // The sender has only numbers and epochs that the log has committed. If the row lacks them, the
  // log was set back. The row would issue them again, and partitions would drop the new batches and
  // markers as duplicates. So the id gets another producer id.
  if (exists() && !is_inherited() && request.producer == row().producer &&
      (wire::is_later_transaction(request.number, row().number) || request.epoch > row().epoch)) {
    if (row().is_ongoing())
      interrupt(end_cause::new_cluster);
    edit().cluster = ~context_.options.cluster;
  }
  wire::join_transaction_reply reply{error_code::none, request.number};
  const auto is_meant = [&](const auto& known) {
    return known.producer == request.producer && known.number == request.number;
  };
  if (exists() && row().decision && is_meant(*row().decision))
    reply.ended = row().decision;
  else if (!exists() || !row().is_ongoing() || !is_meant(row()))
    reply.ended = {request.producer, request.epoch, request.number, false};
  return {reply};
}

// -- ends ------------------------------------------------------------------------------------

transaction_verdict transaction_draft::end_transaction(const wire::transaction_request& request) {
  const auto error = validate_producer(request.producer, request.epoch);
  if (!exists())
    return failure(error);
  if (row().is_imported())
    return end_imported(request);
  if (is_inherited()) {
    // A decided commit outlasts a recovery. A request of the row's own epoch may mean a later
    // transaction, whose row was lost.
    const bool committed = request.commit && made_last_step(request) &&
                           row().last_step->kind == producer_step_kind::committed &&
                           (request.producer != row().producer || request.epoch != row().epoch);
    return committed ? repeat_end(true) : failure(error);
  }
  const bool repeats =
      made_last_step(request) && row().last_step->kind != producer_step_kind::initialized;
  if (error != error_code::none)
    return repeats ? repeat_end(request.commit) : failure(error);
  if (row().is_ongoing())
    return end_ongoing(request);

  if (repeats) {
    // An older version has ended the transaction, and kept the epoch. After version 5 the client
    // restarts its sequences, so in that epoch its next batches would count as duplicates.
    if (request.bumps_epoch &&
        request.commit == (row().last_step->kind == producer_step_kind::committed))
      bump_epoch();
    return repeat_end(request.commit);
  }
  if (row().is_decided())
    return failure(error_code::concurrent_transactions, timing::blocked);

  // A client of version 2 aborts without knowing whether a batch has begun a transaction. The next
  // epoch stops a batch that is still under way.
  if (request.commit || !request.bumps_epoch)
    return failure(error_code::invalid_txn_state);
  edit().last_step = {request.producer, request.epoch, producer_step_kind::aborted};
  edit().state = wire::transaction_state::aborted;
  bump_epoch();
  return success();
}

transaction_verdict transaction_draft::end_ongoing(const wire::transaction_request& request) {
  // In the older protocol the request may be a late copy that meant an earlier transaction. The
  // client's node gets the number, and repeats the request if the client still waits for it.
  if (!request.bumps_epoch && request.number != row().number &&
      !runtime::planted(runtime::plant::late_end_accepted))
    return {wire::transaction_reply{.error = error_code::concurrent_transactions,
                                    .number = row().number}};
  edit().last_step = {request.producer, request.epoch,
                      request.commit ? producer_step_kind::committed : producer_step_kind::aborted};
  decide(request.commit, request.bumps_epoch, end_cause::client);
  return success(timing::after_markers);
}

transaction_verdict transaction_draft::repeat_end(bool commit) const {
  const auto kind = row().last_step->kind;
  if (commit == (kind == producer_step_kind::committed))
    return success(row().is_decided() ? timing::blocked : timing::ready);
  return failure(kind == producer_step_kind::interrupted ? error_code::producer_fenced
                                                         : error_code::invalid_txn_state);
}

transaction_verdict transaction_draft::abort_by_operator() {
  if (!exists())
    return failure(error_code::transactional_id_not_found);
  if (!row().is_ongoing())
    return failure(row().is_decided() ? error_code::concurrent_transactions
                                      : error_code::invalid_txn_state);
  interrupt(end_cause::by_operator);
  return success(timing::after_markers);
}

void transaction_draft::interrupt(end_cause cause) {
  auto& next = edit();
  next.last_step = {next.producer, next.epoch, producer_step_kind::interrupted};
  decide(false, true, cause);
}

void transaction_draft::decide(bool commit, bool bumps_epoch, end_cause cause) {
  auto& next = edit();
  next.state = commit ? wire::transaction_state::committing : wire::transaction_state::aborting;
  next.decision = {next.producer, next.epoch, next.number, commit};
  if (bumps_epoch) {
    ++next.decision->epoch;
    bump_epoch();
  }
  decided_by_ = cause;
}

void transaction_draft::complete() {
  auto& next = copy();
  context_.free_bytes += memory_of(next);
  next.state =
      next.decision->commit ? wire::transaction_state::committed : wire::transaction_state::aborted;
  next.partitions.clear();
  next.groups.clear();
  context_.free_bytes -= memory_of(next);
}

// -- rows of a mirror's source ---------------------------------------------------------------

transaction_verdict transaction_draft::import_row(const wire::imported_transaction& imported) {
  using state = wire::transaction_state;
  if (!wire::valid_group_name(imported.id) || imported.producer < 0 || imported.epoch < 0)
    return failure(error_code::invalid_request);
  if (exists() && !row().is_imported())
    return success();
  if (!exists() && !context_.admits_id)
    return failure(error_code::throttling_quota_exceeded);
  auto& next = edit();
  next.id = imported.id;
  next.cluster = imported_cluster;
  next.producer = imported.producer;
  next.epoch = std::min<std::int16_t>(imported.epoch, exhausted_epoch - 1);
  next.state = !imported.ended      ? state::empty
               : imported.committed ? state::committed
                                    : state::aborted;
  next.timeout_ms = std::max(imported.timeout_ms, 1);
  return success();
}

// The row does not say which protocol has ended the transaction. The older one keeps the epoch, and
// version 5 raises it, so only a request of that version may have the previous epoch.
transaction_verdict
transaction_draft::end_imported(const wire::transaction_request& request) const {
  using state = wire::transaction_state;
  const bool repeats =
      request.producer == row().producer &&
      (request.epoch == row().epoch ||
       (request.bumps_epoch && request.epoch + 1 == row().epoch && row().state != state::empty));
  if (!repeats)
    return failure(validate_producer(request.producer, request.epoch));
  if (row().state == (request.commit ? state::committed : state::aborted))
    return success();
  // A running producer aborts a transaction that could not begin here. The producer then needs a
  // new epoch.
  return failure(request.commit ? error_code::invalid_txn_state
                                : error_code::invalid_producer_id_mapping);
}

// -- the row ---------------------------------------------------------------------------------

wire::kafka::error_code transaction_draft::validate_producer(std::int64_t producer,
                                                             std::int16_t epoch) const {
  if (!exists())
    return error_code::invalid_producer_id_mapping;
  if (row().is_imported()) // Clients recover from a wrong mapping, but not from a fence.
    return producer == row().producer && epoch < row().epoch
               ? error_code::producer_fenced
               : error_code::invalid_producer_id_mapping;
  if (producer == row().producer)
    return epoch == row().epoch && !is_inherited() ? error_code::none : error_code::producer_fenced;
  return row().decision && producer == row().decision->producer
             ? error_code::producer_fenced
             : error_code::invalid_producer_id_mapping;
}

bool transaction_draft::made_last_step(const wire::transaction_request& request) const {
  const auto& step = row().last_step;
  return step && step->producer == request.producer && step->epoch == request.epoch;
}

void transaction_draft::bump_epoch() {
  auto& next = edit();
  if (++next.epoch < exhausted_epoch)
    return;
  next.producer = context_.new_producer();
  next.epoch = 0;
}

transaction_verdict transaction_draft::success(timing when) const {
  return {wire::transaction_reply{error_code::none, row().producer, row().epoch, row().number},
          when};
}

transaction_verdict transaction_draft::failure(error_code error, timing when) {
  return {wire::transaction_reply{error}, when};
}

bool transaction_draft::is_inherited() const noexcept {
  return row().cluster != context_.options.cluster ||
         (!copy_ && stored_->changed_ms < context_.options.trusted_from_ms);
}

// The next revision has a new time, so its cluster has to say that it is inherited.
transaction_row& transaction_draft::copy() {
  if (copy_)
    return *copy_;
  const bool is_too_old =
      stored_ != nullptr && stored_->cluster == context_.options.cluster && is_inherited();
  copy_ = stored_ == nullptr ? transaction_row{} : *stored_;
  if (is_too_old)
    copy_->cluster = ~context_.options.cluster;
  return *copy_;
}

transaction_row& transaction_draft::edit() {
  needs_entry_ = true;
  return copy();
}

transaction_row transaction_draft::take_row() {
  auto next = std::move(copy());
  ++next.revision;
  next.changed_ms = std::max(context_.wall_ms, context_.options.trusted_from_ms);
  return next;
}

} // namespace lance::cluster
