#include "client/admin/retention.hpp"

#include <algorithm>

#include "client/records/units.hpp"
#include "runtime/clock.hpp"
#include "runtime/shell_word.hpp"
#include "wire/kept_groups.hpp"
#include "wire/retention_rule.hpp"

namespace lance::client {

namespace {

// The records above a size are estimated. The leader of a log knows when records were appended.
std::optional<wire::pending_deletion> deletion_of(admin& server, log_id log,
                                                  const admin::extent& all,
                                                  const wire::topic_policy& policy,
                                                  std::uint64_t in_secs) {
  const auto& [first, last] = all;
  const auto bytes = last.offset.value - std::min(first.offset, last.offset).value;
  const auto records =
      last.first_record.value - std::min(first.first_record, last.first_record).value;
  wire::pending_deletion gone;
  const auto step =
      wire::keeps_at_least(policy.settings) ? wire::own_segment_bytes(policy.settings) : 0;
  if (const auto most = policy.max_bytes.value_or(0);
      most != 0 && bytes > most && bytes - most >= step) {
    const auto share = static_cast<double>(bytes - most) / static_cast<double>(bytes);
    gone = {static_cast<std::uint64_t>(share * static_cast<double>(records)), bytes - most};
  }
  const auto age_s = policy.max_age_secs.value_or(0);
  const auto then_s = runtime::real_clock{}.wall_ns() / s_in_ns + in_secs;
  if (age_s == 0 || age_s >= then_s)
    return gone;
  const auto kept = server.lookup(log, wire::lookup_kind::time_ns, (then_s - age_s) * s_in_ns);
  if (!kept && kept.error().retriable) // A lookup in a remote part needs the bucket.
    return std::nullopt;
  if (!kept || kept->offset < first.offset)
    return gone;
  return wire::pending_deletion{
      std::max(gone.records, kept->first_record.value - first.first_record.value),
      std::max(gone.bytes, kept->offset.value - first.offset.value)};
}

std::string kept_groups_text(const wire::topic_policy& policy) {
  std::string names;
  for (const auto& each : wire::kept_groups(policy.settings))
    names += (names.empty() ? "'" : ", '") + each + "'";
  return names.empty() ? names : ", once committed by " + names + " or if a disk is nearly full";
}

} // namespace

std::string limit_text(const wire::topic_policy& policy) {
  std::string text = policy.compact.value_or(false) ? "newest per key" : "";
  if (!wire::has_retention(policy.settings))
    return text.empty() ? "everything" : text;
  const auto age = policy.max_age_secs.value_or(0);
  const auto bytes = policy.max_bytes.value_or(0);
  if (age != 0)
    text += (text.empty() ? "" : ", ") + show_seconds(age);
  if (bytes != 0)
    text.append(text.empty() ? "" : ", ")
        .append(wire::keeps_at_least(policy.settings) ? "at least " : "")
        .append(show_bytes(bytes));
  if (const auto groups = wire::kept_groups(policy.settings).size();
      groups > 0 && (age != 0 || bytes != 0))
    text += ", waits for " + show_count(groups, "group");
  return text.empty() ? "everything" : text;
}

outcome<> require_settings(const wire::topic_info& topic) {
  if (!topic.settings_hidden)
    return {};
  return refuse(errc::not_authorized,
                "this command needs the topic's settings, and an ACL denies DescribeConfigs", {},
                topic.name);
}

std::string retention_text(const wire::topic_policy& policy) {
  const auto age = policy.max_age_secs.value_or(0);
  const auto bytes = policy.max_bytes.value_or(0);
  if ((age == 0 && bytes == 0) || !wire::has_retention(policy.settings))
    return policy.compact.value_or(false) ? "the newest value of each key is kept for ever"
                                          : "records are kept for ever";
  const auto size = wire::keeps_at_least(policy.settings)
                        ? "as long as at least " + show_bytes(bytes) + " remain in a partition"
                        : "above " + show_bytes(bytes) + " in a partition";
  if (age == 0)
    return "the oldest records are deleted " + size + kept_groups_text(policy);
  return "records are deleted after " + spell_seconds(age) +
         (bytes == 0 ? "" : ", the oldest also " + size) + kept_groups_text(policy);
}

// Byte offsets still count the records that compaction has removed.
std::uint64_t stored_bytes(const wire::partition_info& partition) noexcept {
  const auto& compaction = partition.compaction;
  return compaction ? compaction->compacted_bytes + compaction->dirty_bytes
                    : partition.end.value - partition.start.value;
}

std::optional<std::uint64_t> stored_bytes(const wire::topic_description& topic) {
  std::uint64_t bytes = 0;
  for (const auto& each : topic.partitions) {
    if (!wire::has_known_ends(each))
      return std::nullopt;
    bytes += stored_bytes(each);
  }
  return bytes;
}

std::uint64_t stored_records(const wire::topic_description& topic) noexcept {
  std::uint64_t records = 0;
  for (const auto& each : topic.partitions)
    records += each.records;
  return records;
}

std::optional<wire::pending_deletion> estimate_deletion(admin& server,
                                                        const wire::topic_info& topic,
                                                        std::uint64_t in_secs, deadline until) {
  std::map<log_id, record_number> kept;
  return estimate_deletion(server, topic, in_secs, until, kept);
}

std::optional<wire::pending_deletion> estimate_deletion(admin& server,
                                                        const wire::topic_info& topic,
                                                        std::uint64_t in_secs, deadline until,
                                                        std::map<log_id, record_number>& kept) {
  const auto logs = server.partitions(topic.name);
  if (!logs)
    return std::nullopt;
  const auto extents = server.extents(*logs);
  if (!extents)
    return std::nullopt;
  wire::pending_deletion all{.in_secs = in_secs};
  for (std::size_t at = 0; at < extents->size(); ++at) {
    const auto& extent = (*extents)[at];
    if (!extent || until.passed())
      return std::nullopt;
    const auto part = deletion_of(server, (*logs)[at], *extent, topic.policy, in_secs);
    if (!part)
      return std::nullopt;
    kept[(*logs)[at]] = record_number{extent->first.first_record.value + part->records};
    all.records += part->records;
    all.bytes += part->bytes;
  }
  return all;
}

std::string command_to_undo(const std::string& topic, const wire::topic_policy& before,
                            const wire::topic_policy& changed, bool no_compact) {
  std::string options;
  const auto add = [&](const std::string& option) {
    options.append(options.empty() ? "" : " ").append(option);
  };
  if (changed.max_age_secs)
    add("--max-age " + show_seconds(before.max_age_secs.value_or(0)));
  if (changed.max_bytes)
    add("--max-bytes " + std::to_string(before.max_bytes.value_or(0)));
  auto settings = changed.settings;
  if (changed.max_bytes && wire::keeps_at_least(before.settings)) // A size alone ends the rule.
    wire::set(settings, wire::retention_rule_setting, {});
  for (const auto& each : settings)
    add("--setting " +
        runtime::shell_word(each.name + "=" +
                            std::string{wire::value_of(before.settings, each.name)}));
  if (no_compact)
    add("--no-compact");
  return runtime::lnc_command("topic set", topic, options);
}

} // namespace lance::client
