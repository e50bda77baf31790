// The report `clients` of GetNodeReports (wire/node_reports.hpp) lists the clients of one node.
// Query and report travel as bytes (wire/byte_layout.hpp). The same layouts give the JSON of
// docs/api/clients.md, which explains each member. Times are milliseconds since 1970.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

inline constexpr std::string_view clients_report_kind = "clients";
inline constexpr std::size_t client_text_bytes_max = 255;
inline constexpr std::size_t client_topics_max = 1'000;
inline constexpr std::size_t queried_topics_max = 200;
inline constexpr std::size_t client_groups_max = 64;

/// In bytes, the members that 0.6.0 has added follow the report, where older readers ignore them.
template <class Io>
concept lays_out_bytes = requires(Io& io) {
  io.gap(1);
};

struct client_query {
  /// The address, identity, client id, library, error code or a topic contains the text, in any
  /// letter case.
  std::string text{};
  /// The client writes or reads one of the topics, or its last error names one.
  std::vector<std::string> topics{};
  /// The client had an error or was throttled, and a refusal happened, within so many seconds.
  /// Zero sets no such condition.
  std::uint32_t troubled_secs = 0;
  /// A client's lists of topics are cut to this length. Topics that the query names come first,
  /// then the busiest ones.
  std::uint32_t topics_max = 16;
  bool refusals_only = false;
  static void layout(auto& self, auto& io) {
    io(self.text);
    io(self.topics, {.count_max = queried_topics_max});
    io.all(self.troubled_secs, self.topics_max, self.refusals_only);
  }
  friend bool operator==(const client_query&, const client_query&) = default;
};

enum class spoken_protocol : std::uint8_t { lwp, kafka };
[[nodiscard]] constexpr auto words_of(spoken_protocol) noexcept {
  return std::array<std::string_view, 2>{"lwp", "kafka"};
}

/// All connections with the same key count as one client.
struct client_key {
  std::string client_id{};
  std::string address{}; ///< The address is numeric, and has no port.
  std::string identity{};
  spoken_protocol protocol{};
  bool tls = false;
  std::string library{};
  std::string version{};
  static void layout(auto& self, auto& io) {
    io("client_id", self.client_id);
    io("address", self.address);
    io("identity", self.identity);
    io("protocol", self.protocol);
    io("tls", self.tls);
    io("library", self.library);
    io("version", self.version);
  }
  friend auto operator<=>(const client_key&, const client_key&) = default;
};

/// An event has happened `count` times between the two times. All members are 0 if it never has.
struct occurrences {
  std::uint64_t count = 0;
  std::uint64_t first_ms = 0;
  std::uint64_t last_ms = 0;

  void add(const occurrences& more) noexcept {
    if (more.count == 0)
      return;
    first_ms = count == 0 ? more.first_ms : std::min(first_ms, more.first_ms);
    last_ms = std::max(last_ms, more.last_ms);
    count += more.count;
  }
  static void layout(auto& self, auto& io) {
    io("count", self.count);
    io("first_ms", self.first_ms);
    io("last_ms", self.last_ms);
  }
  friend bool operator==(const occurrences&, const occurrences&) = default;
};

/// Records are counted only for writes, because a fetch does not decode what it sends.
struct client_traffic {
  std::uint64_t bytes = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes_per_s = 0;
  std::uint64_t records_per_s = 0;
  static void layout(auto& self, auto& io) {
    io("bytes", self.bytes);
    io("records", self.records);
    io("bytes_per_s", self.bytes_per_s);
    io("records_per_s", self.records_per_s);
  }
  friend bool operator==(const client_traffic&, const client_traffic&) = default;
};

struct client_topic {
  std::string name{};
  client_traffic traffic{};
  std::uint64_t last_ms = 0;
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    client_traffic::layout(self.traffic, io);
    io("last_ms", self.last_ms);
  }
  friend bool operator==(const client_topic&, const client_topic&) = default;
};

/// A flow is what a client writes, or what it reads.
struct client_flow {
  client_traffic traffic{};
  std::vector<client_topic> topics{};
  bool more_topics = false;
  static void layout(auto& self, auto& io) {
    client_traffic::layout(self.traffic, io);
    io("topics", self.topics, {.count_max = client_topics_max});
    io("more_topics", self.more_topics);
  }
  friend bool operator==(const client_flow&, const client_flow&) = default;
};

struct client_error {
  std::string code{};      ///< The code has the name that the client's protocol gives it.
  std::string request{};   ///< The request is, for example, `Produce` or `fetch_batches`.
  std::string resource{};  ///< The resource is a word of wire::acl_resource, or empty.
  std::string name{};      ///< The name is that of the resource.
  std::string operation{}; ///< After a denial, a word of wire::acl_operation names what is missing.
  std::string message{};
  occurrences times{};
  std::string acl{}; ///< The DENY that has decided, in the words of `lnc acl add`.

  [[nodiscard]] bool repeats(const client_error& other) const noexcept {
    return code == other.code && name == other.name;
  }
  static void layout(auto& self, auto& io) {
    io("code", self.code);
    io("request", self.request);
    io("resource", self.resource);
    io("name", self.name);
    io("operation", self.operation);
    io("message", self.message);
    occurrences::layout(self.times, io);
    if constexpr (!lays_out_bytes<decltype(io)>)
      io("acl", self.acl, {.sparse = true});
  }
  friend bool operator==(const client_error&, const client_error&) = default;
};

struct client_info {
  client_key key{};
  std::vector<node_id> nodes{};  ///< The receiver of the reports fills in the nodes.
  std::uint32_t connections = 0; ///< A client without connections has disconnected.
  std::uint64_t connects = 0;    ///< The client has opened so many connections since `first_ms`.
  std::uint64_t first_ms = 0;
  std::uint64_t last_ms = 0;
  std::uint64_t requests_per_s = 0;
  client_flow writes{};
  client_flow reads{};
  occurrences throttled{};
  client_error last_error{};
  std::vector<std::string> groups{}; ///< Identities; those that ACLs or rules name come first.
  static void layout(auto& self, auto& io) {
    client_key::layout(self.key, io);
    io("nodes", self.nodes);
    io("connections", self.connections);
    io("connects", self.connects);
    io("first_ms", self.first_ms);
    io("last_ms", self.last_ms);
    io("requests_per_s", self.requests_per_s);
    io("writes", self.writes);
    io("reads", self.reads);
    io("throttled", self.throttled, {.sparse = true});
    io("last_error", self.last_error, {.sparse = true});
    if constexpr (!lays_out_bytes<decltype(io)>)
      io("groups", self.groups, {.sparse = true});
  }
  friend bool operator==(const client_info&, const client_info&) = default;
};

/// A node has refused a login, a TLS handshake or a connection.
struct client_refusal {
  std::string address{};
  std::string user{};
  std::string client_id{};
  std::string reason{}; ///< The reason is one of the words that docs/api/clients.md lists.
  std::string message{};
  std::vector<node_id> nodes{}; ///< The receiver of the reports fills in the nodes.
  occurrences times{};

  [[nodiscard]] bool repeats(const client_refusal& other) const noexcept {
    return address == other.address && user == other.user && reason == other.reason;
  }
  static void layout(auto& self, auto& io) {
    io("address", self.address);
    io("user", self.user);
    io("client_id", self.client_id);
    io("reason", self.reason);
    io("message", self.message);
    io("nodes", self.nodes);
    occurrences::layout(self.times, io);
  }
  friend bool operator==(const client_refusal&, const client_refusal&) = default;
};

/// Carries client_info::groups and client_error::acl of one client of a report.
struct client_rights {
  std::uint32_t client = 0; ///< Index in client_report::clients.
  std::vector<std::string> groups{};
  std::string acl{};
  static void layout(auto& self, auto& io) {
    io(self.client);
    io(self.groups, {.bytes_max = 4 * KiB, .count_max = client_groups_max, .width = 1});
    io(self.acl);
  }
  friend bool operator==(const client_rights&, const client_rights&) = default;
};

struct client_report {
  std::uint64_t now_ms = 0;
  bool own_only = false;  ///< The caller may see only the clients with its own identity.
  bool truncated = false; ///< More clients match than a report holds.
  std::vector<client_info> clients{};
  std::vector<client_refusal> refusals{};
  std::vector<client_rights> rights{};
  static void layout(auto& self, auto& io) {
    io.all(self.now_ms, self.own_only, self.truncated);
    io(self.clients);
    io(self.refusals);
    io.tail(self.rights);
  }
  friend bool operator==(const client_report&, const client_report&) = default;
};

/// Tells whether a text contains the text of a query, in any case of ASCII letters.
[[nodiscard]] bool contains_query(std::string_view text, std::string_view query) noexcept;
/// Orders the topics of a flow, and cuts their list, as client_query::topics_max says.
void select_topics(client_flow& flow, const client_query& query);
/// Moves all times to a clock that shows `now_ms`, and keeps their ages (clock_shift.hpp).
void move_to_clock(client_report& report, std::uint64_t now_ms) noexcept;

} // namespace lance::wire
