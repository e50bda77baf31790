// A bare number as a place counts bytes, as it always did. Who types it often means records: the
// commands that take places say so.
#pragma once

#include <string_view>

#include "client/cli/output/context.hpp"

namespace lance::client::cli {

/// Whether a position is a number without `record:` or `byte:`, and the unit matters: it is not 0.
[[nodiscard]] bool is_bare_number(std::string_view place) noexcept;

/// A notice on stderr if `place`, given for `option`, is a bare number; 0 is both.
void tell_of_bytes(const context& shared, std::string_view option, std::string_view place);

} // namespace lance::client::cli
