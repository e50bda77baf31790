#include "runtime/free_memory.hpp"

#include <catch2/catch.hpp>

#include "runtime/types.hpp"
#include "tests/runtime/made_tree.hpp"

using namespace lance;
using namespace lance::runtime;
using lance::runtime::testing::made_tree;

TEST_CASE("free memory is what the machine has left", "[free_memory]") {
  made_tree tree;
  CHECK(free_memory(tree.root()) == 0); // nothing is known
  tree.file("/proc/meminfo", "MemTotal:       24683520 kB\nMemAvailable:    1048576 kB");
  CHECK(free_memory(tree.root()) == GiB);
  CHECK(free_memory() > 0);
}

TEST_CASE("a limit of the configuration leaves what is not resident yet", "[free_memory]") {
  made_tree tree;
  tree.file("/proc/meminfo", "MemAvailable:    1048576 kB")
      .file("/proc/self/status", "Name:\tlance\nVmRSS:\t  102400 kB");
  CHECK(free_memory_within(0, tree.root()) == GiB);
  CHECK(free_memory_within(8 * GiB, tree.root()) == GiB);
  CHECK(free_memory_within(256 * MiB, tree.root()) == 156 * MiB);
  CHECK(free_memory_within(64 * MiB, tree.root()) == 0);
}

TEST_CASE("or what the tightest control group has left, without its page cache", "[free_memory]") {
  made_tree tree;
  tree.file("/proc/meminfo", "MemAvailable:   24683520 kB");
  SECTION("second version") {
    tree.file("/proc/self/cgroup", "0::/pods/one")
        .file("/sys/fs/cgroup/pods/one/memory.max", "max")
        .file("/sys/fs/cgroup/pods/one/memory.current", "1000")
        .file("/sys/fs/cgroup/pods/memory.max", "1000000")
        .file("/sys/fs/cgroup/pods/memory.current", "900000")
        .file("/sys/fs/cgroup/pods/memory.stat",
              "anon 300000\nfile 600000\ninactive_file 200000\nactive_file 250000");
    CHECK(free_memory(tree.root()) == 550'000);
    tree.file("/sys/fs/cgroup/pods/memory.current", "2000000"); // above its limit for a moment
    CHECK(free_memory(tree.root()) == 0);
  }
  SECTION("the kernel throttles before the limit") {
    tree.file("/proc/self/cgroup", "0::/pods/one")
        .file("/sys/fs/cgroup/pods/one/memory.max", "1000000")
        .file("/sys/fs/cgroup/pods/one/memory.high", "800000")
        .file("/sys/fs/cgroup/pods/one/memory.current", "500000")
        .file("/sys/fs/cgroup/pods/one/memory.stat", "inactive_file 0\nactive_file 100000")
        .file("/sys/fs/cgroup/pods/memory.max", "max")
        .file("/sys/fs/cgroup/pods/memory.high", "max")
        .file("/sys/fs/cgroup/pods/memory.current", "900000");
    CHECK(free_memory(tree.root()) == 400'000);
    // Of the group above, which others use too, and while the node runs.
    tree.file("/sys/fs/cgroup/pods/memory.high", "1100000");
    CHECK(free_memory(tree.root()) == 200'000);
    tree.file("/sys/fs/cgroup/pods/memory.high", "max")
        .file("/sys/fs/cgroup/pods/one/memory.high", "max");
    CHECK(free_memory(tree.root()) == 600'000);
  }
  SECTION("first version") {
    tree.file("/proc/self/cgroup", "4:memory:/a")
        .file("/sys/fs/cgroup/memory/a/memory.limit_in_bytes", "500000")
        .file("/sys/fs/cgroup/memory/a/memory.usage_in_bytes", "400000")
        .file("/sys/fs/cgroup/memory/a/memory.stat",
              "inactive_file 1\ntotal_inactive_file 50000\ntotal_active_file 50000");
    CHECK(free_memory(tree.root()) == 200'000);
  }
}
