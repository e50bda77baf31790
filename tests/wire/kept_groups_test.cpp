#include "wire/kept_groups.hpp"

#include <catch2/catch.hpp>

#include "runtime/released_formats.hpp"
#include "wire/known_settings.hpp"

namespace lance::wire {

TEST_CASE("kept groups: the list has each name once, without blanks around it", "[settings]") {
  const auto groups_of = [](std::string_view value) {
    topic_settings all;
    set(all, keep_for_setting, value);
    return kept_groups(all);
  };
  CHECK(groups_of("billing, night jobs,billing") ==
        std::vector<std::string>{"billing", "night jobs"});
  CHECK(groups_of(empty_list).empty());
  CHECK(kept_groups({}).empty());
}

TEST_CASE("kept groups: a list with a bad name or too many names is rejected", "[settings]") {
  std::string longest(255, 'g');
  for (std::size_t count = 1; count < kept_groups_max; ++count)
    longest += "," + std::string(255, 'g');
  CHECK(flaw_of(keep_for_setting, longest).empty());
  CHECK(flaw_of(keep_for_setting, "").empty());
  for (const auto& bad : {longest + ",g", std::string(256, 'g'), std::string{"a,,b"},
                          std::string{" "}, std::string{"a\n"}, std::string{"\xff"}})
    CHECK_FALSE(flaw_of(keep_for_setting, bad).empty());
  CHECK_FALSE(can_keep_for("a,b"));
  CHECK_FALSE(can_keep_for(" a"));
}

TEST_CASE("kept groups: only a list that is set needs the new format level", "[settings]") {
  CHECK(level_of_setting(keep_for_setting, "billing") == runtime::kept_groups_level);
  CHECK(level_of_setting(keep_for_setting, "") < runtime::kept_groups_level);
}

TEST_CASE("kept groups: a group is released when the new list lacks it", "[settings]") {
  CHECK(releases_group({"a", "b"}, {"a", "c"}));
  CHECK_FALSE(releases_group({"a"}, {"b", "a"}));
}

} // namespace lance::wire
