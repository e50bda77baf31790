// S3 servers compare an upload with its MD5. The sum only detects corrupted bytes and protects no
// secret, so it also works where OpenSSL is configured for FIPS.
//
// An object belongs to one thread at a time.
#pragma once

#include <array>
#include <cstddef>
#include <string>

#include "runtime/bytes.hpp"

struct evp_md_ctx_st;

namespace lance::runtime {

using md5_digest = std::array<std::byte, 16>;

class md5 {
 public:
  /// Tells whether this OpenSSL has MD5. Without it the constructor stops the process.
  [[nodiscard]] static bool available() noexcept;
  [[nodiscard]] static md5_digest of(byte_view bytes);

  md5();
  md5(const md5&) = delete;
  md5& operator=(const md5&) = delete;
  ~md5();

  void add(byte_view bytes) noexcept;
  /// The object takes no more bytes afterwards.
  [[nodiscard]] md5_digest finish() noexcept;

 private:
  evp_md_ctx_st* state_;
};

/// Returns the value of the header Content-MD5.
[[nodiscard]] std::string content_md5(const md5_digest& digest);

} // namespace lance::runtime
