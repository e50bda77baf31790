// The parser reads Avro's schemas, which then decode its binary encoding.
#pragma once

#include "client/schemas/schema.hpp"

namespace lance::client::schemas {

/// The texts are ordered as for schema::parse. Throws `malformed`.
[[nodiscard]] std::shared_ptr<const schema> parse_avro(std::span<const std::string> texts);

} // namespace lance::client::schemas
