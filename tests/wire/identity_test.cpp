#include "wire/identity.hpp"

#include <catch2/catch.hpp>

namespace lance::wire {

TEST_CASE("identity: the name of a user or group becomes one word, and comes back") {
  CHECK(user_identity("ann@example.com") == "token:ann@example.com");
  CHECK(user_identity("CN=J\xc3\xbcrgen M,O=100%*") == "token:CN=J%C3%BCrgen%20M,O=100%25%2A");
  CHECK(group_identity("/Data Team") == "group:/Data%20Team");
  for (const std::string name : {"a", "a b", "%20", "%", "\xc3\xa4", "CN=*.example.com"}) {
    CHECK(name_in(user_identity(name)) == name);
    CHECK(principal_of(user_identity(name)) == "User:" + name);
    CHECK(principal_of(group_identity(name)) == "Group:" + name);
  }
}

TEST_CASE("identity: a principal spells the identity where the name would mean another client") {
  for (const std::string identity :
       {"token:%2A", "token:ANONYMOUS", "token:cert:a", "token:a%b", "token:%61", "token:%0A",
        "token:%FF", "token:%C2%9B", "cert:a%20b", "*"})
    CHECK(principal_of(identity) == "User:" + identity);
  CHECK(principal_of("anonymous") == "User:ANONYMOUS");
}

} // namespace lance::wire
