#include "runtime/task_scheduler.hpp"

#include <catch2/catch.hpp>

namespace lance::runtime::task_loop_test {

struct task_rig final : task_workers {
  void submit(work_class /*kind*/, blocking_job& /*job*/) override { FAIL("unexpected job"); }
  void withdraw(blocking_job& /*job*/) override {}
  void pass(std::uint64_t duration_ns) {
    time.advance_ns(duration_ns);
    scheduler.turn();
  }

  manual_clock time;
  task_scheduler scheduler{time, *this};
  task_group tasks{scheduler};
};

task<> note_after(task_scheduler& scheduler, std::uint64_t duration_ns, std::string& notes,
                  char note) {
  co_await scheduler.sleep(duration_ns);
  notes += note;
}

task<> note_wakes(task_event& event, std::string& notes) {
  for (;;) {
    const bool notified = co_await event.wait(10);
    notes += notified ? 'n' : 't';
  }
}

task<> three_by_two(task_scheduler& scheduler, std::string& notes) {
  task_group group{scheduler};
  for (char note = 'a'; note <= 'c'; ++note) {
    co_await group.fewer_than(2);
    group.spawn(note_after(scheduler, 10, notes, note));
  }
  co_await group.join();
  notes += '.';
}

TEST_CASE("tasks are resumed in the order of their times, and only within a turn") {
  task_rig rig;
  std::string notes;
  rig.tasks.spawn(note_after(rig.scheduler, 20, notes, 'c'));
  rig.tasks.spawn(note_after(rig.scheduler, 0, notes, 'a'));
  rig.tasks.spawn(note_after(rig.scheduler, 0, notes, 'b'));
  CHECK(notes.empty());
  rig.pass(0);
  CHECK(notes == "ab");
  CHECK(rig.scheduler.next_turn_ns() == rig.time.steady_ns() + 20);
  rig.pass(20);
  CHECK(notes == "abc");
  CHECK(rig.tasks.size() == 0);
  CHECK(rig.scheduler.next_turn_ns() == forever_ns);
}

TEST_CASE("an event keeps one notification for a task that does not wait yet") {
  task_rig rig;
  std::string notes;
  auto event = std::make_unique<task_event>(rig.scheduler);
  event->notify();
  event->notify();
  rig.tasks.spawn(note_wakes(*event, notes));
  rig.pass(0);
  rig.pass(10);
  event->notify();
  CHECK(notes == "nt");
  rig.pass(0);
  CHECK(notes == "ntn");
  event.reset(); // The waiting task may be destroyed after its event.
}

TEST_CASE("a group of tasks runs a bounded number at once") {
  task_rig rig;
  std::string notes;
  rig.tasks.spawn(three_by_two(rig.scheduler, notes));
  rig.pass(0);
  rig.pass(10);
  CHECK(notes == "ab");
  rig.pass(10);
  CHECK(notes == "abc.");
}

TEST_CASE("a task may be destroyed while it waits for its children") {
  task_rig rig;
  std::string notes;
  rig.tasks.spawn(three_by_two(rig.scheduler, notes));
  rig.pass(0);
  rig.tasks.clear();
  CHECK(rig.scheduler.next_turn_ns() == forever_ns);
  rig.pass(100);
  CHECK(notes.empty());
}

} // namespace lance::runtime::task_loop_test
