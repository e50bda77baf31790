// This class holds a node's issuers with their current keys. Logins ask it about tokens, and
// issuer_watch gives it the issuers' answers. Any thread may call it, and no call blocks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/access_book.hpp"
#include "config/issuer.hpp"
#include "runtime/secret.hpp"

namespace lance::actors {

class signing_keys;

/// Tells the tokens of issuers from those that the cluster stores, without parsing them.
[[nodiscard]] bool looks_like_jwt(std::string_view token) noexcept;

/// Discovery names these addresses. An unknown address is empty.
struct issuer_endpoints {
  std::string jwks{};
  std::string authorization{};
  std::string token{};
  std::string device_authorization{};
  std::string end_session{};
  friend bool operator==(const issuer_endpoints&, const issuer_endpoints&) = default;
};

struct issuer_status {
  const config::issuer_section* settings = nullptr;
  issuer_endpoints endpoints{};
  std::shared_ptr<const signing_keys> keys{}; ///< The pointer is null until keys are known.
  std::string failure{};                      ///< The last fetch has failed for this reason.
  std::uint64_t failing_since_ns = 0;
  std::set<std::string> local_users{}; ///< The issuer has logged in under these users' names.
};

struct fetched_keys {
  std::uint64_t began_ns = 0; ///< Saved keys have 0, because they say nothing about the present.
  issuer_endpoints endpoints{};
  std::shared_ptr<const signing_keys> keys{}; ///< Without keys, the previous ones stay.
  std::string failure{};
};

enum class bearer_outcome : std::uint8_t {
  accepted,
  refused,
  awaits_keys, ///< The node is asking the issuer, and the caller asks again soon.
  undecided,   ///< The node cannot tell, so the client has to try again later.
};

struct bearer_verdict {
  bearer_outcome outcome = bearer_outcome::refused;
  client_login login{.origin = login_origin::issuer};
  std::string reason{}; ///< The client and the operator read the reason, which holds no token.
  bool expired = false;
};

struct bearer_time {
  std::uint64_t wall_ms = 0;
  std::uint64_t now_ns = 0;
  /// The login began at this time. An HTTP request gives no time, and its login counts from when
  /// the node first saw the token.
  std::optional<std::uint64_t> began_ns{};
};

class trusted_issuers {
 public:
  explicit trusted_issuers(std::vector<config::issuer_section> settings);

  /// Verifies the signature, which takes about 0.1 ms, the claims, and that `book` admits the user.
  [[nodiscard]] bearer_verdict judge(std::string_view token, const access_book& book,
                                     const bearer_time& time);
  [[nodiscard]] std::vector<issuer_status> statuses() const;

  /// Issuers are numbered as in the configuration.
  void take(std::size_t issuer, fetched_keys fetched);
  /// Tells whether a login has met an unknown key since the last fetch began.
  [[nodiscard]] bool wants_keys(std::size_t issuer) const;

 private:
  struct issuer_state {
    issuer_status status{};
    std::uint64_t asked_ns = 0;    ///< The last fetch that has ended began at this time.
    std::uint64_t answered_ns = 0; ///< The last fetch that has brought keys began at this time.
    std::uint64_t wanted_ns = 0;   ///< A login wants a fetch that begins after this time.
  };

  [[nodiscard]] bearer_verdict without_key(std::size_t issuer, const signing_keys* tried,
                                           std::string_view token, const bearer_time& time);

  const std::vector<config::issuer_section> settings_;
  mutable std::mutex guard_;
  std::vector<issuer_state> states_;
  std::map<runtime::secret_hash, std::uint64_t> first_seen_ns_; ///< The keys are hashes of tokens.
};

} // namespace lance::actors
