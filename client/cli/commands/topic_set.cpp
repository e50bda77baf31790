#include "client/cli/commands/topic_set.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>

#include "client/admin/replica_change.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/retention_notice.hpp"
#include "client/cli/output/setting_notice.hpp"
#include "client/cli/output/topic_text.hpp"
#include "client/cli/output/waiting.hpp"
#include "client/cli/servers/compaction_look.hpp"

namespace lance::client::cli {

namespace {

// A follower that is away lags further and further; one that gets its records comes nearer.
bool comes_nearer(const wire::cluster_log& before, const wire::cluster_log& now) {
  return before.voters != now.voters || before.learners != now.learners ||
         std::ranges::any_of(now.lag, [&](const wire::follower_lag& each) {
           const auto known = std::ranges::find(before.lag, each.node, &wire::follower_lag::node);
           return known != before.lag.end() && each.batches < known->batches;
         });
}

class topic_setter {
 public:
  topic_setter(context& shared, const topic_change& wanted)
      : shared_(shared), wanted_(wanted), server_(shared.connection()),
        quick_(without_retries(shared.connection())) {}

  exit_code run() {
    look_at_losses();
    if (!wanted_.name.empty()) {
      set({.name = wanted_.name});
    } else {
      const auto topics = wanted_.policy.compact ? topics_to_switch() : server_.list_topics();
      if (!topics)
        return shared_.give_up(topics.error());
      for (const auto& topic : *topics)
        set(topic);
      tell_denied(topics->size());
    }
    await_replicas();
    return end_;
  }

 private:
  // `--all --compact` leaves out the topics whose compaction an operator has switched off.
  outcome<std::vector<wire::topic_info>> topics_to_switch() {
    auto topics = topics_with_compact_policy(server_);
    if (topics && *wanted_.policy.compact)
      std::erase_if(*topics, [](const auto& each) { return each.policy.compact.has_value(); });
    if (topics && topics->empty())
      shared_.notice("nothing was changed: no topic with cleanup.policy=compact waits for this");
    return topics;
  }

  void set(const wire::topic_info& topic) {
    if (wanted_.name.empty())
      before_ = topic.policy;
    if (wanted_.name.empty() && !wanted_.policy.settings.empty()) // The list has no settings.
      (void)server_.partitions(topic.name, before_);
    auto changed = quick_.set_topic(topic.name, wanted_.policy);
    bool waits = waits_for_replicas(server_, topic.name, wanted_.policy, changed);
    if (!changed && !waits && changed.error().retriable &&
        changed.error().code != errc::timed_out) {
      changed = server_.set_topic(topic.name, wanted_.policy);
      waits = waits_for_replicas(server_, topic.name, wanted_.policy, changed);
    }
    if (changed)
      tell(*changed);
    else if (waits)
      waiting_.push_back(topic);
    else if (wanted_.name.empty() && changed.error().code == errc::not_authorized)
      denied_.push_back(topic.name);
    else
      fail(shared_.give_up(changed.error()));
  }

  // Before anything is changed: what cannot be had again by changing it back.
  void look_at_losses() {
    admin server{impatient(shared_)};
    const auto& policy = wanted_.policy;
    if (!wanted_.name.empty() &&
        (policy.max_age_secs || policy.max_bytes || !policy.settings.empty() || policy.compact))
      (void)server.partitions(wanted_.name, before_);
    const auto cluster = policy.replicas ? server.describe_cluster({.topic = wanted_.name})
                                         : outcome<wire::cluster_description>{};
    if (!cluster)
      return;
    std::vector<std::string> fewer;
    std::set<std::string> seen;
    for (const auto& log : cluster->logs)
      if (!log.topic.empty() && log.replicas_wanted > *policy.replicas &&
          seen.insert(log.topic).second)
        fewer.push_back(log.topic);
    if (!fewer.empty())
      warn_of_loss(shared_, "all replicas of each partition but " +
                                std::to_string(*policy.replicas) + ", of " + some_of(fewer));
  }

  void tell(wire::topic_info topic, const std::string& how_many = {}) {
    if (!tell_of_deletion(shared_, topic, before_, wanted_.policy) && wanted_.spelled_out &&
        !topic.settings_hidden)
      shared_.notice("topic '" + topic.name + "': " + retention_text(topic.policy));
    tell_of_compaction(shared_, topic, before_, wanted_.policy);
    tell_of_ended_tiering(shared_, topic, before_, wanted_.policy);
    if (!wanted_.prints)
      return;
    tell_of_settings(shared_, topic, wanted_.policy.settings);
    topic.deletes.reset(); // told
    if (shared_.json)
      return shared_.io.out.put(
          printable_json(wire::encode_topic(topic, wire::topic_form::extended)) + "\n");
    const auto replicas = wanted_.policy.replicas.value_or(0);
    const auto text = ", " + std::to_string(replicas) + (replicas == 1 ? " replica" : " replicas");
    shared_.io.out.put("changed " + one_line(topic) + (replicas == 0 ? "" : text + how_many) +
                       "\n");
  }

  void fail(exit_code how) {
    end_ = end_ == exit_code::done || end_ == how ? how : exit_code::failed;
  }

  void tell_denied(std::size_t topics) {
    if (denied_.empty())
      return;
    const auto names = some_of(denied_);
    if (denied_.size() < topics)
      return shared_.notice("not changed, because you may not change them: " + names);
    shared_.complain("you may change none of the topics: " + names);
    fail(exit_code::refused);
  }

  // How many voters there are of those needed; a failure when none has come nearer for --timeout.
  auto look_at(const std::string& name) {
    return [this, name, before = std::vector<wire::cluster_log>{},
            until = deadline::after(shared_.patience())]() mutable -> outcome<move_state> {
      auto cluster = server_.describe_cluster({.topic = name});
      if (!cluster)
        return tl::unexpected{cluster.error()};
      move_state state;
      for (const auto& log : cluster->logs) {
        const std::size_t needed = wire::voters_needed(log.replicas_wanted);
        state.done += std::min(needed, log.voters.size());
        state.total += needed;
      }
      auto& logs = cluster->logs;
      if (!std::ranges::equal(before, logs, std::not_fn(comes_nearer)))
        until = deadline::after(shared_.patience());
      before = std::move(logs);
      if (!state.complete() && until.passed())
        return refuse(errc::timed_out,
                      "the topic is changed, but has only " + std::to_string(state.done) + " of " +
                          std::to_string(state.total) +
                          " replicas that it needs, and no node gets nearer: see lnc cluster "
                          "status. The change continues in the background",
                      {}, name);
      return state;
    };
  }

  // All of them are copied at the same time, so that most are complete when their turn comes.
  void await_replicas() {
    for (auto topic = waiting_.begin(); topic != waiting_.end(); ++topic) {
      if (!wanted_.wait) {
        tell_unfinished(*topic);
        continue;
      }
      const auto& name = topic->name;
      const auto waited = wait_until_done(shared_, "replicating " + name, look_at(name));
      if (waited == exit_code::done) {
        if (const auto changed = server_.set_topic(name, wanted_.policy))
          tell(*changed);
        else
          fail(shared_.give_up(changed.error()));
        continue;
      }
      fail(waited);
      std::vector<std::string> rest;
      std::transform(std::next(topic), waiting_.end(), std::back_inserter(rest),
                     [](const auto& each) { return each.name; });
      if (!rest.empty())
        shared_.complain("not waited for: " + some_of(rest));
      return;
    }
  }

  void tell_unfinished(wire::topic_info topic) {
    if (!wanted_.name.empty())
      if (const auto found = server_.find_topic(topic.name))
        topic = *found;
    if (wire::topic_info whole;
        server_.partitions(topic.name, whole)) { // The list has no settings.
      topic.policy = std::move(whole.policy);
      topic.settings_hidden = whole.settings_hidden;
    }
    tell(topic, " wanted");
    shared_.notice("topic '" + topic.name + "': its new replicas are completed in the background");
  }

  context& shared_;
  const topic_change& wanted_;
  admin server_;
  admin quick_;
  wire::topic_policy before_;             ///< of the topic that is being changed
  std::vector<wire::topic_info> waiting_; ///< for replicas
  std::vector<std::string> denied_;
  exit_code end_ = exit_code::done;
};

} // namespace

exit_code set_topics(context& shared, const topic_change& wanted) {
  return topic_setter{shared, wanted}.run();
}

} // namespace lance::client::cli
