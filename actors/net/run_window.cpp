#include "actors/net/run_window.hpp"

#include <algorithm>

#include "runtime/check.hpp"

namespace lance::actors {

std::optional<run_request> run_window::next_request() {
  for (auto number = front_; number < std::min(front_ + runs_max, runs_.size()); ++number) {
    auto& now = slots_[number % runs_max].now;
    if (now != stage::unrequested && (now != stage::postponed || number != front_))
      continue;
    now = stage::requested;
    auto request = runs_[number].request;
    request.number = number;
    if (number != front_)
      request.permit.reset();
    return request;
  }
  return std::nullopt;
}

bool run_window::take(run_response response) {
  auto& to = slots_[response.number % runs_max];
  LANCE_CHECK(response.number - front_ < runs_max && to.now == stage::requested, response.number,
              front_);
  if (!response.slices) {
    to.now = stage::postponed;
    return response.slices.error().code == errc::throttled;
  }
  to = {stage::loaded, std::move(response)};
  return true;
}

const run_response* run_window::front() const noexcept {
  const auto& first = slots_[front_ % runs_max];
  return first.now == stage::loaded ? &first.loaded : nullptr;
}

void run_window::pop() {
  LANCE_CHECK(front() != nullptr, front_);
  slots_[front_++ % runs_max] = {};
}

void run_window::shrink() {
  for (auto number = front_ + 1; number < front_ + runs_max; ++number)
    if (auto& each = slots_[number % runs_max]; each.now == stage::loaded)
      each = {stage::postponed};
}

} // namespace lance::actors
