// A tee copies one partition, but users think of the copy of a topic. The functions join the tees
// that do the same for the partitions of a topic. They are pure, for any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "wire/tee_commands.hpp"

namespace lance::client {

/// A copy has one or more tees with the same topic, target and choice of records, by partition.
using tee_copy = std::vector<wire::tee_info>;

/// Returns the copies in the order of their first ids.
[[nodiscard]] std::vector<tee_copy> copies_of(std::vector<wire::tee_info> tees);
[[nodiscard]] std::vector<std::uint32_t> ids_of(const tee_copy& copy);
/// Returns a text such as `3`, `1-12` or `1-4,9`.
[[nodiscard]] std::string show_ids(std::vector<std::uint32_t> ids);

} // namespace lance::client
