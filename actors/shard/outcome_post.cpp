#include "actors/shard/outcome_post.hpp"

namespace lance::actors {

void outcome_post::add(const reply_address& to, ingest_outcome outcome) {
  outcome.session = to.session;
  outcome.generation = to.generation;
  outcome.ticket = to.ticket;
  waiting_.push({to.network, outcome});
}

void outcome_post::send(const std::vector<caf::actor>& networks, std::uint64_t durable_ns,
                        caf::execution_unit* context) {
  if (waiting_.empty() || networks.empty()) // The networks are unknown at the start and the end.
    return;
  filling_.resize(networks.size());
  while (!waiting_.empty()) {
    const auto network = waiting_.front().first;
    auto& filling = filling_[network];
    if (filling && filling->list.size() == outcomes_max)
      messages_.send(networks[network], std::exchange(filling, {}), context);
    if (!filling) {
      filling = messages_.take();
      if (!filling)
        break;
      filling->durable_ns = durable_ns;
    }
    filling->list.push_back(waiting_.pop().second);
  }
  for (std::size_t network = 0; network < filling_.size(); ++network)
    if (filling_[network])
      messages_.send(networks[network], std::move(filling_[network]), context);
}

} // namespace lance::actors
