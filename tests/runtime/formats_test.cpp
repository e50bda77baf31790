#include "runtime/formats.hpp"

#include <array>
#include <cstddef>

#include <catch2/catch.hpp>

#include "runtime/uuid.hpp"

using namespace lance;

TEST_CASE("formats: the directories of each release keep the level of that release") {
  CHECK(runtime::level_of_directory(4) == 1);  // b5a2e1e
  CHECK(runtime::level_of_directory(8) == 2);  // ab4d1c9
  CHECK(runtime::level_of_directory(9) == 3);  // 7cc3a4d
  CHECK(runtime::level_of_directory(10) == 4); // 2b7aa40
  CHECK(runtime::level_of_directory(11) == 5); // 76962d8
  CHECK(runtime::level_of_directory(12) == 6);
  for (auto level = runtime::oldest_formats; level <= runtime::newest_formats; ++level)
    CHECK(runtime::level_of_directory(runtime::uuid_version_of_level(level)) == level);
}

// A new level needs a new uuid version, and a case in level_of_directory() for the previous one.
// Without them, a cluster of the previous release would take the new level without being asked.
TEST_CASE("formats: each level has one uuid version, and only this build's has the newest") {
  constexpr unsigned version_of_level_2 = 8;
  for (std::uint32_t level = 2; level <= runtime::newest_formats; ++level) {
    INFO("level " << level);
    CHECK(runtime::level_of_directory(version_of_level_2 + level - 2) == level);
  }
  CHECK(runtime::directory_uuid_version == version_of_level_2 + runtime::newest_formats - 2);
}

TEST_CASE("formats: the directory of a later release counts for the newest level of this build") {
  CHECK(runtime::level_of_directory(runtime::directory_uuid_version + 1) ==
        runtime::newest_formats);
}

TEST_CASE("formats: the version fits the four bits that a uuid has for it") {
  const std::array<std::byte, 16> chance{};
  CHECK(version_of(make_uuid(chance, runtime::directory_uuid_version)) ==
        runtime::directory_uuid_version);
}
