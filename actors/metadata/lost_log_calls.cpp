#include "actors/metadata/lost_log_calls.hpp"

#include <utility>

#include "actors/messages/node_calls.hpp"
#include "wire/byte_layout.hpp"
#include "wire/group_commands.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t lost_log_calls_max = 32;

} // namespace

bool is_beyond_end(const cluster::partition_offset& committed, const storage::log_place& end) {
  return committed.record ? *committed.record > end.record : committed.offset > end.offset;
}

// A group beyond the end would skip new records, and so would one before the start if its
// consumers have `auto.offset.reset=latest`.
std::vector<node_call> calls_that_clamp(const group_positions& found,
                                        const storage::log_place& begin,
                                        const storage::log_place& end) {
  std::vector<node_call> calls;
  for (const auto& each : found.groups) {
    const auto& now = each.committed;
    const bool is_before = now.record ? *now.record < begin.record : now.offset < begin.offset;
    const bool is_beyond = is_beyond_end(now, end);
    if (each.has_members || (!is_before && !is_beyond) || calls.size() == lost_log_calls_max)
      continue;
    const auto& to = is_before ? begin : end;
    const wire::group_offset moved{
        {now.at.topic, now.at.partition}, to.offset, to.record, {}, now.metadata};
    calls.push_back(
        command_call(lost_log_call_cookie, wire::command::set_group_positions,
                     wire::encode_positions(wire::set_group_offsets_request{each.group, {moved}})));
  }
  return calls;
}

// A transaction that began after the loss has no record in the log yet.
void add_aborts(std::vector<node_call>& calls, const group_positions& found,
                const cluster::remote::bucket_table& table, log_id log) {
  const auto loss = table.losses().find(log);
  const auto lost_ms = loss != table.losses().end() ? loss->second.wall_ms : 0;
  for (const auto& each : found.transactions)
    if ((lost_ms == 0 || std::cmp_less(each.begin_ms, lost_ms)) &&
        calls.size() < lost_log_calls_max)
      calls.push_back(command_call(lost_log_call_cookie, wire::command::abort_transaction,
                                   wire::to_bytes(wire::transaction_name{each.id})));
}

} // namespace lance::actors
