#include "actors/groups/deletion_report.hpp"

#include "wire/byte_layout.hpp"

namespace lance::actors {

result<std::string> report_deletions(const report_call& call, const deleted_logs& logs,
                                     change_authors& authors, std::uint64_t now_ms) {
  if (!call.who.node)
    return fail(errc::not_authorized);
  const auto query = wire::from_bytes<deletions_query>(as_bytes(call.query));
  if (!query)
    return fail(errc::invalid_request);
  deletions_body body;
  for (const auto& topic : query->topics) {
    auto& row = body.topics.emplace_back(
        topic_deletions{topic, authors.peek(requested_change::topic_deletion, topic, now_ms),
                        authors.peek(requested_change::topic_settings, topic, now_ms)});
    for (const auto& [partition, record] : logs.ends_of(topic))
      row.ends.push_back({partition, record});
  }
  return std::string{as_text(wire::to_bytes(body))};
}

} // namespace lance::actors
