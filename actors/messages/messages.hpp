// These messages open, describe, maintain and close logs, and start and stop the actors. They are
// rare, and use plain values. The way of a record is in ingest_messages.hpp and read_messages.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/group_policy.hpp"
#include "actors/messages/kept_partition.hpp"
#include "actors/messages/partition_facts.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/format/sealed_run.hpp"
#include "storage/node/watermark.hpp"
#include "storage/segments/log_policy.hpp"
#include "wire/control_json.hpp"

namespace lance::actors {

// -- logs ------------------------------------------------------------------------------------

/// An actor of ours appends a record to an internal log; `appended` answers it.
struct append_entry {
  log_id log;
  std::uint64_t cookie = 0;
  std::vector<std::byte> payload; ///< at most 1 MiB
};

/// An entry of ours is durable, or why not.
struct appended {
  log_id log;
  std::uint64_t cookie = 0;
  batch_number batch; ///< when done
  bool done = true;
  errc refusal{};
};

/// To storage: a log is to be opened, or the policy of an open one changed. `requester` hears
/// `log_opened` once ingestion takes appends for it.
struct open_log {
  storage::log_policy policy;
  caf::actor requester;
  std::uint64_t cookie = 0;
  group_policy group{};
  std::shared_ptr<const kept_partition> kept{}; ///< With null, retention waits for no group.
  std::optional<std::uint64_t> producer_expiration_ns{}; ///< Only if the topic has shortened it.
};
/// To ingestion: the log exists but is not open, and this is what its writers are told until it is:
/// log_opening (it is being recovered) or io_failed (it could not be opened).
struct log_absent {
  log_id log;
  errc why = errc::log_opening;
};
/// Ingestion to storage: a client waits for a log that is being opened.
struct log_wanted {
  log_id log;
};
/// To storage, on an operator's command: a fenced log, or one that did not open, is recovered
/// from the device and accepts writes again. `requester` hears `log_opened`. Refusals:
/// invalid_request (it is not fenced), corrupt (it is damaged), log_opening (that is under way),
/// topic_not_found, io_failed.
struct unfence_log {
  log_id log;
  caf::actor requester;
  std::uint64_t cookie = 0;
};
/// Storage to metadata: the journal takes entries now, or does not any more.
struct journal_state {
  bool writable = true;
};
/// Storage to metadata, on a node that runs alone: the state of a log as DescribeTopic names it,
/// when the log is opened and when it changes. A literal.
struct log_condition {
  log_id log;
  std::string_view state;
};
/// Storage to ingestion: how far appends may go from now on.
struct log_grant {
  log_id log;
  storage::append_grant grant;
};
struct log_opened {
  log_id log;
  std::uint64_t cookie = 0;
  bool done = true;
  errc refusal{};
};

/// To ingestion, which takes no more for the log and passes it on to the storage actor: the log
/// goes away with all its data; `requester` hears `log_deleted` when it is gone from the disk.
struct delete_log {
  log_id log;
  caf::actor requester;
  std::uint64_t cookie = 0;
  /// The log lives on elsewhere. A copy that is not whole goes into the quarantine.
  bool moved = false;
  /// This copy was taken for lost. It may have what the others lack: into the quarantine with it.
  bool given_up = false;
};
struct log_deleted {
  log_id log;
  std::uint64_t cookie = 0;
  bool done = true; ///< false: the files could not be removed; they are out of use all the same
};

/// What a log looks like now, for DescribeTopic.
struct describe_log {
  log_id log;
  caf::actor requester;
  std::uint64_t cookie = 0;
};
struct log_described {
  log_id log;
  std::uint64_t cookie = 0;
  bool done = true; ///< false: there is no such log here
  wire::partition_info facts;
};

/// To metadata, from outside of the actors: what DescribeTopic says, of every partition that is
/// here.
struct describe_partitions {
  std::function<void(std::vector<partition_facts>)> then; ///< called once, or not when all ends
};

/// To storage: whole segments of an internal log below `batch` have been summed up after it.
/// `reported`: of a group, whose leader tells so, and which drops them once that is decided.
struct drop_before {
  log_id log;
  batch_number batch;
  bool reported = false;
};

// -- upkeep ----------------------------------------------------------------------------------

/// Storage to ingestion and upkeep: no log was written or read for a while, so none needs memory.
struct shard_idle {};
/// Upkeep to storage: each log gives up what its policy says.
struct enforce_retention {};
/// Storage to ingestion, every few seconds: these logs have a shortened expiration of producers.
struct expire_producers {
  struct shortened {
    log_id log;
    std::uint64_t expiration_ns = 0;
  };
  std::vector<shortened> logs;
};
/// Storage to ingestion: nothing more goes into the log's active segment, whether or not a batch
/// follows; `segment_ended` answers behind all runs of it.
struct end_segment {
  log_id log;
};
struct segment_ended {
  log_id log;
  storage::segment_id segment;
  term in_term; ///< The appender of a later term continues the segment.
};
/// Upkeep to storage, ingestion and metadata: how full the disk is, when that changes. At
/// stop_writes clients' batches and new topics are refused, and only internal logs allocate.
struct disk_changed {
  storage::disk_level level = storage::disk_level::ok;
  bool groups_have_room = true; ///< as watermark::groups_have_room()
};
/// Storage to upkeep: a log met a full disk, or has room again.
struct log_space {
  log_id log;
  storage::log_state state = storage::log_state::open;
};
/// Metadata to upkeep: the journal did not take an entry.
struct journal_refused {};
/// Upkeep's timer.
struct upkeep_tick {};
/// Upkeep's first message.
struct upkeep_routes {
  std::vector<caf::actor> ingestion;
  std::vector<caf::actor> storage;
  caf::actor metadata;
};

/// The metadata actor's first message: which logs to open, and who hears `node_ready` then.
struct metadata_routes {
  std::vector<caf::actor> ingestion; ///< by shard
  std::vector<caf::actor> storage;   ///< by shard
  std::vector<caf::actor> networks;
  caf::actor upkeep;
  caf::actor supervisor;
  caf::actor peers{};  ///< the directory of peers, of a node in a cluster
  caf::actor tees{};   ///< none: this node runs none
  caf::actor groups{}; ///< the coordinator of consumer groups
  caf::actor mirrors{};
};
/// Metadata to its supervisor: whoever opens a log has been told, and whoever writes to one;
/// clients may come.
struct opening_begun {};
/// Metadata to its supervisor: so many logs have been opened (or could not be) so far.
struct opening_progress {
  std::uint64_t logs = 0;
};
/// Every log is open, or why the node cannot serve.
struct node_ready {
  bool done = true;
  std::uint64_t logs = 0;
  std::uint64_t failed = 0; ///< logs that could not be opened
};

/// Where a network actor's messages go; its first message.
struct network_routes {
  std::vector<caf::actor> ingestion; ///< by shard
  std::vector<caf::actor> storage;   ///< by shard
  caf::actor metadata;
  caf::actor forwarder{}; ///< of a node in a cluster; none: everything is served here
  caf::actor groups{};
  caf::actor reports{}; ///< The forwarder gathers reports, also on a node that runs alone.
};

/// Metadata to network, before the client that created or deleted a topic gets its answer: the name
/// by which the gate knows the topic. Empty: it is deleted.
struct topic_named {
  topic_id id;
  std::string name;
};

/// The same of a log that is not a topic's partition 0. No topic: it is gone.
struct partition_named {
  log_id log;
  std::optional<topic_id> topic;
};

/// Drain: stop accepting, answer what was received, then say `drained`.
struct stop_serving {
  caf::actor requester;
};
struct drained {
  std::uint16_t network = 0;
};

/// To storage, ahead of a drain: readers that wait for more get what there is, and no reader waits
/// from now on.
struct stop_waiting {};

/// Metadata to storage: another node is in charge, and knows of no log yet.
struct reports_wanted {};

/// Every log of a shard is to be closed in order; `logs_closed` answers.
struct close_logs {
  caf::actor requester;
};
struct logs_closed {
  std::uint16_t shard = 0;
};

/// Handles of the neighbours; a shard actor's first message.
struct shard_routes {
  caf::actor ingestion;
  caf::actor storage;
  std::vector<caf::actor> networks;
  caf::actor metadata;
  caf::actor upkeep;
  caf::actor groups{};
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::append_entry)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::appended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::open_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_opened)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_absent)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::unfence_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::journal_state)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_condition)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::opening_begun)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::opening_progress)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::delete_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_deleted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::describe_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_described)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::describe_partitions)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::network_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::stop_serving)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::drained)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::topic_named)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::partition_named)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_grant)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::stop_waiting)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::reports_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::close_logs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::logs_closed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::shard_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::drop_before)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::metadata_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::node_ready)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::shard_idle)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::enforce_retention)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::expire_producers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::end_segment)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::segment_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::disk_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_space)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::journal_refused)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::upkeep_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::upkeep_routes)
