#include "storage/compaction/aborted_batches.hpp"

#include "storage/segments/outcomes_file.hpp"

namespace lance::storage {

result<bool> aborted_batches::contains(std::size_t segment, const batch_header& batch) {
  if (!batch.has(batch_flag::transactional) || batch.has(batch_flag::marker | batch_flag::lost))
    return false;
  if (outcomes_ == nullptr || segment != segment_) {
    auto loaded = load(segment);
    if (!loaded)
      return tl::unexpected(loaded.error());
    outcomes_ = std::move(*loaded);
    segment_ = segment;
    end_ = segment + 1;
  }
  const auto& segments = input_.segments;
  for (; outcomes_->outcome_of(batch.number) == batch_outcome::open && end_ < segments.size();
       ++end_) {
    const auto later = load(end_);
    if (!later)
      return tl::unexpected(later.error());
    if (segments[end_].facts.id.first != segments[end_ - 1].facts.end_number())
      outcomes_->markers_lost();
    outcomes_->continue_with(**later);
  }
  const auto outcome = outcomes_->outcome_of(batch.number);
  if (outcome == batch_outcome::open || outcome == batch_outcome::unknown)
    return fail(errc::outcome_unknown);
  return outcome == batch_outcome::aborted;
}

result<std::unique_ptr<segment_outcomes>> aborted_batches::load(std::size_t segment) const {
  const auto& [facts, unclosed] = input_.segments[segment];
  if (unclosed)
    return std::make_unique<segment_outcomes>(*unclosed);
  outcomes_file stored{disk_, input_.directory, input_.list.log, facts};
  auto found = stored.read();
  if (found && *found == nullptr)
    found = stored.rebuild();
  if (!found && found.error().code == errc::corrupt)
    return fail(errc::outcome_unknown);
  return found;
}

} // namespace lance::storage
