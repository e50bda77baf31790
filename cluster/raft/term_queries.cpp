#include "cluster/raft/term_queries.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace lance::cluster {

namespace {

message term_message(node_id from, node_id to, term_query body) {
  const auto first = body.logs.front();
  return {first.log, from, to, first.in_term, std::move(body)};
}

} // namespace

void term_queries::add(log_id log, const raft& core) {
  for (const auto node : core.members().voters)
    if (node != core.leader())
      waiting_[node].push_back({log, core.current_term()});
}

std::vector<message> term_queries::take(node_id self, std::uint64_t now_ns) {
  std::vector<message> queries;
  for (const auto& [node, logs] : waiting_)
    for (std::span left{logs}; !left.empty();) {
      const auto some = left.first(std::min(left.size(), term_query::logs_max));
      left = left.subspan(some.size());
      queries.push_back(term_message(self, node, {false, now_ns, {some.begin(), some.end()}}));
    }
  waiting_.clear();
  return queries;
}

std::optional<message> respond_to_term_query(message query,
                                             const std::function<const raft*(log_id)>& core_of) {
  auto& body = std::get<term_query>(query.body);
  std::erase_if(body.logs, [&](const log_term& each) {
    const auto* core = core_of(each.log);
    return core == nullptr || !core->follows(query.from, each.in_term);
  });
  if (body.logs.empty())
    return std::nullopt;
  body.is_response = true;
  return term_message(query.to, query.from, std::move(body));
}

std::vector<message> split_term_query(const message& whole, std::size_t shards) {
  const auto& body = std::get<term_query>(whole.body);
  std::vector<std::vector<log_term>> by_shard(shards);
  for (const auto& each : body.logs)
    by_shard[each.log.value % shards].push_back(each);
  std::vector<message> parts;
  for (auto& logs : by_shard)
    if (!logs.empty())
      parts.push_back(
          term_message(whole.from, whole.to, {body.is_response, body.asked_ns, std::move(logs)}));
  return parts;
}

} // namespace lance::cluster
