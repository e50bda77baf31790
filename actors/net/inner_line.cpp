#include "actors/net/inner_line.hpp"

#include <array>
#include <cerrno>
#include <vector>

#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

namespace lance::actors {

result<inner_line> make_inner_line() {
  std::array<int, 2> ends{-1, -1};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(errc::io_failed, errno);
  // A mirror's fetcher cannot send while it receives the source's next answer. With half an answer
  // in the socket, the node stores batches meanwhile. Linux lowers the size to net.core.wmem_max,
  // and doubles it. A smaller buffer costs only speed, so the result is ignored.
  constexpr int send_bytes = 2 << 20;
  (void)::setsockopt(ends[1], SOL_SOCKET, SO_SNDBUF, &send_bytes, sizeof send_bytes);
  return inner_line{std::make_shared<runtime::descriptor>(ends[0]),
                    std::make_shared<runtime::descriptor>(ends[1])};
}

bool descriptors_left(std::size_t count) {
  std::vector<int> taken;
  while (taken.size() < count)
    if (const int one = ::eventfd(0, EFD_CLOEXEC); one >= 0)
      taken.push_back(one);
    else
      break;
  for (const int each : taken)
    ::close(each);
  return taken.size() == count;
}

} // namespace lance::actors
