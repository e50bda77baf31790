// A connection runs one HTTP request at a time on the caller's thread, with bodies of any size, and
// keeps its socket for the next request. It follows no redirect.
//
// An object belongs to one thread at a time, and holds up to three descriptors.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/http_client.hpp"

namespace lance::runtime {

struct http_exchange {
  std::string method = "GET";
  std::string url{};
  std::vector<std::string> headers{}; ///< Each header has the form `Name: value`.
  std::string ca_file{};      ///< The certificates of this file replace those of the system.
  bool may_use_proxy = false; ///< The variables https_proxy and no_proxy then apply.
  /// PUT and POST send so many bytes. `read_body` fills its span from a position, perhaps twice,
  /// and ends the exchange with false.
  std::uint64_t body_bytes = 0;
  std::function<bool(std::uint64_t position, byte_span into)> read_body{};
  std::uint64_t reply_bytes_max = 0; ///< The bound applies to a reply with a status below 300.
  std::chrono::milliseconds deadline{10'000};
  /// The exchange fails when less than 16 KiB have moved for so long, also while it connects.
  std::chrono::milliseconds stall{10'000};
};

struct http_response {
  int status = 0;
  std::map<std::string, std::string, std::less<>> headers{}; ///< The names are in lower case.
  std::vector<std::byte> body{}; ///< With a status from 300 on, the body may be cut.

  /// Returns an empty text for a missing header.
  [[nodiscard]] std::string_view header(std::string_view name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string_view{} : found->second;
  }
};

class http_connection {
 public:
  /// Loads libcurl. Returns an empty text, or a sentence that names the package to install.
  [[nodiscard]] static std::string why_unavailable();

  http_connection() = default;
  http_connection(const http_connection&) = delete;
  http_connection& operator=(const http_connection&) = delete;
  ~http_connection();

  /// Blocks, but returns within 0.1 s after `stop` is set. The body keeps the capacity that it has.
  /// Besides the codes of http_failure there are timed_out, and closed after `stop`.
  [[nodiscard]] tl::expected<void, http_failure>
  perform(const http_exchange& exchange, http_response& reply, const std::atomic<bool>& stop);

 private:
  void* multi_ = nullptr;
  void* easy_ = nullptr;
};

} // namespace lance::runtime
