// `lnc login` signs a person on at the cluster's issuer, and `lnc logout` ends that login.
#include <filesystem>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/commands/commands.hpp"
#include "client/cli/servers/contexts.hpp"
#include "client/cli/servers/saved_login.hpp"
#include "wire/control_json.hpp"

namespace lance::client::cli {

namespace {

struct login_words {
  std::string issuer;
  std::string issuer_ca;
};

tried<> choose_login_context(CLI::App& app, context& shared) {
  if (auto chosen = choose_without_login(app, shared); !chosen)
    return chosen;
  if (!shared.saved_as.empty())
    return {};
  return gives_up(exit_code::usage,
                  "a login belongs to a context: run 'lnc context save NAME --server HOST', and "
                  "give --context NAME instead of --server or LANCE_SERVER");
}

outcome<wire::issuer_list> issuers_of_server(const connection_options& options,
                                             const endpoint& where) {
  const auto until = deadline::after(options.connect_timeout);
  auto stream = options.dial(where, until);
  if (!stream)
    return tl::unexpected{stream.error()};
  channel line{*std::move(stream), to_text(where)};
  const auto hello = wire::encode(wire::hello_request{"lnc/" + std::string{library_version()},
                                                      {std::string{wire::issuers_feature}}});
  const auto reply = line.call(wire::control_header(wire::command::hello), as_bytes(hello), until);
  if (!reply)
    return tl::unexpected{reply.error()};
  auto list = wire::decode_issuer_list(reply->payload);
  if (!list)
    return refuse(errc::unsupported, "single sign-on needs a server of version 0.5.0 or later",
                  line.node());
  if (list->issuers.empty())
    return refuse(errc::unsupported,
                  "the server offers no single sign-on: it needs [[auth.issuer]] with a client_id",
                  line.node());
  return *std::move(list);
}

outcome<wire::issuer_list> issuers_of_cluster(const connection_options& options) {
  outcome<wire::issuer_list> list = refuse(errc::invalid_request, "no server address given");
  for (const auto& each : options.servers) {
    list = issuers_of_server(options, each);
    if (list)
      break;
  }
  return list;
}

tried<wire::sign_on_issuer> choose_issuer(const wire::issuer_list& list, const std::string& url) {
  std::string urls;
  for (const auto& each : list.issuers) {
    if (url.empty() ? list.issuers.size() == 1 : each.url == url)
      return each;
    urls += (urls.empty() ? "" : ", ") + each.url;
  }
  return gives_up(exit_code::usage, "choose one of the cluster's issuers with --issuer: " + urls);
}

/// A node asks the client to retry while it fetches the issuer's keys.
outcome<> try_token(connection_options options, std::string token) {
  options.token = std::move(token);
  const auto until = deadline::after(options.request_timeout);
  backoff retry{options.retry};
  connector servers{options};
  while (true) {
    const auto line = servers.connect(until);
    if (line)
      return {};
    const auto pause = retry.next();
    if (!line.error().retriable || until.left() <= pause)
      return tl::unexpected{line.error()};
    std::this_thread::sleep_for(pause);
  }
}

/// Returns true if the cluster accepts only the ID token, and fails if it accepts neither token.
outcome<bool> needs_id_token(const connection_options& options, const issued_tokens& tokens) {
  outcome<> access =
      refuse(errc::not_authenticated, "the issuer's access token is not a JWT: check 'scopes' and "
                                      "'parameters' in the nodes' [[auth.issuer]]");
  if (!tokens.access.text.empty())
    access = try_token(options, tokens.access.text);
  if (access)
    return false;
  if (tokens.id.text.empty() || access.error().code != errc::not_authenticated)
    return tl::unexpected{access.error()};
  auto id = try_token(options, tokens.id.text);
  if (id)
    return true;
  id.error().sentence =
      "ID token: " + id.error().sentence + "; access token: " + access.error().sentence;
  return tl::unexpected{id.error()};
}

exit_code run_login(CLI::App& app, context& shared, const login_words& words) {
  if (const auto chosen = choose_login_context(app, shared); !chosen)
    return shared.give_up(chosen.error());
  shared.token_file.clear(); // A failure must not name the context's token file as its cause.
  const auto list = issuers_of_cluster(shared.connection());
  if (!list)
    return shared.give_up(list.error());
  const auto issuer = choose_issuer(*list, words.issuer);
  if (!issuer)
    return shared.give_up(issuer.error());
  saved_login login{.servers = shared.servers,
                    .issuer = {.client_id = issuer->client_id,
                               .client_secret = issuer->client_secret.value_or("")}};
  if (!words.issuer_ca.empty())
    login.issuer.ca_file = std::filesystem::absolute(words.issuer_ca).string();
  if (const auto found = login.issuer.discover(issuer->url); !found)
    return shared.give_up(trouble_of_login(found.error()));
  auto tokens =
      login.issuer.log_in(*issuer, [&shared](const std::string& page, const std::string& code) {
        shared.complain("to log in, open " + page + " and confirm the code " + code);
      });
  if (!tokens)
    return shared.give_up(trouble_of_login(tokens.error()));
  const auto uses_id_token = needs_id_token(shared.connection(), *tokens);
  if (!uses_id_token)
    return shared.give_up(uses_id_token.error());
  login.uses_id_token = *uses_id_token;
  login.token = login.uses_id_token ? tokens->id : tokens->access;
  login.refresh_token = tokens->refresh;
  if (login.uses_id_token) {
    login.refresh_scopes = issuer->scopes;
    shared.notice("the cluster does not accept the access token, so the login uses the ID token");
  }
  if (const auto saved = save_login(shared.saved_as, login); !saved)
    return shared.give_up(trouble_of_login(saved.error()));
  if (login.refresh_token.empty())
    shared.notice("the issuer gave no refresh token, so the login ends with its first token: add "
                  "offline_access to 'scopes' in the nodes' [[auth.issuer]]");
  shared.answer(nlohmann::ordered_json{{"context", shared.saved_as}, {"issuer", issuer->url}},
                "logged in to context '" + shared.saved_as + "' with " + issuer->url);
  return exit_code::done;
}

exit_code run_logout(CLI::App& app, context& shared) {
  if (const auto chosen = choose_login_context(app, shared); !chosen)
    return shared.give_up(chosen.error());
  if (!has_saved_login(shared.saved_as)) {
    shared.notice("context '" + shared.saved_as + "' has no login");
    return exit_code::done;
  }
  if (const auto ended = log_out_of(shared, shared.saved_as); !ended)
    return shared.give_up(ended.error());
  shared.notice("logged out of context '" + shared.saved_as + "'");
  return exit_code::done;
}

} // namespace

void add_login(CLI::App& app, context& shared) {
  const auto words = std::make_shared<login_words>();
  auto* login = app.add_subcommand("login", "log in to a context with single sign-on");
  login->add_option("--issuer", words->issuer, "the issuer to use, if the cluster has several")
      ->type_name("URL");
  login
      ->add_option("--issuer-ca", words->issuer_ca,
                   "verify the issuer with these CA certificates (PEM); default: the system's")
      ->type_name("FILE");
  // Both commands read the context themselves, because a login that has ended must not stop them.
  login->callback([&app, &shared, words] {
    shared.action = [&app, &shared, words] { return run_login(app, shared, *words); };
    shared.offline = true;
  });
  app.add_subcommand("logout", "end the single sign-on of a context")->callback([&app, &shared] {
    shared.action = [&app, &shared] { return run_logout(app, shared); };
    shared.offline = true;
  });
}

} // namespace lance::client::cli
