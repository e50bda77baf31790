#include "actors/mirror/mirror_actor.hpp"

#include <chrono>
#include <system_error>
#include <utility>

#include <algorithm>
#include <caf/send.hpp>

#include "actors/messages/replies.hpp"
#include "actors/net/own_node.hpp"
#include "runtime/log.hpp"

namespace lance::actors::mirror {

/// Signals that a thread has ended, or that a failed start can be retried.
struct mirror_threads_changed {};

} // namespace lance::actors::mirror

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::mirror::mirror_threads_changed)

namespace lance::actors::mirror {

mirror_actor::mirror_actor(caf::actor_config& config, mirror_options options,
                           mirror_metrics& metrics)
    : caf::event_based_actor(config),
      metrics_(metrics), means_{options.node, dial_own_node(std::move(options.networks)),
                                std::move(options.source), options.fetch_bytes, &view_} {
  requests_.emplace(means_, [answered = std::move(options.answered)](control_reply reply) {
    if (reply.to.network >= answered.size())
      return;
    const auto& network = answered[reply.to.network];
    caf::anon_send(network, std::move(reply));
  });
}

caf::behavior mirror_actor::make_behavior() {
  set_default_handler(caf::drop);
  means_.on_end = [self = caf::actor_cast<caf::actor>(this)] {
    caf::anon_send(self, mirror_threads_changed{});
  };
  return {
      [this](const mirrors_seen& what) {
        const bool has_changed = seen_ == nullptr || seen_->tables() != what.view->tables();
        seen_ = what.view;
        if (has_changed)
          settle();
      },
      [this](mirror_duties& what) {
        view_.set(std::move(what));
        settle();
      },
      [this](const control_request& request) { take_request(request); },
      [this](const mirror_threads_changed&) { settle(); },
      [this](const stop_mirrors& what) {
        is_stopping_ = true;
        stopping_for_ = what.requester;
        requests_->stop();
        settle();
      },
  };
}

void mirror_actor::on_exit() {
  for (const auto& [link, runner] : runners_)
    runner->stop();
  requests_->stop();
  runners_.clear();
  requests_.reset();
  stopping_for_ = nullptr;
  means_ = {};
}

void mirror_actor::settle() {
  requests_->advance();
  if (seen_ != nullptr)
    run_links();
  if (stopping_for_ && requests_->is_idle() &&
      std::ranges::all_of(runners_, [](const auto& each) { return each.second->has_ended(); }))
    send(std::exchange(stopping_for_, caf::actor{}), mirrors_stopped{});
}

// The threads of a changed link end before their successors start.
void mirror_actor::run_links() {
  constexpr std::chrono::seconds retry_after{5};
  const auto& tables = *seen_->tables();
  const auto duties = view_.duties();
  for (auto each = runners_.begin(); each != runners_.end();) {
    auto& runner = *each->second;
    const auto* link = tables.table.find_link(each->first);
    if (link == nullptr || !runner.serves(*link))
      runner.stop();
    else if (is_stopping_)
      runner.drain();
    // The forwarder must apply the new tables before the reporter sees them.
    runner.set_forwarded(tables, duties->tables_current);
    if (!runner.is_stopped() || !runner.has_ended()) {
      ++each;
      continue;
    }
    if (link == nullptr)
      metrics_.remove(each->first);
    each = runners_.erase(each);
  }
  view_.set(seen_->tables());
  if (is_stopping_)
    return;

  for (const auto& [link_name, link] : tables.table.links()) {
    if (!runners_.contains(link_name)) {
      if (client::deadline::now_ns() < retry_ns_)
        continue;
      runners_.emplace(link_name,
                       std::make_unique<link_runner>(*link, means_, seen_->board(), metrics_));
    }
    auto& runner = *runners_.at(link_name);
    try {
      runner.run(duties->leads_meta);
    } catch (const std::system_error& why) {
      runtime::log(
          runtime::log_level::error, "mirror_not_started",
          {{"link", link_name},
           {"error", why.what()},
           {"remedy", "raise the limits of threads and of open files (ulimit -u and -n)"}});
      runner.stop();
      retry_ns_ = client::deadline::now_ns() + client::ns_of(retry_after);
      delayed_send(this, retry_after + std::chrono::milliseconds{100}, mirror_threads_changed{});
    }
    runner.set_forwarded(tables, duties->tables_current);
    runner.nudge();
  }
}

void mirror_actor::take_request(const control_request& request) {
  using wire::mirror_question;
  const auto& from = request.from;
  auto asked = wire::decode_ask_mirror(request.payload);
  if (!asked)
    return requests_->refuse(from, asked.error().code, "the request cannot be decoded");
  if (is_stopping_)
    return requests_->refuse(from, errc::forward_failed, "the node is stopping; try again");
  if (asked->question == mirror_question::survey) {
    if (!asked->link.credentials.empty() && !wire::valid_mirror_name(asked->link.credentials))
      return requests_->refuse(from, errc::invalid_name,
                               "a name of credentials has 1 to 64 of A-Z a-z 0-9 - _");
    return requests_->ask(from, std::move(*asked));
  }

  // Every other request goes to the stored addresses, whatever the request names.
  const auto tables = view_.tables();
  const auto* link = tables->table.find_link(asked->link.name);
  if (link == nullptr)
    return requests_->refuse(from, errc::unknown_member,
                             "there is no link " + in_quotes(asked->link.name));
  if (asked->question != mirror_question::refresh) {
    asked->link = *link;
    return requests_->ask(from, std::move(*asked));
  }
  if (const auto runner = runners_.find(link->name); runner != runners_.end())
    runner->second->refresh();
  requests_->answer(from, as_bytes(wire::encode(wire::mirror_survey{})));
}

} // namespace lance::actors::mirror
