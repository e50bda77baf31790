#include "tests/sim/mirror/procedures.hpp"

#include <algorithm>
#include <utility>

#include "cluster/metadata/topic_retention.hpp"
#include "wire/kept_groups.hpp"

namespace lance::sim::mirror {

namespace {

/// The first application reads the first two topics, and the second one the last two.
const std::array<std::string, 3> migrated_topics{main_topic, "orders.eu", "stock"};
/// The last topic has this group in `keep.for.groups`.
constexpr const char* kept_group = "shipping";

} // namespace

procedures::procedures(environment& world, model_source& source, model_cluster& home)
    : world_(world), source_(source), home_(home), uses_force_(world.one_in(3)) {
  for (const auto& topic : migrated_topics) {
    source.create_topic(topic);
    home.rights.toggle_at_source(some_acl());
  }
  world.fills_disks = false; // A kept group gives way to a low disk.
  wire::set(source.find(migrated_topics[2])->settings, wire::keep_for_setting, kept_group);
  applications_.emplace_back(world, source, home, migration_, "billing",
                             std::vector{migrated_topics[0], migrated_topics[1]});
  applications_.emplace_back(world, source, home, migration_, kept_group,
                             std::vector{migrated_topics[1], migrated_topics[2]});
  create_link();
}

std::string procedures::some_topic() {
  return migrated_topics[world_.random.below(migrated_topics.size())];
}

wire::acl procedures::some_acl() {
  wire::acl entry{.resource = wire::acl_resource::topic,
                  .name = world_.random.coin() ? "*" : main_topic,
                  .principal = reading_users[world_.random.below(reading_users.size())],
                  .operation = wire::acl_operation::read};
  if (world_.one_in(3))
    entry.name = some_topic();
  else if (entry.name == main_topic)
    entry.pattern = wire::acl_pattern::prefixed;
  if (world_.one_in(5))
    entry.permission = wire::acl_permission::deny;
  return entry;
}

wire::topic_setting procedures::some_setting() {
  return {world_.random.coin() ? "retention.ms" : "retention.bytes",
          std::to_string(world_.random.between(1, 9) * 100'000'000)};
}

void procedures::tick() {
  observe_topics();
  await_status();
  for (auto& each : applications_)
    each.tick();
  if (world_.has_faults && world_.one_in(12))
    produce();
  if (!world_.one_in(40))
    return;
  check_kept_records();
  if (ends_rehearsal_)
    return end_rehearsal();
  if (!world_.has_faults)
    return complete_migration();
  (this->*world_.random.pick({&procedures::change_link, &procedures::change_topic,
                              &procedures::change_application,
                              &procedures::change_configuration}))();
  observe_topics();
}

void procedures::run_commands(cluster::mirror::source_cluster& source,
                              cluster::mirror::target_cluster& target) {
  for (auto& each : applications_)
    each.run_rollback(source, target);
}

// -- records and settings --------------------------------------------------------------------

// The producers follow the topic's state. After a fail-over, some stay at the source.
void procedures::produce() {
  const auto topic = some_topic();
  const auto partition = static_cast<std::uint32_t>(world_.random.below(partition_count));
  const auto* row = home_.table().find_topic(topic);
  auto* log = home_.log_of({topic, partition});
  const auto id = ++last_id_;
  if (log != nullptr && row->forwards()) {
    home_.forward(log->leader, {topic, partition}, make_batch(id, 2, {}));
  } else if (log == nullptr || (row->step == wire::mirror_step::none &&
                                (!row->is_forked() || (row->order.failover && world_.one_in(4))))) {
    source_.produce({topic, partition}, make_batch(id, 2, {}), false, false);
  } else if (row->stores_writes()) {
    const wire::kafka::batch_head stamp{
        .producer = static_cast<std::int64_t>(100 + id), .producer_epoch = 0, .first_sequence = 0};
    world_.require(log->store(make_batch(id, 2, stamp), row), "a new producer was refused", id);
  }
}

// The other workload has a retention that overtakes the copy.
void procedures::delete_records() {
  const auto topic = some_topic();
  const auto* copy = home_.log_of({topic, 0});
  if (copy == nullptr || home_.table().find_topic(topic)->is_forked())
    return;
  auto& log = source_.find(topic)->logs[0];
  log.start = std::max(log.start, std::min(copy->end(), log.watermark));
  world_.note("source: " + topic + "/0 deleted before", log.start);
  world_.count(counted::deletion);
}

void procedures::check_kept_records() const {
  const partition_name at{migrated_topics[2], 0};
  const auto* log = home_.log_of(at);
  if (log == nullptr)
    return;
  const auto start = log->extent().start;
  const auto read = applications_.back().furthest(at);
  for (const auto& each : log->batches()) {
    const auto end = static_cast<std::int64_t>(each.header.end_record().value);
    world_.require(each.id == 0 || end > start || end <= read,
                   "a batch was deleted that a kept group has not read", each.id);
  }
}

void procedures::observe_topics() {
  for (const auto& name : migrated_topics) {
    const auto* topic = home_.find(name);
    const auto* row = home_.table().find_topic(name);
    if (topic == nullptr)
      migration_.absent_ms[name] = world_.now_ms;
    else if (!row->is_fetched() && !row->is_forked())
      settings_changed_ms_ = world_.now_ms;
    if (topic != nullptr && row->step == wire::mirror_step::stopping)
      migration_.forked.insert(name);
    if (topic == nullptr || !row->is_forked()) {
      if (own_settings_.erase(name) > 0)
        settings_changed_ms_ = world_.now_ms;
      continue;
    }
    migration_.forked.insert(name);
    if (row->state == wire::mirror_state::returning)
      migration_.returned.insert(name);
    const auto [kept, is_new] = own_settings_.try_emplace(name, topic->policy.settings);
    world_.require(kept->second == topic->policy.settings,
                   "the link has changed the settings of an own topic", topic->id.value);
    if (is_new && !row->order.failover && home_.table().stage_of(link_name).has_following)
      world_.count(counted::wave);
  }
}

void procedures::check_settings(const std::string& topic) const {
  const auto* here = home_.find(topic);
  if (here == nullptr || !home_.table().find_topic(topic)->is_fetched() ||
      std::max({settings_changed_ms_, world_.upgraded_ms, migration_.absent_ms.at(topic)}) >=
          status_asked_ms_)
    return;
  for (const auto* name : {"retention.ms", "retention.bytes"})
    world_.require(wire::value_of(here->policy.settings, name) ==
                       wire::value_of(source_.find(topic)->settings, name),
                   "a setting differs after a status: " + topic + " " + name, 0);
  const auto following = cluster::log_retention_of(here->policy, {}, true);
  const auto own = cluster::log_retention_of(here->policy, {}, false);
  world_.require(following.max_age_ns == 0 &&
                     (own.max_bytes == 0 ||
                      (following.keeps_size && (own.keeps_size || !world_.is_upgraded()))),
                 "retention would delete what the source keeps: " + topic, 0);
}

// As `lnc mirror status --wait` does, the operator waits for rounds that began after the request.
void procedures::await_status() {
  if (status_asked_ms_ == 0 && world_.one_in(100)) {
    status_asked_ms_ = world_.now_ms;
    home_.catalog_status.needs_refresh = home_.group_status.needs_refresh = true;
    world_.note("operator: status asked");
  }
  const auto& facts = home_.catalog_status.facts;
  if (status_asked_ms_ == 0 || home_.catalog_status.needs_refresh ||
      home_.group_status.needs_refresh ||
      std::min({facts.topics_ms, facts.access_ms, home_.group_status.facts.groups_ms}) <
          status_asked_ms_)
    return;
  world_.note("operator: status complete");
  world_.count(counted::status);
  if (!source_.is_away() && std::exchange(has_lost_source_, false))
    world_.count(counted::returned_source);
  home_.rights.check_status(status_asked_ms_,
                            std::ranges::any_of(facts.notes, &wire::mirror_note::blocks));
  for (const auto& topic : migrated_topics)
    check_settings(topic);
  for (const auto& note : facts.notes)
    if (world_.one_in(3))
      home_.rights.paste(note);
  migration_.status_ms = std::exchange(status_asked_ms_, 0);
}

// -- the operator ----------------------------------------------------------------------------

void procedures::create_link() {
  wire::mirror_link link{
      .name = link_name, .from = {"source:9092"}, .topics = {"*"}, .groups = {"*"}, .acls = true};
  if (world_.random.coin())
    link.topics.push_back("!" + some_topic());
  world_.require(home_.change({wire::mirror_verb::create, link}), "the link was refused", 0);
  observe_topics();
}

bool procedures::select(const std::string& topic, bool is_selected) {
  auto link = *home_.table().find_link(link_name);
  if ((std::erase(link.topics, "!" + topic) == 0) == is_selected)
    return false;
  if (!is_selected)
    link.topics.push_back("!" + topic);
  return home_.change({wire::mirror_verb::set, link});
}

bool procedures::order(wire::mirror_verb verb, const std::string& topic) {
  const wire::mirror_order options{.with_groups = verb == wire::mirror_verb::cutover &&
                                                  uses_force_ && world_.one_in(4),
                                   .timeout_ms = world_.random.between(6'000, 15'000)};
  if (!home_.change({verb, {link_name}, {topic}, options}))
    return false;
  if (options.with_groups || verb == wire::mirror_verb::failover)
    migration_.is_forced = true;
  return true;
}

void procedures::change_link() {
  const auto topic = some_topic();
  if (world_.one_in(25)) {
    ends_rehearsal_ = true;
  } else if (!world_.one_in(8)) {
    if (select(topic, true))
      world_.count(counted::widening);
    order(wire::mirror_verb::recopy, topic);
  } else if (select(topic, false)) {
    world_.count(counted::narrowing);
    home_.delete_topic(topic);
  }
}

// The table refuses the verbs that do not fit.
void procedures::change_topic() {
  using verb = wire::mirror_verb;
  const auto topic = world_.one_in(5) ? "*" : some_topic();
  if (uses_force_ && world_.one_in(10) && order(verb::failover, topic)) {
    source_.disconnect(world_.in_ms(2'000, 10'000));
    has_lost_source_ = true;
    return;
  }
  const auto chosen = world_.random.pick(
      {verb::forward, verb::forward, verb::follow, verb::cutover, verb::give_back});
  if (order(chosen, topic) && (chosen == verb::forward || chosen == verb::follow))
    world_.count(chosen == verb::forward ? counted::forward : counted::undo);
}

void procedures::change_application() {
  auto& chosen = applications_[world_.random.below(applications_.size())];
  if (world_.one_in(12))
    chosen.replay();
  else if (world_.one_in(12))
    chosen.delete_copy();
  else if (world_.random.coin())
    chosen.move_here();
  else
    chosen.roll_back(!world_.one_in(3));
}

void procedures::change_configuration() {
  const auto topic = some_topic();
  const auto setting = some_setting();
  if (world_.random.coin()) {
    home_.rights.toggle_at_source(some_acl());
    world_.count(counted::source_acl);
  } else if (world_.one_in(6)) {
    home_.rights.toggle_here(some_acl());
    world_.count(counted::local_acl);
  } else if (world_.one_in(3)) {
    delete_records();
  } else if (world_.random.coin()) {
    wire::set(source_.find(topic)->settings, setting.name, setting.value);
    settings_changed_ms_ = world_.now_ms;
    world_.note("source: " + topic + " " + setting.name + "=" + setting.value);
    world_.count(counted::source_setting);
  } else if (home_.change_retention(topic, setting) && own_settings_.contains(topic)) {
    own_settings_[topic] = home_.find(topic)->policy.settings;
    world_.count(counted::local_setting);
  }
}

// The applications go back, and the topics and the link are deleted. Groups and ACLs stay here.
void procedures::end_rehearsal() {
  if (home_.table().find_link(link_name) == nullptr) {
    migration_ = {};
    status_asked_ms_ = 0;
    ends_rehearsal_ = false;
    world_.count(counted::new_link);
    return create_link();
  }
  for (auto& each : applications_)
    each.roll_back(world_.random.coin());
  if (!std::ranges::all_of(applications_, &application::is_at_source))
    return;
  std::vector<wire::acl> fences;
  for (const auto& topic : migrated_topics) {
    select(topic, false);
    home_.delete_topic(topic);
    fences.push_back(cluster::mirror::fence_of(topic));
  }
  if (!home_.logs.empty() || !home_.change({wire::mirror_verb::remove, {link_name}}))
    return;
  source_.change_acls({}, fences);
  home_.rights.link_deleted();
}

void procedures::complete_migration() {
  for (const auto& topic : migrated_topics) {
    select(topic, true);
    if (!order(wire::mirror_verb::recopy, topic))
      order(wire::mirror_verb::cutover, topic);
  }
  for (auto& each : applications_)
    if (each.is_at_source())
      each.move_here();
}

bool procedures::has_moved() const {
  return !ends_rehearsal_ && std::ranges::all_of(applications_, &application::reads_all_here) &&
         std::ranges::all_of(migrated_topics, [this](const std::string& topic) {
           return home_.table().find_topic(topic)->state == wire::mirror_state::own;
         });
}

void procedures::check_end(cluster::mirror::source_cluster&, cluster::mirror::target_cluster&) {
  const auto& facts = home_.group_status.facts;
  world_.require(facts.groups_waiting.empty() && facts.groups_split.empty(),
                 "the status shows a waiting or split group after the migration", 0);
}

} // namespace lance::sim::mirror
