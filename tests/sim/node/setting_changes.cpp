#include "tests/sim/node/setting_changes.hpp"

namespace lance::sim {

namespace {

// An empty value restores the default.
std::string number_or_default(scenario& world, std::uint64_t least, std::uint64_t most) {
  return world.one_in(3) ? "" : std::to_string(world.random.between(least, most));
}

} // namespace

wire::topic_policy change_of(const wire::topic_settings& settings) {
  wire::topic_policy change;
  for (const auto& [name, value] : settings)
    wire::set(change.settings, name, value);
  return change;
}

wire::topic_policy some_retention_change(scenario& world) {
  constexpr const char* rules[] = {"", "at-least", "at-most"};
  auto change = change_of({{"lance.retention.rule", world.random.pick(rules)}});
  switch (world.random.below(7)) {
  case 0:
    return change;
  case 1:
    return {.max_age_secs = 0, .max_bytes = 0};
  case 2:
    return {.max_age_secs = world.random.between(1, 3)};
  case 3:
  case 4:
    change.max_bytes = world.random.between(500, 4000);
    return change;
  default:
    return change_of({{"keep.for.groups", world.one_in(3) ? "" : kept_group}});
  }
}

wire::topic_policy some_tiering_change(scenario& world) {
  switch (world.random.below(6)) {
  case 0:
    return change_of({{"remote.log.copy.disable", "true"},
                      {"local.retention.ms", "-2"},
                      {"local.retention.bytes", "-2"}});
  case 1:
    return change_of(
        {{"remote.copy.lag.ms", world.one_in(2) ? "-1" : number_or_default(world, 0, 300)},
         {"remote.copy.lag.bytes", number_or_default(world, 0, 1500)}});
  case 2:
    return change_of({{"remote.log.copy.disable", ""},
                      {"local.retention.bytes", number_or_default(world, 0, 2000)}});
  default:
    return change_of({{"remote.log.copy.disable", "false"},
                      {"local.retention.ms", number_or_default(world, 0, 1000)}});
  }
}

wire::topic_policy some_compaction_change(scenario& world) {
  switch (world.random.below(5)) {
  case 0:
    return change_of({{"min.compaction.lag.ms", number_or_default(world, 50, 400)}});
  case 1:
    return change_of({{"max.compaction.lag.ms", number_or_default(world, 200, 1200)}});
  case 2:
    return change_of({{"delete.retention.ms", number_or_default(world, 150, 600)}});
  case 3:
    return change_of({{"segment.ms", number_or_default(world, 200, 800)}});
  default:
    return change_of({{"min.cleanable.dirty.ratio", "0." + std::to_string(world.random.below(7))}});
  }
}

wire::topic_policy some_cleanup_policy(scenario& world) {
  constexpr const char* policies[] = {"delete", "compact", "compact,delete"};
  return change_of({{"cleanup.policy", world.random.pick(policies)}});
}

wire::topic_policy tiering_switch(bool enables) {
  if (enables)
    return change_of({{"remote.storage.enable", "true"}, {"cleanup.policy", "delete"}});
  return change_of({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}});
}

} // namespace lance::sim
