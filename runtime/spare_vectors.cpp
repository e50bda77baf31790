#include "runtime/spare_vectors.hpp"

#include <algorithm>
#include <bit>
#include <mutex>

namespace lance::runtime {

namespace {

struct vector_store {
  std::mutex guard;
  std::vector<std::vector<std::byte>> vectors; ///< The oldest one is first.
  std::size_t capacity = 0;
};

vector_store& spare_vector_store() {
  static vector_store store;
  return store;
}

} // namespace

std::vector<std::byte> take_spare_vector(std::size_t bytes) {
  std::vector<std::byte> taken;
  auto capacity = bytes;
  if (bytes >= spare_vector_bytes_min && bytes <= spare_vectors_bytes / 2) {
    // With four capacities for each power of two, a vector grows by at most a quarter.
    capacity = align_up(bytes, std::bit_floor(bytes) / 4);
    auto& store = spare_vector_store();
    const std::scoped_lock lock{store.guard};
    const auto found = std::find_if(store.vectors.rbegin(), store.vectors.rend(),
                                    [=](const auto& each) { return each.capacity() == capacity; });
    if (found != store.vectors.rend()) {
      taken = std::move(*found);
      store.vectors.erase(std::next(found).base());
      store.capacity -= capacity;
      taken.resize(std::min(taken.size(), bytes));
    }
  }
  taken.reserve(capacity);
  return taken;
}

void return_spare_vector(std::vector<std::byte> used) {
  if (used.capacity() < spare_vector_bytes_min || used.capacity() > spare_vectors_bytes / 2)
    return;
  auto& store = spare_vector_store();
  const std::scoped_lock lock{store.guard};
  store.capacity += used.capacity();
  store.vectors.push_back(std::move(used));
  auto kept = store.vectors.begin();
  for (; store.capacity > spare_vectors_bytes; ++kept)
    store.capacity -= kept->capacity();
  store.vectors.erase(store.vectors.begin(), kept);
}

void release_spare_vectors() {
  auto& store = spare_vector_store();
  const std::scoped_lock lock{store.guard};
  store.vectors.clear();
  store.capacity = 0;
}

} // namespace lance::runtime
