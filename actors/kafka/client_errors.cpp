// The part of session that notes the client's last error for the list of clients.
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/request_table.hpp"
#include "actors/kafka/session.hpp"
#include "wire/kafka/error_names.hpp"

namespace lance::actors::kafka {

namespace {

/// Healthy clients get these codes as steps of the protocol.
bool is_routine(error_code code) noexcept {
  switch (code) {
  case error_code::member_id_required:
  case error_code::rebalance_in_progress:
  case error_code::concurrent_transactions:
    return true;
  default:
    return false;
  }
}

} // namespace

void session::note_error_of(std::int16_t key, error_code code, error_event details,
                            std::string_view transactional_id) {
  if (is_routine(code))
    return;
  if (!transactional_id.empty() &&
      (code == error_code::producer_fenced || code == error_code::invalid_producer_epoch)) {
    details.resource = to_text(wire::acl_resource::transactional_id);
    details.name = transactional_id;
  }
  const auto name = wire::kafka::error_name(number_of(code));
  details.code = name;
  details.request = find_request(key)->name;
  connection_.client.activity.note_error(details);
}

void session::note_error(std::int16_t code, std::string_view topic, std::string_view group,
                         std::string_view transactional_id) {
  // Waiting is a normal step of a group's migration, and the mirror's status shows it.
  if (code == number_of(error_code::coordinator_load_in_progress) &&
      is_mirrored_group(host_.view(), group))
    return;
  const bool of_group = topic.empty() && !group.empty();
  note_error_of(head_.key, static_cast<error_code>(code),
                {.resource = of_group ? to_text(wire::acl_resource::group) : "",
                 .name = of_group ? group : topic},
                transactional_id);
}

void session::note_fetch_error() {
  if (const auto& failed = fetched_->last_failed())
    note_error_of(head_.key, fetched_->errors().back(),
                  {.name = fetch_session_.topics()[failed->topic].name, .log = failed->log});
}

void session::note_closing(std::string_view why) {
  const auto* row = find_request(head_.key);
  connection_.client.activity.note_error(
      {.code = "CONNECTION_CLOSED", .request = row != nullptr ? row->name : "", .message = why});
}

} // namespace lance::actors::kafka
