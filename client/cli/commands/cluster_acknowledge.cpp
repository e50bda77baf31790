#include "client/cli/commands/cluster_acknowledge.hpp"

#include <memory>

#include <CLI/CLI.hpp>

#include "client/cli/input/units.hpp"
#include "client/health/acknowledgements.hpp"

namespace lance::client::cli {

namespace {

struct acknowledge_words {
  wire::acknowledge_request request;
  std::string duration;
  bool withdraw = false;
};

exit_code acknowledge_problem(context& shared, const acknowledge_words& given) {
  auto request = given.request;
  request.seconds = parse_duration_ns(given.duration).value_or(0) / s_in_ns;
  if (given.withdraw ? !given.duration.empty() : request.seconds == 0)
    return shared.wrong_usage(
        "cluster acknowledge: give either --for with a time such as 4h, or --withdraw");
  if (const auto fault = fault_of(request); !fault.empty())
    return shared.wrong_usage("cluster acknowledge: " + fault);
  const auto missed = acknowledge(shared.connection(), request);
  if (!missed)
    return shared.give_up(missed.error());
  for (const auto& each : *missed)
    shared.notice(printable_in_line(each));
  if (shared.json)
    shared.io.out.put(printable_json(wire::encode(request)) + "\n");
  else
    shared.io.out.put(printable_in_line(request.problem) +
                      (given.withdraw ? " is no longer acknowledged"
                                      : " is acknowledged for " + show_seconds(request.seconds)) +
                      "\n");
  return exit_code::done;
}

} // namespace

void add_cluster_acknowledge(CLI::App& cluster, context& shared) {
  auto* command = cluster.add_subcommand(
      "acknowledge", "say for a time that a problem is known, so that it leaves the console green");
  const auto given = std::make_shared<acknowledge_words>();
  command->add_option("problem", given->request.problem, "its id, as lnc cluster health shows it")
      ->type_name("ID")
      ->required();
  command->add_option("--for", given->duration, "for so long, such as 4h; at most 30 days")
      ->type_name("TIME");
  command->add_option("--note", given->request.note, "why, for the other operators")
      ->type_name("TEXT");
  command->add_flag("--withdraw", given->withdraw, "end the acknowledgement now");
  command->callback([&shared, given] {
    shared.action = [&shared, given] { return acknowledge_problem(shared, *given); };
  });
}

} // namespace lance::client::cli
