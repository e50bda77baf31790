// SCRAM (RFC 5802, with SHA-256 and SHA-512): a client proves that it knows a secret without
// sending it. The server keeps keys that were made from the secret, and proves with them that it is
// the one.
//
// scram_exchange is one login, on one thread; the functions may be called on any.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::runtime {

enum class scram_hash : std::uint8_t { sha_256, sha_512 };

[[nodiscard]] constexpr std::string_view mechanism_name(scram_hash hash) noexcept {
  return hash == scram_hash::sha_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

/// Of a secret with 256 random bits: more rounds would not make it harder to guess, and Kafka's
/// clients refuse fewer.
inline constexpr std::uint32_t scram_iterations = 4'096;

struct scram_keys {
  std::uint32_t iterations = 0;
  std::array<std::byte, 16> salt{};
  std::array<std::byte, 32> stored_256{};
  std::array<std::byte, 32> server_256{};
  std::array<std::byte, 64> stored_512{};
  std::array<std::byte, 64> server_512{};
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.iterations, self.salt, self.stored_256, self.server_256, self.stored_512,
           self.server_512);
  }
  friend bool operator==(const scram_keys&, const scram_keys&) = default;
};

[[nodiscard]] scram_keys make_scram_keys(byte_view secret, std::uint32_t iterations,
                                         const std::array<std::byte, 16>& salt);
/// With a new salt. Errors: io_failed (the kernel gave no randomness).
[[nodiscard]] result<scram_keys> make_scram_keys(byte_view secret);

/// One word of letters, digits and colons, and back. Errors: bad_format.
[[nodiscard]] std::string to_text(const scram_keys& keys);
[[nodiscard]] result<scram_keys> scram_keys_from(std::string_view text);

/// What a server keeps of a password for one of the hashes. Its texts are bytes.
struct scram_password {
  // As in Kafka: its clients refuse fewer rounds, and each login costs them that many.
  static constexpr std::uint32_t iterations_max = 16'384;
  static constexpr std::size_t salt_bytes_max = 255;

  scram_hash hash = scram_hash::sha_256;
  std::uint32_t iterations = 0;
  std::string salt{};
  std::string stored{};
  std::string server{};
  /// All within its bounds, and keys as long as the hash makes them.
  [[nodiscard]] bool valid() const noexcept;
  static void layout(auto& self, auto& io) {
    io(self.hash, {.most = 1});
    io.all(self.iterations, self.salt, self.stored, self.server);
  }
  friend bool operator==(const scram_password&, const scram_password&) = default;
};

/// From what a client has derived from the password with this salt. Errors: bad_format.
[[nodiscard]] result<scram_password> make_scram_password(scram_hash hash, std::uint32_t iterations,
                                                         byte_view salt, byte_view salted);
/// Returns the keys that `secret` has with the hash, the salt and the iterations of `like`.
[[nodiscard]] scram_password with_secret(scram_password like, byte_view secret);
/// The part of a token's keys that this hash uses.
[[nodiscard]] scram_password password_of(const scram_keys& keys, scram_hash hash);
/// Without its hash, as the text of scram_keys. Errors: bad_format.
[[nodiscard]] std::string to_text(const scram_password& password);
[[nodiscard]] result<scram_password> scram_password_from(scram_hash hash, std::string_view text);

/// Returns the ClientKey that a client derives from `secret` with the salt and rounds of `like`.
[[nodiscard]] std::string client_key(const scram_password& like, byte_view secret);
/// Tells whether the password's StoredKey is the hash of `key`, in constant time.
[[nodiscard]] bool is_client_key(const scram_password& password, byte_view key) noexcept;

class scram_exchange {
 public:
  /// `chance`: never used before; printable characters without commas.
  scram_exchange(scram_hash hash, std::string chance) : hash_(hash), nonce_(std::move(chance)) {}

  /// Takes the client's first message, and returns the name that it gives itself. Errors:
  /// invalid_request.
  result<std::string> begin(std::string_view message);
  [[nodiscard]] scram_hash hash() const noexcept { return hash_; }
  /// Changes the hash before challenge().
  void set_hash(scram_hash hash) noexcept { hash_ = hash; }
  /// The answer to it. `password` is of this exchange's hash.
  [[nodiscard]] std::string challenge(const scram_password& password);
  /// Takes the client's last message. Returns the server's proof; nothing: the client does not know
  /// the secret.
  [[nodiscard]] std::optional<std::string> finish(std::string_view message);

 private:
  scram_hash hash_;
  std::string nonce_; ///< ours; behind the client's once it has said it
  std::string first_; ///< what the proofs are made of: the client's first message, and the answer
  std::string binding_;
  scram_password password_;
};

/// This class is the client's side of one login.
class scram_client {
 public:
  /// The nonce must never have been used, and has printable characters without commas.
  scram_client(std::string_view user, std::string nonce);

  [[nodiscard]] std::string first_message() const { return "n,," + first_; }
  /// Returns the message that proves the password. The error is bad_format, also for a challenge
  /// with another nonce, or with rounds that Kafka's clients refuse.
  [[nodiscard]] result<std::string> answer(scram_hash hash, std::string_view challenge,
                                           byte_view password);
  /// Tells whether the server's last message proves that it has the user's keys.
  [[nodiscard]] bool trusts(std::string_view message) const noexcept {
    return !server_proof_.empty() && message == server_proof_;
  }

 private:
  std::string nonce_;
  std::string first_;
  std::string server_proof_;
};

} // namespace lance::runtime
