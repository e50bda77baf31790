// GetNodeReports (5C) asks one node, or all nodes, for something that only that node knows, such as
// its clients. The kind of a report defines the bytes of its query and of its body. The layouts are
// in wire/protocol.md, "5C GetNodeReports"; wire/byte_layout.hpp encodes and decodes them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

inline constexpr std::size_t report_query_bytes_max = 60 * KiB;
inline constexpr std::size_t report_body_bytes_max = 4 * MiB;
inline constexpr std::size_t report_nodes_max = 1024;
inline constexpr std::uint32_t report_timeout_ms_max = 10'000;

struct node_reports_request {
  std::string kind{};
  std::string query{};
  std::vector<node_id> nodes{}; ///< An empty list asks all nodes of the cluster.
  std::uint32_t timeout_ms = 1'500;
  static void layout(auto& self, auto& io) {
    io(self.kind);
    io(self.timeout_ms, {.least = 1, .most = report_timeout_ms_max});
    io(self.nodes, {.count_max = report_nodes_max, .width = 2});
    io(self.query, {.bytes_max = report_query_bytes_max});
  }
  friend bool operator==(const node_reports_request&, const node_reports_request&) = default;
};

enum class report_status : std::uint8_t {
  ok,
  unreachable,    ///< The node that was asked has no connection to the node.
  timed_out,      ///< The node has not answered in time.
  unsupported,    ///< The node runs a version without the kind of report.
  unavailable,    ///< The node starts or stops, or too many reports wait there.
  not_authorized, ///< The caller lacks a right.
  invalid,        ///< The query is malformed.
  failed,
};

struct node_report {
  node_id node{};
  report_status status = report_status::ok;
  std::string body{}; ///< Unless the status is `ok`, the body is a sentence that names the cause.
  static void layout(auto& self, auto& io) {
    io(self.node);
    io(self.status, up_to(report_status::failed));
    io(self.body, {.bytes_max = report_body_bytes_max});
  }
  friend bool operator==(const node_report&, const node_report&) = default;
};

struct node_reports {
  std::vector<node_report> nodes{}; ///< Each node that was asked has one entry, ordered by id.
  static void layout(auto& self, auto& io) {
    io(self.nodes, {.count_max = report_nodes_max, .width = 2});
  }
  friend bool operator==(const node_reports&, const node_reports&) = default;
};

} // namespace lance::wire
