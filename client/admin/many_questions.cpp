#include "client/admin/many_questions.hpp"

#include <algorithm>
#include <deque>
#include <thread>

namespace lance::client {

namespace {

// Their replies fit into the buffers of the kernel, so that neither side waits for the other.
constexpr std::size_t in_flight_max = 256;

} // namespace

outcome<> ask_all(const connection_options& options, std::size_t count, wire::command question,
                  wire::command reply,
                  const std::function<std::vector<std::byte>(std::size_t)>& ask,
                  const std::function<void(std::size_t, const outcome<byte_view>&)>& take,
                  const std::function<bool()>& give_up) {
  connector servers{options};
  backoff retry{options.retry};
  std::unique_ptr<channel> line;
  std::deque<std::size_t> left(count);
  for (std::size_t at = 0; at < count; ++at)
    left[at] = at;
  auto until = deadline::after(options.request_timeout);
  while (!left.empty()) {
    std::deque<std::size_t> asked;
    std::vector<std::pair<std::size_t, failure>> refused;
    auto round = [&]() -> outcome<> {
      if (!line) {
        auto fresh = servers.connect(until);
        if (!fresh)
          return tl::unexpected{fresh.error()};
        line = std::move(*fresh);
      }
      while (!left.empty() || !asked.empty()) {
        if (!left.empty() && asked.size() < in_flight_max) {
          if (auto posted = line->post(wire::control_header(question), ask(left.front()), until);
              !posted)
            return posted;
          asked.push_back(left.front());
          left.pop_front();
          continue;
        }
        const auto told = line->receive(until);
        if (!told)
          return tl::unexpected{told.error()};
        const auto which = asked.front();
        asked.pop_front();
        if (told->is(reply)) {
          take(which, told->payload);
          until = deadline::after(options.request_timeout);
          continue;
        }
        if (!told->is(wire::command::error_response))
          return tl::unexpected{network_failure({errc::bad_frame, 0}, "asking", line->node())};
        auto why = failure_of_reply(told->payload, line->node());
        if (why.retriable)
          refused.emplace_back(which, std::move(why));
        else
          take(which, tl::unexpected{std::move(why)});
      }
      return {};
    }();
    left.insert(left.begin(), asked.begin(), asked.end());
    if (!round)
      line.reset();
    if (round && refused.empty())
      continue;
    const auto wait = retry.next();
    const bool over = until.left() <= wait || (give_up && give_up());
    if (!round && (!round.error().retriable || over))
      return round;
    for (auto& [which, why] : refused)
      if (over)
        take(which, tl::unexpected{std::move(why)});
      else
        left.push_back(which);
    if (!left.empty())
      std::this_thread::sleep_for(wait);
  }
  return {};
}

} // namespace lance::client
