#include "cluster/remote/checkpoint_uploads.hpp"

namespace lance::cluster::remote {

namespace {

/// Trades requests against repeated input: five minutes are little beside an hour of segment_s.
constexpr std::uint64_t intervals_of_checkpoint = 5;

} // namespace

checkpoint_uploads::checkpoint_uploads(runtime::task_scheduler& scheduler, object_store& store,
                                       owner_watch& watch, manager_host& host, log_source logs,
                                       node_id self, std::uint64_t interval_ns)
    : scheduler_(scheduler), bucket_(scheduler, store, request_class::control), watch_(watch),
      host_(host), logs_(std::move(logs)), self_(self), interval_ns_(interval_ns),
      running_(scheduler) {
  running_.spawn(run());
}

// A failed request is repeated when the next checkpoint is due.
task<> checkpoint_uploads::run() {
  for (std::uint64_t round = 0;;) {
    co_await scheduler_.sleep(interval_ns_);
    if (!watch_.may_write() || !watch_.state()->has_recovery_level)
      continue;
    const auto state = *watch_.state();
    const bool is_due = round++ % intervals_of_checkpoint == 0;
    for (std::uint32_t number = 0; is_due && number < state.group_logs; ++number) {
      const log_id log{internal_logs + number};
      co_await store_offsets(state.cluster, log);
    }
    co_await store_uploads(state.cluster, is_due);
  }
}

// The time is taken before the end offsets, so each record that was acknowledged by then counts.
task<> checkpoint_uploads::store_uploads(uuid cluster, bool is_due) {
  const auto wall_ms = now_ms();
  const auto logs = co_await logs_();
  if (logs.empty())
    co_return;
  if (!uploads_) {
    const auto stored = co_await read_upload_checkpoints(bucket_, cluster);
    if (!stored)
      co_return;
    uploads_.emplace();
    for (const auto& each : *stored)
      if (auto& known = (*uploads_)[each.log]; each.wall_ms >= known.wall_ms)
        known = each;
  }
  std::erase_if(*uploads_, [&logs](const auto& each) { return !logs.contains(each.first); });
  for (const auto& [log, end] : logs)
    if (end) {
      auto& known = (*uploads_)[log];
      is_due = is_due || known.wall_ms == 0 || known.end != *end;
      known = {log, *end, wall_ms};
    }
  if (!is_due || uploads_->empty() || !watch_.may_write())
    co_return;
  std::vector<upload_checkpoint> list;
  list.reserve(uploads_->size());
  for (const auto& [log, known] : *uploads_)
    list.push_back(known);
  auto request = bucket_.put(upload_checkpoints_key(cluster, self_),
                             content_of(encode_upload_checkpoints(std::move(list))));
  co_await request;
}

// The time is taken after the snapshot, so each of its offsets was committed by then.
task<> checkpoint_uploads::store_offsets(uuid cluster, log_id log) {
  const auto from = next_positions_[log];
  auto tables = co_await host_.capture(log, from);
  if (!tables) // A recovery may shorten the log before this node leads it again.
    next_positions_.erase(log);
  if (!tables || tables->position < from)
    co_return;
  offset_checkpoint checkpoint{cluster, log, now_ms()};
  const state_object state{checkpoint.head(), checkpoint.wall_ms, std::move(tables->entries)};
  const auto encode_state = [&state](const runtime::stop_flag& /*stop*/) {
    return object_content{.bytes = encode(state)};
  };
  auto content = co_await scheduler_.offload(runtime::work_class::upload, encode_state);
  if (!watch_.may_write())
    co_return;
  auto request = bucket_.put(checkpoint.key(), std::move(content));
  const auto stored = co_await request;
  if (!stored)
    co_return;
  next_positions_[log] = byte_offset{tables->position.value + 1};
  const auto times = co_await list_offset_checkpoints(bucket_, cluster, log);
  if (!times)
    co_return;
  const auto expired = expired_checkpoints(*times, state.wall_ms);
  for (std::size_t at = 0; at < expired.size() && watch_.may_write(); ++at) {
    checkpoint.wall_ms = expired[at];
    auto removal = bucket_.remove(checkpoint.key());
    const auto removed = co_await removal;
    if (!removed)
      break;
  }
}

} // namespace lance::cluster::remote
