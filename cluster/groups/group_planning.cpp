// How the next row of a group is made: group_coordinator::plan() and its steps, in their order.
#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "cluster/groups/assignor.hpp"
#include "cluster/groups/group_coordinator.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

namespace {

void free_place(group_place& place) {
  place.owner = nobody;
  place.since = 0;
}

topic_id topic_of(const group_place& place) noexcept {
  return place.at.topic;
}

std::set<topic_id> subscribed_topics(const group_row& row) {
  std::set<topic_id> topics;
  for (const auto& member : row.members)
    topics.insert(member.topics.begin(), member.topics.end());
  return topics;
}

} // namespace

// A member that joins right after another one has left gets its partitions at once, although they
// had just gone to a third one.
void group_coordinator::take_back_untold(group_row& next) {
  taken_back_.clear();
  for (auto& place : next.places)
    if (is_untold(place) && place.owner != place.target) {
      taken_back_.insert(place.at);
      free_place(place);
    }
}

bool group_coordinator::is_untold(const group_place& place) const {
  const auto owner = untold_.find(place.at);
  return owner != untold_.end() && owner->second == place.owner;
}

void group_coordinator::hand_over(group_row& next, std::uint64_t now_ns) {
  std::erase_if(untold_, [&](const auto& each) {
    const auto* place = next.find(each.first);
    return place == nullptr || place->owner != each.second;
  });
  for (auto& place : next.places)
    if (place.target != nobody && place.owner != place.target &&
        (place.owner == nobody || planted(plant::handed_over_at_once))) {
      place.owner = place.target;
      place.since = next.generation;
      if (now_ns >= only_one_from_ns_)
        untold_[place.at] = place.owner;
    }
}

// Sets all targets anew. Nobody's partitions change hands yet. Who was removed gets none.
void group_coordinator::choose_targets(group_row& next) const {
  std::vector<subscriber> members;
  std::set<topic_id> wanted;
  for (const auto& member : next.members) {
    auto& one = members.emplace_back();
    const auto at = sessions_.find(member.number);
    if (at != sessions_.end() && at->second.barred_ns != 0)
      continue;
    one.topics = member.topics;
    wanted.insert(member.topics.begin(), member.topics.end());
  }
  std::vector<topic_size> sizes;
  for (const auto& place : next.places) {
    if (!wanted.contains(place.at.topic))
      continue;
    if (sizes.empty() || sizes.back().topic != place.at.topic)
      sizes.push_back({place.at.topic, 0});
    ++sizes.back().partitions;
  }
  const auto index_of = [&](member_number number) {
    return static_cast<std::size_t>(next.find(number) - next.members.data());
  };
  if (!planted(plant::owners_forgotten))
    for (const auto& place : next.places)
      if (place.owner != nobody && !is_untold(place))
        members[index_of(place.owner)].owned.push_back(place.at);

  for (auto& place : next.places)
    place.target = nobody;
  const auto chosen = assign(next.strategy, sizes, members);
  for (std::size_t i = 0; i < chosen.size(); ++i)
    for (const auto& at : chosen[i])
      std::ranges::lower_bound(next.places, at, {}, &group_place::at)->target =
          next.members[i].number;
}

// A removal that the previous coordinator did not finish leaves a member without targets, and its
// row does not say so when another rebalance followed. A group that was classic may have places
// without a target.
bool group_coordinator::inherited_unfair(const group_row& row) const {
  const auto has_target = [&](const group_member& member) {
    return std::ranges::find(row.places, member.number, &group_place::target) != row.places.end();
  };
  if (std::ranges::all_of(row.members, has_target) &&
      std::ranges::count(row.places, nobody, &group_place::target) == 0)
    return false;
  auto fair = row;
  choose_targets(fair);
  return fair != row;
}

bool group_coordinator::anything_to_do(std::uint64_t now_ns) const noexcept {
  return look_again_ || !joining_.empty() || !released_.empty() ||
         std::ranges::any_of(sessions_, [&](const auto& one) { return one.second.ended(now_ns); });
}

bool group_coordinator::deleted(topic_id topic) const noexcept {
  return (topic < topics_->next || planted(plant::older_topics_believed)) &&
         !std::ranges::binary_search(topics_->sizes, topic, {}, &topic_size::topic);
}

// What owners let go, if they knew the present generation then.
void group_coordinator::free_released(group_row& next) const {
  for (const auto& one : released_) {
    const auto at = std::ranges::lower_bound(next.places, one.at, {}, &group_place::at);
    if (at != next.places.end() && at->at == one.at && at->owner == one.member &&
        at->target != one.member && one.generation == next.generation)
      free_place(*at);
  }
}

// A member of a known name takes the place of who had it, with all that is read there.
void group_coordinator::seat(group_row& next, const joining& one, std::vector<cause>& causes,
                             late_topics& late) const {
  const auto before = std::ranges::find(next.members, one.member.name, &group_member::name);
  // It names topics, and some of these names belong to other topics than before.
  if (before != next.members.end() && before->process == one.member.process &&
      std::ranges::any_of(before->topics, [&](topic_id each) { return deleted(each); }))
    for (const auto topic : one.member.topics)
      if (!std::ranges::binary_search(before->topics, topic))
        late.insert(topic);
  const auto replaced =
      before == next.members.end() ? sessions_.end() : sessions_.find(before->number);
  if (before == next.members.end()) {
    causes.push_back({rebalance_cause::member_joined, one.member.name});
  } else {
    if (replaced != sessions_.end() && replaced->second.barred_ns != 0) // it had no targets
      causes.push_back({rebalance_cause::member_joined, one.member.name});
    else if (before->topics != one.member.topics)
      causes.push_back({rebalance_cause::subscription_changed, one.member.name});
    for (auto& place : next.places) {
      if (place.owner == before->number)
        place.owner = one.member.number;
      if (place.target == before->number)
        place.target = one.member.number;
    }
    next.members.erase(before);
  }
  next.members.push_back(one.member);
  next.next_member = member_number{one.member.number.value + 1};
  next.strategy = one.strategy;
  next.reset = one.reset;
}

// Whose topic was deleted reads the one that has its name now.
void group_coordinator::follow_names(group_row& next, std::vector<cause>& causes,
                                     late_topics& late) const {
  bool changed = false;
  for (auto& member : next.members)
    for (auto& topic : member.topics)
      if (const auto now = topics_->successors.find(topic); now != topics_->successors.end()) {
        topic = now->second;
        late.insert(topic);
        changed = true;
      }
  if (!changed)
    return;
  for (auto& member : next.members) {
    std::ranges::sort(member.topics);
    member.topics.erase(std::ranges::unique(member.topics).begin(), member.topics.end());
  }
  causes.push_back({rebalance_cause::partitions_changed, {}});
}

// Whose session is over, and who was removed and has let go of all it had.
void group_coordinator::remove_ended(group_row& next, std::uint64_t now_ns,
                                     std::vector<cause>& causes) const {
  for (const auto& [number, one] : sessions_) {
    const auto at = std::ranges::find(next.members, number, &group_member::number);
    if (at == next.members.end())
      continue;
    const bool removed = one.barred_ns != 0;
    if (removed && !one.replaced)
      causes.push_back({one.end, at->name});
    const auto idle = [&] {
      return std::ranges::find(next.places, number, &group_place::owner) == next.places.end();
    };
    if (!one.ended(now_ns) && !(removed && idle()))
      continue;
    if (!removed)
      causes.push_back({one.end, at->name});
    next.members.erase(at);
    for (auto& place : next.places)
      if (place.owner == number)
        free_place(place);
  }
}

// A place for each partition of each topic that somebody subscribed to. Partitions never become
// fewer: who knows of fewer has not heard of the others yet.
void group_coordinator::fit_places(group_row& next, std::vector<cause>& causes) const {
  const auto wanted = subscribed_topics(next);
  bool changed = std::erase_if(next.places, [&](const group_place& place) {
                   return deleted(place.at.topic);
                 }) > 0;
  std::erase_if(next.places, [&](const group_place& place) {
    return place.owner == nobody && !wanted.contains(place.at.topic);
  });
  std::vector<group_place> fresh;
  for (const auto topic : wanted) {
    std::uint32_t count = 0;
    const auto known = std::ranges::lower_bound(topics_->sizes, topic, {}, &topic_size::topic);
    if (known != topics_->sizes.end() && known->topic == topic)
      count = known->partitions;
    const auto behind = std::ranges::upper_bound(next.places, topic, {}, topic_of);
    if (behind != next.places.begin() && topic_of(*std::prev(behind)) == topic)
      count = std::max(count, std::prev(behind)->at.partition + 1);
    for (std::uint32_t partition = 0; partition < count; ++partition)
      if (next.find({topic, partition}) == nullptr)
        fresh.push_back({{topic, partition}, nobody, nobody, 0});
  }
  changed = changed || !fresh.empty();
  next.places.insert(next.places.end(), fresh.begin(), fresh.end());
  std::ranges::sort(next.places, {}, &group_place::at);
  if (changed && causes.empty())
    causes.push_back({rebalance_cause::partitions_changed, {}});
}

// Partitions that came after the group had subscribed to their topic, and whole topics that did: a
// member would begin where the reset policy says, and nobody would read what was sent before. So
// their start is noted as the group's offset, before anybody gets them.
std::optional<group_entry> group_coordinator::note_starts(const group_row& next,
                                                          const late_topics& late) const {
  const auto* of = table_.find(group_);
  if (of == nullptr || next.reset == reset_policy::earliest)
    return std::nullopt;
  const auto& offsets = of->offsets;
  // The group read this topic, and had no such partition.
  const auto came_later = [&](topic_partition at) {
    if (late.contains(at.topic))
      return true;
    const auto known = std::ranges::lower_bound(of->row.places, topic_partition{at.topic, 0}, {},
                                                &group_place::at);
    if (known != of->row.places.end() && known->at.topic == at.topic)
      return true;
    const auto behind = offsets.upper_bound({at.topic, ~std::uint32_t{0}});
    return behind != offsets.begin() && std::prev(behind)->first.topic == at.topic &&
           std::prev(behind)->first < at;
  };
  std::vector<partition_offset> starts;
  for (const auto& place : next.places)
    if (starts.size() < commit_offsets_max && of->row.find(place.at) == nullptr &&
        !offsets.contains(place.at) && came_later(place.at)) {
      partition_offset start{place.at, byte_offset{0}};
      start.record = record_number{0};
      start.noted = true;
      starts.push_back(std::move(start));
    }
  auto entry = starts.empty() ? fail(errc::invalid_request)
                              : table_.plan_set_offsets(group_, starts); // or there is no room
  return entry ? std::optional{*std::move(entry)} : std::nullopt;
}

std::optional<group_entry> group_coordinator::plan(std::uint64_t now_ns) {
  if (planned_ || noting_ || !topics_ || !anything_to_do(now_ns))
    return std::nullopt;
  const auto* known = row();
  group_row next;
  next.name = group_;
  if (known != nullptr)
    next = *known;

  std::vector<cause> causes;
  late_topics late;
  free_released(next);
  for (const auto& one : joining_)
    seat(next, one, causes, late);
  follow_names(next, causes, late);
  remove_ended(next, now_ns, causes);
  fit_places(next, causes);
  if (auto starts = note_starts(next, late)) {
    noting_ = true;
    return starts; // and the same again, with them
  }
  if (std::exchange(inherited_, false) && causes.empty() && inherited_unfair(next))
    causes.push_back({rebalance_cause::partitions_changed, {}});
  if (!causes.empty()) {
    ++next.generation;
    next.cause = causes.front().why;
    next.cause_member = causes.front().member;
    choose_targets(next);
  }
  take_back_untold(next);
  hand_over(next, now_ns);

  for (auto& [number, one] : sessions_)
    one.replaced = one.barred_ns != 0;
  joining_.clear();
  released_.clear();
  look_again_ = false;
  if (known == nullptr ? next.members.empty() : next == *known)
    return std::nullopt;
  for (auto& [why, member] : causes) {
    recent_.push_back({now_ns, next.generation, why, std::move(member)});
    if (recent_.size() > recent_rebalances_max)
      recent_.pop_front();
  }
  ++next.revision;
  planned_ = next;
  return group_changed{std::move(next)};
}

} // namespace lance::cluster
