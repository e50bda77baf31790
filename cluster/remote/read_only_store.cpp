#include "cluster/remote/read_only_store.hpp"

#include "runtime/backoff.hpp"
#include "runtime/check.hpp"

namespace lance::cluster::remote {

void read_only_store::start(store_request request, std::function<void(store_outcome)> done) {
  LANCE_CHECK(request.verb == store_verb::get || request.verb == store_verb::list,
              static_cast<int>(request.verb));
  asking_.spawn(ask(std::move(request), std::move(done)));
}

task<> read_only_store::ask(store_request request, std::function<void(store_outcome)> done) {
  constexpr std::uint64_t retries_max = 8;
  const bucket_client bucket{scheduler_, store_, request.kind};
  runtime::backoff retries{125 * ms_in_ns, 16 * s_in_ns, scheduler_.clock().steady_ns()};
  while (true) {
    auto asked = request.verb == store_verb::list ? bucket.list(request.query)
                 : request.offset ? bucket.get_range(request.key, *request.offset, request.length)
                                  : bucket.get(request.key, request.length);
    auto outcome = co_await asked;
    if (outcome || retries.failures() == retries_max ||
        outcome.error().fault != store_fault::unreachable) {
      done(std::move(outcome));
      co_return;
    }
    co_await scheduler_.sleep(retries.next_ns());
  }
}

} // namespace lance::cluster::remote
