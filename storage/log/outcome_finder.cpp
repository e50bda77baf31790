#include "storage/log/outcome_finder.hpp"

#include <algorithm>

#include "runtime/plant.hpp"

namespace lance::storage {

result<batch_outcome> outcome_finder::find(const std::shared_ptr<segment>& in, batch_number batch,
                                           bool may_rebuild) {
  if (const auto loaded = load(in, may_rebuild); !loaded)
    return tl::unexpected(loaded.error());
  auto& outcomes = *in->outcomes;
  // One call holds up the lane for at most so many files. The next call continues behind them.
  constexpr std::size_t files_max = 128;
  for (std::size_t files = 0; outcomes.outcome_of(batch) == batch_outcome::open; ++files) {
    const auto from = std::max(in->outcomes_end, in->facts().end_number());
    const auto next = std::ranges::partition_point(
        segments_, [from](const auto& each) { return each->facts().id.first < from; });
    if (next == segments_.end())
      break;
    if (files == files_max)
      return fail(errc::log_opening);
    const auto& later = *next;
    if (const auto loaded = load(later, may_rebuild); !loaded)
      return tl::unexpected(loaded.error());
    if (later->facts().id.first != from)
      outcomes.markers_lost();
    outcomes.continue_with(*later->outcomes);
    if (!later->is_open())
      later->forget_outcomes();
    if (later == segments_.back()) // The last segment may grow, so the next call reads it again.
      break;
    in->outcomes_end = later->facts().end_number();
  }
  return outcomes.outcome_of(batch);
}

outcomes_file outcome_finder::file_of(const segment& which) const {
  return {*shared_.environment.door, shared_.policy.directory, shared_.policy.log, which.facts()};
}

result<> outcome_finder::load(const std::shared_ptr<segment>& which, bool may_rebuild) {
  if (which->outcomes != nullptr)
    return {};
  if (which->growing() != nullptr) { // The segment has had no transactional batch.
    which->make_outcomes();
    return {};
  }
  auto found = which->stored_outcomes.take(shared_.environment.loads,
                                           [stored = file_of(*which)] { return stored.read(); });
  if (is_loading(found))
    return tl::unexpected(found.error());
  if (!found)
    return fail(errc::log_opening, found.error().system);
  which->outcomes = std::move(*found);
  if (runtime::planted(runtime::plant::missing_aborts_as_empty))
    which->make_outcomes();
  const auto failed = [&] { return failure_ && failure_->segment == which->facts().id; };
  if (which->outcomes == nullptr && may_rebuild && !busy() && !failed())
    rebuild(which);
  if (which->outcomes != nullptr)
    return {};
  if (!failed())
    return fail(errc::log_opening);
  return tl::unexpected(std::exchange(failure_, std::nullopt)->why);
}

void outcome_finder::rebuild(const std::shared_ptr<segment>& which) {
  job_.start(
      shared_.environment.helper,
      [this, stored = file_of(*which)]() mutable {
        rebuilt_ = stored.rebuild();
        has_met_corruption_ = !stored.unreadable().empty();
      },
      [this, which] {
        auto rebuilt = std::exchange(rebuilt_, {});
        if (rebuilt && which->outcomes == nullptr)
          which->outcomes = std::move(*rebuilt);
        if (!rebuilt && !no_descriptor(rebuilt.error()))
          failure_ = {which->facts().id, rebuilt.error()};
        if (has_met_corruption_ || (!rebuilt && rebuilt.error().code == errc::corrupt))
          damage_.doubt(which->facts().id.first);
        shared_.host.note_change();
        shared_.host.go_on();
      });
}

} // namespace lance::storage
