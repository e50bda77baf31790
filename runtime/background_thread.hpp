// A thread that computes for a long time must stay out of the way of the lanes.
#pragma once

namespace lance::runtime {

/// Names the calling thread, lets it run on all CPUs of the process, and keeps it from preempting
/// other threads when it wakes. A refusal by the system only costs speed, and is not reported.
void become_background_thread(const char* name) noexcept;

} // namespace lance::runtime
