// Answers ListOffsets and OffsetForLeaderEpoch: where partitions begin and end, which record has a
// time, and where the records of an epoch end.
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "actors/kafka/cluster_state.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/locate.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/kafka/time_lookup.hpp"
#include "runtime/released_formats.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

namespace {

constexpr std::int64_t of_end = -1;
constexpr std::int64_t of_begin = -2;

// Versions 7, 8 and 9 have each added a negative timestamp.
std::int64_t least_timestamp_of(std::int16_t version) noexcept {
  return of_begin - std::clamp(version - 6, 0, 3);
}

// A lookup by time has already put its offset into the entry. For a committed reader the log ends
// at the stable end, and a record at or behind it is not found.
template <class Entry>
void complete_listed_offset(Entry& to, const located_record& found, wire::isolation level) {
  constexpr record_number unbounded{~std::uint64_t{0}};
  const auto end =
      level == wire::isolation::committed ? found.stable_end.value_or(unbounded) : unbounded;
  to.error_code = number_of(found.error);
  if (found.error != error_code::none || std::cmp_greater_equal(to.offset, end.value)) {
    to.offset = to.timestamp = -1;
    to.leader_epoch = no_epoch;
    return;
  }
  to.leader_epoch = found.epoch;
  if (to.offset < 0)
    to.offset = static_cast<std::int64_t>(std::min(found.record, end).value);
}

// Streams and Connect restore their state up to the end, once. So the end of a mirrored log is told
// only when the log has what its source had. Returns the error of each log.
task<std::vector<error_code>> await_sources(request_context& host, std::span<const log_id> logs) {
  constexpr std::uint64_t patience_ns = 10 * s_in_ns;
  std::vector<error_code> errors;
  while (errors.size() < logs.size() && host.request_age_ns() < patience_ns) {
    const auto round = logs.subspan(
        errors.size(), std::min(logs.size() - errors.size(), overlapping_commands_max));
    std::vector<std::vector<std::byte>> payloads;
    payloads.reserve(round.size());
    for (const auto log : round)
      payloads.push_back(wire::encode_mirror_call(
          wire::mirror_log_request{.log = log,
                                   .verb = wire::mirror_log_verb::await_source,
                                   .offset = static_cast<std::int64_t>(host.request_age_ns())}));
    const auto replies = co_await host.ask_all(command::mirror_log, std::move(payloads));
    for (const auto& reply : replies)
      errors.push_back(reply ? error_code::none
                       : reply.error().code == errc::throttled
                           ? error_code::offset_not_available
                           : error_code::not_leader_or_follower);
  }
  errors.resize(logs.size(), error_code::offset_not_available);
  co_return errors;
}

} // namespace

task<list_offsets_response> handle_list_offsets(request_context& host,
                                                const list_offsets_request& request,
                                                std::int16_t version) {
  constexpr std::int16_t has_offset_not_available = 5;
  const bool knows_buckets = runtime::level_of(host.chosen().formats) >= runtime::remote_level;
  list_offsets_response answer;
  std::vector<wire::wanted_partition> ends;
  struct place {
    std::size_t topic = 0;
    std::size_t partition = 0;
    wire::isolation level{};
  };
  std::vector<place> places;   // of the ends, and of records whose epoch is wanted
  std::vector<log_id> mirrors; // These logs wait for the ends of their sources.
  std::vector<std::size_t> mirror_places;
  std::vector<time_question> questions;
  std::vector<place> question_places;
  for (const auto& each : request.topics) {
    co_await host.share_lane();
    auto& topic = answer.topics.emplace_back();
    topic.name = each.name;
    for (const auto& one : each.partitions) {
      co_await host.share_lane();
      const auto log = log_of(host, each.name, one.partition_index);
      const auto timestamp =
          one.timestamp == of_local_begin && !knows_buckets ? of_begin : one.timestamp;
      // The places of tiered storage do not depend on open transactions.
      const place at{
          answer.topics.size() - 1, topic.partitions.size(),
          wire::isolation_of(request.isolation_level == 0 || timestamp <= of_local_begin)};
      auto why = error_code::none;
      if (!log) {
        why = code_of_missing(host.view().tables);
      } else if (is_fenced(one.current_leader_epoch, leader_epoch_of(host, *log))) {
        why = error_code::fenced_leader_epoch;
      } else if (one.timestamp < least_timestamp_of(version)) {
        why = error_code::unsupported_version;
      } else if (timestamp == of_end || timestamp == of_begin) {
        if (timestamp == of_end &&
            cluster::mirror::end_is_the_sources(find_mirrored(host.view().topics, *log).row)) {
          mirrors.push_back(*log);
          mirror_places.push_back(places.size());
        }
        places.push_back(at);
        ends.push_back(wire::wanted_partition::at(
            *log, timestamp == of_end ? wire::partition_end : wire::partition_begin));
      } else if (timestamp != of_last_uploaded || knows_buckets) {
        questions.push_back({*log, timestamp});
        question_places.push_back(at);
      }
      topic.partitions.push_back({.partition_index = one.partition_index,
                                  .error_code = number_of(why),
                                  .timestamp = -1,
                                  .offset = -1});
    }
  }
  for (std::size_t from = 0; from < questions.size(); from += overlapping_commands_max) {
    const auto round = std::span{questions}.subspan(
        from, std::min(questions.size() - from, overlapping_commands_max));
    const auto found = co_await find_records(host, round);
    for (std::size_t i = 0; i < round.size(); ++i) {
      const auto& at = question_places[from + i];
      auto& to = answer.topics[at.topic].partitions[at.partition];
      to.error_code = number_of(found[i].error);
      to.timestamp = found[i].time;
      to.offset = found[i].offset;
      if (found[i].error != error_code::none || to.offset < 0)
        continue;
      places.push_back(at);
      ends.push_back(wire::wanted_partition::at(
          round[i].log, record_number{static_cast<std::uint64_t>(to.offset)}));
    }
  }
  if (!ends.empty()) {
    std::vector<error_code> waits;
    if (!mirrors.empty())
      waits = co_await await_sources(host, mirrors);
    auto found = co_await locate(host, std::move(ends));
    for (std::size_t i = 0; i < waits.size(); ++i)
      if (waits[i] == error_code::offset_not_available && version < has_offset_not_available)
        found[mirror_places[i]].error = error_code::leader_not_available;
      else if (waits[i] != error_code::none)
        found[mirror_places[i]].error = waits[i];
    for (std::size_t i = 0; i < places.size(); ++i) {
      auto& to = answer.topics[places[i].topic].partitions[places[i].partition];
      complete_listed_offset(to, found[i], places[i].level);
    }
  }
  co_return answer;
}

namespace {

/// An entry of the response waits for the answer to this lookup.
struct epoch_lookup {
  wire::offset_lookup_request wanted;
  offset_for_leader_epoch_response::offset_for_leader_topic_result::epoch_end_offset* to = nullptr;
};

task<> look_up_epoch_ends(request_context& host, std::span<const epoch_lookup> round) {
  std::vector<std::vector<std::byte>> payloads;
  payloads.reserve(round.size());
  for (const auto& each : round) {
    const auto payload = wire::encode(each.wanted);
    payloads.emplace_back(payload.begin(), payload.end());
  }
  const auto replies = co_await host.ask_all(command::offset_lookup, std::move(payloads));
  for (std::size_t at = 0; at < round.size(); ++at) {
    const auto& reply = replies[at];
    auto& to = *round[at].to;
    const auto end = reply ? wire::decode_offset_reply(*reply) : fail(reply.error().code);
    if (!end) {
      to.error_code = number_of(wire::kafka::code_of_fetch(end.error().code));
      continue;
    }
    to.leader_epoch = epoch_of(host.view().topics, round[at].wanted.log, end->ended_term());
    to.end_offset = static_cast<std::int64_t>(end->first_record.value);
  }
}

} // namespace

// Kafka answers an epoch above its leader's with "undefined", at which consumers give up their
// position. Here such an epoch ends with the log, so a consumer keeps a position that exists.
task<offset_for_leader_epoch_response>
handle_offset_for_leader_epoch(request_context& host,
                               const offset_for_leader_epoch_request& request) {
  offset_for_leader_epoch_response answer;
  std::vector<epoch_lookup> round; // Lookups point into the response, whose lists must not move.
  answer.topics.reserve(request.topics.size());
  for (const auto& each : request.topics) {
    co_await host.share_lane();
    auto& topic = answer.topics.emplace_back();
    topic.topic = each.topic;
    topic.partitions.reserve(each.partitions.size());
    for (const auto& one : each.partitions) {
      co_await host.share_lane();
      auto& to = topic.partitions.emplace_back();
      to.partition = one.partition;
      const auto log = log_of(host, each.topic, one.partition);
      const auto why = !log ? code_of_missing(host.view().tables)
                       : is_fenced(one.current_leader_epoch, leader_epoch_of(host, *log))
                           ? error_code::fenced_leader_epoch
                           : error_code::none;
      to.error_code = number_of(why);
      if (why != error_code::none || one.leader_epoch < 0)
        continue;
      const auto mirrored = find_mirrored(host.view().topics, *log);
      const auto end =
          cluster::mirror::end_of_epoch(mirrored.row, mirrored.partition, one.leader_epoch);
      if (end.what == cluster::mirror::epoch_end_rule::kind::wait) {
        to.error_code = number_of(error_code::not_leader_or_follower);
        continue;
      }
      if (end.what == cluster::mirror::epoch_end_rule::kind::fixed) {
        to.leader_epoch = one.leader_epoch;
        to.end_offset = end.end;
        continue;
      }
      round.push_back(
          {{.log = *log, .kind = wire::lookup_kind::term_end, .value = end.in_term.value}, &to});
      if (round.size() == overlapping_commands_max) {
        co_await look_up_epoch_ends(host, round);
        round.clear();
      }
    }
  }
  co_await look_up_epoch_ends(host, round);
  co_return answer;
}

} // namespace lance::actors::kafka
