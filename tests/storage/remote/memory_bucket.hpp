// The fixture keeps objects in memory, and plays the uploader and the loader of a node.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "storage/remote/chunk_cache.hpp"
#include "storage/remote/segment_object.hpp"

namespace lance::storage::testing {

/// Returns the row of a made-up segment with two batches, 100 offsets, 3 records and 400 bytes.
inline remote::segment_metadata made_up_metadata(std::uint64_t at,
                                                 std::uint32_t record_time_s = 1) {
  remote::segment_metadata metadata;
  const auto ns = (at + 1) * s_in_ns;
  metadata.facts = {{batch_number{1 + 2 * at}, ns},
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
  metadata.times = {entry, {}};
  return metadata;
}

inline std::vector<remote::segment_metadata> made_up_entries(std::uint64_t from, std::uint64_t to) {
  std::vector<remote::segment_metadata> entries;
  for (; from < to; ++from)
    entries.push_back(made_up_metadata(from));
  return entries;
}

class memory_bucket {
 public:
  std::uint32_t chunk_bytes = 1024;
  std::map<std::string, std::vector<std::byte>> objects;

  result<remote::segment_trailer> upload(disk& files, remote::object_source source) {
    source.chunk_bytes = chunk_bytes;
    remote::segment_object object{files, std::move(source)};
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

  byte_view get(const remote::segment_key& key, const remote::object_range& range) const {
    return byte_view{objects.at(text_of(key))}.subspan(range.position, range.bytes);
  }

  void order(remote::chunk_cache& cache, const remote::chunk_request& request) const {
    auto trailer = cache.find_trailer(request.key());
    if (trailer == nullptr)
      trailer = cache.keep_trailer(
          remote::decode_trailer(get(request.key(), remote::trailer_range(request.metadata)),
                                 request.key())
              .value());
    if (const auto chunk = request.chunk_in(*trailer))
      cache.enqueue({trailer, *chunk}, request.use);
  }
  void load_orders(remote::chunk_cache& cache) const {
    while (const auto load = cache.next_load())
      REQUIRE(cache.store(*load, get(load->id().object, load->range())));
  }
};

} // namespace lance::storage::testing
