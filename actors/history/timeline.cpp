#include "actors/history/timeline.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>

namespace lance::actors::history {

namespace {

void bound_and_sort(std::vector<point>& points) {
  if (points.size() > points_max) {
    std::ranges::nth_element(
        points, points.begin() + points_max, std::greater{},
        [](const point& each) { return std::fmax(std::abs(each.values[0]), 0.F); });
    points.resize(points_max);
  }
  if (!std::ranges::is_sorted(points, {}, &point::key))
    std::ranges::sort(points, {}, &point::key);
  points.shrink_to_fit();
}

span merged_span(subject about, const span& early, const span& late) {
  span both{early.from_ms, late.to_ms};
  both.points.reserve(std::max(early.points.size(), late.points.size()));
  const auto* left = early.points.data();
  const auto* right = late.points.data();
  const auto* const left_end = left + early.points.size();
  const auto* const right_end = right + late.points.size();
  while (left != left_end || right != right_end) {
    const bool left_first = right == right_end || (left != left_end && left->key < right->key);
    point next{left_first ? left->key : right->key};
    const auto* in_early = left != left_end && left->key == next.key ? left++ : nullptr;
    const auto* in_late = left_first ? nullptr : right++;
    for (std::size_t at = 0; at < next.values.size(); ++at) {
      merged_value value{rule_of(about, next.key, at)};
      value.add(in_early, at, early.length_ms());
      value.add(in_late, at, late.length_ms());
      next.values[at] = static_cast<float>(value.get());
    }
    both.points.push_back(next);
  }
  bound_and_sort(both.points);
  return both;
}

} // namespace

merge_rule rule_of(subject about, std::uint64_t key, std::size_t value) noexcept {
  if (about == subject::groups)
    return merge_rule::highest;
  if (about != subject::node || key == node_key::written || key == node_key::read)
    return merge_rule::rate;
  return value == 0 ? merge_rule::mean : merge_rule::highest;
}

void merged_value::add(const point* from, std::size_t value, std::uint64_t length_ms) noexcept {
  const double number = from != nullptr ? from->values[value] : 0.F;
  if ((from == nullptr && rule_ != merge_rule::rate) || !std::isfinite(number))
    return;
  const auto weight = static_cast<double>(length_ms);
  total_ = rule_ == merge_rule::highest ? std::max(total_, number) : total_ + number * weight;
  weight_ += weight;
}

double merged_value::get() const noexcept {
  if (weight_ == 0)
    return std::numeric_limits<double>::quiet_NaN();
  return rule_ == merge_rule::highest ? total_ : total_ / weight_;
}

const span* timeline::add(span next) {
  const auto later = std::ranges::lower_bound(spans_, next.to_ms, {}, &span::from_ms);
  if (later != spans_.begin())
    next.from_ms = std::max(next.from_ms, std::prev(later)->to_ms);
  if (next.from_ms >= next.to_ms)
    return nullptr;
  bound_and_sort(next.points);
  bytes_ += next.bytes();
  return &*spans_.insert(later, std::move(next));
}

void timeline::age(std::uint64_t now_ms) {
  while (!spans_.empty() && spans_.back().to_ms > now_ms + clock_skew_max_ms)
    erase(spans_.size() - 1);
  const auto kept_ms = about_ == subject::growth ? hour_ms : day_ms;
  while (!spans_.empty() && spans_.front().to_ms + kept_ms < now_ms)
    erase(0);
  for (std::size_t at = 0; at + 1 < spans_.size() && spans_[at + 1].to_ms + hour_ms < now_ms;)
    if (spans_[at].from_ms / day_step_ms == (spans_[at + 1].to_ms - 1) / day_step_ms &&
        touches_next(at))
      merge_with_next(at);
    else
      ++at;
}

bool timeline::shrink() {
  if (spans_.size() < 2)
    return false;
  const auto newest_ms = spans_.back().to_ms;
  std::optional<std::size_t> best;
  double best_share = 0;
  for (std::size_t at = 0; at + 2 < spans_.size(); ++at) {
    const auto to_ms = spans_[at + 1].to_ms;
    const auto share =
        static_cast<double>(to_ms - spans_[at].from_ms) / static_cast<double>(newest_ms - to_ms);
    if ((!best || share < best_share) && touches_next(at)) {
      best = at;
      best_share = share;
    }
  }
  if (best)
    merge_with_next(*best);
  else
    erase(0);
  return true;
}

// A merge across a gap would hide that the node was down.
bool timeline::touches_next(std::size_t at) const noexcept {
  return spans_[at].to_ms == spans_[at + 1].from_ms;
}

void timeline::merge_with_next(std::size_t at) {
  auto both = merged_span(about_, spans_[at], spans_[at + 1]);
  bytes_ = bytes_ + both.bytes() - spans_[at].bytes();
  spans_[at] = std::move(both);
  erase(at + 1);
}

void timeline::erase(std::size_t at) {
  bytes_ -= spans_[at].bytes();
  spans_.erase(spans_.begin() + static_cast<std::ptrdiff_t>(at));
}

} // namespace lance::actors::history
