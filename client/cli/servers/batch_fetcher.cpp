#include "client/cli/servers/batch_fetcher.hpp"

#include <thread>

#include "client/admin/admin.hpp"
#include "client/cli/input/interrupt.hpp"

namespace lance::client::cli {

namespace {

constexpr std::uint32_t fetched_at_once = 4 * MiB;

} // namespace

outcome<std::optional<wire::fetched_batch>> batch_fetcher::next(byte_offset from) {
  if (fetched_)
    if (const auto batch = fetched_->next())
      return batch;
  const auto more = fetch(from, fetched_at_once);
  if (!more)
    return tl::unexpected{more.error()};
  log_end_ = more->head().end;
  fetched_ = *more;
  return fetched_->next();
}

outcome<bool> batch_fetcher::reaches_back_to(byte_offset offset) const {
  return admin{options_}.lookup(log_, wire::lookup_kind::earliest).map([offset](const auto& start) {
    return start.offset <= offset;
  });
}

outcome<wire::batches_view> batch_fetcher::fetch(byte_offset from, std::uint32_t max_bytes) {
  fetched_.reset(); // its buffer is used again
  const auto until = deadline::after(options_.request_timeout);
  while (true) {
    auto reply = ask(from, max_bytes, until);
    if (reply) {
      retry_.reset();
      return reply;
    }
    line_.reset();
    const auto wait = retry_.next();
    if (!reply.error().retriable || until.left() <= wait || interrupted())
      return reply;
    std::this_thread::sleep_for(wait);
  }
}

outcome<wire::batches_view> batch_fetcher::ask(byte_offset from, std::uint32_t max_bytes,
                                               deadline until) {
  if (!line_ || line_->next_login().passed()) {
    auto fresh = connector_.connect(until, log_);
    if (!fresh)
      return tl::unexpected{fresh.error()};
    line_ = std::move(*fresh);
  }
  const auto payload = wire::encode(wire::fetch_batches_request{
      log_, from, max_bytes, 0, 0, connector_.offers(record_batches_feature),
      level_ == wire::isolation::uncommitted, connector_.offers(wire::compaction_feature)});
  const auto reply =
      line_->call(wire::control_header(wire::command::fetch_batches), payload, until);
  if (!reply)
    return tl::unexpected{reply.error()};
  if (reply->is(wire::command::error_response)) {
    auto why = failure_of_reply(reply->payload, line_->node());
    connector_.answered(why.code);
    return tl::unexpected{std::move(why)};
  }
  connector_.answered({});
  const auto batches = wire::batches_view::decode(reply->payload);
  if (!reply->is(wire::command::batches_reply) || !batches)
    return tl::unexpected{network_failure({errc::bad_frame, 0}, "fetching", line_->node())};
  return *batches;
}

} // namespace lance::client::cli
