#include "actors/peers/address_hints.hpp"

#include <catch2/catch.hpp>

TEST_CASE("a node with a host name is dialled where it has called from") {
  using lance::actors::address_hints;
  address_hints hints;
  const lance::node_id node{2};
  const std::string name = "lance-2.lance:1993";
  CHECK(hints.address_of(node, name, 0) == name);
  hints.heard(node, name, "192.0.2.7", 0);
  CHECK(hints.address_of(node, name, 1) == "192.0.2.7:1993");
  CHECK(hints.address_of(node, name, address_hints::lifetime_ns) == name);

  SECTION("a wrong hint leaves the name its turn, however often it is repeated") {
    hints.failed(node, "192.0.2.7:1993");
    hints.failed(node, "192.0.2.7:1993");
    hints.heard(node, name, "192.0.2.7", 1);
    CHECK(hints.address_of(node, name, 2) == name);
    hints.failed(node, name);
    CHECK(hints.address_of(node, name, 3) == "192.0.2.7:1993");
  }
  SECTION("a new hint is tried at once") {
    hints.failed(node, "192.0.2.7:1993");
    hints.heard(node, name, "2001:db8::7", 1);
    CHECK(hints.address_of(node, name, 2) == "[2001:db8::7]:1993");
  }
  SECTION("a configured IP address takes no hint") {
    const lance::node_id other{3};
    hints.heard(other, "[2001:db8::3]:1993", "192.0.2.7", 0);
    CHECK(hints.address_of(other, "[2001:db8::3]:1993", 1) == "[2001:db8::3]:1993");
  }
}

TEST_CASE("a new IP address misleads only the clients that use the name of the pod") {
  using lance::actors::address_hints;
  address_hints hints;
  const lance::node_id node{2};
  const bool by_pod = GENERATE(true, false);
  const auto link = [&](const std::string& ip, std::uint64_t now_ns) {
    hints.linked(node, "lance-2.lance:1993",
                 by_pod ? "lance-2.lance.shop.svc:1992" : "lance-2.shop.svc:1992", ip, now_ns);
    return hints.stale_until_ns(node);
  };
  CHECK(link("192.0.2.7", 1) == 0);
  CHECK(link("192.0.2.7", 2) == 0);
  CHECK(link("192.0.2.8", 3) == (by_pod ? 3 + address_hints::dns_cache_ns : 0));
}
