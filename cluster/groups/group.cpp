#include "cluster/groups/group.hpp"

#include <algorithm>

namespace lance::cluster {

std::string_view name_of(rebalance_cause cause) noexcept {
  switch (cause) {
  case rebalance_cause::none:
    break;
  case rebalance_cause::member_joined:
    return "member_joined";
  case rebalance_cause::member_left:
    return "member_left";
  case rebalance_cause::session_ended:
    return "session_ended";
  case rebalance_cause::member_removed:
    return "member_removed";
  case rebalance_cause::subscription_changed:
    return "subscription_changed";
  case rebalance_cause::partitions_changed:
    return "partitions_changed";
  }
  return "none";
}

const group_member* group_row::find(member_number number) const noexcept {
  const auto at = std::ranges::lower_bound(members, number, {}, &group_member::number);
  return at == members.end() || at->number != number ? nullptr : &*at;
}

const group_member* group_row::find(std::string_view member) const noexcept {
  const auto at = std::ranges::find(members, member, &group_member::name);
  return at == members.end() ? nullptr : &*at;
}

row_form group_row::form() const noexcept {
  const auto is_wide = [](const auto& one) { return one.topics.size() > narrow_member_topics_max; };
  return std::ranges::any_of(members, is_wide) ? row_form::wide : row_form::narrow;
}

const classic_member* classic_row::find(std::string_view id) const noexcept {
  const auto at = std::ranges::find(members, id, &classic_member::id);
  return at == members.end() ? nullptr : &*at;
}

const group_place* group_row::find(topic_partition at) const noexcept {
  const auto place = std::ranges::lower_bound(places, at, {}, &group_place::at);
  return place == places.end() || place->at != at ? nullptr : &*place;
}

} // namespace lance::cluster
