#include "client/admin/transactions.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "runtime/released_formats.hpp"
#include "wire/group_commands.hpp"

namespace lance::client {

template <class Reply, class Request>
outcome<Reply> transactions::ask(wire::command code, const Request& request, admin::effect does) {
  auto reply =
      server_.ask<Reply>({code, wire::to_bytes(request), wire::command::transaction_reply, does},
                         [](byte_view payload) { return wire::from_bytes<Reply>(payload); });
  if (reply ||
      (reply.error().code != errc::invalid_request && reply.error().code != errc::unsupported))
    return reply;
  // An older server only says that it does not know the command.
  if (const auto status = server_.cluster_status();
      status && status->formats < runtime::transactions_level)
    return refuse(errc::unsupported,
                  "the servers have no transactions yet: upgrade all nodes, then run: lnc cluster "
                  "upgrade --finish",
                  server_.node());
  return reply;
}

outcome<std::vector<wire::transaction_info>> transactions::list(bool open_only) {
  const admin::one_deadline bounded{server_};
  std::vector<wire::transaction_info> all;
  wire::list_transactions_request request{.open_only = open_only, .with_partitions = true};
  for (std::uint32_t logs = 1; request.log < logs;) {
    auto page =
        ask<wire::transaction_list>(wire::command::list_transactions, request, admin::effect::none);
    if (!page)
      return tl::unexpected{page.error()};
    if (!page->next.empty() && page->next <= request.after)
      return refuse(errc::bad_frame, "the server repeats a page of its list", server_.node());
    std::ranges::move(page->transactions, std::back_inserter(all));
    logs = page->logs;
    request.after = page->next;
    if (request.after.empty())
      ++request.log;
  }
  std::ranges::sort(all, [](const auto& one, const auto& other) {
    return std::tie(other.age_ms, one.id) < std::tie(one.age_ms, other.id);
  });
  return all;
}

outcome<std::uint64_t> transactions::last_write_ms(const wire::transaction_info& transaction) {
  const admin::one_deadline bounded{server_};
  std::int64_t last_ms = 0;
  for (const auto& topic : transaction.topics) {
    const auto logs = server_.partitions(topic.name);
    if (!logs)
      return tl::unexpected{logs.error()};
    for (const auto partition : topic.partitions) {
      if (partition >= logs->size())
        continue;
      const auto listed = ask<wire::producer_list>(
          wire::command::describe_producers, wire::describe_producers_request{(*logs)[partition]},
          admin::effect::none);
      if (!listed)
        return tl::unexpected{listed.error()};
      for (const auto& each : listed->producers)
        if (each.producer == transaction.producer)
          last_ms = std::max(last_ms, each.last_time_ms);
    }
  }
  return static_cast<std::uint64_t>(last_ms);
}

// The request is never repeated, because it could then abort the producer's next transaction.
outcome<> transactions::abort(const std::string& id) {
  using wire::kafka::error_code;
  if (!wire::valid_group_name(id))
    return refuse(errc::invalid_name,
                  "a transactional id is text of 1 to 255 bytes without control characters");
  const auto reply = ask<wire::transaction_reply>(
      wire::command::abort_transaction, wire::transaction_name{id}, admin::effect::changes);
  if (!reply)
    return tl::unexpected{reply.error()};
  const auto refusal = [&](errc code, const std::string& why) {
    return refuse(code, "transactional id '" + id + "' " + why, server_.node());
  };
  switch (reply->error) {
  case error_code::none:
    return {};
  case error_code::transactional_id_not_found:
    return refusal(errc::unknown_member, "does not exist: see lnc transaction list");
  case error_code::invalid_txn_state:
    return refusal(errc::invalid_request, "has no open transaction");
  case error_code::concurrent_transactions:
    return refusal(errc::invalid_request,
                   "has a transaction that is already decided; it ends when its partitions accept "
                   "writes: see lnc cluster health");
  default:
    return refusal(errc::forward_failed, "has no coordinator now (Kafka's error " +
                                             std::to_string(static_cast<int>(reply->error)) +
                                             "); the outcome is unknown: see lnc transaction list");
  }
}

} // namespace lance::client
