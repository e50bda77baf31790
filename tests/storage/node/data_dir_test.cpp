#include "storage/disk/small_files.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/segments/segment_files.hpp"

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/disk_in_front.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

node_identity fresh() {
  return {node_id{3}, "", "11111111-2222-3333-4444-555555555555", 0};
}

// A disk whose next renaming is kept waiting by a deed of somebody else's.
class overtaken_disk final : public disk_in_front {
 public:
  using disk_in_front::disk_in_front;
  std::function<void()> meanwhile;
  std::vector<std::string> given; // names, in the order they were asked for

  result<> rename(const std::string& from, const std::string& to) override {
    given.push_back(to);
    if (const auto deed = std::exchange(meanwhile, nullptr))
      deed();
    return disk_in_front::rename(from, to);
  }
};

} // namespace

TEST_CASE("node.json goes to text and back", "[data_dir]") {
  node_identity identity = fresh();
  identity.cluster_uuid = "c";
  identity.incarnation = 12;
  const auto back = identity_from_json(to_json(identity));
  REQUIRE(back);
  CHECK(*back == identity);
}

TEST_CASE("what is no node.json of ours is refused", "[data_dir]") {
  for (const auto* text :
       {"", "{", "{}", "[]", "{\"format_version\": 1}", "{\"format_version\": \"1\"}",
        "{\"format_version\": 1, \"node_id\": 70000, \"cluster_uuid\": \"\", \"node_uuid\": \"x\", "
        "\"incarnation\": 1}",
        "{\"format_version\": 1,, \"node_id\": 1}"}) {
    INFO(text);
    CHECK(identity_from_json(text).error().code == errc::bad_format);
  }
  constexpr int next = runtime::newest_formats + 1;
  const auto newer =
      identity_from_json("{\"format_version\": " + std::to_string(next) + ", \"anything\": 1}");
  CHECK(newer.error() == error{errc::unsupported, next});
}

TEST_CASE("a data directory keeps its identity and counts its starts", "[data_dir]") {
  sim_disk door;
  std::string why;
  {
    const auto first = data_dir::open(door, "data", fresh(), why);
    REQUIRE(first);
    CHECK((*first)->identity().incarnation == 1);
    REQUIRE((*first)->set_cluster_uuid("cluster"));
  }
  door.crash();
  auto other = fresh();
  other.node_uuid = "another";
  const auto second = data_dir::open(door, "data", other, why);
  REQUIRE(second);
  CHECK((*second)->identity().node_uuid == fresh().node_uuid);
  CHECK((*second)->identity().cluster_uuid == "cluster");
  CHECK((*second)->identity().incarnation == 2);
}

TEST_CASE("which formats may be written outlasts the process", "[data_dir]") {
  sim_disk door;
  std::string why;
  {
    const auto first = data_dir::open(door, "data", fresh(), why);
    REQUIRE(first);
    CHECK((*first)->formats().level() == runtime::oldest_formats);
    REQUIRE((*first)->set_formats(runtime::newest_formats));
    CHECK((*first)->formats().level() == runtime::newest_formats);
  }
  door.crash();
  const auto second = data_dir::open(door, "data", fresh(), why);
  REQUIRE(second);
  CHECK((*second)->formats().level() == runtime::newest_formats);
}

TEST_CASE("a directory of the first release is opened, and stays readable for it", "[data_dir]") {
  sim_disk door;
  std::string why;
  REQUIRE(door.make_directories("data"));
  // As b5a2e1e writes it.
  const std::string_view released = "{\n  \"format_version\": 1,\n  \"node_id\": 3,\n  "
                                    "\"cluster_uuid\": \"\",\n  \"node_uuid\": \"x\",\n  "
                                    "\"incarnation\": 6\n}\n";
  REQUIRE(write_file_atomically(door, "data/node.json", as_bytes(released)));
  auto newest = fresh();
  newest.formats = runtime::newest_formats;
  REQUIRE(data_dir::open(door, "data", newest, why));
  auto expected = std::string{released};
  expected.replace(expected.find('6'), 1, "7");
  CHECK(*read_small_file(door, "data/node.json", 1000) == expected);
}

TEST_CASE("a formats level that cannot be noted is not in use", "[data_dir]") {
  sim_disk inner;
  std::string why;
  const auto home = data_dir::open(inner, "data", fresh(), why);
  REQUIRE(home);
  inner.faults.no_new_files = true;
  CHECK_FALSE((*home)->set_formats(runtime::newest_formats));
  CHECK((*home)->formats().level() == runtime::oldest_formats);
}

TEST_CASE("one process per data directory", "[data_dir]") {
  sim_disk door;
  std::string why;
  const auto first = data_dir::open(door, "data", fresh(), why);
  REQUIRE(first);
  const auto second = data_dir::open(door, "data", fresh(), why);
  REQUIRE_FALSE(second);
  CHECK(second.error().code == errc::closed);
  CHECK(why.find("another process") != std::string::npos);
}

TEST_CASE("unknown versions, damage and other nodes are refused, and nothing is touched",
          "[data_dir]") {
  sim_disk door;
  std::string why;
  REQUIRE(data_dir::open(door, "data", fresh(), why));
  const auto put = [&](std::string_view text) {
    REQUIRE(write_file_atomically(door, "data/node.json", as_bytes(text)));
  };
  put("{\"format_version\": 9}");
  CHECK(data_dir::open(door, "data", fresh(), why).error().code == errc::unsupported);
  CHECK(why.find("version 9") != std::string::npos);
  CHECK(*read_small_file(door, "data/node.json", 100) == "{\"format_version\": 9}");
  put("rubbish");
  CHECK(data_dir::open(door, "data", fresh(), why).error().code == errc::bad_format);
  auto someone = fresh();
  someone.id = node_id{4};
  put(to_json(someone));
  CHECK(data_dir::open(door, "data", fresh(), why).error().code == errc::invalid_request);
  CHECK(why.find("node 4") != std::string::npos);
}

TEST_CASE("a directory of the server written in Rust is refused, and nothing is touched",
          "[data_dir]") {
  sim_disk door;
  REQUIRE(door.make_directories("data/segments/orders"));
  REQUIRE(write_file_atomically(door, "data/segments/orders/metadata.json", as_bytes("{}")));
  std::string why;
  const auto refused = data_dir::open(door, "data", fresh(), why);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == errc::bad_config); // systemd does not try again
  CHECK_THAT(why, Catch::Matchers::Contains("written in Rust"));
  CHECK(*door.list("data") == std::vector<std::string>{"segments"});
}

TEST_CASE("a small file is the old or the new one after a crash at any moment", "[data_dir]") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    sim_disk door{seed};
    REQUIRE(door.make_directories("d"));
    REQUIRE(write_file_atomically(door, "d/f", as_bytes("old")));
    const bool failing = seed % 2 == 0;
    if (failing)
      door.faults.flush_in = static_cast<unsigned>(seed / 2 % 2);
    const auto written = write_file_atomically(door, "d/f", as_bytes("newer"));
    door.crash();
    const auto text = read_small_file(door, "d/f", 100);
    INFO("seed " << seed);
    REQUIRE(text);
    CHECK((*text == "newer" || (!written && *text == "old")));
  }
}

TEST_CASE("the logs of unknown topics are set aside, durably and whole", "[data_dir]") {
  sim_disk door;
  std::string why;
  const auto home = data_dir::open(door, "data", fresh(), why);
  REQUIRE(home);
  const std::vector<std::string> known{"data/segments/kept", "data/segments/__meta",
                                       "data/segments/shared/0"};
  CHECK((*home)->set_aside_unknown(known)->empty());
  const auto put = [&](const std::string& topic, std::string_view text) {
    const auto directory = (*home)->log_directory(topic, 0);
    REQUIRE(door.make_directories(directory));
    REQUIRE(write_file_atomically(door, directory + "/file", as_bytes(text)));
  };
  put("kept", "mine");
  put("lost", "one");
  put("shared", "some of it");
  REQUIRE(door.make_directories("data/segments/shared/1"));
  REQUIRE(write_file_atomically(door, "data/segments/shared/1/file", as_bytes("moved away")));
  REQUIRE(door.make_directories("data/segments/empty"));
  REQUIRE(door.sync_directory("data/segments"));
  CHECK_THAT(*(*home)->set_aside_unknown(known),
             Catch::Matchers::UnorderedEquals(std::vector<std::string>{
                 "data/quarantine/topic-lost-0", "data/quarantine/topic-shared-1-0"}));
  put("lost", "another");
  CHECK(*(*home)->set_aside_unknown(known) ==
        std::vector<std::string>{"data/quarantine/topic-lost-1"});
  door.crash();
  CHECK_FALSE(door.exists("data/segments/empty"));
  CHECK(*read_small_file(door, "data/segments/kept/0/file", 100) == "mine");
  CHECK(*read_small_file(door, "data/segments/shared/0/file", 100) == "some of it");
  CHECK(*read_small_file(door, "data/quarantine/topic-shared-1-0/file", 100) == "moved away");
  CHECK(*read_small_file(door, "data/quarantine/topic-lost-0/0/file", 100) == "one");
  CHECK(*read_small_file(door, "data/quarantine/topic-lost-1/0/file", 100) == "another");
  CHECK_FALSE(door.exists("data/segments/lost"));
}

TEST_CASE("a directory that holds another log is set aside, whole", "[data_dir]") {
  sim_disk door;
  std::string why;
  const auto home = data_dir::open(door, "data", fresh(), why);
  REQUIRE(home);
  const auto directory = (*home)->log_directory("again", 0);
  CHECK_FALSE(*(*home)->set_aside_other(directory, log_id{7})); // there is none yet
  REQUIRE(door.make_directories(directory));
  std::vector<std::byte> image(batch_header_bytes);
  batch_header first;
  first.log = log_id{3};
  first.number = batch_number{1};
  encode(first, 0, image.data());
  const auto name = directory + "/" + layout::active_name({batch_number{1}, 5});
  REQUIRE(write_file_atomically(door, name, image));
  CHECK_FALSE(*(*home)->set_aside_other(directory, log_id{3}));
  const auto moved = (*home)->set_aside_other(directory, log_id{7});
  REQUIRE(moved);
  CHECK(*moved == "data/quarantine/log-3-0");
  door.crash();
  CHECK_FALSE(door.exists(directory));
  CHECK(door.exists(**moved + "/" + layout::active_name({batch_number{1}, 5})));
}

TEST_CASE("a log's directory is removed whole, also when the removal was cut short", "[data_dir]") {
  sim_disk door;
  std::string why;
  auto data = *data_dir::open(door, "data", fresh(), why);
  const auto directory = data->log_directory("orders", 0);
  REQUIRE(door.make_directories(directory));
  REQUIRE(door.open(directory + "/a.lnc", {.create = true}));
  REQUIRE(data->remove_directory("data/segments/orders"));
  REQUIRE(data->remove_directory("data/segments/orders")); // of a log whose creation failed: none
  CHECK_FALSE(door.exists("data/segments/orders"));
  CHECK(door.list("data/trash")->empty());

  REQUIRE(door.make_directories("data/trash/0/0"));
  REQUIRE(door.open("data/trash/0/0/b.lnc", {.create = true}));
  data.reset();
  REQUIRE(data_dir::open(door, "data", fresh(), why));
  CHECK(door.list("data/trash")->empty());
}

TEST_CASE("the directory of a topic goes with its last log", "[data_dir]") {
  sim_disk door;
  std::string why;
  const auto data = *data_dir::open(door, "data", fresh(), why);
  for (const auto partition : {0U, 1U})
    REQUIRE(door.make_directories(data->log_directory("orders", partition)));
  REQUIRE(data->remove_directory(data->log_directory("orders", 0)));
  CHECK(door.exists(data->log_directory("orders", 1)));
  REQUIRE(data->remove_directory(data->log_directory("orders", 1)));
  door.crash();
  CHECK_FALSE(door.exists("data/segments/orders"));
  CHECK(door.exists("data/segments"));
}

TEST_CASE("two logs that are removed at the same time do not get in each other's way",
          "[data_dir]") {
  sim_disk behind;
  overtaken_disk door{behind};
  std::string why;
  const auto data = *data_dir::open(door, "data", fresh(), why);
  const auto one = data->log_directory("one", 0);
  const auto other = data->log_directory("other", 0);
  for (const auto& directory : {one, other}) {
    REQUIRE(door.make_directories(directory));
    REQUIRE(door.open(directory + "/a.lnc", {.create = true}));
  }
  door.given.clear();
  door.meanwhile = [&] { CHECK(data->remove_directory(other)); };
  CHECK(data->remove_directory(one));
  REQUIRE(door.given.size() == 2);
  CHECK(door.given[0] != door.given[1]); // a real disk refuses to put one into the other's place
  CHECK(door.list("data/trash")->empty());
}

TEST_CASE("directories whose first sync was interrupted outlast a power cut", "[data_dir]") {
  sim::sim_disk disk;
  const auto make_unsynced = [&](const std::string& path) {
    disk.die_in(1);
    REQUIRE_FALSE(disk.make_directories(path));
    disk.kill();
    REQUIRE(disk.exists(path));
  };
  std::string explanation;
  make_unsynced("data");
  REQUIRE(data_dir::open(disk, "data", fresh(), explanation));
  make_unsynced("data/segments");
  REQUIRE(make_log_directory(disk, "data/segments/t/0"));

  disk.crash();

  CHECK(disk.exists("data/node.json"));
  CHECK(disk.exists("data/segments/t/0"));
}
