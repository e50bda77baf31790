// The batches that travel beside an append: their images one behind the other, headers included,
// as they stand in the leader's segments. Everything is verified before a core hears of the append:
// a core takes for granted that what it was told is there.
//
// Pure; any thread.
#pragma once

#include <optional>
#include <vector>

#include "cluster/raft/raft_message.hpp"
#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::cluster {

struct batch_copy {
  batch_number number;
  byte_view header; ///< storage::batch_header_bytes
  byte_view payload;
};

/// Batches [sent.from, sent.end), in order; views into `beside`. Errors: bad_format (sizes, log,
/// numbers, a term or a membership that is not the one `sent` gives it, a header or a payload that
/// does not match its checksum or each other, bytes left over), unsupported (a control batch of a
/// newer build). Checksums of headers span those before them: the first one's is verified where it
/// starts a segment, or with `previous_crc`, that of the batch before.
[[nodiscard]] result<std::vector<batch_copy>>
take_copies(log_id log, const append& sent, byte_view beside,
            std::optional<std::uint32_t> previous_crc = std::nullopt);

/// Returns the memberships that stand in these batches, as far as they can be decoded. After `lance
/// new-cluster` a leader does not know those of the previous cluster, but its append must name
/// them.
[[nodiscard]] std::vector<membership_at> memberships_in(byte_view batches);

} // namespace lance::cluster
