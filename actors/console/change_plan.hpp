// Each change of the console is planned first (docs/api/changes.md). A preview shows the plan, and
// the change itself carries out the same plan. The planners block, and change nothing.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/console/command_words.hpp"
#include "actors/console/parameters.hpp"

namespace lance::actors::console {

struct change_plan {
  std::string description{};
  std::vector<std::string> warnings{};
  command_words command{};
  std::optional<client::failure> refusal{}; ///< The change would fail with this error now.
  json details = json::object();            ///< The answer gets these further members.
  /// The function makes the change, and may add warnings. The request outlives it.
  std::function<client::outcome<>(change_plan&)> carry_out{};
};
using planned_change = client::outcome<change_plan>;

[[nodiscard]] planned_change plan_topic_creation(const request& asked, parameters& given);
[[nodiscard]] planned_change plan_topic_settings(const request& asked, parameters& given);
[[nodiscard]] planned_change plan_topic_deletion(const request& asked, parameters& given);
[[nodiscard]] planned_change plan_record_sending(const request& asked, parameters& given);
[[nodiscard]] planned_change plan_acknowledgement(const request& asked, parameters& given);

} // namespace lance::actors::console
