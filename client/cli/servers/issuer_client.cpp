#include "client/cli/servers/issuer_client.hpp"

#include <algorithm>
#include <cstdlib>
#include <future>
#include <map>
#include <thread>

#include <nlohmann/json.hpp>

#include "client/cli/input/units.hpp"
#include "client/net/deadline.hpp"
#include "client/records/text.hpp"
#include "runtime/http_client.hpp"
#include "runtime/http_url.hpp"
#include "runtime/secret.hpp"

namespace lance::client::cli {

namespace {

using oauth_form = std::map<std::string, std::string>;

constexpr std::size_t issuer_answer_bytes_max = 1 * MiB;
constexpr std::size_t issuer_cause_bytes_max = 300;
constexpr double issuer_seconds_max = 365 * 86'400;

struct issuer_answer {
  long status = 0;
  nlohmann::json body;
  std::uint64_t asked_ms = 0;

  [[nodiscard]] std::string text(const char* name) const {
    const auto found = body.find(name);
    return found != body.end() && found->is_string() ? found->get<std::string>() : std::string{};
  }
  /// Some issuers send numbers as text.
  [[nodiscard]] std::chrono::seconds seconds(const char* name, std::int64_t usual) const {
    const auto found = body.find(name);
    const double value = found != body.end() && found->is_number()
                             ? found->get<double>()
                             : std::strtod(text(name).c_str(), nullptr);
    return std::chrono::seconds{
        value >= 1 ? static_cast<std::int64_t>(std::min(value, issuer_seconds_max)) : usual};
  }
  [[nodiscard]] tl::unexpected<failure> refusal(const std::string& what) const {
    auto cause = text("error");
    if (const auto more = text("error_description"); !more.empty())
      cause += ": " + more;
    if (cause.empty())
      cause = "HTTP status " + std::to_string(status);
    return refuse(errc::not_authenticated,
                  what + " (" + printable_in_line(cause.substr(0, issuer_cause_bytes_max)) + ")");
  }
};

std::string form_text(const oauth_form& form) {
  std::string text;
  const auto append = [&text](std::string_view part) {
    for (const char c : part) {
      if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
          c == '-' || c == '.') {
        text += c;
      } else {
        text += '%';
        append_hex(text, as_bytes(std::string_view{&c, 1}));
      }
    }
  };
  for (const auto& [name, value] : form) {
    if (!text.empty())
      text += '&';
    append(name);
    text += '=';
    append(value);
  }
  return text;
}

/// Without a form the request is a GET.
outcome<issuer_answer> ask_issuer(const issuer_client& client, const std::string& url,
                                  oauth_form form = {}) {
  // A server or an issuer has named the address, and libcurl would also speak other protocols.
  if (!runtime::is_base_url(std::string_view{url}.substr(0, url.find('?'))))
    return refuse(errc::bad_config,
                  "the issuer's address must begin with https:// or http://, and have no user or "
                  "blank: " +
                      printable_in_line(url.substr(0, issuer_cause_bytes_max)));
  // The promise outlives the HTTP client, whose thread may still be inside set_value().
  std::promise<tl::expected<runtime::http_result, runtime::http_failure>> promised;
  auto awaited = promised.get_future();
  const auto http = runtime::http_client::start();
  if (!http)
    return refuse(errc::bad_config, http.error());
  if (!form.empty())
    form["client_id"] = client.client_id;
  if (!form.empty() && !client.client_secret.empty())
    form["client_secret"] = client.client_secret;
  const auto asked_ms = runtime::real_clock{}.wall_ns() / ms_in_ns;
  (*http)->get({.url = url,
                .headers = {"Accept: application/json"},
                .ca_file = client.ca_file,
                .body_bytes_max = issuer_answer_bytes_max,
                .form = form_text(form)},
               [&promised](auto answer) { promised.set_value(std::move(answer)); });
  const auto got = awaited.get();
  if (!got)
    return refuse(got.error().code,
                  "the request to the issuer at " + url + " failed: " + got.error().sentence);
  if (got->status >= 500 || got->status == 429)
    return refuse(errc::io_failed, "the issuer at " + url + " answers with the HTTP status " +
                                       std::to_string(got->status));
  return issuer_answer{got->status, nlohmann::json::parse(got->body, nullptr, false), asked_ms};
}

/// `expires_in` describes only the access token. The difference of the ID token's own times does
/// not depend on this machine's clock.
std::optional<std::chrono::seconds> id_token_lifetime(const std::string& token) {
  const auto begin = token.find('.') + 1;
  auto payload = token.substr(begin, token.rfind('.') - begin);
  std::ranges::replace(payload, '-', '+');
  std::ranges::replace(payload, '_', '/');
  payload.append((4 - payload.size() % 4) % 4, '=');
  const auto bytes = parse_base64(payload).value_or(std::vector<std::byte>{});
  auto claims = nlohmann::json::parse(as_text(bytes), nullptr, false);
  if (!claims.is_object() || !claims["exp"].is_number() || !claims["iat"].is_number())
    return std::nullopt;
  const auto seconds = claims["exp"].get<double>() - claims["iat"].get<double>();
  return std::chrono::seconds{
      static_cast<std::int64_t>(std::clamp(seconds, 1.0, issuer_seconds_max))};
}

issued_tokens tokens_in(const issuer_answer& answer) {
  constexpr std::int64_t assumed_lifetime_s = 300; // An issuer need not tell the lifetime.
  const auto token = [&answer](const std::string& text, std::chrono::seconds lifetime) {
    const auto lifetime_ms = ns_of(lifetime) / ms_in_ns;
    return issued_token{std::ranges::count(text, '.') == 2 ? text : std::string{},
                        answer.asked_ms + lifetime_ms / 2, answer.asked_ms + lifetime_ms};
  };
  const auto expires_in = answer.seconds("expires_in", assumed_lifetime_s);
  const auto id = answer.text("id_token");
  return {token(answer.text("access_token"), expires_in),
          token(id, id_token_lifetime(id).value_or(expires_in)), answer.text("refresh_token")};
}

std::string pkce_challenge(const std::string& verifier) {
  std::string text;
  append_base64(text, runtime::hash_secret(as_bytes(verifier)));
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

outcome<issued_tokens> await_approval(const issuer_client& client, const issuer_answer& device,
                                      const std::string& verifier) {
  constexpr std::chrono::seconds slower_by{5};
  constexpr std::chrono::seconds longest_wait{3600};
  auto interval = device.seconds("interval", 5);
  const auto until = deadline::after(std::min(device.seconds("expires_in", 600), longest_wait));
  failure last{errc::not_authenticated, false, {}, {}, "the code has expired: run 'lnc login'"};
  const auto expired = last;
  while (until.left() > interval) {
    std::this_thread::sleep_for(interval);
    const auto answer = ask_issuer(client, client.addresses.token,
                                   {{"grant_type", "urn:ietf:params:oauth:grant-type:device_code"},
                                    {"device_code", device.text("device_code")},
                                    {"code_verifier", verifier}});
    if (!answer && !answer.error().retriable)
      return tl::unexpected{answer.error()};
    last = answer ? expired : answer.error();
    if (!answer)
      continue;
    const auto fault = answer->text("error");
    if (answer->status == 200 && fault.empty())
      return tokens_in(*answer);
    if (fault == "slow_down")
      interval += slower_by;
    else if (fault != "authorization_pending")
      return answer->refusal("the issuer refused the login");
  }
  return tl::unexpected{std::move(last)};
}

} // namespace

outcome<> issuer_client::discover(const std::string& url) {
  const auto document =
      url.substr(0, url.find_last_not_of('/') + 1) + "/.well-known/openid-configuration";
  const auto found = ask_issuer(*this, document);
  if (!found)
    return tl::unexpected{found.error()};
  if (found->status != 200 || found->text("issuer") != url)
    return refuse(errc::bad_config, document + " does not describe the issuer " + url +
                                        " (HTTP status " + std::to_string(found->status) + ")");
  addresses = {found->text("device_authorization_endpoint"), found->text("token_endpoint"),
               found->text("revocation_endpoint")};
  if (addresses.device_authorization.empty() || addresses.token.empty())
    return refuse(errc::unsupported, "the issuer " + url +
                                         " does not offer the device flow: get a token in another "
                                         "way, and use --token-file");
  for (const auto& each : {addresses.device_authorization, addresses.token, addresses.revocation})
    if (url.starts_with("https://") && !each.empty() && !each.starts_with("https://"))
      return refuse(errc::bad_config,
                    "the issuer names an address without TLS: " + printable_in_line(each));
  return {};
}

outcome<issued_tokens> issuer_client::log_in(const wire::sign_on_issuer& issuer,
                                             const device_prompt& prompt) const {
  // Keycloak demands PKCE in this flow too if the console's client enforces it.
  const auto verifier = runtime::make_secret();
  if (!verifier)
    return refuse(errc::internal, "the system's random number generator failed");
  oauth_form form{{"scope", issuer.scopes},
                  {"code_challenge", pkce_challenge(*verifier)},
                  {"code_challenge_method", "S256"}};
  for (const auto& each : issuer.parameters)
    form.emplace(each.name, each.value);
  const auto device = ask_issuer(*this, addresses.device_authorization, std::move(form));
  if (!device)
    return tl::unexpected{device.error()};
  std::string page; // Google has its own name for the member.
  for (const auto* name : {"verification_uri_complete", "verification_uri", "verification_url"})
    if (page.empty())
      page = device->text(name);
  if (device->status != 200 || page.empty() || device->text("device_code").empty())
    return device->refusal("the issuer refused the device flow for the client '" + client_id + "'");
  prompt(printable_in_line(page), printable_in_line(device->text("user_code")));
  return await_approval(*this, *device, *verifier);
}

outcome<issued_tokens> issuer_client::refresh(const std::string& refresh_token,
                                              const std::string& scopes) const {
  oauth_form form{{"grant_type", "refresh_token"}, {"refresh_token", refresh_token}};
  if (!scopes.empty())
    form["scope"] = scopes;
  const auto answer = ask_issuer(*this, addresses.token, std::move(form));
  if (!answer)
    return tl::unexpected{answer.error()};
  // A proxy's page or a redirect is no verdict on the login, whose token may still be valid.
  if (answer->status != 200 && answer->text("error").empty())
    return refuse(errc::io_failed, "the issuer at " + addresses.token +
                                       " answers with the HTTP status " +
                                       std::to_string(answer->status));
  if (answer->status != 200)
    return answer->refusal("the issuer has ended the login");
  auto tokens = tokens_in(*answer);
  if (tokens.refresh.empty())
    tokens.refresh = refresh_token;
  return tokens;
}

outcome<> issuer_client::revoke(const std::string& refresh_token) const {
  if (addresses.revocation.empty())
    return refuse(errc::unsupported, "the issuer offers no revocation");
  const auto answer = ask_issuer(*this, addresses.revocation,
                                 {{"token", refresh_token}, {"token_type_hint", "refresh_token"}});
  if (!answer)
    return tl::unexpected{answer.error()};
  if (answer->status != 200)
    return answer->refusal("the issuer refused the revocation");
  return {};
}

} // namespace lance::client::cli
