// The part of network_actor that reports its connections, and those it refuses, to the client
// table.
#include <utility>

#include "actors/clients/client_table.hpp"
#include "actors/net/network_actor.hpp"
#include "cluster/security/acl_words.hpp"
#include "wire/control_json.hpp"
#include "wire/denial_text.hpp"
#include "wire/node_reports.hpp"

namespace lance::actors {

namespace {

/// A fetch without records counts nothing, so its topics are marked as read at this interval.
constexpr std::uint64_t waiting_topics_every_ns = 10 * s_in_ns;

wire::client_key client_key_of(const client_notes& client) {
  const auto identity = client.who != nullptr ? client.who->name() : caller{}.name();
  return {.client_id = std::string{client_text(client.id)},
          .address = client.stranger.address,
          .identity = std::string{client_text(identity)},
          .protocol = client.activity.protocol,
          .tls = client.encrypted,
          .library = client.activity.library,
          .version = client.activity.version};
}

} // namespace

void network_actor::report_activity(connection& of) {
  auto& activity = of.client.activity;
  if (activity.empty())
    return;
  if (options_.clients == nullptr || of.client.inner || of.client.on_probation)
    return activity.clear();
  // A connection whose token has ended stays with its client, where its errors belong.
  if (knows(of)) {
    if (std::exchange(activity.renamed, false) || activity.entry == nullptr ||
        activity.entry_caller != of.client.who) {
      activity.entry_caller = of.client.who;
      options_.clients->connect(activity, client_key_of(of.client));
    }
  } else if (activity.entry == nullptr) {
    return activity.clear();
  }
  if (std::exchange(activity.fetches, false) && now_ns_ >= activity.next_topics_ns) {
    activity.next_topics_ns = now_ns_ + waiting_topics_every_ns;
    const auto rights = rights_of(of);
    for (const auto log : of.client.fetched_topics)
      if (rights.has(cluster::rights::read_topic, names_.find(log.value)))
        activity.reads.select(log, names_);
  }
  options_.clients->update(activity, names_);
}

void network_actor::report_end(connection& of) {
  report_activity(of);
  if (of.client.activity.entry != nullptr)
    options_.clients->disconnect(of.client.activity);
}

void network_actor::report_refusal(const connection& of, std::string reason,
                                   std::string_view message, std::string_view user) {
  if (options_.clients != nullptr && !of.client.inner)
    options_.clients->refuse({.address = of.client.stranger.address,
                              .user = std::string{user},
                              .client_id = of.client.id,
                              .reason = std::move(reason),
                              .message = std::string{message}});
}

// A connection that has sent no request belongs to no client of the table.
void network_actor::report_silent_connections() {
  if (options_.clients == nullptr)
    return;
  client_table::connection_counts by_address;
  if (options_.places->fill() >= runtime::share_warning)
    for (const auto& each : connections_)
      if (const auto& client = each->client;
          each->open() && client.activity.entry == nullptr && !client.inner && !client.on_probation)
        ++by_address[client.stranger.address];
  options_.clients->note_silent(options_.number, std::move(by_address));
}

void network_actor::report_node_full(std::string address, std::string client_id) {
  metrics_.add(runtime::counter::errors_backpressure);
  if (options_.clients != nullptr)
    options_.clients->refuse({.address = std::move(address),
                              .client_id = std::move(client_id),
                              .reason = "node_full",
                              .message = "the node has reached network.max_connections"});
}

void network_actor::report_unknown_protocol(const connection& of, std::byte first) {
  if (first == std::byte{runtime::tls_handshake_record} && !of.client.encrypted)
    report_refusal(of, "tls_not_enabled",
                   of.client.listener->login == listener_login::optional
                       ? "the client uses TLS, but the node has no tls.cert"
                       : "the client uses TLS, but the listener " + of.client.listener->name +
                             " does not");
  else
    report_refusal(of, "unknown_protocol", "the client speaks neither Kafka's protocol nor LWP");
}

void network_actor::report_denial(connection& of, std::string_view request,
                                  const cluster::needed_right* right, std::string_view name,
                                  permission why) {
  using wire::acl_resource;
  // knows() is not asked, because it may replace the book to which the caller's authorizer refers.
  if (why == permission::not_authenticated && of.client.failed_logins == 0 &&
      (!logins_.last_book().anonymous || of.client.current_caller().must_log_in())) {
    const auto& about_subject = of.client.subject_refusal;
    if (about_subject.empty())
      report_refusal(of, "no_login", "the client has sent a request without a valid login");
    else
      report_refusal(of, "certificate_without_user", about_subject);
  }
  if (right == nullptr)
    return;
  auto code = wire_code(why == permission::not_authenticated ? errc::not_authenticated
                                                             : errc::not_authorized);
  if (of.client.activity.protocol == wire::spoken_protocol::kafka)
    code = right->resource == acl_resource::topic     ? "TOPIC_AUTHORIZATION_FAILED"
           : right->resource == acl_resource::group   ? "GROUP_AUTHORIZATION_FAILED"
           : right->resource == acl_resource::cluster ? "CLUSTER_AUTHORIZATION_FAILED"
                                                      : "TRANSACTIONAL_ID_AUTHORIZATION_FAILED";
  const auto* acl =
      authorizer{logins_.last_book(), of.client.current_caller()}.deciding_acl(*right, name);
  const bool by_acl = acl != nullptr && acl->permission == wire::acl_permission::deny;
  of.client.activity.note_error(
      {.code = code,
       .request = request,
       .resource = to_text(right->resource),
       .name = name,
       .operation = to_text(right->operation),
       .message = by_acl ? wire::denial_text::denied_by_acl : wire::denial_text::not_granted,
       .acl = by_acl ? cluster::acl_arguments(*acl) : std::string{}});
}

void network_actor::note_hello(connection& from, byte_view payload) {
  auto& activity = from.client.activity;
  if (from.client.inner || activity.protocol != wire::spoken_protocol::lwp ||
      std::exchange(activity.introduced, true))
    return;
  auto hello = wire::decode_hello(payload);
  if (!hello)
    return;
  const std::string_view library{hello->client};
  const auto slash = library.rfind('/');
  activity.introduce(library.substr(0, slash),
                     slash == std::string_view::npos ? "" : library.substr(slash + 1));
  from.client.id = std::move(hello->client_id);
}

// A client without a login stays without an identity here. asker() would give it the anonymous one,
// which counts as authenticated where there are no rules.
void network_actor::ask_for_reports(connection& from, byte_view payload) {
  if (payload.size() > request_bytes_max(wire::command::get_node_reports))
    return from.refuse(errc::too_large, "a control request is at most 64 KiB long");
  auto who = from.client.who;
  if (who == nullptr)
    who = std::make_shared<const caller>(from.client.stranger);
  from.expect_wait(wire::report_timeout_ms_max * ms_in_ns);
  send(routes_.reports, control_request{from.body_address(),
                                        wire::command::get_node_reports,
                                        {payload.begin(), payload.end()},
                                        who->node ? nullptr : who});
}

} // namespace lance::actors
