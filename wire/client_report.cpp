#include "wire/client_report.hpp"

#include <algorithm>
#include <tuple>

#include "wire/clock_shift.hpp"

namespace lance::wire {

bool contains_query(std::string_view text, std::string_view query) noexcept {
  const auto lower = [](char letter) {
    return letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter;
  };
  const auto same = [&](char left, char right) { return lower(left) == lower(right); };
  return query.empty() ||
         std::search(text.begin(), text.end(), query.begin(), query.end(), same) != text.end();
}

void select_topics(client_flow& flow, const client_query& query) {
  std::ranges::sort(flow.topics, [](const client_topic& a, const client_topic& b) {
    return std::tie(b.traffic.bytes_per_s, a.name) < std::tie(a.traffic.bytes_per_s, b.name);
  });
  if (!query.topics.empty() || !query.text.empty())
    std::stable_partition(flow.topics.begin(), flow.topics.end(), [&](const client_topic& each) {
      return query.topics.empty() ? contains_query(each.name, query.text)
                                  : std::ranges::count(query.topics, each.name) > 0;
    });
  if (flow.topics.size() > query.topics_max) {
    flow.topics.resize(query.topics_max);
    flow.more_topics = true;
  }
}

void move_to_clock(client_report& report, std::uint64_t now_ms) noexcept {
  const clock_shift shift{report.now_ms, now_ms};
  const auto move = [&](auto& first_and_last) {
    shift.apply(first_and_last.first_ms);
    shift.apply(first_and_last.last_ms);
  };
  shift.apply(report.now_ms);
  for (auto& client : report.clients) {
    move(client);
    move(client.throttled);
    move(client.last_error.times);
    for (auto* flow : {&client.writes, &client.reads})
      for (auto& topic : flow->topics)
        shift.apply(topic.last_ms);
  }
  for (auto& refusal : report.refusals)
    move(refusal.times);
}

} // namespace lance::wire
