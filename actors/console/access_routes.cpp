// The routes show the caller's own rights, list users, rules, ACLs and quotas, and explain the
// rights of any client (docs/api/access.md). They read the tables by which this node judges its
// clients, which include its own files. So unlike other handlers they ask the authorizer.
#include <algorithm>
#include <array>
#include <functional>

#include "actors/auth/access_explanation.hpp"
#include "actors/auth/issuer_groups.hpp"
#include "actors/console/list_order.hpp"
#include "actors/console/parameters.hpp"
#include "client/admin/admin.hpp"
#include "client/admin/clients.hpp"
#include "runtime/clock.hpp"
#include "runtime/ip_address.hpp"
#include "runtime/shell_word.hpp"
#include "wire/client_report.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors::console {

namespace {

struct access_action {
  std::string_view word;
  cluster::needed_right right;
  /// A right on the cluster may allow the action too.
  std::optional<cluster::needed_right> instead{};
};

constexpr std::array access_actions{
    access_action{"describe_topic", cluster::rights::describe_topic},
    access_action{"produce", cluster::rights::write_topic},
    access_action{"consume", cluster::rights::read_topic},
    access_action{"create_topic", cluster::rights::create_topic, cluster::rights::create_any_topic},
    access_action{"describe_settings", cluster::rights::describe_topic_configs},
    access_action{"configure_topic", cluster::rights::alter_topic_configs},
    access_action{"resize_topic", cluster::rights::alter_topic},
    access_action{"delete_topic", cluster::rights::delete_topic, cluster::rights::delete_any_topic},
    access_action{"describe_group", cluster::rights::describe_group},
    access_action{"join_group", cluster::rights::read_group},
    access_action{"move_offsets", cluster::rights::manage_group},
    access_action{"delete_group", cluster::rights::delete_group},
    access_action{"describe_transaction", cluster::rights::describe_transaction},
    access_action{"run_transaction", cluster::rights::write_transaction},
    access_action{"describe_cluster", cluster::rights::describe_cluster},
    access_action{"describe_access", cluster::rights::describe_access},
    access_action{"describe_quotas", cluster::rights::describe_quotas},
    access_action{"configure_cluster", cluster::rights::alter_cluster_configs},
    access_action{"alter_cluster", cluster::rights::alter_cluster}};

std::optional<tl::unexpected<client::failure>> rights_are_unknown(const request& asked) {
  if (authorizer{*asked.book, asked.who}.can_decide())
    return std::nullopt;
  return client::refuse(errc::forward_failed,
                        "this node does not know the ACLs of the cluster yet; try again");
}

std::optional<tl::unexpected<client::failure>> access_is_hidden(const request& asked) {
  if (asked.may(cluster::rights::describe_access))
    return std::nullopt;
  if (auto unknown = rights_are_unknown(asked))
    return unknown;
  return client::refuse(errc::not_authorized, "users, rules and ACLs need the right admin on *, or "
                                              "an ACL that allows Describe on the cluster");
}

// A pattern of a rule matches itself, so it serves as one of the names that the rule covers.
bool may_create_some_topic(const request& asked) {
  using cluster::rights::create_topic;
  const auto& book = *asked.book;
  if (!book.enabled || !book.rules || asked.may(cluster::rights::create_any_topic) ||
      authorizer{book, asked.who}.is_open(create_topic, {}) ||
      book.acls.allows_some({asked.who.identities, asked.who.address}, create_topic.operation,
                            create_topic.resource))
    return true;
  constexpr auto creating =
      static_cast<unsigned>(cluster::right::create) | static_cast<unsigned>(cluster::right::admin);
  return std::ranges::any_of(book.rules->rules(), [&](const cluster::access_rule& rule) {
    return (rule.rights & creating) != 0 &&
           (rule.identity == "*" || std::ranges::contains(asked.who.identities, rule.identity)) &&
           std::ranges::any_of(
               rule.topics, [&](const std::string& each) { return asked.may(create_topic, each); });
  });
}

response get_own_rights(const request& asked) {
  parameters given{asked};
  const auto name = given.text("name").value_or("");
  if (const auto wrong = given.error())
    return *wrong;
  if (const auto unknown = rights_are_unknown(asked))
    return *unknown;
  auto allowed = json::array();
  for (const auto& each : access_actions)
    if ((!name.empty() || each.right.resource == wire::acl_resource::cluster) &&
        (asked.may(each.right, name) || (each.instead && asked.may(*each.instead))))
      allowed.push_back(each.word);
  if (name.empty() && may_create_some_topic(asked))
    allowed.push_back("create_topic");
  return json_answer({{"allowed", std::move(allowed)}});
}

json access_rule_json(const cluster::access_rule& rule) {
  return {{"identity", rule.identity},
          {"rights", cluster::text_of_rights(rule.rights)},
          {"names", rule.topics}};
}

struct access_page {
  std::string text;
  std::string sort;
  std::uint64_t offset = 0;
  std::uint64_t limit = 0;

  [[nodiscard]] bool matches(std::string_view one) const { return wire::contains_query(one, text); }
};

template <class RowAt>
response access_list_answer(const access_page& page, std::size_t total,
                            const std::vector<list_column>& columns, RowAt row_at,
                            const std::string& command) {
  const auto order = list_order::of(page.sort, total, columns);
  if (!order)
    return tl::unexpected{order.error()};
  auto rows = json::array();
  for (const auto at : order->page(page.offset, page.limit))
    rows.push_back(row_at(at));
  return json_answer({{"total", total}, {"rows", std::move(rows)}, {"command", command}});
}

response access_rows_answer(const access_page& page, const std::vector<json>& rows,
                            std::initializer_list<const char*> members,
                            const std::string& command) {
  std::vector<list_column> columns;
  for (const auto* each : members)
    columns.push_back(member_column(rows, each));
  return access_list_answer(
      page, rows.size(), columns, [&](std::size_t at) { return rows[at]; }, command);
}

response list_access_users(const request& asked, const access_page& page) {
  const auto now_s = runtime::real_clock{}.wall_ns() / s_in_ns;
  std::vector<json> rows;
  for (const auto& each : asked.book->tokens.rows())
    if (const auto identity = wire::user_identity(each.name); page.matches(identity))
      rows.push_back({{"identity", identity},
                      {"kind", each.passwords.empty() ? "token" : "user"},
                      {"created_ms", each.created_s * 1000},
                      {"expires_ms", each.expires_s == 0 ? json{} : json(each.expires_s * 1000)},
                      {"expired", each.expired(now_s)}});
  return access_rows_answer(page, rows, {"identity", "kind", "created_ms", "expires_ms"},
                            asked.command({"token", "list", "--cluster"}));
}

response list_access_rules(const request& asked, const access_page& page) {
  std::vector<json> rows;
  if (asked.book->rules)
    for (const auto& each : asked.book->rules->rules())
      if (page.matches(each.identity) ||
          std::ranges::any_of(each.topics, [&](const auto& name) { return page.matches(name); }))
        rows.push_back(access_rule_json(each));
  return access_rows_answer(page, rows, {"identity", "rights"},
                            asked.command({"acl", "list", "--cluster"}));
}

// A cluster may have 100,000 ACLs, so only those of the page become JSON.
response list_access_acls(const request& asked, const access_page& page) {
  auto acls = asked.book->acls.find({});
  std::erase_if(acls, [&](const wire::acl& each) {
    return !page.matches(each.principal) && !page.matches(each.name) && !page.matches(each.host);
  });
  const auto text = [&acls](const char* name, std::string wire::acl::*member) {
    return list_column{name, [&acls, member](std::size_t at) { return acls[at].*member; }};
  };
  const auto word = [&acls](const char* name, auto member) {
    return list_column{name, [&acls, member](std::size_t at) {
                         return std::string{wire::to_text(acls[at].*member)};
                       }};
  };
  return access_list_answer(
      page, acls.size(),
      {text("principal", &wire::acl::principal), word("permission", &wire::acl::permission),
       word("operation", &wire::acl::operation), word("resource", &wire::acl::resource),
       text("name", &wire::acl::name), text("host", &wire::acl::host)},
      [&](std::size_t at) { return wire::json_writer::value_of(acls[at]); },
      asked.command({"acl", "list", "--cluster"}));
}

response list_access_quotas(const request& asked, const access_page& page) {
  if (!asked.may(cluster::rights::describe_quotas) &&
      !asked.may(cluster::rights::alter_cluster_configs))
    return client::refuse(errc::not_authorized, "quotas need the right admin on *, or an ACL that "
                                                "allows DescribeConfigs on the cluster");
  const auto stored = client::admin{asked.node}.describe_access();
  if (!stored)
    return tl::unexpected{stored.error()};
  std::vector<json> rows;
  for (const auto& each : stored->quotas)
    if (page.matches(each.identity))
      rows.push_back(wire::json_writer::value_of(each));
  return access_rows_answer(page, rows, {"identity", "ingest_bytes_per_s", "fetch_bytes_per_s"},
                            asked.command({"quota", "list"}));
}

template <auto List>
response get_access_list(const request& asked) {
  parameters given{asked};
  const access_page page{given.text("q").value_or(""), given.text("sort").value_or(""),
                         given.number("offset").value_or(0),
                         given.number("limit", 0, 1'000).value_or(100)};
  if (const auto wrong = given.error())
    return *wrong;
  if (const auto hidden = access_is_hidden(asked))
    return *hidden;
  return List(asked, page);
}

// The list of clients joins the identities of one client with spaces, and no identity has one.
std::optional<caller> caller_to_check(std::string_view text) {
  constexpr std::size_t identities_max = 32 + caller_groups_max;
  caller who;
  while (!text.empty()) {
    auto word = text.substr(0, text.find(' '));
    const bool is_identity = word == cluster::anonymous_identity || wire::is_user_identity(word) ||
                             wire::is_group_identity(word) ||
                             word.starts_with(wire::certificate_identity_prefix);
    const bool is_principal = word.starts_with("User:") || word.starts_with("Group:");
    if (is_principal || (!is_identity && word.find('=') != std::string_view::npos))
      word = text.substr(
          0, std::min(text.find(" User:"), text.find(" Group:"))); // Names may have blanks.
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    if (word.empty())
      continue;
    const auto identity =
        is_identity
            ? std::string{word}
            : cluster::identity_of((is_principal ? "" : "User:") + std::string{word}).value_or("");
    if (identity == "*" ||
        !(cluster::valid_identity(identity) || wire::is_unknown_groups(identity)) ||
        who.identities.size() == identities_max)
      return std::nullopt;
    if (identity != cluster::anonymous_identity)
      who.identities.push_back(identity);
  }
  std::ranges::stable_partition(who.identities, std::not_fn(wire::is_user_identity));
  return who;
}

/// Gives a user without named groups those of its latest client. Returns a sentence about that.
json add_latest_groups(const request& asked, caller& who) {
  if (!who.known() || !may_have_groups(*asked.book, who.identities.back()) ||
      std::ranges::any_of(who.identities, wire::is_group_identity))
    return nullptr;
  client::admin servers{asked.node};
  const auto latest =
      client::latest_client_of(servers, who.identities.back(), who.address).value_or(std::nullopt);
  if (!latest)
    return "No recent client of this user is known, so its groups are not counted. Write them "
           "after the user, as Group:NAME";
  who.identities.insert(who.identities.end() - 1, latest->groups.begin(), latest->groups.end());
  return "The groups are those of the user's latest client, at " + latest->key.address;
}

json login_problem_of(const access_book& book, const caller& who) {
  const auto now_s = runtime::real_clock{}.wall_ns() / s_in_ns;
  const auto has = [](const std::string& identity, std::string_view letters) {
    return wire::name_in(identity).find_first_of(letters) != std::string::npos;
  };
  for (const auto& each : who.identities)
    if (book.enabled && !book.kafka_principals && (wire::is_group_identity(each) || has(each, "=")))
      return "subjects and groups count only with auth.principals = \"kafka\", after the upgrade";
  for (const auto& each : who.identities) // The cluster stores no subjects and no outside users.
    if (book.enabled && !book.listeners_define_users && !has(each, ":=") &&
        !book.counts(each, now_s))
      return book.token_terms.contains(each)
                 ? each + " has expired, so its login fails"
                 : "this node knows no " + each + ", so its login fails";
  return nullptr;
}

std::string acl_change_line(const request& asked, std::string_view verb, const wire::acl& entry) {
  std::string options = entry.pattern == wire::acl_pattern::prefixed ? "--prefixed " : "";
  if (entry.host != wire::acl_wildcard)
    options += runtime::lnc_option("--host", entry.host) + ' ';
  if (entry.permission == wire::acl_permission::deny)
    options += "--deny ";
  return asked.addressed(runtime::lnc_command(
      verb,
      {entry.principal, wire::to_text(entry.operation), wire::to_text(entry.resource), entry.name},
      options + "--cluster"));
}

json checked_action_json(const request& asked, const caller& who, const access_action& action,
                         const std::string& name) {
  const auto& book = *asked.book;
  auto found = explain_access(book, who, action.right, name);
  if (!found.allowed && action.instead && authorizer{book, who}.has(*action.instead))
    found = explain_access(book, who, *action.instead, {});
  json row{{"action", action.word},
           {"operation", wire::to_text(action.right.operation)},
           {"allowed", found.allowed},
           {"cause", wire::to_text(found.cause)},
           {"acls", wire::json_writer::value_of(found.acls)},
           {"rules", json::array()},
           {"commands", json::array()}};
  for (const auto& each : found.rules)
    row["rules"].push_back(access_rule_json(each));
  if (found.cause == access_cause::denied_by_acl) {
    for (const auto& each : found.acls)
      row["commands"].push_back(acl_change_line(asked, "acl delete", each));
  } else if (!found.allowed && book.rules && found.cause != access_cause::groups_unknown) {
    // Without rules no ACL is proposed, because the first one would lock out all other clients.
    row["commands"].push_back(acl_change_line(
        asked, "acl add",
        {.resource = action.right.resource,
         .name = name,
         .principal = cluster::principal_of(who.known() ? std::string_view{who.identities.back()}
                                                        : cluster::anonymous_identity),
         .operation = action.right.operation}));
  }
  return row;
}

response check_access(const request& asked) {
  using wire::acl_resource;
  const auto parse_resource = [](std::string_view word) {
    const auto type = wire::parse_word<acl_resource>(word);
    const bool has_actions = std::ranges::any_of(
        access_actions, [&](const auto& each) { return each.right.resource == type; });
    return has_actions ? type : std::nullopt;
  };
  parameters given{asked};
  auto who = caller_to_check(given.required("identity"));
  if (!who)
    given.reject("identity", "a name, token:NAME, cert:NAME, User:NAME or anonymous");
  const auto address = given.text("address").value_or("");
  if (!address.empty() && !runtime::address_matches(address, address))
    given.reject("address", "a numeric IP address");
  const auto resource =
      given.parsed("resource", parse_resource, "topic, group, transactional-id or cluster")
          .value_or(acl_resource::topic);
  auto name = given.text("name").value_or("");
  if (resource == acl_resource::cluster)
    name = wire::acl_cluster_name;
  if (name.empty() || name.size() > wire::acl_text_bytes_max)
    given.reject("name", "given, with at most 1,024 bytes");
  if (const auto wrong = given.error())
    return *wrong;
  if (const auto hidden = access_is_hidden(asked))
    return *hidden;
  who->address = address;
  const auto groups_note = add_latest_groups(asked, *who);
  auto groups = who->identities;
  std::erase_if(groups, std::not_fn(wire::is_group_identity));
  auto actions = json::array();
  for (const auto& each : access_actions)
    if (each.right.resource == resource)
      actions.push_back(checked_action_json(asked, *who, each, name));
  return json_answer({{"identity", who->name()},
                      {"groups", groups},
                      {"groups_note", groups_note},
                      {"login_problem", login_problem_of(*asked.book, *who)},
                      {"actions", std::move(actions)}});
}

} // namespace

std::span<const route> access_routes() {
  constexpr auto overview = route_kind::overview;
  static constexpr std::array routes{
      route{"/api/rights", overview, get_own_rights},
      route{"/api/access/users", overview, get_access_list<list_access_users>},
      route{"/api/access/rules", overview, get_access_list<list_access_rules>},
      route{"/api/access/acls", overview, get_access_list<list_access_acls>},
      route{"/api/access/quotas", overview, get_access_list<list_access_quotas>},
      route{"/api/access/check", overview, check_access}};
  return routes;
}

} // namespace lance::actors::console
