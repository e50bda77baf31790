#include "actors/mirror/lance_source.hpp"

#include <algorithm>
#include <utility>

#include "actors/mirror/source_session.hpp"
#include "client/kafka/scram_login.hpp"
#include "cluster/security/acl_table.hpp"

namespace lance::actors::mirror {

cluster::mirror::call_result<std::unique_ptr<client::admin>>
connect_to_lance(const wire::mirror_link& link, const source_means& means) {
  using wire::mirror_cause;
  // Kafka's protocol is tried first, to distinguish an unreachable source from one without LWP.
  if (const auto reached = from_kafka::session{link, means}.brokers(); !reached)
    return tl::unexpected{reached.error()};
  const auto login = from_kafka::credentials_of(link.credentials, means);
  if (!login)
    return from_kafka::failed_with(login.error());
  client::connection_options options;
  options.servers.clear();
  for (const auto& each : link.from)
    if (auto address = client::parse_endpoint(each))
      options.servers.push_back(*std::move(address));
  options.connect_timeout = options.request_timeout = means.timeout;
  options.client_id = client::kafka::client_name;
  options.dial = client::kafka::dialer_for(*login, means.dial);
  if (login->mechanism != client::kafka::sasl_mechanism::none)
    options.log_in = client::kafka::scram_login(login->user, login->password);
  auto server = std::make_unique<client::admin>(options);
  const auto hello = server->hello();
  if (!hello)
    return from_kafka::failed_with(
        mirror_cause::refused_by_source,
        "only a LANCE on the port of its network.bind gives its users and rules, and "
        "the source does not answer as one: " +
            hello.error().sentence);
  if (!link.source_cluster.empty() && hello->cluster != link.source_cluster)
    return from_kafka::failed_with(mirror_cause::other_cluster,
                                   server->node() + " belongs to another cluster than the source");
  return server;
}

client::outcome<std::vector<cluster::mirror::grant>>
read_grants(client::admin& server, bool with_files,
            std::optional<wire::missing_groups_policy>* missing_groups) {
  const auto acls = server.describe_acls();
  const auto described = acls.and_then([&](const auto&) { return server.describe_access(); });
  if (!described)
    return tl::unexpected{described.error()};
  std::vector<cluster::mirror::grant> grants{acls->begin(), acls->end()};
  cluster::mirror::add_grants(grants, described->rules);
  if (with_files)
    cluster::mirror::add_grants(grants, described->file_rules);
  if (missing_groups != nullptr)
    *missing_groups = std::ranges::any_of(*acls, cluster::denies_group)
                          ? std::optional{described->missing_groups}
                          : std::nullopt;
  return grants;
}

} // namespace lance::actors::mirror
