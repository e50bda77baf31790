#include "client/cli/servers/saved_login.hpp"

#include <filesystem>

#include <nlohmann/json.hpp>

#include "client/cli/input/plain_file.hpp"
#include "client/cli/servers/saved_contexts.hpp"
#include "runtime/clock.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/types.hpp"
#include "runtime/user_file.hpp"

namespace lance::client::cli {

namespace {

/// An issuer that is away delays the connections of all commands at most once in this time.
constexpr std::uint64_t refresh_retry_ms = 15'000;

std::string path_of_login(const std::string& context_name) {
  return std::filesystem::path{path_of_contexts()}.parent_path() / "logins" /
         (context_name + ".json");
}

void visit_login(auto& login, auto member) {
  member("servers", login.servers);
  member("client_id", login.issuer.client_id);
  member("client_secret", login.issuer.client_secret);
  member("uses_id_token", login.uses_id_token);
  member("refresh_scopes", login.refresh_scopes);
  member("issuer_ca", login.issuer.ca_file);
  member("token_endpoint", login.issuer.addresses.token);
  member("revocation_endpoint", login.issuer.addresses.revocation);
  member("access_token", login.token.text);
  member("refresh_token", login.refresh_token);
  member("refresh_at_ms", login.token.refresh_at_ms);
  member("end_ms", login.token.end_ms);
}

tl::unexpected<failure> login_file_failure(const std::string& path, const std::string& why) {
  return refuse(errc::bad_config, path + ": " + why);
}

outcome<saved_login> read_login_file(const std::string& path) {
  const auto text = runtime::read_text_file(path, 2 * MiB);
  if (!text)
    return login_file_failure(path, describe_error(text.error()) + "; run 'lnc login'");
  try {
    auto object = nlohmann::json::parse(*text);
    object.emplace("client_secret", ""); // Files of version 0.5.0 lack these three fields.
    object.emplace("uses_id_token", false);
    object.emplace("refresh_scopes", "");
    saved_login login;
    visit_login(login, [&object](const char* name, auto& value) { object.at(name).get_to(value); });
    return login;
  } catch (const nlohmann::json::exception&) { // The exception's text may quote a token.
    return login_file_failure(path, "the file is damaged; run 'lnc login' or 'lnc logout'");
  }
}

outcome<> write_login_file(const std::string& path, const saved_login& login) {
  nlohmann::json object;
  visit_login(login, [&object](const char* name, const auto& value) { object[name] = value; });
  const auto text = object.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
  if (const auto written = replace_private_file(path, text); !written)
    return login_file_failure(path, describe_error(written.error()));
  return {};
}

outcome<runtime::user_file_lock> lock_login_file(const std::string& path) {
  auto held = runtime::user_file_lock::take(path, true);
  if (!held)
    return login_file_failure(path, describe_error(held.error()));
  return *std::move(held);
}

// The lock lasts through the refresh, because an issuer may accept each refresh token only once.
outcome<std::string> current_saved_token(const std::string& context_name,
                                         const std::string& servers) {
  const auto now_ms = [] { return runtime::real_clock{}.wall_ns() / ms_in_ns; };
  const auto ended = [&context_name](const std::string& why) {
    return refuse(errc::not_authenticated,
                  why + ": run 'lnc --context " + context_name + " login'");
  };
  const auto path = path_of_login(context_name);
  const auto held = lock_login_file(path);
  if (!held)
    return tl::unexpected{held.error()};
  auto login = read_login_file(path);
  if (!login)
    return tl::unexpected{login.error()};
  if (login->servers != servers)
    return ended("the saved login is for " + login->servers + ", not for " + servers);
  auto& token = login->token;
  if (now_ms() < (login->refresh_token.empty() ? token.end_ms : token.refresh_at_ms))
    return token.text;
  if (login->refresh_token.empty())
    return ended("the token has expired, and the issuer gave no refresh token");
  const auto fresh = login->issuer.refresh(login->refresh_token, login->refresh_scopes);
  const bool expired = now_ms() >= token.end_ms;
  if (!fresh && fresh.error().code == errc::not_authenticated)
    return ended(fresh.error().sentence);
  if (!fresh && expired)
    return tl::unexpected{fresh.error()};
  issued_token next; // OpenID Connect lets an issuer omit the ID token from a refresh.
  if (fresh) {
    login->refresh_token = fresh->refresh;
    next = login->uses_id_token ? fresh->id : fresh->access;
  }
  if (next.text.empty())
    token.refresh_at_ms = std::min(now_ms() + refresh_retry_ms, token.end_ms);
  else
    token = next;
  if (const auto written = write_login_file(path, *login); !written)
    return tl::unexpected{written.error()};
  if (next.text.empty() && expired)
    return ended(std::string{"the token has expired, and the issuer's refresh gave no "} +
                 (login->uses_id_token ? "ID token" : "JWT"));
  return token.text;
}

} // namespace

bool has_saved_login(const std::string& context_name) {
  std::error_code ignored;
  return std::filesystem::exists(path_of_login(context_name), ignored);
}

outcome<> save_login(const std::string& context_name, const saved_login& login) {
  const auto path = path_of_login(context_name);
  std::error_code fault;
  std::filesystem::create_directories(std::filesystem::path{path}.parent_path(), fault);
  if (fault)
    return login_file_failure(path, "cannot create the directory: " + fault.message());
  const auto held = lock_login_file(path);
  if (!held)
    return tl::unexpected{held.error()};
  return write_login_file(path, login);
}

outcome<std::optional<std::string>> end_saved_login(const std::string& context_name) {
  const auto path = path_of_login(context_name);
  const auto held = lock_login_file(path);
  if (!held)
    return tl::unexpected{held.error()};
  const auto login = read_login_file(path);
  if (const auto removed = runtime::remove_user_file(path); !removed)
    return login_file_failure(path, describe_error(removed.error()));
  const std::string not_revoked = "the refresh token was deleted, but not revoked: ";
  if (!login)
    return not_revoked + "its file could not be read";
  if (!login->refresh_token.empty())
    if (const auto revoked = login->issuer.revoke(login->refresh_token); !revoked)
      return not_revoked + revoked.error().sentence;
  return std::nullopt;
}

token_function token_of_saved_login(std::string context_name, std::string servers) {
  return std::bind_front(current_saved_token, std::move(context_name), std::move(servers));
}

} // namespace lance::client::cli
