#include "actors/compaction/replaced_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "storage/format/layout.hpp"

namespace lance::actors {
namespace {

struct replaced_segment {
  static constexpr std::uint64_t bytes = replaced_files::large_bytes + 1;

  replaced_segment() {
    input.directory = std::filesystem::temp_directory_path() / "lance-test-XXXXXX";
    REQUIRE(::mkdtemp(input.directory.data()) != nullptr);
    auto& facts = input.segments.emplace_back().facts;
    facts.id.first = change.from.number = batch_number{5};
    facts.file_bytes = bytes;
    change.to.number = batch_number{9};
    path = storage::layout::join(input.directory, storage::layout::closed_name(facts.id, 0));
    std::ofstream{path}.close();
    std::filesystem::resize_file(path, bytes);
    inode = runtime::descriptor{::open(path.c_str(), O_PATH)};
  }
  ~replaced_segment() { std::filesystem::remove_all(input.directory); }

  [[nodiscard]] std::uint64_t size() const {
    struct stat status {};
    REQUIRE(::fstat(inode.get(), &status) == 0);
    return static_cast<std::uint64_t>(status.st_size);
  }

  storage::pass_input input;
  storage::compaction_switch change;
  std::string path;
  runtime::descriptor inode; // A descriptor with O_PATH does not count as a reader.
};

} // namespace

TEST_CASE("replaced_files: a deleted input is freed piece by piece", "[compaction]") {
  const replaced_segment segment;
  replaced_files files{segment.input};
  files.hold({.to = segment.change.from});
  REQUIRE(files.empty());
  files.hold(segment.change);
  std::filesystem::remove(segment.path);
  for (auto left = replaced_files::large_bytes; left > 0; left -= replaced_files::piece_bytes) {
    REQUIRE_FALSE(files.empty());
    files.shrink();
    REQUIRE(segment.size() == left);
  }
  files.shrink();
  CHECK(files.empty());
}

TEST_CASE("replaced_files: a file with a name or a reader is not truncated", "[compaction]") {
  const replaced_segment segment;
  replaced_files files{segment.input};
  files.hold(segment.change);
  std::ifstream reader;
  SECTION("the log has not deleted it") {}
  SECTION("a backup has a hard link") {
    std::filesystem::create_hard_link(segment.path, segment.path + ".backup");
    std::filesystem::remove(segment.path);
  }
  SECTION("a consumer still reads it") {
    reader.open(segment.path);
    std::filesystem::remove(segment.path);
  }
  REQUIRE_FALSE(files.empty());
  files.shrink();
  CHECK(files.empty());
  CHECK(segment.size() == replaced_segment::bytes);
}

} // namespace lance::actors
