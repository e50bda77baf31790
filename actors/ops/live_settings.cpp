#include "actors/ops/live_settings.hpp"

#include "actors/auth/gate.hpp"
#include "actors/auth/trusted_issuers.hpp"
#include "actors/messages/caller.hpp"
#include "actors/ops/http_origin.hpp"
#include "config/keys.hpp"
#include "config/print.hpp"
#include "config/values.hpp"
#include "runtime/log.hpp"
#include "runtime/nearest.hpp"

namespace lance::actors {

namespace {

bool live(const config::key& key) {
  return key.section == "quota" || (key.section == "log" && key.name == "level");
}

std::string_view name_of(http_deed what) {
  switch (what) {
  case http_deed::see_config:
    return "see_config";
  case http_deed::change_config:
    return "change_config";
  case http_deed::make_ready:
    return "make_ready";
  case http_deed::see_names:
    return "see_names";
  default:
    return "make_unready";
  }
}

std::vector<std::string> live_paths() {
  std::vector<std::string> paths;
  for (const auto& key : config::keys())
    if (live(key))
      paths.push_back(key.path());
  return paths;
}

} // namespace

quota_limits quota_limits_of(const config::quota_section& quota) {
  return {quota.ingest_bytes_per_s, quota.fetch_bytes_per_s, quota.topic_ingest_bytes_per_s,
          quota.topic_fetch_bytes_per_s, quota.connections};
}

live_settings::judgement live_settings::judge(const http_request& request, http_deed what,
                                              std::string& who, std::string& why) const {
  using runtime::counter;
  constexpr std::string_view scheme = "Bearer ";
  const auto authorization = request.authorization;
  const auto book = access_.current();
  const bool names = what == http_deed::see_names;
  const bool changes = what != http_deed::see_config && !names;
  if (names && !names_need_token_)
    return {};
  who = book->enabled ? caller{}.name() : "an unauthenticated request";
  if (changes && from_foreign_page(request)) {
    why = "this request comes from a web page of another origin, which cannot change settings";
    return {403, counter::auth_not_authorized};
  }
  if (!book->enabled) {
    if (!changes)
      return {};
    if (!request.on_this_machine)
      why = "without authentication, changes are accepted only from this machine: send the request "
            "from there to 127.0.0.1, by HTTP/1.1 and without a proxy, or set auth.enabled and "
            "send a token";
    else if (to_foreign_host(request.host, request.machine))
      why = "the Host header does not name this machine: send the request to 127.0.0.1";
    else
      return {};
    return {403, counter::auth_not_authenticated};
  }
  if (!authorization.starts_with(scheme)) {
    why = "send a token: Authorization: Bearer <token>";
    return {401, counter::auth_not_authenticated};
  }
  std::string name;
  const auto token = as_bytes(authorization.substr(scheme.size()));
  auto verdict = book->tokens.judge(token, clock_.wall_ns() / s_in_ns, name);
  client_login login{.user = name};
  if (verdict == cluster::token_verdict::unknown && book->issuers != nullptr &&
      looks_like_jwt(as_text(token))) {
    auto judged = book->issuers->judge(as_text(token), *book,
                                       {clock_.wall_ns() / ms_in_ns, clock_.steady_ns()});
    login = std::move(judged.login);
    if (judged.outcome != bearer_outcome::accepted) {
      if (!login.user.empty())
        who = wire::user_identity(login.user);
      why = std::move(judged.reason);
      return {judged.outcome == bearer_outcome::refused ? 401 : 503,
              judged.expired ? counter::auth_expired_token : counter::auth_issuer_token};
    }
    verdict = cluster::token_verdict::known;
  }
  if (verdict == cluster::token_verdict::unknown && !book->complete) {
    why = "the cluster's users are being loaded; try again";
    return {503, counter::auth_unknown_token};
  }
  if (verdict == cluster::token_verdict::unknown) {
    why = "unknown token";
    return {401, counter::auth_unknown_token};
  }
  const auto bearer = book->with_login({{}, false, std::string{request.address}}, login);
  who = bearer.name();
  if (verdict == cluster::token_verdict::expired) {
    why = "the token has expired";
    return {401, counter::auth_expired_token};
  }
  if (what == http_deed::see_config && !book->complete)
    return {}; // An operator needs the configuration most when the node finds no cluster.
  if (!book->complete) {
    why = "the cluster's ACLs are being loaded; try again";
    return {503, counter::auth_not_authorized};
  }
  namespace rights = cluster::rights;
  const authorizer client{*book, bearer};
  // auth.write_only does not open what http.names_need_token protects.
  const auto sees_all = [&](cluster::needed_right right) {
    right.changes = true;
    return client.has_on_all(right);
  };
  const bool switches = what == http_deed::make_ready || what == http_deed::make_unready;
  if (names      ? sees_all(rights::describe_topic) && sees_all(rights::describe_group)
      : switches ? client.has(rights::alter_cluster)
      : changes  ? client.has(rights::alter_cluster_configs)
                 : client.has(rights::describe_cluster_configs))
    return {};
  why = names      ? "this takes a right on all topics (lnc acl)"
        : !changes ? "this takes the ACL DescribeConfigs on the cluster, or a rule (lnc acl)"
                   : "this takes the right of administration on all topics (lnc acl)";
  return {403, counter::auth_not_authorized};
}

int live_settings::admit(const http_request& request, http_deed what, std::string& who,
                         std::string& why) {
  const auto judged = judge(request, what, who, why);
  const bool allowed = judged.status == 200;
  const bool switches = what == http_deed::make_ready || what == http_deed::make_unready;
  if (allowed && !switches) // a change is told with what it changed
    return judged.status;
  const std::scoped_lock lock{guard_};
  if (!allowed) {
    metrics_.add(runtime::counter::errors_auth);
    metrics_.add(judged.reason);
    if (!refusals_told_.take(clock_.steady_ns()))
      return judged.status;
  }
  runtime::log(allowed ? runtime::log_level::info : runtime::log_level::warning, "audit",
               {{"identity", who},
                {"command", name_of(what)},
                {"topic", ""},
                {"outcome", allowed ? "allowed" : why},
                {"address", request.address}});
  return judged.status;
}

config::loaded live_settings::in_force() const {
  auto now = loaded_;
  const auto adopt = [&now](const char* path, auto& known, auto current) {
    if (known == current)
      return;
    known = current;
    now.origins[*config::find_key(path)] = {config::source::flag, 0, "SIGHUP"};
  };
  adopt("log.level", now.values.log.level,
        static_cast<config::log_level>(runtime::log_level_in_force()));
  adopt("log.format", now.values.log.format,
        static_cast<config::log_format>(runtime::log_format_in_force()));
  return now;
}

std::string live_settings::change(const std::vector<std::pair<std::string, std::string>>& wanted,
                                  const std::string& who) {
  const std::scoped_lock lock{guard_};
  const auto before = in_force();
  auto next = before;
  bool logs = false;
  for (const auto& [path, text] : wanted) {
    const auto found = config::find_key(path);
    if (!found) {
      const auto near = runtime::nearest(path, live_paths());
      return path + " is not a key" + (near.empty() ? "" : "; did you mean " + near + "?");
    }
    const auto& key = config::keys()[*found];
    if (!live(key))
      return path +
             " takes effect only at a start: set it in the configuration and restart the node";
    if (const auto complaint = config::assign(key, next.values, text, true); !complaint.empty())
      return path + " " + complaint;
    next.origins[*found] = {config::source::flag, 0, "the admin API"};
    logs = logs || key.section == "log";
  }
  for (const auto& [path, text] : wanted) {
    const auto& key = config::keys()[*config::find_key(path)];
    runtime::log(runtime::log_level::warning, "setting_changed",
                 {{"identity", who},
                  {"key", path},
                  {"from", config::to_toml(key, before.values)},
                  {"to", config::to_toml(key, next.values)}});
  }
  loaded_ = std::move(next);
  quotas_.set(quota_limits_of(loaded_.values.quota), clock_.steady_ns());
  if (logs)
    runtime::configure_log(static_cast<runtime::log_level>(loaded_.values.log.level),
                           static_cast<runtime::log_format>(loaded_.values.log.format));
  return {};
}

std::string live_settings::text() const {
  const std::scoped_lock lock{guard_};
  return config::print_config(in_force());
}

} // namespace lance::actors
