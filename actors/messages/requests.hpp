// Clients' frames as what the actors behind the network take, whoever received the frame: a session
// of this node, or another node that handed it on. Pure functions, any thread.
#pragma once

#include <optional>
#include <vector>

#include "actors/messages/ingest_messages.hpp"
#include "actors/messages/operations.hpp"
#include "actors/messages/read_messages.hpp"
#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/batch_commands.hpp"
#include "wire/control.hpp"
#include "wire/frame.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors {

/// The column of its operation; `receiver` where there is none.
[[nodiscard]] served_by who_serves(wire::command code) noexcept;

/// The log whose leader a frame belongs to; none where whoever received it serves it, or its
/// payload is too short to say. `group_logs`: how many logs groups are spread over; while there are
/// none, the leader of `__meta` has them made.
[[nodiscard]] std::optional<log_id> log_of(const wire::frame_header& header, byte_view payload,
                                           std::uint32_t group_logs) noexcept;
/// Whether the actor of consumer groups serves it.
[[nodiscard]] bool about_groups(wire::command code) noexcept;
/// The handlers of these commands refuse a request without a caller, which may come from a node
/// without authentication. So a node's own request, as of a mirror, has the node as its caller.
[[nodiscard]] bool needs_caller(wire::command code) noexcept;

/// An ingest frame as a batch; its pieces are the caller's to fill in.
[[nodiscard]] incoming_batch batch_of(const wire::frame_header& header, wire::checksum_kind kind,
                                      const wire::producer_identity& producer,
                                      const reply_address& from) noexcept;

/// Makes the batch one of Kafka's, whose head this is; `format` says whose producer counts. The
/// whole batch was judged, here or by the node of this cluster that received it.
void take_record_batch(incoming_batch& batch, wire::payload_format format,
                       const wire::kafka::batch_head& head) noexcept;

/// Makes the batch the marker whose head this is.
void take_marker(incoming_batch& batch, const wire::kafka::batch_head& head, bool commit) noexcept;

/// Opens a compressed payload and makes `batch` say what is stored of it. Errors: those of
/// wire::decompress; invalid_request when nothing is in it.
result<> open_payload(incoming_batch& batch, byte_view envelope, std::uint32_t payload_limit,
                      std::vector<std::byte>& plain);

/// Returns the lookup that a FetchPartitions without data means by this start: the first batch, the
/// end (wire::partition_begin, partition_end), or the batch that holds a record.
[[nodiscard]] position_lookup lookup_of(const wire::read_position& start) noexcept;

/// Fetch, FetchBatches and OffsetLookup, but for who asks and when. Errors: invalid_request.
[[nodiscard]] result<> read_of(wire::command code, byte_view payload, read_request& to) noexcept;

} // namespace lance::actors
