#include "storage/remote/segment_object.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"
#include "storage/format/layout.hpp"

namespace lance::storage::remote {

segment_object::segment_object(disk& files, object_source source)
    : disk_(files), source_(std::move(source)),
      path_(layout::join(source_.directory, layout::closed_name(facts().id, facts().last_ns))),
      aborted_(files, source_.directory, source_.log, source_.segments),
      trailer_{
          source_.log, source_.epoch, {.chunk_bytes = source_.chunk_bytes}, source_.previous_crc} {}

// A segment file is renamed or unlinked before it is recycled or truncated. A read was therefore
// valid if the file still has its name afterwards.
bool segment_object::has_file() const {
  return disk_.exists(path_) && (data_ == nullptr || data_->is_at(path_));
}

result<> segment_object::step(const std::function<void(byte_view)>& consume, std::size_t bytes) {
  LANCE_CHECK(!done());
  const auto scanned = scan(consume, bytes);
  if (!has_file())
    return fail(errc::closed);
  if (!scanned || !scanner_->at_end())
    return scanned;
  scanner_.reset();
  end_chunk();
  if (trailer_.metadata.facts != facts())
    return fail(errc::corrupt);
  encoded_ = encode(trailer_);
  consume(encoded_);
  return {};
}

result<> segment_object::scan(const std::function<void(byte_view)>& consume, std::size_t bytes) {
  if (!scanner_) {
    const bool buffered = true; // The request then finds the bytes in the page cache.
    scanner_.emplace(disk_, source_.directory, source_.log, buffered);
    if (const auto opened = scanner_->open(facts()); !opened)
      return opened;
  }
  if (const auto got = scanner_->read(bytes); !got)
    return tl::unexpected(got.error());
  byte_view verified; // The batches of one read are contiguous, including their headers.
  while (true) {
    const auto batch = scanner_->next();
    if (!batch)
      return tl::unexpected(batch.error());
    if (!*batch)
      break;
    if (const auto added = add((*batch)->header); !added)
      return added;
    const auto payload = (*batch)->payload;
    verified = {verified.empty() ? payload.data() - batch_header_bytes : verified.data(),
                payload.data() + payload.size()};
  }
  if (!verified.empty())
    consume(verified);
  return {};
}

result<> segment_object::add(const batch_header& header) {
  auto outcome = aborted_.outcome_of(0, header);
  if (!outcome)
    return tl::unexpected(outcome.error());
  if (*outcome == batch_outcome::open)
    outcome = runtime::planted(runtime::plant::remote_upload_unstable) ? batch_outcome::committed
                                                                       : batch_outcome::unknown;
  if (const bool lost = header.has(batch_flag::lost); lost || *outcome == batch_outcome::unknown) {
    if (!source_.accepts_lost)
      return fail(lost ? errc::corrupt : errc::outcome_unknown);
    trailer_.has_lost = true;
  }
  const auto position = trailer_.metadata.facts.file_bytes;
  if (position / source_.chunk_bytes > (position - chunk_.facts.file_bytes) / source_.chunk_bytes)
    end_chunk();
  const auto entry = entry_of({header, facts().id, position});
  chunk_.add(header.number, entry);
  trailer_.metadata.add(header.number, entry);
  trailer_.set_outcome(header.number, *outcome);
  return {};
}

void segment_object::end_chunk() {
  auto& chunks = trailer_.chunks;
  const auto ended = std::exchange(chunk_, {});
  chunks.push_back(
      {ended.facts,
       static_cast<std::uint32_t>(trailer_.metadata.facts.file_bytes - ended.facts.file_bytes),
       chunks.empty() ? chain_seed(source_.log, facts().id.first) : chunks.back().last_crc,
       ended.last_crc, ended.times});
}

result<> segment_object::read(std::uint64_t position, byte_span into) {
  LANCE_CHECK(done() && position + into.size() <= size(), position, into.size());
  const auto file_bytes = facts().file_bytes;
  const auto of_file =
      std::min<std::uint64_t>(into.size(), file_bytes - std::min(file_bytes, position));
  if (const auto rest = into.subspan(of_file); !rest.empty())
    std::ranges::copy(byte_view{encoded_}.subspan(position + of_file - file_bytes, rest.size()),
                      rest.begin());
  if (of_file == 0)
    return {};
  const auto got = read_file(position, into.first(of_file));
  return has_file() ? got : fail(errc::closed);
}

result<> segment_object::read_file(std::uint64_t position, byte_span into) {
  if (data_ == nullptr) {
    auto opened = disk_.open(path_, {.read_only = true});
    if (!opened)
      return tl::unexpected(opened.error());
    data_ = std::move(*opened);
  }
  const auto got = data_->read_now(position, into);
  if (!got)
    return tl::unexpected(got.error());
  return *got == into.size() ? result<>{} : fail(errc::corrupt);
}

} // namespace lance::storage::remote
