// What the coordinators of consumer groups, and the networks, know of topics: names, partitions and
// their logs, as the metadata actor reports them. Plain; one thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/messages/group_messages.hpp"
#include "actors/messages/tables_status.hpp"
#include "cluster/groups/group_coordinator.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

class mirror_view;

struct known_topic {
  std::string name;
  std::vector<log_id> logs; ///< by partition; those that have a place
  batch_rules rules{};
};

class topic_directory {
 public:
  /// Without logs: it has been deleted, or has none yet.
  void put(topic_id id, known_topic topic) {
    if (const auto known = topics_.find(id); known != topics_.end())
      by_name_.erase(known->second.name);
    by_name_[topic.name] = id;
    topics_[id] = std::move(topic);
  }
  void remove(topic_id id) {
    if (const auto known = topics_.find(id); known != topics_.end()) {
      by_name_.erase(known->second.name);
      former_[id] = std::move(known->second.name);
      topics_.erase(known);
      if (former_.size() > former_max)
        former_.erase(former_.begin());
    }
  }
  void clear() {
    while (!topics_.empty())
      remove(topics_.begin()->first);
  }
  void take(topics_seen what) {
    if (what.all)
      clear();
    for (auto& each : what.list)
      if (each.name.empty())
        remove(each.id);
      else
        put(each.id, {std::move(each.name), std::move(each.logs), each.rules});
    set_next(what.next);
  }
  /// In the order of their names.
  [[nodiscard]] const std::map<std::string, topic_id, std::less<>>& names() const noexcept {
    return by_name_;
  }
  /// Topics below this that are not here were deleted.
  void set_next(topic_id next) noexcept { next_ = next; }

  /// The lease says whether a topic that is not here may exist. Without one the topics are current.
  void set_lease(const tables_lease& lease) noexcept { lease_ = lease; }
  [[nodiscard]] const tables_lease& lease() const noexcept { return lease_; }

  void set_mirrors(std::shared_ptr<const mirror_view> view) noexcept { mirrors_ = std::move(view); }
  /// The view is null on a node that never had a mirror. A coroutine copies the pointer.
  [[nodiscard]] const std::shared_ptr<const mirror_view>& mirrors() const noexcept {
    return mirrors_;
  }

  [[nodiscard]] const known_topic* find(topic_id id) const {
    const auto known = topics_.find(id);
    return known == topics_.end() ? nullptr : &known->second;
  }
  [[nodiscard]] std::optional<topic_id> find(std::string_view name) const {
    const auto known = by_name_.find(name);
    return known == by_name_.end() ? std::nullopt : std::optional{known->second};
  }
  [[nodiscard]] std::string name_of(topic_id id) const {
    const auto* known = find(id);
    return known == nullptr ? std::string{} : known->name;
  }
  [[nodiscard]] std::optional<log_id> log_of(cluster::topic_partition at) const {
    const auto* known = find(at.topic);
    if (known == nullptr || at.partition >= known->logs.size())
      return std::nullopt;
    return known->logs[at.partition];
  }
  [[nodiscard]] bool deleted(topic_id id) const { return id < next_ && find(id) == nullptr; }
  /// Returns an empty text unless this node has seen the topic and its deletion.
  [[nodiscard]] std::string former_name_of(topic_id id) const {
    const auto before = former_.find(id);
    return before == former_.end() ? std::string{} : before->second;
  }
  /// Of a deleted topic: the one that has its name now.
  [[nodiscard]] std::optional<topic_id> successor_of(topic_id id) const {
    const auto before = former_.find(id);
    return before == former_.end() || find(id) != nullptr ? std::nullopt : find(before->second);
  }
  /// Of these topics, for a group that reads no others.
  [[nodiscard]] cluster::known_topics of(const std::set<topic_id>& wanted) const {
    cluster::known_topics some{{}, next_, {}};
    for (const auto id : wanted)
      if (const auto* known = find(id); known != nullptr)
        some.sizes.push_back({id, static_cast<std::uint32_t>(known->logs.size())});
      else if (const auto now = successor_of(id); now && wanted.contains(*now))
        some.successors.emplace(id, *now);
    return some;
  }

 private:
  /// Names of so many deleted topics are remembered: members subscribe by name, and the table of
  /// groups knows numbers.
  static constexpr std::size_t former_max = 10'000;

  std::map<topic_id, known_topic> topics_;
  std::map<std::string, topic_id, std::less<>> by_name_;
  std::map<topic_id, std::string> former_; ///< deleted since this node began
  topic_id next_{};
  std::shared_ptr<const mirror_view> mirrors_;
  tables_lease lease_{.granted = tables_status::current};
};

} // namespace lance::actors
