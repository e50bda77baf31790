#include "actors/mirror/mirror_metrics.hpp"

#include <catch2/catch.hpp>

#include "runtime/types.hpp"

namespace lance::actors::mirror {

TEST_CASE("mirror_metrics: the age grows without a fetch, and only the leader counts topics") {
  using Catch::Matchers::Contains;
  mirror_metrics metrics;
  metrics.change("old", [](mirror_figures& figures) {
    figures.oldest_ns = s_in_ns;
    figures.topics[0] = 3;
  });
  CHECK_THAT(metrics.text(91 * s_in_ns), Contains("lance_mirror_age_seconds{link=\"old\"} 90\n") &&
                                             !Contains("lance_mirror_topics{"));
  metrics.change("old", [](mirror_figures& figures) { figures.leads_meta = true; });
  CHECK_THAT(metrics.text(0), Contains("lance_mirror_topics{link=\"old\",state=\"following\"} 3"));
  metrics.remove("old");
  CHECK_THAT(metrics.text(0), !Contains("link="));
}

} // namespace lance::actors::mirror
