// Deletes what applications need no more: Kafka Streams does so behind its repartition topics.
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/kafka/topic_commands.hpp"
#include "actors/messages/mirror_view.hpp"
#include "wire/batch_commands.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

constexpr std::int64_t to_end = -1;

using partition_result =
    delete_records_response::delete_records_topic_result::delete_records_partition_result;

// A mirror deletes records when its source does.
bool follows_its_source(request_context& host, std::string_view topic) {
  const auto mirrors = host.view().topics.mirrors();
  const auto* row = mirrors ? mirrors->table().find_topic(topic) : nullptr;
  return row != nullptr && !row->is_forked();
}

task<partition_result> delete_before(
    request_context& host, std::string_view topic,
    const delete_records_request::delete_records_topic::delete_records_partition& request) {
  partition_result result{.partition_index = request.partition_index, .low_watermark = -1};
  const auto log = log_of(host, topic, request.partition_index);
  if (!log || request.offset < to_end) {
    result.error_code =
        number_of(log ? error_code::offset_out_of_range : code_of_missing(host.view().tables));
    co_return result;
  }
  const auto wanted = wire::encode(wire::offset_lookup_request{
      .log = *log,
      .kind = wire::lookup_kind::record,
      .value = static_cast<std::uint64_t>(request.offset)}); // -1: the greatest
  const auto reply =
      co_await host.ask(wire::command::delete_records, {wanted.begin(), wanted.end()});
  const auto begin = reply ? wire::decode_offset_reply(*reply) : fail(errc::internal);
  if (begin)
    result.low_watermark = static_cast<std::int64_t>(begin->first_record.value);
  else
    result.error_code = number_of(reply ? error_code::unknown_server_error
                                        : wire::kafka::code_of(reply.error().code));
  co_return result;
}

} // namespace

// The newest record of each key stays in a topic that is only compacted.
task<delete_records_response> handle_delete_records(request_context& host,
                                                    const delete_records_request& request) {
  delete_records_response answer;
  answer.topics.reserve(request.topics.size());
  for (const auto& each : request.topics) {
    co_await host.share_lane(topic_entry_work_bytes);
    auto& topic = answer.topics.emplace_back();
    topic.name = each.name;
    const auto known = co_await find_topic(host, each.name);
    auto why = known ? error_code::none : known.error().code;
    if (known && wire::is_compacted(known->policy.settings) &&
        !wire::has_retention(known->policy.settings))
      why = error_code::policy_violation;
    if (known && follows_its_source(host, each.name))
      why = error_code::policy_violation;
    topic.partitions.reserve(each.partitions.size());
    for (const auto& one : each.partitions) {
      co_await host.share_lane();
      if (why == error_code::none)
        topic.partitions.push_back(co_await delete_before(host, each.name, one));
      else
        topic.partitions.push_back({.partition_index = one.partition_index,
                                    .low_watermark = -1,
                                    .error_code = number_of(why)});
    }
  }
  co_return answer;
}

} // namespace lance::actors::kafka
