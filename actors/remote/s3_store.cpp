#include "actors/remote/s3_store.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <list>
#include <mutex>
#include <thread>

#include "actors/remote/s3_credentials.hpp"
#include "actors/remote/s3_failures.hpp"
#include "actors/remote/s3_responses.hpp"
#include "runtime/check.hpp"
#include "runtime/http_connection.hpp"
#include "runtime/ip_address.hpp"

namespace lance::actors::remote {

namespace {

constexpr const char* sha_256_of_nothing =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
/// Limit for response bodies that are ignored.
constexpr std::uint64_t unread_reply_bytes_max = 64 * KiB;
/// Servers and firewalls drop idle connections, sometimes silently.
constexpr std::uint64_t connection_idle_ns_max = 20 * s_in_ns;
/// A request's deadline is twice its stall timeout, plus the transfer time at this rate.
constexpr std::uint64_t slowest_bytes_per_s = 128 * KiB;

// Loads time out soonest, because a consumer is waiting. An upload shows no progress while socket
// buffers drain and the server flushes the object.
std::chrono::seconds stall_time_of(cluster::remote::request_class kind) {
  using enum cluster::remote::request_class;
  return std::chrono::seconds{kind == load ? 10 : kind == control ? 20 : 60};
}

class s3_store final : public blocking_store {
 public:
  s3_store(const config::remote_section& remote, const config::bucket_place& place)
      : remote_(remote), prefix_(place.prefix), credentials_(remote, clock_) {
    std::string_view server = remote.endpoint;
    server.remove_suffix(config::path_of_url(server).size());
    const bool secure = server.starts_with("https:");
    if (const std::string_view port = secure ? ":443" : ":80"; server.ends_with(port))
      server.remove_suffix(port.size());
    host_ = remote.path_style ? "" : place.bucket + '.';
    host_ += server.substr(server.find("//") + 2);
    origin_ = (secure ? "https://" : "http://") + host_;
    bucket_path_ = remote.path_style ? '/' + place.bucket : "";
    const auto name = config::host_of_url(server);
    local_ =
        name == "localhost" || name == "[::1]" || runtime::address_matches("127.0.0.0/8", name);
  }

  store_result perform(const cluster::remote::store_request& request,
                       cluster::remote::store_response& output,
                       const runtime::stop_flag& stop) override {
    auto outcome = send(request, output, stop);
    const auto& etag = request.condition.etag;
    if (outcome || outcome.error().fault != cluster::remote::store_fault::precondition ||
        etag.size() <= 2 || !etag.starts_with('"') || !etag.ends_with('"'))
      return outcome;
    // Ceph sends ETags in quotes, but matches If-Match of a PUT only without them. Another store
    // might ignore that malformed header and overwrite, so the object must still have the ETag.
    cluster::remote::store_response current;
    if (!send({.verb = cluster::remote::store_verb::head, .kind = request.kind, .key = request.key},
              current, stop) ||
        current.etag != etag)
      return outcome;
    auto unquoted = request;
    unquoted.condition.etag = etag.substr(1, etag.size() - 2);
    auto retried = send(unquoted, output, stop);
    if (!retried && retried.error().fault == cluster::remote::store_fault::refused)
      return outcome;
    return retried;
  }

 private:
  store_result send(const cluster::remote::store_request& request,
                    cluster::remote::store_response& output, const runtime::stop_flag& stop) {
    const auto keys = credentials_.current(stop);
    if (!keys)
      return tl::unexpected{keys.error()};
    auto exchange = exchange_for(request, *keys);
    result<> read;
    auto due = std::chrono::steady_clock::now();
    exchange.read_body = [&](std::uint64_t position, byte_span into) {
      if (const auto rate = request.content.bytes_per_s_max; rate > 0) {
        std::this_thread::sleep_until(due);
        due = std::chrono::steady_clock::now() +
              std::chrono::nanoseconds{into.size() * s_in_ns / rate};
      }
      read = request.content.read(position, into);
      return read.has_value();
    };
    runtime::http_response response{.body = std::move(output.bytes)};
    auto borrowed = borrow_connection();
    const auto sent = borrowed.front().connection.perform(exchange, response, stop);
    give_back(borrowed);
    if (!read)
      return store_fails(cluster::remote::store_fault::local,
                         "the local file cannot be read: " + describe_error(read.error()));
    if (!sent && sent.error().code == errc::too_large && request.offset && response.status == 200)
      return ignored_range();
    if (!sent)
      return tl::unexpected{failure_of_transport(sent.error(), origin_)};
    if (response.status >= 200 && response.status < 300)
      return take_success(request, response, output);
    auto failure = failure_of_response(request, response, remote_, *keys, now_s());
    if (failure.fault == cluster::remote::store_fault::refused)
      credentials_.doubt();
    if (failure.fault == cluster::remote::store_fault::missing &&
        request.verb == cluster::remote::store_verb::remove)
      return {};
    return tl::unexpected{std::move(failure)};
  }

  struct kept_connection {
    runtime::http_connection connection;
    std::uint64_t used_ns = 0;
  };
  using connections = std::list<kept_connection>;

  [[nodiscard]] std::int64_t now_s() const {
    return static_cast<std::int64_t>(clock_.wall_ns() / s_in_ns);
  }

  /// Returns a list with the connection that was used last, or with a new one.
  connections borrow_connection() {
    connections borrowed;
    connections stale;
    const std::lock_guard lock{mutex_};
    while (!idle_.empty() && clock_.steady_ns() - idle_.back().used_ns > connection_idle_ns_max)
      stale.splice(stale.end(), idle_, std::prev(idle_.end()));
    if (idle_.empty())
      borrowed.emplace_back();
    else
      borrowed.splice(borrowed.end(), idle_, idle_.begin());
    return borrowed;
  }

  void give_back(connections& borrowed) {
    const std::lock_guard lock{mutex_};
    borrowed.front().used_ns = clock_.steady_ns();
    idle_.splice(idle_.begin(), borrowed);
  }

  [[nodiscard]] s3_message message_for(const cluster::remote::store_request& request) const {
    constexpr std::array methods{"HEAD", "GET", "PUT", "DELETE", "GET"};
    s3_message message{.method = methods[static_cast<std::size_t>(request.verb)],
                       .path = bucket_path_ + '/' + uri_encoded(prefix_ + request.key, "/"),
                       .headers = {{"host", host_}, {"x-amz-content-sha256", sha_256_of_nothing}}};
    if (request.offset)
      message.headers["range"] = "bytes=" + range_of(request);
    if (request.verb == cluster::remote::store_verb::put) {
      // The signature covers the MD5, and so the content, which is then hashed only once.
      const auto& content = request.content;
      message.headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD";
      message.headers["content-md5"] =
          runtime::content_md5(content.md5 ? *content.md5 : runtime::md5::of(content.bytes));
      if (!remote_.server_side_encryption.empty())
        message.headers["x-amz-server-side-encryption"] = remote_.server_side_encryption;
      if (!remote_.kms_key_id.empty())
        message.headers["x-amz-server-side-encryption-aws-kms-key-id"] = remote_.kms_key_id;
      if (request.condition.absent)
        message.headers["if-none-match"] = "*";
      if (!request.condition.etag.empty())
        message.headers["if-match"] = cluster::remote::shown_store_text(request.condition.etag);
    }
    if (request.verb == cluster::remote::store_verb::list) {
      const auto& query = request.query;
      message.path = bucket_path_.empty() ? "/" : bucket_path_;
      message.query = {{"list-type", "2"},
                       {"encoding-type", "url"},
                       {"max-keys", std::to_string(query.entries_max)},
                       {"prefix", prefix_ + query.prefix}};
      if (query.folders)
        message.query["delimiter"] = "/";
      if (!query.page.empty())
        message.query["continuation-token"] = query.page;
      else if (!query.after.empty())
        message.query["start-after"] = prefix_ + query.after;
    }
    return message;
  }

  [[nodiscard]] runtime::http_exchange exchange_for(const cluster::remote::store_request& request,
                                                    const s3_keys& keys) const {
    auto message = message_for(request);
    runtime::http_exchange exchange{
        .method = message.method,
        .url = origin_ + message.path + (message.query.empty() ? "" : "?") +
               encoded_query(message.query),
        .ca_file = remote_.ca,
        .may_use_proxy = !local_,
        .body_bytes = request.content.size(),
        .reply_bytes_max = request.verb == cluster::remote::store_verb::get ? request.length
                           : request.verb == cluster::remote::store_verb::list
                               ? s3_xml_bytes_max
                               : unread_reply_bytes_max,
        .stall = stall_time_of(request.kind)};
    const auto bytes = std::min(exchange.reply_bytes_max, 4 * GiB) + exchange.body_bytes;
    exchange.deadline = 2 * exchange.stall + std::chrono::seconds{bytes / slowest_bytes_per_s};
    exchange.headers = signed_headers(std::move(message), keys, remote_.region, now_s());
    return exchange;
  }

  static std::string range_of(const cluster::remote::store_request& request) {
    return std::to_string(*request.offset) + '-' +
           std::to_string(*request.offset + request.length - 1);
  }
  static store_result not_of_s3(const std::string& what) {
    return store_fails(cluster::remote::store_fault::invalid_response, what,
                       "check that remote.endpoint is the S3 port of the store, and that no proxy "
                       "changes requests or answers");
  }
  static store_result ignored_range() {
    return not_of_s3("the store ignores the range, and sends the whole object");
  }

  store_result take_success(const cluster::remote::store_request& request,
                            runtime::http_response& response,
                            cluster::remote::store_response& output) const {
    using enum cluster::remote::store_verb;
    if (request.verb == remove)
      return {};
    if (request.verb == list) {
      auto page = parse_listing(as_text(response.body), prefix_, request.query);
      if (!page)
        return not_of_s3("the listing " + page.error());
      output = *std::move(page);
      return {};
    }
    output.encryption = response.header("x-amz-server-side-encryption");
    // A web server or a login page answers 200 to anything, but seldom with an ETag.
    output.etag = response.header("etag");
    if (output.etag.empty())
      return not_of_s3("the answer " + std::to_string(response.status) + " has no ETag");
    if (request.verb == put)
      return {};
    const auto length = decimal_in(response.header("content-length"));
    if (request.verb == head) {
      output.size = length.value_or(0);
      return length ? store_result{} : not_of_s3("the answer has no Content-Length");
    }
    output.bytes = std::move(response.body);
    output.size = output.bytes.size();
    if (request.offset)
      return check_range(request, response, output);
    // Without either header, a truncated body cannot be detected.
    if (response.status != 200 || (!length && response.header("transfer-encoding").empty()))
      return not_of_s3("the answer may be only a part of the object");
    return {};
  }

  static store_result check_range(const cluster::remote::store_request& request,
                                  const runtime::http_response& response,
                                  cluster::remote::store_response& output) {
    const bool complete = output.bytes.size() == request.length;
    if (response.status != 206)
      return complete && *request.offset == 0 ? store_result{} : ignored_range();
    const auto wanted = "bytes " + range_of(request) + '/';
    const auto sent = response.header("content-range");
    const auto size =
        sent.starts_with(wanted) ? decimal_in(sent.substr(wanted.size())) : std::nullopt;
    if (!size || !complete)
      return store_fails(cluster::remote::store_fault::invalid_response,
                         "the store sends " + std::to_string(output.bytes.size()) + " bytes as '" +
                             cluster::remote::shown_store_text(sent, 80) + "' for the range " +
                             range_of(request));
    output.size = *size;
    return {};
  }

  const runtime::real_clock clock_{};
  const config::remote_section remote_;
  const std::string prefix_;
  std::string host_;
  std::string origin_;
  std::string bucket_path_;
  bool local_ = false;
  s3_credentials credentials_;
  std::mutex mutex_; ///< Guards `idle_`, which has at most one entry per worker.
  connections idle_;
};

} // namespace

tl::expected<std::unique_ptr<blocking_store>, std::string>
make_s3_store(const config::remote_section& remote, const config::bucket_place& place) {
  // Configuration validation rejects this. No caller may bypass it and send credentials in
  // plaintext.
  LANCE_CHECK(remote.allow_plaintext || remote.endpoint.starts_with("https://"));
  for (const auto& why : {runtime::http_connection::why_unavailable(), why_no_expat()})
    if (!why.empty())
      return tl::unexpected{why};
  return std::make_unique<s3_store>(remote, place);
}

} // namespace lance::actors::remote
