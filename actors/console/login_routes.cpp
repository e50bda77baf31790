#include "actors/console/login_routes.hpp"

#include <algorithm>
#include <mutex>

#include "actors/auth/audit_log.hpp"
#include "actors/auth/sasl_mechanism.hpp"
#include "actors/auth/trusted_issuers.hpp"
#include "actors/clients/client_table.hpp"
#include "actors/clients/report_service.hpp"
#include "actors/console/admission.hpp"
#include "client/admin/node_reports.hpp"

namespace lance::actors::console {

namespace {

constexpr std::string_view session_cookie_name = "lance_session";
constexpr std::string_view console_client_id = "console";
/// A node tells the others of a logout with this kind of report. The query is the second of the
/// session's expiry, as 8 bytes in little endian, and the SHA-256 of its cookie.
constexpr std::string_view logout_report = "logout";
using logout_query = std::array<std::byte, 8 + sizeof(runtime::secret_hash)>;

std::optional<runtime::scram_hash> only_hash_of_listeners(const config::config& values) {
  std::vector<std::string_view> offered;
  for (const auto& each : values.listeners) {
    if (!each.has_sasl())
      continue;
    if (each.mechanisms.empty())
      return std::nullopt;
    offered.insert(offered.end(), each.mechanisms.begin(), each.mechanisms.end());
  }
  return only_scram_hash(offered);
}

void audit_session(const visitor& client, std::string_view command) {
  audit_log::allowed({.identity = client.who.name(),
                      .client_id = console_client_id,
                      .address = client.from.address,
                      .command = command,
                      .outcome = "allowed"});
}

http_answer with_cookie(http_answer answer, const visitor& client, const std::string& value,
                        std::uint64_t lifetime_s) {
  answer.headers.emplace_back(
      "Set-Cookie", std::string{session_cookie_name} + '=' + value +
                        "; Path=" + client.cookie_path + "; Max-Age=" + std::to_string(lifetime_s) +
                        "; HttpOnly; SameSite=Strict" + (client.from.encrypted ? "; Secure" : ""));
  return answer;
}

// The hint depends only on the configuration, so it does not show whether a user exists.
login_refusal with_listener_hint(login_refusal refusal, const config::config& values) {
  if (refusal.status == 401 &&
      std::ranges::any_of(values.listeners, [](const auto& each) { return !each.users.empty(); }))
    refusal.reason += "; users of a JAAS configuration are valid only on their listener: create a "
                      "user for the console with lnc user set";
  return refusal;
}

caller caller_by_certificate(const visitor& client) {
  const auto& from = client.from;
  caller who{{}, false, from.address};
  for (const auto& each : from.certificate_names)
    who.identities.push_back(wire::certificate_identity(each));
  if (!has_subject_to_map(*client.book, from))
    return who;
  if (auto login = client.book->login_of_subject(from.certificate_subject))
    return client.book->with_login(std::move(who), *std::move(login));
  if (client.book->follows_kafka())
    who.identities.clear(); // Kafka rejects a certificate that no mapping rule gives a user.
  return who;
}

bool all_nodes_take(const client::connection_options& node, const logout_query& query) {
  client::admin servers{node};
  const auto reports = client::ask_nodes(
      servers, {.kind = std::string{logout_report}, .query = std::string{as_text(query)}});
  return reports && std::ranges::all_of(*reports, [](const auto& each) {
           // A node without a console does not know the kind, and takes no cookie either.
           return each.status == wire::report_status::ok ||
                  each.status == wire::report_status::unsupported;
         });
}

json sentence_or_null(const std::optional<std::string>& sentence) {
  return sentence ? json(*sentence) : json();
}

std::vector<issuer_status> issuers_with_sign_on(const access_book& book) {
  if (!book.enabled || book.issuers == nullptr)
    return {};
  auto issuers = book.issuers->statuses();
  std::erase_if(issuers, [](const auto& each) { return each.settings->client_id.empty(); });
  return issuers;
}

bool is_issuer_token(const access_book& book, std::string_view token) {
  std::string name;
  return book.issuers != nullptr && looks_like_jwt(token) &&
         book.tokens.judge(as_bytes(token), 0, name) == cluster::token_verdict::unknown;
}

json describe_issuer(const issuer_status& issuer) {
  const auto address = [](const std::string& url) { return url.empty() ? json() : json(url); };
  const auto& settings = *issuer.settings;
  return {{"url", settings.url},
          {"title", settings.title.empty() ? settings.url : settings.title},
          {"client_id", settings.client_id},
          {"client_secret", settings.public_client_secret},
          {"scopes", settings.scopes},
          {"parameters", settings.parameters},
          {"authorization_endpoint", address(issuer.endpoints.authorization)},
          {"token_endpoint", address(issuer.endpoints.token)}};
}

} // namespace

std::vector<std::string> token_endpoints(const access_book& book) {
  std::vector<std::string> addresses;
  for (const auto& each : issuers_with_sign_on(book))
    if (!each.endpoints.token.empty())
      addresses.push_back(each.endpoints.token);
  return addresses;
}

/// Shows failed logins in the metrics, the audit log and the list of refused clients.
class failed_logins {
 public:
  explicit failed_logins(const surroundings& with) : with_(with) {}

  void note(login_fault why, std::string_view user, std::string_view address) {
    constexpr std::array reasons{"unknown_token", "expired_token", "unknown_user",
                                 "wrong_password"};
    const std::string reason = reasons.at(static_cast<std::size_t>(why));
    auto message = reason;
    std::ranges::replace(message, '_', ' ');
    record(reason, message,
           why == login_fault::expired_token ? runtime::counter::auth_expired_token
                                             : runtime::counter::auth_unknown_token,
           user, address);
  }

  void record(const std::string& reason, const std::string& message, runtime::counter counted,
              std::string_view user, std::string_view address) {
    const std::string name{user.substr(0, cluster::user_name_bytes_max)};
    with_.clients.refuse({.address = std::string{address},
                          .user = name,
                          .client_id = std::string{console_client_id},
                          .reason = reason,
                          .message = message});
    const std::scoped_lock lock{guard_};
    with_.metrics.add(runtime::counter::errors_auth);
    with_.metrics.add(counted);
    audit_.refused({.identity = name.empty() ? caller{}.name() : wire::user_identity(name),
                    .client_id = console_client_id,
                    .address = address,
                    .command = "login",
                    .outcome = "login failed: " + message},
                   budget_, with_.time.steady_ns());
  }

 private:
  const surroundings& with_;
  std::mutex guard_;
  audit_log audit_;
  audit_budget budget_;
};

login_routes::login_routes(const surroundings& with)
    : with_(with), failures_(std::make_shared<failed_logins>(with)),
      sessions_(std::make_shared<sessions>(
          with.time, with.access.logins(), with.values.console.session_s,
          std::bind_front(&failed_logins::note, failures_), only_hash_of_listeners(with.values))) {
  with.reports.provide(std::string{logout_report},
                       [all = sessions_](const report_call& call) -> result<std::string> {
                         if (!call.who.node)
                           return fail(errc::not_authorized);
                         const auto query = as_bytes(call.query);
                         if (query.size() != sizeof(logout_query))
                           return fail(errc::invalid_request);
                         session_id ended{load_le<std::uint64_t>(query.data()), {}};
                         std::ranges::copy(query.last(ended.second.size()), ended.second.begin());
                         all->end(ended);
                         return {};
                       });
}

login_result<std::string> login_routes::token_name(const http_message& asked, visitor& client) {
  constexpr std::string_view scheme = "bearer ";
  constexpr std::size_t cookies_max = 4; // Consoles under other paths of the host have their own.
  const bool bearer = http_lower_case(asked.authorization).starts_with(scheme);
  auto cookies = asked.cookies(session_cookie_name);
  cookies.resize(std::min(cookies.size(), cookies_max));
  if (const auto why = why_no_login(with_.values, client.from))
    return tl::unexpected{login_refusal{bearer ? 403 : 401, *why}};
  if (bearer)
    return sessions_->check_token(*client.book, asked.authorization.substr(scheme.size()),
                                  client.from.address);
  login_refusal refusal{401, "log in, or send a token: Authorization: Bearer <token>"};
  for (const auto& each : cookies) {
    const auto resumed = sessions_->resume(*client.book, each, client.from.address);
    if (resumed)
      return client.session.emplace(*resumed).name;
    refusal = resumed.error();
  }
  return tl::unexpected{refusal};
}

login_result<bool> login_routes::identify_by_issuer(const http_message& asked, visitor& client) {
  constexpr std::string_view scheme = "bearer ";
  const auto& book = *client.book;
  const std::string_view header = asked.authorization;
  if (http_lower_case(header.substr(0, scheme.size())) != scheme)
    return false;
  const auto token = header.substr(scheme.size());
  if (!is_issuer_token(book, token))
    return false;
  if (const auto why = why_no_login(with_.values, client.from))
    return tl::unexpected{login_refusal{403, *why}};
  const auto now_ns = with_.time.steady_ns();
  auto verdict = book.issuers->judge(token, book, {with_.time.wall_ns() / ms_in_ns, now_ns});
  if (verdict.outcome == bearer_outcome::accepted) {
    client.who = book.with_login(std::move(client.who), std::move(verdict.login));
    return true;
  }
  if (verdict.outcome != bearer_outcome::refused)
    return tl::unexpected{login_refusal{503, std::move(verdict.reason)}};
  failures_->record(verdict.expired ? "expired_token" : "login_failed", verdict.reason,
                    verdict.expired ? runtime::counter::auth_expired_token
                                    : runtime::counter::auth_issuer_token,
                    verdict.login.user, client.from.address);
  return tl::unexpected{
      login_refusal{401, std::move(verdict.reason), now_ns + failed_login_delay_ns}};
}

login_result<void> login_routes::identify(const http_message& asked, visitor& client) {
  client.who = caller_by_certificate(client);
  if (!client.book->enabled)
    return {};
  const auto by_issuer = identify_by_issuer(asked, client);
  if (!by_issuer)
    return tl::unexpected{by_issuer.error()};
  if (*by_issuer)
    return {};
  const auto name = token_name(asked, client);
  if (name)
    client.who = client.book->with_login(client.who, client_login{.user = *name});
  else if (!client.who.known() || name.error().not_before_ns != 0) // A wrong secret is reported.
    return tl::unexpected{name.error()};
  return {};
}

http_answer login_routes::describe(const visitor& client) const {
  const auto& values = with_.values;
  const bool authentication = client.book->enabled;
  json body{{"authentication", authentication},
            {"identity", client.who.known() ? json(client.who.name()) : json()},
            {"expires_ms", client.session ? json(client.session->expires_s * 1000) : json()},
            {"login_refusal",
             authentication ? sentence_or_null(why_no_login(values, client.from)) : json()}};
  if (const auto& login = client.who.login; login && login->end_ms != 0)
    body["expires_ms"] = login->end_ms;
  for (const auto& each : issuers_with_sign_on(*client.book))
    body["issuers"].push_back(describe_issuer(each));
  if (!authentication || client.who.known())
    body.update({{"records_refusal", sentence_or_null(why_no_records(values, client.from))},
                 {"changes_refusal", sentence_or_null(why_no_changes(values, client.from))},
                 {"hide_payloads", values.console.hide_payloads},
                 {"node", values.node.id},
                 {"version", LANCE_VERSION}});
  return json_answer(std::move(body));
}

login_result<http_answer> login_routes::log_in(const request& asked, visitor client) {
  if (!client.book->enabled)
    return answer_refusal(400, "this node needs no login: auth.enabled is false");
  if (const auto why = why_no_login(with_.values, client.from))
    return answer_refusal(403, *why);
  const auto token = asked.text("token");
  const auto password = asked.text("password");
  if (!asked.query.empty() || (!token && !password)) // Proxies write queries to their logs.
    return answer_refusal(400,
                          R"(send {"token"} or {"user","password"} in the body, and no query)");
  if (token && is_issuer_token(*client.book, *token))
    return answer_refusal(401, "an issuer's token gets no cookie: send it with each request, as "
                               "Authorization: Bearer <token>");
  const auto& address = client.from.address;
  const auto cookie =
      token ? sessions_->log_in(*client.book, {}, *token, address)
            : sessions_->log_in(*client.book, asked.text("user").value_or(""), *password, address);
  if (!cookie)
    return tl::unexpected{token ? cookie.error()
                                : with_listener_hint(cookie.error(), with_.values)};
  client.who =
      client.book->with_login(caller_by_certificate(client), client_login{.user = cookie->name});
  client.session = *cookie;
  audit_session(client, "login");
  return with_cookie(describe(client), client, cookie->text(), with_.values.console.session_s);
}

http_answer login_routes::log_out(const visitor& client, const client::connection_options& node) {
  bool everywhere = true;
  if (client.session) {
    const auto id = id_of(*client.session);
    sessions_->end(id);
    audit_session(client, "logout");
    logout_query query;
    store_le(query.data(), id.first);
    std::ranges::copy(id.second, query.end() - id.second.size());
    everywhere = node.dial && all_nodes_take(node, query);
  }
  return with_cookie(json_answer({{"on_all_nodes", everywhere}}), client, {}, 0);
}

} // namespace lance::actors::console
