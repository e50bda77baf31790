// A log remembers an idempotent producer for at least an hour, so that it stores no retry twice. An
// application that creates a producer for each request fills the node's memory for them, and locks
// out new producers for that hour. With this setting an operator shortens the hour for one topic,
// as with producer.id.expiration.ms on a broker of Kafka.
//
// No node shortens it automatically, because no error makes that safe. A retry of a producer's
// first batch cannot be told from a new producer, and Kafka's clients answer UNKNOWN_PRODUCER_ID
// and OUT_OF_ORDER_SEQUENCE_NUMBER by sending the same records under a new epoch.
//
// The function is pure, so any thread may call it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "runtime/types.hpp"
#include "wire/topic_settings.hpp"

namespace lance::wire {

inline constexpr std::string_view producer_expiration_setting = "lance.producer.id.expiration.ms";
inline constexpr std::int64_t producer_expiration_ms_min = 1'000;
inline constexpr std::int64_t producer_expiration_ms_max = 3'600'000;

/// Returns nothing unless the topic has a shorter expiration than the default.
[[nodiscard]] inline std::optional<std::uint64_t>
shortened_producer_expiration_ms(const topic_settings& all) noexcept {
  const auto ms = number_in(value_of(all, producer_expiration_setting));
  if (!ms || *ms < producer_expiration_ms_min || *ms >= producer_expiration_ms_max)
    return std::nullopt;
  return static_cast<std::uint64_t>(*ms);
}

} // namespace lance::wire
