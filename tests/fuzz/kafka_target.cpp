// Kafka's protocol: requests that are read are written and read the same; of a record batch every
// record lies within it; what is compressed expands within the limit, whatever it claims.
//
// Input: what the rest is, then a request without its length, a response behind its key and
// version, a record batch, or compressed records behind their codec.
#include "runtime/types.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/kafka/requests.hpp"
#include "wire/kafka/scattered_records.hpp"

namespace lance::fuzz {

namespace {

using namespace wire::kafka;

constexpr std::size_t expanded_limit = 1 * MiB;

template <class Message>
void message(byte_view body, std::int16_t version) {
  const auto read = read_message<Message>({.key = Message::api.key, .version = version}, body);
  if (!read)
    return;
  const auto encoded = [&](const Message& what) {
    std::vector<std::byte> made;
    writer io{made, version, version >= Message::api.flexible};
    io(what);
    return made;
  };
  // Unknown tagged fields are left out, and numbers may have been written longer than they need.
  const auto once = encoded(*read);
  const auto again = read_message<Message>({.key = Message::api.key, .version = version}, once);
  LANCE_CHECK(again.has_value(), Message::api.key, version);
  LANCE_CHECK(same(encoded(*again), once), Message::api.key, version);
}

template <class... Message>
void one_of(const std::tuple<Message...>&, std::int16_t key, std::int16_t version, byte_view body) {
  const auto fits = [&](const api_range& api) {
    return api.key == key && version >= api.oldest && version <= api.newest;
  };
  (void)((fits(Message::api) && (message<Message>(body, version), true)) || ...);
}

void request(byte_view frame) {
  const auto head = read_head(frame);
  if (!head || !head->served)
    return;
  LANCE_CHECK(head->bytes <= frame.size(), head->bytes, frame.size());
  one_of(requests{}, head->key, head->version, frame.subspan(head->bytes));
}

// The checksum is not verified here, so it can choose the cuts.
void scattered(const batch_head& head, byte_view payload, expander& with) {
  const auto front = payload.first(head.checksum % payload.size());
  const auto cut = (head.checksum >> 16U) % (front.size() + 1);
  const std::array views{front.first(cut), front.subspan(cut), payload.subspan(front.size())};
  const auto expected = judge_records(head, payload, with);
  const auto found = validate_scattered_records(head, views);
  LANCE_CHECK(found.has_value() == expected.has_value(), cut, front.size());
  if (found)
    LANCE_CHECK(found->keyless == expected->keyless &&
                    found->min_timestamp == expected->min_timestamp &&
                    found->max_timestamp == expected->max_timestamp,
                cut, front.size());
}

void batch(byte_view payload) {
  const auto head = judge_batch_head(payload, payload.size());
  if (!head)
    return;
  std::vector<std::byte> again(batch_head_bytes);
  write_batch_head(again.data(), *head);
  LANCE_CHECK(read_batch_head(again.data()) == *head, head->records);
  expander with;
  if (head->compression == codec::none)
    scattered(*head, payload, with);
  const auto records =
      with.expand(head->compression, payload.subspan(batch_head_bytes), expanded_limit);
  if (!records)
    return;
  record_reader walk{*head, *records};
  std::int32_t count = 0;
  while (const auto each = walk.next()) {
    LANCE_CHECK(each->offset == head->base_offset + count, count);
    LANCE_CHECK(headers_of(*each).size() <= records->size(), records->size());
    ++count;
  }
  LANCE_CHECK(count <= head->records, count, head->records);
}

void compressed(decisions input) {
  const auto how = static_cast<codec>(input.byte() % (codec_last + 1));
  expander with;
  const auto records = with.expand(how, input.rest(), expanded_limit);
  LANCE_CHECK(!records || records->size() <= expanded_limit, records->size());
}

} // namespace

const std::uint64_t allocated_bytes_max = 16 * MiB;

void one_input(byte_view input) {
  decisions choice{input};
  switch (choice.byte() % 4) {
  case 0:
    return request(choice.rest());
  case 1: {
    const auto key = std::int16_t{choice.byte()};
    const auto version = std::int16_t{choice.byte()};
    return one_of(responses{}, key, version, choice.rest());
  }
  case 2:
    return batch(choice.rest());
  default:
    return compressed(choice);
  }
}

} // namespace lance::fuzz
