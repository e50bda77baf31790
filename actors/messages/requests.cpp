#include "actors/messages/requests.hpp"

#include <algorithm>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "storage/format/batch_header.hpp"
#include "wire/compress.hpp"
#include "wire/fetch_partitions.hpp"
#include "wire/group_commands.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors {

using wire::command;

served_by who_serves(command code) noexcept {
  const auto* what = find_operation(code);
  return what != nullptr ? what->node : served_by::receiver;
}

bool needs_caller(command code) noexcept {
  return code == command::describe_access || code == command::change_access;
}

bool about_groups(command code) noexcept {
  const auto* what = find_operation(code);
  return what != nullptr && what->actor == served_at::groups;
}

namespace {

std::optional<log_id> group_log_of(command code, byte_view payload, std::uint32_t logs) noexcept {
  if (logs == 0)
    return meta_log;
  if (code == command::list_groups) {
    const auto number = wire::decode_list_groups(payload);
    return number && *number < logs ? std::optional{group_log_at(*number)} : std::nullopt;
  }
  if (code == command::mirror_groups) {
    if (payload.size() < sizeof(std::uint32_t))
      return std::nullopt;
    const log_id log{load_le<std::uint32_t>(payload.data())};
    return is_group_log(log) && log < group_log_at(logs) ? std::optional{log} : std::nullopt;
  }
  if (code == command::list_transactions || code == command::join_transaction) {
    if (payload.size() < sizeof(std::uint32_t))
      return std::nullopt;
    const auto first = load_le<std::uint32_t>(payload.data());
    if (code == command::join_transaction) // Any coordinator refuses a producer of no log.
      return group_log_at(wire::coordinator_of_producer(first) % logs);
    return first < logs ? std::optional{group_log_at(first)} : std::nullopt;
  }
  const auto group = wire::group_of(payload);
  return group ? std::optional{log_of_group(*group, logs)} : std::nullopt;
}

} // namespace

std::optional<log_id> log_of(const wire::frame_header& header, byte_view payload,
                             std::uint32_t group_logs) noexcept {
  switch (wire::classify(header)) {
  case wire::frame_kind::ingest:
    return log_id{header.topic_id};
  case wire::frame_kind::control:
    break;
  default:
    return std::nullopt;
  }
  switch (who_serves(wire::command_of(header))) {
  case served_by::log_leader: // all but one begin with the log
    if (wire::command_of(header) == command::fetch_partitions) {
      const auto first = wire::first_log(payload);
      return first ? std::optional{*first} : std::nullopt;
    }
    if (payload.size() < sizeof(std::uint32_t))
      return std::nullopt;
    return log_id{load_le<std::uint32_t>(payload.data())};
  case served_by::meta_leader:
    return meta_log;
  case served_by::group_leader:
    return group_log_of(wire::command_of(header), payload, group_logs);
  case served_by::receiver:
    break;
  }
  return std::nullopt;
}

incoming_batch batch_of(const wire::frame_header& header, wire::checksum_kind kind,
                        const wire::producer_identity& producer,
                        const reply_address& from) noexcept {
  incoming_batch batch;
  batch.from = from;
  batch.log = log_id{header.topic_id};
  batch.record_count = header.record_count;
  batch.count_promised = producer.producer != 0 || (header.flags & wire::flag::place) != 0;
  batch.payload_bytes = header.payload_length;
  batch.payload_crc = header.payload_crc;
  batch.kind = kind;
  batch.transaction_key = header.batch_id;
  if (producer.producer != 0)
    batch.producer = {producer.producer, producer.epoch, header.batch_id};
  return batch;
}

void take_record_batch(incoming_batch& batch, wire::payload_format format,
                       const wire::kafka::batch_head& head) noexcept {
  batch.record_batch = true;
  // A topic may accept timestamps behind the year 2106, which is the last one that an index holds.
  batch.record_time_ms = static_cast<std::uint64_t>(
      std::clamp<std::int64_t>(head.max_timestamp, 0, storage::record_time_ms_max));
  batch.count_promised = true;
  if (format == wire::payload_format::sparse_batch) {
    batch.sparse = true; // The frame has said how many record numbers the batch takes.
    return;
  }
  batch.record_count = static_cast<std::uint32_t>(head.last_offset_delta) + 1;
  if (format < wire::payload_format::produced_batch)
    return; // the connection's producer counts batches
  batch.producer = {};
  if (head.transactional)
    batch.transaction = format == wire::payload_format::joining_batch ? transaction_part::joining
                                                                      : transaction_part::verified;
  if (head.producer >= 0)
    batch.producer = {storage::stored_id_of(head.producer),
                      static_cast<std::uint32_t>(head.producer_epoch),
                      static_cast<std::uint64_t>(head.first_sequence), batch.record_count};
}

void take_marker(incoming_batch& batch, const wire::kafka::batch_head& head, bool commit) noexcept {
  take_record_batch(batch, wire::payload_format::marker, head);
  batch.transaction = commit ? transaction_part::commit : transaction_part::abort;
  batch.producer.sequence = 0;
}

result<> open_payload(incoming_batch& batch, byte_view envelope, std::uint32_t payload_limit,
                      std::vector<std::byte>& plain) {
  if (auto opened = wire::decompress(envelope, payload_limit, plain); !opened)
    return tl::unexpected{opened.error()};
  if (plain.empty())
    return fail(errc::invalid_request);
  batch.source_compressed = true;
  batch.payload_bytes = static_cast<std::uint32_t>(plain.size());
  batch.payload_crc = wire::checksum(batch.kind, plain); // of what is stored
  return {};
}

position_lookup lookup_of(const wire::read_position& start) noexcept {
  const auto number = wire::encoded_position(start);
  if (number == wire::partition_begin.value)
    return {.kind = wire::lookup_kind::earliest};
  if (number == wire::partition_end.value)
    return {.kind = wire::lookup_kind::latest};
  return {.kind = wire::lookup_kind::near_record, .value = number};
}

result<> read_of(command code, byte_view payload, read_request& to) noexcept {
  if (code == command::fetch) {
    const auto asked = wire::decode_fetch(payload);
    if (!asked)
      return tl::unexpected{asked.error()};
    to.log = asked->log;
    if (asked->start == wire::fetch_end_query)
      to.what = position_lookup{.kind = wire::lookup_kind::latest, .as_fetch = true};
    else
      to.what = data_fetch{.start = asked->start,
                           .max_bytes = std::min(asked->max_bytes, wire::fetch_data_bytes_max),
                           .batches = false};
  } else if (code == command::fetch_batches) {
    const auto asked = wire::decode_fetch_batches(payload);
    if (!asked)
      return tl::unexpected{asked.error()};
    to.log = asked->log;
    to.isolation = wire::isolation_of(asked->uncommitted);
    to.max_wait_ms = asked->max_wait_ms;
    to.what = data_fetch{.start = asked->start,
                         .max_bytes = asked->max_bytes,
                         .min_bytes = asked->min_bytes,
                         .formats = asked->formats,
                         .gaps = asked->gaps};
  } else {
    const auto asked = wire::decode_offset_lookup(payload);
    if (!asked)
      return tl::unexpected{asked.error()};
    to.log = asked->log;
    to.isolation = wire::isolation_of(asked->uncommitted);
    if (code != command::delete_records)
      to.what = position_lookup{.kind = asked->kind, .value = asked->value};
    else if (asked->kind != wire::lookup_kind::record)
      return fail(errc::invalid_request);
    else if (asked->value == ~std::uint64_t{0})
      to.what = record_deletion{};
    else
      to.what = record_deletion{record_number{asked->value}};
  }
  return {};
}

} // namespace lance::actors
