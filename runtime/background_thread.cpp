#include "runtime/background_thread.hpp"

#include <csignal>
#include <initializer_list>

#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace lance::runtime {

void use_all_cpus() noexcept {
  // A thread inherits the single CPU of a lane that starts it. The main thread has all CPUs.
  cpu_set_t cpus;
  if (::sched_getaffinity(::getpid(), sizeof cpus, &cpus) == 0)
    (void)::sched_setaffinity(0, sizeof cpus, &cpus);
}

void become_background_thread(const char* name) noexcept {
  ::pthread_setname_np(::pthread_self(), name);
  use_all_cpus();
  const sched_param no_priority{};
  (void)::pthread_setschedparam(::pthread_self(), SCHED_BATCH, &no_priority);
}

void lower_thread_priority() noexcept {
  // On Linux both priorities belong to a thread, and 0 names the calling one. The idle classes are
  // not used, because a busy node would then starve the thread for good.
  (void)::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + 10);
  constexpr int who_is_thread = 1;
  constexpr int lowest_best_effort = 2 << 13 | 7;
  (void)::syscall(SYS_ioprio_set, who_is_thread, 0, lowest_best_effort);
}

void block_thread_signals() noexcept {
  sigset_t all;
  ::sigfillset(&all);
  for (const int fault : {SIGBUS, SIGSEGV, SIGFPE, SIGILL}) // These have handlers that must run.
    ::sigdelset(&all, fault);
  ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
}

} // namespace lance::runtime
