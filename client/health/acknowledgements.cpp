#include "client/health/acknowledgements.hpp"

#include <algorithm>
#include <utility>

#include "client/admin/node_reports.hpp"
#include "runtime/clock.hpp"
#include "runtime/shell_word.hpp"
#include "wire/clock_shift.hpp"

namespace lance::client {

namespace {

std::string subject_in_id(const problem& which) {
  std::string subject;
  if (wire::problem_kind_of(which.kind).subject == wire::problem_subject::nodes) {
    for (const auto node : which.nodes)
      subject += (subject.empty() ? "" : ",") + std::to_string(node.value);
    return subject;
  }
  if (!which.subject.empty())
    return which.subject;
  if (which.kind.starts_with("group_") && !which.groups.names.empty())
    return which.groups.names.front();
  for (const auto* each : {&which.clients, &which.groups, &which.topics})
    if (!each->names.empty())
      subject += (subject.empty() ? "" : ",") + std::ranges::min(each->names);
  return subject;
}

std::string why_not_acknowledged(const wire::node_report& report) {
  return report.status == wire::report_status::unsupported
             ? "it runs a version before 0.5.0: upgrade all nodes, then run lnc cluster upgrade "
               "--finish"
             : report.body;
}

} // namespace

std::string id_of(const problem& which) {
  const auto subject = subject_in_id(which);
  auto id = runtime::without_controls(which.kind + (subject.empty() ? "" : ":") + subject);
  auto length = std::min(id.size(), wire::problem_id_bytes_max);
  while (length < id.size() && (static_cast<unsigned char>(id[length]) & 0xc0U) == 0x80U)
    --length; // The id must not end within a character.
  id.resize(length);
  return id;
}

outcome<std::vector<std::string>> acknowledge(const connection_options& servers,
                                              const wire::acknowledge_request& request) {
  if (auto fault = fault_of(request); !fault.empty())
    return refuse(errc::invalid_request, std::move(fault));
  admin server{servers};
  const auto reports = ask_nodes(server, {.kind = std::string{wire::acknowledge_report},
                                          .query = encode(request),
                                          .timeout_ms = 5'000});
  if (!reports)
    return tl::unexpected{reports.error()};
  std::vector<std::string> missed;
  for (const auto& each : *reports)
    if (each.status != wire::report_status::ok || !each.body.empty())
      missed.push_back("node " + std::to_string(each.node.value) +
                       " has not stored it: " + why_not_acknowledged(each));
  if (missed.size() < reports->size())
    return missed;
  if (std::ranges::count(*reports, wire::report_status::not_authorized,
                         &wire::node_report::status) > 0)
    return refuse(
        errc::not_authorized,
        "permission denied: acknowledging a problem needs the right to alter the cluster");
  return refuse(errc::unsupported, missed.empty() ? "no node has answered" : missed.front());
}

void mark_acknowledged(std::span<problem> problems, std::span<const wire::acknowledgement> rows,
                       std::uint64_t now_ms) {
  for (auto& each : problems) {
    const wire::acknowledgement* newest = nullptr;
    for (const auto& row : rows)
      if (row.problem == each.id && (newest == nullptr || row.time_ms > newest->time_ms))
        newest = &row;
    if (newest != nullptr && newest->until_ms > std::max(now_ms, newest->time_ms))
      each.acknowledged = *newest;
  }
}

std::vector<wire::acknowledgement> ask_acknowledgements(admin& servers,
                                                        std::span<const problem> problems,
                                                        std::vector<node_id> nodes) {
  wire::acknowledgements_query query;
  std::size_t bytes = 64;
  for (const auto& each : problems) {
    bytes += 2 * each.id.size() + 3; // An escape doubles a character.
    if (bytes <= wire::report_query_bytes_max)
      query.problems.push_back(each.id);
  }
  std::vector<wire::acknowledgement> rows;
  if (query.problems.empty())
    return rows;
  const auto reports = ask_nodes(servers, {.kind = std::string{wire::acknowledgements_report},
                                           .query = encode(query),
                                           .nodes = std::move(nodes)});
  if (!reports)
    return rows;
  for (const auto& each : *reports)
    if (auto list = wire::decode_acknowledgement_list(as_bytes(each.body));
        list && each.status == wire::report_status::ok)
      for (auto& row : list->rows) {
        const wire::clock_shift shift{list->now_ms, runtime::real_clock{}.wall_ns() / ms_in_ns};
        shift.apply(row.time_ms);
        shift.apply(row.until_ms);
        rows.push_back(std::move(row));
      }
  return rows;
}

} // namespace lance::client
