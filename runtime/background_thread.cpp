#include "runtime/background_thread.hpp"

#include <pthread.h>
#include <sched.h>
#include <unistd.h>

namespace lance::runtime {

void become_background_thread(const char* name) noexcept {
  ::pthread_setname_np(::pthread_self(), name);
  // A thread inherits the single CPU of a lane that starts it. The main thread has all CPUs.
  cpu_set_t cpus;
  if (::sched_getaffinity(::getpid(), sizeof cpus, &cpus) == 0)
    (void)::sched_setaffinity(0, sizeof cpus, &cpus);
  const sched_param no_priority{};
  (void)::pthread_setschedparam(::pthread_self(), SCHED_BATCH, &no_priority);
}

} // namespace lance::runtime
