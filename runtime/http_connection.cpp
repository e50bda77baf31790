#include "runtime/http_connection.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>

#include "runtime/curl_library.hpp"
#include "runtime/saved_text.hpp"

namespace lance::runtime {

namespace {

constexpr std::uint64_t error_body_bytes_max = 64 * KiB;
constexpr std::uint64_t head_bytes_max = 64 * KiB;
constexpr std::uint64_t progress_bytes_min = 16 * KiB;
/// A buffer of this size makes few system calls, and stays in the CPU's cache.
constexpr long transfer_buffer_bytes = 256 * KiB;
/// A larger body waits for the server's consent, so that a refusal arrives before a reset does.
constexpr std::uint64_t eager_body_bytes_max = 1 * MiB;
constexpr int stop_check_ms = 100;

/// An object is one exchange under way, which the callbacks of libcurl change.
class running_exchange {
 public:
  running_exchange(const curl_library& curl, CURLM* multi, CURL* easy,
                   const http_exchange& exchange, http_response& reply)
      : curl_(curl), multi_(multi), easy_(easy), exchange_(exchange), reply_(reply) {}
  running_exchange(const running_exchange&) = delete;
  ~running_exchange() {
    curl_.multi_remove_handle(multi_, easy_);
    curl_.easy_reset(easy_);
    curl_.slist_free_all(headers_);
  }

  tl::expected<void, http_failure> run(const std::atomic<bool>& stop) {
    if (const auto code = configure(); code != CURLE_OK)
      return outcome_of(code);
    if (curl_.multi_add_handle(multi_, easy_) != CURLM_OK)
      return outcome_of(CURLE_FAILED_INIT);
    const auto began = std::chrono::steady_clock::now();
    auto progressed = began;
    while (!stop) {
      int count = 0;
      if (curl_.multi_perform(multi_, &count) != CURLM_OK)
        return outcome_of(CURLE_OUT_OF_MEMORY);
      if (const auto* message = curl_.multi_info_read(multi_, &count))
        return outcome_of(message->data.result);
      const auto now = std::chrono::steady_clock::now();
      if (moved_bytes_ >= progress_bytes_min) {
        moved_bytes_ = 0;
        progressed = now;
      }
      if (now - progressed > exchange_.stall)
        return timed_out(reply_.status < 200 ? "no answer for " : "the answer has stalled for ",
                         exchange_.stall);
      if (now - began > exchange_.deadline)
        return timed_out("the request has not ended within ", exchange_.deadline);
      if (curl_.multi_poll(multi_, nullptr, 0, stop_check_ms, nullptr) != CURLM_OK)
        return outcome_of(CURLE_OUT_OF_MEMORY);
    }
    return failed(errc::closed, "the request was abandoned");
  }

 private:
  static tl::unexpected<http_failure> failed(errc code, std::string sentence) {
    return tl::unexpected{http_failure{code, std::move(sentence)}};
  }
  static tl::unexpected<http_failure> timed_out(const char* what, std::chrono::milliseconds time) {
    return failed(errc::timed_out, what + std::to_string(time.count() / 1000) + " s");
  }

  bool add_header(const char* line) {
    auto* longer = curl_.slist_append(headers_, line);
    if (longer != nullptr)
      headers_ = longer;
    return longer != nullptr;
  }

  CURLcode configure() {
    if (!exchange_.url.starts_with("http://") && !exchange_.url.starts_with("https://"))
      return CURLE_UNSUPPORTED_PROTOCOL;
    for (const auto& each : exchange_.headers)
      if (!add_header(each.c_str()))
        return CURLE_OUT_OF_MEMORY;
    if (exchange_.body_bytes <= eager_body_bytes_max && !add_header("Expect:"))
      return CURLE_OUT_OF_MEMORY;
    auto code = CURLE_OK;
    const auto set = [&](CURLoption option, auto value) {
      if (code == CURLE_OK)
        code = curl_.easy_setopt(easy_, option, value);
    };
    void* const self = this;
    set(CURLOPT_URL, exchange_.url.c_str());
    set(CURLOPT_PATH_AS_IS, 1L);
    set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
    set(CURLOPT_HTTPHEADER, headers_);
    set(CURLOPT_USERAGENT, "lance");
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    set(CURLOPT_BUFFERSIZE, transfer_buffer_bytes);
    set(CURLOPT_ERRORBUFFER, error_.data());
    set(CURLOPT_HEADERFUNCTION, &take_header);
    set(CURLOPT_HEADERDATA, self);
    set(CURLOPT_WRITEFUNCTION, &take_body);
    set(CURLOPT_WRITEDATA, self);
    if (exchange_.method == "PUT" || exchange_.method == "POST") {
      set(CURLOPT_UPLOAD, 1L);
      set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(exchange_.body_bytes));
      set(CURLOPT_UPLOAD_BUFFERSIZE, transfer_buffer_bytes);
      set(CURLOPT_READFUNCTION, &give_body);
      set(CURLOPT_READDATA, self);
      set(CURLOPT_SEEKFUNCTION, &rewind_body);
      set(CURLOPT_SEEKDATA, self);
    }
    if (exchange_.method == "HEAD")
      set(CURLOPT_NOBODY, 1L);
    else
      set(CURLOPT_CUSTOMREQUEST, exchange_.method.c_str());
    if (!exchange_.may_use_proxy)
      set(CURLOPT_PROXY, "");
    if (!exchange_.ca_file.empty()) {
      set(CURLOPT_CAINFO, exchange_.ca_file.c_str());
      set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    }
    // Without this option an abandoned exchange waits for its name lookup.
    (void)curl_.easy_setopt(easy_, CURLOPT_QUICK_EXIT, 1L);
    return code;
  }

  static std::size_t take_header(char* bytes, std::size_t, std::size_t size, void* to) {
    auto& self = *static_cast<running_exchange*>(to);
    const std::string_view line{bytes, size};
    self.head_bytes_ += size;
    if (self.head_bytes_ > head_bytes_max)
      return 0;
    if (line.starts_with("HTTP/")) { // The final status may follow a "100 Continue".
      const auto status = trimmed(line.substr(std::min(line.find(' '), size)));
      std::from_chars(status.data(), status.data() + status.size(), self.reply_.status);
      self.reply_.headers.clear();
    } else if (const auto colon = line.find(':'); colon != std::string_view::npos) {
      std::string name{line.substr(0, colon)};
      for (auto& each : name)
        each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
      self.reply_.headers[name] = trimmed(line.substr(colon + 1));
    }
    return size;
  }

  static std::size_t take_body(char* bytes, std::size_t, std::size_t size, void* to) {
    auto& self = *static_cast<running_exchange*>(to);
    auto& body = self.reply_.body;
    const auto most =
        self.reply_.status < 300 ? self.exchange_.reply_bytes_max : error_body_bytes_max;
    self.too_large_ = body.size() + size > most;
    if (self.too_large_)
      return 0;
    const auto* const begin = reinterpret_cast<const std::byte*>(bytes);
    body.insert(body.end(), begin, begin + size);
    self.moved_bytes_ += size;
    return size;
  }

  static std::size_t give_body(char* into, std::size_t, std::size_t room, void* from) {
    auto& self = *static_cast<running_exchange*>(from);
    const auto size = std::min<std::uint64_t>(room, self.exchange_.body_bytes - self.sent_bytes_);
    if (size > 0 &&
        !self.exchange_.read_body(self.sent_bytes_, {reinterpret_cast<std::byte*>(into), size}))
      return CURL_READFUNC_ABORT;
    self.sent_bytes_ += size;
    self.moved_bytes_ += size;
    return size;
  }

  // libcurl sends a request again when the server has closed a kept connection meanwhile.
  static int rewind_body(void* of, curl_off_t position, int origin) {
    if (position != 0 || origin != SEEK_SET)
      return CURL_SEEKFUNC_FAIL;
    static_cast<running_exchange*>(of)->sent_bytes_ = 0;
    return CURL_SEEKFUNC_OK;
  }

  [[nodiscard]] tl::expected<void, http_failure> outcome_of(CURLcode code) const {
    // A refusal counts even if the server has then closed the connection.
    if (code == CURLE_OK || reply_.status >= 300)
      return {};
    if (too_large_)
      return failed(errc::too_large, "the answer is longer than " +
                                         std::to_string(exchange_.reply_bytes_max) + " bytes");
    const bool permanent = code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_URL_MALFORMAT ||
                           code == CURLE_PEER_FAILED_VERIFICATION ||
                           code == CURLE_SSL_CACERT_BADFILE;
    return failed(permanent ? errc::bad_config : errc::io_failed,
                  error_[0] != '\0' ? error_.data() : curl_.easy_strerror(code));
  }

  const curl_library& curl_;
  CURLM* const multi_;
  CURL* const easy_;
  const http_exchange& exchange_;
  http_response& reply_;
  curl_slist* headers_ = nullptr;
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t head_bytes_ = 0;
  std::uint64_t moved_bytes_ = 0;
  bool too_large_ = false;
  std::array<char, CURL_ERROR_SIZE> error_{};
};

} // namespace

std::string http_connection::why_unavailable() {
  return loaded_curl() ? std::string{} : loaded_curl().error();
}

http_connection::~http_connection() {
  if (easy_ != nullptr)
    loaded_curl()->easy_cleanup(easy_);
  if (multi_ != nullptr)                  // Only a library that was loaded can have made it.
    loaded_curl()->multi_cleanup(multi_); // NOLINT(clang-analyzer-core.CallAndMessage)
}

tl::expected<void, http_failure> http_connection::perform(const http_exchange& exchange,
                                                          http_response& reply,
                                                          const std::atomic<bool>& stop) {
  reply.status = 0;
  reply.headers.clear();
  reply.body.clear();
  const auto& curl = loaded_curl();
  if (!curl)
    return tl::unexpected{http_failure{errc::bad_config, curl.error()}};
  if (multi_ == nullptr)
    multi_ = curl->multi_init();
  if (easy_ == nullptr)
    easy_ = curl->easy_init();
  if (multi_ == nullptr || easy_ == nullptr)
    return tl::unexpected{http_failure{errc::io_failed, "memory or descriptors are used up"}};
  return running_exchange{*curl, multi_, easy_, exchange, reply}.run(stop);
}

} // namespace lance::runtime
