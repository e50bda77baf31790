#include "actors/messages/topic_ids.hpp"

#include <algorithm>

#include "actors/messages/mirror_view.hpp"

namespace lance::actors::kafka {

namespace {

constexpr std::size_t number_at = 12;

// FNV-1a from two beginnings. Never changed: clients remember the ids.
std::uint64_t hash_of(std::string_view text, std::uint64_t begin) noexcept {
  for (const char c : text)
    begin = (begin ^ static_cast<std::uint8_t>(c)) * 0x100'0000'01b3U;
  return begin;
}

} // namespace

wire::kafka::uuid uuid_of(topic_id topic, std::string_view cluster) noexcept {
  wire::kafka::uuid id{};
  wire::kafka::store_be(id.data(), hash_of(cluster, 0xcbf2'9ce4'8422'2325U) | 1U);
  wire::kafka::store_be(id.data() + 8, static_cast<std::uint32_t>(hash_of(cluster, 1)));
  wire::kafka::store_be(id.data() + number_at, topic.value);
  return id;
}

std::optional<topic_id> topic_of(const wire::kafka::uuid& id, std::string_view cluster) noexcept {
  const topic_id topic{wire::kafka::load_be<std::uint32_t>(id.data() + number_at)};
  return uuid_of(topic, cluster) == id ? std::optional{topic} : std::nullopt;
}

wire::kafka::uuid uuid_of(topic_id topic, std::string_view cluster,
                          const topic_directory& topics) noexcept {
  const auto& mirrors = topics.mirrors();
  const auto of_source = mirrors == nullptr ? std::nullopt : mirrors->uuid_of(topic);
  return of_source ? *of_source : uuid_of(topic, cluster);
}

std::optional<topic_id> topic_of(const wire::kafka::uuid& id, std::string_view cluster,
                                 const topic_directory& topics) noexcept {
  const auto& mirrors = topics.mirrors();
  const auto mirrored = mirrors == nullptr ? std::nullopt : mirrors->topic_of(id);
  return mirrored ? mirrored : topic_of(id, cluster);
}

} // namespace lance::actors::kafka
