#include "wire/cluster_commands.hpp"

#include <algorithm>
#include <charconv>

#include "wire/json_layout.hpp"

namespace lance::wire {

namespace {

/// Each is listed once at most: what is placed there twice is safe there once.
bool distinct(std::vector<node_id> nodes) {
  std::ranges::sort(nodes);
  return std::ranges::adjacent_find(nodes) == nodes.end();
}

// "host:port"; what may stand for a host is left to who looks it up.
bool valid_address(std::string_view text) noexcept {
  const auto colon = text.rfind(':');
  if (colon == 0 || colon == std::string_view::npos || text.size() > node_address_bytes_max ||
      std::ranges::any_of(text, [](char c) { return c <= ' ' || c == '\x7f'; }))
    return false;
  const auto digits = text.substr(colon + 1);
  std::uint16_t port = 0;
  const auto [at, fault] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  return fault == std::errc{} && at == digits.data() + digits.size() && port != 0;
}

template <class T>
result<T> with_topic(result<T> request) {
  // No topic can be created with the name 0, but the default topic has it and has replicas.
  if (request && request->topic != "0" && !valid_topic_name(request->topic))
    return fail(errc::invalid_name);
  return request;
}

} // namespace

// --- 57 DescribeCluster ------------------------------------------------------------------------

std::string encode(const describe_cluster_request& request) {
  return to_json(request);
}

std::string encode(const cluster_description& description) {
  return to_json(description);
}

result<describe_cluster_request> decode_describe_cluster(byte_view payload) {
  if (payload.empty())
    return describe_cluster_request{};
  auto request = request_from_json<describe_cluster_request>(payload);
  return request && request->topic.empty() ? request : with_topic(std::move(request));
}

result<cluster_description> decode_cluster_description(byte_view payload) {
  return reply_from_json<cluster_description>(payload);
}

// --- 51 to 55 ----------------------------------------------------------------------------------

std::string encode(const leadership_transfer& transfer) {
  return to_json(transfer);
}

std::string encode(const drain_node_request& request) {
  return to_json(request);
}

std::string encode(const drain_node_reply& reply) {
  return to_json(reply);
}

std::string encode(const add_node_request& request) {
  return to_json(request);
}

std::string encode(const named_node& node) {
  return to_json(node);
}

std::string encode(const move_replicas_request& request) {
  return to_json(request);
}

std::string encode(const cluster_log& log) {
  return to_json(log);
}

result<leadership_transfer> decode_transfer_leadership(byte_view payload) {
  return with_topic(request_from_json<leadership_transfer>(payload));
}

result<drain_node_request> decode_drain_node(byte_view payload) {
  return request_from_json<drain_node_request>(payload);
}

result<add_node_request> decode_add_node(byte_view payload) {
  auto request = request_from_json<add_node_request>(payload);
  if (request && !valid_address(request->peer))
    return fail(errc::invalid_request);
  return request;
}

result<named_node> decode_remove_node(byte_view payload) {
  return request_from_json<named_node>(payload);
}

result<move_replicas_request> decode_move_replicas(byte_view payload) {
  auto request = with_topic(request_from_json<move_replicas_request>(payload));
  if (request &&
      (request->replicas.empty() || !distinct(request->replicas) || !distinct(request->lost)))
    return fail(errc::invalid_request);
  return request;
}

result<leadership_transfer> decode_leadership_transferred(byte_view payload) {
  return reply_from_json<leadership_transfer>(payload);
}

result<drain_node_reply> decode_drain_node_reply(byte_view payload) {
  return reply_from_json<drain_node_reply>(payload);
}

result<named_node> decode_named_node(byte_view payload) {
  return reply_from_json<named_node>(payload);
}

result<cluster_log> decode_cluster_log(byte_view payload) {
  return reply_from_json<cluster_log>(payload);
}

// --- 56 ReportLogs -----------------------------------------------------------------------------

namespace {

// Nodes before format level 6 reject the last list, so a message without uploads omits it.
struct report_with_uploads {
  logs_report report{};
  std::vector<upload_report> uploads{}; // Empty, or one for each start.
  static void layout(auto& self, auto& io) {
    logs_report::layout(self.report, io);
    io.tail(self.uploads, {.count_max = reported_logs_max});
  }
};

bool reports_uploads(const logs_report& report) {
  return std::ranges::any_of(report.starts,
                             [](const auto& each) { return each.uploaded != upload_report{}; });
}

} // namespace

std::vector<std::byte> encode(const logs_report& report) {
  if (!reports_uploads(report))
    return to_bytes(report);
  report_with_uploads message{report};
  for (const auto& each : report.starts)
    message.uploads.push_back(each.uploaded);
  return to_bytes(message);
}

result<logs_report> decode_report_logs(byte_view payload) {
  auto message = from_bytes<report_with_uploads>(payload);
  if (!message)
    return tl::unexpected{message.error()};
  auto& [report, uploads] = *message;
  if (!uploads.empty() && uploads.size() != report.starts.size())
    return fail(errc::invalid_request);
  for (std::size_t at = 0; at < uploads.size(); ++at)
    report.starts[at].uploaded = uploads[at];
  return std::move(report);
}

} // namespace lance::wire
