#include "cluster/mirror/grant_plan.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "cluster/mirror/catalog_acls.hpp"
#include "runtime/check.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::size_t grant_notes_max = 100;

bool is_shared(std::string_view principal) noexcept {
  return principal == "User:*" || principal.starts_with("Group:");
}

class grant_planner {
 public:
  explicit grant_planner(const grant_state& state) : state_(state) {
    // An application that has moved may have created topics here, under the rights that it brought.
    if (!state.forked.empty() || state.has_ended)
      std::ranges::merge(state.forked, state.others, std::back_inserter(frozen_));
    for (const auto& each : state.present) {
      if (!is_denial(each) && !topics_under(each, state.forked).empty())
        moved_.insert(grantee_of(each));
      if (!is_denial(each) && !topics_under(each, state.following).empty())
        moving_.insert(grantee_of(each));
      if (makes_administrator(each))
        administrators_.insert(grantee_of(each));
    }
    for (const auto& each : state.at_source)
      if (has_pattern(each) || std::holds_alternative<rule_grant>(each))
        wider_.emplace(grantee_of(each), &each);
    for (const auto& each : state.shown_as_acls)
      if (has_pattern(each) && !is_denial(each))
        wider_.emplace(grantee_of(each), &each);
    for (const auto& each : state.at_source)
      if (is_denial(each) && !is_on_topics(each) && !state.present.contains(each) &&
          is_frozen(each))
        lacking_denials_.insert(is_shared(grantee_of(each)) ? "User:*" : grantee_of(each));
  }

  grant_plan run() {
    for (const auto& each : state_.at_source)
      follow(each);
    for (const auto& each : state_.present)
      if (!state_.at_source.contains(each))
        review(each);
    for (const auto& each : wanted_) {
      const bool is_present = state_.present.contains(each);
      if (!is_present)
        plan_.added.push_back(each);
      if (!state_.marked.contains(each) && (!is_present || is_adopted(each)))
        plan_.marked.push_back(each);
    }
    for (const auto& each : state_.marked) {
      if (wanted_.contains(each) || was_revoked_here(each))
        continue;
      plan_.unmarked.push_back(each);
      if (state_.present.contains(each))
        plan_.removed.push_back(each);
    }
    LANCE_CHECK(std::ranges::none_of(plan_.added, makes_administrator));
    shorten_notes();
    return std::move(plan_);
  }

 private:
  // An earlier link may have left the grant. One that serves other topics stays the operator's.
  [[nodiscard]] bool is_adopted(const grant& one) const {
    return !administrators_.contains(grantee_of(one)) &&
           (!is_on_topics(one) || (!topics_under(one, state_.following).empty() &&
                                   topics_under(one, state_.others).empty()));
  }

  // Rights on groups and transactional ids belong to an application, which has moved if it has
  // rights on a forked topic.
  [[nodiscard]] bool is_frozen(const grant& one) const {
    if (is_on_topics(one))
      return !topics_under(one, frozen_).empty() ||
             (state_.has_ended &&
              (has_pattern(one) || topics_under(one, state_.following).empty()));
    const auto grantee = grantee_of(one);
    return state_.has_ended || moved_.contains(grantee) || moved_.contains("User:*") ||
           (is_shared(grantee) && !moved_.empty());
  }

  // Returns true if a prefix, a wildcard or a rule of the source says what this literal ACL says.
  [[nodiscard]] bool source_implies(const grant& one) const {
    if (state_.shown_as_acls.contains(one) && !is_denial(one))
      return true;
    const auto* entry = std::get_if<wire::acl>(&one);
    if (entry == nullptr || !is_on_topics(one) || has_pattern(one))
      return false;
    const auto same = wider_.equal_range(entry->principal);
    return std::any_of(same.first, same.second, [&](const auto& each) {
      return !topics_under(*each.second, {&entry->name, 1}).empty() &&
             std::ranges::contains(narrowed_to(*each.second, entry->name), *entry);
    });
  }

  // A DENY that is withheld may be the exception to a new ALLOW.
  [[nodiscard]] bool needs_denial(const std::string& grantee) const {
    return lacking_denials_.contains(grantee) || lacking_denials_.contains("User:*") ||
           (is_shared(grantee) && !lacking_denials_.empty());
  }

  // The mark stays, so that the next wave does not bring the right back.
  [[nodiscard]] bool was_revoked_here(const grant& one) const {
    return !state_.forked.empty() && !is_on_topics(one) && !is_denial(one) &&
           state_.marked.contains(one) && state_.at_source.contains(one) &&
           !state_.present.contains(one);
  }

  void want_on(const grant& one, std::span<const std::string> topics) {
    for (const auto topic : topics_under(one, topics))
      for (auto& entry : narrowed_to(one, topic))
        wanted_.insert(std::move(entry));
  }

  // The grant would open a topic of another source, so literal ACLs replace it.
  void confine(const grant& one) {
    want_on(one, state_.following);
    if (state_.present.contains(one) && state_.marked.contains(one))
      want_on(one, frozen_);
    if (has_pattern(one) && !state_.present.contains(one))
      plan_.notes.push_back(
          {"acls",
           {.detail = "a prefixed or * right of " + wire::mirror_text(grantee_of(one), 255) +
                      " is copied only for this link's topics, because it also matches a topic of "
                      "another source"}});
  }

  void follow(const grant& one) {
    if (was_revoked_here(one)) {
      if (!state_.has_ended)
        plan_.notes.push_back({"acls",
                               {.detail = "a right of " + wire::mirror_text(grantee_of(one), 255) +
                                          " on groups or transactional ids was removed only here, "
                                          "and is not copied again"}});
      return;
    }
    const bool admits_application = !is_on_topics(one) && !is_denial(one) && !state_.has_ended;
    if (admits_application && !state_.present.contains(one) && needs_denial(grantee_of(one))) {
      plan_.notes.push_back(
          {"acls",
           {.detail =
                "a new right of " + wire::mirror_text(grantee_of(one), 255) +
                " on groups or transactional ids waits until the source's DENYs are repeated here"},
           true});
      return;
    }
    if (!is_denial(one) && !state_.has_ended && !topics_under(one, state_.foreign).empty())
      return confine(one);
    if (state_.present.contains(one) || admits_application || !is_frozen(one)) {
      wanted_.insert(one);
      return;
    }
    want_on(one, state_.following);
    if (is_denial(one))
      note("the source has a DENY that does not hold for what has moved here. To repeat it", one,
           true);
  }

  void review(const grant& one) {
    if (wanted_.contains(one))
      return;
    if (!state_.marked.contains(one))
      return report_difference(one);
    if (!is_frozen(one))
      return;
    if (topics_under(one, state_.following).empty() || state_.shown_as_acls.contains(one))
      return keep(one);
    for (const auto topic : topics_under(one, frozen_))
      for (auto& entry : narrowed_to(one, topic))
        if (!state_.present.contains(entry))
          keep(std::move(entry));
  }

  void keep(const grant& one) {
    if (!wanted_.insert(one).second || is_denial(one))
      return;
    if (!source_implies(one))
      note("the source has revoked a right that still holds here. To repeat that", one, false);
    else if (state_.compares_rules && !is_on_topics(one) && !state_.at_source.contains(one))
      note("an ACL that was copied from a rule allows more than the rule, such as deleting "
           "groups. When lnc acl list shows the rule here, remove the ACL",
           one, false);
  }

  // Returns the name or pattern of a grant that is only for topics which the link may copy later.
  [[nodiscard]] std::optional<std::string_view> later_topic(const grant& one) const {
    const auto* entry = std::get_if<wire::acl>(&one);
    const auto& name = entry != nullptr ? entry->name : std::get<rule_grant>(one).pattern;
    if (!is_on_topics(one) || !state_.forked.empty() || state_.has_ended ||
        !wire::matches_patterns(state_.patterns, name) ||
        !topics_under(one, state_.others).empty() || !topics_under(one, state_.foreign).empty())
      return std::nullopt;
    return name;
  }

  // Kafka has no rules, so those here stand for what it does not show, such as its super users.
  void report_difference(const grant& one) {
    auto topics = topics_under(one, state_.following);
    if (const auto later = is_denial(one) ? std::nullopt : later_topic(one))
      topics.push_back(*later);
    const auto* entry = std::get_if<wire::acl>(&one);
    const bool is_of_application = !is_on_topics(one) &&
                                   (entry == nullptr || is_copied_resource(entry->resource)) &&
                                   moving_.contains(grantee_of(one)) && !is_frozen(one);
    if ((topics.empty() && !is_of_application) || source_implies(one) ||
        administrators_.contains(grantee_of(one)) ||
        (std::holds_alternative<rule_grant>(one) && !state_.compares_rules))
      return;
    note(std::string{is_denial(one) ? "a DENY" : "a right"} + " on " +
             std::string{topics.empty() ? "a group or transactional id" : topics.front()} +
             " holds only here. Add it at the source, or remove it",
         one, false);
    plan_.notes.back().blocks = true;
  }

  // A command that was cut or changed would mean something else.
  void note(const std::string& sentence, const grant& one, bool adds) {
    auto text = sentence + ": " + grant_command(one, adds);
    if (wire::mirror_text(text) != text)
      text = sentence + ", look at the ACLs of " + wire::mirror_text(grantee_of(one), 255);
    plan_.notes.push_back({"acls", {.detail = std::move(text)}});
  }

  void shorten_notes() {
    auto& notes = plan_.notes;
    std::ranges::stable_partition(notes, &wire::mirror_note::blocks);
    notes.erase(std::unique(notes.begin(), notes.end()), notes.end());
    if (notes.size() <= grant_notes_max)
      return;
    const auto more = std::to_string(notes.size() - grant_notes_max);
    notes.resize(grant_notes_max);
    notes.push_back({"acls", {.detail = more + " more differences are shown after these"}});
  }

  const grant_state& state_;
  std::vector<std::string> frozen_;
  std::set<std::string> moved_;  ///< Principals with a right on a forked topic.
  std::set<std::string> moving_; ///< Principals with a right on a topic that follows.
  std::set<std::string> administrators_;
  std::set<std::string> lacking_denials_;
  std::multimap<std::string, const grant*> wider_; ///< The source's patterns, by principal.
  std::set<grant> wanted_;
  grant_plan plan_;
};

} // namespace

grant_plan plan_grants(const grant_state& state) {
  return grant_planner{state}.run();
}

} // namespace lance::cluster::mirror
