// The object `owner` names the cluster that may write and delete below a prefix. Its format is in
// design.md. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/uuid.hpp"

namespace lance::cluster::remote {

inline constexpr const char* owner_key = "owner";
inline constexpr std::uint64_t owner_bytes_max = 4096;

struct bucket_owner {
  uuid cluster{};
  uuid store{}; ///< Random id, regenerated on each write of the object.
  friend bool operator==(const bucket_owner&, const bucket_owner&) = default;
};

[[nodiscard]] std::string owner_text(const bucket_owner& owner);
/// Returns nothing for malformed text. Callers treat that as a foreign owner.
[[nodiscard]] std::optional<bucket_owner> parse_owner(std::string_view text);

} // namespace lance::cluster::remote
