#include "storage/compaction/aborted_batches.hpp"

#include "storage/segments/outcomes_file.hpp"

namespace lance::storage {

result<bool> aborted_batches::contains(std::size_t segment, const batch_header& batch) {
  const auto outcome = outcome_of(segment, batch);
  if (outcome && (*outcome == batch_outcome::open || *outcome == batch_outcome::unknown))
    return fail(errc::outcome_unknown);
  return outcome.map([](batch_outcome known) { return known == batch_outcome::aborted; });
}

result<batch_outcome> aborted_batches::outcome_of(std::size_t segment, const batch_header& batch) {
  if (!batch.has(batch_flag::transactional) || batch.has(batch_flag::marker | batch_flag::lost))
    return batch_outcome::committed;
  if (outcomes_ == nullptr || segment != segment_) {
    auto loaded = load(segment);
    if (!loaded)
      return tl::unexpected(loaded.error());
    outcomes_ = std::move(*loaded);
    segment_ = segment;
    end_ = segment + 1;
  }
  for (; outcomes_->outcome_of(batch.number) == batch_outcome::open && end_ < segments_.size();
       ++end_) {
    const auto later = load(end_);
    if (!later)
      return tl::unexpected(later.error());
    if (segments_[end_].facts.id.first != segments_[end_ - 1].facts.end_number())
      outcomes_->markers_lost();
    outcomes_->continue_with(**later);
  }
  return outcomes_->outcome_of(batch.number);
}

result<std::unique_ptr<segment_outcomes>> aborted_batches::load(std::size_t segment) const {
  const auto& [facts, unclosed] = segments_[segment];
  if (unclosed)
    return std::make_unique<segment_outcomes>(*unclosed);
  outcomes_file stored{disk_, directory_, log_, facts};
  auto found = stored.read();
  if (found && *found == nullptr)
    found = stored.rebuild();
  if (!found && found.error().code == errc::corrupt)
    return fail(errc::outcome_unknown);
  return found;
}

} // namespace lance::storage
