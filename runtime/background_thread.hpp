// A thread that computes for a long time must stay out of the way of the lanes.
#pragma once

namespace lance::runtime {

/// Lets the calling thread run on all CPUs of the process.
void use_all_cpus() noexcept;

/// Names the calling thread, lets it run on all CPUs of the process, and keeps it from preempting
/// other threads when it wakes. A refusal by the system only costs speed, and is not reported.
void become_background_thread(const char* name) noexcept;

/// Gives the calling thread a tenth of the CPU share of other threads, and the lowest priority at
/// the disk that still makes progress. The thread cannot undo this.
void lower_thread_priority() noexcept;

/// Keeps the signals of the process, and the SIGPIPE of a closed socket, from the calling thread.
void block_thread_signals() noexcept;

} // namespace lance::runtime
