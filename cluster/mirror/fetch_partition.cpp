#include "cluster/mirror/fetch_partition.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster::mirror {

void fetch_backoff::fail(std::uint64_t now_ns) noexcept {
  // Partitions that fail together get the same seed, and so are retried in one request.
  if (!delays)
    delays.emplace(50 * ms_in_ns, 1'600 * ms_in_ns, now_ns / s_in_ns);
  until_ns = now_ns + delays->next_ns();
}

void fetch_partition::close() noexcept {
  cursor.reset();
  failure.reset();
  asked_broker.reset();
  is_checked = false;
}

void fetch_partition::complete(fetch_moment sent) noexcept {
  shown.complete_ns = std::max(shown.complete_ns, sent.steady_ns);
  shown.progress.complete_ms = std::max(shown.progress.complete_ms, sent.wall_ms);
}

const wire::mirror_topic& fetch_context::row_of(const fetch_partition& part) const {
  return *tables->table.find_topic(part.shown.topic);
}

const mirrored_topic& fetch_context::topic_of(const fetch_partition& part) const {
  return tables->topics.find(part.shown.topic)->second;
}

const wire::mirror_link& fetch_context::link_row() const {
  return *tables->table.find_link(link);
}

void fetch_context::pause(fetch_partition& part, wire::mirror_error error) {
  part.shown.progress.error = std::move(error);
  part.pause.fail(target.steady_ns());
  ++totals.retries;
}

void fetch_context::retry(fetch_partition& part, wire::mirror_error error) {
  constexpr unsigned quiet_failures = 7; // The pauses add up to about four seconds.
  if (part.pause.failures() < quiet_failures)
    error = part.shown.progress.error;
  pause(part, std::move(error));
}

void fetch_context::reopen(fetch_partition& part, errc code) {
  part.close();
  retry(part, error_of(part, wire::mirror_cause::local_failure,
                       "the log of this cluster answers " + std::string{wire_code(code)}));
}

void fetch_context::note(fetch_event event) {
  if (events.size() < wire::mirror_partitions_max)
    events.push_back(std::move(event));
}

wire::mirror_error error_of(const fetch_partition& part, wire::mirror_cause cause,
                            const std::string& detail) {
  return {cause, wire::mirror_text("partition " + std::to_string(part.shown.progress.partition) +
                                   ": " + detail)};
}

} // namespace lance::cluster::mirror
