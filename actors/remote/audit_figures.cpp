#include "actors/remote/audit_figures.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors::remote {

namespace {

std::string missing_range_text(const cluster::remote::missing_range& range) {
  if (range.objects == 1)
    return range.has_wrong_size ? "its object is corrupted" : "its object is missing";
  return std::to_string(range.objects) + " objects in this range are missing" +
         (range.has_wrong_size ? " or corrupted" : "");
}

} // namespace

void add_audit(remote_shard_figures& to, log_id log, const cluster::remote::audit_schedule& audit,
               batch_number start, record_number first_record) {
  if (const auto listed_ns = audit.listed_ns())
    to.oldest_listing_ns = std::min(to.oldest_listing_ns.value_or(*listed_ns), *listed_ns);
  else
    ++to.unlisted_replicas;
  // The newest range comes first, because health derives its command from it.
  for (auto each = audit.missing().rbegin(); each != audit.missing().rend(); ++each) {
    if (each->end.number <= start || each->end.record <= first_record)
      return;
    to.missing_objects += each->objects;
    add_unreadable(to, {{.log = log,
                         .first = each->begin.record,
                         .end = each->end.record,
                         .problem = missing_range_text(*each)},
                        audit.missing_since_ns()});
  }
}

void add_unreadable(remote_shard_figures& to, noted_segment added) {
  const auto covers = [&wanted = added.segment](const noted_segment& each) {
    return each.segment.log == wanted.log && each.segment.first <= wanted.first &&
           wanted.end <= each.segment.end;
  };
  if (to.unreadable.size() < remote_shard_figures::unreadable_max &&
      std::ranges::none_of(to.unreadable, covers))
    to.unreadable.push_back(std::move(added));
}

} // namespace lance::actors::remote
