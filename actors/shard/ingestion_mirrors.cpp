// This part of shard_ingestion serves mirrored logs: it decides who may append to them, and answers
// MirrorLog. The rules are in cluster/mirror, and mirror_requests keeps what waits.
#include <algorithm>
#include <utility>

#include "actors/messages/mirrored_logs.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/start_messages.hpp"
#include "actors/shard/shard_ingestion.hpp"
#include "cluster/mirror/fetcher.hpp"
#include "cluster/mirror/mirror_frames.hpp"
#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

wire::mirror_log_state mirror_state_of(const storage::appender& log, term in_term) {
  const auto open = log.producers().transactions();
  const auto end = static_cast<std::int64_t>(log.end_record().value);
  const auto deletions = log.producers().deleted().last();
  const auto start = deletions.empty() ? record_number{} : deletions.front().before;
  wire::mirror_log_state state{in_term, end, end, open.size()};
  for (const auto& each : open) {
    if (state.open.size() == wire::mirror_transactions_max)
      break;
    const auto first = static_cast<std::int64_t>(std::max(each.first.record, start).value);
    state.stable = std::min(state.stable, first);
    state.open.push_back({0, storage::kafka_id_of(each.producer), first});
  }
  return state;
}

} // namespace

void shard_ingestion::see_mirrors(mirrors_seen what) {
  mirrors_.seen = std::move(what);
  for (auto& [id, slot] : logs_)
    follow_mirror_row(slot);
}

// A node that has started may have a row from before a return, which says that the topic is own.
void shard_ingestion::follow_mirror_row(log_slot& slot) {
  const auto log = slot.appender.log();
  const auto* row = find_mirrored(mirrors_.seen.view.get(), log).row;
  slot.refuses_clients = row != nullptr && (!row->stores_writes() ||
                                            (!row->link.empty() && !mirrors_.seen.was_current));
  const bool checks = cluster::mirror::checks_transactions(row);
  if (std::exchange(slot.checks_transactions, checks) == checks)
    return;
  if (checks)
    watch_inherited(slot);
  else
    checks_.forget_log(log);
}

bool shard_ingestion::is_open_for_mirror(const log_slot& slot) const {
  const auto found = mirrors_.logs.find(slot.appender.log());
  return found != mirrors_.logs.end() && found->second.permit.is_open(slot.led_in);
}

// A log without other replicas keeps its term when it is opened again, so its permit ends here.
void shard_ingestion::forget_mirrored(const log_slot& slot, errc why) {
  const auto log = slot.appender.log();
  mirrors_.requests.fail_log(log, why);
  if (const auto found = mirrors_.logs.find(log); found != mirrors_.logs.end())
    found->second.permit.seal(slot.led_in, 0);
}

std::uint64_t shard_ingestion::judge_mirrored_gap(const log_slot& slot, const incoming_batch& batch,
                                                  storage::producer_judgement& judged) const {
  const auto [row, partition] = find_mirrored(mirrors_.seen.view.get(), batch.log);
  const auto& producers = slot.appender.producers();
  if (const auto repeated =
          cluster::mirror::repeated_copy(row, partition, producers, batch.producer)) {
    judged = *repeated;
    return 0;
  }
  return cluster::mirror::sequence_jump(row, partition, producers, batch.producer).value_or(0);
}

void shard_ingestion::report_jump(const incoming_batch& batch, std::uint64_t sequences) {
  const auto mirrored = mirrors_.seen.view->find(batch.log);
  LANCE_CHECK(mirrored.row != nullptr); // Only the row of a fail-over allows a jump.
  mirrors_.seen.view->board()->add_jump(mirrored.row->name, sequences);
  if (const auto permit = mirrors_.jump_lines.take(host_.clock().steady_ns()))
    runtime::log(runtime::log_level::warning, "mirror_sequence_jumped",
                 {{"topic", mirrored.row->name},
                  {"partition", mirrored.partition},
                  {"producer", storage::kafka_id_of(batch.producer.producer)},
                  {"records", sequences},
                  {"suppressed", permit->held_back}});
}

void shard_ingestion::take_mirror_request(const control_request& request) {
  const auto asked = wire::decode_mirror_call<wire::mirror_log_request>(request.payload);
  if (!asked)
    return answer_mirror_request({request.from, log_id{}, fail(errc::invalid_request)});
  auto* const slot = finder_.find(asked->log);
  if (slot == nullptr)
    return answer_mirror_request({request.from, asked->log, fail(why_absent(asked->log))});
  if (mirrors_.requests.full())
    return answer_mirror_request({request.from, asked->log, fail(errc::throttled)});

  const auto cookie = ++mirrors_.last_cookie;
  const auto carried = carry_out(*slot, *asked, cookie);
  // A refused request awaits the commit too, because that ends an earlier deletion.
  slot->acks.push({.to = {.network = reply_address::shard, .ticket = cookie},
                   .batch = batch_number{slot->appender.next_number().value - 1},
                   .needs_commit = true});
  touch(*slot);
  if (!carried)
    return answer_mirror_request({request.from, asked->log, tl::unexpected{carried.error()}});
  const auto now_ns = host_.clock().steady_ns();
  const auto age_ns = static_cast<std::uint64_t>(std::max<std::int64_t>(asked->offset, 0));
  mirrors_.requests.add(cookie,
                        {request.from, *asked, now_ns - std::min(age_ns, now_ns),
                         mirror_state_of(slot->appender, slot->led_in)},
                        now_ns);
}

result<> shard_ingestion::carry_out(log_slot& slot, const wire::mirror_log_request& asked,
                                    std::uint64_t cookie) {
  using verb = wire::mirror_log_verb;
  switch (asked.verb) {
  case verb::open:
    if (find_mirrored(mirrors_.seen.view.get(), asked.log).row == nullptr)
      return fail(errc::fenced);
    return mirrors_.logs[asked.log].permit.open(asked.in_term, slot.led_in, asked.revision);
  case verb::seal:
    mirrors_.logs[asked.log].permit.seal(slot.led_in, asked.revision);
    host_.send(routes_.storage, confirm_leadership{asked.log, cookie});
    break;
  case verb::trim:
    return trim_mirrored(slot, asked, cookie);
  case verb::inspect:
  case verb::await_source:
    break;
  }
  return {};
}

// A log has one uncommitted deletion at most: see storage::deleted_records::kept.
result<> shard_ingestion::trim_mirrored(log_slot& slot, const wire::mirror_log_request& asked,
                                        std::uint64_t cookie) {
  if (!is_open_for_mirror(slot))
    return fail(errc::fenced);
  const auto& producers = slot.appender.producers();
  const auto deletions = producers.deleted().last();
  const auto start = deletions.empty() ? 0 : deletions.front().before.value;
  if (std::cmp_less_equal(asked.offset, start) &&
      !(asked.overtaken && producers.has_open_transactions()))
    return {};
  auto& known = mirrors_.logs[asked.log];
  if (slot.held || known.trim_cookie != 0)
    return fail(slot.held ? errc::not_leader : errc::throttled);
  const auto now = storage::now_of(host_.clock());
  storage::append_request request;
  request.wall_ns = now.wall_ns;
  request.elapsed_ns = now.elapsed_ns;
  request.formats = runtime::level_of(options_.formats);
  const auto appended_at =
      cluster::mirror::trim_mirrored(slot.appender, request, asked.offset, asked.overtaken);
  if (!appended_at)
    return fail(appended_at.error().code == errc::exhausted ? errc::throttled
                                                            : appended_at.error().code);
  known.trim_cookie = cookie;
  if (const auto newest = producers.deleted().last(); !newest.empty())
    host_.send(routes_.storage, mirror_trimmed{asked.log, slot.led_in, newest.front().before});
  note_appended(slot);
  return {};
}

void shard_ingestion::take_commit(const appended& what) {
  mirrors_.requests.committed(what.cookie, what.done ? result<>{} : fail(what.refusal));
  if (const auto found = mirrors_.logs.find(what.log);
      what.done && found != mirrors_.logs.end() && found->second.trim_cookie <= what.cookie)
    found->second.trim_cookie = 0;
}

bool shard_ingestion::may_answer(const mirror_requests::request& what) const {
  const auto* row = find_mirrored(mirrors_.seen.view.get(), what.asked.log).row;
  if (what.asked.verb == wire::mirror_log_verb::seal)
    return row != nullptr && row->revision >= what.asked.revision;
  if (what.asked.verb != wire::mirror_log_verb::await_source || row == nullptr ||
      !row->is_fetched())
    return true;
  // A new leader knows nothing about the source until its fetcher has tried the log.
  const auto progress = mirrors_.seen.view->board()->progress_of(what.asked.log);
  return progress && cluster::mirror::has_reached_source(progress->is_fetching,
                                                         progress->complete_ns, what.asked_ns);
}

void shard_ingestion::answer_mirror_requests() {
  auto& requests = mirrors_.requests;
  if (const auto now_ns = host_.clock().steady_ns(); requests.due_ns() <= now_ns)
    for (const auto& each :
         requests.take_answers(now_ns, [this](const auto& what) { return may_answer(what); }))
      answer_mirror_request(each);
  if (!requests.empty() && requests.due_ns() < (deadline_ns == 0 ? never_ns : deadline_ns))
    host_.arm(*this, requests.due_ns());
}

void shard_ingestion::answer_mirror_request(const mirror_requests::answer& what) {
  control_reply reply;
  reply.to = what.to;
  if (what.state) {
    reply.code = wire::command::topic_response;
    reply.payload = wire::encode_mirror_call(*what.state);
  } else {
    const auto text = refusal_text(what.state.error().code, what.log.value);
    const auto bytes = as_bytes(text);
    reply.code = wire::command::error_response;
    reply.payload.assign(bytes.begin(), bytes.end());
  }
  host_.send(routes_.networks[what.to.network], std::move(reply));
}

} // namespace lance::actors
