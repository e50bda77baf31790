#include "client/cli/output/compaction_text.hpp"

#include <array>
#include <string>

#include "client/cli/input/units.hpp"
#include "runtime/shell_word.hpp"

namespace lance::client::cli {

namespace {

std::string compaction_state_text(const wire::compaction_status& status) {
  static constexpr std::array texts{
      "off; the compacted part stays",
      "up to date",
      "a pass is running",
      "waits for the pass of another partition",
      "waits for retention.grace_s, after a start or a change of settings",
      "waits for the end of the segment: segment.bytes, segment.ms or max.compaction.lag.ms",
      "waits for min.compaction.lag.ms",
      "waits for min.cleanable.dirty.ratio or max.compaction.lag.ms",
      "waits for an open transaction: see lnc transaction list",
      "waits for a replica that is catching up",
      "blocked: the disk has no space for an output file",
      "blocked: a batch is corrupted; see lnc cluster health",
      "blocked: the last pass failed; see the server's log",
      "waits until the records that are only in the bucket are deleted; see lnc cluster health"};
  static_assert(texts.size() == words_of(wire::compaction_state{}).size());
  if (!status.state)
    return "in a state that this version of lnc does not know";
  return texts.at(static_cast<std::size_t>(*status.state)) +
         (status.due_in_secs == 0 ? "" : " (due in " + show_seconds(status.due_in_secs) + ")");
}

std::string compaction_pass_text(const wire::compaction_pass& pass) {
  if (pass.bytes_before == 0)
    return show_time(pass.ended_at);
  return show_time(pass.ended_at) + ", removed " + show_count(pass.removed_records, "record") +
         ", " + show_bytes(pass.bytes_before) + " to " + show_bytes(pass.bytes_after) + " in " +
         std::to_string(pass.duration_ms) + " ms";
}

} // namespace

void add_compaction(fact_lines& to, const wire::topic_info& topic) {
  if (!wire::is_compacted(topic.policy.settings))
    return;
  const auto on = topic.policy.compact;
  const std::string off = on ? "off" : "off, because the policy was set with an earlier version";
  to.add("compaction",
         on.value_or(false)
             ? "on"
             : off + "; to begin: " + runtime::lnc_command("topic set", topic.name, "--compact"));
}

void add_compaction(fact_lines& to, const wire::compaction_status& status) {
  to.add("  compaction", compaction_state_text(status));
  to.add("  last pass", status.last_pass ? compaction_pass_text(*status.last_pass) : "none");
  if (status.compacted_bytes > 0)
    to.add("  compacted", show_bytes(status.compacted_bytes) + ", before record " +
                              std::to_string(status.clean_end.value));
  to.add("  dirty", show_bytes(status.dirty_bytes));
  if (status.keyless_records > 0)
    to.add("  without key",
           show_count(status.keyless_records, "record") + ", which compaction keeps");
  if (status.absent_replica)
    to.add("  tombstones", "stay until node " + std::to_string(status.absent_replica->value) +
                               " returns or is replaced");
}

} // namespace lance::client::cli
