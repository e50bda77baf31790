// What decides stays pure: what it includes, and all that includes, knows no clock, thread, file,
// socket or actor. And it stays small.
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

namespace {

const std::set<std::string> impure{
    "chrono", "ctime",   "time.h",   "thread",     "mutex",  "atomic", "condition_variable",
    "future", "fstream", "iostream", "filesystem", "cstdio", "random", "unistd.h",
    "fcntl.h"};
constexpr std::size_t lines_max = 600;

const std::filesystem::path root{LANCE_SOURCE_DIR};

// A core answers for all that it includes, others for what they name themselves.
void walk(const std::string& path, bool core, std::set<std::string>& seen,
          std::vector<std::string>& wrong) {
  if (!seen.insert(path).second)
    return;
  std::ifstream file{root / path};
  REQUIRE(file);
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with("#include"))
      continue;
    const auto from = line.find_first_of("\"<") + 1;
    const auto name = line.substr(from, line.find_first_of("\">", from) - from);
    if (line[from - 1] == '"') {
      if (core)
        walk(name, core, seen, wrong);
    } else if (impure.contains(name) || name.starts_with("caf/") || name.starts_with("sys/") ||
               name.starts_with("netinet/")) {
      wrong.push_back(path + " includes <" + name + ">");
    }
  }
}

// Those that hold a log on its disk, through storage/: pure but for that.
const std::set<std::string> on_disk{"open_replica",       "replica",           "replica_output",
                                    "replica_jobs",       "replica_feed",      "cluster_notes",
                                    "replica_compaction", "snapshot_copy",     "replica_switch",
                                    "snapshot_file",      "snapshot_receiver", "snapshot_sender",
                                    "compaction_leader",  "replica_checks",    "mirror_frames",
                                    "replica_offload",    "snapshot_rows"};

// The other files of cluster/remote are tasks, which reach the disk and the store through
// interfaces, or use the types of storage/.
const std::set<std::string> remote_cores{"bucket_table", "bucket_view", "owner_object",
                                         "state_object", "upload_pace"};

} // namespace

TEST_CASE("what decides in a cluster is pure, and its files are small") {
  std::vector<std::string> wrong;
  std::size_t cores = 0;
  for (const auto& each : std::filesystem::recursive_directory_iterator{root / "cluster"}) {
    const auto extension = each.path().extension();
    if (extension != ".cpp" && extension != ".hpp")
      continue;
    const auto name = std::filesystem::relative(each.path(), root).string();
    const auto stem = each.path().stem().string();
    const bool core =
        name.starts_with("cluster/remote/") ? remote_cores.contains(stem) : !on_disk.contains(stem);
    cores += core ? 1 : 0;
    std::set<std::string> seen;
    walk(name, core, seen, wrong);
    std::ifstream file{each.path()};
    std::size_t lines = 0;
    for (std::string line; std::getline(file, line);)
      ++lines;
    INFO(name);
    CHECK(lines <= lines_max);
  }
  CHECK(cores >= 40);
  CHECK(wrong == std::vector<std::string>{});
}
