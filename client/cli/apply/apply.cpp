// `lnc apply` gives a cluster the topics, users, ACLs, rules and quotas of a file.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <variant>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/mirrors.hpp"
#include "client/cli/apply/apply_effects.hpp"
#include "client/cli/apply/apply_mirrors.hpp"
#include "client/cli/apply/apply_plan.hpp"
#include "client/cli/apply/stored_manifest.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/commands/topic_set.hpp"
#include "client/cli/input/plain_file.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/acl_warning.hpp"
#include "client/cli/output/retention_notice.hpp"
#include "runtime/formats.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/saved_text.hpp"
#include "runtime/scram.hpp"
#include "runtime/user_file.hpp"
#include "wire/retention_rule.hpp"

namespace lance::client::cli {

namespace {

/// A file of this size holds the 100,000 ACLs that a cluster can store.
constexpr std::size_t manifest_bytes_max = 64 * MiB;

struct apply_options {
  std::string file;
  std::vector<std::string> prune;
  bool dry_run = false;
  bool check = false;
  bool exports = false;
  bool yes = false;
};

std::string kind_word(const apply_change& change) {
  return std::array{"topic", "user", "acl", "rule", "quota"}[static_cast<std::size_t>(change.kind)];
}

void show_change(const context& shared, const apply_change& change) {
  const auto action = static_cast<std::size_t>(change.action);
  nlohmann::ordered_json object{{"action", std::array{"create", "change", "delete"}[action]},
                                {"kind", kind_word(change)},
                                {"name", change.name},
                                {"details", change.details}};
  auto text = std::array{"+ ", "~ ", "- "}[action] + kind_word(change) + " " + change.name;
  for (const auto& each : change.details)
    text += (&each == change.details.data() ? ": " : ", ") + each;
  if (change.line != 0)
    object["line"] = change.line;
  if (!change.loss.empty()) {
    object["deletes"] = change.loss;
    text += " (deletes " + change.loss + ")";
  }
  shared.answer(object, printable_in_line(text));
}

// Warnings are printed with --quiet too, because the cluster is not as the file suggests.
void show_apply_warnings(const context& shared, const std::vector<std::string>& warnings) {
  constexpr std::size_t shown_max = 100;
  for (std::size_t at = 0; at < std::min(warnings.size(), shown_max); ++at)
    shared.complain(printable_in_line("warning: " + warnings[at]));
  if (warnings.size() > shown_max)
    shared.complain("and " + show_count(warnings.size() - shown_max, "more warning"));
}

// Joins the leading changes of the same type into one request, as far as a request has room.
template <class Acls>
Acls joined_acls(std::span<const apply_change> changes) {
  Acls joined;
  for (const auto& each : changes.first(std::min(changes.size(), wire::acl_batch_max))) {
    const auto* one = each.request ? std::get_if<Acls>(&*each.request) : nullptr;
    if (one == nullptr)
      break;
    joined.acls.push_back(one->acls.front());
  }
  joined.acls.resize(wire::in_batches(joined.acls).front().size());
  return joined;
}

class apply_run {
 public:
  apply_run(context& shared, const apply_options& options, manifest wanted)
      : shared_(shared), options_(options), wanted_(std::move(wanted)),
        prune_(options.prune.begin(), options.prune.end()), server_(shared.connection()) {}

  exit_code run() {
    if (const auto read = read_cluster(); !read)
      return shared_.give_up(read.error());
    auto changes = plan_apply(wanted_, current_, prune_, caller_);
    if (!changes)
      return shared_.give_up(changes.error());
    const auto mirrors = changes->empty() ? outcome<wire::mirror_list>{} : find_mirrors(server_);
    if (!mirrors)
      return shared_.give_up(mirrors.error());
    const auto spared = spare_mirrors(*changes, *mirrors);
    if (!spared)
      return shared_.give_up(spared.error());
    show_apply_warnings(shared_, *spared);
    const auto usual = current_.topics.empty() ? wire::topic_policy{} : read_usual_policy(server_);
    show_apply_warnings(shared_, warnings_of_run(wanted_, current_, *changes, caller_, usual));
    if (changes->empty()) {
      shared_.notice("nothing to change");
      return exit_code::done;
    }
    for (const auto& each : *changes)
      show_change(shared_, each);
    shared_.io.out.flush();
    if (const auto end = validate_all(*changes); end != exit_code::done)
      return end;
    if (options_.dry_run) {
      shared_.notice(show_count(changes->size(), "change") + " to make; nothing was changed");
      return exit_code::done;
    }
    const bool deletes = std::ranges::any_of(*changes, [](const apply_change& each) {
      return each.action == apply_action::remove || !each.loss.empty();
    });
    if (deletes && !shared_.confirmed("what is marked with '-' or 'deletes'", options_.yes))
      return exit_code::failed;
    return make_all(*changes);
  }

 private:
  // Below the format level of retention rules every size is an upper limit, and `auto` is refused.
  outcome<> fit_automatic_rules() {
    const wire::topic_setting automatic{std::string{wire::retention_rule_setting},
                                        std::string{wire::automatic_rule}};
    if (std::ranges::none_of(wanted_.topics, [&](const auto& each) {
          return std::ranges::contains(each.second.policy.settings, automatic);
        }))
      return {};
    const auto status = server_.cluster_status();
    if (!status)
      return tl::unexpected{status.error()};
    if (status->formats < runtime::retention_rule_level)
      for (auto& [name, topic] : wanted_.topics)
        std::erase(topic.policy.settings, automatic);
    return {};
  }

  outcome<> read_cluster() {
    auto topics =
        read_stored_topics(shared_.connection(), wanted_, prune_.contains("topics"), current_);
    if (topics)
      topics = fit_automatic_rules();
    // A file with topics alone needs no right on the cluster.
    const bool only_topics = wanted_.users.empty() && wanted_.acls.empty() &&
                             wanted_.rules.empty() && wanted_.quotas.empty() &&
                             prune_.size() == prune_.count("topics") + prune_.count("settings");
    if (!topics || only_topics)
      return topics;
    const auto caller = read_stored_access(server_, current_);
    if (!caller)
      return tl::unexpected{caller.error()};
    caller_ = *caller;
    for (auto& [name, user] : wanted_.users) {
      if (user.password.empty() || !current_.users.contains(name))
        continue;
      const auto match = compare_password(server_, name, user.password);
      if (!match)
        return tl::unexpected{match.error()};
      user.match = *match;
    }
    return {};
  }

  exit_code validate_all(const std::vector<apply_change>& changes) {
    const auto status = server_.cluster_status();
    if (!status && status.error().code != errc::not_authorized)
      return shared_.give_up(status.error());
    // A caller whose ACLs name only topics may not see the status, and ACLs imply their level.
    const auto formats = status ? status->formats : runtime::acl_level;
    for (const auto& each : changes)
      if (const auto valid = validate(each, formats); !valid) {
        const auto end = report(each, valid.error());
        shared_.complain("nothing was changed");
        return end;
      }
    return exit_code::done;
  }

  outcome<> validate(const apply_change& change, std::uint32_t formats) {
    if (change.kind == apply_kind::acl && formats < runtime::acl_level)
      return refuse(errc::unsupported, "ACLs need format level 4: upgrade the servers, then run "
                                       "lnc cluster upgrade --finish");
    if (const auto* added =
            change.request ? std::get_if<wire::added_acls>(&*change.request) : nullptr) {
      const auto& acl = added->acls.front();
      auto warning = printable_in_line(warning_of_principal(server_, acl));
      if (!warning.empty() && acl.permission == wire::acl_permission::deny)
        return refuse(errc::unsupported, std::move(warning));
      if (warning.empty())
        warning = printable_in_line(warning_of_group_denial(server_, acl));
      if (!warning.empty())
        shared_.complain("warning: " + warning);
    }
    const bool of_client_id =
        change.kind == apply_kind::quota && change.name.starts_with("client:");
    if (change.kind != apply_kind::topic && !of_client_id && caller_.empty())
      return refuse(errc::unsupported, "the change needs authentication: set auth.enabled = true, "
                                       "and use --token-file or --tls-cert");
    if (change.kind != apply_kind::topic || change.action == apply_action::remove ||
        formats < runtime::topic_settings_level)
      return {};
    const auto request = wire::encode(wire::topic_change_request{
        .name = change.name, .policy = change.policy, .validate_only = true});
    const auto code = change.action == apply_action::create ? wire::command::create_topic_x
                                                            : wire::command::set_topic;
    return server_.call({code, as_bytes(request), wire::command::topic_response})
        .map([](const reply_frame&) {});
  }

  exit_code make_all(std::span<const apply_change> changes) {
    for (std::size_t made = 0; made < changes.size();) {
      const auto count = make_next(changes.subspan(made));
      if (!count) {
        shared_.complain("made " + std::to_string(made) + " of " +
                         show_count(changes.size(), "change") + "; the next run makes the rest");
        return count.error();
      }
      made += *count;
    }
    shared_.notice("made " + show_count(changes.size(), "change"));
    return exit_code::done;
  }

  // Returns how many of the leading changes were made. A failure has been reported on return.
  tl::expected<std::size_t, exit_code> make_next(std::span<const apply_change> changes) {
    const auto& change = changes.front();
    std::size_t count = 1;
    const auto send_acls = [&](const auto& request) {
      count = request.acls.size();
      return server_.change_access(request);
    };
    outcome<> made;
    if (change.kind == apply_kind::acl) {
      made = change.action == apply_action::create
                 ? send_acls(joined_acls<wire::added_acls>(changes))
                 : send_acls(joined_acls<wire::removed_acls>(changes));
    } else if (change.request) {
      made = server_.change_access(*change.request);
    } else if (change.kind == apply_kind::user) {
      made = set_password(change.name);
    } else if (change.action == apply_action::create) {
      made = server_.create_topic(change.name, change.policy).map([&](const auto& topic) {
        tell_of_waiting_compaction(shared_, topic);
      });
    } else if (change.action == apply_action::remove) {
      made = server_.delete_topic(change.name);
    } else if (const auto end = set_topics(
                   shared_, {.name = change.name, .policy = change.policy, .prints = false});
               end != exit_code::done) {
      shared_.complain(wanted_.place(change.line) + "the change of this topic is not complete");
      return tl::unexpected{end};
    }
    if (!made)
      return tl::unexpected{report(change, made.error())};
    return count;
  }

  outcome<> set_password(const std::string& user) {
    const auto keys = runtime::make_scram_keys(as_bytes(wanted_.users.at(user).password));
    if (!keys)
      return refuse(errc::io_failed, "the system's random number generator failed");
    for (const auto hash : {runtime::scram_hash::sha_256, runtime::scram_hash::sha_512})
      if (auto set = server_.change_access(wire::changed_password{
              user, hash == runtime::scram_hash::sha_512, to_text(password_of(*keys, hash))});
          !set)
        return set;
    return {};
  }

  exit_code report(const apply_change& change, const failure& why) {
    shared_.complain(printable_in_line(wanted_.place(change.line) + kind_word(change) + " " +
                                       change.name + ": " + to_text(why)));
    return exit_code_of(why);
  }

  context& shared_;
  const apply_options& options_;
  manifest wanted_;
  manifest current_;
  std::set<std::string> prune_;
  std::string caller_;
  admin server_;
};

exit_code export_manifest(context& shared, const std::string& file) {
  manifest stored;
  if (const auto topics = read_stored_topics(shared.connection(), {}, true, stored); !topics)
    return shared.give_up(topics.error());
  admin server{shared.connection()};
  if (const auto access = read_stored_access(server, stored); !access)
    return shared.give_up(access.error());
  for (const auto& kind : stored.incomplete)
    shared.complain(printable_in_line("warning: the export is incomplete, because you may not see "
                                      "all " +
                                      kind + "; --prune " + kind + " deletes nothing with it"));
  const auto text = manifest_text(stored);
  if (file.empty() || file == standard_stream)
    shared.io.out.put(text);
  else if (const auto saved = runtime::replace_user_file(file, as_bytes(text)); !saved)
    return shared.give_up(trouble{exit_code::failed, file + ": " + describe_error(saved.error())});
  return exit_code::done;
}

exit_code apply_manifest(context& shared, const apply_options& options) {
  if (options.exports) {
    // The file may have comments and sources of passwords, which an export lacks.
    std::error_code absent;
    const auto bytes = std::filesystem::file_size(options.file, absent);
    if (!absent && bytes > 0 && !shared.confirmed("the content of " + options.file, options.yes))
      return exit_code::failed;
    return export_manifest(shared, options.file);
  }
  if (options.file.empty())
    return shared.wrong_usage("apply: name a file, or - for standard input");
  const bool piped = options.file == standard_stream;
  const auto name = piped ? "stdin" : options.file;
  const auto bytes = runtime::read_text_file(piped ? "/dev/stdin" : name, manifest_bytes_max);
  if (!bytes)
    return shared.give_up(trouble{exit_code::failed, name + ": " + describe_error(bytes.error())});
  auto wanted = parse_manifest(*bytes, name);
  if (!wanted)
    return shared.give_up(wanted.error());
  if (options.check) {
    show_apply_warnings(shared, warnings_of_file(*wanted));
    shared.notice(name + " is valid");
    return exit_code::done;
  }
  if (const auto read = read_passwords(*wanted, std::filesystem::path{name}.parent_path()); !read)
    return shared.give_up(read.error());
  return apply_run{shared, options, std::move(*wanted)}.run();
}

} // namespace

void add_apply(CLI::App& app, context& shared) {
  const auto options = std::make_shared<apply_options>();
  auto* command = app.add_subcommand(
      "apply", "give the cluster the topics, users, ACLs and quotas of a file, or write that file");
  command->add_option("file", options->file, "file in TOML; - is standard input")
      ->type_name("FILE");
  auto* dry_run =
      command->add_flag("--dry-run", options->dry_run, "show the difference, and change nothing");
  auto* prune =
      command
          ->add_option("--prune", options->prune,
                       "also delete the entries of these kinds that the file lacks")
          ->delimiter(',')
          ->allow_extra_args(false)
          ->type_name("KIND,...")
          ->check(CLI::IsMember({"topics", "settings", "users", "acls", "rules", "quotas"}));
  command->add_flag("-y,--yes", options->yes, "do not ask before something is deleted");
  auto* check = command->add_flag("--check", options->check,
                                  "only check the file, without a server and without passwords");
  command
      ->add_flag("--export", options->exports,
                 "write what the cluster has to the file, or to standard output")
      ->excludes(dry_run, prune, check);
  command->callback([&shared, options] {
    shared.offline = options->check;
    shared.action = [&shared, options] { return apply_manifest(shared, *options); };
  });
}

} // namespace lance::client::cli
