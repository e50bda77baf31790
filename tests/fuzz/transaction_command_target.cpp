// A payload of the commands for transactions that decodes is encoded to the same value again. A
// marker that is accepted has a marker's length, and the answer to a node's call lies in its frame.
//
// The first byte of an input chooses the decoder, and the rest is its payload.
#include <array>

#include "actors/messages/node_calls.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/group_commands.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::fuzz {

namespace {

template <class Message>
void by_layout(byte_view payload) {
  if (const auto message = wire::from_bytes<Message>(payload))
    LANCE_CHECK(same(wire::to_bytes(*message), payload), payload.size());
}

template <auto Decode>
void of_groups(byte_view payload) {
  if (const auto message = Decode(payload))
    LANCE_CHECK(Decode(wire::encode(*message)) == *message, payload.size());
}

void placeholder(byte_view payload) {
  const bool is_marker = wire::kafka::marker_commits(payload).has_value();
  LANCE_CHECK(!is_marker || payload.size() <= wire::kafka::marker_batch_bytes_max, payload.size());
  if (const auto head = wire::kafka::placeholder_head(payload))
    LANCE_CHECK(head->control ? is_marker : head->is_blank(), head->records);
}

void call_answer(byte_view frame) {
  if (const auto payload = actors::node_answer_of(1, frame).payload)
    LANCE_CHECK(wire::frame_header_bytes + payload->size() <= frame.size(), payload->size());
}

constexpr std::array decoders{
    by_layout<wire::transaction_request>,
    by_layout<wire::transaction_reply>,
    by_layout<wire::join_transaction_request>,
    by_layout<wire::join_transaction_reply>,
    by_layout<wire::settle_offsets_request>,
    by_layout<wire::transaction_name>,
    by_layout<wire::list_transactions_request>,
    by_layout<wire::transaction_list>,
    by_layout<wire::describe_producers_request>,
    by_layout<wire::producer_list>,
    of_groups<wire::decode_commit_in_transaction>,
    of_groups<wire::decode_get_group_positions>,
    of_groups<wire::decode_group_positions>,
    placeholder,
    call_answer,
};

} // namespace

// An empty name takes one byte of a payload, and 32 in memory.
const std::uint64_t allocated_bytes_max = 4 * MiB;

void one_input(byte_view input) {
  decisions choose{input};
  const auto decoder = decoders[choose.byte() % decoders.size()];
  decoder(choose.rest());
}

} // namespace lance::fuzz
