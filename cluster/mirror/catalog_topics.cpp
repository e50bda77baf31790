#include "cluster/mirror/catalog_topics.hpp"

#include <algorithm>
#include <limits>
#include <set>

#include "cluster/mirror/catalog_settings.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "runtime/formats.hpp"
#include "runtime/shell_word.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/remote_settings.hpp"

namespace lance::cluster::mirror {

namespace {

using wire::mirror_cause;

/// Leaves room above the source's leader epochs for the epoch base, recopies and local terms.
constexpr std::int32_t catalog_epoch_max =
    std::numeric_limits<std::int32_t>::max() - 64 * wire::mirror_epoch_margin;

std::int32_t greatest_epoch(const source_topic& topic) noexcept {
  std::int32_t greatest = 0;
  for (const auto& each : topic.partitions)
    greatest = std::max(greatest, each.epoch);
  return greatest;
}

wire::mirror_error too_wide(const source_topic& topic) {
  return {mirror_cause::too_many_partitions,
          topic.name + " has " + std::to_string(topic.partitions.size()) +
              " partitions at the source, and a mirrored topic has at most 1,024"};
}

class catalog_planner {
 public:
  catalog_planner(const wire::mirror_link& link, const mirror_tables& tables)
      : link_(link), tables_(tables), changes_{.link = link.name} {}

  /// Adds the topic to `selected` if its settings have to be read.
  void select(const source_topic& topic) {
    const auto found = tables_.table.topics().find(topic.name);
    if (found == tables_.table.topics().end())
      return select_new(topic);
    const auto& row = *found->second;
    if (row.link != link_.name) {
      if (wire::matches_patterns(link_.topics, topic.name))
        note(topic.name,
             {mirror_cause::name_exists, topic.name + " belongs to another link, or once did"});
      return;
    }
    const bool has_new_id = !row.uuid.empty() && !topic.uuid.empty() && row.uuid != topic.uuid;
    if (!row.is_fetched())
      return note_left_behind(row, has_new_id);
    if (topic.error.is_set())
      return note(topic.name, topic.error);
    // A stop would drop the offsets that a recopy has saved, so it waits for the recopy's end.
    const bool may_stop = row.step != wire::mirror_step::restoring;
    if (may_stop && has_new_id)
      return stop(row, {mirror_cause::recreated, topic.name + " has the id " + topic.uuid +
                                                     " at the source, and had " + row.uuid});
    if (may_stop && topic.partitions.size() > wire::mirror_partitions_max)
      return stop(row, too_wide(topic));
    selected.push_back({&topic, &row});
  }

  /// Plans the row and the shape of a selected topic.
  void shape(std::size_t index, const call_result<wire::topic_settings>& effective,
             bool is_from_lance) {
    const auto& [topic, stored] = selected[index];
    const auto local = tables_.topics.find(topic->name);
    const bool exists = local != tables_.topics.end();
    if (!effective)
      note(topic->name, effective.error());
    if (!effective && !exists) // Without its settings a topic might lose records to retention.
      return;
    const auto replicas =
        exists ? std::optional{local->second.replicas} : mirrored_replicas(tables_);
    const auto tiering = exists && wire::is_tiered(local->second.settings) ? tiering_support::in_use
                         : tables_.has_bucket ? tiering_support::possible
                                              : tiering_support::no_bucket;
    auto chosen = effective ? select_settings(*effective, replicas, tiering)
                            : selected_settings{local->second.settings, stored->left_out};
    if (effective && tables_.formats >= runtime::retention_rule_level)
      add_retention_rule(chosen.kept, *effective, is_from_lance);
    if (effective)
      add_kept_groups(chosen, *effective,
                      exists ? local->second.kept_groups : std::vector<std::string>{});
    if (!replicas && wire::number_in(wire::value_of(chosen.kept, "min.insync.replicas")) > 1)
      guessed_.insert(topic->name);
    const auto had = exists ? local->second.logs.size() : 0;
    const auto partitions =
        std::max(had, std::min(topic->partitions.size(), wire::mirror_partitions_max));
    auto row = stored != nullptr ? *stored : new_row(*topic);
    row.left_out = chosen.left_out;
    // A recopy in a LANCE source raises its epochs by a whole margin, and keeps the topic's id.
    if (const auto epoch = greatest_epoch(*topic);
        epoch > std::max(row.epoch_base - wire::mirror_epoch_margin / 2, row.source_epoch) &&
        std::max(epoch, row.epoch_base) <= catalog_epoch_max)
      row.source_epoch = epoch;
    if (!row.partitions.empty())
      row.partitions.resize(std::max(partitions, row.partitions.size()));
    if (stored == nullptr || row != *stored) {
      ++row.revision;
      changes_.rows.push_back(std::move(row));
    }
    if (!exists || had != partitions || local->second.settings != chosen.kept)
      changes_.shapes.push_back({topic->name, static_cast<std::uint32_t>(partitions), chosen.kept});
  }

  void prepare_creations(const std::string& cluster,
                         const std::function<bool(const upcoming_topics&)>& prepare) {
    const auto is_new = [this](const auto& each) { return !tables_.topics.contains(each.name); };
    upcoming_topics upcoming{cluster};
    for (const auto& each : changes_.shapes)
      if (is_new(each))
        upcoming.names.push_back(each.name);
    if (upcoming.names.empty() || prepare(upcoming))
      return;
    std::erase_if(changes_.rows, is_new);
    std::erase_if(changes_.shapes, is_new);
    round_.incomplete = true;
  }

  void note_unlisted(const source_catalog& catalog, std::span<const std::string> only) {
    std::set<std::string_view> listed;
    for (const auto& each : catalog.topics)
      listed.insert(each.name);
    const std::set<std::string_view> asked{only.begin(), only.end()};
    for (const auto& [name, row] : tables_.table.topics())
      if (row->link == link_.name && row->is_fetched() && !listed.contains(name) &&
          (asked.empty() || asked.contains(name)))
        note(name, {mirror_cause::not_listed, "the source does not list " + name});
  }

  call_result<catalog_round> commit(const std::string& cluster, target_cluster& target) {
    if (link_.source_cluster.empty())
      changes_.source_cluster = cluster;
    if (changes_.source_cluster.empty() && changes_.rows.empty() && changes_.shapes.empty())
      return std::move(round_);
    const auto updated = target.update(changes_);
    if (!updated)
      return tl::unexpected{updated.error()};
    // A rejected row also rejects the topic's shape, without a cause. If no rejection of a topic
    // has a cause, its row was changed concurrently. Only then does another round help.
    std::set<std::string_view> explained;
    for (const auto& each : updated->refused)
      if (each.error.is_set())
        explained.insert(each.subject);
    for (const auto& each : updated->refused) {
      guessed_.erase(each.subject);
      if (each.error.is_set())
        note(each.subject, each.error);
      else if (!explained.contains(each.subject))
        round_.incomplete = true;
    }
    // The next round knows the new topics' replication factor, and validates min.insync.replicas.
    round_.incomplete = round_.incomplete || !guessed_.empty();
    return std::move(round_);
  }

  struct selected_topic {
    const source_topic* topic = nullptr;
    const wire::mirror_topic* row = nullptr; ///< A new topic has no row yet.
  };
  std::vector<selected_topic> selected;

 private:
  void select_new(const source_topic& topic) {
    if (wire::is_broker_topic(topic.name) || !wire::matches_patterns(link_.topics, topic.name))
      return;
    if (const auto why = why_not_mirrored(topic); why.is_set())
      return note(topic.name, why);
    selected.push_back({&topic, nullptr});
  }

  // The row of an earlier topic keeps the link from copying one that the source has under its name.
  // After a cut-over the source's topic is retired, but after a failover it may still be in use.
  void note_left_behind(const wire::mirror_topic& row, bool has_new_id) {
    const bool is_left =
        row.is_forked() ? has_new_id || (row.deleted && row.order.failover) : row.deleted;
    if (!is_left || row.step != wire::mirror_step::none ||
        !wire::matches_patterns(link_.topics, row.name) ||
        round_.notes.size() == wire::mirror_link_notes_max)
      return;
    const std::string why =
        row.deleted ? "it is not copied, because its copy was deleted. Exclude it, or run"
                    : "the source has a new topic of this name, which is not copied. Exclude it, "
                      "or delete the topic here and run";
    round_.notes.push_back(
        {wire::mirror_text("topic " + row.name),
         {.detail = wire::mirror_text(
              why + ": " + runtime::lnc_command("mirror recopy", {link_.name, row.name}))},
         true});
  }

  [[nodiscard]] wire::mirror_topic new_row(const source_topic& topic) const {
    const auto base = greatest_epoch(topic) + wire::mirror_epoch_margin;
    return {.name = topic.name,
            .link = link_.name,
            .uuid = topic.uuid,
            .epoch_base = base,
            .first_epoch_base = base};
  }

  void stop(wire::mirror_topic row, const wire::mirror_error& why) {
    row = stopped_row(std::move(row), why);
    ++row.revision;
    note(row.name, why);
    changes_.rows.push_back(std::move(row));
  }

  void note(const std::string& topic, const wire::mirror_error& why) {
    round_.incomplete = round_.incomplete || why.cause == mirror_cause::unreachable;
    if (round_.notes.size() < wire::mirror_link_notes_max)
      round_.notes.push_back(
          {wire::mirror_text("topic " + topic), {why.cause, wire::mirror_text(why.detail)}});
  }

  const wire::mirror_link& link_;
  const mirror_tables& tables_;
  wire::mirror_update changes_;
  catalog_round round_;
  std::set<std::string> guessed_;
};

} // namespace

wire::mirror_error why_not_mirrored(const source_topic& topic) {
  if (topic.error.is_set())
    return topic.error;
  if (topic.partitions.size() > wire::mirror_partitions_max)
    return too_wide(topic);
  // A source reports the leader epochs of a topic reliably only once the topic has a leader.
  if (std::ranges::all_of(topic.partitions,
                          [](const source_leader& each) { return each.broker < 0; }))
    return {mirror_cause::unreachable, "no partition of " + topic.name + " has a leader"};
  if (greatest_epoch(topic) > catalog_epoch_max)
    return {mirror_cause::bad_answer,
            "the leader epochs of " + topic.name + " leave no room for higher ones"};
  return {};
}

std::optional<std::uint32_t> mirrored_replicas(const mirror_tables& tables) noexcept {
  if (tables.topics.empty())
    return std::nullopt;
  return tables.topics.begin()->second.replicas;
}

call_result<catalog_round> copy_topics(const wire::mirror_link& link, const mirror_tables& tables,
                                       std::span<const std::string> only, source_cluster& source,
                                       target_cluster& target,
                                       const std::function<bool(const upcoming_topics&)>& prepare) {
  const auto catalog = source.catalog(only);
  if (!catalog)
    return tl::unexpected{catalog.error()};
  if (!link.source_cluster.empty() && catalog->cluster != link.source_cluster)
    return tl::unexpected{wire::mirror_error{mirror_cause::other_cluster,
                                             wire::mirror_text("the cluster '" + catalog->cluster +
                                                               "' answers, and the link has '" +
                                                               link.source_cluster + "'")}};
  catalog_planner planner{link, tables};
  for (const auto& each : catalog->topics)
    planner.select(each);
  std::vector<std::string> names;
  names.reserve(planner.selected.size());
  for (const auto& each : planner.selected)
    names.push_back(each.topic->name);
  if (!names.empty()) {
    const auto effective = source.settings(names);
    for (std::size_t index = 0; index < names.size(); ++index)
      planner.shape(index, effective.at(index), is_lance_cluster(catalog->cluster));
  }
  planner.note_unlisted(*catalog, only);
  planner.prepare_creations(catalog->cluster, prepare);
  return planner.commit(catalog->cluster, target);
}

// Version 0.5.0 applied retention and `--since` to such copies. A topic can also become compacted
// after `--since` has cut it. The source is asked last, because its start only advances.
std::vector<wire::mirror_note> find_shortened_copies(const wire::mirror_link& link,
                                                     const mirror_tables& tables,
                                                     source_cluster& source,
                                                     target_cluster& target) {
  std::vector<log_id> logs;
  std::vector<source_partition> partitions;
  for (const auto& [name, topic] : tables.topics) {
    const auto* row = tables.table.find_topic(name);
    if (row == nullptr || row->link != link.name || !row->is_fetched() ||
        (link.since_ms > 0 && !wire::is_compacted(topic.settings)))
      continue;
    logs.insert(logs.end(), topic.logs.begin(), topic.logs.end());
    for (std::uint32_t at = 0; at < topic.logs.size(); ++at)
      partitions.push_back({name, at});
  }
  std::vector<wire::mirror_note> notes;
  if (logs.empty())
    return notes;
  const auto extents = target.extents(logs);
  if (std::ranges::none_of(extents, [](const auto& each) { return each && each->start > 0; }))
    return notes;
  const auto starts = source.offsets(partitions, source_position::start, 0);
  for (std::size_t at = 0; at < logs.size() && notes.size() < wire::mirror_notes_max; ++at) {
    const auto subject = "topic " + partitions[at].topic;
    if (extents[at] && starts[at] && *starts[at] < extents[at]->start &&
        (notes.empty() || notes.back().subject != subject))
      notes.push_back({subject,
                       {.detail = "partition " + std::to_string(partitions[at].partition) +
                                  " begins at offset " + std::to_string(extents[at]->start) +
                                  " here, and at " + std::to_string(*starts[at]) +
                                  " at the source. To get these records, exclude the topic from "
                                  "--topics, delete it here, select it again, and recopy it"},
                       true});
  }
  return notes;
}

} // namespace lance::cluster::mirror
