// The part of session that checks rights. Produce and Fetch stream their records, so they are
// checked here topic by topic; every other request passes a request_guard.
#include "actors/kafka/request_table.hpp"
#include "actors/kafka/session.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/messages/topic_ids.hpp"

namespace lance::actors::kafka {

namespace {

/// A request waits so long for the cluster's ACLs. Then its connection is closed, and the client
/// tries another node.
constexpr std::uint64_t acls_wait_ns = 10 * s_in_ns;

} // namespace

task<std::optional<std::vector<std::byte>>> session::respond() {
  const auto& row = *find_request(head_.key);
  const auto& needed = row.rights;
  const bool guarded = needed.cluster || needed.group || needed.topic || needed.transaction;
  while (guarded && (!rights().can_decide() ||
                     (rights().checks_acls() && is_change_by_stale_tables(host_.view(), head_)))) {
    if (connection_.now_ns() >= connection_.request_ns() + acls_wait_ns)
      co_await end("the cluster's ACLs are being loaded");
    co_await wait_until(connection_.now_ns() + 100 * ms_in_ns);
  }
  request_guard guard{*this, *this, row.name, needed, head_.version};
  connection_.client.authorized = guarded;
  auto response = co_await row.handler(*this, guard, head_, body_);
  connection_.client.authorized = false;
  co_return response;
}

task<error_code> session::wait_for_fence(std::string_view topic) {
  if (!rights().checks_acls())
    co_return error_code::security_disabled;
  while (!rights().knows_fence(topic)) {
    if (connection_.now_ns() >= connection_.request_ns() + acls_wait_ns / 2)
      co_return error_code::request_timed_out;
    co_await wait_until(connection_.now_ns() + 20 * ms_in_ns);
  }
  co_return error_code::none;
}

error_code session::topic_refusal(std::string_view topic) {
  const auto& row = *find_request(head_.key);
  const auto verdict = rights().check(*row.rights.topic, topic);
  if (verdict == permission::allowed)
    return error_code::none;
  if (verdict == permission::not_yet)
    return error_code::not_leader_or_follower;
  audit_refusal(row.name, *row.rights.topic, topic, verdict);
  return error_code::topic_authorization_failed;
}

// The network actor checks the partitions that have a log, each time they are read.
void session::refuse_forbidden_partitions() {
  const auto node = host_.view();
  std::optional<std::uint32_t> checked_topic;
  auto refusal = error_code::none;
  for (auto& each : fetch_session_.partitions()) {
    if (each.log)
      continue;
    if (std::exchange(checked_topic, each.topic) != each.topic) {
      const auto& named = fetch_session_.topics()[each.topic];
      const auto id =
          named.name.empty() ? topic_of(named.id, node.nodes.cluster, node.topics) : std::nullopt;
      const auto name = id ? node.topics.name_of(*id) : named.name;
      refusal = name.empty() ? error_code::none : topic_refusal(name);
    }
    if (refusal != error_code::none)
      each.error = refusal;
  }
}

} // namespace lance::actors::kafka
