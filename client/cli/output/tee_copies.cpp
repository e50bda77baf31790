#include "client/cli/output/tee_copies.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>

#include "client/cli/input/units.hpp"
#include "client/cli/output/passed_over.hpp"

namespace lance::client::cli {

namespace {

constexpr std::size_t ids_max = 100'000; ///< more than any cluster has tees
constexpr std::size_t problems_told_max = 5;

// `running at 4096`; of several partitions `running`, or `2 retrying, 10 running`.
std::string state_of(const tee_copy& copy) {
  if (copy.size() == 1)
    return std::string{wire::to_text(copy[0].state)} + " at " +
           std::to_string(copy[0].offset.value);
  std::map<std::string_view, std::size_t> states;
  for (const auto& each : copy)
    ++states[wire::to_text(each.state)];
  if (states.size() == 1)
    return std::string{states.begin()->first};
  std::string text;
  for (const auto& [state, count] : states)
    text += (text.empty() ? "" : ", ") + std::to_string(count) + " " + std::string{state};
  return text;
}

std::string percent_of(std::uint32_t sample) {
  auto percent = std::to_string(sample / 1e4);
  percent.erase(percent.find_last_not_of('0') + 1);
  if (percent.ends_with('.'))
    percent.pop_back();
  return percent;
}

std::string gap_text(const wire::tee_info& tee, const wire::tee_gap& gap) {
  if (gap.tombstones_before)
    return "topic '" + tee.topic + "', partition " + std::to_string(tee.partition) +
           ", before record " + std::to_string(gap.tombstones_before->value) + ": " +
           std::string{wire::tee_tombstones_reason};
  const std::string reason{wire::tee_gap_reason};
  if (gap.record && gap.records)
    return to_text(passed_over{tee.topic, tee.partition, *gap.record, *gap.records, reason});
  return "topic '" + tee.topic + "': passed over " + show_bytes(gap.to.value - gap.from.value) +
         " of records (partition " + std::to_string(tee.partition) + ", offsets " +
         std::to_string(gap.from.value) + " to " + std::to_string(gap.to.value) + "): " + reason;
}

} // namespace

std::string to_text(const tee_copy& copy) {
  const auto& first = copy.front();
  auto text = "tee " + show_ids(ids_of(copy)) + ": " + first.topic +
              (copy.size() == 1 ? "/" + std::to_string(first.partition)
                                : " (" + show_count(copy.size(), "partition") + ")") +
              " to " + printable_in_line(first.to) + ", " + state_of(copy);
  std::optional<std::uint64_t> lag;
  std::map<std::string, std::vector<std::uint32_t>> problems;
  for (const auto& each : copy) {
    if (each.lag_bytes)
      lag = lag.value_or(0) + *each.lag_bytes;
    if (!each.problem.empty())
      problems[each.problem].push_back(each.partition);
  }
  if (lag)
    text += ", " + show_bytes(*lag) + " behind";
  if (!first.key_prefix.empty())
    text += ", keys " + printable_in_line(first.key_prefix) + "*";
  if (first.sample != wire::tee_sample_all)
    text += ", " + percent_of(first.sample) + "%";
  text += "\n";
  std::size_t told = 0;
  for (const auto& [problem, partitions] : problems)
    if (++told <= problems_told_max)
      text += "  " +
              (copy.size() == 1 ? std::string{} : "partition " + show_ids(partitions) + ": ") +
              printable_in_line(problem) + "\n";
  if (told > problems_told_max)
    text += "  and " + show_count(told - problems_told_max, "other problem") +
            ": lnc tee list --json\n";
  for (const auto& each : copy)
    for (const auto& gap : each.passed_over)
      text += "  " + gap_text(each, gap) + "\n";
  return text;
}

std::optional<std::vector<std::uint32_t>> parse_ids(std::string_view text) {
  std::set<std::uint32_t> ids;
  const auto* at = text.data();
  const auto* const end = at + text.size();
  const auto number = [&](std::uint32_t& to) {
    const auto [stopped, fault] = std::from_chars(at, end, to);
    at = stopped;
    return fault == std::errc{} && to > 0;
  };
  while (true) {
    std::uint32_t first = 0;
    if (!number(first))
      return std::nullopt;
    auto last = first;
    if (at != end && *at == '-' && (++at, !number(last) || last < first))
      return std::nullopt;
    if (last - first >= ids_max || ids.size() >= ids_max)
      return std::nullopt;
    for (auto id = first; id <= last && id != 0; ++id)
      ids.insert(id);
    if (at == end)
      return std::vector<std::uint32_t>{ids.begin(), ids.end()};
    if (*at++ != ',')
      return std::nullopt;
  }
}

} // namespace lance::client::cli
