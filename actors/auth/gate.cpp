#include "actors/auth/gate.hpp"

#include <algorithm>
#include <set>

#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"
#include "wire/access_commands.hpp"
#include "wire/control_json.hpp"
#include "wire/group_commands.hpp"
#include "wire/kafka/messages.hpp"
#include "wire/kafka/requests.hpp"
#include "wire/tee_commands.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors {

using cluster::needed_right;
using wire::command;
namespace rights = cluster::rights;

namespace {

// The name of the topic a request is about. Nothing: the payload cannot be read. Empty: no topic of
// that id is known here.
std::optional<std::string> topic_of(command code, byte_view payload, const topic_names& names) {
  const auto by_id = [&](std::uint32_t id) { return std::string{names.find(id)}; };
  switch (code) {
  case command::create_topic:
    return std::string{as_text(payload)};
  case command::create_topic_with_retention:
    if (const auto asked = wire::decode_create_with_retention(payload))
      return std::string{asked->name};
    return std::nullopt;
  case command::create_topic_x:
    if (const auto asked = wire::decode_create_topic_x(payload))
      return asked->name;
    return std::nullopt;
  case command::set_topic:
    if (const auto asked = wire::decode_set_topic(payload))
      return asked->name;
    return std::nullopt;
  case command::create_tee:
    if (const auto asked = wire::decode_create_tee(payload))
      return asked->topic;
    return std::nullopt;
  case command::change_tee:
    if (const auto asked = wire::decode_change_tee(payload))
      return asked->topic;
    return std::nullopt;
  case command::delete_tee:
    if (const auto asked = wire::decode_delete_tee(payload))
      return asked->topic;
    return std::nullopt;
  case command::describe_topic:
  case command::unfence_topic:
    if (const auto asked = wire::decode_describe_topic(payload))
      return asked->name.empty() ? by_id(asked->id.value) : asked->name;
    return std::nullopt;
  default: // all others begin with the id of a topic or a log
    if (payload.size() < 4)
      return std::nullopt;
    return by_id(load_le<std::uint32_t>(payload.data()));
  }
}

// Of Kafka's requests: DescribeGroups and ConsumerGroupDescribe.
bool only_describes(command code, byte_view payload) noexcept {
  const auto key = code == command::classic_group ? wire::classic_key_of(payload) : std::nullopt;
  return key == wire::kafka::describe_groups_request::api.key ||
         key == wire::kafka::consumer_group_describe_request::api.key;
}

/// Checks the rights of one command, and notes each in `checked`. The first refusal stands.
class command_check {
 public:
  command_check(const access_book& book, const caller& who, const topic_names& names,
                checked_right& checked)
      : book_(book), client_(book, who), names_(names), checked_(checked) {}

  permission run(command code, byte_view payload, const needed_right& right) {
    if (right.resource == wire::acl_resource::cluster)
      need(code == command::change_access && changes_quota(payload) ? rights::alter_cluster_configs
                                                                    : right,
           "*");
    else if (right.resource == wire::acl_resource::group)
      check_group(code, payload, only_describes(code, payload) ? rights::describe_group : right);
    else if (right.resource == wire::acl_resource::transactional_id)
      check_transaction(code, payload, right);
    else
      check_topic(code, payload, right);
    return verdict_;
  }

 private:
  static bool changes_quota(byte_view payload) {
    const auto change = wire::decode_change_access(payload);
    return change && std::holds_alternative<wire::quota_facts>(*change);
  }

  void note(permission verdict, const needed_right& right, std::string_view name) {
    if (verdict_ != permission::allowed || (checked_.right && verdict == permission::allowed))
      return;
    verdict_ = verdict;
    checked_.right = right;
    checked_.name = name;
  }
  void need(const needed_right& right, std::string_view name) {
    note(client_.check(right, name), right, name);
  }

  void check_topic(command code, byte_view payload, const needed_right& right) {
    const auto topic = topic_of(code, payload, names_);
    if (!topic)
      return;
    // An unknown topic gets the answer of a forbidden one, unless no topic is forbidden.
    if (topic->empty() && book_.rules && !client_.is_unlimited() &&
        (right.changes || !book_.write_only))
      return note(client_.refusal(), right, {});
    if ((right == rights::create_topic && client_.has(rights::create_any_topic)) ||
        (code == command::delete_topic && client_.has(rights::delete_any_topic)))
      return note(permission::allowed, right, *topic);
    if (code == command::set_topic)
      return check_topic_change(*topic, wire::decode_set_topic(payload)->policy);
    need(right, *topic);
    check_tee(code, *topic, payload);
  }

  void check_topic_change(std::string_view topic, wire::topic_policy policy) {
    const bool resizes = policy.partitions || policy.replicas;
    if (resizes)
      need(rights::alter_topic, topic);
    policy.partitions = policy.replicas = std::nullopt;
    if (!resizes || policy != wire::topic_policy{})
      need(rights::alter_topic_configs, topic);
  }

  // A tee reads its topic and writes in the node's name. So a client that creates one, or has it
  // send everything again, must be allowed to read the topic and to write to a target in this
  // cluster. The metadata actor checks the target of an existing tee.
  void check_tee(command code, std::string_view topic, byte_view payload) {
    constexpr auto copy_topic = rights::commit_in_topic; // auth.write_only does not grant it.
    if (code == command::change_tee && wire::decode_change_tee(payload)->offset)
      need(copy_topic, topic);
    if (code != command::create_tee)
      return;
    need(copy_topic, topic);
    const auto target = wire::parse_tee_target(wire::decode_create_tee(payload)->to);
    if (target && target->kind == wire::tee_kind::topic)
      need(rights::write_topic, target->topic);
  }

  void check_group(command code, byte_view payload, const needed_right& right) {
    const auto group = wire::group_of(payload);
    if (!group)
      return;
    need(right, *group);
    if (verdict_ != permission::allowed)
      return;
    if (code == command::join_group) // A member is told the offsets of its partitions.
      if (const auto join = wire::decode_join_group(payload))
        for (const auto& topic : join->topics)
          need(rights::describe_topic, topic);
    if (code == command::classic_group)
      check_subscription(payload);
    if (code == command::commit_in_transaction)
      if (const auto request = wire::decode_commit_in_transaction(payload))
        need(rights::write_transaction, request->transactional_id);
    if (book_.acls.empty()) // Rules ask for nothing but the right on the group.
      return;
    for (const auto id : topics_with_offsets(code, payload))
      if (const auto topic = names_.find(id.value); !topic.empty())
        note(client_.check_in_group(rights::read_topic, topic, right, *group), rights::read_topic,
             topic);
      else if (names_.may_be_new(id.value))
        note(permission::not_yet, rights::read_topic, {});
  }

  void check_transaction(command code, byte_view payload, const needed_right& right) {
    if (const auto named = wire::from_front<wire::transaction_name>(payload))
      need(right, named->id);
    if (code != command::transaction_request || verdict_ != permission::allowed)
      return;
    const auto request = wire::from_bytes<wire::transaction_request>(payload);
    if (!request)
      return;
    for (const auto& group : request->groups)
      need(rights::read_group, group);
    // Each added partition gets a marker. A topic that has been deleted needs no right.
    std::set<std::string_view> topics;
    for (const auto log : request->partitions)
      if (const auto topic = names_.find(log.value); !topic.empty())
        topics.insert(topic);
      else if (names_.may_be_new(log.value))
        note(permission::not_yet, rights::write_topic, {});
    for (const auto topic : topics)
      need(rights::write_topic, topic);
  }

  // A client of LWP may wrap a ConsumerGroupHeartbeat itself, which Kafka's guard then never sees.
  void check_subscription(byte_view payload) {
    using heartbeat = wire::kafka::consumer_group_heartbeat_request;
    const auto wrapped = wire::decode_classic_group(payload);
    if (!wrapped || wrapped->key != heartbeat::api.key)
      return;
    const wire::kafka::request_head head{.version = static_cast<std::int16_t>(wrapped->version)};
    const auto request = wire::kafka::read_message<heartbeat>(head, as_bytes(wrapped->body));
    if (request && request->subscribed_topic_names)
      for (const auto topic : *request->subscribed_topic_names)
        need(rights::describe_topic, topic);
  }

  /// Returns the topics in which a command changes a group's offsets.
  static std::set<topic_id> topics_with_offsets(command code, byte_view payload) {
    std::set<topic_id> topics;
    const auto take = [&](const auto& request) {
      if (request)
        for (const auto& each : request->offsets)
          topics.insert(each.at.topic);
    };
    if (code == command::commit_group)
      take(wire::decode_commit_group(payload));
    else if (code == command::commit_group_positions)
      take(wire::decode_commit_group_positions(payload));
    else if (code == command::commit_classic_group)
      take(wire::decode_commit_classic_group(payload));
    else if (code == command::commit_in_transaction) // Its payload begins with a plain commit.
      take(wire::from_front<wire::commit_classic_group_request>(payload));
    else if (code == command::set_group_offsets)
      take(wire::decode_set_group_offsets(payload));
    else if (code == command::set_group_positions)
      take(wire::decode_set_group_positions(payload));
    else if (code == command::delete_group_positions)
      if (const auto request = wire::decode_get_group_positions(payload))
        for (const auto& each : request->partitions)
          topics.insert(each.topic);
    return topics;
  }

  const access_book& book_;
  const authorizer client_;
  const topic_names& names_;
  checked_right& checked_;
  permission verdict_ = permission::allowed;
};

} // namespace

void topic_names::add(topic_id id, std::string name) {
  names_[id.value] = std::move(name);
  newest_topic_ = std::max(newest_topic_, id.value);
}

void topic_names::add_log(log_id log, topic_id topic) {
  auto& row = topics_[log.value / row_logs];
  row.known |= 1U << (log.value % row_logs);
  row.topics[log.value % row_logs] = topic.value;
  newest_log_ = std::max(newest_log_, log.value);
}

void topic_names::remove_log(log_id log) {
  const auto found = topics_.find(log.value / row_logs);
  if (found == topics_.end())
    return;
  found->second.known &= ~(1U << (log.value % row_logs));
  if (found->second.known == 0)
    topics_.erase(found);
}

bool topic_names::may_be_new(std::uint32_t id) const noexcept {
  return id < cluster::internal_logs &&
         id > (id < cluster::first_partition_log ? newest_topic_ : newest_log_);
}

std::string_view topic_names::find(std::uint32_t id) const noexcept {
  if (id == cluster::default_topic_id.value)
    return cluster::default_topic_name;
  const auto found = names_.find(topic_of(id));
  return found == names_.end() ? std::string_view{} : found->second;
}

std::uint32_t topic_names::topic_of(std::uint32_t log) const noexcept {
  const auto found = topics_.find(log / row_logs);
  const bool known =
      found != topics_.end() && (found->second.known & (1U << (log % row_logs))) != 0;
  return known ? found->second.topics[log % row_logs] : log;
}

namespace {

// What can be answered before the cluster's rules are known. Clients begin with Hello, and take a
// refusal for that of an old server; the others are free for every authenticated client, and name
// no topic.
bool needs_no_rules(command code, bool is_known) noexcept {
  return code == command::hello ||
         (is_known && (code == command::register_producer || code == command::get_cluster_status));
}

} // namespace

permission judge_ingest(const access_book& book, const caller& who, std::uint32_t topic,
                        const topic_names& names) noexcept {
  if (!book.enabled || who.node)
    return permission::allowed;
  if (!book.complete)
    return permission::not_yet;
  const authorizer client{book, who};
  const auto name = names.find(topic);
  return name.empty() && book.rules ? client.refusal() : client.check(rights::write_topic, name);
}

permission judge_request(const access_book& book, const caller& who, command code,
                         byte_view payload, const topic_names& names, checked_right& checked) {
  checked = {};
  if (who.node)
    return permission::allowed;
  const bool admitted = !book.enabled || authorizer{book, who}.is_admitted();
  const auto* what = find_operation(code);
  if (what == nullptr)
    return admitted ? permission::no_operation : permission::not_authenticated;
  const auto& asked = what->asks;
  if (asked.nodes)
    return book.enabled && !who.known() ? permission::not_authenticated
                                        : permission::not_authorized;
  if (who.must_log_in() && !asked.free)
    return permission::not_authenticated;
  if (!book.enabled || asked.free || (book.write_only && !asked.right))
    return permission::allowed;
  if (!book.complete)
    return needs_no_rules(code, who.known() || book.follows_kafka()) ? permission::allowed
                                                                     : permission::not_yet;
  if (!admitted && (!book.write_only || asked.right->changes))
    return permission::not_authenticated;
  return asked.right ? command_check{book, who, names, checked}.run(code, payload, *asked.right)
                     : permission::allowed;
}

std::string topic_named_by(command code, byte_view payload, const topic_names& names) {
  const auto* what = find_operation(code);
  if (what == nullptr || !what->asks.right ||
      what->asks.right->resource != wire::acl_resource::topic)
    return {};
  return topic_of(code, payload, names).value_or("");
}

bool goes_by_caller(const access_book& book, command code) noexcept {
  if (!book.enabled)
    return false;
  if (code == command::describe_access || code == command::change_access ||
      code == command::create_tee || code == command::change_tee || code == command::set_topic ||
      code == command::ask_mirror || code == command::describe_mirrors)
    return true; // auth.write_only does not open these
  return book.rules && (!book.write_only || book.acls.has_denials());
}

bool loses_administration(const access_book& before, const access_book& after, const caller& who,
                          std::uint64_t now_s) {
  if (before.follows_kafka()) // Kafka accepts such a change, and auth.super_users can undo it.
    return false;
  const auto administers = [](const access_book& book, const caller& asks) {
    return authorizer{book, asks}.has(rights::alter_cluster);
  };
  auto left = who;
  std::erase_if(left.identities, [&](const auto& each) {
    return before.counts(each, now_s) && !after.counts(each, now_s);
  });
  return administers(before, who) && !administers(after, left);
}

visible_names::visible_names(const access_source* access, const caller* who)
    : book_(access != nullptr && who != nullptr ? access->current() : nullptr), who_(who) {
  if (book_ != nullptr && (!book_->enabled || !book_->rules)) // the cluster may still keep some
    book_.reset();
}

visible_names visible_names::in_cluster_lists(const access_source* access, const caller* who) {
  visible_names visible{access, who};
  visible.all_names_ = visible.has_right(rights::list_all_names);
  return visible;
}

bool visible_names::has(std::string_view topic) const noexcept {
  return book_ == nullptr || all_names_ ||
         authorizer{*book_, *who_}.has(rights::describe_topic, topic);
}

bool visible_names::has_settings(std::string_view topic) const noexcept {
  return book_ == nullptr ||
         !authorizer{*book_, *who_}.is_denied(rights::describe_topic_configs, topic);
}

bool visible_names::has_group(std::string_view group) const noexcept {
  return book_ == nullptr || all_names_ ||
         authorizer{*book_, *who_}.has(rights::describe_group, group);
}

// As in Kafka, no right on the cluster shows transactional ids.
bool visible_names::has_transaction(std::string_view id) const noexcept {
  return book_ == nullptr || authorizer{*book_, *who_}.has(rights::describe_transaction, id);
}

bool visible_names::has_all_topics() const noexcept {
  return book_ == nullptr || all_names_ ||
         authorizer{*book_, *who_}.has_on_all(rights::describe_topic);
}

bool visible_names::has_right(const needed_right& right) const noexcept {
  return book_ == nullptr || authorizer{*book_, *who_}.has(right);
}

} // namespace lance::actors
