#include "cluster/mirror/group_moves.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/mirror/group_offsets.hpp"
#include "cluster/mirror/group_settings.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "cluster/mirror/takeover_source.hpp"
#include "runtime/shell_word.hpp"
#include "wire/group_commands.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::size_t group_release_slice = 1'000;
/// A stable OffsetFetch fails briefly while a transaction commits offsets of the group. The last
/// attempt does not require stable offsets, because a busy group may never have them.
constexpr int group_release_tries = 5;

wire::mirror_group_change group_release_of(std::string group) {
  return {.group = std::move(group), .verb = wire::mirror_group_verb::release};
}

// Releases those of the groups that read one of the topics at the source or are in `readers`, and
// takes them out of that set.
call_result<> group_release_with_offsets(const wire::mirror_link& link,
                                         const std::set<std::string_view>& topics,
                                         std::span<const std::string> groups,
                                         std::set<std::string>& readers, source_cluster& source,
                                         target_cluster& target) {
  auto responses = source.group_offsets(groups, true);
  std::vector<wire::mirror_group_change> changes;
  std::vector<std::vector<wire::mirror_offset>> offsets;
  for (std::size_t at = 0; at < groups.size(); ++at) {
    auto& response = responses[at];
    const bool is_reader = readers.contains(groups[at]);
    for (int tries = 1; !response && is_reader && tries < group_release_tries; ++tries)
      response = std::move(
          source.group_offsets(groups.subspan(at, 1), tries + 1 < group_release_tries).front());
    if (!response && is_reader)
      return tl::unexpected{response.error()};
    if (!response || (!is_reader && std::ranges::none_of(*response, [&](const auto& each) {
          return topics.contains(each.topic);
        })))
      continue;
    readers.erase(groups[at]);
    changes.push_back(group_release_of(groups[at]));
    offsets.push_back(*std::move(response));
  }
  if (changes.empty())
    return {};
  std::vector<std::string> names;
  for (const auto& each : changes)
    if (wire::valid_group_name(each.group))
      names.push_back(each.group);
  // A group moves also without its newest settings. Status has named a lasting cause before.
  (void)copy_group_settings(link.name, names, source, target);
  const auto tables = target.tables();
  auto fitted = fit_group_offsets(link, *tables, source, target, offsets);
  for (std::size_t at = 0; at < changes.size(); ++at) {
    changes[at] = copy_of(changes[at].group, std::move(fitted[at]), *tables, false);
    changes[at].verb = wire::mirror_group_verb::release;
  }
  return send_group_changes(link.name, target, std::move(changes)).map([](const auto&) {});
}

class group_rollback {
 public:
  group_rollback(const wire::mirror_link& link, const std::string& group, source_cluster& source,
                 target_cluster& target)
      : link_(link), group_(group), source_(source), target_(target), tables_(target.tables()) {}

  /// Returns the number of offsets committed at the source. An error with the cause `none` means
  /// that a precondition is not met.
  call_result<std::size_t> run(const std::vector<std::string>& topics) {
    if (!wire::valid_group_name(group_))
      return refusal("this is not the name of a consumer group");
    auto here = inspect();
    // The group may have run at the source since it last ran here, and that must not be undone.
    if (here)
      here = require_stopped(*here)
                 .and_then([this] { return merge(wire::mirror_group_verb::copy); })
                 .and_then([this] { return inspect(); });
    auto offsets = here.and_then([&](const auto&) {
      return target_.offsets_of_groups({&group_, 1}, topics);
    });
    if (!offsets)
      return tl::unexpected{offsets.error()};
    std::erase_if(*offsets, [&](const auto& each) { return each.offset < 0; });
    if (offsets->empty())
      return refusal("it has no offsets in the topics of this link");
    std::set<std::pair<std::string_view, std::uint32_t>> copied;
    for (const auto& each : here->merged.front().copied)
      copied.emplace(each.topic, each.partition);
    std::erase_if(*offsets, [&](const auto& each) {
      return copied.contains({each.topic, each.partition});
    });
    auto done = offsets->empty()
                    ? call_result<>{}
                    : fit_to_source(*offsets).and_then([&] { return source_.commit(*offsets); });
    return done.and_then([this] { return merge(wire::mirror_group_verb::restore); }).map([&] {
      return offsets->size();
    });
  }

  /// Returns a topic outside the link in which the group has offsets here, or an empty text.
  std::string other_topic(const std::vector<std::string>& topics) {
    auto others = target_.topic_names().value_or(std::vector<std::string>{});
    std::erase_if(others,
                  [&](const auto& each) { return std::ranges::binary_search(topics, each); });
    std::ranges::sort(others);
    const auto offsets = target_.offsets_of_groups({&group_, 1}, others);
    return offsets && !offsets->empty() ? offsets->front().topic : std::string{};
  }

 private:
  static tl::unexpected<wire::mirror_error> refusal(const std::string& why) {
    return failed_with(wire::mirror_cause::none, why);
  }

  call_result<wire::mirror_groups_state> inspect() {
    const wire::mirror_group_change change{.group = group_, .merges = true};
    auto state = target_.change_groups(link_.name, {&change, 1});
    if (state && state->merged.size() != 1)
      return failed_with(wire::mirror_cause::local_failure, "its coordinator does not describe it");
    return state;
  }

  call_result<> require_stopped(const wire::mirror_groups_state& here) {
    if (!here.merged.front().is_idle)
      return refusal("it has members or an open transaction here. Stop it, and repeat the command");
    return source_.members({&group_, 1}).front().and_then([](std::uint32_t count) -> call_result<> {
      if (count > 0)
        return refusal(
            "it has members at the source, which continue from the offsets there. Stop them first");
      return {};
    });
  }

  call_result<> merge(wire::mirror_group_verb verb) {
    if (tables_->table.link_of_group(group_) != tables_->table.find_link(link_.name))
      return {};
    const auto offsets = source_.group_offsets({&group_, 1}, true).front();
    if (!offsets)
      return tl::unexpected{offsets.error()};
    auto fitted = fit_group_offsets(link_, *tables_, source_, target_, {&*offsets, 1});
    if (fitted.front().offsets.empty()) // A mistyped name must not become a group.
      return {};
    auto change = copy_of(group_, std::move(fitted.front()), *tables_, true);
    change.verb = verb;
    change.empty_at_source = true;
    return send_group_changes(link_.name, target_, {std::move(change)}).map([](const auto&) {});
  }

  // An offset is valid at the source only while both logs have the same records below it.
  call_result<> fit_to_source(std::vector<wire::mirror_offset>& offsets) {
    std::set<std::string> topics;
    for (const auto& each : offsets)
      topics.insert(each.topic);
    const auto catalog = source_.catalog(std::vector<std::string>{topics.begin(), topics.end()});
    for (auto& each : offsets) {
      const auto* row = tables_->table.find_topic(each.topic);
      if (row == nullptr || row->error.cause == wire::mirror_cause::recreated)
        return refusal("the source has another topic with the name " + each.topic);
      if (const auto there = find_source_topic(catalog, *row); !there)
        return refusal(each.topic + ": " + there.error().detail);
      const auto place = each.partition < row->partitions.size() ? row->partitions[each.partition]
                                                                 : wire::mirror_fork{};
      if (row->is_forked() && each.offset > std::max<std::int64_t>(place.fork, 0))
        return refusal("it has read records of " + each.topic +
                       " that only this cluster has. This returns them, and the offsets: " +
                       runtime::lnc_command("mirror return", {link_.name, each.topic}));
      if (row->error.cause == wire::mirror_cause::truncated && place.parted >= 0)
        each.offset = std::min(each.offset, place.parted);
    }
    return require_records(offsets);
  }

  // The source would reset the group, by default to the end.
  call_result<> require_records(const std::vector<wire::mirror_offset>& offsets) {
    std::vector<source_partition> partitions;
    partitions.reserve(offsets.size());
    for (const auto& each : offsets)
      partitions.push_back({each.topic, each.partition});
    const auto starts = source_.offsets(partitions, source_position::start, 0);
    for (std::size_t at = 0; at < offsets.size(); ++at) {
      if (!starts[at])
        return tl::unexpected{starts[at].error()};
      if (offsets[at].offset < *starts[at])
        return refusal("the source no longer has its offset " + std::to_string(offsets[at].offset) +
                       " in " + offsets[at].topic + "/" + std::to_string(offsets[at].partition) +
                       ". Let it read here up to offset " + std::to_string(*starts[at]) +
                       ", or reset it to that");
    }
    return {};
  }

  const wire::mirror_link& link_;
  const std::string& group_;
  source_cluster& source_;
  target_cluster& target_;
  std::shared_ptr<const mirror_tables> tables_;
};

} // namespace

call_result<wire::mirror_survey> roll_back_groups(const wire::mirror_link& link,
                                                  std::span<const std::string> groups,
                                                  source_cluster& source, target_cluster& target) {
  const auto tables = target.tables();
  std::vector<std::string> topics;
  for (const auto& [name, row] : tables->table.topics())
    if (row->link == link.name && tables->topics.contains(name))
      topics.push_back(name);
  wire::mirror_survey done{.source_cluster = link.source_cluster};
  for (const auto& group : groups) {
    group_rollback rollback{link, group, source, target};
    const auto count = rollback.run(topics);
    auto& note = done.notes.emplace_back(wire::mirror_note{wire::mirror_text("group " + group)});
    note.blocks = !count;
    done.groups += count ? 1U : 0U;
    if (!count)
      note.error = count.error();
    else if (*count == 0)
      note.error.detail = "the source has its newest offsets already";
    else
      note.error.detail = "committed " + std::to_string(*count) +
                          (*count == 1 ? " offset" : " offsets") + " at the source";
    if (const auto other = count ? rollback.other_topic(topics) : std::string{}; !other.empty())
      note.error.detail += ". It also reads " + other + ", whose records and offsets stay here";
  }
  return done;
}

call_result<> release_groups(const std::string& link, std::span<const std::string> topics,
                             source_cluster* source, target_cluster& target) {
  const auto tables = target.tables();
  const auto* settings = tables->table.find_link(link);
  if (settings == nullptr || settings->groups.empty())
    return {};
  const auto is_of_link = [&](const std::string& group) {
    return tables->table.link_of_group(group) == settings;
  };
  std::set<std::string> readers;
  std::vector<std::string> ascending{topics.begin(), topics.end()};
  std::ranges::sort(ascending);
  const auto offsets = target.group_offsets_in(ascending);
  if (!offsets)
    return tl::unexpected{offsets.error()};
  for (const auto& each : *offsets)
    if (is_of_link(each.group))
      readers.insert(each.group);
  if (source != nullptr) {
    auto listed = source->groups();
    if (!listed)
      return tl::unexpected{listed.error()};
    std::erase_if(*listed, [&](const std::string& group) { return !is_of_link(group); });
    const std::set<std::string_view> taken{topics.begin(), topics.end()};
    for (std::span<const std::string> left{*listed}; !left.empty();) {
      const auto some = left.first(std::min(left.size(), group_release_slice));
      if (auto done = group_release_with_offsets(*settings, taken, some, readers, *source, target);
          !done)
        return done;
      left = left.subspan(some.size());
    }
  }
  if (readers.empty())
    return {};
  std::vector<wire::mirror_group_change> changes;
  changes.reserve(readers.size());
  for (const auto& group : readers)
    changes.push_back(group_release_of(group));
  return target.change_groups(link, changes).map([](const auto&) {});
}

} // namespace lance::cluster::mirror
