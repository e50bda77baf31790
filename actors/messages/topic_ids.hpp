// Topics as Kafka's newer requests name them: 16 bytes that are never used again. They are made of
// the cluster's id and the topic's number, so the way back needs no table. Only a mirrored topic
// has the id of its source. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "actors/messages/topic_directory.hpp"
#include "wire/kafka/codec.hpp"

namespace lance::actors::kafka {

[[nodiscard]] wire::kafka::uuid uuid_of(topic_id topic, std::string_view cluster) noexcept;
/// Nothing: no topic of this cluster has it.
[[nodiscard]] std::optional<topic_id> topic_of(const wire::kafka::uuid& id,
                                               std::string_view cluster) noexcept;

/// Clients get the ids of these two functions, which ask the table of mirrors first.
[[nodiscard]] wire::kafka::uuid uuid_of(topic_id topic, std::string_view cluster,
                                        const topic_directory& topics) noexcept;
[[nodiscard]] std::optional<topic_id> topic_of(const wire::kafka::uuid& id,
                                               std::string_view cluster,
                                               const topic_directory& topics) noexcept;

} // namespace lance::actors::kafka
