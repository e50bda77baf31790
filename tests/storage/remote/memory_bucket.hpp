// The fixture keeps objects in memory, and plays the uploader and the loader of a node.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "storage/remote/piece_cache.hpp"
#include "storage/remote/segment_object.hpp"

namespace lance::storage::testing {

/// Returns the row of a made-up segment with two batches, 100 offsets, 3 records and 400 bytes.
inline remote_row made_up_row(std::uint64_t at, std::uint32_t record_time_s = 1) {
  remote_row row;
  const auto ns = (at + 1) * s_in_ns;
  row.facts = {{batch_number{1 + 2 * at}, ns},
               ns,
               ns,
               ns,
               400,
               2,
               byte_offset{100 * at},
               byte_offset{100 * at + 100},
               record_number{3 * at},
               record_number{3 * at + 3}};
  index_entry entry;
  entry.record_time_s = record_time_s;
  row.times = {entry, {}};
  return row;
}

inline std::vector<remote_row> made_up_rows(std::uint64_t from, std::uint64_t to) {
  std::vector<remote_row> rows;
  for (; from < to; ++from)
    rows.push_back(made_up_row(from));
  return rows;
}

class memory_bucket {
 public:
  std::uint32_t piece_bytes = 1024;
  std::map<std::string, std::vector<std::byte>> objects;

  result<segment_trailer> upload(disk& files, object_source source) {
    source.piece_bytes = piece_bytes;
    segment_object object{files, std::move(source)};
    std::vector<std::byte> summed;
    const auto sum = [&](byte_view some) { summed.insert(summed.end(), some.begin(), some.end()); };
    while (!object.done())
      if (const auto done = object.step(sum, block_bytes); !done)
        return tl::unexpected(done.error());
    auto& bytes = objects[text_of(object.trailer().key())] = decltype(summed)(object.size());
    for (std::size_t at = 0; at < bytes.size(); at += 700)
      REQUIRE(object.read(
          at, byte_span{bytes}.subspan(at).first(std::min<std::size_t>(700, bytes.size() - at))));
    REQUIRE(as_text(bytes) == as_text(summed));
    return object.trailer();
  }

  byte_view get(const segment_key& key, const object_range& range) const {
    return byte_view{objects.at(text_of(key))}.subspan(range.position, range.bytes);
  }

  void order(piece_cache& cache, const piece_wish& wish) const {
    auto trailer = cache.find_trailer(wish.key());
    if (trailer == nullptr)
      trailer = cache.keep_trailer(
          decode_trailer(get(wish.key(), trailer_range(wish.row)), wish.key()).value());
    if (const auto piece = wish.piece_in(*trailer))
      cache.order({trailer, *piece}, wish.use);
  }
  void load_orders(piece_cache& cache) const {
    while (const auto load = cache.next_load())
      REQUIRE(cache.store(*load, get(load->id().object, load->range())));
  }
};

} // namespace lance::storage::testing
