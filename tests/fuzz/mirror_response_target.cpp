// A source answers Fetch with any bytes, whole or cut at their bound. The records that come out lie
// within the response. The target `kafka` covers the layouts of the other responses.
//
// The first byte chooses the version, and its highest bit whether the response was cut.
#include <algorithm>

#include "actors/mirror/source_fetches.hpp"
#include "tests/fuzz/target.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 16 * MiB;

void one_input(byte_view input) {
  decisions decided{input};
  const auto choice = decided.byte();
  const auto bytes = decided.rest();
  client::kafka::exchange asked;
  asked.version = static_cast<std::int16_t>(4 + (choice & 0x7fU) % 10);
  asked.response = {std::make_unique<std::byte[]>(bytes.size()), bytes.size(), choice >= 0x80};
  std::ranges::copy(bytes, asked.response.bytes.get());
  const auto response = actors::mirror::from_kafka::decode_fetch(asked, 10'000);
  if (!response) {
    LANCE_CHECK(response.error().cause == wire::mirror_cause::bad_answer, input.size());
    return;
  }
  const auto frame = asked.response.view();
  for (const auto& topic : response->responses)
    for (const auto& each : topic.partitions)
      if (const auto records = each.records.value_or(byte_view{}); !records.empty())
        LANCE_CHECK(records.data() >= frame.data() &&
                        records.data() + records.size() <= frame.data() + frame.size(),
                    records.size());
}

} // namespace lance::fuzz
