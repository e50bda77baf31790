// `lnc quota`: how much clients may produce and consume, as the cluster stores it for all nodes.
#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/identity_word.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"

namespace lance::client::cli {

namespace {

using json = nlohmann::ordered_json;

struct quota_words {
  std::string identity;
  std::string ingest;
  std::string fetch;
};

std::string show_rate(const std::optional<std::uint64_t>& rate) {
  return !rate ? "default" : *rate == 0 ? "unlimited" : show_bytes(*rate) + "/s";
}

void tell(context& shared, const wire::quota_facts& quota) {
  json told{{"identity", quota.identity}};
  if (quota.ingest)
    told["ingest_bytes_per_s"] = *quota.ingest;
  if (quota.fetch)
    told["fetch_bytes_per_s"] = *quota.fetch;
  shared.answer(told, quota.identity + "  ingest " + show_rate(quota.ingest) + "  fetch " +
                          show_rate(quota.fetch));
}

exit_code list(context& shared, const quota_words&) {
  const auto kept = admin{shared.brief()}.describe_access();
  if (!kept)
    return shared.give_up(kept.error());
  for (const auto& each : kept->quotas)
    tell(shared, each);
  return exit_code::done;
}

// What is not named stays as it is.
exit_code set(context& shared, const quota_words& words) {
  if (words.ingest.empty() && words.fetch.empty())
    return shared.wrong_usage("use --ingest, --fetch or both");
  admin server{shared.brief()};
  const auto kept = server.describe_access();
  if (!kept)
    return shared.give_up(kept.error());
  wire::quota_facts wanted{words.identity, {}, {}};
  if (const auto known =
          std::ranges::find(kept->quotas, words.identity, &wire::quota_facts::identity);
      known != kept->quotas.end())
    wanted = *known;
  if (!words.ingest.empty())
    wanted.ingest = parse_bytes(words.ingest);
  if (!words.fetch.empty())
    wanted.fetch = parse_bytes(words.fetch);
  if (const auto done = server.change_access(wanted); !done)
    return shared.give_up(done.error());
  tell(shared, wanted);
  return exit_code::done;
}

exit_code remove(context& shared, const quota_words& words) {
  const auto done = admin{shared.brief()}.change_access(wire::quota_facts{words.identity, {}, {}});
  return done ? exit_code::done : shared.give_up(done.error());
}

CLI::App* add(CLI::App& to, context& shared, const std::shared_ptr<quota_words>& words,
              const char* name, const char* help,
              exit_code (*action)(context&, const quota_words&)) {
  auto* command = to.add_subcommand(name, help);
  command->callback([&shared, words, action] {
    shared.action = [&shared, words, action] { return action(shared, *words); };
  });
  return command;
}

} // namespace

void add_quota(CLI::App& app, context& shared) {
  auto* quota =
      app.add_subcommand("quota", "limit how much clients produce and consume on each node");
  quota->require_subcommand(1);
  const auto words = std::make_shared<quota_words>();
  const auto identity = [&](CLI::App* command) {
    command
        ->add_option("identity", words->identity,
                     "User:NAME or token:NAME, cert:NAME, or * for every client without a quota of "
                     "its own; for Kafka's clients also client:ID, or 'User:NAME client:ID'")
        ->transform([](const std::string& given) { return quota_subject_named(given); })
        ->required();
  };
  add(*quota, shared, words, "list", "list the quotas that the cluster stores", list);
  auto* more = add(*quota, shared, words, "set", "set a quota, in bytes per second", set);
  identity(more);
  more->add_option("--ingest", words->ingest, "how much the client may produce; 0: unlimited")
      ->type_name("SIZE")
      ->check(is_bytes());
  more->add_option("--fetch", words->fetch, "how much the client may consume; 0: unlimited")
      ->type_name("SIZE")
      ->check(is_bytes());
  identity(add(*quota, shared, words, "remove",
               "remove a quota: the one of *, or else the node's configuration, applies", remove));
}

} // namespace lance::client::cli
