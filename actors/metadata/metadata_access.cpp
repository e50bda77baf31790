// The part of the metadata actor that keeps tokens and access rules for all nodes of a cluster, and
// of a node that runs alone. Who may come in is judged elsewhere (gate.hpp), by these and the
// node's own files together.
#include <algorithm>
#include <utility>

#include "actors/auth/access_explanation.hpp"
#include "actors/auth/gate.hpp"
#include "actors/auth/issuer_groups.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "runtime/released_formats.hpp"
#include "wire/access_commands.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors {

namespace {

std::string why_refused(errc why) {
  switch (why) {
  case errc::invalid_name:
    return "the name of a token has 1 to 64 characters of A-Z a-z 0-9 - _ .";
  case errc::topic_exists:
    return "a token with this name exists: revoke it first";
  case errc::unknown_member:
    return "there is no such user, token, rule or quota";
  case errc::throttled:
    return "the maximum number of users, rules or quotas is reached";
  default:
    return "invalid user, rule or quota: see ChangeAccess (59) in wire/protocol.md";
  }
}

// Nodes of the previous version cannot read it.
std::string needs_upgrade(const cluster::security_entry& entry) {
  if (std::holds_alternative<cluster::missing_groups_kept>(entry))
    return "nodes of the previous version cannot read a source's choice for tokens without groups: "
           "finish the upgrade first (lnc cluster upgrade --finish)";
  if (cluster::level_of(entry) == runtime::principals_level)
    return "nodes of the previous version cannot read rules for groups, or names of users beyond "
           "64 characters of A-Z a-z 0-9 - _ .: finish the upgrade first (lnc cluster upgrade "
           "--finish)";
  if (cluster::level_of(entry) == runtime::acl_level)
    return "nodes of the previous version cannot read ACLs: finish the upgrade first (lnc cluster "
           "upgrade --finish)";
  if (std::holds_alternative<cluster::access_closed>(entry))
    return "these are the last access rules, and nodes of the previous version would then allow "
           "everything: finish the upgrade first (lnc cluster upgrade --finish)";
  if (std::holds_alternative<cluster::token_kept>(entry))
    return "nodes of the previous version cannot read the token's keys for SCRAM: finish the "
           "upgrade first (lnc cluster upgrade --finish)";
  if (std::holds_alternative<cluster::quota_kept>(entry))
    return "nodes of the previous version do not know quotas of identities: finish the upgrade "
           "first (lnc cluster upgrade --finish)";
  return "nodes of the previous version cannot read this rule (create, describe, anonymous, or a "
         "name with characters other than A-Z a-z 0-9 - _): finish the upgrade first (lnc cluster "
         "upgrade --finish)";
}

result<cluster::security_entry> plan_password(const wire::changed_password& asked,
                                              const cluster::security& rights,
                                              const access_book& book, std::uint64_t now_s) {
  const auto hash = asked.sha512 ? runtime::scram_hash::sha_512 : runtime::scram_hash::sha_256;
  if (asked.keys.empty())
    return rights.plan_remove_password(asked.name, hash);
  // A token in this node's file would count instead.
  if (const auto* token = book.tokens.find(asked.name);
      token != nullptr && token->passwords.empty())
    return fail(errc::topic_exists);
  const auto password = runtime::scram_password_from(hash, asked.keys);
  if (!password)
    return tl::unexpected{password.error()};
  return rights.plan_password(asked.name, *password, now_s);
}

// The reply has no stored key: each login shows the salt too, but a key would allow offline
// guesses.
wire::access_description compare_keys(const wire::changed_password& asked,
                                      const cluster::credentials& users) {
  const auto* user = users.find(asked.name);
  const auto hash = asked.sha512 ? runtime::scram_hash::sha_512 : runtime::scram_hash::sha_256;
  auto stored = user != nullptr ? user->password(hash) : std::nullopt;
  if (!stored)
    return {.password_matches = false};
  const bool matches = runtime::same_secret(runtime::hash_secret(as_bytes(to_text(*stored))),
                                            runtime::hash_secret(as_bytes(asked.keys)));
  std::ranges::fill(stored->stored, '\0');
  std::ranges::fill(stored->server, '\0');
  return {.password_salt = to_text(*stored), .password_matches = matches};
}

wire::exported_users export_page(const cluster::credentials& users, const std::string& after) {
  std::vector<const cluster::token_row*> rows;
  for (const auto& row : users.rows())
    if (row.name > after)
      rows.push_back(&row);
  wire::exported_users page{.exported = true, .more = rows.size() > wire::exported_page_max};
  const auto count = std::min(rows.size(), wire::exported_page_max);
  std::ranges::partial_sort(rows, rows.begin() + static_cast<std::ptrdiff_t>(count), {},
                            &cluster::token_row::name);
  rows.resize(count);
  for (const auto* row : rows) {
    auto& told = page.users.emplace_back();
    told.name = row->name;
    for (const auto& each : row->passwords)
      (each.hash == runtime::scram_hash::sha_256 ? told.password_256 : told.password_512) =
          to_text(each);
    if (row->passwords.empty())
      told = {row->name, runtime::to_hex(row->hash), row->expires_s,
              row->scram ? to_text(*row->scram) : std::string{}};
  }
  return page;
}

// The book has the stored rules and those of the file together.
std::vector<wire::rule_facts> file_rules_of(const access_book& book,
                                            const cluster::access_rules& stored) {
  std::vector<wire::rule_facts> found;
  if (!book.rules)
    return found;
  std::multimap<std::string_view, const cluster::access_rule*> by_identity;
  for (const auto& rule : stored.rules())
    by_identity.emplace(rule.identity, &rule);
  for (const auto& rule : book.rules->rules()) {
    const auto same = by_identity.equal_range(rule.identity);
    if (std::none_of(same.first, same.second,
                     [&](const auto& each) { return *each.second == rule; }))
      found.push_back({rule.identity, cluster::text_of_rights(rule.rights), rule.topics});
  }
  return found;
}

void describe_authorizer(const access_book& book, wire::access_description& to) {
  if (book.follows_kafka())
    to.authorizer = book.allows_everything() ? "none" : "kafka";
  for (const auto* each : issuers_with_groups(book))
    to.group_prefixes.push_back(each->prefix);
  if (!book.acls.denied_groups().empty())
    to.missing_groups = missing_groups_in_force(book);
}

// Such a quota grants nothing: the node's own limits hold beside it.
bool limits_client_id(const wire::access_change& asked) {
  const auto* quota = std::get_if<wire::quota_facts>(&asked);
  const auto subject =
      quota != nullptr ? cluster::quota_subject::parse(quota->identity) : std::nullopt;
  return subject && subject->identity.empty();
}

} // namespace

void metadata_actor::tell_rights() {
  if (options_.access != nullptr)
    options_.access->keep(contents_.rights);
  if (options_.quotas != nullptr)
    options_.quotas->keep(contents_.rights.quotas(), clock_.steady_ns());
}

void metadata_actor::describe_access(const control_request& request) {
  wire::access_description all;
  const visible_names visible{options_.access, request.who.get()};
  if (as_text(request.payload).find("\"check_identity\":") != std::string_view::npos) {
    const auto book = options_.access != nullptr ? options_.access->current()
                                                 : std::make_shared<const access_book>();
    const auto decision =
        wire::request_from_json<wire::access_check>(request.payload)
            .and_then([&](const auto& asked) { return decide_access(*book, asked); });
    return decision
               ? reply_json(request.from, wire::to_json(*decision))
               : refuse(request.from, errc::invalid_request,
                        "the check has an unknown right, too long a name, or more than 64 groups");
  }
  // The keys allow offline guesses, so only a caller that could replace each password gets them.
  if (const auto query = wire::decode_export_query(request.payload)) {
    if (options_.access == nullptr || !options_.access->current()->enabled)
      return refuse(
          request.from, errc::unsupported,
          "authentication is disabled, so users are not exported: set auth.enabled = true");
    if (request.who == nullptr || !request.who->known() ||
        !visible.has_right(cluster::rights::alter_cluster))
      return refuse(request.from, errc::not_authorized,
                    "the export of users needs the right admin on '*'");
    if (options_.access->current()->follows_kafka() &&
        request.who->name() == cluster::anonymous_identity)
      return refuse(request.from, errc::not_authorized, "the export of users needs a login");
    return reply_json(request.from,
                      wire::encode(export_page(contents_.rights.tokens(), query->after)));
  }
  // Only a caller that could replace a password may test one without the delay of a failed login.
  if (const auto query = wire::decode_password_query(request.payload)) {
    if (request.who != nullptr && request.who->known() &&
        visible.has_right(cluster::rights::alter_cluster))
      all = compare_keys(query->password, contents_.rights.tokens());
    return reply_json(request.from, wire::encode(all));
  }
  // The first versions ignored the payload, so only one that names ACLs counts.
  if (as_text(request.payload).find("\"acls\"") != std::string_view::npos) {
    const auto query = wire::decode_acl_query(request.payload);
    if (!query)
      return refuse(request.from, query.error().code,
                    "invalid filter of ACLs: see DescribeAccess (58) in wire/protocol.md");
    all.acls = contents_.rights.acls().find(query->filter, query->after, wire::acl_page_max);
    all.more_acls = all.acls.size() == wire::acl_page_max;
    return reply_json(request.from, wire::encode(all));
  }
  if (request.who != nullptr && request.who->known())
    all.caller = request.who->identities.back(); // a token comes after the names of a certificate
  for (const auto& row : contents_.rights.tokens().rows()) {
    auto& told = all.tokens.emplace_back();
    told = {row.name, row.created_s, row.expires_s, row.scram ? row.scram->iterations : 0};
    for (const auto& each : row.passwords)
      (each.hash == runtime::scram_hash::sha_256 ? told.password_256 : told.password_512) =
          each.iterations;
  }
  for (const auto& rule : contents_.rights.rules().rules())
    all.rules.push_back({rule.identity, cluster::text_of_rights(rule.rights), rule.topics});
  if (options_.access != nullptr) {
    const auto book = options_.access->current();
    all.file_rules = file_rules_of(*book, contents_.rights.rules());
    describe_authorizer(*book, all);
  }
  if (visible.has_right(cluster::rights::describe_quotas) ||
      visible.has_right(cluster::rights::alter_cluster_configs)) {
    for (const auto& [identity, quota] : contents_.rights.quotas())
      all.quotas.push_back({identity, quota.ingest, quota.fetch});
  } else if (!contents_.rights.quotas().empty()) {
    all.hidden.emplace_back("quotas");
  }
  const auto is_hidden = [&](const auto& each) { return !visible.has(each.second.name); };
  if (!visible.has_all_topics() && std::ranges::any_of(contents_.topics.topics(), is_hidden))
    all.hidden.emplace_back("topics");
  reply_json(request.from, wire::encode(all));
}

result<cluster::security_entry> metadata_actor::plan_access(const wire::access_change& asked,
                                                            std::string& why) const {
  const auto& rights = contents_.rights;
  if (const auto* token = std::get_if<wire::new_token>(&asked)) {
    const auto hash = runtime::hash_from_hex(token->sha256);
    if (!hash)
      return tl::unexpected{hash.error()};
    cluster::token_row row{token->name, *hash, clock_.wall_ns() / s_in_ns, token->expires_s};
    if (!token->scram.empty()) {
      const auto keys = runtime::scram_keys_from(token->scram);
      if (!keys)
        return tl::unexpected{keys.error()};
      row.scram = *keys;
    }
    return rights.plan_token(row);
  }
  if (const auto* password = std::get_if<wire::changed_password>(&asked)) {
    if (!cluster::valid_user_name(password->name))
      why = cluster::user_name_rule;
    return plan_password(*password, rights, *options_.access->current(),
                         clock_.wall_ns() / s_in_ns);
  }
  if (const auto* quota = std::get_if<wire::quota_facts>(&asked)) {
    auto planned = rights.plan_quota(quota->identity, {quota->ingest, quota->fetch});
    if (!planned && planned.error().code == errc::invalid_name)
      why = "'" + quota->identity +
            "' is not an identity: use token:NAME, cert:NAME, or '*' for every client without a "
            "quota of its own; for Kafka's clients also client:ID, or 'token:NAME client:ID'";
    return planned;
  }
  if (const auto* added = std::get_if<wire::added_acls>(&asked))
    return rights.plan_add_acls(added->acls, why);
  if (const auto* removed = std::get_if<wire::removed_acls>(&asked))
    return cluster::security::plan_remove_acls(removed->acls, why);
  if (const auto* revoked = std::get_if<wire::revoked_token>(&asked))
    return rights.plan_remove_token(revoked->name);
  if (const auto* denied = std::get_if<wire::denied_identity>(&asked))
    return rights.plan_deny(denied->identity);
  const auto* withdrawn = std::get_if<wire::withdrawn_rights>(&asked);
  const auto& rule = withdrawn != nullptr ? withdrawn->rule : std::get<wire::rule_facts>(asked);
  const auto given = cluster::parse_rights(rule.rights);
  if (!given)
    return tl::unexpected{given.error()};
  return withdrawn != nullptr ? rights.plan_withdraw({rule.identity, *given, rule.topics})
                              : rights.plan_allow({rule.identity, *given, rule.topics}, why);
}

void metadata_actor::change_access(const control_request& request) {
  const auto& to = request.from;
  const auto asked = wire::decode_change_access(request.payload);
  if (!asked)
    return refuse(to, asked.error().code, why_refused(asked.error().code));
  const bool enabled = options_.access != nullptr && options_.access->current()->enabled;
  if (!enabled && limits_client_id(*asked))
    return in_turn(to, [this, to, asked = *asked] { change_access(to, caller{}, asked); });
  // Else whoever reaches the port before authentication is switched on would let himself in.
  if (!enabled || request.who == nullptr || !request.who->known())
    return refuse(to, errc::unsupported,
                  "authentication is disabled: set auth.enabled = true first, and create the first "
                  "token in a file (lnc token create NAME --file FILE)");
  if (options_.access->current()->allows_everything() &&
      (std::holds_alternative<wire::added_acls>(*asked) ||
       std::holds_alternative<wire::rule_facts>(*asked)))
    return refuse(to, errc::unsupported,
                  "ACLs and rules have no effect with auth.authorizer = \"none\": set it to "
                  "\"kafka\" or \"lance\" first");
  in_turn(to, [this, to, who = request.who, asked = *asked] { change_access(to, *who, asked); });
}

void metadata_actor::change_access(const reply_address& to, const caller& who,
                                   const wire::access_change& asked) {
  std::string why;
  std::optional<cluster::security_entry> adopted;
  if (const auto* policy = std::get_if<wire::missing_groups_policy>(&asked)) {
    adopted = contents_.rights.plan_missing_groups(*policy);
    if (!adopted)
      return reply_json(to, "{}");
  }
  const auto planned =
      adopted ? result<cluster::security_entry>{*adopted} : plan_access(asked, why);
  if (!planned) {
    const auto code = planned.error().code;
    return refuse(to, code == errc::bad_format ? errc::invalid_request : code,
                  why.empty() ? why_refused(code) : why);
  }
  if (directory_.formats().level() < cluster::level_of(*planned))
    return refuse(to, errc::unsupported, needs_upgrade(*planned));
  auto next = contents_.rights;
  if (!std::holds_alternative<cluster::quota_kept>(*planned) && next.apply(*planned) &&
      loses_administration(*options_.access->current(), options_.access->with(next), who,
                           clock_.wall_ns() / s_in_ns))
    return refuse(
        to, errc::invalid_request,
        "this would remove your own admin rights: first give all rights on '*', or an "
        "ACL to alter the cluster, to yourself or to another user that you can log in as");
  turns_.write(journal_, cluster::encode(*planned),
               [this, to](const journal_writer::outcome& what) {
                 if (!what.made)
                   refuse(to, what.refusal, "the change could not be saved");
                 else if (what.refusal != errc{})
                   refuse(to, what.refusal,
                          "conflict: users or ACLs were changed by another request; try again");
                 else
                   reply_json(to, "{}");
               });
}

} // namespace lance::actors
