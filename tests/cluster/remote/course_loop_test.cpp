#include "cluster/remote/course_loop.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/remote/course_rig.hpp"

namespace lance::cluster::course_loop_test {

using testing::course_rig;

task<> note_after(course_loop& loop, std::uint64_t duration_ns, std::string& notes, char note) {
  co_await loop.sleep(duration_ns);
  notes += note;
}

task<> note_wakes(course_event& event, std::string& notes) {
  for (;;) {
    const bool notified = co_await event.wait(10);
    notes += notified ? 'n' : 't';
  }
}

task<> three_by_two(course_loop& loop, std::string& notes) {
  course_group group{loop};
  for (char note = 'a'; note <= 'c'; ++note) {
    co_await group.fewer_than(2);
    group.spawn(note_after(loop, 10, notes, note));
  }
  co_await group.join();
  notes += '.';
}

task<> note_doubled_size(course_rig& rig, std::string& notes) {
  const bucket_client bucket{rig.loop, rig, request_class::load};
  const auto head = co_await bucket.head("key");
  const auto work = [&](const stop_flag&) { return std::to_string(2 * head.value().size); };
  notes = co_await rig.loop.offload(work_class::load, work);
}

TEST_CASE("courses are resumed in the order of their times, and only within a turn") {
  course_rig rig;
  std::string notes;
  rig.courses.spawn(note_after(rig.loop, 20, notes, 'c'));
  rig.courses.spawn(note_after(rig.loop, 0, notes, 'a'));
  rig.courses.spawn(note_after(rig.loop, 0, notes, 'b'));
  CHECK(notes.empty());
  rig.pass(0);
  CHECK(notes == "ab");
  CHECK(rig.loop.next_turn_ns() == rig.clock.steady_ns() + 20);
  rig.pass(20);
  CHECK(notes == "abc");
  CHECK(rig.courses.size() == 0);
  CHECK(rig.loop.next_turn_ns() == forever_ns);
}

TEST_CASE("an event keeps one notification for a course that does not wait yet") {
  course_rig rig;
  std::string notes;
  auto event = std::make_unique<course_event>(rig.loop);
  event->notify();
  event->notify();
  rig.courses.spawn(note_wakes(*event, notes));
  rig.pass(0);
  rig.pass(10);
  event->notify();
  CHECK(notes == "nt");
  rig.pass(0);
  CHECK(notes == "ntn");
  event.reset(); // The waiting course may be destroyed after its event.
}

TEST_CASE("a group of courses runs a bounded number at once") {
  course_rig rig;
  std::string notes;
  rig.courses.spawn(three_by_two(rig.loop, notes));
  rig.pass(0);
  rig.pass(10);
  CHECK(notes == "ab");
  rig.pass(10);
  CHECK(notes == "abc.");
}

TEST_CASE("a course may be destroyed while it waits for the store, a worker or its children") {
  const int steps = GENERATE(0, 1, 2);
  course_rig rig;
  std::string size;
  std::string notes;
  rig.courses.spawn(note_doubled_size(rig, size));
  rig.courses.spawn(three_by_two(rig.loop, notes));
  rig.pass(0);
  if (steps >= 1)
    rig.answer(store_answer{.size = 21});
  if (steps >= 2)
    rig.run_job();
  rig.courses.clear();
  if (steps == 0)
    rig.answer(store_answer{.size = 21});
  CHECK(size == (steps == 2 ? "42" : ""));
  CHECK(rig.jobs.empty());
  CHECK(rig.loop.next_turn_ns() == forever_ns);
}

} // namespace lance::cluster::course_loop_test
