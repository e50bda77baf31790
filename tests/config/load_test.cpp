#include "config/load.hpp"

#include <catch2/catch.hpp>

#include "tests/runtime/seed.hpp"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <random>

#include <unistd.h>

#include "config/keys.hpp"
#include "config/print.hpp"
#include "config/values.hpp"

using namespace lance;
using namespace lance::config;

namespace {

using sentences = std::vector<std::string>;

// Exactly one sentence, with all of these words in it.
void says(const sentences& all, const std::vector<std::string>& words) {
  std::string joined;
  for (const auto& one : all)
    joined += one + '\n';
  INFO(joined);
  REQUIRE(all.size() == 1);
  for (const auto& word : words) {
    INFO("missing: " << word);
    CHECK(all[0].find(word) != std::string::npos);
  }
}

loaded read(const std::string& text) {
  return load_text(text, "lance.toml");
}

const auto& origin_of(const loaded& loaded, std::string_view path) {
  return loaded.origins.at(*find_key(path));
}

// Another value than the default that the key takes, as TOML.
std::string other_value(const key& key) {
  const lance::config::config presets;
  switch (key.is) {
  case kind::boolean:
    return to_toml(key, presets) == "true" ? "false" : "true";
  case kind::integer:
  case kind::size:
  case kind::duration: {
    const auto least = std::to_string(key.least);
    auto number = std::to_string(key.least + 4096);
    if (key.most < key.least + 4096)
      number = std::to_string(key.most);
    lance::config::config probe;
    REQUIRE(assign(key, probe, raw_value{static_cast<std::int64_t>(std::stoll(number))}).empty());
    return same(key, probe, presets) ? least : number;
  }
  case kind::ratio:
    return "0.6";
  case kind::text:
  case kind::path:
    return "\"some/where\"";
  case kind::address:
    return "\"127.0.0.9:7\"";
  case kind::choice:
    return '"' + std::string{words_of(key).back()} + '"' == to_toml(key, presets)
               ? '"' + std::string{words_of(key).front()} + '"'
               : '"' + std::string{words_of(key).back()} + '"';
  case kind::address_list:
    return "[\"a:1\", \"7@b:2\"]";
  case kind::integer_list:
    return "[3, 1]";
  case kind::word_list:
    return "[\"" + std::string{words_of(key).front()} + "\"]";
  }
  return {};
}

} // namespace

TEST_CASE("a key with 200,000 dots is an error, and does not overflow the stack") {
  std::string text;
  for (int count = 0; count < 200'000; ++count)
    text += "a.";
  says(read(text + "a = 1").errors, {"lance.toml:1", "nested"});
}

TEST_CASE("the example of the project's description loads verbatim") {
  const auto loaded = read(R"([node]
id = 1
data_dir = "/var/lib/lance"
[network]
bind = "0.0.0.0:9000"
nic_pci_addr = "0000:3b:00.0"
[io]
uring_sq_depth = 4096
batch_size = 262144 # 256KB
o_direct = true
[numa]
enabled = true
nic_node = 0
nvme_node = 0
[replication]
mode = "L1" # or "L2"
peers = ["lance-2:9000", "lance-3:9000"]
)");
  for (const auto& error : loaded.errors)
    UNSCOPED_INFO(error);
  REQUIRE(loaded.ok());
  CHECK(loaded.values.node.id == 1);
  CHECK(loaded.values.node.data_dir == "/var/lib/lance");
  CHECK(loaded.values.network.bind == "0.0.0.0:9000");
  CHECK(loaded.values.network.nic_pci_addr == "0000:3b:00.0");
  CHECK(loaded.values.io.uring_sq_depth == 4096);
  CHECK(loaded.values.io.batch_size == 262144);
  CHECK(loaded.values.io.o_direct);
  CHECK(loaded.values.numa.nic_node == 0);
  CHECK(loaded.values.replication.mode == ack_mode::l1);
  CHECK(loaded.values.replication.peers == sentences{"lance-2:9000", "lance-3:9000"});
  REQUIRE(loaded.notices.size() == 4);
  CHECK(loaded.notices[0].find("open to the network") != std::string::npos);
  CHECK(loaded.notices[1].find("\"L1\" is weaker") != std::string::npos);
  CHECK(loaded.notices[2].find("on the next port, 0.0.0.0:9001") != std::string::npos);
  CHECK(loaded.notices[3].find("set tls.cert, tls.key and tls.ca") != std::string::npos);
}

TEST_CASE("nothing given is the defaults, without a word") {
  const auto loaded = load({});
  CHECK(loaded.ok());
  CHECK(loaded.notices.empty());
  for (std::size_t i = 0; i < keys().size(); ++i) {
    CHECK(same(keys()[i], loaded.values, lance::config::config{}));
    CHECK(loaded.origins[i].from == source::preset);
  }
}

TEST_CASE("every key can be set in the file, by environment, and prints again as it was set") {
  for (const auto& key : keys()) {
    const auto value = other_value(key);
    INFO(key.path() << " = " << value);
    const auto from_file =
        read('[' + std::string{key.section} + "]\n" + std::string{key.name} + " = " + value);
    CHECK_FALSE(same(key, from_file.values, lance::config::config{}));
    CHECK(origin_of(from_file, key.path()).place() == "lance.toml:2");
    for (const auto& other : keys()) {
      const bool follows = key.path() == "replication.peers" && other.path() == "replication.mode";
      if (other.path() != key.path())
        CHECK(same(other, from_file.values, lance::config::config{}) != follows);
    }

    // What was printed reads as the same value.
    const auto again = read('[' + std::string{key.section} + "]\n" + std::string{key.name} + " = " +
                            to_toml(key, from_file.values));
    CHECK(same(key, again.values, from_file.values));

    auto text = value;
    std::erase_if(text, [](char c) { return c == '"' || c == '[' || c == ']'; });
    load_request request;
    request.environment = {{key.environment(), text}};
    const auto from_environment = load(request);
    CHECK(same(key, from_environment.values, from_file.values));
    CHECK(origin_of(from_environment, key.path()).place() == key.environment());
  }
}

TEST_CASE("every key refuses a value of another shape, with its line and what it takes") {
  for (const auto& key : keys()) {
    INFO(key.path());
    const auto bad = read("# a comment\n[" + std::string{key.section} + "]\n" +
                          std::string{key.name} + " = 1979-05-27T07:32:00Z");
    says(bad.errors, {"lance.toml:3: " + key.path() + " takes "});
    CHECK(same(key, bad.values, lance::config::config{}));
  }
}

TEST_CASE("every numeric key keeps its bounds") {
  for (const auto& key : keys()) {
    if (key.is != kind::integer && key.is != kind::size && key.is != kind::duration)
      continue;
    INFO(key.path());
    lance::config::config values;
    CHECK_FALSE(assign(key, values, raw_value{key.least - 1}).empty());
    CHECK(assign(key, values, raw_value{key.least}).empty());
    CHECK(assign(key, values, raw_value{key.most}).empty());
    if (key.most < std::numeric_limits<std::int64_t>::max())
      CHECK_FALSE(assign(key, values, raw_value{key.most + 1}).empty());
  }
}

TEST_CASE("the table is whole: sections, names, comments and defaults fit") {
  sentences paths;
  for (const auto& key : keys()) {
    INFO(key.path());
    CHECK(std::any_of(sections().begin(), sections().end(),
                      [&](const auto& section) { return section.name == key.section; }));
    CHECK(std::count(paths.begin(), paths.end(), key.path()) == 0);
    paths.push_back(key.path());
    CHECK(key.comment.ends_with('.'));
    const auto alone = read('[' + std::string{key.section} + "]\n" + std::string{key.name} + " = " +
                            to_toml(key, lance::config::config{}));
    CHECK(alone.ok()); // the default is a value the key takes
    CHECK(same(key, alone.values, lance::config::config{}));
  }
}

TEST_CASE("a flag beats the environment, which beats the file") {
  load_request request;
  request.environment = {{"LANCE_NODE_ID", "2"}, {"LANCE_IO_READ_DEPTH", "20"}, {"PATH", "/bin"}};
  request.flags = {{"node.id", "3"}};
  const auto loaded =
      load_text("[node]\nid = 1\n[io]\nread_depth = 10\nuring_sq_depth = 512\n", "l.toml", request);
  REQUIRE(loaded.ok());
  CHECK(loaded.values.node.id == 3);
  CHECK(loaded.values.io.read_depth == 20);
  CHECK(loaded.values.io.uring_sq_depth == 512);
  CHECK(origin_of(loaded, "node.id").place() == "--node-id");
  CHECK(origin_of(loaded, "io.read_depth").place() == "LANCE_IO_READ_DEPTH");
  CHECK(origin_of(loaded, "io.uring_sq_depth").place() == "l.toml:5");
  CHECK(origin_of(loaded, "io.o_direct").place() == "default");
}

TEST_CASE("the environment can set the size of write-ahead logs back to automatic") {
  const std::string file = "[io]\nwal_bytes = \"8MiB\"\n";
  CHECK(read(file).values.io.wal_bytes == 8'388'608);
  load_request request;
  request.environment = {{"LANCE_IO_WAL_BYTES", "-1"}};
  const auto loaded = load_text(file, "l.toml", request);
  CHECK(loaded.ok());
  CHECK(loaded.values.io.wal_bytes == -1);
}

TEST_CASE("units are understood where a key has one") {
  const auto loaded = read("[io]\nsegment_bytes = \"64MiB\"\nlinger_us = \"2ms\"\n"
                           "tail_cache_bytes = \"10MB\"\n[retention]\ninterval_s = \"2h\"\n");
  REQUIRE(loaded.ok());
  CHECK(loaded.values.io.segment_bytes == 64 * MiB);
  CHECK(loaded.values.io.linger_us == 2000);
  CHECK(loaded.values.io.tail_cache_bytes == 10'000'000);
  CHECK(loaded.values.retention.interval_s == 7200);
  says(read("[node]\nid = \"7\"").errors, {"node.id takes a whole number, 0 to 65535"});
}

TEST_CASE("unknown keys and sections name the line and the nearest one") {
  says(read("[network]\nbnid = \"x:1\"").errors,
       {"lance.toml:2: network.bnid is not a key", "did you mean network.bind?"});
  says(read("[network]\nbatch_size = 1").errors, {"did you mean io.batch_size?"});
  says(read("[netwrok]\nbind = 1").errors, {"lance.toml:1:", "did you mean network?"});
  says(read("id = 4").errors, {"lance.toml:1:", "did you mean node.id?"});
  says(read("network = 4").errors, {"network is a section"});
  says(read("[nothing_like_it]").errors, {"is not a section or key"});
  CHECK(read("[nothing_like_it]").errors[0].find("mean") == std::string::npos);
}

TEST_CASE("a configuration of the server written in Rust is named, with our keys") {
  const auto errors = read("node_id = 0\nlisten_addr = \"0.0.0.0:1992\"\n"
                           "replication_addr = \"0.0.0.0:1993\"\nmetrics_addr = \"0.0.0.0:9090\"\n"
                           "health_addr = \"0.0.0.0:8080\"\ndata_dir = \"./data\"\n"
                           "replication_mode = \"l1\"\npeers = []\n"
                           "retention_cleanup_interval_secs = 60\n"
                           "replication_quorum_timeout_ms = 5000\n[wal]\nenabled = false\n"
                           "[io]\nring_size = 256\nsegment_max_size = 1073741824\n"
                           "[tls]\nenabled = false\ncert_path = \"c\"\nkey_path = \"k\"\n"
                           "ca_path = \"a\"\n")
                          .errors;
  REQUIRE(errors.size() == 18);
  CHECK(errors[0].find("written in Rust") != std::string::npos);
  CHECK(errors[2] ==
        "lance.toml:2: [listen_addr] is not a section or key; did you mean network.bind?");
  std::size_t named = 0;
  for (const auto& error : errors)
    if (const auto at = error.find("mean "); at != std::string::npos) {
      INFO(error);
      CHECK(find_key(error.substr(at + 5, error.size() - at - 6)));
      ++named;
    }
  CHECK(named == 15);
}

TEST_CASE("broken TOML is one error with its line") {
  says(read("[node]\nid = \n").errors, {"lance.toml:2: "});
  says(read("[node]\nid = 1\nid = 2\n").errors, {"lance.toml:3: "});
}

TEST_CASE("several errors are said at once, in the order of the file") {
  const auto loaded = read("[disk]\nwarn = 2.0\n[node]\nid = 70000\nnmae = 1\n");
  REQUIRE(loaded.errors.size() == 3);
  CHECK(loaded.errors[0].starts_with("lance.toml:2: disk.warn"));
  CHECK(loaded.errors[1].starts_with("lance.toml:4: node.id"));
  CHECK(loaded.errors[2].starts_with("lance.toml:5: node.nmae"));
}

TEST_CASE("the environment: slips are errors, the platform's variables are noticed") {
  load_request request;
  request.environment = {{"LANCE_NODE_IDD", "1"}};
  says(load(request).errors, {"LANCE_NODE_IDD", "did you mean LANCE_NODE_ID?"});
  request.environment = {{"LANCE_SERVICE_HOST", "10.0.0.1"}, {"LANCE_SERVER", "h:1992"}};
  CHECK(load(request).ok());
  says(load(request).notices, {"LANCE_SERVICE_HOST"});
  request.environment = {{"LANCE_NODE_ID", "many"}};
  says(load(request).errors, {"LANCE_NODE_ID: node.id takes a whole number"});
  request.environment = {{"LANCE_LANES_CPUS", "3, 4,5"}};
  CHECK(load(request).values.lanes.cpus == std::vector<std::int64_t>{3, 4, 5});
}

TEST_CASE("variables of services are no settings, whatever the services are called") {
  load_request request;
  for (const auto* variable :
       {"LANCE_TLS_PORT=tcp://10.0.0.7:1992", "LANCE_TLS_SERVICE_PORT=1992",
        "LANCE_TLS_SERVICE_PORT_CLIENTS=1992", "LANCE_LOG_PORT_1992_TCP_ADDR=10.0.0.7",
        "LANCE_NODE_PORT_53_UDP=udp://10.0.0.7:53", "LANCE_IO_NAME=/app/lance"}) {
    const std::string text{variable};
    const auto equals = text.find('=');
    request.environment.emplace_back(text.substr(0, equals), text.substr(equals + 1));
  }
  const auto loaded = load(request);
  CHECK(loaded.ok());
  says(loaded.notices, {"LANCE_TLS_PORT, LANCE_TLS_SERVICE_PORT", "not settings"});
  request.environment = {{"LANCE_TLS_PORT", "node.crt"}};
  says(load(request).errors,
       {"LANCE_TLS_PORT: there is no such key; did you mean LANCE_TLS_CERT?"});
}

TEST_CASE("values are read as people and their tools save them") {
  for (const auto* text : {"north", "north\r", "\"north\"", "'north'\n", " north "}) {
    load_request request;
    request.environment = {{"LANCE_CLUSTER_RACK", text}};
    CHECK(load(request).values.cluster.rack == "north");
    request.flags = {{"node.data_dir", text}};
    CHECK(load(request).values.node.data_dir == "north");
  }
  load_request request;
  request.environment = {{"LANCE_AUTH_ENABLED", "True\r"},
                         {"LANCE_AUTH_TOKEN_FILE", "t"},
                         {"LANCE_NODE_ID", "\"7\""},
                         {"LANCE_RETENTION_MAX_AGE_S", "1h30m\r"},
                         {"LANCE_REPLICATION_PEERS", "\"1@a:1\", '2@b:1',\r"},
                         {"LANCE_REPLICATION_MODE", "L2\r"},
                         {"LANCE_LANES_CPUS", "[0, 1]"},
                         {"LANCE_CLUSTER_INSECURE", "yes"}};
  const auto loaded = load(request);
  for (const auto& error : loaded.errors)
    UNSCOPED_INFO(error);
  REQUIRE(loaded.ok());
  CHECK(loaded.values.auth.enabled);
  CHECK(loaded.values.node.id == 7);
  CHECK(loaded.values.retention.max_age_s == 5400);
  CHECK(loaded.values.replication.peers == sentences{"1@a:1", "2@b:1"});
  CHECK(loaded.values.lanes.cpus == std::vector<std::int64_t>{0, 1});
  for (const auto& [text, cause] :
       std::vector<std::pair<std::string, std::string>>{{"north # where it stands", "a comment"},
                                                        {"\"north", "unmatched quotes"},
                                                        {"no\rrth", "\"no\\u000Drth\""}}) {
    request.environment = {{"LANCE_CLUSTER_RACK", text}};
    says(load(request).errors, {"LANCE_CLUSTER_RACK: cluster.rack has ", cause});
    request.environment = {{"LANCE_TLS_CERT", text}};
    says(load(request).errors, {"LANCE_TLS_CERT: tls.cert has ", cause});
  }
}

TEST_CASE(
    "a cluster's name is told to other nodes as it is written, and its quotes are pointed out") {
  load_request request;
  request.environment = {{"LANCE_CLUSTER_ID", "\"prod\"\r"}};
  const auto loaded = load(request);
  CHECK(loaded.values.cluster.id == "\"prod\"");
  says(loaded.notices, {"LANCE_CLUSTER_ID: cluster.id has quotes around it"});
}

TEST_CASE("a file is read however an editor saved it") {
  CHECK(read("\xef\xbb\xbf[node]\r\nid = 5\r\n").values.node.id == 5);
  std::string wide = "\xff\xfe";
  for (const char c : std::string{"[node]\r\nid = 5\r\n"})
    (wide += c) += '\0';
  CHECK(read(wide).values.node.id == 5);
  says(read(wide.substr(2)).errors, {"lance.toml: ", "UTF-8"});
}

TEST_CASE("a wrong value is answered with what was given, and how to write it") {
  says(read("[retention]\nmax_age_s = \"500ms\"").errors, {"takes whole seconds", "\"90s\""});
  says(read("[io]\nrecycle_bytes = \"10G\"").errors, {"write 10GB or 10GiB"});
  load_request request;
  request.environment = {{"LANCE_NODE_ID", "many"}};
  says(load(request).errors, {"not \"many\""});
}

TEST_CASE("a flag that no key has is an error of its own") {
  load_request request;
  request.flags = {{"node.idd", "1"}};
  says(load(request).errors, {"node.idd"});
}

TEST_CASE("a file that is not there is an error") {
  load_request request;
  request.file = "/not/there/lance.toml";
  says(load(request).errors, {"/not/there/lance.toml: cannot be read"});
}

TEST_CASE("a file on disk is read like its text") {
  const auto path =
      (std::filesystem::temp_directory_path() / ("lance_" + std::to_string(::getpid()) + ".toml"))
          .string();
  std::ofstream{path} << "[node]\nid = 9\n";
  load_request request;
  request.file = path;
  const auto loaded = load(request);
  std::remove(path.c_str());
  REQUIRE(loaded.ok());
  CHECK(loaded.values.node.id == 9);
  CHECK(origin_of(loaded, "node.id").place() == path + ":2");
}

TEST_CASE("a host's name numbers a node of a cluster that nothing else numbers") {
  load_request request;
  request.host = "lance-2";
  const std::string peers = "[replication]\npeers = [\"lance-0.lance:1993\"]\n";
  const auto named = load_text(peers, "lance.toml", request);
  CHECK(named.values.node.id == 2);
  CHECK(origin_of(named, "node.id").place() == "host lance-2");
  // A generated file says 0 on every node; 0 is meant where a peer is called so.
  CHECK(load_text("[node]\nid = 0\n" + peers, "lance.toml", request).values.node.id == 2);
  const std::string numbered = "[replication]\npeers = [\"0@lance-2:1993\", \"lance-1:1993\"]\n";
  CHECK(load_text("[node]\nid = 0\n" + numbered, "lance.toml", request).values.node.id == 0);
  CHECK(load_text("", "lance.toml", request).values.node.id == 0);
  request.environment = {{"LANCE_NODE_ID", "7"}};
  CHECK(load_text(peers, "lance.toml", request).values.node.id == 7);
  request.environment = {{"LANCE_NODE_ID", "0"}};
  CHECK(load_text(peers, "lance.toml", request).values.node.id == 0);
  CHECK_FALSE(process_host().empty());
}

TEST_CASE("the environment of this process is found") {
  ::setenv("LANCE_TEST_VALUE", "a=b", 1);
  const auto all = process_environment();
  ::unsetenv("LANCE_TEST_VALUE");
  CHECK(std::count(all.begin(), all.end(),
                   std::pair<std::string, std::string>{"LANCE_TEST_VALUE", "a=b"}) == 1);
}

TEST_CASE("mangled files never do worse than an error") {
  std::mt19937_64 random{lance::runtime::testing::choose_seed("mangled files")};
  const auto whole = gen_config();
  for (int round = 0; round < 300; ++round) {
    auto text = whole;
    for (int i = 0; i < 3; ++i) {
      const auto at = random() % text.size();
      if (random() % 2 == 0)
        text[at] = static_cast<char>(random());
      else
        text.erase(at, random() % 40);
    }
    const auto loaded = read(text);
    CHECK(loaded.origins.size() == keys().size());
  }
}
