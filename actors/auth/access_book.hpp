// What the gate judges by: tokens and rules as they are at present. Replaced as a whole; who holds
// one goes on with it until it asks again.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/auth/login_throttle.hpp"
#include "actors/auth/principal_rules.hpp"
#include "actors/messages/caller.hpp"
#include "cluster/security/access.hpp"
#include "cluster/security/credentials.hpp"
#include "cluster/security/security.hpp"
#include "config/config.hpp"

namespace lance::actors {

class trusted_issuers;

/// A cluster that a released version made keeps the old meaning of principals by default.
enum class cluster_age : std::uint8_t {
  unknown,   ///< The node belongs to no cluster yet.
  upgrading, ///< Nodes that know only the old meaning may be running.
  upgraded,
  new_cluster,
};

/// Other nodes accept 64 identities of a caller. No group may be dropped, because an ACL might deny
/// that group something.
inline constexpr std::size_t caller_groups_max = 60;
[[nodiscard]] bool has_too_many_groups(const caller& who) noexcept;

/// Returns the login of a user that a listener defines. No edition of the book revokes it.
[[nodiscard]] inline client_login configured_user_login(std::string user) {
  return {.user = std::move(user), .origin = login_origin::configured};
}

/// Unchanging; any thread.
struct access_book {
  bool enabled = false;    ///< false: nobody is asked who it is
  bool write_only = false; ///< reading is free for strangers
  bool complete = true;    ///< false: what the cluster keeps is not known yet
  cluster::credentials tokens;
  std::optional<cluster::access_rules> rules; ///< none: whoever is known may do everything
  cluster::acl_table acls;
  /// All editions share the issuers, whose keys change. The pointer is null if there are none.
  std::shared_ptr<trusted_issuers> issuers;
  bool anonymous = false;    ///< rules or ACLs admit User:ANONYMOUS
  std::uint64_t edition = 0; ///< another one with each replacement
  /// The configuration asks for Kafka's principals, or for the old meaning, or leaves it open.
  std::optional<bool> wants_kafka_principals;
  cluster_age age = cluster_age::unknown;
  /// Subjects of certificates are users, and groups count. joined() derives this flag.
  bool kafka_principals = false;
  principal_rules subject_rules;
  config::authorizer_kind decides_as = config::authorizer_kind::lance;
  std::set<std::string> super_users; ///< Identities.
  bool allow_if_no_acl = false;
  cluster::acl_table covered; ///< With allow_if_no_acl: acls.covered_resources().
  bool listeners_define_users = false;
  std::vector<std::string> issuer_prefixes;
  /// The default for issuers without the setting: a source's choice, or that of the cluster's age.
  wire::missing_groups_policy missing_groups;
  struct token_term {
    std::uint64_t expires_s = 0; ///< 0: never
    /// A token that is created again under its name is another one. These two members tell.
    runtime::secret_hash hash{};
    std::uint64_t created_s = 0;
    std::uint64_t first_edition = 0; ///< Every edition since this one has had the token.
  };
  std::unordered_map<std::string, token_term> token_terms; ///< by identity

  /// Tells whether auth.authorizer is `kafka` or `none`, which both admit clients without a login.
  [[nodiscard]] bool follows_kafka() const noexcept {
    return decides_as != config::authorizer_kind::lance;
  }
  [[nodiscard]] bool allows_everything() const noexcept {
    return decides_as == config::authorizer_kind::none;
  }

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

  /// Returns the caller with the user and the groups of `login` in place of its previous ones. The
  /// caller gets only the groups that an ACL or a rule of this edition names, and
  /// wire::unknown_groups_identity() if its token may hide a group.
  [[nodiscard]] caller with_login(caller who, std::optional<client_login> login) const;
  /// Tells whether a certificate counts by its alternative names alone, as those of SPIFFE do. It
  /// has no subject then, and the mapping rules must not exclude that.
  [[nodiscard]] bool ignores_subject(std::string_view subject, bool has_alternative_names) const;
  /// Returns the login of a certificate's subject, or a sentence that says why it has none.
  [[nodiscard]] tl::expected<client_login, std::string>
  login_of_subject(std::string_view subject) const;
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
  /// Publishes a new edition if the age has changed.
  void set_age(cluster_age age, bool missing_groups_deny = false);
  /// The book as it would be if the cluster kept this.
  [[nodiscard]] access_book with(const cluster::security& kept) const;
  [[nodiscard]] login_throttle& logins() const noexcept { return logins_; }
  /// Remembers, for health, the first few subjects that are no users under the old meaning.
  void note_unused_subject(const std::string& subject) const;
  [[nodiscard]] std::set<std::string> unused_subjects() const;

 private:
  void publish();

  mutable login_throttle logins_;
  mutable std::mutex guard_;
  mutable std::set<std::string> unused_subjects_;
  access_book files_;
  std::optional<cluster::security> kept_ = cluster::security{};
  std::shared_ptr<const access_book> current_;
  std::atomic<std::uint64_t> edition_{0};
};

} // namespace lance::actors
