#include "cluster/mirror/grant_plan.hpp"

#include <algorithm>
#include <map>
#include <random>

#include <catch2/catch.hpp>

#include "cluster/security/access.hpp"

namespace lance::cluster::mirror::grant_plan_test {

using grants = std::set<grant>;

/// A name such as `a*` gives a prefixed ACL.
wire::acl reader(std::string name, const std::string& user = "ann", bool denies = false) {
  const bool is_prefix = name.size() > 1 && name.ends_with('*');
  if (is_prefix)
    name.pop_back();
  return {.resource = wire::acl_resource::topic,
          .pattern = is_prefix ? wire::acl_pattern::prefixed : wire::acl_pattern::literal,
          .name = name,
          .principal = "User:" + user,
          .operation = wire::acl_operation::read,
          .permission = denies ? wire::acl_permission::deny : wire::acl_permission::allow};
}

wire::acl group_reader(const std::string& user) {
  auto entry = reader("billing", user);
  entry.resource = wire::acl_resource::group;
  return entry;
}

/// This model of an authorizer shares no code with the plan.
bool may_read(const grants& all, const std::string& user, const std::string& topic) {
  bool allowed = false;
  for (const auto& each : all) {
    if (const auto* rule = std::get_if<rule_grant>(&each)) {
      const bool applies =
          rule->pattern.ends_with('*')
              ? topic.starts_with(rule->pattern.substr(0, rule->pattern.size() - 1))
              : topic == rule->pattern;
      allowed =
          allowed || (applies && (rule->identity == "*" || rule->identity == "token:" + user));
      continue;
    }
    const auto& entry = std::get<wire::acl>(each);
    const bool applies = entry.pattern == wire::acl_pattern::prefixed
                             ? topic.starts_with(entry.name)
                             : entry.name == "*" || entry.name == topic;
    if (!applies || (entry.principal != "User:*" && entry.principal != "User:" + user))
      continue;
    if (entry.permission == wire::acl_permission::deny)
      return false;
    allowed = true;
  }
  return allowed;
}

struct linked_rights : grant_state {
  linked_rights() { following = {"a1", "a2"}; }
  grant_plan round() {
    auto plan = plan_grants(*this);
    for (const auto& each : plan.marked)
      marked.insert(marked_grant(grant_mark(each)).value_or(grant{}));
    present.insert(plan.added.begin(), plan.added.end());
    for (const auto& each : plan.removed)
      present.erase(each);
    for (const auto& each : plan.unmarked)
      marked.erase(each);
    return plan;
  }
  void cut_over(const std::string& topic) {
    round();
    std::erase(following, topic);
    forked.insert(std::ranges::lower_bound(forked, topic), topic);
    has_ended = has_ended || following.empty();
  }
  void random_step(std::mt19937& random) {
    const auto one_of = [&](const std::vector<std::string>& all) {
      return all[random() % all.size()];
    };
    const auto topic = one_of({"a1", "a2", "ab", "b1", "b2"});
    const auto name = one_of({topic, topic + "*", "a*", "b*", "*"});
    const auto user = one_of({"ann", "bob", "*"});
    const auto choice = random() % 12;
    if (choice < 3)
      at_source.insert(reader(name, user, choice == 0));
    else if (choice < 5)
      at_source.insert(rule_grant{user == "*" ? user : "token:" + user,
                                  static_cast<std::uint8_t>(right::consume), name});
    else if (choice < 10 && !at_source.empty())
      at_source.erase(std::next(at_source.begin(), static_cast<int>(random() % at_source.size())));
    else if (std::ranges::binary_search(following, topic))
      cut_over(topic);
    else if (!std::ranges::binary_search(forked, topic))
      following.insert(std::ranges::lower_bound(following, topic), topic);
  }
};

TEST_CASE("grant plan: following topics decide as the source, and own ones as at their fork") {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random{seed};
    linked_rights the;
    std::map<std::string, grants> at_fork;
    for (int step = 0; step < 60; ++step) {
      CAPTURE(seed, step);
      the.random_step(random);
      for (const auto& topic : the.forked)
        at_fork.try_emplace(topic, the.at_source);
      if (random() % 2 == 0)
        continue;
      the.round();
      for (const auto* user : {"ann", "bob", "eve"}) {
        for (const auto& topic : the.following)
          REQUIRE(may_read(the.present, user, topic) == may_read(the.at_source, user, topic));
        for (const auto& [topic, then] : at_fork)
          REQUIRE(may_read(the.present, user, topic) == may_read(then, user, topic));
      }
      const auto again = plan_grants(the);
      REQUIRE((again.added.empty() && again.removed.empty() && again.marked.empty() &&
               again.unmarked.empty()));
      REQUIRE(std::ranges::none_of(again.notes, &wire::mirror_note::blocks));
    }
  }
}

TEST_CASE_METHOD(linked_rights, "grant plan: a clean-up at the source spares what has moved") {
  at_source = {reader("a*"), group_reader("ann"), reader("a2", "bob"), group_reader("bob")};
  cut_over("a1");
  others = {"a-changelog", "b"};
  at_source.clear();
  CHECK(round().notes.size() == 3);
  CHECK(present == grants{reader("a1"), reader("a-changelog"), group_reader("ann")});
}

TEST_CASE_METHOD(linked_rights, "grant plan: a later revocation has a note until it is repeated") {
  at_source = {reader("a1")};
  cut_over("a1");
  const bool denies = GENERATE(false, true);
  at_source = denies ? grants{reader("a1"), reader("a1*", "ann", true)} : grants{};
  round();
  const auto note = round().notes.at(0);
  CHECK_FALSE(note.blocks);
  CHECK_THAT(note.error.detail,
             Catch::EndsWith(denies ? ": lnc acl add User:ann read topic a1 --prefixed --deny"
                                    : ": lnc acl delete User:ann read topic a1"));
  present = at_source;
  CHECK(round().notes.empty());
  CHECK(present == at_source);
}

TEST_CASE_METHOD(linked_rights, "grant plan: a new link adopts equal ACLs, and names leftovers") {
  present = {reader("a1"), reader("a1", "bob")};
  at_source = {reader("a1")};
  const auto notes = round().notes;
  REQUIRE(notes.size() == 1);
  CHECK(notes[0].blocks);
  CHECK_THAT(notes[0].error.detail, Catch::Contains("lnc acl delete User:bob"));
  at_source.clear();
  round();
  CHECK(present == grants{reader("a1", "bob")});
}

TEST_CASE("a wildcard that 0.5.0 has copied from a rule outlasts the upgrade", "[mirror]") {
  linked_rights rights;
  rights.at_source = rights.shown_as_acls = {reader("*")};
  rights.cut_over("a1");
  rights.at_source = {rule_grant{"token:ann", static_cast<std::uint8_t>(right::consume), "*"}};
  rights.round();
  CHECK(may_read(rights.present, "ann", "new"));
  rights.at_source = rights.shown_as_acls = {};
  rights.round();
  CHECK_FALSE(may_read(rights.present, "ann", "a2"));
}

TEST_CASE_METHOD(linked_rights, "grant plan: names the wider ACL that 0.5.0 made of a group rule") {
  auto wide = group_reader("ann");
  wide.operation = wire::acl_operation::all;
  at_source = shown_as_acls = {reader("a1"), wide};
  cut_over("a1");
  at_source = {reader("a1"),
               rule_grant{"token:ann", static_cast<std::uint8_t>(right::group), "billing"}};
  compares_rules = true;
  const auto notes = round().notes;
  REQUIRE(notes.size() == 1);
  CHECK_THAT(notes[0].error.detail, Catch::Contains("lnc acl delete User:ann all group billing"));
}

} // namespace lance::cluster::mirror::grant_plan_test
