#include "actors/journal/committed_reads.hpp"

#include "actors/messages/replies.hpp"
#include "wire/batch_commands.hpp"

namespace lance::actors {

void request_entries(const internal_log& log, read_request& request, std::uint64_t now_ns) {
  request.from = {.network = reply_address::internal};
  request.log = log.id();
  request.what =
      data_fetch{.start = log.progress().position(), .max_bytes = 1 * MiB, .min_bytes = 1};
  request.max_wait_ms = 10'000;
  request.received_ns = now_ns;
}

result<bool> apply_entries(internal_log& log, read_reply& reply, std::uint64_t now_ns) {
  if (!reply.done)
    return false;
  const auto frame = frame_of(reply, wire::checksum_kind::iso_hdlc);
  auto batches = wire::batches_view::decode(byte_view{frame}.subspan(wire::frame_header_bytes));
  bool any = false;
  while (const auto batch = batches ? batches->next() : std::nullopt) {
    if (const auto applied = log.read(batch->entry.offset, batch->payload, now_ns); !applied)
      return tl::unexpected{applied.error()};
    any = true;
  }
  return any;
}

} // namespace lance::actors
