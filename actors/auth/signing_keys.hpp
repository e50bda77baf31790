// A set holds the public keys of one issuer (RFC 7517). A set never changes, and any
// thread may use it. A token cannot bring its own key: jku, jwk and x5c in its header are ignored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/result.hpp"

struct evp_pkey_st;

namespace lance::actors {

struct jwt;

inline constexpr std::size_t key_set_bytes_max = std::size_t{1024} * 1024;

enum class signature_verdict : std::uint8_t { valid, invalid, unknown_key };

/// Tells whether the algorithm is one of RS, PS and ES with 256, 384 or 512. HMAC is not.
[[nodiscard]] bool is_signature_algorithm(std::string_view name) noexcept;

class signing_keys {
 public:
  /// Skips keys for encryption, of unknown kinds, and RSA keys below 2048 bits. The result may
  /// have no key. The error is a sentence that says why the text is no key set.
  [[nodiscard]] static tl::expected<signing_keys, std::string> parse(std::string_view jwks);

  [[nodiscard]] signature_verdict verify(const jwt& token) const;
  [[nodiscard]] std::size_t size() const noexcept { return keys_.size(); }

 private:
  struct key {
    std::string id;
    std::string algorithm; ///< A key that names an algorithm verifies no other.
    std::string curve;     ///< An RSA key has no curve.
    std::shared_ptr<evp_pkey_st> value;
  };

  std::vector<key> keys_;
};

} // namespace lance::actors
