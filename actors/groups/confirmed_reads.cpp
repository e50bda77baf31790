#include "actors/groups/confirmed_reads.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "wire/group_commands.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::actors {

bool confirmed_reads::reads_table(const control_request& request) {
  switch (request.code) {
  case wire::command::get_group_positions:
  case wire::command::describe_group:
  case wire::command::get_group_config:
  case wire::command::set_group_config: // It is validated against the stored settings.
  case wire::command::list_groups:
  case wire::command::list_transactions:
  case wire::command::describe_transaction:
  // The next three are refused without a write if the table lacks the group.
  case wire::command::delete_group:
  case wire::command::delete_group_positions:
  case wire::command::set_group_offsets:
  // The removal of a member may be answered before its entry is committed.
  case wire::command::remove_group_member:
    return true;
  case wire::command::classic_group: {
    const auto asked = wire::decode_classic_group(request.payload);
    return asked && (asked->key == wire::kafka::describe_groups_request::api.key ||
                     asked->key == wire::kafka::consumer_group_describe_request::api.key);
  }
  default:
    return false;
  }
}

// LWP's joins and all commits are answered after their entry is committed, which proves more.
bool confirmed_reads::renews_session(const control_request& request) noexcept {
  if (request.code != wire::command::classic_group)
    return request.code == wire::command::heartbeat_group;
  const auto key = wire::classic_key_of(request.payload);
  return key && (*key == wire::kafka::heartbeat_request::api.key ||
                 *key == wire::kafka::join_group_request::api.key ||
                 *key == wire::kafka::sync_group_request::api.key ||
                 *key == wire::kafka::consumer_group_heartbeat_request::api.key);
}

std::optional<std::uint64_t> confirmed_reads::ask(std::uint64_t now_ns) {
  if (!asked_.empty() || next_.empty())
    return std::nullopt;
  asked_.swap(next_);
  asked_ns_ = now_ns;
  return ++cookie_;
}

std::vector<confirmed_reads::waiter> confirmed_reads::answered(std::uint64_t cookie, bool leads) {
  if (cookie != cookie_ || asked_.empty())
    return {};
  confirmed_ns_ = leads ? asked_ns_ : 0;
  return std::exchange(asked_, {});
}

std::vector<control_request> confirmed_reads::take_renewals() {
  std::vector<control_request> renewals;
  for (auto& each : std::exchange(next_, {})) {
    auto* const request = std::get_if<control_request>(&each);
    if (request != nullptr && renews_session(*request))
      renewals.push_back(std::move(*request));
    else
      next_.push_back(std::move(each));
  }
  return renewals;
}

std::vector<confirmed_reads::waiter> confirmed_reads::abandon() {
  confirmed_ns_ = 0;
  auto all = std::exchange(asked_, {});
  std::ranges::move(next_, std::back_inserter(all));
  next_.clear();
  return all;
}

} // namespace lance::actors
