#include "client/kafka/broker_line.hpp"

#include <algorithm>

namespace lance::client::kafka {

std::optional<std::int16_t> common_version(const api_versions& served,
                                           wire::kafka::api_range range) {
  const auto found = served.find(range.key);
  if (found == served.end())
    return std::nullopt;
  const auto newest = std::min(found->second.second, range.newest);
  if (newest < std::max(found->second.first, range.oldest))
    return std::nullopt;
  return newest;
}

broker_line::broker_line(std::unique_ptr<transport> stream, endpoint where,
                         std::chrono::milliseconds timeout)
    : stream_(std::move(stream)), where_(std::move(where)), timeout_(timeout) {}

void broker_line::send(const std::shared_ptr<exchange>& asked) {
  asked->where = where_;
  const auto version = common_version(versions_, asked->api);
  if (!version) {
    asked->fault =
        broken(errc::unsupported, "the broker does not serve the request with the key " +
                                      std::to_string(asked->api.key) + " in a version from " +
                                      std::to_string(asked->api.oldest) + " to " +
                                      std::to_string(asked->api.newest))
            .value();
    asked->done = true;
    return;
  }
  const auto correlation = static_cast<std::int32_t>(++requests_ & 0x7fff'ffffU);
  asked->version = *version;
  unsent_.push_back(asked->encode(*version, correlation));
  open_.push_back({asked, correlation});
  if (open_.size() == 1)
    start_clock();
}

outcome<> broker_line::advance() {
  // A broker that closes the connection may have answered first, so the line receives in any case.
  const auto flushed = flush();
  auto state = take_responses();
  if (state && !flushed)
    state = flushed;
  if (state && !open_.empty() && (silent_until_.passed() || slow_until_.passed()))
    state = broken(errc::timed_out, "the broker did not answer in time");
  // A stream that its owner has ended tells so only in a wait, which a pool does not call.
  if (state && !open_.empty() && next_probe_.passed()) {
    next_probe_ = deadline::after(std::chrono::milliseconds{50});
    if (const auto ready = stream_->wait(interest::receive, deadline::at_ns(0)); !ready)
      state = tl::unexpected{network_failure(ready.error(), "waiting", to_text(where_))};
  }
  if (!state)
    fail_all(state.error());
  return state;
}

void broker_line::complete(const std::shared_ptr<exchange>& asked, deadline until) {
  send(asked);
  while (advance() && !asked->done) {
    if (until.passed())
      return fail_all(broken(errc::timed_out, "the broker did not answer in time").value());
    const auto ready = stream_->wait(has_unsent() ? interest::both : interest::receive,
                                     deadline::earlier(until, silent_until_));
    if (!ready)
      return fail_all(network_failure(ready.error(), "waiting", to_text(where_)));
  }
}

outcome<> broker_line::flush() {
  while (!unsent_.empty()) {
    const std::array parts{byte_view{unsent_.front()}.subspan(sent_of_first_)};
    const auto sent = stream_->send(parts);
    if (!sent)
      return tl::unexpected{network_failure(sent.error(), "sending", to_text(where_))};
    if (*sent == 0)
      break;
    if (!open_.empty())
      silent_until_ = deadline::after(timeout_ + open_.front().asked->held);
    sent_of_first_ += *sent;
    if (sent_of_first_ == unsent_.front().size()) {
      unsent_.pop_front();
      sent_of_first_ = 0;
    }
  }
  return {};
}

outcome<bool> broker_line::fill(byte_span into, std::size_t& filled) {
  while (filled < into.size()) {
    const auto got = stream_->receive(into.subspan(filled));
    if (!got)
      return tl::unexpected{network_failure(got.error(), "receiving", to_text(where_))};
    if (*got == 0)
      return false;
    filled += *got;
    silent_until_ = deadline::after(timeout_);
  }
  return true;
}

outcome<> broker_line::begin_response() {
  if (open_.empty())
    return broken(errc::bad_frame, "the broker sent a response without a request");
  const auto& asked = *open_.front().asked;
  const auto length = wire::kafka::load_be<std::int32_t>(length_.data());
  const bool too_long = std::cmp_greater(length, asked.bytes_max);
  if (std::cmp_less(length, sizeof(std::int32_t)) || (too_long && !asked.may_cut))
    return broken(errc::bad_frame, "the broker announced a response of " + std::to_string(length) +
                                       " bytes, and the limit is " +
                                       std::to_string(asked.bytes_max));
  arriving_.size = std::min(static_cast<std::size_t>(length), asked.bytes_max);
  arriving_.bytes = std::make_unique_for_overwrite<std::byte[]>(arriving_.size);
  arriving_.cut = too_long;
  arrived_ = 0;
  return {};
}

outcome<> broker_line::take_responses() {
  do {
    auto full = fill(length_, length_filled_);
    if (full && *full && arriving_.bytes == nullptr)
      if (auto begun = begin_response(); !begun)
        return begun;
    if (full && *full)
      full = fill({arriving_.bytes.get(), arriving_.size}, arrived_);
    if (!full)
      return tl::unexpected{full.error()};
    if (!*full)
      return {};
    if (wire::kafka::load_be<std::int32_t>(arriving_.bytes.get()) != open_.front().correlation)
      return broken(errc::bad_frame, "the broker's response has the id of another request");
    const auto asked = std::move(open_.front().asked);
    open_.pop_front();
    asked->response = std::exchange(arriving_, {});
    asked->done = true;
    length_filled_ = 0;
    if (asked->response.cut)
      return broken(errc::closed, "an earlier response on the connection was too long");
    start_clock();
  } while (!open_.empty());
  return {};
}

// A broker serves the requests of a connection in order, so the time of each begins at the front.
void broker_line::start_clock() {
  if (open_.empty())
    return;
  const auto held = open_.front().asked->held;
  silent_until_ = deadline::after(timeout_ + held);
  slow_until_ = deadline::after(timeout_ * slow_factor + held);
}

void broker_line::fail_all(const failure& why) {
  for (const auto& each : std::exchange(open_, {})) {
    each.asked->fault = why;
    each.asked->done = true;
  }
  unsent_.clear();
}

tl::unexpected<failure> broker_line::broken(errc code, std::string sentence) const {
  return refuse(code, std::move(sentence), to_text(where_));
}

} // namespace lance::client::kafka
