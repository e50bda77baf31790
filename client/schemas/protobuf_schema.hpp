// A Protobuf schema decodes the wire format into Protobuf's JSON mapping, with the field names of
// the schema.
#pragma once

#include "client/schemas/schema.hpp"

namespace lance::client::schemas {

/// Each text is a .proto file, or a FileDescriptorProto in base64. The texts are ordered as for
/// schema::parse. Throws `malformed`.
[[nodiscard]] std::shared_ptr<const schema> parse_protobuf(std::span<const std::string> texts);

} // namespace lance::client::schemas
