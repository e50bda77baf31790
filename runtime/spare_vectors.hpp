// Reuses the large byte vectors in which batches travel between nodes. A new vector would be
// cleared twice: by the kernel when its pages are first touched, and by its constructor.
//
// The process has one store, which any thread may use.
#pragma once

#include <cstddef>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/types.hpp"

namespace lance::runtime {

inline constexpr std::size_t spare_vector_bytes_min = 32 * KiB;
/// The store keeps at most this capacity: the windows of two busy followers.
inline constexpr std::size_t spare_vectors_bytes = 16 * MiB;

/// Returns a vector with room for `bytes`. It has up to that many bytes of an earlier use, which
/// the caller overwrites.
[[nodiscard]] std::vector<std::byte> take_spare_vector(std::size_t bytes);
void return_spare_vector(std::vector<std::byte> used);
/// Frees all that the store keeps.
void release_spare_vectors();

} // namespace lance::runtime
