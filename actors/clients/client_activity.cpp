#include "actors/clients/client_activity.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/gate.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors {

void topic_tally::select_another(log_id log, const topic_names& names) {
  if (const auto topic = names.topic_of(log.value); topic != selected_.topic) {
    (void)settle();
    selected_.topic = topic;
  }
  log_ = log.value;
}

const std::vector<topic_tally::count>& topic_tally::settle() {
  if (std::exchange(log_, no_log) == no_log)
    return counts_;
  auto found = std::ranges::lower_bound(counts_, selected_.topic, {}, &count::topic);
  if (found == counts_.end() || found->topic != selected_.topic) {
    if (counts_.size() < wire::client_topics_max)
      found = counts_.insert(found, {selected_.topic});
    else if (counts_.back().topic != other_topics)
      found = counts_.insert(counts_.end(), {other_topics});
    else
      found = counts_.end() - 1;
  }
  found->records += std::exchange(selected_.records, 0);
  found->bytes += std::exchange(selected_.bytes, 0);
  return counts_;
}

void topic_tally::clear() noexcept {
  constexpr std::size_t kept_capacity = 32;
  log_ = no_log;
  selected_ = {};
  counts_.clear();
  if (counts_.capacity() > kept_capacity)
    counts_ = std::vector<count>{};
}

void client_activity::introduce(std::string_view library_name, std::string_view library_version) {
  library = client_text(library_name);
  version = client_text(library_version);
  introduced = renamed = true;
}

void client_activity::note_error(const error_event& event) {
  if (error == nullptr)
    error = std::make_unique<pending_error>();
  auto& last = error->error;
  // The reply to a denied request follows the denial, which has named the missing permission.
  if (!last.operation.empty() && event.operation.empty() && last.code == event.code)
    return;
  const auto name = client_text(event.name);
  last.times.count = last.code == event.code && last.name == name ? last.times.count + 1 : 1;
  last.code = event.code;
  last.request = event.request;
  last.resource = event.resource;
  last.name = name;
  last.operation = event.operation;
  last.message = client_text(event.message);
  last.acl = client_text(event.acl);
  error->log = event.log;
}

void client_activity::note_error_reply(std::string_view request, std::string_view text,
                                       std::optional<log_id> log) {
  const auto reply = wire::parse_error(text);
  if (reply.code != errc::rebalancing)
    note_error(
        {.code = wire_code(reply.code), .request = request, .message = reply.sentence, .log = log});
}

void client_activity::clear() noexcept {
  writes.clear();
  reads.clear();
  requests = throttled = 0;
  error.reset();
}

} // namespace lance::actors
