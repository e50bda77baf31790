#include "cluster/remote/reading_store.hpp"

#include "runtime/check.hpp"

namespace lance::cluster {

void reading_store::start(store_request request, std::function<void(store_outcome)> done) {
  LANCE_CHECK(request.verb == store_verb::get || request.verb == store_verb::list,
              static_cast<int>(request.verb));
  asking_.spawn(ask(std::move(request), std::move(done)));
}

task<> reading_store::ask(store_request request, std::function<void(store_outcome)> done) {
  constexpr std::uint64_t last_pause_ns = 16 * s_in_ns;
  const bucket_client bucket{loop_, store_, request.kind};
  for (auto pause_ns = 125 * ms_in_ns;; pause_ns *= 2) {
    auto asked = request.verb == store_verb::list ? bucket.list(request.query)
                 : request.offset ? bucket.get_range(request.key, *request.offset, request.length)
                                  : bucket.get(request.key, request.length);
    auto outcome = co_await asked;
    if (outcome || pause_ns > last_pause_ns || outcome.error().fault != store_fault::unreachable) {
      done(std::move(outcome));
      co_return;
    }
    co_await loop_.sleep(pause_ns);
  }
}

} // namespace lance::cluster
