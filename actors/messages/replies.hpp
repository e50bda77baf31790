// What clients are answered, as text and as frames, whichever way their request came. Pure
// functions, any thread.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "actors/messages/control_request.hpp"
#include "actors/messages/read_messages.hpp"
#include "wire/checksum.hpp"
#include "wire/frame.hpp"

namespace lance::actors {

/// A name as a client sent it, fit for a sentence: bounded, and ASCII whatever it holds.
[[nodiscard]] std::string in_quotes(std::string_view name);
/// What a refusal says after its code.
[[nodiscard]] std::string refusal_sentence(errc code, std::uint32_t topic);
/// The same for who is over quota; our client waits so long (wire::retry_after_ms).
[[nodiscard]] std::string quota_sentence(std::uint64_t wait_ms);
/// `CODE: sentence`. What the node knows as not_leader is told as FORWARD_FAILED: every node
/// serves, and the published client tries only that again.
[[nodiscard]] std::string refusal_text(errc code, std::uint32_t topic);
/// The same of a batch; says so when a transient refusal left it surely unstored
/// (wire::surely_not_stored).
[[nodiscard]] std::string batch_refusal_text(errc code, std::uint32_t topic);

/// Why a log answers the first batch of a producer with errc::throttled.
inline constexpr std::string_view too_many_producers =
    "too many idempotent producers within an hour (an eighth of node.memory_bytes, 1,000,000 per "
    "partition); reuse producers. The topic setting lance.producer.id.expiration.ms frees them "
    "sooner, but a later retry may then be stored twice";

/// To a frame whose payload is above the limit of the node, or of strangers to it. `node` names
/// another one than the client speaks with; empty: that one.
[[nodiscard]] std::string too_large_text(std::uint64_t payload_bytes, std::uint64_t limit,
                                         std::string_view node = {});

/// The same as clients of LWP v1 have to be told it: they take OUTCOME_UNKNOWN as the end of a
/// batch, and would lose what is not stored; what FORWARD_FAILED answers they send again.
[[nodiscard]] std::string published_text(std::string text);
/// An answer, with its text so.
[[nodiscard]] std::vector<std::byte> published_frame(wire::checksum_kind kind,
                                                     std::vector<std::byte> frame);

[[nodiscard]] std::vector<std::byte> text_frame(wire::checksum_kind kind, std::string_view text);
[[nodiscard]] std::vector<std::byte> ack_frame(wire::checksum_kind kind, std::uint64_t batch_id);
/// With the place of the records, for a frame that asked for it.
[[nodiscard]] std::vector<std::byte> ack_frame(wire::checksum_kind kind, std::uint64_t batch_id,
                                               log_id log, record_number first);
[[nodiscard]] std::vector<std::byte> frame_of(const control_reply& reply, wire::checksum_kind kind);
/// With a copy of the data, or the refusal.
[[nodiscard]] std::vector<std::byte> frame_of(const read_reply& reply, wire::checksum_kind kind);
/// The checksum of what gave `running` followed by the data of the reply.
[[nodiscard]] std::uint32_t sum_of(const read_reply& reply, wire::checksum_kind kind,
                                   std::uint32_t running) noexcept;
/// Why a read was refused.
[[nodiscard]] std::string refusal_text(const read_reply& reply);
[[nodiscard]] std::string refusal_text(const read_part& part, log_id log);
/// The refusal of a part with `beyond_end` ends with these words, by which another node recognises
/// it.
inline constexpr std::string_view beyond_end_words = ", beyond its end";
/// The refusal not_here ends with these words, for the same reason.
inline constexpr std::string_view not_loaded_words = "; try again, and see lnc remote status";

/// What goes in front of the data of a read that was not refused: the frame's header, sums
/// included, and the head of its payload.
struct read_front {
  wire::frame_header header;
  std::array<std::byte, wire::batches_head_bytes> head{};
  std::size_t head_bytes = 0;
  [[nodiscard]] byte_view payload_head() const noexcept {
    return byte_view{head}.first(head_bytes);
  }
};
[[nodiscard]] read_front front_of(const read_reply& reply, wire::checksum_kind kind) noexcept;

} // namespace lance::actors
