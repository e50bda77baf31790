#include "config/judge.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <sstream>
#include <utility>

#include "config/bucket.hpp"
#include "config/keys.hpp"
#include "config/listener_checks.hpp"
#include "config/peers.hpp"
#include "config/values.hpp"
#include "runtime/check.hpp"
#include "runtime/comma_list.hpp"
#include "runtime/http_url.hpp"
#include "runtime/ip_address.hpp"
#include "runtime/placement.hpp"
#include "runtime/saved_text.hpp"
#include "storage/disk/options.hpp"

namespace lance::config {

namespace {

constexpr std::uint64_t idle_timeout_ms_min = 300'000; // clients send nothing by themselves
constexpr std::size_t address_bytes_max = 255;         // as nodes tell and write them

class judgement {
 public:
  explicit judgement(loaded& about) : about_(about), values_(about.values) {}

  void run() {
    sizes();
    disk();
    lanes();
    listeners();
    check_listeners(about_);
    encryption();
    authorizer();
    console();
    registry();
    remote();
    timeouts();
    replication();
  }

 private:
  [[nodiscard]] const origin& origin_of(std::string_view path) const {
    const auto index = find_key(path);
    LANCE_CHECK(index.has_value());
    return about_.origins[*index];
  }
  void wrong(std::string_view path, const std::string& sentence) {
    about_.errors.push_back(about_.placed(std::string{path}) + ' ' + sentence);
  }
  void note(std::string_view path, const std::string& sentence) {
    about_.notices.push_back(about_.placed(std::string{path}) + ' ' + sentence);
  }

  void sizes() {
    const auto& io = values_.io;
    if (io.batch_size % storage::block_bytes != 0)
      wrong("io.batch_size", "must be a multiple of 4KiB, which O_DIRECT writes in");
    if (io.segment_bytes % storage::block_bytes != 0)
      wrong("io.segment_bytes", "must be a multiple of 4KiB, which O_DIRECT writes in");
    if (std::cmp_greater(io.preallocate, io.segment_bytes))
      wrong("io.preallocate", "must not be larger than io.segment_bytes");
    if (io.wal_bytes > 0 && static_cast<std::uint64_t>(io.wal_bytes) < runtime::wal_bytes_min)
      wrong("io.wal_bytes", "must be -1 (automatic), 0 (no write-ahead log) or at least 4MiB");
    if (const auto limit = values_.node.memory_bytes; limit != 0 && limit < 64 * MiB)
      wrong("node.memory_bytes", "must be 0 (automatic) or at least 64MiB");
    if (io.buffer_bytes != 0 && io.buffer_bytes < runtime::shard_memory_min)
      wrong("io.buffer_bytes", "must be 0 (automatic) or at least 48MiB, which one shard needs "
                               "for the largest frame");
    if (io.buffer_bytes != 0 && io.tail_cache_bytes > io.buffer_bytes / 4)
      wrong("io.tail_cache_bytes", "must be at most a quarter of io.buffer_bytes, which contains "
                                   "the cache: lower it, or raise io.buffer_bytes");
  }

  void disk() {
    if (!(values_.disk.warn < values_.disk.stop_writes))
      wrong("disk.warn",
            "must be below disk.stop_writes, so that the warning comes first: lower it");
  }

  void lanes() {
    const auto& lanes = values_.lanes;
    if (lanes.network + lanes.ingest + lanes.io > runtime::lanes_max)
      wrong("lanes.network", "plus lanes.ingest plus lanes.io must not exceed 96 lanes");
    const std::set<std::int64_t> distinct{lanes.cpus.begin(), lanes.cpus.end()};
    if (distinct.size() != lanes.cpus.size())
      wrong("lanes.cpus", "names a CPU twice: each CPU runs one lane");
  }

  void listeners() {
    const auto& kafka = values_.kafka;
    const std::array<std::pair<std::string_view, const std::string*>, 5> all{
        {{"network.bind", &values_.network.bind},
         {"network.peer_bind", &values_.network.peer_bind},
         {"http.bind", &values_.http.bind},
         {"metrics.bind", &values_.metrics.bind},
         {"kafka.bind", &kafka.bind}}};
    for (std::size_t i = 0; i < all.size(); ++i)
      for (std::size_t j = 0; j < i; ++j)
        if (!all[i].second->empty() && *all[i].second == *all[j].second &&
            !all[i].second->ends_with(":0"))
          wrong(all[i].first,
                "is the same address as " + std::string{all[j].first} + ": give it another port" +
                    (all[i].second == &kafka.bind && all[j].second == &values_.network.bind
                         ? ", or remove it: Kafka's clients can use network.bind"
                         : ""));
    if (!kafka.alone.empty() && kafka.bind.empty())
      wrong("kafka.alone", "is set without kafka.bind, whose clients get this address: set "
                           "kafka.bind, too");
    if (!kafka.topic_settings.empty() && !kafka.inherit_defaults)
      wrong("kafka.topic_settings",
            "has no effect without kafka.inherit_defaults: set that to true");
    if (kafka.alone.ends_with(":0"))
      wrong("kafka.alone", "must be a host and a port that clients can connect to, such as "
                           "localhost:9092");
    const bool shows_names = values_.auth.enabled && !values_.http.names_need_token;
    for (const auto& port : exposed_ports(values_))
      note(port.key,
           "= \"" + port.address + "\" is open to the network " +
               (port.encrypted ? "without authentication"
                : port.asks    ? "without encryption: tokens can be intercepted"
                               : "without encryption or authentication") +
               (shows_names && (port.key == "http.bind" || port.key == "metrics.bind")
                    ? "; it names topics and consumer groups without a login, until you set "
                      "http.names_need_token = true"
                    : ""));
  }

  void encryption() {
    const auto& tls = values_.tls;
    if (tls.allow_plaintext && tls.require_client_cert)
      wrong("tls.allow_plaintext", "admits clients without the certificate that "
                                   "tls.require_client_cert demands: remove one of the two");
    if (!tls.secrets.key_password_file.empty() && tls.key.empty())
      wrong("tls.key_password_file", "is set without tls.key: set that, or remove this setting");
    if (!tls.secrets.ca_password_file.empty() && tls.ca.empty())
      wrong("tls.ca_password_file", "is set without tls.ca: set that, or remove this setting");
    const auto all = listeners_of(values_);
    if (!tls.principal_rules.empty() && tls.ca.empty() &&
        std::ranges::all_of(all, [](const auto& each) { return each.ca.empty(); }))
      wrong("tls.principal_rules", "is set without tls.ca, so no client has a certificate: set "
                                   "tls.ca, or remove this setting");
    else if (!tls.principal_rules.empty() && values_.auth.principals == principal_meaning::legacy)
      wrong("tls.principal_rules",
            "has no effect with auth.principals = \"legacy\": remove one of the two");
    if (!tls.cert.empty() || !tls.key.empty())
      return;
    // Tables with certificates of their own inherit the remaining keys.
    if (values_.network.bind.empty() && values_.kafka.bind.empty() &&
        std::ranges::any_of(all, &listener_section::has_tls))
      return;
    const std::string sentence = "is set without tls.cert and tls.key: set these two, or ";
    if (!tls.ca.empty()) // a shell may have set the variable for lnc
      wrong("tls.ca", sentence + (origin_of("tls.ca").from == source::environment
                                      ? "unset this variable (lnc uses it, too)"
                                      : "remove this setting"));
    else if (tls.require_client_cert)
      wrong("tls.require_client_cert", sentence + "remove this setting");
  }

  void authorizer() {
    const auto& auth = values_.auth;
    if (auth.authorizer != authorizer_kind::lance && !auth.enabled)
      wrong("auth.authorizer", "needs auth.enabled = true");
    const std::string unused =
        "has no effect without auth.authorizer = \"kafka\": set that, or remove this setting";
    if (auth.authorizer != authorizer_kind::kafka && !auth.super_users.empty())
      wrong("auth.super_users", unused);
    if (auth.authorizer != authorizer_kind::kafka && auth.allow_if_no_acl)
      wrong("auth.allow_if_no_acl", unused);
    std::istringstream users{auth.super_users};
    for (std::string each; std::getline(users, each, ';');)
      if (!runtime::trimmed(each).empty() && each.find(':') == std::string::npos)
        wrong("auth.super_users",
              "has " + in_quotes(each) + ": write User:NAME, with semicolons between the users");
  }

  void console() {
    const auto& set = values_.console;
    const auto consists_of = [](std::string_view text, std::string_view marks) {
      return std::ranges::all_of(text, [marks](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
               marks.find(c) != std::string_view::npos;
      });
    };
    for (const auto& proxy : runtime::comma_list(set.trusted_proxies))
      if (!runtime::address_matches(proxy, proxy.substr(0, proxy.find('/'))))
        wrong("console.trusted_proxies",
              "has '" + proxy +
                  "', which is neither a numeric address nor a network such as 10.0.0.0/8");
    for (const auto& host : runtime::comma_list(set.hosts))
      if (!consists_of(host.substr(host.starts_with("*.") ? 2 : 0), "-._"))
        wrong("console.hosts", "has '" + host +
                                   "': write a DNS name without scheme and port, such as "
                                   "lance.example.com or *.example.com");
    const auto& prefix = set.path_prefix;
    if (!prefix.empty() &&
        (!prefix.starts_with('/') || !consists_of(prefix, "/-._~") ||
         prefix.find("//") != std::string::npos || prefix.find("/.") != std::string::npos))
      wrong("console.path_prefix", "must be a path such as /lance, of letters, digits and - . _ ~");
    if (set.enabled && set.allow_remote && !values_.auth.enabled)
      note("console.allow_remote", "gives the console's records and changes to every client that "
                                   "reaches http.bind: set auth.enabled to ask for a login");
  }

  void registry() {
    const auto& set = values_.registry;
    if (!set.url.empty() && !runtime::is_base_url(set.url))
      wrong("registry.url", std::string{runtime::base_url_rule});
    if (!set.user.empty() && set.password_file.empty())
      wrong("registry.user", "needs registry.password_file");
    if (set.user.empty() && !set.password_file.empty())
      wrong("registry.password_file", "needs registry.user");
    if (!set.user.empty() && set.url.starts_with("http://"))
      note("registry.url", "sends the password without encryption: use https://");
  }

  void remote() {
    for (const auto& [key, sentence] : flaws_of(values_.remote))
      wrong("remote." + std::string{key}, sentence);
  }

  void timeouts() {
    const auto idle = values_.network.idle_timeout_ms;
    if (idle != 0 && idle < idle_timeout_ms_min)
      wrong("network.idle_timeout_ms", "must be 0 (never) or at least 300000: clients may be "
                                       "idle for minutes");
    if (values_.cluster.heartbeat_ms * 2 >= values_.cluster.election_ms)
      wrong("cluster.heartbeat_ms", "must be less than half of cluster.election_ms, or one lost "
                                    "heartbeat starts an election");
    if (values_.groups.heartbeat_ms != 0 && values_.groups.heartbeat_ms < 100)
      wrong("groups.heartbeat_ms", "must be 0 (the default of each protocol) or at least 100");
    if (values_.groups.heartbeat_ms * 2 >= values_.groups.session_timeout_ms)
      wrong("groups.heartbeat_ms", "must be less than half of groups.session_timeout_ms, or one "
                                   "lost heartbeat costs a member its partitions");
  }

  void replication() {
    const bool peers = !values_.replication.peers.empty();
    const bool mode_said = origin_of("replication.mode").from != source::preset;
    if (!peers) {
      if (values_.replication.mode == ack_mode::l2)
        wrong("replication.mode", "= \"L2\" needs a cluster: name its nodes in "
                                  "replication.peers, or use \"L1\"");
      return;
    }
    if (!mode_said)
      about_.values.replication.mode = ack_mode::l2;
    else if (values_.replication.mode == ack_mode::l1)
      note("replication.mode", "= \"L1\" is weaker than the default of a cluster: the leader "
                               "acknowledges records before they are replicated, and they are lost "
                               "if its disk fails. Remove this setting, or use \"L2\", to "
                               "acknowledge records when a majority has stored them");
    const auto plan = plan_peers(values_);
    if (!plan.refusal.empty())
      wrong("replication.peers", ": " + plan.refusal);
    if (plan.next_port)
      note("replication.peers",
           "names the client port: nodes connect to each other on the next port, " + plan.bind);
    if (const auto open = unprotected_peers(values_); !open.empty())
      note("replication.peers", "needs more settings: " + open);
    for (const auto& each : plan.peers)
      if (each.address.size() > address_bytes_max)
        wrong("replication.peers", "has an address of more than 255 characters: " + each.address);
    if (values_.network.advertised.size() > address_bytes_max)
      wrong("network.advertised", "must have at most 255 characters");
    if (values_.cluster.id.size() > 64 || values_.cluster.rack.size() > 64)
      wrong(values_.cluster.id.size() > 64 ? "cluster.id" : "cluster.rack",
            "must have at most 64 characters");
    for (const auto path : {"cluster.id", "cluster.rack"}) {
      const auto& text =
          std::string_view{path} == "cluster.id" ? values_.cluster.id : values_.cluster.rack;
      if (std::ranges::any_of(text, [](char c) { return c <= ' ' || c > '~'; }))
        wrong(path, "must have only printable ASCII characters without spaces");
    }
  }

  loaded& about_;
  const config& values_;
};

} // namespace

bool on_loopback(std::string_view address) noexcept {
  return address.starts_with("127.") || address.starts_with("localhost:") ||
         address.starts_with("[::1]:");
}

std::vector<exposed_port> exposed_ports(const config& values) {
  const bool tokens = values.auth.enabled;
  const bool cluster = !values.replication.peers.empty(); // alone that port stays closed
  const bool mutual =
      values.cluster.tls && !values.cluster.insecure && !values.cluster.allow_plaintext;
  std::vector<exposed_port> ports;
  for (const auto& each : listeners_of(values))
    ports.push_back({each.bind_key(), each.bind,
                     each.has_tls() && (each.shorthand.empty() || !values.tls.allow_plaintext),
                     each.has_sasl() || each.certificates == client_auth::required});
  ports.push_back({"network.peer_bind", cluster ? plan_peers(values).bind : "", mutual, mutual});
  ports.push_back({"http.bind", values.http.bind, false, tokens});
  ports.push_back({"metrics.bind", values.metrics.bind, false, false});
  std::erase_if(ports, [](const exposed_port& port) {
    return port.address.empty() || on_loopback(port.address) || (port.encrypted && port.asks);
  });
  return ports;
}

void judge(loaded& loaded) {
  judgement{loaded}.run();
}

std::vector<std::string> absent_hardware(const config& values, const runtime::machine& machine) {
  std::vector<std::string> notices;
  const auto absent = [&](std::string_view key, const std::string& value) {
    notices.push_back(std::string{key} + " = " + value +
                      " names hardware this machine does not have: ignored");
  };
  if (!values.network.nic_pci_addr.empty() && !machine.nic_found)
    absent("network.nic_pci_addr", '"' + values.network.nic_pci_addr + '"');
  if (values.numa.nic_node >= machine.node_count)
    absent("numa.nic_node", std::to_string(values.numa.nic_node));
  if (values.numa.nvme_node >= machine.node_count)
    absent("numa.nvme_node", std::to_string(values.numa.nvme_node));
  for (const auto id : values.lanes.cpus)
    if (std::none_of(machine.cpus.begin(), machine.cpus.end(),
                     [&](const auto& cpu) { return cpu.id == id && cpu.allowed; }))
      notices.push_back("lanes.cpus names CPU " + std::to_string(id) +
                        ", which this process may not use: ignored");
  return notices;
}

} // namespace lance::config
