#include "actors/remote/s3_credentials.hpp"

#include <algorithm>
#include <cctype>
#include <cstdlib>

#include <nlohmann/json.hpp>

#include "actors/remote/blocking_store.hpp"
#include "actors/remote/s3_responses.hpp"
#include "config/bucket.hpp"
#include "runtime/http_connection.hpp"
#include "runtime/saved_text.hpp"

namespace lance::actors::remote {

namespace {

constexpr std::size_t keys_text_bytes_max = 64 * KiB;
/// Retry interval without valid credentials. With valid ones it is longer.
constexpr std::uint64_t keys_retry_ns = s_in_ns;
constexpr std::uint64_t early_renewal_gap_ns = 10 * s_in_ns;
/// The minimum lifetime bridges the replacement of a credentials file, and lets the store decide
/// about credentials that appear expired.
constexpr std::int64_t keys_life_s_min = 10;
constexpr std::int64_t keys_life_s_max = 12 * 3600;

struct leased_keys {
  s3_keys keys{};
  std::uint64_t renew_after_ns = keys_retry_ns;
  std::uint64_t life_ns = keys_life_s_min * s_in_ns;
};

bool fits_a_header(std::string_view text) {
  return std::ranges::all_of(text, [](char each) { return each > ' ' && each <= '~'; });
}

std::string keys_variable(const char* name) {
  const char* const value = std::getenv(name);
  return std::string{runtime::plain_value(value == nullptr ? "" : value)};
}

/// Fetches credentials once from the configured source.
class keys_fetch {
 public:
  template <class T>
  using outcome = tl::expected<T, std::string>;

  keys_fetch(const config::remote_section& remote, const runtime::clock& clock,
             const runtime::stop_flag& stop)
      : remote_(remote), clock_(clock), stop_(stop) {}

  tl::expected<leased_keys, cluster::remote::store_failure> run() {
    auto leased = fetch();
    if (leased && (!fits_a_header(leased->keys.id) || !fits_a_header(leased->keys.token)))
      leased = flaw("the access key or the session token has blanks or other than ASCII");
    if (!leased)
      return store_fails(cluster::remote::store_fault::local, "no credentials: " + leased.error(),
                         remedy_);
    return *std::move(leased);
  }

 private:
  static tl::unexpected<std::string> flaw(std::string sentence) {
    return tl::unexpected{std::move(sentence)};
  }

  outcome<leased_keys> fetch() {
    switch (remote_.credentials) {
    case config::credentials_kind::file:
      return from_file();
    case config::credentials_kind::environment:
      return from_environment();
    case config::credentials_kind::web_identity:
      return from_web_identity();
    case config::credentials_kind::container:
      return from_container();
    case config::credentials_kind::instance:
      break;
    }
    return from_instance();
  }

  outcome<leased_keys> from_file() {
    remedy_ = "write aws_access_key_id = ... and aws_secret_access_key = ... below [" +
              remote_.profile + "] into remote.credentials_file, and let the node's user read it";
    const auto text = runtime::read_saved_file(remote_.credentials_file, keys_text_bytes_max);
    if (!text)
      return flaw(text.error());
    auto keys = parse_keys_file(*text, remote_.profile);
    if (!keys)
      return flaw(remote_.credentials_file + ' ' + keys.error());
    return leased_keys{*std::move(keys)};
  }

  outcome<leased_keys> from_environment() {
    remedy_ = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment of the node";
    s3_keys keys{keys_variable("AWS_ACCESS_KEY_ID"), keys_variable("AWS_SECRET_ACCESS_KEY"),
                 keys_variable("AWS_SESSION_TOKEN")};
    if (keys.id.empty() || keys.secret.empty())
      return flaw(keys.id.empty() ? "AWS_ACCESS_KEY_ID is not set"
                                  : "AWS_SECRET_ACCESS_KEY is not set");
    return leased_keys{std::move(keys)};
  }

  outcome<leased_keys> from_web_identity() {
    remedy_ = "check remote.sts_endpoint, remote.token_file and remote.role_arn, and that the role "
              "trusts the token's issuer";
    if (const auto read = read_token(); !read)
      return flaw(read.error());
    s3_pairs form{{"Action", "AssumeRoleWithWebIdentity"},
                  {"Version", "2011-06-15"},
                  {"RoleSessionName", "lance"},
                  {"WebIdentityToken", token_}};
    if (!remote_.role_arn.empty())
      form["RoleArn"] = remote_.role_arn;
    const auto xml = ask("POST", remote_.sts_endpoint,
                         "Content-Type: application/x-www-form-urlencoded", encoded_query(form));
    if (!xml)
      return flaw(xml.error());
    return lease(parse_assumed_role(*xml));
  }

  outcome<leased_keys> from_container() {
    remedy_ =
        "check remote.credentials_url and remote.token_file, and that the container has a role";
    if (!remote_.token_file.empty())
      if (const auto read = read_token(); !read)
        return flaw(read.error());
    // ECS gives each task a path of its own. The host always comes from the configuration.
    const auto path = keys_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const bool appends = config::path_of_url(remote_.credentials_url).size() <= 1 &&
                         path.starts_with('/') && fits_a_header(path);
    return lease_of_json(ask("GET", appends ? service_root() + path : remote_.credentials_url,
                             token_.empty() ? "" : "Authorization: " + token_));
  }

  outcome<leased_keys> from_instance() {
    remedy_ = "check remote.credentials_url, and that the instance has a role; in a container the "
              "hop limit of the metadata service must be 2";
    const auto session = ask("PUT", service_root() + "/latest/api/token",
                             "X-aws-ec2-metadata-token-ttl-seconds: 60");
    if (!session)
      return flaw(session.error());
    token_ = runtime::trimmed(*session);
    if (token_.empty() || !fits_a_header(token_))
      return flaw("the metadata service has sent no valid session token");
    const auto header = "X-aws-ec2-metadata-token: " + token_;
    const auto roles = service_root() + "/latest/meta-data/iam/security-credentials/";
    const auto names = ask("GET", roles, header);
    if (!names)
      return flaw(names.error());
    const auto role = runtime::trimmed(std::string_view{*names}.substr(0, names->find('\n')));
    if (role.empty())
      return flaw("the instance has no role");
    return lease_of_json(ask("GET", roles + uri_encoded(role, "+=,@"), header));
  }

  [[nodiscard]] std::string service_root() const {
    const auto& url = remote_.credentials_url;
    return url.substr(0, url.size() - config::path_of_url(url).size());
  }

  outcome<void> read_token() {
    const auto text = runtime::read_saved_file(remote_.token_file, keys_text_bytes_max);
    if (!text)
      return flaw(text.error());
    token_ = runtime::trimmed(*text);
    if (token_.empty() || token_.find_first_of("\r\n") != token_.npos)
      return flaw(remote_.token_file + " must have one line with the token");
    return {};
  }

  /// Returns the body of a successful response.
  outcome<std::string> ask(const char* method, const std::string& url, const std::string& header,
                           const std::string& body = {}) {
    runtime::http_exchange exchange{.method = method,
                                    .url = url,
                                    .ca_file = remote_.ca,
                                    .body_bytes = body.size(),
                                    .reply_bytes_max = keys_text_bytes_max};
    if (!header.empty())
      exchange.headers.push_back(header);
    exchange.read_body = [&](std::uint64_t position, byte_span into) {
      std::ranges::copy(as_bytes(body).subspan(position, into.size()), into.begin());
      return true;
    };
    // Messages omit the path, because a container's credentials path is a secret.
    const auto service = url.substr(0, url.size() - config::path_of_url(url).size());
    if (const auto sent = connection_.perform(exchange, response_, stop_); !sent)
      return flaw(service + ": " + sent.error().sentence);
    if (response_.status == 200)
      return std::string{as_text(response_.body)};
    const auto refusal = parse_s3_error(as_text(response_.body));
    const auto reason = refusal.code.empty() ? "" : ' ' + refusal.code + ": " + refusal.message;
    return flaw(service + " answers " + std::to_string(response_.status) +
                with_secret_hidden(reason, token_));
  }

  outcome<leased_keys> lease_of_json(const outcome<std::string>& text) const {
    if (!text)
      return flaw(text.error());
    const auto members = nlohmann::json::parse(*text, nullptr, false);
    const auto member = [&](const char* name) {
      const auto found = members.find(name);
      return found != members.end() && found->is_string() ? found->get<std::string>() : "";
    };
    return lease({{member("AccessKeyId"), member("SecretAccessKey"), member("Token")},
                  member("Expiration")});
  }

  outcome<leased_keys> lease(issued_keys issued) const {
    const auto end_s = seconds_of_iso_time(issued.expiration);
    if (issued.keys.id.empty() || issued.keys.secret.empty() || !end_s)
      return flaw("the answer of the service lacks AccessKeyId, SecretAccessKey or Expiration");
    // Compute the lifetime by the service's clock, to be independent of clock skew.
    const auto now_s = seconds_of_http_date(response_.header("date"))
                           .value_or(static_cast<std::int64_t>(clock_.wall_ns() / s_in_ns));
    const auto life_ns =
        static_cast<std::uint64_t>(std::clamp(*end_s - now_s, keys_life_s_min, keys_life_s_max)) *
        s_in_ns;
    return leased_keys{std::move(issued.keys), life_ns / 2, life_ns};
  }

  const config::remote_section& remote_;
  const runtime::clock& clock_;
  const runtime::stop_flag& stop_;
  runtime::http_connection connection_;
  runtime::http_response response_;
  std::string token_;
  std::string remedy_;
};

} // namespace

tl::expected<s3_keys, std::string> parse_keys_file(std::string_view text,
                                                   std::string_view profile) {
  const auto without = [](std::string_view word, std::string_view line) {
    return runtime::trimmed(line.starts_with(word) ? line.substr(word.size()) : line);
  };
  s3_keys keys;
  bool counts = profile == "default";
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    auto line = runtime::trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.starts_with('['))
      counts = without("profile ", runtime::trimmed(line.substr(1, line.find(']') - 1))) == profile;
    const auto sign = line.find('=');
    if (!counts || sign == line.npos)
      continue;
    std::string name{without("export ", line.substr(0, sign))};
    for (auto& each : name)
      each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
    auto value = runtime::trimmed(line.substr(sign + 1));
    if (value.starts_with('"') || value.starts_with('\''))
      value = value.substr(1, value.find(value.front(), 1) - 1);
    else
      value = runtime::trimmed(value.substr(0, std::min(value.find(" #"), value.find(" ;"))));
    if (name == "aws_access_key_id")
      keys.id = value;
    else if (name == "aws_secret_access_key")
      keys.secret = value;
    else if (name == "aws_session_token")
      keys.token = value;
  }
  if (keys.id.empty() || keys.secret.empty())
    return tl::unexpected{std::string{"has no "} +
                          (keys.id.empty() ? "aws_access_key_id" : "aws_secret_access_key") +
                          " for the profile " + std::string{profile}};
  return keys;
}

keys_outcome s3_credentials::current(const runtime::stop_flag& stop) {
  std::unique_lock lock{mutex_};
  renewed_.wait(lock, [&] { return !renewing_ || clock_.steady_ns() < end_ns_; });
  if (!renewing_ && clock_.steady_ns() >= renew_ns_) {
    renewing_ = true;
    lock.unlock();
    auto leased = keys_fetch{remote_, clock_, stop}.run();
    lock.lock();
    renewing_ = false;
    renewed_.notify_all();
    tried_ns_ = clock_.steady_ns();
    if (leased) {
      keys_ = std::move(leased->keys);
      renew_ns_ = tried_ns_ + leased->renew_after_ns;
      end_ns_ = tried_ns_ + leased->life_ns;
      return keys_;
    }
    failure_ = std::move(leased.error());
    const auto left_ns = end_ns_ - std::min(end_ns_, tried_ns_);
    renew_ns_ = tried_ns_ + std::clamp(left_ns / 10, keys_retry_ns, 6 * early_renewal_gap_ns);
  }
  if (clock_.steady_ns() < end_ns_)
    return keys_;
  return tl::unexpected{failure_};
}

void s3_credentials::doubt() {
  const std::lock_guard lock{mutex_};
  renew_ns_ = std::min(renew_ns_, tried_ns_ + early_renewal_gap_ns);
}

} // namespace lance::actors::remote
