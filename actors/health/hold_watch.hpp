// The watch asks for the committed offsets of the groups for which retention waits, and for the
// disks of the other nodes, and notes both on the board. The watch has a thread of its own, which
// asks as a client of its node, and sleeps while no topic names a group.
#pragma once

#include <atomic>
#include <stop_token>
#include <thread>

#include "actors/shard/retention_holds.hpp"
#include "client/net/connector.hpp"
#include "client/net/wakeup.hpp"
#include "runtime/formats_in_use.hpp"

namespace lance::actors {

class hold_watch {
 public:
  /// `holds` and `formats` outlive the watch.
  hold_watch(client::dialer own_node, retention_holds& holds,
             const runtime::formats_in_use& formats);
  /// Stops in the middle of a request, if need be.
  ~hold_watch();
  hold_watch(const hold_watch&) = delete;
  hold_watch& operator=(const hold_watch&) = delete;

 private:
  class undecided_rewinds;

  void run(const std::stop_token& stop);
  void ask(const retention_holds::questions& open, undecided_rewinds& rewinds);

  const client::dialer own_node_;
  retention_holds& holds_;
  const runtime::formats_in_use& formats_;
  std::atomic<bool> stopped_{false};
  client::wakeup stopping_;
  std::jthread thread_; ///< The thread uses all other members, so it is the last one.
};

} // namespace lance::actors
