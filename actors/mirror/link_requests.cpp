#include "actors/mirror/link_requests.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "actors/mirror/offset_anchors.hpp"
#include "cluster/mirror/group_moves.hpp"
#include "cluster/mirror/return_task.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors::mirror {

namespace {

constexpr std::size_t requests_running_max = 4;
constexpr std::size_t requests_waiting_max = 64;
/// When a request has waited for this time, its client is about to give up.
constexpr std::uint64_t request_wait_ns = 20 * s_in_ns;

cluster::mirror::call_result<wire::mirror_survey>
find_topic(cluster::mirror::source_cluster& source, const std::string& name) {
  const auto catalog = source.catalog({&name, 1});
  if (!catalog)
    return tl::unexpected{catalog.error()};
  wire::mirror_survey survey;
  for (const auto& topic : catalog->topics) {
    if (topic.name != name)
      continue;
    // Kafka returns TOPIC_AUTHORIZATION_FAILED for an absent topic too, so that proves nothing.
    if (topic.error.cause == wire::mirror_cause::not_authorized)
      return tl::unexpected{topic.error};
    survey.topics.push_back({name, static_cast<std::uint32_t>(topic.partitions.size())});
  }
  return survey;
}

// Returns true if the client should retry. A leader election at a source that is otherwise
// reachable must not end a long output of `missing`.
bool may_succeed_soon(const wire::ask_mirror_request& asked, wire::mirror_cause cause,
                      cluster::mirror::source_cluster& source) {
  using wire::mirror_cause;
  if (cause == mirror_cause::local_failure)
    return true;
  if (asked.question != wire::mirror_question::missing)
    return false;
  return cause == mirror_cause::throttled || cause == mirror_cause::open_transactions ||
         (cause == mirror_cause::unreachable && source.catalog({&asked.topic, 1}).has_value());
}

std::string refusal_sentence(const wire::ask_mirror_request& asked,
                             const wire::mirror_error& error) {
  using wire::mirror_cause;
  auto text = wire::mirror_text(error.detail, wire::error_text_bytes_max / 2);
  // The usual remedy for open transactions belongs to a cut-over.
  if (!error.is_set() || error.cause == mirror_cause::open_transactions)
    return text;
  text += " (" + std::string{wire::to_text(error.cause)} + "); ";
  // The topic of `missing` is own already, so a fail-over is no remedy.
  if (asked.question == wire::mirror_question::missing && error.cause == mirror_cause::unreachable)
    return text + "repeat the command when the source answers, or change its addresses with " +
           "lnc mirror set " + asked.link.name + " --from HOST:PORT";
  const bool has_link = asked.question != wire::mirror_question::survey;
  return text + wire::mirror_remedy(error.cause, has_link ? asked.link.name : "", asked.topic);
}

} // namespace

link_requests::link_requests(const link_means& means, std::function<void(control_reply)> reply)
    : means_(means), reply_(std::move(reply)) {}

void link_requests::answer(const reply_address& to, byte_view payload) const {
  reply_({.to = to,
          .code = wire::command::topic_response,
          .payload = {payload.begin(), payload.end()}});
}

void link_requests::refuse(const reply_address& to, errc code, const std::string& sentence) const {
  const auto text = wire::error_text(code, sentence);
  const auto bytes = as_bytes(text);
  reply_(
      {.to = to, .code = wire::command::error_response, .payload = {bytes.begin(), bytes.end()}});
}

void link_requests::ask(const reply_address& from, wire::ask_mirror_request asked) {
  auto& some = asked.question == wire::mirror_question::has_topic ? of_clients_ : of_operators_;
  if (some.waiting.size() >= requests_waiting_max)
    return refuse(from, errc::throttled, "too many requests wait for a source; try again");
  some.waiting.push_back({from, std::move(asked), client::deadline::now_ns()});
  advance(some);
}

void link_requests::advance() {
  advance(of_clients_);
  advance(of_operators_);
}

void link_requests::advance(queue& some) {
  std::erase_if(some.threads, [](const auto& each) { return each->has_ended(); });
  while (!some.waiting.empty() && some.threads.size() < requests_running_max) {
    const auto what = std::move(some.waiting.front());
    some.waiting.pop_front();
    if (client::deadline::now_ns() - what.since_ns > request_wait_ns) {
      refuse(what.from, errc::throttled, "earlier requests wait for a source; try again");
      continue;
    }
    try {
      auto made = std::make_unique<link_thread>(what.asked.link, means_);
      made->start([this, what](link_thread& thread) { work_on(thread, what); });
      some.threads.push_back(std::move(made));
    } catch (const std::system_error&) {
      refuse(
          what.from, errc::throttled,
          "this node has no thread or file descriptor left: raise the limits (ulimit -u and -n)");
    }
  }
}

void link_requests::work_on(link_thread& thread, const queued_request& what) const {
  using wire::mirror_question;
  const auto& asked = what.asked;
  const auto reply = [&](const auto& found) {
    if (found) {
      const auto encoded = wire::encode(*found);
      return answer(what.from, std::as_bytes(std::span{encoded}));
    }
    const auto& error = found.error();
    if (thread.is_stopped())
      return refuse(what.from, errc::forward_failed, "the node is stopping; try again");
    // The details name the source's addresses, which a client may not be allowed to see.
    if (asked.question == mirror_question::has_topic)
      return refuse(what.from, errc::forward_failed,
                    "the source of a mirror may have this topic, and cannot be asked (" +
                        std::string{wire::to_text(error.cause)} + "); try again");
    refuse(what.from,
           may_succeed_soon(asked, error.cause, thread.source()) ? errc::forward_failed
                                                                 : errc::invalid_request,
           refusal_sentence(asked, error));
  };
  auto& target = thread.target();
  if (asked.question == mirror_question::survey)
    reply(survey_source(asked.link, thread.means(), target, target.admin()));
  else if (asked.question == mirror_question::return_plan)
    reply(cluster::mirror::plan_return(asked, thread.source(), target));
  else if (asked.question == mirror_question::missing)
    reply(cluster::mirror::find_missing(asked, thread.source(), target));
  else if (asked.question == mirror_question::forward_plan)
    reply(survey_forwarding(asked, thread.means(), target));
  else if (asked.question == mirror_question::rollback)
    reply(cluster::mirror::roll_back_groups(asked.link, asked.names, thread.source(), target));
  else if (asked.question == mirror_question::translate)
    reply(translate_offset(asked, thread.means(), target));
  else
    reply(find_topic(thread.source(), asked.topic));
}

void link_requests::stop() {
  for (auto* some : {&of_clients_, &of_operators_}) {
    for (const auto& each : std::exchange(some->waiting, {}))
      refuse(each.from, errc::forward_failed, "the node is stopping; try again");
    for (const auto& each : some->threads)
      each->stop();
  }
}

bool link_requests::is_idle() const noexcept {
  return of_clients_.threads.empty() && of_operators_.threads.empty();
}

} // namespace lance::actors::mirror
