// Fetches of many partitions: a request that decodes encodes to the same bytes; whatever a reply's
// entries name lies within it, and so does every batch in there.
//
// Input: whether it is a request, then the payload.
#include "tests/fuzz/target.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::fuzz {

namespace {

void partitions_request(byte_view payload) {
  const auto request = wire::decode_fetch_partitions(payload);
  if (!request)
    return;
  LANCE_CHECK((request->goes_on || !request->partitions.empty()) &&
                  request->partitions.size() <= wire::fetch_partitions_max,
              request->partitions.size());
  const auto bytes = wire::encode(*request);
  LANCE_CHECK(bytes.size() <= payload.size() && same(bytes, payload.first(bytes.size())),
              bytes.size());
  if (!request->partitions.empty())
    LANCE_CHECK(wire::first_log(payload) == request->partitions.front().log);
}

void partitions_reply(byte_view payload) {
  const auto reply = wire::partitions_view::decode(payload);
  if (!reply)
    return;
  std::vector<wire::partition_entry> entries;
  for (std::uint32_t at = 0; at < reply->size(); ++at) {
    entries.push_back(reply->entry(at));
    const auto answer = (*reply)[at];
    LANCE_CHECK(answer.payload.size() == entries.back().length, answer.payload.size());
    if (answer.outcome != wire::partition_outcome::batches)
      continue;
    for (const bool both_ends : {false, true})
      if (auto parts = wire::decode_batches(answer, both_ends))
        while (const auto batch = parts->batches.next())
          LANCE_CHECK(batch->payload.size() <= parts->data.size(), batch->payload.size());
  }
  const auto head = wire::partitions_head_bytes + entries.size() * wire::partition_entry_bytes;
  LANCE_CHECK(head + reply->data().size() == payload.size(), head);
  std::vector<std::byte> again(head);
  wire::encode_partitions_head(entries, again.data());
  constexpr std::size_t reserved_end = wire::partitions_head_bytes;
  LANCE_CHECK(same(byte_view{again}.subspan(reserved_end),
                   payload.subspan(reserved_end, head - reserved_end)),
              head);
}

} // namespace

const std::uint64_t allocated_bytes_max = 1 * MiB;

void one_input(byte_view input) {
  decisions choose{input};
  if (choose.byte() % 2 == 0)
    partitions_request(choose.rest());
  else
    partitions_reply(choose.rest());
}

} // namespace lance::fuzz
