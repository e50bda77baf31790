#include "actors/console/site.hpp"

#include <algorithm>
#include <atomic>
#include <exception>

#include "actors/console/admission.hpp"
#include "actors/console/answer_cache.hpp"
#include "actors/console/exchange.hpp"
#include "actors/console/login_routes.hpp"
#include "actors/console/node_routes.hpp"
#include "actors/console/partition_rates.hpp"
#include "actors/net/own_node.hpp"
#include "actors/ops/http_origin.hpp"
#include "actors/ops/http_socket.hpp"
#include "actors/ops/http_workers.hpp"
#include "actors/ops/node_settings.hpp"
#include "client/schemas/registry.hpp"
#include "runtime/shell_word.hpp"

namespace lance::actors::console {

namespace {

/// A request may wait so long for a worker, and its handler may then take as long again.
constexpr std::chrono::seconds site_patience{10};
constexpr std::size_t site_waiting_max = 256;
constexpr std::string_view now_path = "/api/now";
constexpr std::string_view session_path = "/api/session";
constexpr std::string_view login_path = "/api/login";
constexpr std::string_view logout_path = "/api/logout";

const asset* find_asset(std::string_view path) {
  const auto found = std::ranges::find(assets(), path, &asset::path);
  return found != assets().end() ? &*found : nullptr;
}

const route* find_site_route(std::string_view path, bool posts) {
  for (const auto table : {now_routes(), node_routes(), access_routes(), group_routes(),
                           history_routes(), client_routes(), topic_routes(), mirror_routes(),
                           remote_routes(), record_routes(), change_routes()})
    for (const auto& each : table)
      if (each.path == path && each.kind != (posts ? route_kind::overview : route_kind::change))
        return &each;
  return nullptr;
}

/// Returns no methods for an unknown path.
std::vector<std::string_view> methods_of_path(std::string_view path) {
  std::vector<std::string_view> methods;
  if (path == session_path || find_site_route(path, false) != nullptr)
    methods = {"GET", "HEAD"};
  if (path == login_path || path == logout_path || find_site_route(path, true) != nullptr)
    methods.emplace_back("POST");
  return methods;
}

std::optional<http_answer> refuse_method(std::string_view path, std::string_view method) {
  const auto methods = methods_of_path(path);
  if (methods.empty())
    return answer_error(404);
  if (std::ranges::find(methods, method) != methods.end())
    return std::nullopt;
  std::string allowed;
  for (const auto each : methods)
    allowed.append(allowed.empty() ? "" : ", ").append(each);
  auto answer = answer_refusal(405, "this path takes " + allowed);
  answer.headers.emplace_back("Allow", allowed);
  return answer;
}

void send_answer(const http_reply& reply, login_result<http_answer> answer) {
  const auto not_before_ns = answer ? 0 : answer.error().not_before_ns;
  if (!answer)
    answer = answer_refusal(answer.error().status, answer.error().reason);
  reply(std::make_shared<const http_answer>(with_security_headers(*std::move(answer))),
        not_before_ns);
}

http_answer console_busy() {
  return answer_refusal(503, "the console of this node is busy; try again, or open another node");
}

http_answer node_not_serving(const health& state) {
  return answer_refusal(503, state.draining
                                 ? "this node is stopping: open another node"
                                 : "this node is starting; try again, or open another node");
}

/// Returns everything that an answer may depend on. No part can hold a line feed but the last one.
std::string cache_key(const route& to, const http_message& asked, const request& made,
                      const visitor& client) {
  const auto& book = *client.book;
  auto key = std::string{to.path} + '\n' + asked.query + '\n' + made.lnc_options + '\n' +
             (made.serves_records ? "records\n" : "\n");
  if (!book.enabled)
    return key;
  // Only ACLs can depend on the address. Two tokens of one user may have different groups.
  key +=
      std::to_string(book.edition) + '\n' + (book.acls.empty() ? "" : client.from.address) + '\n';
  for (const auto& each : client.who.identities)
    key += std::to_string(each.size()) + ' ' + each;
  return key;
}

std::unique_ptr<client::schemas::registry> open_registry(const config::config& values) {
  if (values.registry.url.empty() || values.console.hide_payloads)
    return nullptr;
  return std::make_unique<client::schemas::registry>(client::schemas::registry_options{
      values.registry.url, values.registry.user, values.registry.password_file, values.registry.ca,
      std::chrono::seconds{2}});
}

class site final : public http_site {
 public:
  explicit site(surroundings with) : with_(std::move(with)) {
    provide_process_usage(with_.reports);
  }
  ~site() override {
    stopped_ = true;
    end_.wake();
  }

  [[nodiscard]] bool serves(std::string_view path) const override {
    return (!prefix_.empty() && path == prefix_) || has_path(without_prefix(path));
  }
  void serve(http_message asked, const http_peer& peer, http_reply reply) override;

 private:
  [[nodiscard]] static bool has_path(std::string_view path) {
    return find_asset(path) != nullptr || !methods_of_path(path).empty();
  }
  /// A proxy may pass the prefix on, or strip it.
  [[nodiscard]] std::string_view without_prefix(std::string_view path) const {
    return path.starts_with(prefix_) && !has_path(path) ? path.substr(prefix_.size()) : path;
  }
  void serve_json(std::string_view path, const http_message& asked, visitor client,
                  const http_reply& reply);
  void serve_route(const route& to, const http_message& asked, const visitor& client,
                   const http_reply& reply);
  [[nodiscard]] http_answer run(const route& to, const http_message& asked, request& made,
                                client::deadline begin_by);
  [[nodiscard]] client::connection_options
  connect_as(std::shared_ptr<const delegated_caller> who) const;
  [[nodiscard]] std::string lnc_options(const http_message& asked, const provenance& from) const;

  const surroundings with_;
  const std::string prefix_ = with_.values.console.path_prefix.substr(
      0, with_.values.console.path_prefix.find_last_not_of('/') + 1);
  const std::string machine_name_ = host_name_here();
  const provenance_rules rules_{with_.values, machine_name_};
  login_routes logins_{with_};
  answer_cache cache_;
  const std::unique_ptr<client::schemas::registry> registry_ = open_registry(with_.values);
  partition_rates rates_;
  client::wakeup end_;
  std::atomic<bool> stopped_{false};
  // Each kind of work has its own threads, so that searches never hold up the first page, and
  // neither holds up a change. The pools are the last members, because their jobs use all others.
  http_workers for_now_{4, site_waiting_max, "console-now"};
  http_workers for_overviews_{4, site_waiting_max, "console"};
  http_workers for_records_{2, site_waiting_max, "console-records"};
  http_workers for_changes_{2, site_waiting_max, "console-change"};
  http_workers for_logins_{1, site_waiting_max, "console-login"};
};

void site::serve(http_message asked, const http_peer& peer, http_reply reply) {
  const auto path = without_prefix(asked.path);
  if (path.empty()) // The relative links of the page need the slash.
    return send_answer(reply, http_answer{307, "text/plain", {}, {{"Location", prefix_ + '/'}}});
  if (const auto* file = find_asset(path))
    return reply(std::make_shared<const http_answer>(with_security_headers(
                     asset_answer(*file, asked), token_endpoints(*with_.access.current()))),
                 0);
  if (asked.host.empty() && !asked.version_1_0) // Only probes and scrapers may leave it out.
    return send_answer(reply, answer_refusal(400, "a request by HTTP/1.1 needs the header Host"));
  auto from = rules_.judge(asked, peer);
  auto book = with_.access.current();
  if (const auto why = why_no_json(with_.values, from))
    return send_answer(reply, answer_refusal(403, *why));
  if (const auto why = why_certificate_is_rejected(with_.values, *book, from))
    return send_answer(reply, answer_refusal(403, *why));
  if (auto refusal = refuse_method(path, asked.method))
    return send_answer(reply, *std::move(refusal));
  const bool below_prefix = from.proxied || path != asked.path;
  serve_json(path, asked, {std::move(from), std::move(book), below_prefix ? prefix_ + '/' : "/"},
             reply);
}

void site::serve_json(std::string_view path, const http_message& asked, visitor client,
                      const http_reply& reply) {
  const auto* to = find_site_route(path, asked.method == "POST");
  if (path != login_path) {
    const auto known = logins_.identify(asked, client);
    const bool only_logged_out =
        !known && known.error().status == 401 && known.error().not_before_ns == 0;
    if (!known && (to != nullptr || !only_logged_out))
      return send_answer(reply, tl::unexpected{known.error()});
  }
  if (to != nullptr)
    return serve_route(*to, asked, client, reply);
  if (const auto read = read_parameters(asked); !read)
    return send_answer(reply, read.error());
  if (path == session_path)
    return send_answer(reply, logins_.describe(client));
  const auto log_in = [this, reply, client, asked] {
    send_answer(reply, logins_.log_in(*read_parameters(asked), client));
  };
  const auto log_out = [this, reply, client] {
    send_answer(reply, logins_.log_out(client, connect_as(nullptr)));
  };
  if (!(path == login_path ? for_logins_.submit(log_in) : for_changes_.submit(log_out)))
    send_answer(reply, console_busy());
}

void site::serve_route(const route& to, const http_message& asked, const visitor& client,
                       const http_reply& reply) {
  const auto& values = with_.values;
  const auto no_records = why_no_records(values, client.from);
  const auto why = to.kind == route_kind::change ? why_no_changes(values, client.from) : no_records;
  if (why && to.kind != route_kind::overview)
    return send_answer(reply, answer_refusal(403, *why));
  request made;
  made.node = connect_as(
      std::make_shared<const delegated_caller>(delegated_caller{client.who, client.book->edition}));
  if (!made.node.dial)
    return send_answer(reply, node_not_serving(with_.state));
  made.hides_payloads = values.console.hide_payloads;
  made.serves_records = !no_records;
  made.book = client.book;
  made.who = client.who;
  made.rates = &rates_;
  made.configured = node_settings_of(values);
  made.registry = registry_.get();
  made.lnc_options = lnc_options(asked, client.from);
  if (const auto* user = client.session ? client.book->tokens.find(client.session->name) : nullptr;
      user != nullptr && !user->passwords.empty())
    made.lnc_options += " --user " + runtime::shell_word(user->name);

  std::function<void(http_answer)> done = std::bind_front(send_answer, reply);
  if (to.shared_for.count() > 0 && asked.method != "POST") {
    const auto entry =
        cache_.join(cache_key(to, asked, made, client), reply, with_.time.steady_ns());
    if (entry == nullptr)
      return;
    done = [this, entry, &to](http_answer answer) {
      cache_.finish(*entry, with_security_headers(std::move(answer)),
                    with_.time.steady_ns() + client::ns_of(to.shared_for));
    };
  }
  auto& workers = to.path == now_path               ? for_now_
                  : to.kind == route_kind::overview ? for_overviews_
                  : to.kind == route_kind::records  ? for_records_
                                                    : for_changes_;
  const auto begin_by = client::deadline::after(site_patience);
  if (!workers.submit([this, &to, asked, done, begin_by, made = std::move(made)]() mutable {
        done(run(to, asked, made, begin_by));
      }))
    done(console_busy());
}

http_answer site::run(const route& to, const http_message& asked, request& made,
                      client::deadline begin_by) {
  if (begin_by.passed())
    return console_busy();
  // A request waits as text, because its parsed form can take forty times the memory.
  auto given = read_parameters(asked);
  if (!given)
    return given.error();
  made.query = std::move(given->query);
  made.body = std::move(given->body);
  made.node.until = client::deadline::after(site_patience);
  response answer;
  try {
    answer = to.handler(made);
  } catch (const std::exception& thrown) {
    answer = answer_refusal(500, thrown.what());
  }
  if (to.kind == route_kind::change && !made.flag("dry_run"))
    cache_.clear();
  return answer ? *std::move(answer) : failure_answer(answer.error());
}

// The options have no dialer while the node starts or stops.
client::connection_options site::connect_as(std::shared_ptr<const delegated_caller> who) const {
  auto dial = with_.state.draining ? nullptr : with_.dial_as(std::move(who));
  if (dial)
    dial = [this, inner = ending(std::move(dial), end_, stopped_)](const client::endpoint& where,
                                                                   client::deadline until) {
      auto line = inner(where, until);
      if (!line && stopped_)
        line.error().retriable = false; // A handler that retried would delay the node's exit.
      return line;
    };
  return to_own_node(std::move(dial), site_patience);
}

// A pasted command names its server, so that it cannot change the cluster of another context.
std::string site::lnc_options(const http_message& asked, const provenance& from) const {
  const auto listener = config::listeners_of(with_.values).front();
  const auto& advertised = listener.advertised;
  auto server = advertised.empty() ? with_.client_address : advertised;
  if (host_in(server) == "0.0.0.0" || host_in(server) == "::") {
    const auto host =
        from.proxied || asked.host.empty() ? machine_name_ : std::string{host_in(asked.host)};
    server.replace(0, server.rfind(':'),
                   host.find(':') == std::string::npos ? host : '[' + host + ']');
  }
  return "--server " + runtime::shell_word(server) + (listener.has_tls() ? " --tls" : "");
}

} // namespace

std::unique_ptr<http_site> make_site(surroundings with) {
  return std::make_unique<site>(std::move(with));
}

} // namespace lance::actors::console
