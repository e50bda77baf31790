// The LWP commands that Kafka's topic requests become, with their failures in Kafka's terms.
//
// The functions run on the thread of the request's context.
#pragma once

#include <string_view>

#include "actors/kafka/request_context.hpp"
#include "actors/kafka/topic_settings.hpp"

namespace lance::actors::kafka {

/// An entry of a request counts as this much work for request_context::share_lane.
inline constexpr std::size_t topic_entry_work_bytes = 16 * KiB;

/// Returns whether every node knows the members `validate_only`, `assignments` and `kafka_errors`.
[[nodiscard]] bool has_topic_extensions(const request_context& node) noexcept;

/// Returns a topic with the number of its partitions.
[[nodiscard]] task<topic_outcome<wire::topic_info>> find_topic(request_context& node,
                                                               std::string_view name);

/// Sends CreateTopicX or SetTopic, and returns the topic. Until the cluster's upgrade is finished,
/// the leader is not asked for `validate_only`, and the request's own policy is returned.
[[nodiscard]] task<topic_outcome<wire::topic_info>>
change_topic(request_context& node, wire::command code, wire::topic_change_request request);

/// Translates the refusal of a command that changes a topic.
[[nodiscard]] topic_error error_of_change(const refused_command& why);

/// Returns all settings of a topic as this client sees them.
[[nodiscard]] std::vector<setting> shown_settings(request_context& node,
                                                  const wire::topic_info& topic);

/// Returns a setting's value as a text that lives until the response is written.
[[nodiscard]] std::string_view keep_value(request_context& node, const setting& one);

/// Puts an error into an entry of a response.
template <class Entry>
void set_error(request_context& node, Entry& entry, topic_error error) {
  entry.error_code = number_of(error.code);
  entry.error_message = node.keep(std::move(error.message));
}

} // namespace lance::actors::kafka
