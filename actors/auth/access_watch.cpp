#include "actors/auth/access_watch.hpp"

#include <algorithm>
#include <sstream>

#include "actors/auth/trusted_issuers.hpp"
#include "runtime/log.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/shell_word.hpp"
#include "runtime/types.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::actors {

using runtime::log_level;

namespace {

// Ten thousand of the longest lines.
constexpr std::uint64_t file_bytes_max = 16 * MiB;

result<> refuse(std::string& why, std::string sentence) {
  why = std::move(sentence);
  return fail(errc::bad_config);
}

// Settings that look like protection and are none.
result<> judge(const config::auth_section& auth, std::string& why) {
  if (auth.authorizer != config::authorizer_kind::lance && auth.write_only)
    return refuse(why, "auth.write_only needs auth.authorizer = \"lance\": remove one of the two");
  if (auth.authorizer == config::authorizer_kind::none && !auth.acl.empty())
    return refuse(why, "auth.acl has no effect with auth.authorizer = \"none\", which allows "
                       "everything: remove one of the two");
  if (auth.enabled)
    return {};
  for (const auto& [key, set] :
       {std::pair{"auth.token_file", !auth.token_file.empty()},
        std::pair{"auth.acl", !auth.acl.empty()}, std::pair{"auth.write_only", auth.write_only},
        std::pair{"auth.issuer", !auth.issuers.empty()}})
    if (set)
      return refuse(
          why, std::string{key} +
                   " is set, but auth.enabled is not: set auth.enabled = true, or remove " + key);
  return {};
}

// As in Kafka, only the name of a user can match: neither a group nor `User:*` does.
std::set<std::string> super_user_identities(const std::string& setting) {
  std::set<std::string> identities;
  std::istringstream principals{setting};
  for (std::string each; std::getline(principals, each, ';');) {
    const auto principal = runtime::trimmed(each);
    if (principal.starts_with("User:") && principal != "User:*")
      identities.insert(*cluster::identity_of(principal));
    else if (!principal.empty())
      runtime::log(log_level::warning, "super_user_ignored",
                   {{"principal", principal}, {"reason", "auth.super_users takes only User:NAME"}});
  }
  return identities;
}

} // namespace

access_watch::access_watch(storage::disk& door, const config::config& values)
    : door_(door), auth_(values.auth),
      tokens_(values.auth.token_file.empty() ? storage::layout::join(values.node.data_dir, "tokens")
                                             : values.auth.token_file),
      certificates_(std::ranges::any_of(config::listeners_of(values),
                                        [](const auto& each) { return !each.ca.empty(); })),
      tokens_expected_(!values.auth.token_file.empty()) {}

result<std::unique_ptr<access_watch>>
access_watch::make(storage::disk& door, const config::config& values, std::string& why) {
  if (const auto sound = judge(values.auth, why); !sound)
    return tl::unexpected{sound.error()};
  std::unique_ptr<access_watch> made{new access_watch(door, values)};
  auto subject_rules = principal_rules::parse(values.tls.principal_rules);
  if (!subject_rules) {
    why = "tls.principal_rules: " + subject_rules.error();
    return fail(errc::bad_config);
  }
  made->subject_rules_ = *std::move(subject_rules);
  if (values.auth.principals != config::principal_meaning::automatic ||
      !values.tls.principal_rules.empty() ||
      values.auth.authorizer != config::authorizer_kind::lance)
    made->wants_kafka_principals_ = values.auth.principals != config::principal_meaning::legacy;
  if (!values.auth.issuers.empty())
    made->issuers_ = std::make_shared<trusted_issuers>(values.auth.issuers);
  made->listeners_define_users_ =
      std::ranges::any_of(values.listeners, [](const auto& each) { return !each.users.empty(); });
  made->seen_ = made->read_stamps();
  auto first = made->read(why);
  if (!first)
    return tl::unexpected{first.error()};
  // Later starts may find tokens in `__meta`, and so may each node of a cluster.
  const bool first_start =
      values.replication.peers.empty() &&
      !door.exists(storage::layout::join(values.node.data_dir, storage::layout::segments_name));
  made->source_.replace(std::move(*first));
  if (first_start)
    if (const auto open = made->lets_somebody_in(cluster::security{}, why); !open)
      return tl::unexpected{open.error()};
  return made;
}

result<> access_watch::lets_somebody_in(const cluster::security& kept, std::string& why) const {
  return lets_somebody_in(source_.with(kept), why);
}

result<> access_watch::lets_somebody_in(const access_book& book, std::string& why) const {
  if (!auth_.enabled || certificates_ || book.anonymous || listeners_define_users_ ||
      !book.tokens.rows().empty() || (book.issuers != nullptr && book.rules))
    return {};
  return refuse(why, "auth.enabled = true, but there is no token, so no client can authenticate: "
                     "create one with lnc token create NAME --file " +
                         runtime::shell_word(tokens_) +
                         " (auth.token_file), or set tls.ca to accept client certificates");
}

access_watch::stamps access_watch::read_stamps() const {
  return {runtime::file_stamp::of(tokens_), runtime::file_stamp::of(auth_.acl)};
}

result<access_book> access_watch::read(std::string& why) {
  access_book book;
  book.enabled = auth_.enabled;
  book.write_only = auth_.write_only;
  book.issuers = issuers_;
  book.wants_kafka_principals = wants_kafka_principals_;
  book.subject_rules = subject_rules_;
  book.decides_as = auth_.authorizer;
  book.super_users = super_user_identities(auth_.super_users);
  book.allow_if_no_acl = auth_.allow_if_no_acl;
  book.listeners_define_users = listeners_define_users_;
  for (const auto& each : auth_.issuers)
    book.issuer_prefixes.push_back(each.prefix);
  const auto text_of = [&](const char* key, const std::string& path) -> result<std::string> {
    auto text = storage::read_small_file(door_, path, file_bytes_max);
    if (!text) {
      (void)refuse(why, std::string{key} + " = \"" + path + "\" cannot be read (" +
                            describe_error(text.error()) + "): name an existing file");
      return fail(errc::bad_config);
    }
    return text;
  };
  const auto damaged = [&](const char* key, const std::string& path, std::size_t line,
                           const std::string& what) {
    (void)refuse(why, std::string{key} + " = \"" + path + "\", line " + std::to_string(line) +
                          ": " + what);
    return fail(errc::bad_config);
  };
  tokens_expected_ = tokens_expected_ || (auth_.enabled && door_.exists(tokens_));
  if (tokens_expected_) {
    const auto text = text_of("auth.token_file", tokens_);
    if (!text)
      return tl::unexpected{text.error()};
    std::size_t line = 0;
    auto tokens = cluster::credentials::parse(*text, line);
    if (!tokens)
      return damaged("auth.token_file", tokens_, line,
                     cluster::why_no_tokens(*text, tokens.error().code));
    book.tokens = std::move(*tokens);
  }
  if (!auth_.acl.empty()) {
    const auto text = text_of("auth.acl", auth_.acl);
    if (!text)
      return tl::unexpected{text.error()};
    std::size_t line = 0;
    std::string what;
    auto rules = cluster::access_rules::parse(*text, line, what);
    if (!rules)
      return damaged("auth.acl", auth_.acl, line, what);
    book.rules = std::move(*rules);
  }
  return book;
}

void access_watch::look(bool forced, runtime::metric_set& metrics) {
  if (!auth_.enabled)
    return;
  std::string why;
  if (const auto book = source_.current();
      !told_empty_ && book->complete && !lets_somebody_in(*book, why)) {
    told_empty_ = true;
    runtime::log(log_level::warning, "no_valid_credentials", {{"reason", why}});
  }
  const auto now = read_stamps();
  if (!forced && now == seen_)
    return;
  seen_ = now;
  auto next = read(why);
  if (!next) {
    metrics.add(runtime::counter::auth_reload_failures);
    runtime::log(log_level::error, "access_not_reloaded",
                 {{"reason", why}, {"effect", "the previous tokens and rules stay in use"}});
    return;
  }
  runtime::log(log_level::info, "access_reloaded",
               {{"tokens", next->tokens.rows().size()},
                {"rules", next->rules ? next->rules->rules().size() : 0}});
  source_.replace(std::move(*next));
  metrics.add(runtime::counter::auth_reloads);
}

} // namespace lance::actors
