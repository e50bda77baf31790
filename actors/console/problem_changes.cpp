// Plans the acknowledgement of a problem (docs/api/changes.md).
#include "actors/console/change_plan.hpp"
#include "client/health/acknowledgements.hpp"
#include "client/records/units.hpp"

namespace lance::actors::console {

planned_change plan_acknowledgement(const request& asked, parameters& given) {
  const wire::acknowledge_request wanted{
      .problem = given.required("problem"),
      .seconds = given.required_number("seconds", wire::acknowledged_secs_max),
      .note = given.text("note").value_or("")};
  if (const auto wrong = given.error())
    return *wrong;
  if (const auto fault = fault_of(wanted); !fault.empty())
    return bad_request(fault);
  change_plan plan{.command = {"cluster", "acknowledge", wanted.problem}};
  if (wanted.seconds == 0) {
    plan.description = "Ends the acknowledgement of the problem " + wanted.problem + ".";
    plan.command.emplace_back("--withdraw");
  } else {
    plan.description = "Acknowledges the problem " + wanted.problem + " for " +
                       client::show_seconds(wanted.seconds) +
                       ". The problem stays in the list, with your name.";
    add_option(plan.command, "--for", std::to_string(wanted.seconds) + "s");
  }
  if (!wanted.note.empty())
    add_option(plan.command, "--note", wanted.note);
  plan.carry_out = [&asked, wanted](change_plan& done) {
    return client::acknowledge(asked.node, wanted).map([&](const auto& missed) {
      for (const auto& each : missed)
        done.warnings.push_back(client::capitalized(each) + ".");
    });
  };
  return plan;
}

} // namespace lance::actors::console
