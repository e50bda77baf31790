#include "actors/remote/counted_store.hpp"

#include <utility>

#include "runtime/clock.hpp"

namespace lance::actors {

namespace {

remote_request counted_kind_of(cluster::store_verb verb) noexcept {
  switch (verb) {
  case cluster::store_verb::head:
    return remote_request::head;
  case cluster::store_verb::get:
    return remote_request::get;
  case cluster::store_verb::put:
    return remote_request::put;
  case cluster::store_verb::remove:
    return remote_request::remove;
  case cluster::store_verb::list:
    break;
  }
  return remote_request::list;
}

remote_outcome counted_outcome_of(const cluster::store_outcome& outcome) noexcept {
  using enum cluster::store_fault;
  if (outcome)
    return remote_outcome::ok;
  const auto fault = outcome.error().fault;
  return fault == missing || fault == precondition ? remote_outcome::ok
         : fault == refused || fault == local      ? remote_outcome::refused
                                                   : remote_outcome::failed;
}

} // namespace

void counted_store::start(cluster::store_request request,
                          std::function<void(cluster::store_outcome)> done) {
  auto count = [&board = board_, kind = counted_kind_of(request.verb),
                sent = request.content.size(),
                done = std::move(done)](cluster::store_outcome outcome) {
    const auto now_ns = runtime::real_clock{}.steady_ns();
    if (outcome) {
      board.note_request(kind, remote_outcome::ok, {}, {}, now_ns);
      board.add(remote_counter::sent_bytes, sent);
      board.add(remote_counter::received_bytes, outcome->bytes.size());
      board.add(remote_counter::deleted_objects, kind == remote_request::remove ? 1 : 0);
    } else {
      board.note_request(kind, counted_outcome_of(outcome), outcome.error().sentence,
                         outcome.error().remedy, now_ns);
    }
    done(std::move(outcome));
  };
  store_.start(std::move(request), std::move(count));
}

} // namespace lance::actors
