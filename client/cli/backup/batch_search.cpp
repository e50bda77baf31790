#include "client/cli/backup/batch_search.hpp"

#include <vector>

#include "client/records/record_walker.hpp"

namespace lance::client::cli {

std::optional<owned_record> first_record_in(const wire::fetched_batch& batch, byte_offset offset,
                                            record_number number) {
  // The walker of consumers reads replies, so the batch becomes one.
  const auto head = wire::encode(wire::batches_head{.batch_count = 1});
  const auto entry = wire::encode(batch.entry);
  std::vector<std::byte> reply;
  for (const auto part : {byte_view{head}, byte_view{entry}, batch.payload})
    reply.insert(reply.end(), part.begin(), part.end());
  record_walker walker{framing::records};
  walker.start_at(offset, number);
  walker.feed(*wire::batches_view::decode(reply));
  const auto found = walker.next();
  if (!found || !*found)
    return std::nullopt;
  return std::move(owned({&**found, 1}).front());
}

} // namespace lance::client::cli
