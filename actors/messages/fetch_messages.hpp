// What is said about a fetch, between the actor that collects its answer (a network actor, or the
// forwarder for clients of other nodes) and the storage actors. A fetch of one partition is one
// read_request, and its log waits. The other messages are about a fetch of several: they name it by
// the number that the collector gave it, and a storage actor knows its logs by their places in the
// list that it got first.
//
// These are plain values, not pooled ones: there is one of each per request and shard, however many
// partitions that asks for.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/read_messages.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

/// Which fetch, and who collects its answer.
struct fetch_address {
  std::uint16_t network = 0; ///< as in a reply_address
  std::uint64_t fetch = 0;
  friend bool operator==(const fetch_address&, const fetch_address&) = default;
};

/// Collector to storage: a fetch wants to hear of these logs. `logs_changed` answers, at once and
/// whenever there is more, until read_logs or end_watch. A watch that `stays` rests then, and
/// watch_on resumes it.
struct watch_logs {
  struct place {
    log_id log;
    wire::read_position start;
  };
  fetch_address to;
  std::uint64_t since_ns = 0; ///< when the request came: it sees what had been acknowledged then
  bool waits = true;          ///< false: read_logs follows, whatever there is
  bool stays = false;
  std::vector<place> logs;
  wire::isolation isolation = wire::isolation::committed;
  bool confirms_end = true;   ///< The flag means the same as in read_request.
  std::uint64_t reader = 0;   ///< The tag means the same as in data_fetch.
  bool from_follower = false; ///< The flag means the same as in read_request.
};

/// Collector to storage: the same logs again, for a request that came at `since_ns`. Named are
/// those that are wanted from another place now.
struct watch_on {
  struct place {
    std::uint32_t at = 0; ///< in the list of watch_logs
    wire::read_position start;
  };
  fetch_address to;
  std::uint64_t since_ns = 0;
  std::vector<place> logs;
  bool confirms_end = true; ///< The flag replaces that of the previous request.
};

/// The records of a log that its readers see: from `begin` up to, but without, `end`.
struct record_range {
  record_number begin;
  record_number end;
  record_number stable{}; ///< Committed readers see only the records below this one.
  friend bool operator==(const record_range&, const record_range&) = default;
};

/// Storage to collector: what is new since the last such message; the first one may be empty.
struct logs_changed {
  struct log {
    std::uint32_t at = 0;                  ///< in the list of watch_logs
    std::uint64_t bytes = 0;               ///< that can be read
    bool wrong = false;                    ///< it cannot be waited for: reading it tells why
    std::optional<record_range> records{}; ///< of a reader by record, unless `wrong`
    bool loading = false; ///< The log has data, and they are being loaded from the bucket.
  };
  std::uint64_t fetch = 0;
  std::uint16_t shard = 0;
  std::vector<log> logs;
};

/// Collector to storage: read these, in this order, and tell nothing of the others. One read_reply
/// of kind `partitions` answers.
struct read_logs {
  struct log {
    std::uint32_t at = 0;
    std::uint32_t max_bytes = 0;
  };
  fetch_address to;
  std::uint32_t max_bytes = 0;   ///< of all together
  std::uint16_t front_bytes = 0; ///< left free in front of what is read of each log
  bool whole_first = false;      ///< the first batch of all is read even above the limits
  bool formats = false;          ///< as in data_fetch
  bool gaps = false;
  bool streams = false; ///< The two members mean the same as in fetch_limits.
  std::uint32_t extra_bytes = 0;
  bool waits_for_buffers = true; ///< as in read_request
  std::vector<log> logs;
};

/// Collector to storage: the fetch has its answer, or its client has gone.
struct end_watch {
  fetch_address to;
  bool stays = false; ///< watch_on may follow
};

/// Collector to storage: the read with this address waits no longer, and is answered with what is
/// there.
struct end_read {
  log_id log;
  reply_address from;
  /// The client has hung up, so the read does not wait for reply buffers either. This also applies
  /// to a fetch of several logs.
  bool gives_up = false;
};

/// All that a collector says to a storage actor.
using fetch_step = std::variant<read_request, end_read, watch_logs, watch_on, read_logs, end_watch>;

/// Collector to forwarder: the client of this fetch waits no longer for what was asked of another
/// node, which is to answer now.
struct end_forwarded_fetch {
  std::uint16_t network = 0;
  std::uint32_t source = 0; ///< which of the fetch's questions: `generation` of its reply address
  std::uint64_t fetch = 0;  ///< `ticket` of the same
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::read_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::end_read)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::watch_logs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::watch_on)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::logs_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::read_logs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::end_watch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::end_forwarded_fetch)
