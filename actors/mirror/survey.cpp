// A survey finds out what a link would copy, what it could not copy, and which rights it lacks.
#include <algorithm>
#include <set>

#include "actors/mirror/source_calls.hpp"
#include "actors/mirror/user_copy.hpp"
#include "client/records/units.hpp"
#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/catalog_settings.hpp"
#include "cluster/mirror/catalog_topics.hpp"
#include "cluster/mirror/takeover_source.hpp"
#include "cluster/security/acl_flaws.hpp"
#include "wire/group_commands.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/remote_settings.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

constexpr std::size_t survey_notes_max = 1000;
constexpr std::size_t survey_names_shown = 10;

/// A broker that does not tell the rights sets the highest bit. Nothing is then known to be
/// missing.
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
      : link_(link), means_(means), tables_(target.tables()), own_(own), source_(link, means) {}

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
    if (std::ranges::count(hello->features, wire::remote_feature) > 0)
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
      remark("source", "the source tells no leader epochs, as a LANCE behind one address does, so "
                       "a cut-over needs stopped producers and --fence none");
    if (names_.empty() && refused_.empty())
      remark("topics", "no topic matches; the source lists only topics on which the credentials "
                       "have the right Describe");
  }

  void survey_groups() {
    if (link_.groups.empty())
      return;
    const auto groups = coordinators{source_}.groups();
    if (!groups)
      return note("groups", groups.error());
    for (const auto& each : *groups) {
      if (!wire::matches_patterns(link_.groups, each))
        continue;
      if (wire::valid_group_name(each))
        ++found_.groups;
      else
        remark("group " + each, "the name is not valid here, so the group is not copied");
    }
    if (found_.groups == 0)
      remark("groups", "no group matches; the source lists only groups on which the credentials "
                       "have the right Describe");
  }

  void survey_acls() {
    const auto acls = read_acls(source_, {}, any_broker);
    if (!acls && acls.error().cause == mirror_cause::no_fence)
      return remark("acls", "the source has no authorizer: it has no ACLs to copy, and a cut-over "
                            "needs --fence none");
    if (!acls)
      return note("acls", acls.error(), link_.acls);
    std::vector<std::string> open;
    for (const auto& name : names_) {
      const wire::acl_filter applying{wire::acl_resource::topic, wire::acl_pattern::match, name};
      if (std::ranges::none_of(*acls, [&](const auto& each) { return matches(applying, each); }))
        open.push_back(name);
    }
    if (!open.empty())
      remark("fence", "no ACL applies to " + some_names(open) +
                          ": if the source allows everyone without an ACL, the fence of a cut-over "
                          "would lock out readers, so first add an ALLOW of Read for them");
    if (!link_.acls && !acls->empty())
      remark("acls", "the source has ACLs, which only --acls copies");
    if (link_.acls)
      survey_copied_acls(*acls);
  }

  void survey_copied_acls(const std::vector<wire::acl>& all) {
    const auto copied = cluster::mirror::select_acls(all, tables_->table);
    found_.acls = copied.acls.size();
    for (const auto& each : copied.notes)
      note(each.subject, each.error);
    const auto others = std::ranges::count_if(all, [](const wire::acl& each) {
      return !cluster::mirror::is_copied_resource(each.resource);
    });
    if (others > 0)
      remark("acls", "ACLs on the cluster, on users and on delegation tokens are not copied: the "
                     "source has " +
                         std::to_string(others));
    if (const auto touched = own_topics_under(copied.acls); !touched.empty())
      remark("acls", "copied ACLs also apply to topics that the link does not copy: " +
                         some_names(touched));
    std::set<std::string> flaws;
    for (const auto& each : copied.acls) {
      if (auto flaw = cluster::why_never_matches(each);
          !flaw.empty() && flaws.size() < survey_names_shown)
        flaws.insert(each.principal + ": " + flaw);
      // A name with `=` or `:` belongs to a certificate, which needs no password.
      const auto name = each.principal.starts_with("User:") ? each.principal.substr(5) : "*";
      if (name != "*" && name != "ANONYMOUS" && name.find_first_of("=:") == std::string::npos)
        users_.insert(name);
    }
    for (const auto& each : flaws)
      remark("acls", each);
  }

  [[nodiscard]] std::vector<std::string>
  own_topics_under(const std::vector<wire::acl>& acls) const {
    auto others = own_topics_;
    for (const auto& name : names_)
      others.erase(name);
    std::vector<std::string> touched;
    for (const auto& each : acls) {
      if (each.resource != wire::acl_resource::topic)
        continue;
      const bool is_prefix = each.pattern == wire::acl_pattern::prefixed;
      const bool is_any = !is_prefix && each.name == "*";
      for (auto at = is_any ? others.begin() : others.lower_bound(each.name);
           at != others.end() &&
           (is_any || (is_prefix ? at->starts_with(each.name) : *at == each.name));
           at = others.erase(at))
        touched.push_back(*at);
    }
    return touched;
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
      note("sizes",
           {mirror_cause::disk_full,
            "each node needs about " + client::show_bytes(needed) + ", and this one has " +
                client::show_bytes(storage->free_bytes) +
                (link_.since_ms > 0 ? " free; the sizes include the records before --since"
                                    : " free: add disk space, or leave history out with --since")});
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
    asked->api.oldest = 8; // Only the versions 8 to 10 tell the rights on the cluster.
    asked->api.newest = 10;
    source_.ask_any(asked);
    if (const auto reported = decoded<protocol::metadata_response>(*asked);
        reported &&
        lacks_operation(reported->cluster_authorized_operations, wire::acl_operation::alter))
      remark("rights", "the fence of a cut-over needs Alter on the cluster");
    if (!source_.pool().offers(protocol::list_transactions_request::api))
      remark("source", "a cut-over needs ListTransactions, which Kafka has from version 3.0 on");
  }

  // ListTransactions leaves out the ids that the credentials may not see, and reports no error. A
  // broker checks the right before it looks an id up, so any id shows whether the right is general.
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
  client::admin& own_;
  session source_;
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

} // namespace lance::actors::mirror
