// The interface between the console's server and the handlers of its JSON (docs/api/README.md).
//
// A handler is a blocking function on a worker thread, and several run at once. The server has
// checked origin, login and the console's settings before it calls one. A handler sends LWP
// commands in the caller's name, and the node judges them as any client's. A handler that answers
// without such a command checks the caller's rights itself.
#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "actors/messages/caller.hpp"
#include "actors/ops/http_answer.hpp"
#include "client/net/connector.hpp"
#include "cluster/security/rights.hpp"
#include "wire/setting_effects.hpp"

namespace lance::actors {
struct access_book;
} // namespace lance::actors

namespace lance::client::schemas {
class registry;
} // namespace lance::client::schemas

namespace lance::actors::console {

using json = nlohmann::json;

class partition_rates;

struct request {
  /// The parameters of the query are percent-decoded, and may hold any bytes.
  std::map<std::string, std::string, std::less<>> query;
  json body = json::object(); ///< The body of a POST is a JSON object.
  /// Connections with these options go to this node, whatever the address, and have the caller's
  /// rights. `node.until` is the deadline of the whole request.
  client::connection_options node;
  /// Keys, values and header values of records must not appear in the answer, or be searched.
  bool hides_payloads = false;
  /// The settings let this caller use routes with `route_kind::records`.
  bool serves_records = false;
  /// The options with which `lnc` reaches this node are quoted for the shell, and may be empty.
  std::string lnc_options;
  /// Topics show these values of the node's configuration while they have none of their own.
  wire::node_settings configured{};
  client::schemas::registry* registry = nullptr; ///< The pointer is null without registry.url.
  /// The book has the tokens, rules and ACLs by which the caller was admitted.
  std::shared_ptr<const access_book> book{};
  caller who{};
  partition_rates* rates = nullptr;

  /// Asks the authorizer whether the caller has a right. A right on the cluster needs no name.
  [[nodiscard]] bool may(const cluster::needed_right& right, std::string_view name = {}) const;

  /// The next four functions look for a parameter in the query, and then in the body.
  [[nodiscard]] std::optional<std::string> text(std::string_view name) const;
  /// Fails with invalid_request if the parameter is missing.
  [[nodiscard]] client::outcome<std::string> required(std::string_view name) const;
  /// The parameter must be a JSON number or decimal digits, up to `most`, and may be missing only
  /// with a `fallback`. Any other parameter fails with invalid_request.
  [[nodiscard]] client::outcome<std::uint64_t>
  number(std::string_view name, std::optional<std::uint64_t> fallback = {},
         std::uint64_t most = std::numeric_limits<std::uint64_t>::max()) const;
  /// Tells whether the parameter is present with a value other than `false` and `0`.
  [[nodiscard]] bool flag(std::string_view name) const;

  /// Returns a line for the shell: `lnc`, `lnc_options`, and the words, each quoted if necessary.
  [[nodiscard]] std::string command(std::span<const std::string> words) const;
  [[nodiscard]] std::string command(std::initializer_list<std::string> words) const;
  /// Inserts `lnc_options` into a quoted line that begins with `lnc`, or ends with a pipe into it.
  /// Every command of the console passes here. One that is not safe to paste becomes empty.
  [[nodiscard]] std::string addressed(std::string_view line) const;
};

/// The server turns a failure into an HTTP status and {"error", "reason"}.
using response = client::outcome<http_answer>;

/// Writes integers beyond 2^53 as decimal strings, and U+FFFD for bytes that are not UTF-8.
[[nodiscard]] http_answer json_answer(json body, int status = 200);
/// Returns an answer that a browser saves as a file and never displays.
[[nodiscard]] http_answer download_answer(std::string_view file_name, std::string bytes);
/// Returns the failure that becomes status 400.
[[nodiscard]] tl::unexpected<client::failure> bad_request(std::string reason);

enum class route_kind : std::uint8_t {
  overview, ///< The route answers GET with names, settings and numbers.
  records,  ///< The route answers GET and POST with the contents of records.
  change,   ///< The route answers POST, and is refused by a read-only console.
};

struct route {
  /// The path is matched exactly. Names of topics and groups go into the query or the body, because
  /// browsers and proxies rewrite `..` and `%2F` in a path.
  std::string_view path;
  route_kind kind;
  response (*handler)(const request&);
  /// Requests with the same query and the same rights share one answer for so long, or until the
  /// next change through this node's console.
  std::chrono::milliseconds shared_for{0};
};

/// Each subject has its table in the file of the function's name.
[[nodiscard]] std::span<const route> now_routes();
[[nodiscard]] std::span<const route> node_routes();
[[nodiscard]] std::span<const route> access_routes();
[[nodiscard]] std::span<const route> group_routes();
[[nodiscard]] std::span<const route> history_routes();
[[nodiscard]] std::span<const route> client_routes();
[[nodiscard]] std::span<const route> topic_routes();
[[nodiscard]] std::span<const route> mirror_routes();
[[nodiscard]] std::span<const route> remote_routes();
[[nodiscard]] std::span<const route> record_routes();
[[nodiscard]] std::span<const route> change_routes();

} // namespace lance::actors::console
