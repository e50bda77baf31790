#include "client/cli/commands/access_files.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <optional>
#include <type_traits>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/commands/acls.hpp"
#include "client/cli/input/identity_word.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/plain_file.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/losses.hpp"
#include "cluster/security/access.hpp"
#include "cluster/security/acl_table.hpp"
#include "cluster/security/acl_words.hpp"
#include "cluster/security/credentials.hpp"
#include "cluster/security/rights.hpp"
#include "runtime/clock.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/secret.hpp"
#include "runtime/shell_word.hpp"
#include "runtime/user_file.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::client::cli {

namespace {

using json = nlohmann::ordered_json;

constexpr std::uint64_t file_bytes_max = 16 * MiB; // what a broker reads

std::uint64_t now_s() {
  return runtime::real_clock{}.wall_ns() / s_in_ns;
}

// A table in a file that people edit too: what changes is a line, and their comments stay.
template <class Table>
class table_file {
 public:
  table_file(context& shared, std::string path)
      : shared_(shared), path_(std::move(path)),
        door_(storage::make_posix_disk({.owner_of_directory = true})) {}

  /// Reads it; an absent file is an empty table when `may_be_new`. False: told, and `end` says how.
  template <class Parse>
  bool read(bool to_change, bool may_be_new, Parse parse) {
    if (path_ == standard_stream) {
      if (to_change && !may_be_new)
        return give_up(exit_code::usage, "name the file to change with --file");
      path_ = to_change ? "/dev/stdout" : "/dev/stdin";
    }
    std::error_code none;
    const auto kind = std::filesystem::status(path_, none).type();
    // A pipe or device has no table to change: what is made is written to it.
    const bool stream = path_.starts_with("/dev/") || // as /dev/stdout, whatever that is
                        (kind != std::filesystem::file_type::regular &&
                         kind != std::filesystem::file_type::not_found &&
                         kind != std::filesystem::file_type::directory);
    if (stream && may_be_new)
      return true;
    if (to_change) {
      if (may_be_new)
        if (const auto made = door_->make_directories(storage::layout::parent(path_)); !made)
          return give_up(exit_code::failed, describe_error(made.error()));
      auto held = runtime::user_file_lock::take(path_, false);
      if (!held)
        return held.error().system == EWOULDBLOCK
                   ? give_up(exit_code::unavailable,
                             "another process is changing the file: try again")
                   : give_up(exit_code::failed, describe_error(held.error()));
      lock_ = std::move(*held);
    }
    if (!door_->exists(path_))
      return may_be_new || give_up(exit_code::not_found, "no such file");
    auto text = stream ? runtime::read_text_file(path_, file_bytes_max)
                       : storage::read_small_file(*door_, path_, file_bytes_max);
    if (!text)
      return give_up(exit_code::failed, describe_error(text.error()));
    text_ = std::move(*text);
    std::size_t line = 0;
    std::string why;
    auto parsed = parse(text_, line, why);
    if (!parsed)
      return give_up(exit_code::damaged, "line " + std::to_string(line) + ": " + why);
    table = std::move(*parsed);
    return true;
  }
  /// Adds the lines of a table that has only what is new.
  exit_code write_with(const Table& added) {
    const auto whole = added.text();
    const auto lines = std::string_view{whole}.substr(whole.find('\n') + 1); // behind the first
    if (text_.empty())
      return write(whole);
    if (!text_.ends_with('\n'))
      text_ += '\n';
    return write(text_ + std::string{lines});
  }
  /// Removes the lines for which `gone` says so, of the table that each of them alone makes and of
  /// the line itself.
  template <class Parse, class Gone>
  exit_code write_without(Parse parse, Gone gone) {
    std::string left;
    for (std::size_t at = 0; at < text_.size();) {
      const auto next = std::min(text_.find('\n', at), text_.size() - 1) + 1;
      const auto line = std::string_view{text_}.substr(at, next - at);
      std::size_t number = 0;
      std::string why;
      const auto alone = parse(line, number, why);
      if (!alone || !gone(*alone, line))
        left += line;
      at = next;
    }
    return write(left);
  }
  bool give_up(exit_code code, const std::string& what) {
    shared_.complain(path_ + ": " + what);
    end = code;
    return false;
  }

  Table table;
  exit_code end = exit_code::done;

 private:
  // Root may do this for a broker that runs as another user: the file stays that user's.
  exit_code write(const std::string& text) {
    const auto done = runtime::replace_user_file(path_, as_bytes(text),
                                                 {.mode = 0640, .owner_of_directory = true});
    if (!done)
      give_up(exit_code::failed, describe_error(done.error()));
    return end;
  }

  context& shared_;
  std::string path_;
  std::unique_ptr<storage::disk> door_;
  runtime::user_file_lock lock_;
  std::string text_;
};

// --- tokens --------------------------------------------------------------------------------------

using token_file = table_file<cluster::credentials>;

result<cluster::credentials> parse_tokens(std::string_view text, std::size_t& line,
                                          std::string& why) {
  auto parsed = cluster::credentials::parse(text, line);
  if (!parsed)
    why = cluster::why_no_tokens(text, parsed.error().code);
  return parsed;
}

bool read_tokens(token_file& file, bool to_change, bool may_be_new) {
  return file.read(to_change, may_be_new, parse_tokens);
}

struct token_words {
  bool cluster = false;             ///< not in a file: kept by the servers
  std::string file = "data/tokens"; ///< where a broker with the default configuration looks
  bool lacks_file = false;          ///< No file was named, and the default does not exist.
  std::string name;
  std::string expires;
};

exit_code change_kept(context& shared, const wire::access_change& change) {
  const auto done = admin{shared.brief()}.change_access(change);
  return done ? exit_code::done : shared.give_up(done.error());
}

exit_code keep_token(context& shared, const cluster::token_row& row) {
  wire::new_token token{row.name, runtime::to_hex(row.hash), row.expires_s, {}};
  admin cluster{shared.brief()};
  if (cluster.offers("record_batches")) // else its nodes do not read the keys
    token.scram = to_text(*row.scram);
  if (const auto done = cluster.change_access(token); !done)
    return shared.give_up(done.error());
  if (token.scram.empty())
    shared.notice("Kafka's clients can use this token with SASL PLAIN, not with SCRAM: the cluster "
                  "is older, or its upgrade is not finished");
  return exit_code::done;
}

exit_code write_token(context& shared, const token_words& words, const cluster::token_row& row) {
  if (words.cluster)
    return keep_token(shared, row);
  token_file file{shared, words.file};
  if (!read_tokens(file, true, true))
    return file.end;
  if (const auto added = file.table.add(row); !added) {
    shared.complain(words.name + (added.error().code == errc::topic_exists
                                      ? ": a token with this name already exists: revoke it first"
                                  : added.error().code == errc::invalid_name
                                      ? ": a token name has 1 to 64 characters of A-Z a-z 0-9 - _ ."
                                      : ": the file already has the maximum number of tokens"));
    return added.error().code == errc::invalid_name ? exit_code::usage : exit_code::failed;
  }
  cluster::credentials added;
  (void)added.add(row);
  return file.write_with(added);
}

exit_code create_token(context& shared, const token_words& words) {
  const auto secret = runtime::make_secret();
  const auto keys = secret ? runtime::make_scram_keys(as_bytes(*secret)) : fail(errc::io_failed);
  if (!keys) {
    shared.complain("cannot create a token: the system's random number generator failed");
    return exit_code::failed;
  }
  cluster::token_row row{words.name, runtime::hash_secret(as_bytes(*secret)), now_s(), 0, *keys};
  if (!words.expires.empty())
    row.expires_s = row.created_s + *parse_duration_ns(words.expires) / s_in_ns;
  if (const auto written = write_token(shared, words, row); written != exit_code::done)
    return written;
  json told{{"name", words.name}, {"token", *secret}, {"created", row.created_s}};
  if (row.expires_s != 0)
    told["expires"] = row.expires_s;
  const bool file_goes_out = !words.cluster && words.file == standard_stream;
  auto& out = file_goes_out ? shared.io.errors : shared.io.out;
  out.put(shared.json ? told.dump() + "\n" : *secret + "\n");
  shared.notice("save the token now, it is not shown again: " +
                (words.cluster ? "the cluster" : words.file) + " does not store the token itself");
  if (!words.cluster && !file_goes_out)
    shared.notice("only nodes that read this file accept the token; for all nodes of a running "
                  "cluster, use --cluster");
  return exit_code::done;
}

exit_code list_tokens(context& shared, const token_words& words) {
  std::vector<cluster::token_row> rows;
  if (words.cluster) {
    const auto kept = admin{shared.brief()}.describe_access();
    if (!kept)
      return shared.give_up(kept.error());
    for (const auto& each : kept->tokens)
      rows.push_back({each.name, {}, each.created_s, each.expires_s});
  } else {
    token_file file{shared, words.file};
    if (!read_tokens(file, false, false))
      return file.end;
    rows = file.table.rows();
  }
  for (const auto& row : rows) {
    const bool expired = row.expired(now_s());
    json told{{"name", row.name}, {"created", row.created_s}};
    if (row.expires_s != 0)
      told["expires"] = row.expires_s;
    told["expired"] = expired;
    const auto until = row.expires_s == 0 ? std::string{"never expires"}
                                          : std::string{expired ? "expired " : "expires "} +
                                                show_time(row.expires_s);
    shared.answer(told, row.name + "  created " + show_time(row.created_s) + "  " + until);
  }
  return exit_code::done;
}

exit_code revoke_token(context& shared, const token_words& words) {
  if (words.cluster) {
    warn_of_loss(shared, "the access of clients that use the token '" + words.name + "'");
    return change_kept(shared, wire::revoked_token{words.name});
  }
  if (words.lacks_file) {
    shared.complain(words.file + ": no such file; for a user or token of the cluster, run " +
                    runtime::lnc_command("token revoke --cluster", words.name) +
                    ", or else name the node's file with --file");
    return exit_code::not_found;
  }
  token_file file{shared, words.file};
  if (!read_tokens(file, true, false))
    return file.end;
  const auto* row = file.table.find(words.name);
  if (row == nullptr) {
    shared.complain(words.name + ": no such token");
    return exit_code::not_found;
  }
  const auto written = file.write_without(
      parse_tokens, [&](const cluster::credentials& alone, std::string_view line) {
        return (!alone.rows().empty() && alone.rows().front().name == words.name) ||
               cluster::has_keys_of(row->hash, line);
      });
  if (written != exit_code::done)
    return written;
  shared.notice("brokers that use this file reject the token within two seconds");
  return exit_code::done;
}

// --- rules ---------------------------------------------------------------------------------------

using rule_file = table_file<cluster::access_rules>;

constexpr std::array every_right{cluster::right::produce,  cluster::right::consume,
                                 cluster::right::group,    cluster::right::create,
                                 cluster::right::describe, cluster::right::admin};

bool read_rules(rule_file& file, bool to_change, bool may_be_new) {
  return file.read(to_change, may_be_new, cluster::access_rules::parse);
}

struct rule_words {
  bool cluster = false;
  std::string file;
  bool lacks_file = false; ///< No file was named.
  std::string identity;
  std::string rights;
  std::vector<std::string> topics;
  std::string topic;
  bool of_group = false;
  std::string host;
  std::vector<std::string> member_of;
};

// The rules that are asked about. None: told, and `end` says how.
std::optional<cluster::access_rules> rules_of(context& shared, const rule_words& words,
                                              exit_code& end) {
  if (!words.cluster) {
    rule_file file{shared, words.file};
    if (read_rules(file, false, false))
      return std::move(file.table);
    end = file.end;
    return std::nullopt;
  }
  const auto kept = admin{shared.brief()}.describe_access();
  if (!kept) {
    end = shared.give_up(kept.error());
    return std::nullopt;
  }
  cluster::access_rules rules;
  std::string why;
  for (const auto& each : kept->rules)
    if (const auto rights = cluster::parse_rights(each.rights);
        !rights || !rules.add({each.identity, *rights, each.topics}, why)) {
      shared.complain("cannot read a rule of the server: does it run a newer version?");
      end = exit_code::failed;
      return std::nullopt;
    }
  return rules;
}

exit_code allow(context& shared, const rule_words& words) {
  // No token has such a name. (A certificate may: cert:*.shop.example.)
  const bool token = words.identity.starts_with("token:");
  if ((token && words.identity.find('*') != std::string::npos) || words.identity == "cert:*")
    return shared.wrong_usage("'" + words.identity + "' matches no " +
                              (token ? "token: use token:NAME for one token"
                                     : "certificate: use cert:NAME for one certificate") +
                              ", or '*' for all authenticated clients");
  const auto rights = cluster::parse_rights(words.rights);
  if (!rights)
    return shared.wrong_usage("'" + words.rights +
                              "' is not a list of permissions: use produce, consume, group, "
                              "create, describe, admin or all");
  cluster::access_rule rule{words.identity, *rights, {}};
  for (const auto& word : words.topics) // as in a file, a word may be a list
    for (auto& name : cluster::split_patterns(word))
      rule.topics.push_back(std::move(name));
  cluster::access_rules added;
  if (std::string why; !added.add(rule, why))
    return shared.wrong_usage(why);
  if (words.cluster)
    return change_kept(shared, wire::rule_facts{words.identity, words.rights, rule.topics});
  rule_file file{shared, words.file};
  if (!read_rules(file, true, true))
    return file.end;
  const auto& known = file.table.rules();
  if (std::find(known.begin(), known.end(), rule) != known.end()) {
    shared.notice("this rule already exists");
    return exit_code::done;
  }
  if (std::string why; !file.table.add(rule, why))
    return shared.wrong_usage(why);
  return file.write_with(added);
}

exit_code withdraw(context& shared, const rule_words& words) {
  if (!words.cluster)
    return shared.wrong_usage("acl withdraw needs --cluster; in a file, edit the line of the rule");
  wire::withdrawn_rights withdrawn{{words.identity, words.rights}};
  for (const auto& word : words.topics)
    for (auto& name : cluster::split_patterns(word))
      withdrawn.rule.topics.push_back(std::move(name));
  return change_kept(shared, withdrawn);
}

std::string in_words(const cluster::access_rule& rule) {
  std::string topics;
  for (const auto& each : rule.topics)
    topics += (topics.empty() ? "" : ",") + each;
  return rule.identity + "  " + cluster::text_of_rights(rule.rights) + "  " + topics;
}

exit_code list_rules(context& shared, const rule_words& words) {
  auto end = exit_code::done;
  const auto table = rules_of(shared, words, end);
  if (!table)
    return end;
  for (const auto& rule : table->rules()) {
    json rights = json::array();
    for (const auto each : every_right)
      if ((rule.rights & static_cast<std::uint8_t>(each)) != 0)
        rights.push_back(cluster::name_of(each));
    const json told{{"identity", rule.identity}, {"rights", rights}, {"topics", rule.topics}};
    shared.answer(told, in_words(rule));
  }
  return words.cluster ? list_acls(shared) : exit_code::done;
}

// The rules that go, so that they can be allowed again, and whether any that stays grants admin.
void tell_removed(const context& shared, const cluster::access_rules& table,
                  const std::string& identity) {
  bool removed = false;
  bool left = false;
  for (const auto& rule : table.rules()) {
    const bool goes = rule.identity == identity;
    if (goes)
      warn_of_loss(shared, "the rule " + in_words(rule));
    removed = removed || goes;
    left = left || (!goes && (rule.rights & static_cast<std::uint8_t>(cluster::right::admin)) != 0);
  }
  if (removed && !left)
    shared.notice("no other rule here grants the permission admin");
}

// The denials of the identity stay: without them, a rule or an ACL for all might allow it more.
exit_code remove_stored(context& shared, const std::string& identity, bool has_rules) {
  auto acls = admin{shared.brief()}.describe_acls();
  if (!acls)
    return shared.give_up(acls.error());
  std::erase_if(*acls, [&](const wire::acl& each) {
    return cluster::identity_of(each.principal).value_or("") != identity;
  });
  if (std::erase_if(*acls,
                    [](auto& each) { return each.permission == wire::acl_permission::deny; }))
    shared.notice("the ACLs that deny something to " + identity + " stay: see lnc acl delete");
  for (const auto batch : wire::in_batches(*acls)) {
    for (const auto& each : batch)
      warn_of_loss(shared, "the ACL " + cluster::acl_arguments(each));
    const auto end = change_kept(shared, wire::removed_acls{{batch.begin(), batch.end()}});
    if (end != exit_code::done)
      return end;
  }
  return has_rules || acls->empty() ? change_kept(shared, wire::denied_identity{identity})
                                    : exit_code::done;
}

exit_code remove_rules(context& shared, const rule_words& words) {
  if (words.cluster) {
    auto end = exit_code::done;
    const auto table = rules_of(shared, words, end);
    if (!table)
      return end;
    tell_removed(shared, *table, words.identity);
    const auto theirs =
        std::ranges::count(table->rules(), words.identity, &cluster::access_rule::identity);
    return remove_stored(shared, words.identity, theirs > 0);
  }
  rule_file file{shared, words.file};
  if (!read_rules(file, true, false))
    return file.end;
  tell_removed(shared, file.table, words.identity);
  if (file.table.remove(words.identity) == 0) {
    shared.complain(words.identity + ": no rules for this identity");
    return exit_code::not_found;
  }
  if (file.table.rules().empty())
    shared.notice("no rules are left, so all requests are denied; to allow everything to all "
                  "authenticated clients: lnc acl allow '*' all '*' --file " +
                  runtime::shell_word(words.file));
  return file.write_without(
      cluster::access_rules::parse, [&](const cluster::access_rules& alone, std::string_view) {
        return !alone.rules().empty() && alone.rules().front().identity == words.identity;
      });
}

// What rules and ACLs say about somebody.
exit_code check_rules(context& shared, const rule_words& words) {
  const auto rights = cluster::parse_rights(words.rights);
  if (!rights)
    return shared.wrong_usage("'" + words.rights +
                              "' is not a list of permissions: use produce, consume, group, "
                              "create, describe, admin or all");
  std::vector<std::string> who;
  for (const auto& each : words.member_of)
    who.push_back(each.starts_with("Group:") ? *cluster::identity_of(each)
                                             : wire::group_identity(each));
  if (words.cluster)
    if (const auto printed = print_decision(
            shared, {words.identity, who, words.host, words.rights, words.topic, words.of_group}))
      return *printed;
  auto end = exit_code::done;
  const auto table = rules_of(shared, words, end);
  if (!table)
    return end;
  cluster::acl_table acls;
  if (words.cluster) {
    const auto stored = admin{shared.brief()}.describe_acls();
    if (!stored)
      return shared.give_up(stored.error());
    (void)acls.add(*stored); // The server has the same bounds.
  }
  who.push_back(words.identity);
  bool allowed = true;
  for (const auto each : every_right) {
    if ((*rights & static_cast<std::uint8_t>(each)) == 0)
      continue;
    const bool by_rule = each == cluster::right::describe ? table->allow_any(who, words.topic)
                                                          : table->allow(who, each, words.topic);
    for (const auto& needed : cluster::operations_of_right(each, words.topic, words.of_group)) {
      const bool of_cluster = needed.resource == wire::acl_resource::cluster;
      const auto verdict = acls.judge({who, words.host}, needed.operation, needed.resource,
                                      of_cluster ? wire::acl_cluster_name : words.topic);
      allowed = allowed && (verdict == cluster::acl_verdict::no_match
                                ? by_rule
                                : verdict == cluster::acl_verdict::allowed);
    }
  }
  shared.answer(json{{"allowed", allowed}}, allowed ? "allowed" : "denied");
  return allowed ? exit_code::done : exit_code::refused;
}

// Without a file, a command that reads asks the cluster. A command that changes something does not
// guess where: a script in the wrong directory would change the access to a whole cluster.
enum class without_file : std::uint8_t { ask_cluster, stay_local };

bool is_absent(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::status(path, ignored).type() == std::filesystem::file_type::not_found;
}

template <class Words>
CLI::App* add_deed(CLI::App& under, context& shared, const std::shared_ptr<Words>& words,
                   const char* name, const char* help, exit_code (*deed)(context&, const Words&),
                   without_file fallback = without_file::stay_local) {
  // The broker's own variables for these keys.
  const char* variable =
      std::is_same_v<Words, token_words> ? "LANCE_AUTH_TOKEN_FILE" : "LANCE_AUTH_ACL";
  auto* command = under.add_subcommand(name, help);
  auto* file =
      command->add_option("--file", words->file, "file that auth.token_file or auth.acl names")
          ->envname(variable)
          ->type_name("FILE");
  command->add_flag("--cluster", words->cluster,
                    "use what the cluster stores for all nodes, and ignore --file");
  if (!words->file.empty())
    file->capture_default_str();
  command->callback([&shared, words, deed, file, fallback] {
    words->lacks_file = words->file.empty() || (file->count() == 0 && is_absent(words->file));
    const bool falls_back =
        !words->cluster && words->lacks_file && fallback == without_file::ask_cluster;
    words->cluster = words->cluster || falls_back;
    shared.offline = !words->cluster;
    shared.action = [&shared, words, deed, falls_back] {
      if (falls_back)
        shared.notice("lnc asks the cluster; for what a node has in its own file, use --file FILE");
      if (words->file.empty() && !words->cluster)
        return shared.wrong_usage(
            "use --file FILE or --cluster: --cluster changes what the cluster "
            "stores for all nodes, --file the file of one node");
      return deed(shared, *words);
    };
  });
  return command;
}

} // namespace

void add_token(CLI::App& app, context& shared) {
  auto* token = app.add_subcommand("token", "manage tokens, with which users log in");
  token->require_subcommand(1);
  const auto words = std::make_shared<token_words>();
  auto* create =
      add_deed(*token, shared, words, "create", "create a token and print it once", create_token);
  create->add_option("name", words->name, "name of the user; ACLs call it User:NAME")->required();
  create
      ->add_option("--expires", words->expires,
                   "lifetime, such as 30d; default: the token never expires")
      ->type_name("TIME")
      ->check(is_seconds());
  add_deed(*token, shared, words, "list", "list users and tokens, without their secrets",
           list_tokens, without_file::ask_cluster);
  auto* revoke = add_deed(*token, shared, words, "revoke", "revoke a token", revoke_token);
  revoke->add_option("name", words->name, "name of the token")->required();
}

void add_acl(CLI::App& app, context& shared) {
  auto* acl = app.add_subcommand(
      "acl", "manage the permissions of users: ACLs, and rules as their short form");
  acl->require_subcommand(1);
  const auto words = std::make_shared<rule_words>();
  const auto identity = [&](CLI::App* command) {
    command
        ->add_option("identity", words->identity,
                     "User:NAME or token:NAME, Group:NAME, cert:NAME, anonymous, or * for all "
                     "authenticated clients")
        ->transform([](const std::string& word) { return identity_named(word); })
        ->required();
  };
  const auto rights = [&](CLI::App* command) {
    command
        ->add_option("rights", words->rights,
                     "produce, consume, group, create, describe, admin or all")
        ->required();
  };
  auto* more =
      add_deed(*acl, shared, words, "allow", "add a rule, the short form of several ACLs", allow);
  identity(more);
  rights(more);
  more->add_option("topics", words->topics,
                   "names of topics or consumer groups; * matches any characters")
      ->required();
  auto* less = add_deed(*acl, shared, words, "withdraw",
                        "take rights out of a user's rules in the cluster", withdraw);
  identity(less);
  rights(less);
  less->add_option("topics", words->topics, "names or patterns, exactly as the rules have them")
      ->required();
  add_deed(*acl, shared, words, "list", "list the rules, and the ACLs of the cluster", list_rules,
           without_file::ask_cluster);
  identity(add_deed(*acl, shared, words, "remove",
                    "remove all rules of a user, and the ACLs that allow it something",
                    remove_rules));
  auto* check = add_deed(*acl, shared, words, "check",
                         "check whether ACLs and rules allow a request; exit code 4 if denied",
                         check_rules, without_file::ask_cluster);
  identity(check);
  rights(check);
  check->add_option("topic", words->topic, "name of a topic or consumer group")->required();
  check->add_flag("--group", words->of_group,
                  "for describe and admin: the name is that of a consumer group");
  check
      ->add_option("--host", words->host,
                   "address of the client; default: any address that an ACL denies")
      ->type_name("ADDRESS");
  check
      ->add_option("--member-of", words->member_of,
                   "group of the user, such as sso:ops; default: those of its latest client")
      ->allow_extra_args(false)
      ->type_name("GROUP");
  add_acl_changes(*acl, shared);
}

} // namespace lance::client::cli
