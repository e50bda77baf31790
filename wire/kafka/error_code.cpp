#include "wire/kafka/error_code.hpp"

namespace lance::wire::kafka {

namespace {

error_code not_authorized(subject about) noexcept {
  switch (about) {
  case subject::topic:
    return error_code::topic_authorization_failed;
  case subject::group:
    return error_code::group_authorization_failed;
  case subject::transaction:
    return error_code::transactional_id_authorization_failed;
  case subject::cluster:
    break;
  }
  return error_code::cluster_authorization_failed;
}

// A client takes any error that it does not retry for a failed commit, and repeats the work. So
// only a request that surely had no effect gets such an error.
error_code code_of_transaction(errc code) noexcept {
  switch (code) {
  case errc::not_authenticated:
  case errc::not_authorized:
    return not_authorized(subject::transaction);
  case errc::invalid_name:
  case errc::invalid_request:
  case errc::too_large:
    return error_code::invalid_request;
  case errc::unsupported:
    return error_code::unsupported_version;
  case errc::forward_failed:
  case errc::not_leader:
    return error_code::not_coordinator;
  default:
    return error_code::coordinator_not_available;
  }
}

} // namespace

error_code code_of(errc code, subject about) noexcept {
  if (about == subject::transaction)
    return code_of_transaction(code);
  const bool group = about == subject::group;
  switch (code) {
  case errc::topic_not_found:
    return group ? error_code::group_id_not_found : error_code::unknown_topic_or_partition;
  case errc::topic_exists:
    return error_code::topic_already_exists;
  case errc::invalid_name:
    return group ? error_code::invalid_group_id : error_code::invalid_topic;
  case errc::invalid_request:
    return error_code::invalid_request;
  case errc::too_large:
    return error_code::message_too_large;
  case errc::offset_out_of_range:
    return error_code::offset_out_of_range;
  case errc::not_authenticated: // To Kafka's clients this is a refusal of User:ANONYMOUS.
  case errc::not_authorized:
    return not_authorized(about);
  case errc::throttled:
  case errc::exhausted:
  case errc::timed_out:
  case errc::outcome_unknown:
    return error_code::request_timed_out;
  case errc::read_only:
  case errc::log_fenced:
  case errc::io_failed:
  case errc::not_here:
  case errc::loading:
    return error_code::kafka_storage_error;
  case errc::fenced:
    return group ? error_code::illegal_generation : error_code::invalid_producer_epoch;
  case errc::unknown_member:
    return error_code::unknown_member_id;
  case errc::rebalancing:
    return error_code::rebalance_in_progress;
  case errc::corrupt:
  case errc::bad_format:
    return error_code::corrupt_message;
  case errc::unsupported:
    return error_code::unsupported_version;
  case errc::forward_failed:
  case errc::not_leader:
    return group ? error_code::not_coordinator : error_code::not_leader_or_follower;
  case errc::log_opening:
    return group ? error_code::coordinator_load_in_progress : error_code::not_leader_or_follower;
  case errc::out_of_sequence:
    return error_code::out_of_order_sequence_number;
  case errc::unknown_producer:
    return error_code::unknown_producer_id;
  case errc::not_in_transaction:
    return error_code::transaction_abortable;
  case errc::transaction_open:
    return error_code::invalid_txn_state;
  case errc::wrong_transaction:
    return error_code::invalid_producer_id_mapping;
  case errc::transaction_busy: // Every producer retries this code, and keeps its metadata.
    return error_code::not_enough_replicas;
  case errc::internal:
  case errc::incomplete:
  case errc::bad_frame:
  case errc::bad_config:
  case errc::closed:
  case errc::not_supported_here:
    break;
  }
  return error_code::unknown_server_error;
}

error_code code_of_batch(errc code) noexcept {
  switch (code) {
  case errc::invalid_request:
    return error_code::invalid_record;
  case errc::unsupported:
    return error_code::unsupported_for_message_format;
  // Clients take an unknown producer for lost data, and some end; another epoch is a new beginning.
  case errc::unknown_producer:
    return error_code::out_of_order_sequence_number;
  default:
    return code_of(code, subject::topic);
  }
}

error_code code_of_fetch(errc code) noexcept {
  const auto found = code_of(code, subject::topic);
  switch (found) {
  case error_code::none:
  case error_code::offset_out_of_range:
  case error_code::corrupt_message:
  case error_code::unknown_topic_or_partition:
  case error_code::not_leader_or_follower:
  case error_code::topic_authorization_failed:
  case error_code::kafka_storage_error:
    return found;
  case error_code::request_timed_out:
    return error_code::not_leader_or_follower;
  default:
    return error_code::unknown_server_error;
  }
}

} // namespace lance::wire::kafka
