#include "cluster/replica/space_exception.hpp"

#include <utility>

#include "storage/format/batch_header.hpp"

namespace lance::cluster {

bool space_exception::admits(byte_view batches, batch_number next, batch_number committed_end,
                             bool urgent, std::uint64_t now_ns) noexcept {
  namespace flag = storage::batch_flag;
  std::uint64_t bytes = 0;
  while (!batches.empty()) {
    const auto header = storage::decode(batches);
    if (!header || batches.size() < header->image_bytes())
      return false;
    urgent = urgent || header->has(flag::marker);
    if (header->number >= next && !header->has(flag::marker | flag::control))
      bytes += header->image_bytes();
    batches = batches.subspan(header->image_bytes());
  }
  if (bytes == 0)
    return true;
  if (std::exchange(stuck_at_, next) != next)
    stuck_since_ns_ = now_ns;
  if (!urgent || committed_end > next || now_ns < stuck_since_ns_ + patience_ns ||
      taken_bytes_ + bytes > bytes_max)
    return false;
  taken_bytes_ += bytes;
  return true;
}

} // namespace lance::cluster
