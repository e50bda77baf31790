// The part of network_actor that finds stalls. It looks only at what each client is owed, so it
// sees a request that gets no answer whichever actor has lost or delayed it.
#include <string>
#include <utility>

#include "actors/messages/operations.hpp"
#include "actors/net/network_actor.hpp"

namespace lance::actors {

namespace {

wire::stall_cause stall_cause_of(connection& of) {
  using wire::stall_cause;
  if (of.client.waits_for_memory || of.client.waits_for_send)
    return stall_cause::network_memory;
  if (of.replies().empty())
    return stall_cause::request;
  if (!of.replies().awaits_body())
    return stall_cause::commit;
  const auto* what = find_operation(of.client.asked);
  return what != nullptr && what->actor == served_at::storage ? stall_cause::read
                                                              : stall_cause::request;
}

} // namespace

// A fetch that is served here corrects this by the wait that its client has asked for.
void network_actor::note_request(connection& from, wire::command code) {
  from.client.asked = code;
  from.expect_wait(code == wire::command::fetch_batches ? wire::fetch_wait_ms_max * ms_in_ns : 0);
}

void network_actor::report_stalls() {
  if (options_.stalls == nullptr)
    return;
  stall_list found;
  for (const auto& each : connections_)
    if (const auto overdue_ns = each->overdue_ns(now_ns_); overdue_ns > 0)
      found.note(stall_cause_of(*each), overdue_ns, [&] {
        const bool named = each->replies().awaits_body() && each->client.asked != wire::command{};
        return named ? std::string{wire::name_of(each->client.asked)}
                     : "connection " + std::to_string(each->number());
      });
  options_.stalls->publish(now_ns_, std::move(found));
}

} // namespace lance::actors
