#include "cluster/remote/chunk_event.hpp"

#include "runtime/plant.hpp"

namespace lance::cluster::remote {

std::optional<errc> chunk_failures::refusal(const storage::remote::segment_key& object) const {
  const auto found = failed_.find(object);
  if (found == failed_.end())
    return std::nullopt;
  if (found->second.state == chunk_state::missing &&
      runtime::planted(runtime::plant::remote_missing_is_deleted))
    return errc::offset_out_of_range;
  return errc::not_here;
}

} // namespace lance::cluster::remote
