#include "wire/control_json.hpp"

#include <charconv>

#include "wire/json_layout.hpp"

namespace lance::wire {

namespace {

// --- topics ------------------------------------------------------------------------------------

json topic_object(const topic_info& topic, topic_form form) {
  auto object = json_writer::value_of(topic);
  const auto& policy = topic.policy;
  const bool deletes = has_retention(policy.settings);
  const json limits{{"max_age_secs", deletes ? policy.max_age_secs.value_or(0) : 0},
                    {"max_bytes", deletes ? policy.max_bytes.value_or(0) : 0}};
  // The published client takes a present null for the policy 0/0: no policy, no key.
  if (policy.max_age_secs || policy.max_bytes)
    object["retention"] = limits;
  if (topic.settings_hidden)
    object["settings_hidden"] = true;
  if (form == topic_form::flat)
    object.update(limits);
  if (form == topic_form::extended) {
    object.update(json_writer::value_of(policy));
    if (topic.deletes)
      object["deletes"] = json_writer::value_of(*topic.deletes);
    if (!topic.inherited.empty())
      object["inherited"] = topic.inherited;
  }
  return object;
}

bool read_topic(const json& object, topic_info& to) {
  json_reader io{object, reply_rules};
  auto& policy = to.policy;
  topic_info::layout(to, io);
  io.object("retention", [&policy](auto& limits) {
    limits("max_age_secs", policy.max_age_secs);
    limits("max_bytes", policy.max_bytes);
  });
  topic_policy::layout(policy, io);
  io("deletes", to.deletes);
  io("settings_hidden", to.settings_hidden);
  io("inherited", to.inherited, {.count_max = topic_settings_max});
  if (policy.max_age_secs || policy.max_bytes) { // a retention has two numbers, 0 is no limit
    policy.max_age_secs = policy.max_age_secs.value_or(0);
    policy.max_bytes = policy.max_bytes.value_or(0);
  }
  return io.good();
}

struct deleted_topic {
  topic_id id;
  static void layout(auto& self, auto& io) { io("deleted", self.id); }
};

// `[[4096,100],[0,0]]`: short, so that 1,024 of them fit into a request.
bool read_begins(const json& from, std::vector<log_begin>& to) {
  if (!from.is_array() || from.size() > topic_partitions_max)
    return false;
  const auto number = [](const json& value) {
    return value.is_number_unsigned() && value.get<std::uint64_t>() <= log_begin_max;
  };
  for (const auto& pair : from) {
    if (!pair.is_array() || pair.size() != 2 || !number(pair[0]) || !number(pair[1]))
      return false;
    to.push_back(
        {byte_offset{pair[0].get<std::uint64_t>()}, record_number{pair[1].get<std::uint64_t>()}});
  }
  return true;
}

result<topic_change_request> decode_topic_change(byte_view payload, bool creates) {
  auto object = parse_request(payload);
  if (!object)
    return tl::unexpected{object.error()};
  topic_change_request request;
  if (const auto begins = object->find("begins"); creates && begins != object->end()) {
    if (!begins->is_null() && !read_begins(*begins, request.begins))
      return fail(errc::invalid_request);
    object->erase(begins);
  }
  json_reader io{*object, request_rules};
  io("name", request.name);
  topic_policy::layout(request.policy, io);
  io("assignments", request.assignments, {.count_max = topic_partitions_max});
  io("validate_only", request.validate_only);
  io("kafka_errors", request.kafka_errors);
  // Assigned partitions would not agree with a change of the topic's replication.
  const bool replicates = !creates && (request.policy.replicas || request.policy.mode);
  if (!io.good() || (replicates && !request.assignments.empty()))
    return fail(errc::invalid_request);
  if (!valid_topic_name(request.name))
    return fail(errc::invalid_name);
  return request;
}

// --- peers -------------------------------------------------------------------------------------

bool read_peers(const json& status, std::map<std::uint16_t, peer_state>& to) {
  const auto peers = status.find("peer_states");
  if (peers == status.end() || peers->is_null())
    return true;
  if (!peers->is_object())
    return false;
  for (const auto& [key, value] : peers->items()) {
    std::uint16_t id = 0;
    const auto* end = key.data() + key.size();
    const auto [at, fault] = std::from_chars(key.data(), end, id);
    const auto state = value.is_string() ? parse_word<peer_state>(value.get<std::string>())
                                         : std::optional<peer_state>{};
    if (fault != std::errc{} || at != end || !state)
      return false;
    to[id] = *state;
  }
  return true;
}

} // namespace

// --- topics ------------------------------------------------------------------------------------

std::string encode_topic(const topic_info& topic, topic_form form) {
  return dump(topic_object(topic, form));
}

std::string encode_topic_list(const std::vector<topic_info>& topics, topic_form form) {
  auto list = json::array();
  for (const auto& topic : topics)
    list.push_back(topic_object(topic, form));
  return dump({{"topics", std::move(list)}});
}

std::string encode_deleted(topic_id topic) {
  return to_json(deleted_topic{topic});
}

std::string encode_retention_set(const set_retention_request& set) {
  return to_json(set);
}

result<topic_info> decode_topic(byte_view payload) {
  const auto object = parse_object(payload);
  if (!object)
    return tl::unexpected{object.error()};
  topic_info topic;
  if (!read_topic(*object, topic))
    return fail(errc::invalid_request);
  return topic;
}

result<std::vector<topic_info>> decode_topic_list(byte_view payload) {
  const auto object = parse_object(payload);
  if (!object)
    return tl::unexpected{object.error()};
  std::vector<topic_info> topics;
  const auto list = object->find("topics");
  if (list == object->end() || list->is_null())
    return topics;
  if (!list->is_array() || !std::ranges::all_of(*list, [&](const json& row) {
        return row.is_object() && read_topic(row, topics.emplace_back());
      }))
    return fail(errc::invalid_request);
  return topics;
}

result<topic_id> decode_deleted(byte_view payload) {
  return reply_from_json<deleted_topic>(payload).map(&deleted_topic::id);
}

result<set_retention_request> decode_retention_set(byte_view payload) {
  return reply_from_json<set_retention_request>(payload);
}

// --- our topic commands ------------------------------------------------------------------------

std::string encode(const topic_change_request& request) {
  auto object = json_writer::value_of(request.policy);
  object["name"] = request.name;
  for (const auto& begin : request.begins)
    object["begins"].push_back(json::array({begin.offset.value, begin.record.value}));
  if (!request.assignments.empty())
    object["assignments"] = json_writer::value_of(request.assignments);
  if (request.validate_only)
    object["validate_only"] = true;
  if (request.kafka_errors)
    object["kafka_errors"] = true;
  return dump(object);
}

std::string encode(const kafka_topic_error& refusal) {
  return to_json(refusal);
}

result<kafka_topic_error> decode_kafka_topic_error(byte_view payload) {
  return reply_from_json<kafka_topic_error>(payload);
}

std::string encode(const describe_topic_request& request) {
  auto object = json_writer::value_of(request);
  if (request.name.empty())
    object["id"] = request.id.value; // topic 0, too, is meant
  else
    object.erase("id");
  return dump(object);
}

std::string encode(const topic_description& description) {
  auto object = topic_object(description.topic, topic_form::extended);
  object["partitions"] = json_writer::value_of(description.partitions);
  return dump(object);
}

result<topic_change_request> decode_create_topic_x(byte_view payload) {
  return decode_topic_change(payload, true);
}

result<topic_change_request> decode_set_topic(byte_view payload) {
  auto request = decode_topic_change(payload, false);
  if (request && request->policy == topic_policy{})
    return fail(errc::invalid_request);
  return request;
}

result<describe_topic_request> decode_describe_topic(byte_view payload) {
  const auto object = parse_request(payload);
  const auto request = read_json<describe_topic_request>(object, request_rules);
  if (request && object->contains("name") && !valid_topic_name(request->name))
    return fail(errc::invalid_name);
  if (request && !object->contains("name") && !object->contains("id"))
    return fail(errc::invalid_request);
  return request;
}

result<topic_description> decode_topic_description(byte_view payload) {
  auto object = parse_object(payload);
  if (!object)
    return tl::unexpected{object.error()};
  topic_description description;
  json_reader io{*object, reply_rules};
  io("partitions", description.partitions);
  if (!io.good())
    return fail(errc::invalid_request);
  object->erase("partitions"); // elsewhere this key is a number
  if (!read_topic(*object, description.topic))
    return fail(errc::invalid_request);
  description.topic.policy.partitions = static_cast<std::uint32_t>(description.partitions.size());
  return description;
}

// --- cluster status ----------------------------------------------------------------------------

std::string encode(const cluster_status& status) {
  auto object = json_writer::value_of(status);
  auto& peers = object["peer_states"] = json::object();
  for (const auto& [id, state] : status.peer_states)
    peers[std::to_string(id)] = to_text(state);
  if (status.newest_formats != runtime::oldest_formats) {
    object["formats"] = status.formats;
    object["newest_formats"] = status.newest_formats;
  }
  return dump(object);
}

result<cluster_status> decode_cluster_status(byte_view payload) {
  const auto object = parse_object(payload);
  if (!object)
    return tl::unexpected{object.error()};
  cluster_status status;
  json_reader io{*object, reply_rules};
  cluster_status::layout(status, io);
  io("formats", status.formats);
  io("newest_formats", status.newest_formats);
  if (!io.good() || !read_peers(*object, status.peer_states))
    return fail(errc::invalid_request);
  return status;
}

// --- hello -------------------------------------------------------------------------------------

std::string encode(const hello_request& request) {
  return to_json(request);
}

std::string encode(const hello_reply& reply) {
  return to_json(reply);
}

result<hello_request> decode_hello(byte_view payload) {
  return request_from_json<hello_request>(payload, report_rules);
}

result<hello_reply> decode_hello_reply(byte_view payload) {
  return reply_from_json<hello_reply>(payload);
}

} // namespace lance::wire
