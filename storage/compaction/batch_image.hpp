// An image is a batch of a segment or of a compacted file. Its payload lies in the memory of the
// object that has returned it.
#pragma once

#include "storage/format/batch_header.hpp"

namespace lance::storage {

struct batch_image {
  batch_header header{};
  byte_view payload{};
};

} // namespace lance::storage
