#include "actors/kafka/locate.hpp"

#include <algorithm>

#include "runtime/released_formats.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors::kafka {

namespace {

located_record located_by(const wire::partition_answer& answer, bool both_ends,
                          const topic_directory& topics, log_id log) {
  const auto read = wire::decode_batches(answer, both_ends);
  if (!read)
    return {.error = wire::kafka::code_of(wire::parse_error(as_text(answer.payload)).code)};
  const auto& head = read->batches.head();
  return {error_code::none, head.next, head.start_record,
          epoch_of(topics, log, term{head.leader_epoch}),
          read->ends ? std::optional{read->ends->stable} : std::nullopt};
}

} // namespace

task<std::vector<located_record>>
locate(request_context& host, std::vector<wire::wanted_partition> partitions, bool confirmed) {
  std::vector<located_record> found(partitions.size(),
                                    {.error = error_code::not_leader_or_follower});
  for (std::size_t from = 0; from < partitions.size(); from += wire::fetch_partitions_max) {
    const auto count = std::min<std::size_t>(partitions.size() - from, wire::fetch_partitions_max);
    wire::fetch_partitions_request wanted;
    wanted.by_record = true;
    wanted.uncommitted = wanted.both_ends = host.has_transactions();
    wanted.ends =
        !confirmed && runtime::level_of(host.chosen().formats) >= runtime::kafka_reads_level;
    const auto begin = partitions.begin() + static_cast<std::ptrdiff_t>(from);
    wanted.partitions.assign(begin, begin + static_cast<std::ptrdiff_t>(count));
    const auto reply = co_await host.ask(wire::command::fetch_partitions, encode(wanted));
    if (!reply) {
      for (std::size_t i = 0; i < count; ++i)
        found[from + i].error = wire::kafka::code_of(reply.error().code);
      continue;
    }
    const auto view = wire::partitions_view::decode(*reply);
    for (std::uint32_t at = 0; view && at < view->size(); ++at) {
      const auto answer = (*view)[at];
      if (answer.partition >= count)
        break;
      found[from + answer.partition] = located_by(answer, wanted.both_ends, host.view().topics,
                                                  wanted.partitions[answer.partition].log);
    }
  }
  co_return found;
}

} // namespace lance::actors::kafka
