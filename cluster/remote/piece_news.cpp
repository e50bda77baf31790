#include "cluster/remote/piece_news.hpp"

#include "runtime/plant.hpp"

namespace lance::cluster {

std::optional<errc> piece_failures::refusal(const storage::segment_key& object) const {
  const auto found = failed_.find(object);
  if (found == failed_.end())
    return std::nullopt;
  if (found->second.state == piece_state::missing &&
      runtime::planted(runtime::plant::remote_missing_is_deleted))
    return errc::offset_out_of_range;
  return errc::not_here;
}

} // namespace lance::cluster
