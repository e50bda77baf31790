// `lnc transaction` shows the transactions for which readers wait, and aborts one.
#include <memory>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/transactions.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/table.hpp"

namespace lance::client::cli {

namespace {

using wire::transaction_info;

bool has_open_transaction(const transaction_info& info) {
  using state = wire::transaction_state;
  return info.state == state::ongoing || info.state == state::committing ||
         info.state == state::aborting;
}

std::string names_cell(const std::vector<std::string>& names) {
  constexpr std::size_t shown_max = 4;
  std::string cell = names.empty() ? "-" : names.front();
  for (std::size_t at = 1; at < names.size() && at < shown_max; ++at)
    cell += "," + names[at];
  if (names.size() > shown_max)
    cell += " and " + std::to_string(names.size() - shown_max) + " more";
  return cell;
}

std::string transaction_table(const std::vector<transaction_info>& all) {
  const auto age = [](const transaction_info& info) {
    return has_open_transaction(info) ? show_seconds(info.age_ms / 1000) : "-";
  };
  const auto timeout = [](std::int32_t ms) {
    return ms % 1000 == 0 ? show_seconds(static_cast<std::uint64_t>(ms / 1000))
                          : std::to_string(ms) + "ms";
  };
  const auto partitions = [](const transaction_info& info) {
    std::vector<std::string> names;
    for (const auto& topic : info.topics)
      for (const auto partition : topic.partitions)
        names.push_back(topic.name + "/" + std::to_string(partition));
    return names_cell(names);
  };
  return table_of(all, {{"ID", &transaction_info::id},
                        {"STATE", &transaction_info::state},
                        {"AGE", age},
                        {"TIMEOUT", &transaction_info::timeout_ms, timeout},
                        {"PARTITIONS", partitions},
                        {"GROUPS", &transaction_info::groups, names_cell}});
}

nlohmann::ordered_json transaction_json(const transaction_info& info) {
  auto topics = nlohmann::ordered_json::array();
  for (const auto& topic : info.topics)
    topics.push_back({{"name", topic.name}, {"partitions", topic.partitions}});
  // Producer ids may exceed 2^53, so many readers of JSON would round them as numbers.
  nlohmann::ordered_json line{{"id", info.id},
                              {"state", wire::to_text(info.state)},
                              {"timeout_ms", info.timeout_ms},
                              {"producer_id", std::to_string(info.producer)},
                              {"epoch", info.epoch},
                              {"topics", topics},
                              {"groups", info.groups}};
  if (has_open_transaction(info))
    line["age_ms"] = info.age_ms;
  return line;
}

exit_code list_transactions(context& shared, bool with_idle) {
  const auto all = transactions{shared.brief()}.list(!with_idle);
  if (!all)
    return shared.give_up(all.error());
  if (shared.json)
    for (const auto& each : *all)
      shared.answer(transaction_json(each), {});
  else
    shared.io.out.put(transaction_table(*all));
  return exit_code::done;
}

exit_code abort_transaction(context& shared, const std::string& id) {
  warn_of_loss(shared, "the records and offsets of the open transaction of '" +
                           printable_in_line(id) + "'");
  if (const auto aborted = transactions{shared.brief()}.abort(id); !aborted)
    return shared.give_up(aborted.error());
  shared.answer(nlohmann::ordered_json{{"aborted", id}}, "aborted the transaction of " + id);
  return exit_code::done;
}

} // namespace

void add_transaction(CLI::App& app, context& shared) {
  auto* command =
      app.add_subcommand("transaction", "list and abort the transactions of Kafka's producers");
  command->require_subcommand(1);

  auto* listing = command->add_subcommand("list", "list open transactions, the oldest first");
  const auto with_idle = std::make_shared<bool>();
  listing->add_flag("--all", *with_idle, "also list transactional ids without an open transaction");
  listing->callback([&shared, with_idle] {
    shared.action = [&shared, with_idle] { return list_transactions(shared, *with_idle); };
  });

  auto* aborting = command->add_subcommand(
      "abort", "abort an open transaction: its records are discarded, and its commit fails");
  const auto id = std::make_shared<std::string>();
  aborting->add_option("id", *id, "transactional id of the producer")->required();
  aborting->callback(
      [&shared, id] { shared.action = [&shared, id] { return abort_transaction(shared, *id); }; });
}

} // namespace lance::client::cli
