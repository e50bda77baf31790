// The table of mirrors plans the commands of operators and the updates of tasks.
#include <algorithm>
#include <set>

#include "cluster/mirror/access_state.hpp"
#include "cluster/mirror/mirrors.hpp"
#include "cluster/mirror/mirrors_chunks.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "runtime/formats.hpp"
#include "wire/topic_names.hpp"

namespace lance::cluster::mirror {

namespace {

using mirror_plan = tl::expected<mirrors::planned_change, mirror_refusal>;

tl::unexpected<mirror_refusal> plan_refused(std::string sentence,
                                            errc code = errc::invalid_request) {
  return tl::unexpected{mirror_refusal{code, std::move(sentence)}};
}

mirror_plan plan_link_row(const mirrors& table, wire::mirror_link row) {
  if (auto flaw = flaw_of_link(row); !flaw.empty())
    return plan_refused(std::move(flaw));
  if (auto flaw = flaw_beside_links(table, row); !flaw.empty())
    return plan_refused(std::move(flaw));
  mirrors::planned_change planned;
  planned.entries.emplace_back(mirror_link_kept{std::move(row)});
  return planned;
}

mirror_plan plan_new_link(const mirrors& table, wire::mirror_link row, std::int64_t now_ms) {
  if (const auto* known = table.find_link(row.name)) {
    row.revision = known->revision;
    row.source_cluster = known->source_cluster;
    row.created_ms = known->created_ms;
    if (row == *known) // The client retries a request whose response was lost.
      return mirrors::planned_change{};
    return plan_refused("the link " + row.name + " exists already: change it with lnc mirror set");
  }
  if (table.links().size() >= wire::mirror_links_max)
    return plan_refused("a cluster has at most 16 links: see lnc mirror list");
  row.revision = 1;
  row.source_cluster.clear();
  row.created_ms = now_ms;
  return plan_link_row(table, std::move(row));
}

mirror_plan plan_link_settings(const mirrors& table, const wire::mirror_link& known,
                               wire::mirror_link row) {
  const bool is_outdated = row.revision != known.revision;
  row.revision = known.revision;
  row.source_cluster = known.source_cluster;
  row.created_ms = known.created_ms;
  if (row == known)
    return mirrors::planned_change{};
  if (is_outdated)
    return plan_refused("conflict: the link was changed by another request; try again",
                        errc::fenced);
  ++row.revision;
  return plan_link_row(table, std::move(row));
}

// A row whose topic was never created is marked as deleted, so that it ends with its link.
mirror_plan plan_link_removal(const mirrors& table, const std::string& link,
                              const metadata& topics) {
  mirrors::planned_change planned;
  for (const auto& [name, row] : table.topics()) {
    if (row->link != link || row->deleted)
      continue;
    if (topics.find(name) == nullptr) {
      auto gone = *row;
      ++gone.revision;
      gone.deleted = true;
      gone.step = wire::mirror_step::none;
      planned.entries.emplace_back(mirror_topic_kept{std::move(gone)});
    } else if (row->state != wire::mirror_state::own) {
      return plan_refused(
          "topic " + name + " is " + std::string{wire::to_text(row->state)} +
          ": take the link's topics over first, with lnc mirror cutover " + link +
          " '*' or lnc mirror failover " + link +
          " '*'. To give a copy up instead, exclude it from --topics and delete it");
    }
  }
  planned.entries.emplace_back(mirror_link_removed{link});
  return planned;
}

// A wildcard skips rows without a topic, except for a recopy. Otherwise the command would always
// fail after a deletion.
tl::expected<std::set<std::string>, mirror_refusal>
topics_selected(const mirrors& table, const wire::change_mirror_request& asked,
                const metadata& topics) {
  std::set<std::string> selected;
  std::vector<std::string> exclusions{"*"};
  for (const auto& pattern : asked.topics) {
    if (pattern.starts_with('!')) {
      exclusions.push_back(pattern);
      continue;
    }
    bool any = false;
    const auto select = [&](const wire::mirror_topic& row) {
      if (row.link != asked.link.name)
        return;
      selected.insert(row.name);
      any = true;
    };
    if (pattern.find('*') == std::string::npos) {
      if (const auto found = table.topics().find(pattern); found != table.topics().end())
        select(*found->second);
    } else {
      for (const auto& [name, row] : table.topics())
        if (wire::matches_patterns({&pattern, 1}, name) &&
            (asked.verb == wire::mirror_verb::recopy ||
             (!row->deleted && topics.find(name) != nullptr)))
          select(*row);
    }
    if (!any)
      return plan_refused("the link " + asked.link.name + " has no topic '" +
                              wire::mirror_text(pattern) + "': see lnc mirror status " +
                              asked.link.name,
                          errc::topic_not_found);
  }
  std::erase_if(selected,
                [&](const auto& name) { return !wire::matches_patterns(exclusions, name); });
  if (selected.empty())
    return plan_refused("the command selects no topic");
  return selected;
}

wire::mirror_error error_of_new_row(const wire::mirror_topic& row, const metadata& topics,
                                    std::size_t rows) {
  using wire::mirror_cause;
  if (topics.find(row.name) != nullptr)
    return {mirror_cause::name_exists, "this cluster has a topic with this name"};
  if (!wire::valid_topic_name(row.name) || wire::is_reserved_topic_name(row.name))
    return {mirror_cause::bad_answer, "no topic of this cluster can have this name"};
  if (rows >= topics_max)
    return {mirror_cause::local_failure, "the maximum number of topics is reached"};
  if (row.step != wire::mirror_step::none ||
      (row.state != wire::mirror_state::following && row.state != wire::mirror_state::stopped))
    return {mirror_cause::local_failure, "a new topic is following or stopped"};
  return {};
}

wire::mirror_error error_of_changed_row(const wire::mirror_topic& before,
                                        const wire::mirror_topic& row, const metadata& topics) {
  const auto refuse = [](std::string why) {
    return wire::mirror_error{wire::mirror_cause::local_failure, std::move(why)};
  };
  const auto place = [](const wire::mirror_topic& of) {
    return std::string{wire::to_text(of.state)} + "/" + std::string{wire::to_text(of.step)};
  };
  if (!may_follow(before, row))
    return refuse("a topic cannot go from " + place(before) + " to " + place(row));
  if (row.epoch_base < before.epoch_base)
    return refuse("the base of the epochs cannot fall");
  if (before.state != wire::mirror_state::sealing || row.state != wire::mirror_state::own)
    return {};
  // A partition that was added after the logs were sealed would still take the source's batches.
  const auto* known = topics.find(row.name);
  if (known == nullptr || row.partitions.size() != known->policy.partitions ||
      std::ranges::any_of(row.partitions, [](const auto& each) { return each.fork < 0; }))
    return refuse("each partition needs its fork");
  return {};
}

// The marks precede the rows, so no consumer finds a new topic before its offsets are known.
void plan_pending_offsets(const mirrors& table, const wire::mirror_link& link,
                          std::vector<mirror_entry>& entries) {
  std::vector<wire::mirror_mark> marks;
  for (const auto& entry : entries) {
    const auto* kept = std::get_if<mirror_topic_kept>(&entry);
    if (kept == nullptr || link.groups.empty())
      continue;
    const auto* before = table.find_topic(kept->row.name);
    if (before == nullptr ||
        (kept->row.step == wire::mirror_step::restoring && before->step != kept->row.step))
      marks.push_back({wire::mirror_mark_kind::offsets_pending, kept->row.name});
  }
  for (auto& some : in_entry_chunks(marks))
    entries.insert(entries.begin(), mirror_marks_changed{link.name, std::move(some), {}});
}

// Returns nothing if the row may be written.
std::optional<wire::mirror_error> refusal_of_mirror_row(const mirrors& table,
                                                        const wire::mirror_topic& row,
                                                        const metadata& topics,
                                                        std::size_t planned_rows) {
  const auto found = table.topics().find(row.name);
  const auto* before = found == table.topics().end() ? nullptr : found->second.get();
  if (before != nullptr && before->link != row.link)
    return wire::mirror_error{wire::mirror_cause::name_exists,
                              "another link has copied a topic with this name"};
  if (row.revision != (before == nullptr ? 0 : before->revision) + 1 || row.deleted ||
      (before != nullptr && before->deleted))
    return wire::mirror_error{wire::mirror_cause::none, "the row has changed meanwhile"};
  auto error = before == nullptr
                   ? error_of_new_row(row, topics, table.topics().size() + planned_rows)
                   : error_of_changed_row(*before, row, topics);
  return error.is_set() ? std::optional{std::move(error)} : std::nullopt;
}

} // namespace

mirror_refusal unknown_link(std::string_view name) {
  return {errc::unknown_member,
          "there is no link '" + wire::mirror_text(name) + "': see lnc mirror list"};
}

tl::expected<mirrors::planned_change, mirror_refusal>
mirrors::plan_change(const wire::change_mirror_request& asked, const metadata& topics,
                     std::int64_t now_ms, std::uint32_t formats) const {
  if (asked.verb == wire::mirror_verb::create)
    return plan_new_link(*this, asked.link, now_ms);
  const auto* link = find_link(asked.link.name);
  if (link == nullptr)
    return tl::unexpected{unknown_link(asked.link.name)};
  const bool is_upgraded = formats >= runtime::migration_level;
  const auto with_access_state = [&](planned_change change) {
    if (is_upgraded)
      plan_access_state(*this, *link, change.entries);
    return change;
  };
  if (asked.verb == wire::mirror_verb::set)
    return plan_link_settings(*this, *link, asked.link).map(with_access_state);
  if (asked.verb == wire::mirror_verb::remove)
    return plan_link_removal(*this, link->name, topics).map([&](planned_change change) {
      if (is_upgraded && !link->source_cluster.empty())
        plan_moved_marks(*this, link->name, former_link_of(link->source_cluster), change.entries);
      return change;
    });
  const auto selected = topics_selected(*this, asked, topics);
  if (!selected)
    return tl::unexpected{selected.error()};
  planned_change planned;
  for (const auto& name : *selected) {
    auto next = row_after_verb(*topics_.at(name), asked, topics.find(name) != nullptr, now_ms);
    if (!next)
      return plan_refused(std::move(next.error()));
    if (*next && is_upgraded && (*next)->step == wire::mirror_step::quieting)
      (*next)->state = (*next)->earlier; // Producers continue while the cut-over is prepared.
    if (*next)
      planned.entries.emplace_back(mirror_topic_kept{std::move(**next)});
    planned.answer.topics.push_back(name);
  }
  return with_access_state(std::move(planned));
}

tl::expected<std::vector<mirror_entry>, mirror_refusal>
mirrors::plan_update(const wire::mirror_update& asked, const metadata& topics,
                     std::vector<wire::mirror_note>& refused, std::uint32_t formats) const {
  const auto* link = find_link(asked.link);
  if (link == nullptr)
    return tl::unexpected{unknown_link(asked.link)};
  std::vector<mirror_entry> entries;
  if (!asked.source_cluster.empty() && asked.source_cluster != link->source_cluster) {
    if (!link->source_cluster.empty())
      return plan_refused("the link belongs to another source cluster", errc::fenced);
    auto row = *link;
    ++row.revision;
    row.source_cluster = asked.source_cluster;
    plan_moved_marks(*this, former_link_of(row.source_cluster), row.name, entries);
    entries.emplace_back(mirror_link_kept{std::move(row)});
  }
  for (auto& some : in_entry_chunks(asked.marked))
    entries.emplace_back(mirror_marks_changed{asked.link, std::move(some), {}});
  for (auto& some : in_entry_chunks(asked.unmarked))
    entries.emplace_back(mirror_marks_changed{asked.link, {}, std::move(some)});
  // Offsets from a deposed leader's task would never be removed, or overwrite the new leader's.
  auto saved = asked.saved;
  std::erase_if(saved, [&](const auto& each) {
    const auto* row = find_topic(each.topic);
    return row == nullptr || row->link != asked.link ||
           (row->step != wire::mirror_step::saving && row->step != wire::mirror_step::holding);
  });
  for (auto& some : in_entry_chunks(saved))
    entries.emplace_back(mirror_offsets_saved{std::move(some)});
  std::set<std::string> planned;
  for (auto row : asked.rows) {
    row.link = asked.link;
    if (auto why = refusal_of_mirror_row(*this, row, topics, planned.size()))
      refused.push_back({.subject = row.name, .error = std::move(*why)});
    else if (!planned.insert(row.name).second)
      return plan_refused("the update has two rows of topic " + row.name);
    else
      entries.emplace_back(mirror_topic_kept{std::move(row)});
  }
  if (formats >= runtime::migration_level) {
    plan_pending_offsets(*this, *link, entries);
    plan_access_state(*this, *link, entries);
  }
  return entries;
}

} // namespace lance::cluster::mirror
