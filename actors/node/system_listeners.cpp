#include "actors/node/system_listeners.hpp"

#include <algorithm>

#include "config/peers.hpp"
#include "runtime/log.hpp"
#include "runtime/scram.hpp"

namespace lance::actors {

namespace {

/// Returns the address that the other nodes give to clients if a listener advertises none.
std::string default_advertised(const config::config& values, const std::string& bound) {
  if (values.replication.peers.empty())
    return {};
  if (!bound.starts_with("0.0.0.0:") && !bound.starts_with("[::]:"))
    return bound;
  for (const auto& each : config::plan_peers(values).peers)
    if (each.id == values.node.id)
      return each.address.substr(0, each.address.rfind(':')) + bound.substr(bound.rfind(':'));
  runtime::log(runtime::log_level::warning, "address_not_advertised",
               {{"address", bound},
                {"effect", "the other nodes cannot name this broker to their clients"},
                {"remedy", "set the advertised address, or add this node to replication.peers"}});
  return {};
}

result<cluster::token_row> keys_of(const config::plain_user& user) {
  const auto keys = runtime::make_scram_keys(as_bytes(user.password));
  if (!keys)
    return tl::unexpected{keys.error()};
  return cluster::token_row{.name = user.name,
                            .passwords = {password_of(*keys, runtime::scram_hash::sha_256),
                                          password_of(*keys, runtime::scram_hash::sha_512)}};
}

result<> keep_watch(result<std::unique_ptr<certificate_watch>> made,
                    std::unique_ptr<certificate_watch>& to, std::string& explanation) {
  if (!made)
    return tl::unexpected{made.error()};
  if (!explanation.empty())
    runtime::log(runtime::log_level::error, "certificate_out_of_date",
                 {{"reason", std::exchange(explanation, {})},
                  {"effect", "clients reject it; a renewed one is loaded within a second"}});
  to = *std::move(made);
  return {};
}

} // namespace

result<> node_listeners::read(const config::config& values, std::int64_t now_s,
                              std::string& explanation) {
  if (const auto done =
          keep_watch(certificate_watch::make(values.tls, now_s, explanation), common_, explanation);
      !done)
    return done;
  for (const auto& settings : config::listeners_of(values)) {
    auto& added = all_.emplace_back(entry{settings});
    auto& served = added.served;
    served = {.name = settings.name,
              .advertised = settings.advertised,
              .alone = settings.alone,
              .mechanisms = settings.mechanisms};
    if (!settings.shorthand.empty()) {
      served.tls = common_tls();
      served.allows_plaintext = values.tls.allow_plaintext;
      continue;
    }
    served.login = settings.has_sasl() ? listener_login::required : listener_login::none;
    if (const auto done =
            keep_watch(certificate_watch::make(values.tls, settings, now_s, explanation),
                       added.certificates, explanation);
        !done)
      return done;
    if (added.certificates != nullptr)
      served.tls = &added.certificates->source();
    for (const auto& user : settings.users) {
      auto row = keys_of(user);
      if (!row) {
        explanation = "listener " + settings.name + ": the system gives no random numbers";
        return tl::unexpected{row.error()};
      }
      served.users.push_back(*std::move(row));
    }
  }
  return {};
}

result<> node_listeners::open(const config::config& values, std::size_t lanes,
                              bound_addresses& bound, std::string& explanation) {
  for (auto& [settings, served, certificates, sockets] : all_) {
    const bool is_second_port = settings.shorthand == "kafka.bind";
    auto opened =
        listen_on(settings.bind, lanes, explanation, taken_patience, address_families::all);
    if (!opened) {
      const auto* flag = settings.shorthand.empty() ? ": "
                         : is_second_port           ? " (--kafka-listen): "
                                                    : " (--listen): ";
      explanation.insert(0, settings.bind_key() + flag);
      return tl::unexpected{opened.error()};
    }
    sockets = *std::move(opened);
    const auto& address = sockets.front().address;
    if (served.advertised.empty())
      served.advertised = is_second_port ? first().advertised : default_advertised(values, address);
    if (is_second_port)
      bound.kafka = address;
    bound.listeners.push_back(
        {served.name, std::string{name_of(settings.protocol)}, address, served.advertised});
  }
  bound.lwp = bound.listeners.front().address;
  return {};
}

void node_listeners::look(std::int64_t now_s, bool forced, runtime::metric_set& metrics) {
  if (common_ != nullptr)
    common_->look(now_s, forced, metrics);
  for (const auto& each : all_)
    if (each.certificates != nullptr)
      each.certificates->look(now_s, forced, metrics);
}

std::vector<std::pair<int, const client_listener*>>
node_listeners::sockets_of(std::size_t lane) const {
  std::vector<std::pair<int, const client_listener*>> found;
  for (const auto& each : all_)
    for (const int descriptor : {each.sockets[lane].descriptor, each.sockets[lane].other_family})
      if (descriptor >= 0)
        found.emplace_back(descriptor, &each.served);
  return found;
}

std::vector<wire::listener_address> node_listeners::named_addresses() const {
  std::vector<wire::listener_address> found;
  if (std::ranges::any_of(all_, [](const auto& each) { return each.settings.shorthand.empty(); }))
    for (const auto& each : all_)
      if (each.settings.shorthand != "kafka.bind")
        found.push_back({each.served.name, each.served.advertised});
  return found;
}

bool node_listeners::has_tls() const noexcept {
  return std::ranges::any_of(all_, [](const auto& each) { return each.served.tls != nullptr; });
}

} // namespace lance::actors
