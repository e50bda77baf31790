#include "actors/health/acknowledgement_table.hpp"

#include <algorithm>

namespace lance::actors {

bool acknowledgement_table::put(const wire::acknowledge_request& request, std::string by,
                                std::uint64_t now_ms) {
  auto& rows = list_.rows;
  std::erase_if(rows, [&](const auto& each) {
    return each.problem == request.problem ||
           each.time_ms + wire::acknowledged_secs_max * 1000 < now_ms;
  });
  if (rows.size() >= wire::acknowledgements_max) {
    const auto ended =
        std::ranges::find_if(rows, [&](const auto& each) { return each.until_ms <= now_ms; });
    if (ended == rows.end())
      return false;
    rows.erase(ended);
  }
  rows.push_back(
      {request.problem, std::move(by), now_ms, now_ms + request.seconds * 1000, request.note});
  return true;
}

wire::acknowledgement_list
acknowledgement_table::find(std::span<const std::string> problems) const {
  wire::acknowledgement_list found;
  for (const auto& each : list_.rows)
    if (std::ranges::find(problems, each.problem) != problems.end())
      found.rows.push_back(each);
  return found;
}

} // namespace lance::actors
