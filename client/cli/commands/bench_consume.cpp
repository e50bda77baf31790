#include <algorithm>

#include "client/cli/commands/bench.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/records/record_batch_walker.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/tlv.hpp"

namespace lance::client::cli {

namespace {

class fetch_loop {
 public:
  fetch_loop(std::unique_ptr<channel> line, const bench_load& load, connector& server,
             std::chrono::milliseconds timeout)
      : line_(std::move(line)), server_(server), load_(load), timeout_(timeout),
        formats_(server.offers(record_batches_feature)),
        gaps_(server.offers(wire::compaction_feature)) {
    result_.first_ns = result_.last_ns = deadline::now_ns();
  }

  // Where the next request begins; the result holds the problem when there is none. `each` gets
  // every batch.
  template <class Each>
  std::optional<byte_offset> fetch(byte_offset at, std::uint32_t max_bytes, std::uint32_t wait_ms,
                                   Each each) {
    if (line_->next_login().passed()) {
      auto fresh = server_.connect(deadline::after(timeout_), load_.log);
      if (!fresh)
        return fail_with(fresh.error());
      line_ = std::move(*fresh);
    }
    const auto payload = wire::encode(
        wire::fetch_batches_request{load_.log, at, max_bytes, wait_ms, 1, formats_, false, gaps_});
    const auto reply = line_->call(wire::control_header(wire::command::fetch_batches), payload,
                                   deadline::after(timeout_ + std::chrono::milliseconds{wait_ms}));
    if (!reply)
      return fail_with(reply.error());
    if (reply->is(wire::command::error_response))
      return fail_with(failure_of_reply(reply->payload, line_->node()));
    auto batches = wire::batches_view::decode(reply->payload);
    if (!reply->is(wire::command::batches_reply) || !batches)
      return fail_with(network_failure({errc::bad_frame, 0}, "fetching", line_->node()));
    const auto now = deadline::now_ns();
    while (const auto batch = batches->next()) {
      if (is_placeholder(*batch))
        continue;
      each(*batch, now);
      result_.records += readable_records(*batch);
      const auto& entry = batch->entry;
      const auto beside = entry.record_batch
                              ? std::uint64_t{wire::kafka::batch_head_bytes}
                              : std::uint64_t{entry.record_count} * wire::tlv_header_bytes;
      result_.value_bytes +=
          entry.payload_length - std::min<std::uint64_t>(entry.payload_length, beside);
      result_.last_ns = now;
    }
    return batches->head().next;
  }

  std::nullopt_t fail_with(failure what) {
    result_.problem = std::move(what);
    return std::nullopt;
  }

  [[nodiscard]] bench_result& result() noexcept { return result_; }

 private:
  std::unique_ptr<channel> line_;
  connector& server_;
  const bench_load& load_;
  const std::chrono::milliseconds timeout_;
  const bool formats_; ///< the server tells which batches are Kafka's
  const bool gaps_;
  bench_result result_;
};

template <class Loop>
bench_result with_line(const connection_options& servers, const bench_load& load, Loop loop) {
  connector way{servers};
  auto line = way.connect(deadline::after(servers.connect_timeout), load.log);
  if (!line) {
    bench_result failed;
    failed.problem = line.error();
    return failed;
  }
  fetch_loop fetcher{std::move(*line), load, way, servers.request_timeout};
  loop(fetcher);
  return std::move(fetcher.result());
}

} // namespace

bench_result bench_consume(const connection_options& servers, const bench_load& load,
                           std::uint32_t fetch_bytes) {
  return with_line(servers, load, [&](fetch_loop& fetcher) {
    const auto until =
        deadline::after(std::chrono::nanoseconds{static_cast<std::int64_t>(load.duration_ns)});
    byte_offset at;
    while (!until.passed() && !interrupted()) {
      const auto asked_ns = deadline::now_ns();
      const auto next = fetcher.fetch(at, fetch_bytes, 0, [](const auto&, std::uint64_t) {});
      if (!next)
        return;
      fetcher.result().latency.record(deadline::now_ns() - asked_ns);
      at = *next == at ? byte_offset{} : *next; // the end: from the start again
    }
  });
}

bench_result bench_follow(const connection_options& servers, const bench_load& load,
                          byte_offset start, const std::atomic<bool>& stop,
                          const std::atomic<std::uint64_t>& expected) {
  return with_line(servers, load, [&](fetch_loop& fetcher) {
    constexpr std::size_t stamp_end = wire::tlv_header_bytes + sizeof(std::uint64_t);
    auto& result = fetcher.result();
    auto give_up = deadline::never();
    bool stopping = false;
    byte_offset at = start;
    while (!give_up.passed() && !(stopping && result.records >= expected)) {
      const auto next =
          fetcher.fetch(at, 1 * MiB, 100, [&](const wire::fetched_batch& batch, std::uint64_t now) {
            if (batch.payload.size() < stamp_end || batch.entry.record_batch)
              return; // somebody else's
            const auto due = load_le<std::uint64_t>(batch.payload.data() + wire::tlv_header_bytes);
            if (due <= now)
              result.latency.record(now - due, batch.entry.record_count);
          });
      if (!next)
        return;
      at = *next;
      if (stop && !stopping) {
        stopping = true;
        give_up = deadline::after(std::chrono::seconds{1});
      }
    }
  });
}

} // namespace lance::client::cli
