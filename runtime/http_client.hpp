// The client for HTTP and HTTPS runs all its requests on one thread, with libcurl. The library is
// loaded when the first client starts, so a program that starts none needs no libcurl.
//
// Redirects are not followed. Any thread may call get(), which never blocks.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "runtime/result.hpp"

namespace lance::runtime {

struct http_call {
  std::string url{};
  std::vector<std::string> headers{}; ///< Each header has the form `Name: value`.
  std::string user{};                 ///< A call with a user sends Basic authentication.
  std::string password{};
  std::string ca_file{}; ///< The certificates of this file replace those of the system.
  std::chrono::milliseconds timeout{10'000};
  std::size_t body_bytes_max = 0; ///< A longer answer fails with errc::too_large.
  std::string form{};             ///< A call with a form, which is URL-encoded, is sent as POST.
};

struct http_result {
  long status = 0;
  std::string body{};
};

struct http_failure {
  /// The code is too_large, bad_config (the address or a certificate), or io_failed.
  errc code = errc::io_failed;
  std::string sentence{};
};

class http_client {
 public:
  using callback = std::function<void(tl::expected<http_result, http_failure>)>;

  /// Returns a sentence that names the package to install if libcurl cannot be loaded.
  [[nodiscard]] static tl::expected<std::unique_ptr<http_client>, std::string> start();
  /// The destructor drops the open requests without calling their callbacks.
  virtual ~http_client() = default;

  /// Calls `done` once, on the client's thread. The caller bounds the number of its open requests.
  virtual void get(http_call call, callback done) = 0;
};

} // namespace lance::runtime
