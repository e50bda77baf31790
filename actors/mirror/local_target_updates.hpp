// These functions cut large updates and reports into requests of at most
// wire::mirror_call_bytes_max. The functions are pure.
#pragma once

#include <span>
#include <vector>

#include "wire/mirror_calls.hpp"

namespace lance::actors::mirror {

/// The parts keep the order in which the leader applies the fields. There is at least one part.
[[nodiscard]] std::vector<wire::mirror_update> split_update(const wire::mirror_update& whole);
/// The additions come first, and the topics last. There is at least one part.
[[nodiscard]] std::vector<wire::mirror_report> split_report(const wire::mirror_report& whole);
/// Returns at least one request for each of the `logs` logs of `__groups`.
[[nodiscard]] std::vector<wire::mirror_groups_request>
split_group_changes(const std::string& link, std::span<const wire::mirror_group_change> changes,
                    std::uint32_t logs);

} // namespace lance::actors::mirror
