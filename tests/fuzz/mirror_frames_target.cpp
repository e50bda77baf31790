// The frames of any answer of a source follow each other, and each has a batch that a backup can
// restore.
//
// The first byte of an input is the end of the log, and the rest is the answer. Checksums are
// repaired first, so that mutations reach the rules behind them.
#include <algorithm>
#include <vector>

#include "cluster/mirror/mirror_frames.hpp"
#include "runtime/types.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::fuzz {

namespace {

// The largest gap that is allowed takes 65,536 frames, which a build with sanitizers cannot make
// within the time limit. An offset from 2^41 on is therefore raised until its gap is refused.
void avoid_slow_gap(byte_span batch) {
  const auto offset = wire::kafka::load_be<std::int64_t>(batch.data());
  if (offset >= std::int64_t{1} << 41)
    wire::kafka::store_be(batch.data(), offset | std::int64_t{1} << 48);
}

void repair_batch_checksums(byte_span rest) {
  while (rest.size() >= wire::kafka::batch_head_bytes) {
    const auto length = wire::kafka::read_batch_head(rest.data()).length;
    const auto bytes = static_cast<std::size_t>(std::max(length, 0)) + 12;
    if (bytes < wire::kafka::batch_head_bytes || bytes > rest.size())
      return;
    avoid_slow_gap(rest);
    wire::kafka::store_be(rest.data() + 17, wire::kafka::batch_checksum(rest.first(bytes)));
    rest = rest.subspan(bytes);
  }
}

} // namespace

// The gaps of an answer take up to 1,024 blank frames here, in two lists that grow.
const std::uint64_t allocated_bytes_max = 4 * MiB;

void one_input(byte_view input) {
  decisions choose{input};
  std::int64_t end = choose.byte();
  const auto rest = choose.rest();
  std::vector<std::byte> answer{rest.begin(), rest.end()};
  repair_batch_checksums(answer);
  const auto framed = cluster::mirror::frame_batches(answer, end);
  for (const auto& frame : framed.frames) {
    const auto payload = frame.payload();
    LANCE_CHECK(frame.from == end && frame.count > 0, frame.from, end);
    LANCE_CHECK(wire::kafka::placeholder_head(payload) || wire::kafka::judge_sparse_head(payload),
                frame.from);
    end += frame.count;
    LANCE_CHECK(wire::kafka::read_batch_head(payload.data()).last_offset() + 1 == end, end);
  }
  LANCE_CHECK(framed.end == end, framed.end, end);
}

} // namespace lance::fuzz
