#include "actors/mirror/source_session.hpp"

#include <algorithm>
#include <set>

#include "wire/control.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/error_names.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

/// Each broker may need a thread while the client connects, and three connections afterwards.
constexpr std::size_t source_brokers_max = 1000;
constexpr std::size_t source_host_bytes_max = 255;

mirror_cause cause_of_code(std::int16_t code) noexcept {
  // BROKER_NOT_AVAILABLE, NETWORK_EXCEPTION, NOT_ENOUGH_REPLICAS_AFTER_APPEND and
  // OFFSET_NOT_AVAILABLE mean that a broker or a replica is temporarily unavailable.
  if (code == 8 || code == 13 || code == 20 || code == 78)
    return mirror_cause::unreachable;
  switch (static_cast<protocol::error_code>(code)) {
    using enum protocol::error_code;
  case unknown_topic_or_partition:
  case unknown_topic_id:
  case inconsistent_topic_id:
    return mirror_cause::not_listed;
  case topic_authorization_failed:
  case group_authorization_failed:
  case cluster_authorization_failed:
  case transactional_id_authorization_failed:
    return mirror_cause::not_authorized;
  case security_disabled:
    return mirror_cause::no_fence;
  case leader_not_available:
  case not_leader_or_follower:
  case request_timed_out:
  case replica_not_available:
  case coordinator_load_in_progress:
  case coordinator_not_available:
  case not_coordinator:
  case not_enough_replicas:
  case not_controller:
  case kafka_storage_error:
  case fenced_leader_epoch:
  case unknown_leader_epoch:
  case unstable_offset_commit:
    return mirror_cause::unreachable;
  default:
    return mirror_cause::refused_by_source;
  }
}

mirror_cause cause_of_failure(errc code) noexcept {
  switch (code) {
  case errc::not_authorized: // Only the dialer refuses with this code.
    return mirror_cause::address_refused;
  case errc::not_authenticated:
    return mirror_cause::login_refused;
  case errc::bad_config:
    return mirror_cause::bad_credentials;
  case errc::bad_frame:
    return mirror_cause::bad_answer;
  case errc::unsupported:
    return mirror_cause::refused_by_source;
  case client::kafka::foreign_broker:
    return mirror_cause::other_cluster;
  default:
    return mirror_cause::unreachable;
  }
}

void fail_exchange(client::kafka::exchange& asked, client::failure why) {
  asked.fault = std::move(why);
  asked.done = true;
}

exchange_ptr brokers_request() {
  auto asked = exchange_of(protocol::metadata_request{.allow_auto_topic_creation = false});
  asked->api.oldest = 4; // Earlier versions create the topics that they name.
  return asked;
}

} // namespace

tl::unexpected<wire::mirror_error> failed_with(mirror_cause cause, std::string_view detail) {
  return tl::unexpected{wire::mirror_error{cause, wire::mirror_text(detail)}};
}

tl::unexpected<wire::mirror_error> failed_with(const client::failure& why) {
  return failed_with(cause_of_failure(why.code),
                     why.node.empty() ? why.sentence : why.node + ": " + why.sentence);
}

tl::unexpected<wire::mirror_error> refused_with(std::int16_t code, std::string_view what) {
  return failed_with(cause_of_code(code), "the source answered " + std::string{what} + " with " +
                                              protocol::error_name(code));
}

tl::unexpected<wire::mirror_error> unanswered(std::string_view what) {
  return failed_with(mirror_cause::bad_answer,
                     "the source's answer to " + std::string{what} + " is incomplete or invalid");
}

client::outcome<client::kafka::credentials> credentials_of(const std::string& name,
                                                           const source_means& means) {
  if (name.empty())
    return client::kafka::credentials{};
  auto login = client::kafka::read_credentials(means.credentials_dir, name);
  // The creator of a link chooses its addresses, and without authentication any client may do so.
  if (login && !login->password.empty() && login->brokers.empty() && !means.has_targets)
    return client::refuse(errc::bad_config,
                          "a password goes only to addresses that the node's files name: list the "
                          "source's brokers with the key brokers in " +
                              name + ".toml or " + name + ".properties, or in mirror.targets");
  return login;
}

session::session(const wire::mirror_link& link, const source_means& means)
    : timeout_(means.timeout),
      pool_({.dial = means.dial,
             .login = [name = link.credentials, means] { return credentials_of(name, means); },
             .timeout = means.timeout,
             .cluster = link.source_cluster}) {
  for (const auto& each : link.from)
    if (auto address = client::parse_endpoint(each))
      bootstrap_.push_back(*std::move(address));
}

call_result<protocol::metadata_response> session::metadata(const exchange_ptr& asked) {
  ask_any(asked);
  auto reported = decoded<protocol::metadata_response>(*asked, listed_elements_max);
  if (!reported)
    return reported;
  const auto id = reported->cluster_id.value_or("");
  if (id != wire::mirror_text(id, 255))
    return failed_with(mirror_cause::bad_answer, "the id of the source's cluster is no short text");
  if (id != pool_.cluster()) {
    pool_.close_idle([](std::int32_t) { return true; });
    return failed_with(mirror_cause::other_cluster, "the source now names the cluster '" +
                                                        std::string{id} + "', and not '" +
                                                        pool_.cluster() + "'");
  }
  if (reported->brokers.empty())
    return failed_with(mirror_cause::unreachable, "the source lists no broker");
  auto previous = std::exchange(brokers_, {});
  for (const auto& each : reported->brokers)
    if (!add_broker(each.node_id, each.host, each.port)) {
      brokers_ = std::move(previous);
      return failed_with(mirror_cause::bad_answer,
                         "the source lists an invalid broker, or more than 1,000 brokers");
    }
  pool_.close_idle(
      [this](std::int32_t broker) { return broker != any_broker && !brokers_.contains(broker); });
  return reported;
}

cluster::mirror::source_topic
session::take_topic(const protocol::metadata_response::metadata_response_topic& reported) {
  cluster::mirror::source_topic topic{
      .name = wire::mirror_text(*reported.name, wire::topic_name_bytes_max)};
  const auto with = [&](const tl::unexpected<wire::mirror_error>& why) {
    return cluster::mirror::source_topic{.name = topic.name, .error = why.value()};
  };
  if (!wire::valid_topic_name(*reported.name))
    return with(failed_with(mirror_cause::bad_answer,
                            "a topic here needs a name of " + std::string{wire::topic_name_rule}));
  if (reported.error_code != 0)
    return with(refused_with(reported.error_code, "Metadata of " + topic.name));
  if (reported.partitions.empty())
    return with(unanswered("Metadata of " + topic.name));
  topic.uuid = wire::topic_uuid_text(reported.topic_id);
  topic.partitions.resize(reported.partitions.size());
  std::vector<bool> seen(reported.partitions.size());
  for (const auto& each : reported.partitions) {
    const auto index = static_cast<std::size_t>(each.partition_index);
    if (each.partition_index < 0 || index >= seen.size() || seen[index])
      return with(unanswered("Metadata of " + topic.name));
    seen[index] = true;
    topic.partitions[index] = {brokers_.contains(each.leader_id) ? each.leader_id : -1,
                               std::max(each.leader_epoch, -1)};
  }
  routes_[topic.name] = {reported.topic_id, topic.partitions, reported.topic_authorized_operations};
  return topic;
}

call_result<cluster::mirror::source_catalog> session::catalog(std::span<const std::string> topics,
                                                              bool with_rights) {
  const std::set<std::string_view> wanted{topics.begin(), topics.end()};
  protocol::metadata_request request{.allow_auto_topic_creation = false,
                                     .include_topic_authorized_operations = with_rights};
  for (const auto name : wanted)
    request.topics->push_back({.name = name});
  if (wanted.empty())
    request.topics.reset();
  const auto asked = exchange_of(std::move(request));
  asked->api.oldest = 4;
  const auto reported = metadata(asked);
  if (!reported)
    return tl::unexpected{reported.error()};
  if (wanted.empty())
    routes_.clear();
  for (const auto& name : topics)
    routes_.erase(name);
  cluster::mirror::source_catalog found{.cluster = pool_.cluster()};
  for (const auto& each : brokers_)
    found.brokers.push_back(each.first);
  std::set<std::string_view> seen;
  for (const auto& each : reported->topics) {
    const auto code = static_cast<protocol::error_code>(each.error_code);
    if (!each.name || each.is_internal || wire::is_broker_topic(*each.name) ||
        code == protocol::error_code::unknown_topic_or_partition ||
        code == protocol::error_code::invalid_topic)
      continue;
    if ((wanted.empty() || wanted.contains(*each.name)) && seen.insert(*each.name).second)
      found.topics.push_back(take_topic(each));
  }
  std::ranges::sort(found.topics, {}, &cluster::mirror::source_topic::name);
  return found;
}

call_result<std::vector<std::int32_t>> session::brokers() {
  const auto asked = brokers_request();
  if (const auto reported = metadata(asked); !reported)
    return tl::unexpected{reported.error()};
  std::vector<std::int32_t> ids;
  ids.reserve(brokers_.size());
  for (const auto& each : brokers_)
    ids.push_back(each.first);
  return ids;
}

bool session::add_broker(std::int32_t id, std::string_view host, std::int32_t port) {
  if (id < 0 || host.empty() || host.size() > source_host_bytes_max || port <= 0 || port > 0xffff ||
      std::ranges::any_of(host, [](char each) { return each <= ' ' || each > '~'; }) ||
      (brokers_.size() >= source_brokers_max && !brokers_.contains(id)))
    return false;
  if (host.starts_with('[') && host.ends_with(']'))
    host = host.substr(1, host.size() - 2);
  brokers_[id] = {std::string{host}, static_cast<std::uint16_t>(port)};
  return true;
}

call_result<> session::find_routes(std::span<const std::string> topics) {
  std::vector<std::string> unknown;
  for (const auto& each : topics)
    if (!routes_.contains(each))
      unknown.push_back(each);
  if (unknown.empty())
    return {};
  const auto found = catalog(unknown);
  return found ? call_result<>{} : tl::unexpected{found.error()};
}

const topic_route* session::route_of(std::string_view topic) const noexcept {
  const auto found = routes_.find(topic);
  return found != routes_.end() ? &found->second : nullptr;
}

const cluster::mirror::source_leader*
session::leader_of(const cluster::mirror::source_partition& at) const noexcept {
  const auto* route = route_of(at.topic);
  return route != nullptr && at.partition < route->partitions.size()
             ? &route->partitions[at.partition]
             : nullptr;
}

void session::submit(purpose use, std::int32_t broker, const exchange_ptr& asked) {
  const auto found = brokers_.find(broker);
  if (found == brokers_.end())
    return fail_exchange(*asked,
                         client::refuse(errc::closed, "the source does not list the broker " +
                                                          std::to_string(broker))
                             .value());
  asked->where = found->second;
  pool_.submit(use, broker, asked);
}

void session::await(const exchange_ptr& asked) {
  if (!asked->done)
    pool_.wait_until([&] { return asked->done; });
}

void session::ask(std::int32_t broker, const exchange_ptr& asked) {
  submit(purpose::control, broker, asked);
  await(asked);
}

// The known brokers are tried after the bootstrap addresses, so the copy continues when the
// operator has already pointed the bootstrap name elsewhere.
void session::ask_any(const exchange_ptr& asked) {
  auto addresses = bootstrap_;
  for (const auto& each : brokers_)
    if (std::ranges::find(addresses, each.second) == addresses.end())
      addresses.push_back(each.second);
  if (addresses.empty())
    return fail_exchange(*asked,
                         client::refuse(errc::closed, "the link has no valid address").value());
  if (const auto last = std::ranges::find(addresses, last_answered_); last != addresses.end())
    next_address_ = static_cast<std::size_t>(last - addresses.begin());
  std::optional<client::failure> worst;
  const auto until = client::deadline::after(timeout_ * 2);
  for (std::size_t tried = 0; tried < addresses.size() && (!worst || !until.passed()); ++tried) {
    next_address_ %= addresses.size();
    asked->done = false;
    asked->fault.reset();
    asked->where = addresses[next_address_];
    pool_.submit(purpose::control, any_broker, asked);
    await(asked);
    last_answered_ = asked->fault ? client::endpoint{} : asked->where;
    if (!asked->fault)
      return;
    // A refused login tells the operator more than another address that is down.
    if (!worst || (cause_of_failure(worst->code) == mirror_cause::unreachable &&
                   cause_of_failure(asked->fault->code) != mirror_cause::unreachable))
      worst = asked->fault;
    ++next_address_;
  }
  asked->fault = std::move(worst);
}

void session::change(const exchange_ptr& asked) {
  const auto probe = brokers_request();
  ask_any(probe);
  if (probe->fault)
    return fail_exchange(*asked, *probe->fault);
  asked->where = probe->where;
  pool_.submit(purpose::control, any_broker, asked);
  await(asked);
}

std::vector<share> shares_of(std::span<const std::int32_t> brokers, std::size_t places_max) {
  std::vector<share> shares;
  std::map<std::int32_t, std::size_t> newest;
  for (std::size_t place = 0; place < brokers.size(); ++place) {
    if (brokers[place] < 0)
      continue;
    const auto [at, fresh] = newest.try_emplace(brokers[place], 0);
    if (fresh || shares[at->second].places.size() == places_max) {
      at->second = shares.size();
      shares.push_back({.broker = brokers[place]});
    }
    shares[at->second].places.push_back(place);
  }
  return shares;
}

} // namespace lance::actors::mirror::from_kafka
