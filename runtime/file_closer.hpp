// One thread of the process closes and unmaps files for the threads that must not wait for a disk.
// A close may flush, and the last release of a deleted file frees and discards its blocks.
#pragma once

#include <cstdint>
#include <memory>

namespace lance::runtime {

enum class close_policy : std::uint8_t {
  direct,   ///< The thread closes its own files, as each thread does at first.
  bounded,  ///< It does so only while many files wait, so that descriptors do not run out.
  deferred, ///< It never does.
};

/// Sets the policy of the calling thread.
void set_close_policy(close_policy policy);
/// Returns true if the calling thread is to give its next file to close_later().
[[nodiscard]] bool defers_closes() noexcept;
/// Destroys the owner of a descriptor or of a mapping on the closing thread.
void close_later(std::shared_ptr<void> owner);
/// Closes the descriptor as the policy of the calling thread says. A negative one is ignored.
void close_file(int number);
/// Blocks until the files that wait now are closed.
void await_closes();

} // namespace lance::runtime
