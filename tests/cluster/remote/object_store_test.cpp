#include "cluster/remote/object_store.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/remote/task_rig.hpp"

namespace lance::cluster::remote::object_store_test {

using testing::task_rig;

runtime::task<> note_doubled_size(task_rig& rig, std::string& notes) {
  const bucket_client bucket{rig.loop, rig, request_class::load};
  const auto head = co_await bucket.head("key");
  const auto work = [&](const runtime::stop_flag&) {
    return std::to_string(2 * head.value().size);
  };
  notes = co_await rig.loop.offload(runtime::work_class::load, work);
}

TEST_CASE("a task may be destroyed while it waits for the store or a worker") {
  const int steps = GENERATE(0, 1, 2);
  task_rig rig;
  std::string size;
  rig.tasks.spawn(note_doubled_size(rig, size));
  rig.pass(0);
  if (steps >= 1)
    rig.respond(store_response{.size = 21});
  if (steps >= 2)
    rig.run_job();
  rig.tasks.clear();
  if (steps == 0)
    rig.respond(store_response{.size = 21});
  CHECK(size == (steps == 2 ? "42" : ""));
  CHECK(rig.jobs.empty());
  CHECK(rig.loop.next_turn_ns() == runtime::forever_ns);
}

} // namespace lance::cluster::remote::object_store_test
