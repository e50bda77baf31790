#include "actors/node/choice.hpp"

#include <algorithm>
#include <cerrno>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::actors;

namespace {

choice chosen_with(std::uint64_t read_depth, std::uint64_t memory_bytes) {
  config::config values;
  values.io.read_depth = read_depth;
  runtime::machine machine;
  machine.cpus = {{}};
  machine.memory_limit_bytes = memory_bytes;
  return choose(values, machine, {});
}

} // namespace

TEST_CASE("each read that may be under way has its buffer", "[choice]") {
  for (const std::uint64_t depth : {1, 8, 9, 128}) {
    const auto made = chosen_with(depth, 16 * GiB);
    CHECK(made.refusal.empty());
    CHECK(made.plan.memory.read.count == depth);
  }
}

TEST_CASE("more reads than there is memory for are refused in words", "[choice]") {
  CHECK(chosen_with(8, 256 * MiB).refusal.empty());
  const auto made = chosen_with(100, 256 * MiB);
  CHECK(made.refusal.find("io.read_depth = 100") != std::string::npos);
  CHECK(made.refusal.find("8 concurrent reads") != std::string::npos);
}

TEST_CASE("a ring is used where it does what lanes need", "[choice]") {
  config::config values;
  runtime::machine machine;
  machine.cpus = {{}};
  machine.memory_limit_bytes = 16 * GiB;
  runtime::uring_capabilities can;
  can.refusal = EOPNOTSUPP; // Linux 5.1 to 5.18
  CHECK_FALSE(choose(values, machine, can).use_uring);
  CHECK(choose(values, machine, can).backend == "pwritev");
  CHECK(why_no_ring(EOPNOTSUPP).find("Linux 5.19") != std::string::npos);
  CHECK(why_no_ring(EPERM).find("Operation not permitted") != std::string::npos);
  can = {.available = true, .registered_buffers = true}; // 5.19, without what came later
  CHECK(choose(values, machine, can).use_uring);
  CHECK(choose(values, machine, can).backend == "io_uring");
  values.io.backend = config::io_backend::pwritev;
  CHECK_FALSE(choose(values, machine, can).use_uring);
}

TEST_CASE("a node takes as many connections as its memory and descriptors allow", "[choice]") {
  config::config values;
  CHECK(connections_allowed(values, GiB, 65'536) == 4096);
  CHECK(connections_allowed(values, 64 * GiB, 65'536) == 32'768);
  CHECK(connections_allowed(values, 128 * MiB, 65'536) == 1024);
  CHECK(connections_allowed(values, 64 * GiB, 1500) == 1024);
  CHECK(connections_allowed(values, 64 * GiB, 1024) == 960);
  CHECK(connections_allowed(values, 64 * GiB, 32) == 16);
  CHECK(connections_allowed(values, 1024 * GiB, ~std::uint64_t{0}) == 1'000'000);
  values.network.max_connections = 1024;
  CHECK(connections_allowed(values, 64 * GiB, 65'536) == 1024);
}

TEST_CASE("many shards with few descriptors leave some to clients, and say so", "[choice]") {
  config::config values;
  values.replication.peers.resize(7);
  runtime::machine machine;
  for (int cpu = 0; cpu < 128; ++cpu)
    machine.cpus.push_back({.id = cpu, .core = cpu});
  machine.memory_limit_bytes = 256 * GiB;
  const auto advises = [](const choice& made) {
    return std::ranges::any_of(made.plan.why, [](const std::string& sentence) {
      return sentence.ends_with("raise the limit of open files.");
    });
  };
  machine.open_files = 65'536;
  const auto plenty = choose(values, machine, {});
  const auto of_shards = plenty.plan.shards.size() * (3 + 2 * 7);
  CHECK(plenty.max_connections == 32'768 - of_shards);
  CHECK_FALSE(advises(plenty));
  auto with_bucket = values;
  with_bucket.remote.url = "s3://bucket";
  CHECK(choose(with_bucket, machine, {}).max_connections == plenty.max_connections - 91);

  machine.open_files = of_shards + 300;
  const auto few = choose(values, machine, {});
  REQUIRE(of_shards > 300);
  CHECK(few.max_connections == 300 - 64);
  CHECK(advises(few));
}

TEST_CASE("node.memory_bytes lowers the limit, and buffers leave room for the shares", "[choice]") {
  config::config values;
  values.node.memory_bytes = GiB;
  values.tls.cert = "node.pem";
  runtime::machine machine;
  for (int cpu = 0; cpu < 16; ++cpu)
    machine.cpus.push_back({.id = cpu, .core = cpu});
  machine.memory_limit_bytes = 64 * GiB;
  const auto made = choose(values, machine, {});
  CHECK(made.memory_limit_bytes() == GiB);
  CHECK(made.max_connections == 4096);
  CHECK(made.plan.shards.size() == 3);
  CHECK(made.plan.memory.total < 176 * MiB);

  machine.memory_limit_bytes = 512 * MiB;
  CHECK(choose(values, machine, {}).memory_limit_bytes() == 512 * MiB);
}

TEST_CASE("io.wal_bytes overrides the limits of the automatic size", "[choice]") {
  config::config values;
  runtime::machine machine;
  machine.cpus = {{}};
  machine.memory_limit_bytes = 16 * GiB;
  CHECK(choose(values, machine, {}).wal_bytes == 256 * MiB);
  machine.disk_bytes = 100 * MiB;
  const auto limited = choose(values, machine, {});
  CHECK(limited.wal_bytes == 0);
  CHECK(limited.plan.why.back().find("io.wal_bytes") != std::string::npos);
  values.io.wal_bytes = 8'388'608;
  CHECK(choose(values, machine, {}).wal_bytes == 8 * MiB);
  values.io.wal_bytes = 0;
  machine.disk_bytes = 1000 * GiB;
  CHECK(choose(values, machine, {}).wal_bytes == 0);
}
