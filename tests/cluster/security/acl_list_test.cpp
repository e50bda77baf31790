#include "cluster/security/acl_list.hpp"

#include <algorithm>
#include <random>
#include <set>
#include <string>

#include <catch2/catch.hpp>

namespace lance::cluster {
namespace {

wire::acl numbered_acl(std::size_t number) {
  return {.resource = wire::acl_resource::topic, .name = std::to_string(100'000 + number)};
}

std::set<wire::acl> numbered_acls(std::size_t first, std::size_t count, std::size_t distance) {
  std::set<wire::acl> acls;
  for (std::size_t at = 0; at < count; ++at)
    acls.insert(numbered_acl(first + at * distance));
  return acls;
}

} // namespace

TEST_CASE("acl_list: after any changes it holds what a set holds") {
  std::mt19937 random{11};
  acl_list list;
  std::set<wire::acl> expected;
  for (int round = 0; round < 200; ++round) {
    const std::size_t first = random() % 1000;
    const std::size_t count = random() % 400;
    auto changed = numbered_acls(first, count, 1 + random() % 3);
    if (round % 2 == 1) // Odd rounds only erase, so that pages shrink and vanish.
      std::erase_if(changed, [&](const auto& each) { return !expected.contains(each); });
    list.toggle(changed);
    for (const auto& each : changed)
      if (expected.erase(each) == 0)
        expected.insert(each);
    REQUIRE(std::equal(list.begin(), list.end(), expected.begin(), expected.end()));
    REQUIRE(std::equal(std::make_reverse_iterator(list.end()),
                       std::make_reverse_iterator(list.begin()), expected.rbegin(),
                       expected.rend()));
    const auto wanted = numbered_acl(random() % 2200);
    REQUIRE(list.contains(wanted) == expected.contains(wanted));
  }
  list.toggle(expected);
  CHECK(list.empty());
}

TEST_CASE("acl_list: a change copies one page, however long the list is") {
  acl_list before;
  before.toggle(numbered_acls(0, 10'000, 2));
  std::set<const wire::acl*> addresses;
  for (const auto& each : before)
    addresses.insert(&each);
  auto after = before;
  after.toggle({numbered_acl(5001)});
  std::size_t copied = 0;
  for (const auto& each : after)
    copied += addresses.contains(&each) ? 0U : 1U;
  CHECK(copied <= acl_list::page_acls_max + 1);
  CHECK(after.contains(numbered_acl(5001)));
  CHECK_FALSE(before.contains(numbered_acl(5001)));
}

} // namespace lance::cluster
