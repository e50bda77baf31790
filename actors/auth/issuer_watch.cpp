#include "actors/auth/issuer_watch.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <utility>

#include "actors/auth/jwt.hpp"
#include "actors/auth/signing_keys.hpp"
#include "runtime/background_thread.hpp"
#include "runtime/clock.hpp"
#include "runtime/http_url.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/saved_text.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"

namespace lance::actors {

namespace {

/// Any stranger can ask for a fetch with an unknown key id. The pause is shorter than the time that
/// a client has for its login.
constexpr std::uint64_t key_fetch_pause_ns = 5 * s_in_ns;
constexpr std::uint64_t key_fetch_retry_ns = 10 * s_in_ns;
constexpr std::chrono::milliseconds key_fetch_tick{200};
constexpr const char* no_signing_key_text =
    "the key set has no key for signatures: RSA with 2048 to 8192 bits, P-256, P-384 or P-521";

bool uses_discovery(const config::issuer_section& issuer) {
  return !issuer.client_id.empty() || (issuer.jwks_url.empty() && issuer.jwks_file.empty());
}

/// An endpoint goes into headers and pages, and must have TLS if the issuer has.
bool is_endpoint_of(const std::string& issuer, const std::string& url) {
  return runtime::is_base_url(url.substr(0, url.find('?'))) &&
         (url.starts_with("https://") || issuer.starts_with("http://")) &&
         std::ranges::all_of(url, [](char each) { return each > ' ' && each <= '~'; }) &&
         url.find_first_of("\"'<>\\;,") == std::string::npos;
}

tl::expected<issuer_endpoints, std::string> parse_discovery(const std::string& issuer,
                                                            const std::string& text) {
  const auto document = nlohmann::json::parse(text, nullptr, false);
  if (!document.is_object())
    return tl::unexpected{std::string{"the answer to discovery is no JSON object"}};
  if (const auto named = text_member(document, "issuer"); named != issuer)
    return tl::unexpected{"the issuer calls itself " + quoted_claim(named) +
                          ": write that as auth.issuer.url"};
  const auto endpoint = [&](const char* name) {
    const auto url = text_member(document, name);
    return is_endpoint_of(issuer, url) ? url : std::string{};
  };
  issuer_endpoints found{endpoint("jwks_uri"), endpoint("authorization_endpoint"),
                         endpoint("token_endpoint"), endpoint("device_authorization_endpoint"),
                         endpoint("end_session_endpoint")};
  if (found.jwks.empty())
    return tl::unexpected{std::string{"discovery names no jwks_uri with https: set jwks_url"}};
  return found;
}

std::string saved_keys_path(const std::string& data_dir, const config::issuer_section& issuer) {
  const auto source = issuer.url + '\n' + issuer.jwks_url;
  const auto hash = runtime::to_hex(runtime::hash_secret(as_bytes(source)));
  return storage::layout::join(data_dir, "issuer-" + hash.substr(0, 16) + ".json");
}

runtime::text_or_cause read_jwks_token(const std::string& file) {
  const auto text = runtime::read_saved_file(file, jwt_bytes_max);
  if (!text)
    return tl::unexpected{"jwks_token_file " + text.error()};
  std::string token{runtime::trimmed(*text)};
  if (token.empty() || token.find_first_of("\r\n") != std::string::npos)
    return tl::unexpected{"jwks_token_file " + file + " must have one token on one line"};
  return token;
}

} // namespace

std::string check_issuer_files(const config::issuer_section& issuer) {
  if (!issuer.ca.empty()) {
    const auto bytes = runtime::read_text_file(issuer.ca, 16 * MiB); // libcurl converts no UTF-16.
    if (!bytes)
      return "auth.issuer.ca " + issuer.ca + ": " + describe_error(bytes.error());
    if (bytes->find("CERTIFICATE-----") == std::string::npos)
      return "auth.issuer.ca " + issuer.ca + " has no certificate in PEM format";
  }
  if (!issuer.jwks_token_file.empty())
    if (const auto token = read_jwks_token(issuer.jwks_token_file); !token)
      return "auth.issuer." + token.error();
  if (issuer.jwks_file.empty())
    return {};
  const auto text = runtime::read_saved_file(issuer.jwks_file, key_set_bytes_max);
  if (!text)
    return "auth.issuer.jwks_file " + text.error();
  const auto keys = signing_keys::parse(*text);
  if (keys && keys->size() > 0)
    return {};
  return "auth.issuer.jwks_file " + issuer.jwks_file + ": " +
         (keys ? no_signing_key_text : keys.error());
}

class issuer_watch::fetcher {
 public:
  fetcher(const issuer_surroundings& with, std::size_t number,
          const config::issuer_section& settings, runtime::http_client* http)
      : with_(with), number_(number), settings_(settings), http_(http),
        metrics_(with.metrics.make_set()), path_(saved_keys_path(with.data_dir, settings)) {}

  void load() {
    fetched_keys known;
    if (const auto text = storage::read_small_file(with_.files, path_, 8 * key_set_bytes_max)) {
      const auto saved = nlohmann::json::parse(*text, nullptr, false);
      (void)take_discovery(text_member(saved, "discovery"));
      if (settings_.jwks_file.empty())
        (void)take_keys(text_member(saved, "jwks"), known);
      saved_ = *text;
    }
    if (!settings_.jwks_file.empty())
      (void)fetch_keys(known); // The thread repeats this at once, and reports a failure.
    known.endpoints = endpoints_;
    with_.issuers.take(number_, std::move(known));
  }

  void run() {
    runtime::become_background_thread("issuer-keys");
    const auto refresh_ns = settings_.refresh_s * s_in_ns;
    while (wait(refresh() ? refresh_ns : std::min(refresh_ns, key_fetch_retry_ns))) {
    }
  }

  void stop() {
    const std::scoped_lock lock{guard_};
    stopped_ = true;
    answered_.notify_all();
  }

 private:
  using http_answer = tl::expected<runtime::http_result, runtime::http_failure>;

  /// Waits for the next fetch, and returns false if the node stops. Keys cannot be saved before the
  /// cluster's formats are raised, which a new cluster does after its start.
  bool wait(std::uint64_t interval_ns) {
    const runtime::real_clock time;
    const auto began_ns = time.steady_ns();
    for (;;) {
      const auto waited_ns = time.steady_ns() - began_ns;
      if (waited_ns >= interval_ns ||
          (waited_ns >= key_fetch_pause_ns && with_.issuers.wants_keys(number_)))
        return true;
      if (std::unique_lock lock{guard_};
          answered_.wait_for(lock, key_fetch_tick, [this] { return stopped_; }))
        return false;
      if (awaits_formats_)
        save();
    }
  }

  /// Returns true if the keys are current.
  bool refresh() {
    fetched_keys fetched{.began_ns = runtime::real_clock{}.steady_ns()};
    const auto previous_jwks = jwks_;
    auto failure = uses_discovery(settings_) ? discover() : std::string{};
    if (!settings_.jwks_file.empty() || !jwks_url().empty())
      if (auto why = fetch_keys(fetched); !why.empty())
        failure = std::move(why);
    if (const std::scoped_lock lock{guard_}; stopped_)
      return true;
    // A client that these keys admit must also be admitted after a crash.
    save();
    report(failure, jwks_ != previous_jwks, fetched.keys.get());
    fetched.endpoints = endpoints_;
    fetched.failure = failure;
    with_.issuers.take(number_, std::move(fetched));
    return failure.empty() && !save_failed_;
  }

  [[nodiscard]] const std::string& jwks_url() const {
    return settings_.jwks_url.empty() ? endpoints_.jwks : settings_.jwks_url;
  }

  // The next four functions return the reason of a failure, or the empty text.

  std::string discover() {
    const auto base = settings_.url.substr(0, settings_.url.find_last_not_of('/') + 1);
    const auto text = get(base + "/.well-known/openid-configuration");
    return text ? take_discovery(*text) : text.error();
  }

  std::string take_discovery(const std::string& text) {
    auto found = parse_discovery(settings_.url, text);
    if (!found)
      return found.error();
    endpoints_ = std::move(*found);
    discovery_ = text;
    return {};
  }

  std::string fetch_keys(fetched_keys& to) {
    const auto& file = settings_.jwks_file;
    const auto text =
        file.empty() ? get(jwks_url()) : runtime::read_saved_file(file, key_set_bytes_max);
    if (!text)
      return text.error();
    const auto why = take_keys(*text, to);
    return why.empty() ? why : (file.empty() ? jwks_url() : file) + ": " + why;
  }

  std::string take_keys(const std::string& text, fetched_keys& to) {
    auto keys = signing_keys::parse(text);
    if (!keys)
      return keys.error();
    to.keys = std::make_shared<const signing_keys>(std::move(*keys));
    jwks_ = text;
    // A set without keys replaces the previous one too, because the issuer has withdrawn its keys.
    return to.keys->size() > 0 ? "" : no_signing_key_text;
  }

  // The request has no header Accept: the API server of Kubernetes refuses application/json.
  runtime::text_or_cause get(const std::string& url) {
    runtime::http_call call{
        .url = url, .ca_file = settings_.ca, .body_bytes_max = key_set_bytes_max};
    if (const auto& file = settings_.jwks_token_file; !file.empty()) {
      auto token = read_jwks_token(file); // Kubernetes replaces the file.
      if (!token)
        return token;
      call.headers.push_back("Authorization: Bearer " + *token);
    }
    http_->get(std::move(call), [this](http_answer answer) {
      const std::scoped_lock lock{guard_};
      answer_ = std::move(answer);
      answered_.notify_all();
    });
    std::unique_lock lock{guard_};
    answered_.wait(lock, [this] { return stopped_ || answer_.has_value(); });
    if (stopped_)
      return tl::unexpected{std::string{"the node stops"}};
    auto answer = std::move(*answer_);
    answer_.reset();
    if (!answer)
      return tl::unexpected{url + ": " + answer.error().sentence};
    if (answer->status != 200)
      return tl::unexpected{url + " answers with the status " + std::to_string(answer->status)};
    return std::move(answer->body);
  }

  void save() {
    awaits_formats_ = with_.formats.level() < runtime::issuer_logins_level;
    if (awaits_formats_)
      return;
    const auto jwks = settings_.jwks_file.empty() ? jwks_ : std::string{};
    if (jwks.empty() && discovery_.empty())
      return;
    const auto text = nlohmann::json{{"discovery", discovery_}, {"jwks", jwks}}.dump(
        -1, ' ', false, nlohmann::json::error_handler_t::replace);
    if (text == saved_)
      return;
    const auto written = storage::write_file_atomically(with_.files, path_, as_bytes(text));
    if (written)
      saved_ = text;
    else if (!save_failed_)
      runtime::log(runtime::log_level::warning, "issuer_keys_not_saved",
                   {{"issuer", settings_.url},
                    {"file", path_},
                    {"reason", describe_error(written.error())}});
    save_failed_ = !written;
  }

  void report(const std::string& failure, bool changed, const signing_keys* keys) {
    if (!failure.empty())
      metrics_.add(runtime::counter::issuer_fetch_failures);
    if (!failure.empty() && !fetch_failed_)
      runtime::log(runtime::log_level::warning, "issuer_keys_not_fetched",
                   {{"issuer", settings_.url}, {"reason", failure}});
    if (keys != nullptr && (changed || (fetch_failed_ && failure.empty())))
      runtime::log(runtime::log_level::info, "issuer_keys_fetched",
                   {{"issuer", settings_.url}, {"keys", keys->size()}});
    fetch_failed_ = !failure.empty();
  }

  const issuer_surroundings with_;
  const std::size_t number_;
  const config::issuer_section& settings_;
  runtime::http_client* const http_; ///< The pointer is null if all keys are in files.
  runtime::metric_set& metrics_;
  const std::string path_;

  issuer_endpoints endpoints_;
  std::string discovery_;
  std::string jwks_;
  std::string saved_; ///< The file has this text.
  bool fetch_failed_ = false;
  bool save_failed_ = false;
  bool awaits_formats_ = false;

  std::mutex guard_; ///< The mutex guards the remaining members.
  std::condition_variable answered_;
  std::optional<http_answer> answer_;
  bool stopped_ = false;
};

issuer_watch::issuer_watch() = default;

tl::expected<std::unique_ptr<issuer_watch>, std::string>
issuer_watch::start(const issuer_surroundings& with) {
  std::unique_ptr<issuer_watch> made{new issuer_watch};
  const auto all = with.issuers.statuses();
  if (std::ranges::any_of(all, [](const auto& each) {
        return each.settings->jwks_file.empty() || uses_discovery(*each.settings);
      })) {
    auto http = runtime::http_client::start();
    if (!http)
      return tl::unexpected{"[[auth.issuer]] needs HTTP, but " + http.error()};
    made->http_ = std::move(*http);
  }
  for (std::size_t i = 0; i < all.size(); ++i) {
    auto& next = *made->fetchers_.emplace_back(
        std::make_unique<fetcher>(with, i, *all[i].settings, made->http_.get()));
    next.load();
    made->threads_.emplace_back(&fetcher::run, &next);
  }
  return made;
}

issuer_watch::~issuer_watch() {
  for (const auto& each : fetchers_)
    each->stop();
  for (auto& each : threads_)
    each.join();
}

} // namespace lance::actors
