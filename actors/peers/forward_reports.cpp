// The part of forward_actor that serves GetNodeReports. The client's node asks each node directly,
// itself included, and each of them answers only for itself. No leader takes part.
#include <utility>

#include <caf/send.hpp>

#include "actors/clients/report_service.hpp"
#include "actors/messages/replies.hpp"
#include "actors/peers/forward_actor.hpp"
#include "runtime/released_formats.hpp"
#include "wire/byte_layout.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors {

using wire::report_status;

namespace {

/// One node may leave this many requests unanswered, including those whose clients have given up.
/// This node has as many again for its own requests, so that clients cannot crowd them out.
constexpr std::uint32_t reports_unanswered_max = 64;

control_reply reply_of_one(const reply_address& to, node_id node, wire::node_report report) {
  wire::node_reports one;
  one.nodes.emplace_back(std::move(report)).node = node;
  return {.to = to, .code = wire::command::node_reports, .payload = wire::to_bytes(one)};
}

wire::node_report report_in(node_id node, byte_view frame) {
  const auto payload = node_answer_of(0, frame).payload;
  if (!payload && payload.error().code == errc::forward_failed)
    return {node, report_status::unreachable, "the connection to the node was lost"};
  if (!payload)
    return {node, report_status::unsupported, "the node runs a version without reports"};
  auto reports = wire::from_bytes<wire::node_reports>(*payload);
  if (!reports || reports->nodes.size() != 1 || reports->nodes.front().node != node)
    return {node, report_status::failed, "the node's answer cannot be decoded"};
  return std::move(reports->nodes.front());
}

} // namespace

// The table of nodes may be old or unread, so a node also counts if it is connected.
std::set<node_id> forward_actor::all_nodes() const {
  std::set<node_id> nodes{options_.node};
  for (const auto& each : reports_.members.list)
    nodes.insert(each.id);
  for (const auto& [node, peer] : peers_)
    if (links_.is_up(node_id{node}))
      nodes.emplace(node);
  return nodes;
}

void forward_actor::gather_reports(const control_request& from_client) {
  const auto reject = [&](errc why, std::string_view sentence) {
    const auto text = wire::error_text(why, sentence);
    const auto bytes = as_bytes(text);
    send_reports({.to = from_client.from,
                  .code = wire::command::error_response,
                  .payload = {bytes.begin(), bytes.end()}});
  };
  const auto request = wire::from_bytes<wire::node_reports_request>(from_client.payload);
  if (!request)
    return reject(errc::invalid_request, "see GetNodeReports (5C) in wire/protocol.md");
  const auto nodes = request->nodes.empty()
                         ? all_nodes()
                         : std::set<node_id>{request->nodes.begin(), request->nodes.end()};
  if (nodes.size() > wire::report_nodes_max)
    return reject(errc::too_large, "the cluster has too many nodes: name some of them");
  const auto number =
      reports_.gatherer.open(from_client.from, nodes, now_ns_ + request->timeout_ms * ms_in_ns);
  if (!number)
    return reject(errc::throttled, "too many requests for reports are open on this node");
  arm_report_timer();
  for (const auto node : nodes)
    ask_for_report(*number, node, from_client);
}

void forward_actor::ask_for_report(std::uint64_t number, node_id node,
                                   const control_request& from_client) {
  const auto* peer = peer_if_up(node);
  const bool is_self = node == options_.node;
  if (!is_self && peer == nullptr)
    return add_report(number,
                      {node, report_status::unreachable,
                       "the node is not connected to node " + std::to_string(options_.node.value)});
  if (!is_self && peer->formats < runtime::node_reports_level)
    return add_report(number, {node, report_status::unsupported,
                               "the node runs a version before 0.4.0: upgrade it"});
  auto& unanswered = reports_.unanswered[node.value];
  if (unanswered >= (from_client.who != nullptr ? 1 : 2) * reports_unanswered_max)
    return add_report(number, {node, report_status::unavailable,
                               "the node has not answered earlier requests for reports"});
  ++unanswered;
  arrival what;
  what.what.by.to = {.network = reply_address::actor, .session = report_session, .ticket = number};
  what.what.by.towards = node;
  what.what.kind = what.head.kind = node_call_sums;
  what.head.hops = 0;
  if (const auto& who = from_client.who) {
    what.head.judged = true;
    what.head.identities = who->identities;
    what.head.address = who->address;
  }
  what.frame = command_call(number, from_client.code, from_client.payload).frame;
  if (is_self)
    serve_report(what);
  else
    pass_on(what, node);
}

void forward_actor::serve_report(arrival& what) {
  const auto request = wire::from_bytes<wire::node_reports_request>(
      byte_view{what.frame}.subspan(wire::frame_header_bytes));
  if (!request)
    return refuse(what.what, errc::invalid_request);
  auto reply = [self = caf::actor_cast<caf::actor>(this), to = own_address(what.what),
                node = options_.node](wire::node_report report) {
    caf::anon_send(self, reply_of_one(to, node, std::move(report)));
  };
  if (reports_.service == nullptr)
    return reply({.status = report_status::unavailable, .body = "the node is starting"});
  reports_.service->submit(*request, take_caller(what.head), std::move(reply));
}

void forward_actor::take_report(const asked_frame& what, byte_view frame) {
  --reports_.unanswered[what.by.towards.value];
  add_report(what.by.to.ticket, report_in(what.by.towards, frame));
}

void forward_actor::add_report(std::uint64_t number, wire::node_report report) {
  if (auto reply = reports_.gatherer.add(number, std::move(report))) {
    send_reports(*std::move(reply));
    arm_report_timer();
  }
}

void forward_actor::expire_reports(std::uint64_t now_ns) {
  for (auto& each : reports_.gatherer.expire(now_ns))
    send_reports(std::move(each));
  arm_report_timer();
}

void forward_actor::arm_report_timer() {
  if (const auto at_ns = reports_.gatherer.next_deadline_ns())
    home_lane().arm(report_timer_, *at_ns);
  else
    home_lane().disarm(report_timer_);
}

void forward_actor::send_reports(control_reply reply) {
  const auto& network = routes_.networks[reply.to.network];
  send(network, std::move(reply));
}

} // namespace lance::actors
