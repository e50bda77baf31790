#include "cluster/health/held_readers.hpp"

#include <algorithm>
#include <string>

#include "runtime/shell_word.hpp"

namespace lance::cluster {

namespace {

wire::finding held_finding(const wire::held_transaction& held, bool with_id) {
  const auto name = with_id ? "transaction " + runtime::shell_word(held.id) : "a transaction";
  const auto age = std::to_string(held.age_secs) + " s";
  wire::finding made{.degraded = held.stuck, .count = held.count, .age_secs = held.age_secs};
  if (held.stuck) {
    made.kind = "transaction_stuck";
    made.problem = "readers wait: " + name + " began " + age +
                   " ago and is decided, but cannot write all its markers";
    made.remedy = "it ends automatically when its partitions and consumer groups accept writes: "
                  "solve the other findings; lnc transaction list names the partitions";
  } else {
    made.kind = "transaction_open";
    made.problem = "readers wait: " + name + " has been open for " + age;
    made.remedy = "it ends when its producer commits, or at its timeout: lnc transaction list";
  }
  if (held.count > 1)
    made.problem += " (and " + std::to_string(held.count - 1) + " more: lnc transaction list)";
  if (with_id)
    made.concerns = {held.id};
  return made;
}

} // namespace

void find_held_readers(const health_facts& facts, health_report& to) {
  auto all = facts.transactions;
  std::ranges::sort(all, std::ranges::greater{}, [](const auto& each) {
    return std::pair{each.stuck, each.age_secs};
  });
  // Findings on transactions follow the problems that may explain them, and precede other advice.
  auto at = std::ranges::find(to.findings, false, &wire::finding::degraded);
  for (const auto& each : all) {
    to.transactions.emplace(static_cast<std::size_t>(at - to.findings.begin()), each);
    at = std::next(to.findings.insert(at, held_finding(each, false)));
  }
}

std::vector<wire::finding> findings_for(const health_report& report,
                                        const std::function<bool(std::string_view)>& may_see) {
  auto findings = report.findings;
  for (const auto& [index, held] : report.transactions)
    if (may_see(held.id))
      findings.at(index) = held_finding(held, true);
  return findings;
}

} // namespace lance::cluster
