#include "actors/health/history_judge.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "actors/health/history_patterns.hpp"
#include "client/net/connection.hpp"
#include "client/records/units.hpp"
#include "config/judge.hpp"

namespace lance::actors {

namespace {

constexpr std::uint64_t probe_interval_ms = 30'000;
constexpr std::chrono::milliseconds probe_patience{500};

std::uint64_t judge_clock_ms() noexcept {
  return client::deadline::now_ns() / ms_in_ns;
}

} // namespace

history_judge::history_judge(const history::store& kept, const history::cluster_watch& tables,
                             const client_table& clients, std::string advertised)
    : kept_(kept), tables_(tables), clients_(clients), advertised_(std::move(advertised)),
      started_ms_(kept.now_ms()) {}

void history_judge::add_warnings(std::vector<wire::warning>& to) {
  auto nodes = tables_.peers(true);
  std::ranges::copy(tables_.peers(false), std::back_inserter(nodes));
  nodes.push_back(kept_.self());
  kept_.read([&](const auto& all) { find_unsteady_nodes(all, nodes, kept_.now_ms(), to); });
  add_unreached(to);
}

// The warning needs two signs: clients may just not need the node's partitions, and an address
// that fails from here may work from outside. One client that uses the address proves it.
void history_judge::add_unreached(std::vector<wire::warning>& to) {
  if (clients_.has_served_kafka())
    return;
  const auto now_ms = kept_.now_ms();
  const auto present =
      kept_.read([&](const auto& all) { return find_kafka_presence(all, started_ms_, now_ms); });
  if (!present)
    return;
  const auto own = tables_.own_place();
  const auto& address = own.alone ? advertised_ : own.address;
  if (own.leads == 0 || address.empty())
    return;
  std::string fault;
  if (own.same_address)
    fault = "which is also the address of node " + std::to_string(own.same_address->value);
  else if (present->remote && config::on_loopback(address))
    fault = "which leads clients on other machines to themselves";
  else if (const auto failure = probe(address); !failure.empty())
    fault = "to which the node itself cannot connect (" + failure + ")";
  else
    return;
  to.push_back({.kind = "node_unreached",
                .cause = "It leads " + client::show_count(own.leads, "partition") +
                         ", and Kafka's clients have come to the cluster, but none has read or "
                         "written there since its start. Its advertised address is " +
                         address + ", " + fault + ".",
                .remedy = "Set network.advertised on the node to an address at which clients reach "
                          "it, and restart it. If the address is right, check the firewall and the "
                          "forwarding of its port.",
                .age_ms = now_ms - present->since_ms,
                .nodes = {kept_.self()}});
}

// The resolver may take long, so other reports use the previous result meanwhile. An address that
// has answered once is not tried again.
std::string history_judge::probe(const std::string& address) {
  std::unique_lock lock{guard_};
  if (judge_clock_ms() < probe_due_ms_)
    return probe_failure_;
  probe_due_ms_ = judge_clock_ms() + probe_interval_ms;
  lock.unlock();
  const auto line = client::parse_endpoint(address).and_then([](const client::endpoint& where) {
    return client::dial(where, client::deadline::after(probe_patience));
  });
  lock.lock();
  if (line)
    probe_due_ms_ = std::numeric_limits<std::uint64_t>::max();
  probe_failure_ = line ? "" : line.error().sentence;
  return probe_failure_;
}

} // namespace lance::actors
