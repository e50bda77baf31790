// Who may come in by token. The table and its text form: a line per token, with the hash of the
// secret and never the secret itself.
//
//   # lance tokens 1
//   <name> <sha-256 of the token, hex> <created, s> <expires, s; 0: never>
//   #scram:<keys> <the same sha-256>
//
// The line with keys (runtime/scram.hpp) is left out where a token has none. Versions that do not
// know it read a comment.
//
// Plain data; one thread, or unchanging. No clock: the time comes in.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/scram.hpp"
#include "runtime/secret.hpp"

namespace lance::cluster {

/// Every token presented is compared with each of them.
inline constexpr std::size_t tokens_max = 10'000;
inline constexpr std::size_t token_name_bytes_max = 64;
inline constexpr std::size_t user_name_bytes_max = 255;

/// A token's name is one word of its file: 1 to 64 characters of A-Z a-z 0-9 - _ .
[[nodiscard]] bool valid_token_name(std::string_view name) noexcept;
/// A user's name has no `=` or `:`. So a certificate's unmapped subject, or a name with an issuer's
/// prefix, never gets the rights of a user with a password.
[[nodiscard]] bool valid_user_name(std::string_view name) noexcept;
inline constexpr std::string_view user_name_rule =
    "the name of a user has 1 to 255 bytes of UTF-8, without ':', '=' and control characters";

struct token_row {
  std::string name; ///< A row with passwords names a user, and any other row a token.
  runtime::secret_hash hash{};
  std::uint64_t created_s = 0;
  std::uint64_t expires_s = 0;                ///< 0: never
  std::optional<runtime::scram_keys> scram{}; ///< none: it was made before there were any
  /// Of a user, which has these instead of a secret, in the order of their hashes. Only the cluster
  /// stores users: the text form has none.
  std::vector<runtime::scram_password> passwords{};

  /// What a login by SCRAM with this hash is checked against.
  [[nodiscard]] std::optional<runtime::scram_password> password(runtime::scram_hash with) const;

  [[nodiscard]] bool expired(std::uint64_t now_s) const noexcept {
    return expires_s != 0 && now_s >= expires_s;
  }
  friend bool operator==(const token_row&, const token_row&) = default;
};

enum class token_verdict : std::uint8_t { known, unknown, expired };

class credentials {
 public:
  /// Reads the text form. Errors: bad_format, with the line in `line` (from 1); unsupported for a
  /// first line of a newer version; throttled beyond tokens_max.
  static result<credentials> parse(std::string_view text, std::size_t& line);
  [[nodiscard]] std::string text() const;

  /// Errors: invalid_name, topic_exists (the name is taken), throttled.
  result<> add(token_row row);
  /// False when there is no such token.
  bool remove(std::string_view name);

  /// Looks at every row, whatever it finds. `name` is set for known and expired ones.
  [[nodiscard]] token_verdict judge(byte_view token, std::uint64_t now_s, std::string& name) const;

  /// Null: there is none of this name.
  [[nodiscard]] const token_row* find(std::string_view name) const noexcept;
  [[nodiscard]] const std::vector<token_row>& rows() const noexcept { return rows_; }

 private:
  std::vector<token_row> rows_;
  std::map<std::string, std::size_t, std::less<>> places_; ///< Each name has its index in `rows_`.
};

/// A sentence for what credentials::parse() refused.
[[nodiscard]] std::string why_no_tokens(std::string_view text, errc refusal);

/// Whether a line of the text form has the keys of the token with this hash.
[[nodiscard]] bool has_keys_of(const runtime::secret_hash& token, std::string_view line);

} // namespace lance::cluster
