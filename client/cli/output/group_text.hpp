// Consumer groups as text for people. Pure; any thread.
#pragma once

#include <string>
#include <vector>

#include "client/consumer/group_view.hpp"

namespace lance::client::cli {

/// With `records_first`, Kafka's offsets precede the byte offsets. Scripts cut the other order.
[[nodiscard]] std::string many_lines(const group_view& view, bool records_first = false);
[[nodiscard]] std::string table(const std::vector<wire::group_summary>& groups,
                                const std::vector<group_lag>& lags);

} // namespace lance::client::cli
