#include "client/cli/output/retention_notice.hpp"

#include "client/admin/admin.hpp"
#include "client/admin/retention.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/topic_text.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/shell_word.hpp"
#include "wire/remote_settings.hpp"
#include "wire/retention_rule.hpp"

namespace lance::client::cli {

namespace {

// The server that answered does not have all partitions: their leaders are asked, for a moment.
wire::pending_deletion whole_deletion(const context& shared, const wire::topic_info& topic) {
  const auto& counted = *topic.deletes;
  if (counted.elsewhere == 0 || topic.settings_hidden)
    return counted;
  const auto settings = impatient(shared);
  const auto until = deadline::after(settings.request_timeout);
  admin server{settings};
  return estimate_deletion(server, topic, counted.in_secs, until).value_or(counted);
}

std::string set_topic_command(const std::string& topic, const std::string& options) {
  return runtime::lnc_command("topic set", topic, options);
}

// A topic that gets cleanup.policy=compact back would be compacted, also if it never was before.
bool undo_would_compact(const context& shared, const wire::topic_policy& before,
                        const wire::topic_policy& now) {
  if (!wire::is_compacted(before.settings) || before.compact.value_or(false) ||
      wire::is_compacted(now.settings))
    return false;
  const auto status = admin{impatient(shared)}.cluster_status();
  return !status || status->formats >= runtime::compaction_level;
}

// Says so if retention deletes newest values too, or if the policy lets a new limit have no effect.
void tell_of_retention_beside_compaction(const context& shared, const wire::topic_info& now,
                                         const wire::topic_policy& changed) {
  const auto has_limit = [](const wire::topic_policy& policy) {
    return policy.max_age_secs.value_or(0) != 0 || policy.max_bytes.value_or(0) != 0;
  };
  const auto topic = "topic '" + now.name + "': ";
  const std::string setting = "--setting cleanup.policy=compact";
  const bool deletes = wire::has_retention(now.policy.settings);
  if (deletes && has_limit(now.policy) && changed.compact.value_or(false))
    shared.notice(
        topic + retention_text(now.policy) +
        ", the newest value of a key too; this keeps it: " + set_topic_command(now.name, setting));
  if (!deletes && has_limit(changed) && wire::is_compacted(now.policy.settings))
    shared.notice(topic + "the limit has no effect until you run: " +
                  set_topic_command(now.name, setting + ",delete"));
}

} // namespace

bool tell_of_deletion(const context& shared, const wire::topic_info& now,
                      const wire::topic_policy& before, const wire::topic_policy& changed) {
  if (!now.deletes)
    return false;
  if (!now.settings_hidden)
    shared.notice("topic '" + now.name + "': " + retention_text(now.policy));
  const auto gone = whole_deletion(shared, now);
  if (gone.bytes == 0 && gone.elsewhere == 0)
    return true;
  const auto what = show_count(gone.records, "record") + " (" + show_bytes(gone.bytes) +
                    ") of topic '" + now.name + "'" +
                    (gone.elsewhere == 0 ? "" : ", and those in partitions of other nodes");
  if (gone.in_secs == 0) // The reply does not say which of the two causes holds.
    warn_of_loss(shared,
                 what + ", at once because the disk is nearly full or retention.grace_s is 0");
  else if (now.settings_hidden)
    warn_of_loss(shared, what + ", in " + spell_seconds(gone.in_secs) +
                             "; the previous retention keeps them, but an ACL hides it from you");
  else
    warn_of_loss(shared, what + ", in " + spell_seconds(gone.in_secs) + "; this keeps them: " +
                             command_to_undo(now.name, before, changed,
                                             undo_would_compact(shared, before, now.policy)));
  return true;
}

void tell_of_ended_tiering(const context& shared, const wire::topic_info& now,
                           const wire::topic_policy& before, const wire::topic_policy& changed) {
  const auto what = "the records of topic '" + now.name +
                    "' that are only in the bucket, and beyond its local retention";
  const wire::topic_settings tiered{{std::string{wire::remote_enable_setting}, "true"}};
  if (now.settings_hidden && wire::ends_tiering(tiered, changed.settings))
    warn_of_loss(shared, what + ", if it was tiered; an ACL hides its settings from you");
  else if (wire::ends_tiering(before.settings, changed.settings))
    warn_of_loss(shared, what + ", after retention.grace_s; this keeps them: " +
                             command_to_undo(now.name, before, changed));
}

void tell_of_waiting_compaction(const context& shared, const wire::topic_info& topic) {
  if (wire::is_compacted(topic.policy.settings) && !topic.policy.compact)
    shared.notice("topic '" + topic.name +
                  "' is not compacted yet: once the upgrade is finished, run " +
                  set_topic_command(topic.name, "--compact"));
}

void tell_of_compaction(const context& shared, const wire::topic_info& now,
                        const wire::topic_policy& before, const wire::topic_policy& changed) {
  if (now.settings_hidden) {
    if (changed.compact.value_or(wire::is_compacted(changed.settings)))
      warn_of_loss(shared,
                   "all values but the newest of each key in topic '" + now.name +
                       "', unless it was compacted before; an ACL hides its settings from you");
    return;
  }
  tell_of_retention_beside_compaction(shared, now, changed);
  if (changed.partitions && wire::is_compacted(now.policy.settings))
    shared.notice("topic '" + now.name +
                  "': a key that maps to another partition now keeps its last value in the "
                  "previous one, because each partition is compacted alone");
  const bool names_policy = wire::is_compacted(changed.settings);
  if (names_policy)
    tell_of_waiting_compaction(shared, now);
  if ((!names_policy && !changed.compact) || !now.policy.compact.value_or(false) ||
      before.compact.value_or(false))
    return;
  const auto topic = admin{impatient(shared)}.describe_topic(now.name);
  std::string size;
  if (topic)
    if (const auto bytes = stored_bytes(*topic)) {
      if (*bytes == 0)
        return;
      size = " (" + show_bytes(*bytes) + ")";
    }
  std::string when = "after retention.grace_s";
  if (topic)
    for (const auto& each : topic->partitions)
      if (each.compaction && each.compaction->state == wire::compaction_state::grace)
        when = "in " + spell_seconds(each.compaction->due_in_secs);
  auto undo = set_topic_command(now.name, "--no-compact");
  if (!wire::is_compacted(before.settings))
    undo = command_to_undo(now.name, before, {.settings = {{"cleanup.policy", {}}}});
  warn_of_loss(shared, "all values but the newest of each key in topic '" + now.name + "'" + size +
                           ", " + when + "; this keeps them: " + undo);
}

} // namespace lance::client::cli
