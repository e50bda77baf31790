// Health says where retention waits for a consumer group, and where a full disk has ended the wait.
// Any thread may call the function.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/shard/retention_holds.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

void add_hold_warnings(const retention_holds& holds, std::uint64_t now_ns,
                       std::vector<wire::warning>& to);

} // namespace lance::actors
