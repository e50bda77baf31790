#include "actors/remote/counted_store.hpp"

#include <utility>

#include "runtime/clock.hpp"
#include "runtime/log.hpp"

namespace lance::actors::remote {

namespace {

remote_request counted_kind_of(cluster::remote::store_verb verb) noexcept {
  switch (verb) {
  case cluster::remote::store_verb::head:
    return remote_request::head;
  case cluster::remote::store_verb::get:
    return remote_request::get;
  case cluster::remote::store_verb::put:
    return remote_request::put;
  case cluster::remote::store_verb::remove:
    return remote_request::remove;
  case cluster::remote::store_verb::list:
    break;
  }
  return remote_request::list;
}

remote_outcome counted_outcome_of(const cluster::remote::store_outcome& outcome) noexcept {
  using enum cluster::remote::store_fault;
  if (outcome)
    return remote_outcome::ok;
  const auto fault = outcome.error().fault;
  return fault == missing || fault == precondition ? remote_outcome::ok
         : fault == refused || fault == local      ? remote_outcome::refused
                                                   : remote_outcome::failed;
}

} // namespace

void counted_store::start(cluster::remote::store_request request,
                          std::function<void(cluster::remote::store_outcome)> done) {
  auto count = [this, kind = counted_kind_of(request.verb), sent = request.content.size(),
                done = std::move(done)](cluster::remote::store_outcome outcome) {
    const auto now_ns = runtime::real_clock{}.steady_ns();
    if (outcome) {
      status_.note_request(kind, remote_outcome::ok, {}, {}, now_ns);
      status_.add(remote_counter::sent_bytes, sent);
      status_.add(remote_counter::received_bytes, outcome->bytes.size());
      status_.add(remote_counter::deleted_objects, kind == remote_request::remove ? 1 : 0);
    } else {
      status_.note_request(kind, counted_outcome_of(outcome), outcome.error().sentence,
                           outcome.error().remedy, now_ns);
      if (counted_outcome_of(outcome) != remote_outcome::ok)
        log_failure(outcome.error(), now_ns);
    }
    done(std::move(outcome));
  };
  store_.start(std::move(request), std::move(count));
}

void counted_store::log_failure(const cluster::remote::store_failure& failure,
                                std::uint64_t now_ns) {
  if (const auto permit = log_limit_.take(now_ns))
    runtime::log(runtime::log_level::warning, "remote_request_failed",
                 {{"reason", failure.sentence},
                  {"remedy", failure.remedy},
                  {"suppressed", permit->held_back}});
}

} // namespace lance::actors::remote
