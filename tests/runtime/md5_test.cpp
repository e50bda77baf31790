#include "runtime/md5.hpp"

#include <catch2/catch.hpp>

TEST_CASE("MD5 gives the sums of RFC 1321, also in parts") {
  using lance::as_bytes;
  using lance::runtime::md5;
  REQUIRE(md5::available());
  CHECK(lance::runtime::content_md5(md5::of({})) == "1B2M2Y8AsgTpgAmY7PhCfg==");
  md5 sum;
  sum.add(as_bytes("a"));
  sum.add(as_bytes("bc"));
  CHECK(lance::runtime::content_md5(sum.finish()) == "kAFQmDzST7DWlj99KOF/cg==");
}
