#include "client/health/client_problems.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "client/records/units.hpp"
#include "runtime/ip_address.hpp"
#include "runtime/shell_word.hpp"
#include "wire/acl.hpp"
#include "wire/control_json.hpp"
#include "wire/denial_text.hpp"
#include "wire/identity.hpp"

namespace lance::client {

namespace {

/// A flood of different refusals must not push the other problems off the page.
constexpr std::size_t problems_per_kind_max = 5;

// Returns whether an event goes on, rather than being the retries of one moment.
bool persists(const wire::occurrences& times, std::uint64_t now_ms) noexcept {
  if (times.count < 3 || times.last_ms < times.first_ms + 10'000)
    return false;
  const auto interval_ms = (times.last_ms - times.first_ms) / (times.count - 1);
  return interval_ms <= 30'000 && now_ms <= times.last_ms + 15'000 + interval_ms;
}

struct refusal_wording {
  std::string_view reason;
  std::string_view title; ///< The title follows the client's name.
  std::string_view remedy;
};

constexpr std::array<refusal_wording, 14> refusal_wordings{{
    {"wrong_password", "logs in with a wrong password",
     "Give the client the user's current password or token (sasl.password, sasl.jaas.config)."},
    {"unknown_user", "logs in as an unknown user",
     "Correct the user name of the client, or create the user."},
    {"unknown_token", "logs in with a wrong or revoked token", "Give the client a valid token."},
    {"expired_token", "logs in with an expired token",
     "Revoke a token of LANCE, create it again, and give it to the client. A client with the token "
     "of an issuer has to fetch a new one in time."},
    {"no_login", "does not log in",
     "Give the client a token, or set its security.protocol to SASL_SSL or SASL_PLAINTEXT."},
    {"certificate_without_user", "has a certificate that names no user",
     "Let tls.principal_rules map the subject, set auth.principals = \"kafka\" in an upgraded "
     "cluster, or give the client a password."},
    {"login_failed", "cannot log in",
     "Correct security.protocol and sasl.mechanism of the client."},
    {"too_many_connections", "has too many connections",
     "Let the client reuse its connections, or raise the limit in the section [quota]."},
    {"node_full", "finds no free connection",
     "Stop the client that holds the most connections, or raise network.max_connections."},
    {"tls_not_enabled", "uses TLS on a port without it",
     "Switch TLS off in the client, or set tls.cert and tls.key on the nodes."},
    {"tls_plaintext", "connects without TLS",
     "Switch TLS on in the client: security.protocol SSL or SASL_SSL, or --tls-ca."},
    {"tls_refused", "rejects the certificate of the node",
     "Check that the node's certificate is valid for its host name, and that the client trusts its "
     "authority."},
    {"tls_expired", "has an expired certificate",
     "Renew the client's certificate, and restart the client."},
    {"tls_", "fails in the TLS handshake",
     "Check the client's TLS version, and that an authority in tls.ca has signed its certificate."},
}};

std::optional<problem> refusal_problem(const wire::client_refusal& refusal, std::uint64_t now_ms) {
  const auto* wording = std::ranges::find_if(
      refusal_wordings, [&](const auto& each) { return refusal.reason.starts_with(each.reason); });
  // Port scans, probes of load balancers and a typing error at the console wake no operator.
  const bool casual = refusal.client_id == "console" || refusal.reason == "no_login" ||
                      refusal.reason == "tls_plaintext";
  if (wording == refusal_wordings.end() || refusal.reason == "tls_timed_out" ||
      refusal.reason == "tls_truncated" || (casual && !persists(refusal.times, now_ms)))
    return std::nullopt;
  const auto name = refusal.client_id.empty() ? refusal.address : refusal.client_id;
  problem made{.kind = refusal.reason.starts_with("tls_") ? "tls_refused" : "login_refused",
               .title = "Client " + name + " " + std::string{wording->title},
               .cause = show_count(refusal.times.count, "attempt") + " from " + refusal.address +
                        (refusal.user.empty() ? "" : " as user " + refusal.user) + " failed: " +
                        (refusal.message.empty() ? refusal.reason : refusal.message) + ".",
               .remedy = std::string{wording->remedy},
               .commands = {{"Show the refused clients",
                             lnc_line("client refused",
                                      refusal.user.empty() ? refusal.address : refusal.user)}},
               .since_ms = refusal.times.first_ms,
               .nodes = refusal.nodes,
               .clients = {{name}}};
  // A single failure may be a typing error.
  if (refusal.times.count < 3)
    made.severity = problem_severity::advice;
  // No new password is proposed. Any stranger can fail a login, and a new password would lock out
  // the clients that have the right one.
  if (refusal.reason.ends_with("_token") || refusal.reason == "unknown_user")
    made.commands.push_back({"List the users and tokens", "lnc token list --cluster"});
  else if (refusal.reason == "too_many_connections" || refusal.reason == "node_full")
    made.commands.push_back({"Show the connections of each client", "lnc client list"});
  return made;
}

// A client with a token and a certificate has several identities, and each can be given a right.
std::string first_identity(const wire::client_key& client) {
  return client.identity.substr(0, client.identity.find(' '));
}

// Returns whether the client has done since what it was denied.
bool was_granted(const wire::client_info& client) {
  const auto& error = client.last_error;
  const auto has_used = [&](const wire::client_flow& flow) {
    return std::ranges::any_of(flow.topics, [&](const auto& each) {
      return each.name == error.name && each.last_ms > error.times.last_ms + 2'000;
    });
  };
  const bool describes = error.operation == "describe";
  return error.resource == "topic" &&
         (((describes || error.operation == "read") && has_used(client.reads)) ||
          ((describes || error.operation == "write") && has_used(client.writes)));
}

struct error_wording {
  std::string_view code;
  std::string_view title; ///< The title follows the client's name.
  std::string_view cause;
  std::string_view remedy;
  bool of_transactions = false;
};

constexpr error_wording fenced_producer_wording{
    "PRODUCER_FENCED", "is fenced again and again",
    "Possible causes are transactions that exceed transaction.timeout.ms, and two producers with "
    "one transactional.id: each that starts fences the previous one.",
    "Give each running producer its own transactional.id. If it has one, let it commit sooner, or "
    "raise transaction.timeout.ms.",
    true};

constexpr std::array error_wordings{
    fenced_producer_wording,
    error_wording{"INVALID_TIMESTAMP", "sends records whose timestamps are rejected",
                  "A possible cause is a wrong clock, of the client or of a node.",
                  "Compare both clocks, and the topic's message.timestamp.*.max.ms."},
    error_wording{"INCONSISTENT_GROUP_PROTOCOL", "shares no assignor with its group",
                  "The members of a group need a common assignor, and the same kind of protocol.",
                  "Give the client the partition.assignment.strategy and group.protocol of the "
                  "other members, or another group.id. To change the assignor, first deploy all "
                  "members with both."},
    error_wording{"UNSUPPORTED_ASSIGNOR", "asks for an unknown assignor",
                  "With group.protocol=consumer the coordinator assigns the partitions.",
                  "Remove group.remote.assignor from the client, or set it to uniform or range."},
    error_wording{"FENCED_INSTANCE_ID", "shares its group.instance.id with another consumer",
                  "Each consumer that starts with an instance id fences the previous one.",
                  "Give each running consumer its own group.instance.id."},
    error_wording{"UNRELEASED_INSTANCE_ID", "shares its group.instance.id with another consumer",
                  "The member that has the instance id has not left the group.",
                  "Give each running consumer its own group.instance.id."}};

void word_failure(problem& to, const wire::client_error& error) {
  to.kind = "client_fails";
  // Produce and the older versions of other requests have their own code for a fenced producer.
  const std::string_view code = error.code == "INVALID_PRODUCER_EPOCH"
                                    ? fenced_producer_wording.code
                                    : std::string_view{error.code};
  const auto* known = std::ranges::find(error_wordings, code, &error_wording::code);
  if (known == error_wordings.end()) {
    to.title += " keeps failing with " + error.code;
    to.remedy = "Look into the log of the client.";
    return;
  }
  to.title += " " + std::string{known->title};
  to.cause += " " + std::string{known->cause};
  if (error.resource == to_text(wire::acl_resource::transactional_id) && !error.name.empty())
    to.cause += " The transactional id is " + error.name + ".";
  to.remedy = known->remedy;
  if (known->of_transactions)
    to.commands.insert(to.commands.begin(),
                       {"Show the transactional ids", "lnc transaction list --all"});
  else if (error.resource == "group" && !error.name.empty())
    to.commands.insert(to.commands.begin(),
                       {"Show the other members", lnc_line("group describe", error.name)});
}

// Returns whether healthy clients get this error, too.
bool is_expected_error(const wire::client_error& error, std::uint64_t now_ms) noexcept {
  // Tools describe a group to learn whether it exists, as `lnc group reset --create` does.
  // Applications make sure of their topics by creating them.
  if ((error.request == "describe_group" && error.code == "UNKNOWN_MEMBER") ||
      error.code == "TOPIC_ALREADY_EXISTS" || error.code == "TOPIC_EXISTS")
    return true;
  // Each change of leader causes a few of these errors. A stuck client gets them without pause.
  constexpr std::array<std::string_view, 6> after_election{
      "LEADER_NOT_AVAILABLE", "NOT_LEADER_OR_FOLLOWER",    "FENCED_LEADER_EPOCH",
      "NOT_COORDINATOR",      "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS"};
  const auto span_ms = error.times.last_ms - error.times.first_ms;
  return std::ranges::count(after_election, std::string_view{error.code}) > 0 &&
         (span_ms < 45'000 || error.times.count < span_ms / 1'500 ||
          error.times.last_ms + 3'000 < now_ms);
}

bool names_client(const wire::acl& entry, const wire::client_key& client) {
  if (entry.host != wire::acl_wildcard && !runtime::address_matches(entry.host, client.address))
    return false;
  for (std::string_view rest{client.identity}; !rest.empty();) {
    const std::string identity{rest.substr(0, rest.find(' '))};
    if (entry.principal == wire::principal_of(identity) || entry.principal == "User:" + identity)
      return true;
    rest.remove_prefix(std::min(rest.size(), identity.size() + 1));
  }
  return entry.principal == "User:*";
}

bool causes_denial(const wire::acl& entry, const wire::client_info& client) {
  const auto& error = client.last_error;
  const auto names_group = [&](const std::string& group) {
    return names_client(entry, {.address = client.key.address, .identity = group});
  };
  const bool of_cluster = entry.resource == wire::acl_resource::cluster;
  return to_text(entry.resource) == error.resource &&
         (entry.operation == wire::acl_operation::all ||
          to_text(entry.operation) == error.operation) &&
         (of_cluster ||
          matches({.pattern = wire::acl_pattern::match, .name = error.name}, entry)) &&
         (names_client(entry, client.key) || std::ranges::any_of(client.groups, names_group));
}

// A DENY comes before every ALLOW, so no grant is proposed.
void word_denying_acls(problem& to, const wire::client_info& client,
                       std::span<const wire::acl> denials) {
  constexpr std::size_t commands_max = 6;
  to.cause = "An ACL denies " + first_identity(client.key) + " the right to " +
             client.last_error.operation + " it. Granting the right would not help.";
  to.remedy = "If the client should have the right, delete that ACL. It may deny other clients or "
              "names, too.";
  if (std::ranges::any_of(client.groups, wire::is_unknown_groups))
    to.cause += " Its token does not tell its groups, so each DENY for its issuer's groups applies "
                "(auth.issuer.missing_groups).";
  for (const auto& each : denials) {
    if (to.commands.size() == commands_max || !causes_denial(each, client))
      continue;
    std::string options = each.pattern == wire::acl_pattern::prefixed ? "--prefixed " : "";
    if (each.host != wire::acl_wildcard)
      options += runtime::lnc_option("--host", each.host) + ' ';
    to.commands.insert(
        to.commands.end() - 1,
        {"Delete the ACL", runtime::lnc_command("acl delete",
                                                {each.principal, to_text(each.operation),
                                                 to_text(each.resource), each.name},
                                                options + "--deny --cluster")});
  }
}

void word_denial(problem& to, const wire::client_info& client, std::span<const wire::acl> denials) {
  const auto& error = client.last_error;
  const auto identity = first_identity(client.key);
  to.kind = "client_denied";
  to.title +=
      " is denied access" + (error.name.empty() ? "" : " to " + error.resource + " " + error.name);
  to.cause = "No rule or ACL allows " + identity + " to " +
             (error.operation.empty() ? "send " + error.request : error.operation + " it") + ".";
  to.remedy = "If the client should have the right, grant it. If it stays denied, look for an ACL "
              "that denies it.";
  to.commands = {{"Show the ACLs and rules", "lnc acl list --cluster"}};
  if (is_denied_by_acl(client))
    return word_denying_acls(to, client, denials);
  // The client chooses the name, and `*` in an ACL would grant the right on all names.
  // The list of clients cuts long identities, and an ACL for a cut one would name another user.
  if (error.operation.empty() || error.name.empty() || error.name == "*" ||
      identity == "anonymous" || identity.size() >= wire::client_text_bytes_max)
    return;
  // The command grants only what was denied. Which right the client needs next would be a guess.
  auto words = runtime::shell_word(error.operation) + " " + runtime::shell_word(error.resource);
  std::ranges::replace(words, '_', '-');
  const auto verb = "acl add " + runtime::shell_word(wire::principal_of(identity)) + " " + words;
  to.commands.insert(to.commands.begin(), {"Grant the right", lnc_line(verb, error.name)});
  if (error.operation == "describe")
    to.remedy += " Clients describe a resource before they use it, so a denial of read or write "
                 "may follow. Each of these rights includes describe.";
}

std::optional<problem> error_problem(const wire::client_info& client, std::uint64_t now_ms,
                                     bool degraded, std::span<const wire::acl> denials) {
  const auto& error = client.last_error;
  if (error.times.last_ms + client_trouble_secs * std::uint64_t{1000} < now_ms ||
      was_granted(client))
    return std::nullopt;
  const auto name = short_name_of(client.key);
  const bool topic = error.resource == "topic" && wire::valid_topic_name(error.name);
  const bool lasts = persists(error.times, now_ms);
  problem made{.title = "Client " + name,
               .cause = show_count(error.times.count, error.request + " request") + " from " +
                        client.key.address + " failed with " + error.code +
                        (error.message.empty() ? "" : ": " + error.message) + ".",
               .commands = {{"Show the clients with errors", "lnc client list --errors"}},
               .since_ms = error.times.first_ms,
               .clients = {{name}}};
  const auto suggest = [&](const char* label, std::string command) {
    made.commands.insert(made.commands.begin(), {label, std::move(command)});
  };
  if (error.code.ends_with("AUTHORIZATION_FAILED") || error.code == "NOT_AUTHORIZED") {
    if (!lasts && (error.name.empty() || error.resource == "cluster"))
      return std::nullopt; // Tools try requests on the cluster, and do without their answers.
    word_denial(made, client, denials);
  } else if (error.code.ends_with("TOO_LARGE") && topic) {
    made.kind = "record_too_large";
    made.title += " sends records that are too large for topic " + error.name;
    made.remedy = "Send smaller records or batches, or raise the limit of the topic. "
                  "network.max_frame_bytes holds in any case.";
    suggest("Raise the limit",
            lnc_line("topic set", error.name, "--setting max.message.bytes=16777216"));
  } else if (lasts && topic &&
             (error.code == "UNKNOWN_TOPIC_OR_PARTITION" || error.code == "TOPIC_NOT_FOUND")) {
    made.kind = "topic_missing";
    // Only Metadata names a topic without a partition.
    const bool whole = error.request == "Metadata" || error.code == "TOPIC_NOT_FOUND";
    made.title += (whole ? " asks for topic " : " asks for a partition of topic ") + error.name +
                  ", which does not exist";
    made.remedy = "Correct the topic and partition in the client, or create the topic.";
    suggest(whole ? "If the name is right, create the topic" : "Show its partitions",
            lnc_line(whole ? "topic create" : "topic describe", error.name));
  } else if (lasts && !degraded && error.code != "THROTTLED" && !is_expected_error(error, now_ms)) {
    word_failure(made, error);
  } else {
    return std::nullopt;
  }
  if (topic || (error.resource == "group" && !error.name.empty()))
    (topic ? made.topics : made.groups).names = {error.name};
  return made;
}

problem throttle_problem(const wire::client_info& client) {
  const auto name = short_name_of(client.key);
  const bool writes = client.writes.traffic.bytes_per_s >= client.reads.traffic.bytes_per_s;
  const auto& flow = writes ? client.writes : client.reads;
  const auto holder = first_identity(client.key);
  const auto mebibytes = std::to_string(2 * flow.traffic.bytes_per_s / MiB + 1);
  const bool times_out = client.last_error.code == "REQUEST_TIMED_OUT";
  problem made{.kind = "client_throttled",
               .severity = times_out ? problem_severity::warning : problem_severity::advice,
               .title = "Client " + name + " is throttled by a quota",
               .cause = "A quota has delayed " + show_count(client.throttled.count, "request") +
                        " from " + client.key.address + ". The client " +
                        (writes ? "writes " : "reads ") + show_bytes(flow.traffic.bytes_per_s) +
                        "/s.",
               .remedy = "If the client needs more, raise its quota.",
               .commands = {{"Show the quotas", "lnc quota list"},
                            {"Raise the quota",
                             lnc_line("quota set", holder,
                                      (writes ? "--ingest " : "--fetch ") + mebibytes + "MiB")}},
               .since_ms = client.throttled.first_ms,
               .clients = {{name}}};
  if (holder == "anonymous") // Without authentication, a quota names a client id, or is in [quota].
    made.commands[1] = {"On a node, show its limits", "lance --print-config | grep bytes_per_s"};
  for (const auto& topic : flow.topics)
    made.topics.names.push_back(topic.name);
  return made;
}

// The list joins the problems that have the same kind and key.
class joined_problems {
 public:
  void add(const std::string& key, std::optional<problem> found) {
    if (!found)
      return;
    auto& places = places_[found->kind];
    if (const auto known = places.find(key); known != places.end()) {
      auto& first = problems_[known->second];
      first.clients.names.push_back(found->clients.names.front());
      first.since_ms = std::min(first.since_ms, found->since_ms);
    } else if (places.size() < problems_per_kind_max) {
      places.emplace(key, problems_.size());
      problems_.push_back(std::move(*found));
    }
  }
  [[nodiscard]] std::vector<problem> take() { return std::move(problems_); }

 private:
  std::map<std::string, std::map<std::string, std::size_t>> places_;
  std::vector<problem> problems_;
};

} // namespace

std::string short_name_of(const wire::client_key& client) {
  if (!client.client_id.empty())
    return client.client_id;
  return client.identity == "anonymous" ? client.address : client.identity;
}

bool is_denied_by_acl(const wire::client_info& client) noexcept {
  const auto& error = client.last_error;
  return !error.operation.empty() && error.message == wire::denial_text::denied_by_acl;
}

std::vector<problem> client_problems(const wire::client_report& report, bool degraded,
                                     std::span<const wire::acl> denials) {
  joined_problems found;
  for (const auto& each : report.refusals)
    found.add(each.reason + " " + each.user, refusal_problem(each, report.now_ms));
  for (const auto& each : report.clients) {
    found.add(each.last_error.code + " " + each.key.identity + " " + each.last_error.name,
              error_problem(each, report.now_ms, degraded, denials));
    if (persists(each.throttled, report.now_ms))
      found.add(each.key.identity, throttle_problem(each));
  }
  return found.take();
}

} // namespace lance::client
