#include "actors/mirror/link_questions.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "cluster/mirror/return_course.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t questions_running_max = 4;
constexpr std::size_t questions_waiting_max = 64;
/// When a question has waited for this time, its client is about to give up.
constexpr std::uint64_t question_wait_ns = 20 * s_in_ns;

cluster::mirror_result<wire::mirror_survey> question_has_topic(cluster::mirror_source& source,
                                                               const std::string& name) {
  const auto catalog = source.catalog({&name, 1});
  if (!catalog)
    return tl::unexpected{catalog.error()};
  wire::mirror_survey survey;
  for (const auto& topic : catalog->topics) {
    if (topic.name != name)
      continue;
    // Kafka answers `not_authorized` for an absent topic too, so that answer proves nothing.
    if (topic.trouble.cause == wire::mirror_cause::not_authorized)
      return tl::unexpected{topic.trouble};
    survey.topics.push_back({name, static_cast<std::uint32_t>(topic.partitions.size())});
  }
  return survey;
}

// Returns true if the client should repeat its question. A partition may be changing its leader
// while the source still answers, and that must not end a long output of `missing`.
bool question_may_succeed_soon(const wire::ask_mirror_request& asked, wire::mirror_cause cause,
                               cluster::mirror_source& source) {
  using wire::mirror_cause;
  if (cause == mirror_cause::local_failure)
    return true;
  if (asked.question != wire::mirror_question::missing)
    return false;
  return cause == mirror_cause::throttled || cause == mirror_cause::open_transactions ||
         (cause == mirror_cause::unreachable && source.catalog({&asked.topic, 1}).has_value());
}

std::string question_refusal(const wire::ask_mirror_request& asked,
                             const wire::mirror_trouble& trouble) {
  using wire::mirror_cause;
  auto text = wire::mirror_text(trouble.detail, wire::error_text_bytes_max / 2);
  // The usual remedy for open transactions belongs to a cut-over.
  if (!trouble.is_set() || trouble.cause == mirror_cause::open_transactions)
    return text;
  text += " (" + std::string{wire::to_text(trouble.cause)} + "); ";
  // The topic of `missing` is own already, so a fail-over is no remedy.
  if (asked.question == wire::mirror_question::missing &&
      trouble.cause == mirror_cause::unreachable)
    return text + "repeat the command when the source answers, or change its addresses with " +
           "lnc mirror set " + asked.link.name + " --from HOST:PORT";
  const bool has_link = asked.question != wire::mirror_question::survey;
  return text + wire::mirror_remedy(trouble.cause, has_link ? asked.link.name : "", asked.topic);
}

} // namespace

link_questions::link_questions(const link_means& means, std::function<void(control_reply)> reply)
    : means_(means), reply_(std::move(reply)) {}

void link_questions::answer(const reply_address& to, byte_view payload) const {
  reply_({.to = to,
          .code = wire::command::topic_response,
          .payload = {payload.begin(), payload.end()}});
}

void link_questions::refuse(const reply_address& to, errc code, const std::string& sentence) const {
  const auto text = wire::error_text(code, sentence);
  const auto bytes = as_bytes(text);
  reply_(
      {.to = to, .code = wire::command::error_response, .payload = {bytes.begin(), bytes.end()}});
}

void link_questions::ask(const reply_address& from, wire::ask_mirror_request asked) {
  auto& some = asked.question == wire::mirror_question::has_topic ? of_clients_ : of_operators_;
  if (some.waiting.size() >= questions_waiting_max)
    return refuse(from, errc::throttled, "too many questions wait for a source; try again");
  some.waiting.push_back({from, std::move(asked), client::deadline::now_ns()});
  advance(some);
}

void link_questions::advance() {
  advance(of_clients_);
  advance(of_operators_);
}

void link_questions::advance(queue& some) {
  std::erase_if(some.threads, [](const auto& each) { return each->has_ended(); });
  while (!some.waiting.empty() && some.threads.size() < questions_running_max) {
    const auto what = std::move(some.waiting.front());
    some.waiting.pop_front();
    if (client::deadline::now_ns() - what.since_ns > question_wait_ns) {
      refuse(what.from, errc::throttled, "earlier questions wait for a source; try again");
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

void link_questions::work_on(link_thread& thread, const question& what) const {
  using wire::mirror_question;
  const auto& asked = what.asked;
  const auto reply = [&](const auto& found) {
    if (found) {
      const auto encoded = wire::encode(*found);
      return answer(what.from, std::as_bytes(std::span{encoded}));
    }
    const auto& trouble = found.error();
    if (thread.is_stopped())
      return refuse(what.from, errc::forward_failed, "the node is stopping; try again");
    // The details name the source's addresses, which a client may not be allowed to see.
    if (asked.question == mirror_question::has_topic)
      return refuse(what.from, errc::forward_failed,
                    "the source of a mirror may have this topic, and cannot be asked (" +
                        std::string{wire::to_text(trouble.cause)} + "); try again");
    refuse(what.from,
           question_may_succeed_soon(asked, trouble.cause, thread.source()) ? errc::forward_failed
                                                                            : errc::invalid_request,
           question_refusal(asked, trouble));
  };
  auto& site = thread.site();
  if (asked.question == mirror_question::survey)
    reply(survey_source(asked.link, thread.means(), site, site.admin()));
  else if (asked.question == mirror_question::return_plan)
    reply(cluster::plan_return(asked, thread.source(), site));
  else if (asked.question == mirror_question::missing)
    reply(cluster::find_missing(asked, thread.source(), site));
  else
    reply(question_has_topic(thread.source(), asked.topic));
}

void link_questions::stop() {
  for (auto* some : {&of_clients_, &of_operators_}) {
    for (const auto& each : std::exchange(some->waiting, {}))
      refuse(each.from, errc::forward_failed, "the node is stopping; try again");
    for (const auto& each : some->threads)
      each->stop();
  }
}

bool link_questions::is_idle() const noexcept {
  return of_clients_.threads.empty() && of_operators_.threads.empty();
}

} // namespace lance::actors
