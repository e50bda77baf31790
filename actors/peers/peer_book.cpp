#include "actors/peers/peer_book.hpp"

#include <utility>

#include "runtime/saved_text.hpp"

namespace lance::actors {

using wire::refusal_reason;

namespace {

wire::peer_refusal refuse(refusal_reason why, std::string sentence) {
  return {why, std::move(sentence)};
}

std::string name_of_node(node_id node) {
  return "node " + std::to_string(node.value);
}

} // namespace

std::string host_of(const std::string& address) {
  auto host = address.substr(0, address.rfind(':'));
  if (host.size() > 2 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  return host;
}

peer_book::peer_book(wire::peer_hello own, std::vector<configured_peer> configured)
    : own_(std::move(own)) {
  for (auto& each : configured)
    if (each.id != own_.node)
      configured_.emplace(each.id, std::move(each.address));
  find_hosts();
}

void peer_book::set_table(const wire::uuid& cluster, const std::vector<cluster::node_row>& nodes,
                          const std::vector<node_id>& removed, std::uint32_t formats) {
  own_.cluster = cluster;
  formats_ = formats;
  table_.clear();
  removed_ = {removed.begin(), removed.end()};
  for (const auto& each : nodes) {
    table_.emplace(each.id, each);
    removed_.erase(each.id); // it was added again
  }
  std::erase_if(started_, [&](const auto& each) { return address_of(each.first).empty(); });
  std::erase_if(answering_,
                [&](const auto& each) { return address_of(each.second) != each.first; });
  find_hosts();
}

void peer_book::find_hosts() {
  std::map<node_id, std::string> hosts;
  for (const auto& [node, row] : table_)
    if (node != own_.node)
      hosts.emplace(node, host_of(row.peer));
  for (const auto& [node, address] : configured_)
    if (configured(node) != nullptr)
      hosts.insert_or_assign(node, host_of(address));
  hosts_ = std::make_shared<const std::map<node_id, std::string>>(std::move(hosts));
}

const std::string* peer_book::configured(node_id node) const {
  const auto found = configured_.find(node);
  return found == configured_.end() || removed_.contains(node) ? nullptr : &found->second;
}

std::optional<wire::peer_refusal> peer_book::objection(const wire::peer_hello& hello) const {
  constexpr wire::uuid none{};
  // Quotes that an environment file left around a name are no part of it.
  if (runtime::plain_value(hello.cluster_name) != runtime::plain_value(own_.cluster_name))
    return refuse(refusal_reason::cluster, name_of_node(own_.node) + " belongs to the cluster \"" +
                                               own_.cluster_name + "\"");
  if (hello.cluster != none && own_.cluster != none && hello.cluster != own_.cluster)
    return refuse(refusal_reason::cluster,
                  name_of_node(own_.node) +
                      " belongs to another cluster with the same name; data of two clusters cannot "
                      "be mixed. If that one is to be kept, start this node with an empty data "
                      "directory and add it there: lnc cluster add " +
                      std::to_string(hello.node.value) + " HOST:PORT");
  if (wire::formats_read(hello.features) < formats_)
    return refuse(refusal_reason::version,
                  "the upgrade of this cluster is finished, and the version of " +
                      name_of_node(hello.node) +
                      " cannot read its formats: start the newer version there");
  if (hello.node == own_.node)
    return refuse(refusal_reason::node, "this is " + name_of_node(own_.node) + " itself");
  if (removed_.contains(hello.node))
    return refuse(refusal_reason::node,
                  name_of_node(hello.node) +
                      " was removed from the cluster; to add it again: lnc cluster add " +
                      std::to_string(hello.node.value) + " HOST:PORT");
  if (!hosts_->contains(hello.node))
    return refuse(refusal_reason::node,
                  name_of_node(own_.node) + " does not know " + name_of_node(hello.node) +
                      ": add it with lnc cluster add, or to replication.peers");
  if (const auto row = table_.find(hello.node);
      row != table_.end() && row->second.uuid != hello.identity && !is_nil(row->second.uuid))
    return refuse(refusal_reason::identity,
                  name_of_node(hello.node) +
                      " has another data directory than before: after a wiped disk it joins "
                      "automatically when the other nodes no longer need its old replicas (lnc "
                      "cluster status there says what they wait for), else check node.id");
  return std::nullopt;
}

peer_judgement peer_book::judge(const peer_greeting& greeting) {
  const auto& hello = greeting.hello;
  const auto version = wire::common_version(own_, hello);
  if (!version)
    return {refuse(refusal_reason::version, "this node supports protocol versions " +
                                                std::to_string(own_.version_min) + " to " +
                                                std::to_string(own_.version_max))};
  if (hello.pair > shard_pairs(hello))
    return {refuse(refusal_reason::malformed, "the two nodes have no such pair of connections")};
  auto objected = objection(hello);
  // A cluster looks for this node, which knows of none: its data directory is empty. It can dial
  // who inquired, and then sees whose certificate is shown there.
  if (objected && objected->reason == refusal_reason::node && is_nil(own_.cluster) &&
      !is_nil(hello.cluster) && !hosts_->contains(hello.node))
    return {std::move(objected), 0,
            cluster::node_row{
                hello.node, hello.identity, {}, hello.client_address, hello.client_address, {}}};
  if (objected && objected->reason != refusal_reason::identity)
    return {std::move(objected)};
  if (greeting.dialled && greeting.certificate != peer_certificate::wrong)
    answering_[address_of(*greeting.dialled)] = hello.node;
  if (greeting.dialled && *greeting.dialled != hello.node)
    return {refuse(refusal_reason::node,
                   name_of_node(*greeting.dialled) + " was contacted, but another node answered")};
  if (!greeting.dialled && hello.node > own_.node)
    return {refuse(refusal_reason::duplicate, "the node with the lower id opens the connections")};
  if (greeting.certificate == peer_certificate::wrong)
    return {refuse(refusal_reason::identity, "the certificate is not valid for " +
                                                 hosts_->at(hello.node).substr(0, 150) +
                                                 ", the host of " + name_of_node(hello.node))};
  const auto known = started_.find(hello.node);
  if (known != started_.end() && known->second.identity == hello.identity &&
      hello.incarnation < known->second.incarnation)
    return {refuse(refusal_reason::incarnation,
                   "this node runs on an outdated copy of its data directory: start it with an "
                   "empty one, and its data is copied from the other nodes")};

  peer_judgement out{std::move(objected), *version};
  const auto row = table_.find(hello.node);
  cluster::node_row seen{hello.node,
                         hello.identity,
                         row != table_.end() ? row->second.state : cluster::node_state::active,
                         address_of(hello.node),
                         hello.client_address,
                         hello.rack};
  // A node that seeks its cluster may have a row from the greeting that it has refused before.
  if (row == table_.end() || row->second != seen ||
      (is_nil(own_.cluster) && !is_nil(hello.cluster)))
    out.seen = std::move(seen);
  if (!out.refusal)
    started_[hello.node] = {hello.identity, hello.incarnation};
  return out;
}

wire::peer_hello peer_book::own(wire::peer_lane lane, std::uint8_t pair) const {
  auto hello = own_;
  hello.lane = lane;
  hello.pair = pair;
  return hello;
}

std::string peer_book::address_of(node_id node) const {
  if (const auto* address = configured(node))
    return *address;
  const auto row = table_.find(node);
  return row != table_.end() ? row->second.peer : std::string{};
}

// A lost node stays in the table until it is removed, and a new one may have its address by then.
bool peer_book::replaced(node_id node) const {
  const auto address = address_of(node);
  const auto found = answering_.find(address);
  return found != answering_.end() && found->second != node && found->second > own_.node &&
         address_of(found->second) == address;
}

std::vector<node_id> peer_book::dialled() const {
  std::vector<node_id> out;
  for (const auto& [node, host] : *hosts_)
    if (node > own_.node && !replaced(node))
      out.push_back(node);
  return out;
}

std::vector<node_id> peer_book::awaited() const {
  std::vector<node_id> out;
  for (const auto& [node, host] : *hosts_)
    if (node < own_.node)
      out.push_back(node);
  return out;
}

} // namespace lance::actors
