#include "cluster/remote/restore_chain.hpp"

#include <deque>
#include <map>
#include <ranges>
#include <tuple>

#include "runtime/plant.hpp"
#include "storage/remote/manifest.hpp"

namespace lance::cluster::remote {

namespace {

using segments_by_batch = std::multimap<batch_number, const stored_segment*>;

// The epoch ranks first: an abandoned epoch may have a higher term if its cluster kept running.
auto rank_in_chain(const stored_segment& one) noexcept {
  const bool by_term = runtime::planted(runtime::plant::remote_restore_by_term);
  return std::tuple{by_term ? 0 : one.epoch, one.metadata.last_term, one.end().number};
}

// A repair changes a segment's checksum, before or after the next segment is uploaded. If there is
// no exact link, one that differs only in the checksum is therefore accepted.
bool is_linked_to(const stored_segment& before, const stored_segment& after, bool exact) noexcept {
  return before.end() == after.begin() && before.metadata.last_term <= after.metadata.first_term &&
         (after.previous_crc.value_or(before.metadata.last_crc) == before.metadata.last_crc ||
          (!exact && before.epoch == after.epoch));
}

// Returns whether the segment can lie before a gap that ends at `after`.
bool fits_before(const stored_segment& one, const stored_segment* after) noexcept {
  if (after == nullptr)
    return true;
  const auto from = one.end();
  const auto to = after->begin();
  return from.number < to.number && from.offset <= to.offset && from.record <= to.record &&
         one.metadata.last_term <= after->metadata.first_term;
}

const stored_segment* best_of_chain(auto first, auto last, auto fits) {
  const stored_segment* best = nullptr;
  for (const auto& [batch, each] : std::ranges::subrange{first, last})
    if (fits(*each) && (best == nullptr || rank_in_chain(*each) > rank_in_chain(*best)))
      best = each;
  return best;
}

const stored_segment* best_link_at(const segments_by_batch& among, batch_number at,
                                   auto is_linked) {
  const auto [from, to] = among.equal_range(at);
  const auto* exact =
      best_of_chain(from, to, [&](const auto& one) { return is_linked(one, true); });
  return exact != nullptr
             ? exact
             : best_of_chain(from, to, [&](const auto& one) { return is_linked(one, false); });
}

// Prefers the intact original of a repaired segment, if the bucket has both.
const stored_segment& intact_twin_of(const stored_segment& one, const segments_by_batch& by_end) {
  const auto [from, to] = by_end.equal_range(one.end().number);
  const auto* twin = best_of_chain(from, to, [&](const stored_segment& other) {
    return one.has_lost && !other.has_lost && other.metadata.facts == one.metadata.facts;
  });
  return twin != nullptr ? *twin : one; // NOLINT(bugprone-return-const-ref-from-parameter)
}

} // namespace

// A segment carries the epoch of its upload, and uploads finish out of order. A segment of a lower
// epoch may therefore follow the last one of the highest epoch.
std::vector<stored_segment> choose_chain(const std::vector<stored_segment>& found) {
  segments_by_batch by_begin;
  segments_by_batch by_end;
  for (const auto& each : found) {
    by_begin.emplace(each.begin().number, &each);
    by_end.emplace(each.end().number, &each);
  }
  std::deque<stored_segment> chain;
  for (std::size_t runs = 0; runs < storage::remote::gaps_max; ++runs) {
    const auto* after = chain.empty() ? nullptr : &chain.front();
    const auto fits = [after](const stored_segment& one) { return fits_before(one, after); };
    const stored_segment* last = nullptr;
    for (const auto* next = best_of_chain(by_end.begin(), by_end.end(), fits); next != nullptr;) {
      last = next;
      next = best_link_at(by_begin, last->end().number, [&](const stored_segment& one, bool exact) {
        return is_linked_to(*last, one, exact) && fits(one);
      });
    }
    if (last == nullptr)
      break;
    while (last != nullptr) {
      chain.push_front(intact_twin_of(*last, by_end));
      last = best_link_at(by_end, last->begin().number, [&](const stored_segment& one, bool exact) {
        return is_linked_to(one, chain.front(), exact);
      });
    }
  }
  return {chain.begin(), chain.end()};
}

} // namespace lance::cluster::remote
