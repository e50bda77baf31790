#include "storage/log/reader.hpp"

#include <algorithm>
#include <array>

#include "runtime/check.hpp"
#include "runtime/copy_bytes.hpp"
#include "runtime/plant.hpp"
#include "storage/log/block_load.hpp"
#include "storage/remote/chunk_cache.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

namespace {

// Where two ranges of file positions meet.
struct file_range {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  [[nodiscard]] std::uint64_t size() const noexcept { return end - begin; }
  [[nodiscard]] bool holds(std::uint64_t position) const noexcept {
    return position >= begin && position < end;
  }
};

// A batch takes no more of the cache than this part, nor of memory on its way there.
constexpr std::uint64_t largest_kept_part = 16;

// A load into the cache ends with the last batch that fits into so many bytes. Consumers ask
// for 1 MiB of a partition, and one load also has room for the headers of these batches.
constexpr std::uint64_t load_bytes_max = 1 * MiB + 128 * KiB;

damaged_batch damaged_batch_of(batch_number number, const index_entry& entry) noexcept {
  return {number, entry.offset, entry.original_end()};
}

} // namespace

// Goes batch by batch: each is copied from memory when all of it is there. Otherwise it is
// loaded into the cache, with the next ones. A batch that is still not in memory then is streamed
// through the buffer, and only that path decides that a batch is damaged. Nothing of a batch counts
// before all that is wanted of it is copied and verified.
struct read_operation::progress final : read_request {
  enum class step : std::uint8_t { more, waiting, done };

  void begin(reader& with, read_operation& wanted, log& source);
  void run();
  step advance();
  step find_batch();
  void begin_compacted();
  step find_compacted_batch();
  void begin_piece();
  step discard_piece();
  /// The caches of the log know only its segments.
  [[nodiscard]] bool bypasses_caches() const noexcept { return packed || piece != nullptr; }
  [[nodiscard]] index_entry packed_entry(batch_number number) const noexcept;
  [[nodiscard]] index_entry stored_entry() const noexcept;
  bool find_previous_crc();
  step wait_or_stop(const error& why);
  bool starts_again_after(const error& why);
  step choose(const index_entry& entry);
  [[nodiscard]] std::uint64_t room() const noexcept;
  [[nodiscard]] bool kept(const index_entry& one) const noexcept;
  bool copy_from_memory();
  [[nodiscard]] byte_view in_memory(std::uint64_t place) noexcept;
  bool gather(std::uint64_t place, byte_span to);
  bool begin_load();
  step load_more();
  step after_load();
  [[nodiscard]] std::uint64_t verify_load();
  step begin_disk_batch();
  bool wait_for_another();
  step consume();
  step read_more();
  step after_read();
  [[nodiscard]] std::optional<batch_header> header_in(byte_view bytes, const located_batch& batch,
                                                      std::uint32_t before) const;
  bool judge_header(byte_view bytes);
  void take_slice(byte_view bytes);
  void hold_begun_batch();
  void note_intact();
  void remember();
  void remember_large();
  step conclude_disk_batch();
  step not_what_it_was();
  step damaged_batch();
  step doubtful_index();
  void conclude_batch();
  step stop(const error& why);
  step stop(errc code) { return stop(error{code, 0}); }
  void read_done(result<std::size_t> outcome) override;

  reader* home = nullptr;
  read_operation* operation = nullptr;
  log* from = nullptr;

  batch_number at;    // the batch that comes next
  byte_offset offset; // the offset that comes next
  byte_offset started;
  std::uint32_t copied = 0;
  bool only_memory = true;
  result<> ending; // what finish() will say if nothing was copied

  std::shared_ptr<segment> in;
  remote::pinned_chunk* piece = nullptr; // The read is in this piece of the remote part.
  index_entry entry;
  // The page of `entry` may leave the cache while the batch is read, so the read keeps these two.
  byte_offset stored_offset;      // The compacted file has this offset in the entry.
  std::uint32_t previous_crc = 0; // The header continues this checksum.
  batch_number entry_end;         // `entry` is that of the batch before this one.
  bool starts_again = false;      // The read waits for the index of its first batch.
  bool packed = false;    // The read is in a compacted file, and `entry` has a packed offset.
  bool chosen = false;    // entry and want are of the batch in work
  bool judged = false;    // and header too
  bool from_disk = false; // and it comes through the buffer
  file_range want;        // bytes of the file that go into `into`

  // The last lookup found these bytes of the file. They are valid until the caches change.
  byte_view found_bytes;
  std::uint64_t found_at = 0;

  block_load load{*this};
  std::vector<index_entry> loading; // The load has these batches, from `at` on.
  batch_number loaded_from;         // The last load began with this batch.
  batch_number loaded_end;          // That load has verified the batches below this one.
  bool streams = false;             // A load has failed, so the operation tries no other one.
  std::uint32_t more_slots = 0;     // The load's read counts as so many further operations.

  runtime::buffer_ref buffer;
  file_range have; // what of the segment's file the buffer holds
  bool slot = false;
  bool running = false;
  bool returned = false; // a read is done and not looked at yet
  result<std::size_t> got;
  bool verify = false;
  bool keep = false;  // the cache takes the batch in work: decided once, as its bound may change
  bool fresh = false; // the buffer was read for this batch, from its header on
  std::uint64_t consumed = 0;
  std::uint32_t sum = 0;
  batch_header header;

  file_range intact;           // of the buffer: verified, and not in the cache yet
  std::vector<std::byte> head; // of the batch in work: what an earlier buffer had of it
  file_range covers;           // what of `in` it reads from disk
  bool waited = false;         // for another operation to read the batch in work
  reader::line followers;      // they wait for what this one reads
};

void read_operation::progress::begin(reader& with, read_operation& wanted, log& source) {
  home = &with;
  operation = &wanted;
  from = &source;
  piece = wanted.piece.get();
  copied = 0;
  only_memory = true;
  ending = {};
  in.reset();
  have = intact = covers = {};
  head.clear();
  packed = chosen = from_disk = slot = running = returned = waited = streams = false;
  loaded_from = batch_number{~std::uint64_t{0}};
  loaded_end = entry_end = {};
}

void read_operation::progress::run() {
  running = true;
  found_bytes = {};
  auto next = std::exchange(returned, false) ? after_read() : step::more;
  while (next == step::more)
    next = advance();
  running = false;
  if (next == step::done) {
    remember();
    read_outcome outcome{started, offset, at, copied, only_memory};
    if (copied == 0 && operation->batches.empty() && !ending)
      home->finish(*operation, tl::unexpected(ending.error()));
    else
      home->finish(*operation, outcome);
  }
}

read_operation::progress::step read_operation::progress::advance() {
  if (!chosen)
    return packed ? find_compacted_batch() : find_batch();
  if (from_disk)
    return consume();
  if (load.is_active())
    return load_more();
  if (copy_from_memory()) {
    conclude_batch();
    return step::more;
  }
  return begin_disk_batch();
}

read_operation::progress::step read_operation::progress::stop(const error& why) {
  ending = tl::unexpected(why);
  return step::done;
}

read_operation::progress::step read_operation::progress::wait_or_stop(const error& why) {
  if (why.code != errc::loading)
    return piece != nullptr ? discard_piece() : stop(why);
  home->loading_.push(*operation);
  return step::waiting;
}

// Returns true if the read has to wait for a load before it can begin.
bool read_operation::progress::starts_again_after(const error& why) {
  starts_again = why.code == errc::loading;
  if (starts_again)
    home->loading_.push(*operation);
  return starts_again;
}

// Returns false if the index has failed, also for an earlier entry.
bool read_operation::progress::find_previous_crc() {
  const auto first = in->facts().id.first;
  if (at == first)
    previous_crc = piece != nullptr ? piece->chunk().previous_crc : chain_seed(from->id(), first);
  else if (at == entry_end)
    previous_crc = entry.header_crc;
  else
    previous_crc = in->index().entry(at.value - first.value - 1).header_crc;
  return !in->index().failed();
}

read_operation::progress::step read_operation::progress::find_batch() {
  if (at >= from->durable_next() || at >= operation->limit_number)
    return step::done;
  if (in == nullptr || at < in->facts().id.first || at >= in->facts().end_number()) {
    if (piece != nullptr)
      return step::done;
    remember();
    covers = {};
    in.reset(); // it may be let go for the next one
    auto found = from->segment_of(at);
    if (!found)
      return wait_or_stop(found.error());
    in = std::move(*found);
    found_bytes = {};
    have = {};
  }
  in->index().retry(); // Another lookup may have failed while this read waited.
  const auto found = in->index().entry(at.value - in->facts().id.first.value);
  return find_previous_crc() ? choose(found) : wait_or_stop(in->index().failure());
}

index_entry read_operation::progress::packed_entry(batch_number number) const noexcept {
  auto found = in->index().entry(number.value - in->facts().id.first.value);
  found.offset = packed_offset(*in, {number, found});
  return found;
}

index_entry read_operation::progress::stored_entry() const noexcept {
  auto stored = entry;
  if (packed)
    stored.offset = stored_offset;
  return stored;
}

void read_operation::progress::begin_compacted() {
  LANCE_CHECK(operation->shape == read_shape::bytes || operation->shape == read_shape::batches);
  packed = true;
  in = operation->compacted;
  started = offset = operation->start;
  const auto& index = in->index();
  const auto first = in->facts().id.first.value;
  // Returns how many of the entries `base`, `base + apart` and so on end at or before the offset.
  const auto passed = [&](std::size_t base, std::size_t apart, std::size_t count) {
    std::size_t low = 0;
    while (low < count) {
      const auto middle = low + (count - low) / 2;
      if (packed_entry(batch_number{first + base + middle * apart}).end_offset() <= offset)
        low = middle + 1;
      else
        count = middle;
    }
    return low;
  };
  index.retry();
  const auto stride = index.stride();
  const auto low = stride * passed(stride - 1, stride, index.size() / stride);
  at = batch_number{first + low + passed(low, 1, std::min(stride - 1, index.size() - low))};
  if (!index.failed())
    run();
  else if (!starts_again_after(index.failure()))
    home->finish(*operation, tl::unexpected(index.failure()));
}

read_operation::progress::step read_operation::progress::find_compacted_batch() {
  if (at == in->facts().end_number())
    return step::done;
  in->index().retry();
  auto found = in->index().entry(at.value - in->facts().id.first.value);
  if (!find_previous_crc())
    return wait_or_stop(in->index().failure());
  stored_offset = std::exchange(found.offset, packed_offset(*in, {at, found}));
  if (found.control || found.offset > offset || found.end_offset() <= offset)
    return doubtful_index();
  return choose(found);
}

void read_operation::progress::begin_piece() {
  LANCE_CHECK(operation->shape == read_shape::bytes || operation->shape == read_shape::batches);
  in = remote::pinned_chunk::as_segment(operation->piece);
  started = offset = operation->start;
  const auto& facts = in->facts();
  if (const auto opened = piece->finish_opening(); !opened) {
    if (!starts_again_after(opened.error()))
      home->finish(*operation, tl::unexpected(opened.error()));
    return;
  }
  in->index().retry();
  const auto found = in->index().find_offset(offset);
  if (in->index().failed() && starts_again_after(in->index().failure()))
    return;
  at = batch_number{facts.id.first.value + found.value_or(facts.batches)};
  if (offset < facts.first_offset || offset > facts.end_offset)
    (void)stop(errc::offset_out_of_range);
  else if (!found && offset < facts.end_offset)
    (void)discard_piece();
  run();
}

// The piece was verified when it was loaded, so only this node's copy is at fault.
read_operation::progress::step read_operation::progress::discard_piece() {
  piece->discard();
  return stop(errc::log_opening);
}

// What of the batch is wanted, if anything still is.
read_operation::progress::step read_operation::progress::choose(const index_entry& candidate) {
  entry = candidate;
  entry_end = batch_number{at.value + 1};
  const auto& wanted = *operation;
  const auto left = room();
  const bool begins_here = wanted.shape != read_shape::bytes || entry.control;
  if (entry.file_end() > in->facts().file_bytes || (!begins_here && entry.offset > offset))
    return doubtful_index();
  if (wanted.shape == read_shape::bytes) {
    const auto end = planted(plant::reader_past_limit) ? entry.end_offset()
                                                       : std::min(entry.end_offset(), wanted.limit);
    if (!entry.control && (left == 0 || offset >= end))
      return step::done;
    if (!entry.control) {
      want.begin = entry.payload_position() + (offset.value - entry.offset.value);
      want.end = want.begin + std::min<std::uint64_t>(left, end.value - offset.value);
    }
  } else if (wanted.shape == read_shape::ahead) {
    if (entry.offset >= wanted.limit || !kept(entry))
      return step::done;
    want = {entry.file_end(), entry.file_end()};
  } else {
    if (entry.end_offset() > wanted.limit)
      return step::done;
    want = {wanted.shape == read_shape::image ? entry.position : entry.payload_position(),
            entry.file_end()};
    const bool skipped = entry.control && wanted.shape == read_shape::batches;
    if (!skipped && want.size() > left)
      return wanted.batches.empty() ? stop(errc::too_large) : step::done;
  }
  if (entry.control && wanted.shape != read_shape::image) {
    at = batch_number{at.value + 1};
    return step::more;
  }
  chosen = true;
  judged = false;
  return step::more;
}

// Bytes that may still come.
std::uint64_t read_operation::progress::room() const noexcept {
  return operation->shape == read_shape::ahead
             ? operation->limit.value - std::min(operation->limit, offset).value
             : operation->into.size() - copied;
}

// Returns whether the cache takes the batch when it was read. A replica that catches up reads each
// image once, and its backlog would displace what consumers read.
bool read_operation::progress::kept(const index_entry& one) const noexcept {
  return !bypasses_caches() && operation->shape != read_shape::image &&
         one.file_end() - one.position <= from->images().bound_bytes() / largest_kept_part;
}

bool read_operation::progress::copy_from_memory() {
  // The cache counts each lookup as a reader, and would take what was read ahead for popular data.
  if (operation->shape == read_shape::ahead && at >= loaded_from && at < loaded_end)
    return true;
  const bool index_from_disk = in->growing() == nullptr;
  if (index_from_disk && bypasses_caches()) // A segment may have had the file's first number.
    return false;
  if (index_from_disk || entry.payload_length >= operation->sums_from_bytes) {
    std::array<std::byte, batch_header_bytes> bytes;
    if ((!gather(entry.position, bytes) || !judge_header(bytes)) && index_from_disk)
      return false;
  }
  if (operation->shape != read_shape::ahead)
    return gather(want.begin, operation->into.subspan(copied, want.size()));
  for (std::uint64_t place = entry.position; place < entry.file_end();) {
    const auto bytes = in_memory(place);
    if (bytes.empty())
      return false;
    place += bytes.size();
  }
  return true;
}

byte_view read_operation::progress::in_memory(std::uint64_t place) noexcept {
  if (place < found_at || place - found_at >= found_bytes.size()) {
    found_bytes = from->in_memory(in->facts().id, place);
    found_at = place;
  }
  return found_bytes.subspan(place - found_at);
}

// What is in memory from `place` on; false: not all of it.
bool read_operation::progress::gather(std::uint64_t place, byte_span to) {
  while (!to.empty()) {
    const auto bytes = in_memory(place);
    if (bytes.empty())
      return false;
    const auto some = std::min(bytes.size(), to.size());
    std::memcpy(to.data(), bytes.data(), some);
    place += some;
    to = to.subspan(some);
  }
  return true;
}

// Returns false if the batch has to be streamed through the buffer.
bool read_operation::progress::begin_load() {
  if (!home->loads_in_place_ || streams || !kept(entry))
    return false;
  streams = std::exchange(loaded_from, at) == at;
  if (streams)
    return false;
  const auto& facts = in->facts();
  const auto end_number =
      std::min({facts.end_number(), from->durable_next(), operation->limit_number});
  const auto end_offset = std::min(
      std::max(operation->wanted_end, byte_offset{offset.value + room()}), operation->limit);
  loading.assign(1, entry);
  in->index().retry(); // An entry that is not cached ends the load.
  for (auto number = at.value + 1; number < end_number.value; ++number) {
    const auto& last = loading.back();
    const auto next = in->index().entry(number - facts.id.first.value);
    if (next.position != last.file_end() || next.offset >= end_offset ||
        next.file_end() >
            std::min(facts.file_bytes,
                     align_down(std::uint64_t{entry.position}, block_bytes) + load_bytes_max) ||
        !kept(next))
      break;
    const bool in_next_block =
        next.position / image_cache::block_bytes != last.position / image_cache::block_bytes;
    if (in_next_block && !from->in_memory(facts.id, next.position).empty())
      break;
    loading.push_back(next);
  }
  const auto end = loading.back().file_end();
  streams = !load.start(from->images(), facts.id, entry.position, end);
  if (!streams)
    covers.end = std::max(covers.end, end);
  return !streams;
}

read_operation::progress::step read_operation::progress::load_more() {
  if (home->depth_ == 0) {
    home->begun_.push(*operation);
    return step::waiting;
  }
  const auto piece_bytes = home->pool_.buffer_bytes();
  const auto pieces = (std::min(load.unread_bytes(), load_bytes_max) - 1) / piece_bytes + 1;
  const auto free_slots = home->depth_ - std::min(home->depth_, home->under_way_);
  more_slots = static_cast<std::uint32_t>(std::min<std::uint64_t>(pieces, free_slots + 1) - 1);
  home->under_way_ += more_slots;
  ++home->disk_reads_;
  home->disk_bytes_ += load.read(in->data(), (more_slots + 1) * piece_bytes);
  return std::exchange(returned, false) ? after_load() : step::waiting;
}

read_operation::progress::step read_operation::progress::after_load() {
  home->under_way_ -= std::exchange(more_slots, 0);
  if (!got || load.unread_bytes() == 0)
    load.finish(from->images(), got ? verify_load() : 0);
  return step::more;
}

// Returns where the leading batches of the load end that are intact.
std::uint64_t read_operation::progress::verify_load() {
  std::uint64_t end = 0;
  auto number = at;
  auto before = previous_crc;
  for (const auto& each : loading) {
    if (each.file_end() > load.end() || from->damage().confirmed(number))
      break;
    std::array<std::byte, batch_header_bytes> bytes;
    load.visit(each.position, each.payload_position(),
               [to = bytes.data()](byte_view some) mutable { to = runtime::copy_bytes(some, to); });
    const auto stored = header_in(bytes, {number, each}, std::exchange(before, each.header_crc));
    if (!stored || stored->has(batch_flag::lost))
      break;
    std::uint32_t computed = 0;
    load.visit(each.payload_position(), each.file_end(), [&](byte_view some) {
      computed = wire::checksum_update(stored->payload_sum(), computed, some);
    });
    home->summed_bytes_ += each.payload_length;
    if (computed != stored->payload_crc && !planted(plant::rot_unseen))
      break;
    from->damage().heal(number);
    end = each.file_end();
    number = batch_number{number.value + 1};
  }
  loaded_end = number;
  return end;
}

read_operation::progress::step read_operation::progress::begin_disk_batch() {
  found_bytes = {};
  if (from->damage().confirmed(at)) {
    operation->damaged = *from->damage().find(at);
    return stop(errc::corrupt);
  }
  if (!slot) {
    if (!std::exchange(waited, true) && wait_for_another())
      return step::waiting;
    if (home->under_way_ >= home->depth_) {
      waited = false; // until its turn has come another may have begun
      home->waiting_.push(*operation);
      return step::waiting;
    }
    slot = true;
    ++home->under_way_;
    home->reading_.push_back(operation);
  }
  if (covers.end <= entry.position)
    covers = {entry.position, entry.position + std::max(entry.file_end() - entry.position, room())};
  only_memory = false;
  if (begin_load())
    return step::more;
  if (!buffer)
    buffer = home->pool_.take();
  if (!buffer)
    return stop(errc::exhausted);
  const bool whole = want.begin <= entry.payload_position() && want.end == entry.file_end();
  verify = whole || operation->shape == read_shape::ahead ||
           !in->verified.has(at.value - in->facts().id.first.value);
  from_disk = true;
  keep = kept(entry);
  head.clear();
  fresh = false;
  consumed = verify ? entry.position : want.begin;
  sum = 0;
  return step::more;
}

// Only operations without a slot wait, so that no two operations wait for each other.
bool read_operation::progress::wait_for_another() {
  if (!kept(entry))
    return false;
  for (auto* each : home->reading_) {
    auto& other = *each->progress_;
    if (other.from == from && other.in == in && other.covers.holds(entry.position)) {
      other.followers.push(*operation);
      return true;
    }
  }
  return false;
}

read_operation::progress::step read_operation::progress::consume() {
  const auto stop_at = verify ? entry.file_end() : want.end;
  const bool at_header = verify && consumed == entry.position;
  const auto needed = at_header ? batch_header_bytes : 1;
  if (consumed < stop_at) {
    if (consumed < have.begin || consumed + needed > have.end)
      return read_more();
    if (at_header && !judge_header({buffer.data() + (consumed - have.begin), batch_header_bytes}))
      return not_what_it_was();
    if (at_header && header.has(batch_flag::lost)) { // known since its repair: no news
      operation->damaged = damaged_batch_of(at, stored_entry());
      return stop(errc::corrupt);
    }
    const auto end = at_header ? consumed + batch_header_bytes : std::min(have.end, stop_at);
    take_slice({buffer.data() + (consumed - have.begin), end - consumed});
    return step::more;
  }
  return conclude_disk_batch();
}

// Returns the header if it is the one that the index and the previous batch speak of.
std::optional<batch_header> read_operation::progress::header_in(byte_view bytes,
                                                                const located_batch& batch,
                                                                std::uint32_t before) const {
  bytes = bytes.first(batch_header_bytes);
  const auto decoded = decode(bytes);
  if (!decoded || decoded->number != batch.number || decoded->log != from->id() ||
      entry_of({*decoded, in->facts().id, batch.entry.position}) != batch.entry)
    return std::nullopt;
  return chained(bytes, before) ? std::optional{*decoded} : std::nullopt;
}

bool read_operation::progress::judge_header(byte_view bytes) {
  const auto decoded = header_in(bytes, {at, stored_entry()}, previous_crc);
  if (!decoded)
    return false;
  header = *decoded;
  judged = true;
  return true;
}

// The next bytes of the batch: into the sum what is payload, into the room what is wanted.
void read_operation::progress::take_slice(byte_view bytes) {
  const file_range slice{consumed, consumed + bytes.size()};
  if (verify && slice.begin >= entry.payload_position()) {
    sum = wire::checksum_update(header.payload_sum(), sum, bytes);
    home->summed_bytes_ += bytes.size();
  }
  const auto begin = std::max(slice.begin, want.begin);
  const auto end = std::min(slice.end, want.end);
  if (begin < end)
    std::memcpy(operation->into.data() + copied + (begin - want.begin),
                bytes.data() + (begin - slice.begin), end - begin);
  consumed = slice.end;
}

// The rest of the current batch comes with the next buffer. The cache needs the part in this one,
// too.
void read_operation::progress::hold_begun_batch() {
  const auto begin = entry.position + head.size();
  if (verify && consumed > begin && keep)
    head.insert(head.end(), buffer.data() + (begin - have.begin),
                buffer.data() + (consumed - have.begin));
}

// The batch in work was verified.
void read_operation::progress::note_intact() {
  if (!keep)
    return;
  if (intact.end != entry.position || !head.empty())
    remember();
  if (intact.size() == 0)
    intact.begin = entry.position + head.size();
  intact.end = entry.file_end();
  if (!head.empty())
    from->images().put(in->facts().id, entry.position, head, image_source::disk);
  head.clear();
}

void read_operation::progress::remember() {
  if (intact.size() > 0)
    from->images().put(in->facts().id, intact.begin,
                       {buffer.data() + (intact.begin - have.begin), intact.size()},
                       image_source::disk);
  intact = {};
}

// Its next part comes from the cache, or it would be read whole for each.
void read_operation::progress::remember_large() {
  remember();
  if (bypasses_caches() || from->in_memory(in->facts().id, entry.payload_position()).empty())
    in->verified.set(at.value - in->facts().id.first.value);
}

read_operation::progress::step read_operation::progress::read_more() {
  if (home->depth_ == 0) {
    home->begun_.push(*operation);
    return step::waiting;
  }
  remember();
  hold_begun_batch();
  const auto begin = align_down(consumed, block_bytes);
  // As far as this operation may want; what is durable later is not in the buffer then.
  const auto first_wanted =
      operation->shape == read_shape::ahead ? entry.payload_position() : want.begin;
  const auto last_wanted = std::max(verify ? entry.file_end() : want.end, first_wanted + room());
  const auto end = std::min({begin + buffer.size(), align_up(last_wanted, block_bytes),
                             align_up(in->facts().file_bytes, block_bytes)});
  have = {begin, std::min(end, in->facts().file_bytes)};
  fresh = fresh || consumed == entry.position;
  position = begin;
  into = {buffer.data(), end - begin};
  pool = buffer.home();
  home->disk_bytes_ += into.size();
  ++home->disk_reads_;
  in->data().read(*this);
  return std::exchange(returned, false) ? after_read()
                                        : step::waiting; // some files are done before they return
}

read_operation::progress::step read_operation::progress::after_read() {
  if (load.is_active())
    return after_load();
  if (!got)
    return piece != nullptr ? discard_piece() : stop(got.error());
  have.end = std::min(have.end, have.begin + *got);
  const auto needed = verify && consumed == entry.position ? batch_header_bytes : 1;
  if (consumed + needed > have.end) // the file ends before the batch does: not what the index says
    return damaged_batch();
  return step::more;
}

void read_operation::progress::read_done(result<std::size_t> outcome) {
  got = outcome;
  returned = true;
  ++home->disk_reads_done_;
  if (!running)
    run();
}

read_operation::progress::step read_operation::progress::conclude_disk_batch() {
  if (verify && sum != header.payload_crc && !planted(plant::rot_unseen))
    return not_what_it_was();
  if (verify) {
    from->damage().heal(at);
    note_intact();
    if (entry.payload_length > buffer.size())
      remember_large();
  }
  from_disk = false;
  conclude_batch();
  return step::more;
}

// The buffer may hold what the file was before the batch was written: read it for this batch alone
// before calling it damaged.
read_operation::progress::step read_operation::progress::not_what_it_was() {
  if (fresh)
    return damaged_batch();
  remember();
  head.clear();
  have = {};
  consumed = entry.position;
  sum = 0;
  return step::more;
}

read_operation::progress::step read_operation::progress::damaged_batch() {
  if (piece != nullptr)
    return discard_piece();
  operation->damaged = damaged_batch_of(at, stored_entry());
  if (!in->replaced && from->damage().note(*operation->damaged) && in->growing() == nullptr)
    // It may be the index after all.
    from->damage().doubt(in->facts().id.first);
  return stop(errc::corrupt);
}

read_operation::progress::step read_operation::progress::doubtful_index() {
  if (piece != nullptr)
    return discard_piece();
  from->damage().doubt(in->facts().id.first);
  return stop(errc::corrupt);
}

void read_operation::progress::conclude_batch() {
  auto& batches = operation->batches;
  if (batches.empty() && operation->shape != read_shape::bytes)
    started = entry.offset;
  batches.push_back({at, entry});
  if (judged && entry.payload_length >= operation->sums_from_bytes)
    operation->sums.push_back(
        {entry.offset, entry.payload_length, header.payload_sum(), header.payload_crc});
  const auto bytes = static_cast<std::uint32_t>(want.size());
  copied += bytes;
  offset = operation->shape == read_shape::bytes ? byte_offset{offset.value + bytes}
                                                 : entry.end_offset();
  if (offset == entry.end_offset())
    at = batch_number{at.value + 1};
  chosen = waited = false;
}

read_operation::read_operation() : progress_(std::make_unique<progress>()) {}
read_operation::~read_operation() = default;

void read_operation::resume() {
  progress_->run();
}

reader::reader(runtime::buffer_pool& pool, const options& chosen)
    : pool_(pool), most_(chosen.read_depth), depth_(chosen.read_depth) {
  LANCE_CHECK(pool.buffer_bytes() >= 2 * block_bytes, pool.buffer_bytes());
}

reader::~reader() {
  LANCE_CHECK(under_way_ == 0 && waiting_.empty(), under_way_);
}

void reader::start(read_operation& operation, log& from) {
  auto& progress = *operation.progress_;
  progress.begin(*this, operation, from);
  operation.batches.clear();
  operation.sums.clear();
  operation.damaged.reset();
  if (operation.compacted != nullptr)
    return progress.begin_compacted();
  if (operation.piece != nullptr)
    return progress.begin_piece();
  const auto end = std::min(from.durable_end(), operation.limit);
  if (operation.shape == read_shape::image && operation.start_number) {
    progress.at = std::max(*operation.start_number, from.start_number());
    if (progress.at > from.durable_next())
      return operation.finished(fail(errc::offset_out_of_range));
    progress.started = progress.offset = end;
    if (const auto first = from.find_number(progress.at); first)
      progress.started = progress.offset = first->entry.offset;
    return progress.run();
  }
  progress.started = progress.offset = from.readable_from(operation.start);
  if (from.front() != nullptr)
    progress.started = progress.offset = std::max(progress.offset, from.start_offset());
  if (progress.offset > end)
    return operation.finished(fail(errc::offset_out_of_range));
  if (progress.offset == end)
    return operation.finished(
        read_outcome{progress.offset, progress.offset, from.durable_next(), 0, true});
  const auto first = from.find_in_segments(progress.offset);
  if (!first && progress.starts_again_after(first.error()))
    return;
  if (!first)
    return operation.finished(tl::unexpected(first.error()));
  progress.at = first->number;
  if (operation.shape == read_shape::ahead && first->entry.offset < progress.offset)
    progress.at = batch_number{first->number.value + 1}; // belongs to what lies before
  progress.run();
}

void reader::line::push(queued_read& operation) noexcept {
  operation.next_waiting_ = nullptr;
  (last != nullptr ? last->next_waiting_ : first) = &operation;
  last = &operation;
}

queued_read& reader::line::pop() noexcept {
  auto& next = *std::exchange(first, first->next_waiting_);
  if (first == nullptr)
    last = nullptr;
  return next;
}

void reader::finish(read_operation& operation, const result<read_outcome>& outcome) {
  auto& progress = *operation.progress_;
  progress.buffer.reset();
  progress.in.reset();
  if (progress.piece != nullptr && outcome)
    progress.piece->note_read(outcome->next);
  if (progress.head.capacity() > MiB)
    progress.head = {};
  if (std::exchange(progress.slot, false)) {
    --under_way_;
    std::erase(reading_, &operation);
    while (!progress.followers.empty())
      served_.push(progress.followers.pop());
  }
  operation.finished(outcome);
  start_waiting();
}

void reader::loads_ended() {
  for (auto waiting = std::exchange(loading_, {}); !waiting.empty();) {
    auto& next = static_cast<read_operation&>(waiting.pop());
    if (std::exchange(next.progress_->starts_again, false))
      start(next, *next.progress_->from);
    else
      next.progress_->run();
  }
}

void reader::allow(std::uint32_t operations) {
  depth_ = std::min(operations, most_);
  start_waiting();
}

std::uint32_t reader::begin_disk_read(queued_read& read, std::uint32_t wanted) noexcept {
  const auto granted = std::min(wanted, depth_ - std::min(depth_, under_way_));
  under_way_ += granted;
  if (granted == 0)
    waiting_.push(read);
  else
    ++disk_reads_;
  return granted;
}

void reader::end_disk_read(std::uint32_t operations, std::uint64_t bytes) noexcept {
  under_way_ -= operations;
  disk_bytes_ += bytes;
  ++disk_reads_done_;
}

void reader::start_waiting() {
  while (!served_.empty())
    served_.pop().resume();
  while (!begun_.empty() && depth_ > 0)
    begun_.pop().resume();
  while (!waiting_.empty() && under_way_ < depth_)
    waiting_.pop().resume();
}

} // namespace lance::storage
