// What the gate judges by: tokens and rules as they are at present. Replaced as a whole; who holds
// one goes on with it until it asks again.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>

#include "actors/auth/login_throttle.hpp"
#include "actors/messages/caller.hpp"
#include "cluster/security/access.hpp"
#include "cluster/security/credentials.hpp"
#include "cluster/security/security.hpp"

namespace lance::actors {

/// Unchanging; any thread.
struct access_book {
  bool enabled = false;    ///< false: nobody is asked who it is
  bool write_only = false; ///< reading is free for strangers
  bool complete = true;    ///< false: what the cluster keeps is not known yet
  cluster::credentials tokens;
  std::optional<cluster::access_rules> rules; ///< none: whoever is known may do everything
  cluster::acl_table acls;
  bool anonymous = false;    ///< rules or ACLs admit User:ANONYMOUS
  std::uint64_t edition = 0; ///< another one with each replacement
  struct token_term {
    std::uint64_t expires_s = 0; ///< 0: never
    /// A token that is created again under its name is another one. These two members tell.
    runtime::secret_hash hash{};
    std::uint64_t created_s = 0;
    std::uint64_t first_edition = 0; ///< Every edition since this one has had the token.
  };
  std::unordered_map<std::string, token_term> token_terms; ///< by identity

  /// Tells whether an identity that was shown under the edition `shown_in` still counts: its token
  /// is the same one, and has not expired. Certificates are judged when they are shown.
  [[nodiscard]] bool counts(const std::string& identity, std::uint64_t now_s,
                            std::uint64_t shown_in = ~std::uint64_t{0}) const {
    if (!wire::is_user_identity(identity))
      return true;
    const auto found = token_terms.find(identity);
    return found != token_terms.end() && found->second.first_edition <= shown_in &&
           (found->second.expires_s == 0 || now_s < found->second.expires_s);
  }

  /// Returns the caller with the user and the groups of `login` in place of its previous ones.
  [[nodiscard]] caller with_login(caller who, std::optional<client_login> login) const;
  /// Tells whether the caller's login is a stored one that no longer counts().
  [[nodiscard]] bool has_revoked(const caller& who, std::uint64_t now_s,
                                 std::uint64_t shown_in) const;
};

/// What a node's own files say and what its cluster keeps for all nodes, as one. Where both have a
/// token of one name, the file's counts.
[[nodiscard]] access_book joined(access_book files, const cluster::security& kept);

/// Any thread.
class access_source {
 public:
  access_source() : current_(std::make_shared<const access_book>()) {}

  [[nodiscard]] std::shared_ptr<const access_book> current() const {
    const std::scoped_lock lock{guard_};
    return current_;
  }
  /// Cheap; asked for every batch, so that a change is noticed at once.
  [[nodiscard]] std::uint64_t edition() const noexcept {
    return edition_.load(std::memory_order_acquire);
  }
  /// What the files say from now on.
  void replace(access_book files);
  /// What the cluster keeps from now on; none: it is to be awaited.
  void keep(std::optional<cluster::security> kept);
  /// The book as it would be if the cluster kept this.
  [[nodiscard]] access_book with(const cluster::security& kept) const;
  [[nodiscard]] login_throttle& logins() const noexcept { return logins_; }

 private:
  void publish();

  mutable login_throttle logins_;
  mutable std::mutex guard_;
  access_book files_;
  std::optional<cluster::security> kept_ = cluster::security{};
  std::shared_ptr<const access_book> current_;
  std::atomic<std::uint64_t> edition_{0};
};

} // namespace lance::actors
