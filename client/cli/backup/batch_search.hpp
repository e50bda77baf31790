// Finds a record in one batch, whether the batch comes from a file or from a server. Pure; any
// thread.
#pragma once

#include <optional>

#include "client/records/owned_record.hpp"
#include "wire/batch_commands.hpp"

namespace lance::client::cli {

/// Returns the first record that a consumer gets from this offset and this number on. Returns
/// nothing if the batch has none, or cannot be read.
[[nodiscard]] std::optional<owned_record> first_record_in(const wire::fetched_batch& batch,
                                                          byte_offset offset, record_number number);

} // namespace lance::client::cli
