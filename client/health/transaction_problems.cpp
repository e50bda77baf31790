#include "client/health/transaction_problems.hpp"

#include <algorithm>

#include "client/admin/transactions.hpp"
#include "client/records/units.hpp"

namespace lance::client {

namespace {

// Without an earlier commit, the limit lies above Kafka's default timeout of a minute.
std::uint64_t transaction_limit_ms(std::optional<std::uint64_t> usual_ms) noexcept {
  return usual_ms ? std::max<std::uint64_t>(35'000, 2 * *usual_ms) : 70'000;
}

} // namespace

problem transaction_problem(const wire::transaction_info& transaction, std::uint64_t now_ms,
                            std::optional<std::uint64_t> usual_ms,
                            std::optional<std::uint64_t> silent_ms) {
  const auto timeout_ms = static_cast<std::uint64_t>(std::max(0, transaction.timeout_ms));
  const auto limit_ms = transaction_limit_ms(usual_ms);
  auto made = problem_of("transaction_open", {});
  made.title = "Transaction " + transaction.id + " is still open, and readers wait";
  made.cause =
      "Its producer has neither committed nor aborted it for " +
      show_seconds(transaction.age_ms / 1000) +
      (usual_ms ? ", and needed at most " + show_seconds(*usual_ms / 1000 + 1) + " before" : "") +
      (silent_ms ? ". Its last write was " + show_seconds(*silent_ms / 1000) + " ago" : "") +
      ". Consumers with read_committed cannot pass it.";
  made.remedy = "Look into the log of its producer, unless it always commits so seldom. The "
                "transaction times out in " +
                show_seconds((timeout_ms - std::min(timeout_ms, transaction.age_ms)) / 1000) + ".";
  // A producer that still writes may be on the way to its first checkpoint.
  if ((usual_ms ? transaction.age_ms : silent_ms.value_or(transaction.age_ms)) >= limit_ms)
    made.severity = problem_severity::warning;
  if (silent_ms >= limit_ms)
    made.commands.push_back({"If its producer is gone, abort it (its records are discarded)",
                             lnc_line("transaction abort", transaction.id)});
  made.since_ms = now_ms - transaction.age_ms;
  made.groups = {transaction.groups};
  made.reach = transaction.topics.empty() ? problem_reach::named : problem_reach::readers;
  for (const auto& topic : transaction.topics)
    made.topics.names.push_back(topic.name);
  return made;
}

std::vector<problem> transaction_problems(const connection_options& servers,
                                          std::span<const wire::transaction_info> open,
                                          const cluster_symptoms& symptoms, std::uint64_t now_ms,
                                          std::uint64_t skew_ms) {
  constexpr std::size_t shown_max = 5;
  std::map<std::string, std::optional<std::uint64_t>> usual_ms;
  for (const auto& [node, each] : symptoms.nodes)
    for (const auto& habit : each.transactions)
      usual_ms[habit.id] = habit.usual_ms;
  std::vector<wire::transaction_info> chosen;
  for (const auto& each : open)
    if (each.state == wire::transaction_state::ongoing)
      chosen.push_back(each);
  std::ranges::stable_sort(chosen, std::ranges::greater{}, [&](const auto& each) {
    return 1000 * each.age_ms / transaction_limit_ms(usual_ms[each.id]);
  });
  chosen.resize(std::min(chosen.size(), shown_max));
  transactions server{limited(servers, std::chrono::seconds{1})};
  std::vector<problem> found;
  for (const auto& each : chosen) {
    std::optional<std::uint64_t> silent_ms;
    if (each.age_ms >= transaction_limit_ms(usual_ms[each.id]))
      if (const auto last_ms = server.last_write_ms(each))
        silent_ms = std::min(each.age_ms, now_ms - std::min(now_ms, *last_ms + skew_ms));
    found.push_back(transaction_problem(each, now_ms, usual_ms[each.id], silent_ms));
  }
  return found;
}

} // namespace lance::client
