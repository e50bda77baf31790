// A survey finds out what a link would copy, what it could not copy, and which rights it lacks.
#include <algorithm>
#include <set>

#include "actors/mirror/lance_source.hpp"
#include "actors/mirror/source_calls.hpp"
#include "actors/mirror/user_copy.hpp"
#include "client/records/units.hpp"
#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/catalog_settings.hpp"
#include "cluster/mirror/catalog_topics.hpp"
#include "cluster/mirror/group_offsets.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "cluster/mirror/takeover_fence.hpp"
#include "cluster/mirror/takeover_source.hpp"
#include "cluster/security/acl_flaws.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/group_commands.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/remote_settings.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

constexpr std::size_t survey_notes_max = 1000;
constexpr std::size_t survey_names_shown = 10;
constexpr std::size_t survey_partitions_read = 8;
constexpr std::size_t survey_groups_at_once = 500;
/// Time limit of each check whose cost grows with the source, because the client is waiting.
constexpr std::uint64_t survey_part_ns = 2 * s_in_ns;

/// A broker that omits the authorized operations sets the sign bit. None then counts as missing.
bool lacks_operation(std::int32_t operations, wire::acl_operation wanted) noexcept {
  return operations >= 0 && (operations >> static_cast<int>(wanted) & 1) == 0;
}

std::string some_names(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t at = 0; at < std::min(names.size(), survey_names_shown); ++at)
    text += (at == 0 ? "" : ", ") + wire::mirror_text(names[at], 64);
  if (names.size() > survey_names_shown)
    text += " and " + std::to_string(names.size() - survey_names_shown) + " more";
  return text;
}

class surveyor {
 public:
  surveyor(const wire::mirror_link& link, const source_means& means,
           cluster::mirror::target_cluster& target, client::admin& own)
      : link_(link), means_(means), tables_(target.tables()), target_(target), own_(own),
        source_(link, means), calls_(make_kafka_source(link, means)) {}

  call_result<wire::mirror_survey> run() {
    const auto catalog = source_.catalog({}, true);
    if (!catalog)
      return tl::unexpected{catalog.error()};
    if (const auto read = read_own_cluster(); !read)
      return failed_with(mirror_cause::local_failure, read.error().sentence);
    found_.source_cluster = catalog->cluster;
    if (!catalog->cluster.empty() && catalog->cluster == own_id_) {
      note("source", {mirror_cause::other_cluster, "the source is this cluster itself"}, true);
      return std::move(found_);
    }
    select_topics(*catalog);
    if (cluster::mirror::is_lance_cluster(catalog->cluster))
      remark("source",
             "LWP's byte offsets and topic ids are not the same here. Consumer groups and "
             "record numbers stay valid, and lnc mirror translate converts a stored offset. "
             "Tees, topic 0 and the offsets of consumers without a group are not copied, and the "
             "plain Fetch of LWP v1 cannot read copied records");
    survey_groups();
    survey_acls();
    survey_users();
    survey_sizes();
    survey_rights();
    survey_transactions();
    for (const auto& [name, why] : refused_)
      note("topic " + name, why);
    survey_settings();
    if (omitted_ > 0)
      found_.notes.push_back(
          {"notes", {mirror_cause::none, std::to_string(omitted_) + " more notes are not shown"}});
    return std::move(found_);
  }

 private:
  client::outcome<> read_own_cluster() {
    const auto hello = own_.hello();
    if (!hello)
      return tl::unexpected{hello.error()};
    const auto status = own_.cluster_status();
    if (!status)
      return tl::unexpected{status.error()};
    const auto topics = own_.list_topics();
    if (!topics)
      return tl::unexpected{topics.error()};
    own_id_ = hello->cluster;
    if (std::ranges::contains(hello->features, wire::remote_feature))
      tiering_ = cluster::mirror::tiering_support::possible;
    nodes_ = std::max(status->node_count, 1U);
    replicas_ = cluster::mirror::mirrored_replicas(*tables_).value_or(std::min(nodes_, 3U));
    for (const auto& each : *topics)
      own_topics_.insert(each.name);
    return {};
  }

  void select_topics(const cluster::mirror::source_catalog& catalog) {
    bool lacks_epochs = false;
    for (const auto& topic : catalog.topics) {
      if (!wire::matches_patterns(link_.topics, topic.name))
        continue;
      const auto row = tables_->table.topics().find(topic.name);
      const bool has_row = row != tables_->table.topics().end();
      auto why = cluster::mirror::why_not_mirrored(topic);
      if (has_row ? row->second->link != link_.name : own_topics_.contains(topic.name))
        why = {mirror_cause::name_exists, "this cluster has a topic with the name " + topic.name};
      if (why.is_set()) {
        refused_.emplace_back(topic.name, std::move(why));
        continue;
      }
      lacks_epochs = lacks_epochs || cluster::mirror::lacks_epochs(topic);
      names_.push_back(topic.name);
      found_.topics.push_back({topic.name, static_cast<std::uint32_t>(topic.partitions.size())});
    }
    if (lacks_epochs)
      remark("source", "the source sends no leader epochs, as a LANCE behind one address does, so "
                       "a cut-over needs stopped producers and --fence none");
    if (names_.empty() && refused_.empty())
      remark("topics", "no topic matches; the source lists only topics on which the credentials "
                       "have the right Describe");
  }

  void survey_groups() {
    auto groups = calls_->groups();
    if (!groups)
      return link_.groups.empty() ? void() : note("groups", groups.error());
    for (const auto& each : *groups) {
      if (!wire::matches_patterns(link_.groups, each))
        continue;
      if (wire::valid_group_name(each))
        ++found_.groups;
      else
        remark("group " + each, "the name is not valid here, so the group is not copied");
    }
    if (found_.groups == 0 && !link_.groups.empty())
      remark("groups", "no group matches; the source lists only groups on which the credentials "
                       "have the right Describe");
    std::erase_if(*groups, [this](const std::string& each) {
      return !wire::matches_patterns(link_.groups, each) &&
             !cluster::mirror::is_overlooked(link_, each);
    });
    const auto until_ns = target_.steady_ns() + survey_part_ns;
    std::span<const std::string> left{*groups};
    while (!left.empty() && target_.steady_ns() < until_ns) {
      const auto some = left.first(std::min(left.size(), survey_groups_at_once));
      survey_offsets(some);
      left = left.subspan(some.size());
    }
    if (!left.empty())
      remark("groups", "the offsets of " + std::to_string(left.size()) +
                           " groups were not read in time; lnc mirror status will check them");
  }

  void survey_offsets(std::span<const std::string> groups) {
    const auto offsets = calls_->group_offsets(groups, false);
    for (std::size_t at = 0; at < groups.size(); ++at) {
      if (!offsets[at]) {
        note("group " + groups[at], offsets[at].error());
        continue;
      }
      cluster::mirror::fitted_group read;
      for (const auto& each : *offsets[at])
        (wire::matches_patterns(link_.topics, each.topic) ? read.awaited : read.others)
            .insert(each.topic);
      if (const auto left_out = uncopied_offsets(link_, tables_->table, groups[at], read);
          !left_out.detail.empty())
        remark("group " + groups[at], left_out.detail);
    }
  }

  void survey_acls() {
    using cluster::mirror::default_access;
    const auto acls = read_acls(source_, {}, any_broker);
    if (!acls && acls.error().cause == mirror_cause::no_fence)
      return remark("acls", "the source has no authorizer: it has no ACLs to copy, and a cut-over "
                            "needs --fence none");
    if (!acls)
      return note("acls", acls.error(), link_.acls);
    const bool is_lance = cluster::mirror::is_lance_cluster(found_.source_cluster);
    const auto usual = read_default_access(source_);
    std::vector<std::string> open;
    for (const auto& name : names_) {
      const wire::acl_filter applying{wire::acl_resource::topic, wire::acl_pattern::match, name};
      if (std::ranges::none_of(*acls, [&](const auto& each) { return matches(applying, each); }))
        open.push_back(name);
      if (std::ranges::contains(*acls, cluster::mirror::fence_of(name)))
        remark("topic " + name, "the source denies Write to User:*, as the fence of an earlier "
                                "cut-over does. Remove that ACL before producers write there");
    }
    if (!open.empty() && usual != default_access::denied) {
      remark("fence", "no ACL applies to " + some_names(open) +
                          ", so the fence of a cut-over, or "
                          "a right for the link's user, would be the first one");
      remark("fence", first_acl_advice(open.size() == 1 ? open.front() : "TOPIC", usual));
    }
    const bool follows_kafka = is_lance && has_kafka_authorizer();
    if (follows_kafka)
      remark("fence", "the fence of a cut-over does not stop the source's auth.super_users. Move "
                      "or stop their producers first");
    if (!link_.acls && !acls->empty())
      remark("acls", "the source has ACLs, which only --acls copies");
    if (!link_.acls)
      return;
    if (!is_lance)
      remark("acls", "Kafka shows neither its super.users nor a provider's roles. Their clients "
                     "have no rights here until lnc acl allow gives them some");
    if (follows_kafka)
      remark("acls", "the source has auth.authorizer = \"kafka\", which no link copies. Set it, "
                     "auth.super_users and auth.allow_if_no_acl here as at the source");
    if (is_lance ? acls->empty() : usual != default_access::denied)
      remark("acls", "this cluster denies by default. If the source allows by default "
                     "(allow.everyone.if.no.acl.found), each topic, group and transactional id "
                     "without an ACL needs one before its clients move");
    survey_copied_acls();
  }

  // survey_copied_acls() reports a source that does not answer.
  bool has_kafka_authorizer() {
    const auto server = connect_to_lance(link_, means_);
    return server &&
           (*server)->describe_access().value_or(wire::access_description{}).authorizer == "kafka";
  }

  void survey_copied_acls() {
    const auto compared = cluster::mirror::compare_grants(
        link_.name, {found_.source_cluster, names_}, *calls_, target_);
    if (!compared)
      return note("acls", compared.error(), true);
    const auto& state = compared->state;
    const auto plan = plan_grants(state);
    found_.acls = state.at_source.size();
    for (const auto* notes : {&compared->notes, &plan.notes})
      for (const auto& each : *notes)
        note(each.subject, each.error);
    std::set<std::string> holders;
    for (const auto& each : compared->on_cluster)
      holders.insert(grantee_of(each));
    if (!holders.empty())
      remark("acls", "rights on the cluster, on users and on delegation tokens are not copied: the "
                     "source has them for " +
                         some_names({holders.begin(), holders.end()}));
    std::set<std::string> touched;
    for (const auto& each : plan.added)
      for (const auto topic : topics_under(each, state.others))
        touched.emplace(topic);
    if (!touched.empty())
      remark("acls", "copied ACLs also apply to topics that the link does not copy: " +
                         some_names({touched.begin(), touched.end()}));
    std::set<std::string> flaws;
    for (const auto& each : state.at_source) {
      const auto principal = grantee_of(each);
      if (const auto* entry = std::get_if<wire::acl>(&each))
        if (auto flaw = cluster::why_never_matches(*entry);
            !flaw.empty() && flaws.size() < survey_names_shown)
          flaws.insert(principal + ": " + flaw);
      // A name with `=` or `:` belongs to a certificate, which needs no password.
      const auto name = principal.starts_with("User:") ? principal.substr(5) : "*";
      if (name != "*" && name != "ANONYMOUS" && name.find_first_of("=:") == std::string::npos)
        users_.insert(name);
    }
    for (const auto& each : flaws)
      remark("acls", each);
  }

  void survey_users() {
    if (link_.users)
      return survey_copied_users();
    const auto asked = exchange_of(protocol::describe_user_scram_credentials_request{std::nullopt});
    source_.ask_any(asked);
    if (const auto reported = decoded<protocol::describe_user_scram_credentials_response>(*asked))
      for (const auto& each : reported->results)
        users_.insert(wire::mirror_text(each.user, 255));
    if (const auto here = own_.describe_access())
      for (const auto& each : here->tokens)
        users_.erase(each.name);
    for (const auto& each : users_)
      remark("user " + each, "this cluster stores no password for the user: set one with lnc user "
                             "set, or use --users if the source is a LANCE");
    const auto quotas = exchange_of(protocol::describe_client_quotas_request{});
    source_.ask_any(quotas);
    if (const auto reported = decoded<protocol::describe_client_quotas_response>(*quotas);
        reported && reported->entries && !reported->entries->empty())
      remark("quotas", "quotas are copied only from a LANCE with --users: the source has " +
                           std::to_string(reported->entries->size()));
  }

  void survey_copied_users() {
    const auto at_source = read_source_users(link_, means_);
    if (!at_source)
      return note("users", at_source.error(), true);
    const auto here = read_own_users(own_);
    if (!here)
      return note("users", here.error(), true);
    for (const auto& each :
         plan_users(*at_source, *here, tables_->table.marks_of(link_.name)).notes)
      note(each.subject, each.error);
    for (const auto* side : {&*at_source, &*here})
      for (const auto& each : side->users)
        users_.erase(each.name);
    for (const auto& each : users_)
      remark("user " + each, "neither cluster stores a password for the user, and tokens in the "
                             "files of nodes are not copied");
  }

  void survey_sizes() {
    if (names_.empty())
      return;
    const auto sizes = read_sizes(source_, names_);
    double total = 0;
    for (std::size_t at = 0; at < sizes.size(); ++at) {
      if (!sizes[at])
        continue;
      found_.topics[at].bytes = *sizes[at];
      if (!tables_->topics.contains(names_[at]))
        total += static_cast<double>(*sizes[at]);
    }
    if (!sizes.front())
      return remark("sizes", "the sizes are unknown: " + sizes.front().error().detail);
    const auto storage = own_.describe_storage();
    if (!storage)
      return remark("sizes", "the free space here is unknown: " + storage.error().sentence);
    const auto needed = static_cast<std::uint64_t>(std::min(total * replicas_ / nodes_, 1e18));
    if (needed > storage->free_bytes)
      note("sizes", {mirror_cause::disk_full,
                     "each node needs about " + client::show_bytes(needed) + ", and this one has " +
                         client::show_bytes(storage->free_bytes) +
                         (link_.since_ms > 0 ? " free; the sizes include the records before --since"
                                             : " free: add disk space, or leave history out with "
                                               "--since, which spares compacted topics")});
  }

  void survey_rights() {
    std::vector<std::string> unwritable;
    for (const auto& name : names_) {
      const auto* route = source_.route_of(name);
      if (route != nullptr && lacks_operation(route->operations, wire::acl_operation::read))
        refused_.emplace_back(name, wire::mirror_error{mirror_cause::not_authorized,
                                                       "the credentials lack Read on " + name});
      if (route != nullptr && lacks_operation(route->operations, wire::acl_operation::write))
        unwritable.push_back(name);
    }
    if (!unwritable.empty())
      remark("rights", "forward and return need Write on " + some_names(unwritable));
    const auto asked = exchange_of(protocol::metadata_request{
        .allow_auto_topic_creation = false, .include_cluster_authorized_operations = true});
    asked->api.oldest = 8; // Only versions 8 to 10 have the cluster's authorized operations.
    asked->api.newest = 10;
    source_.ask_any(asked);
    if (const auto reported = decoded<protocol::metadata_response>(*asked);
        reported &&
        lacks_operation(reported->cluster_authorized_operations, wire::acl_operation::alter))
      remark("rights", "the fence of a cut-over needs Alter on the cluster");
    if (!source_.pool().offers(protocol::list_transactions_request::api))
      remark("source", "Kafka before 3.0 does not tell the outcomes of transactions, so the "
                       "cut-over of a topic with transactions needs --force");
  }

  // ListTransactions silently omits the ids that the credentials may not describe. A broker
  // authorizes before it looks an id up, so a made-up id shows whether they may describe all ids.
  void survey_transactions() {
    const auto asked =
        exchange_of(protocol::describe_transactions_request{{"lance-mirror-survey"}});
    source_.ask_any(asked);
    const auto reported = decoded<protocol::describe_transactions_response>(*asked);
    if (reported && !reported->transaction_states.empty() &&
        static_cast<protocol::error_code>(reported->transaction_states.front().error_code) ==
            protocol::error_code::transactional_id_authorization_failed)
      remark("rights",
             "the credentials lack Describe on all transactional ids: a cut-over stores only the "
             "outcomes of those that they may describe, and a restored Flink job needs its own");
  }

  void survey_settings() {
    const auto settings = read_settings(source_, names_);
    std::vector<std::string> sampled; // Compacted topics keep old batches, and come first.
    for (std::size_t at = 0; at < names_.size(); ++at) {
      const auto subject = "topic " + names_[at];
      if (!settings[at]) {
        note(subject, settings[at].error());
        continue;
      }
      for (const auto& each :
           cluster::mirror::select_settings(*settings[at], replicas_, tiering_).left_out)
        remark(subject, "a setting is left out: " + each);
      const auto format = wire::value_of(*settings[at], "message.format.version");
      if (format.starts_with("0.") && !format.starts_with("0.11"))
        note(subject, {mirror_cause::old_format, "the topic has batches from before Kafka 0.11"});
      else if (wire::is_compacted(*settings[at]))
        sampled.insert(sampled.begin(), names_[at]);
      else if (link_.since_ms == 0)
        sampled.push_back(names_[at]);
    }
    if (!sampled.empty() && !cluster::mirror::is_lance_cluster(found_.source_cluster))
      survey_oldest_batches(sampled);
  }

  void survey_oldest_batches(const std::vector<std::string>& topics) {
    const auto catalog = calls_->catalog(topics);
    const auto until_ns = target_.steady_ns() + survey_part_ns;
    for (const auto& name : topics) {
      if (target_.steady_ns() > until_ns)
        return remark("topics", "not all topics were searched for batches from before Kafka 0.11");
      const auto there = cluster::mirror::find_source_topic(catalog, {.name = name});
      if (!there)
        continue;
      const auto starts = cluster::mirror::source_offsets_of(
                              *calls_, {&*there, 1}, cluster::mirror::source_position::start)
                              .front();
      for (std::uint32_t at = 0; starts && at < std::min(starts->size(), survey_partitions_read);
           ++at) {
        const auto first = read_source_batches(*calls_, **there, at, (*starts)[at],
                                               {.wait_ms = 0, .bytes = 1, .partition_bytes = 1});
        if (!first && first.error().cause == mirror_cause::old_format) {
          note("topic " + name, first.error());
          break;
        }
      }
    }
  }

  void remark(const std::string& subject, const std::string& detail) {
    note(subject, {mirror_cause::none, detail});
  }
  void note(const std::string& subject, const wire::mirror_error& why, bool blocks = false) {
    if (found_.notes.size() >= survey_notes_max && !blocks)
      ++omitted_;
    else
      found_.notes.push_back(
          {wire::mirror_text(subject), {why.cause, wire::mirror_text(why.detail)}, blocks});
  }

  const wire::mirror_link& link_;
  const source_means& means_;
  std::shared_ptr<const cluster::mirror::mirror_tables> tables_;
  cluster::mirror::target_cluster& target_;
  client::admin& own_;
  session source_;
  std::unique_ptr<cluster::mirror::source_cluster> calls_; ///< For code shared with the tasks.
  std::string own_id_;
  std::uint32_t nodes_ = 1;
  std::uint32_t replicas_ = 1;
  cluster::mirror::tiering_support tiering_ = cluster::mirror::tiering_support::no_bucket;
  std::set<std::string> own_topics_;
  std::vector<std::string> names_; ///< The order is that of `found_.topics`.
  std::vector<std::pair<std::string, wire::mirror_error>> refused_;
  std::set<std::string> users_; ///< The source knows these users.
  wire::mirror_survey found_;
  std::size_t omitted_ = 0;
};

} // namespace

} // namespace lance::actors::mirror::from_kafka

namespace lance::actors::mirror {

cluster::mirror::call_result<wire::mirror_survey>
survey_source(const wire::mirror_link& link, const source_means& means,
              cluster::mirror::target_cluster& target, client::admin& own) {
  return from_kafka::surveyor{link, means, target, own}.run();
}

cluster::mirror::call_result<wire::mirror_survey>
survey_forwarding(const wire::ask_mirror_request& asked, const source_means& means,
                  cluster::mirror::target_cluster& target) {
  from_kafka::session source{asked.link, means};
  const auto catalog = source.catalog({}, true);
  if (!catalog)
    return tl::unexpected{catalog.error()};
  wire::mirror_survey found;
  const auto tables = target.tables();
  for (const auto& [name, row] : tables->table.topics()) {
    if (row->link != asked.link.name || row->deleted ||
        row->state != wire::mirror_state::following || !wire::matches_patterns(asked.names, name) ||
        found.notes.size() == wire::mirror_link_notes_max)
      continue;
    const auto* route = source.route_of(name);
    if (!std::ranges::contains(catalog->topics, name, &cluster::mirror::source_topic::name))
      found.notes.push_back({"topic " + name,
                             {wire::mirror_cause::not_listed, "the source does not list the topic"},
                             true});
    else if (route != nullptr &&
             from_kafka::lacks_operation(route->operations, wire::acl_operation::write))
      found.notes.push_back({"topic " + name,
                             {wire::mirror_cause::not_authorized,
                              "the credentials lack Write on the topic, or the fence of an earlier "
                              "cut-over denies it"},
                             true});
  }
  return found;
}

} // namespace lance::actors::mirror
