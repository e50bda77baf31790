#include "client/records/topic_file.hpp"

#include "runtime/check.hpp"
#include "wire/byte_layout.hpp"

namespace lance::client {

namespace {

struct file_head {
  std::uint32_t description_bytes = 0;
  static constexpr void layout(auto& self, auto& io) {
    io.mark({"LNCTOP\0\1", 8});
    io(self.description_bytes);
  }
};
constexpr auto head_sum_at = wire::fixed_bytes<file_head>;

constexpr std::uint32_t batch_piece = 1;
constexpr std::uint32_t end_piece = 2;
constexpr std::uint32_t record_batch_piece = 3; // a batch, too
constexpr std::uint32_t sparse_batch_piece = 4;
constexpr std::uint32_t gap_piece = 5;
struct piece_head {
  std::uint32_t kind = 0;
  wire::batch_entry entry; ///< at the end of the file its time is the number of batches
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.kind, self.entry.payload_length, self.entry.record_count);
    io.gap(4, {.open = true});
    io.all(self.entry.offset, self.entry.first_record, self.entry.time_ns);
  }
};
constexpr auto sum_at = wire::fixed_bytes<piece_head>;

std::uint32_t add(std::uint32_t sum, byte_view bytes) {
  return wire::checksum_update(wire::checksum_kind::castagnoli, sum, bytes);
}

std::uint32_t sum_of_head(byte_view head, byte_view description) {
  return add(add(0, head.first(head_sum_at)), description);
}

std::uint32_t sum_of_piece(std::uint32_t before, byte_view piece, byte_view payload) {
  std::array<std::byte, 4> seed{};
  store_le(seed.data(), before);
  return add(add(add(0, seed), piece.first(sum_at)), payload);
}

} // namespace

// -- writing -------------------------------------------------------------------------------------

result<> topic_file_writer::begin(std::string_view description) {
  LANCE_CHECK(description.size() <= topic_file_description_bytes_max, description.size());
  std::array<std::byte, topic_file_head_bytes> head{};
  wire::write_fixed(file_head{static_cast<std::uint32_t>(description.size())}, head.data());
  sum_ = sum_of_head(head, as_bytes(description));
  store_le(head.data() + head_sum_at, sum_);
  if (auto done = to_(head); !done)
    return done;
  return to_(as_bytes(description));
}

result<> topic_file_writer::put(std::array<std::byte, topic_file_piece_bytes>& piece,
                                byte_view payload) {
  sum_ = sum_of_piece(sum_, piece, payload);
  store_le(piece.data() + sum_at, sum_);
  if (auto done = to_(piece); !done)
    return done;
  return payload.empty() ? result<>{} : to_(payload);
}

result<> topic_file_writer::add(const wire::fetched_batch& batch) {
  std::array<std::byte, topic_file_piece_bytes> piece{};
  auto kind = batch.entry.record_batch ? record_batch_piece : batch_piece;
  if (batch.entry.sparse)
    kind = sparse_batch_piece;
  wire::write_fixed(piece_head{kind, batch.entry}, piece.data());
  ++batches_;
  return put(piece, batch.payload);
}

result<> topic_file_writer::add_gap(byte_offset offset, record_number record) {
  std::array<std::byte, topic_file_piece_bytes> piece{};
  wire::write_fixed(piece_head{gap_piece, {offset, record, 0, 0, 0}}, piece.data());
  return put(piece, {});
}

result<> topic_file_writer::end(byte_offset offset, record_number record) {
  std::array<std::byte, topic_file_piece_bytes> piece{};
  wire::write_fixed(piece_head{end_piece, {offset, record, batches_, 0, 0}}, piece.data());
  return put(piece, {});
}

// -- reading -------------------------------------------------------------------------------------

tl::unexpected<error> topic_file_reader::damaged(std::string problem) {
  problem_ = std::move(problem);
  return tl::unexpected{error{errc::corrupt, 0}};
}

result<> topic_file_reader::fill(byte_span into) {
  while (!into.empty()) {
    const auto got = from_(into);
    if (!got)
      return tl::unexpected{got.error()};
    if (*got == 0)
      return damaged("the file ends early, at byte " + std::to_string(read_));
    read_ += *got;
    into = into.subspan(*got);
  }
  return {};
}

result<std::string> topic_file_reader::begin() {
  std::array<std::byte, topic_file_head_bytes> head{};
  if (auto filled = fill(head); !filled)
    return tl::unexpected{filled.error()};
  const auto known = wire::from_fixed<file_head>(head);
  if (!known)
    return damaged("it is not an exported topic of format version 1");
  const auto length = known->description_bytes;
  if (length > topic_file_description_bytes_max)
    return damaged("its description is corrupted");
  payload_.resize(length);
  if (auto filled = fill(payload_); !filled)
    return tl::unexpected{filled.error()};
  sum_ = load_le<std::uint32_t>(head.data() + head_sum_at);
  if (sum_ != sum_of_head(head, payload_))
    return damaged("its description is corrupted");
  return std::string{as_text(payload_)};
}

bool topic_file_reader::follows(const wire::batch_entry& entry) const noexcept {
  if (gap_)
    return entry.offset >= gap_->offset && entry.first_record >= gap_->record;
  if (!before_)
    return true;
  if (entry.first_record.value != before_->first_record.value + before_->record_count)
    return false;
  return before_->sparse ? entry.offset > before_->offset
                         : entry.offset.value == before_->offset.value + before_->payload_length;
}

// Returns the kind of the piece.
result<std::uint32_t> topic_file_reader::read_piece(wire::batch_entry& entry) {
  position_ = read_;
  std::array<std::byte, topic_file_piece_bytes> piece{};
  if (auto filled = fill(piece); !filled)
    return tl::unexpected{filled.error()};
  const auto head = *wire::from_fixed<piece_head>(piece);
  const auto kind = head.kind;
  entry = head.entry;
  const auto place = "batch " + std::to_string(batches_ + 1);
  if (entry.payload_length > wire::payload_bytes_max)
    return damaged(place + " is corrupted");
  payload_.resize(entry.payload_length);
  if (auto filled = fill(payload_); !filled)
    return tl::unexpected{filled.error()};
  const auto sum = load_le<std::uint32_t>(piece.data() + sum_at);
  if (sum != sum_of_piece(sum_, piece, payload_))
    return damaged(place + " is corrupted");
  sum_ = sum;
  if (kind < batch_piece || kind > gap_piece)
    return damaged(place + " is of a kind that a newer lnc has written");
  entry.sparse = kind == sparse_batch_piece;
  entry.record_batch = entry.sparse || kind == record_batch_piece;
  if (!follows(entry) || (gap_ && (kind == gap_piece || kind == end_piece)))
    return damaged(place + " does not follow the previous one");
  return kind;
}

result<std::optional<wire::fetched_batch>> topic_file_reader::next() {
  gap_.reset();
  wire::batch_entry entry;
  auto kind = read_piece(entry);
  if (kind && *kind == gap_piece) {
    gap_ = {entry.offset, entry.first_record};
    kind = read_piece(entry);
  }
  if (!kind)
    return tl::unexpected{kind.error()};
  if (*kind == end_piece) {
    if (auto taken = take_end(entry); !taken)
      return tl::unexpected{taken.error()};
    return std::nullopt;
  }
  ++batches_;
  before_ = entry;
  return wire::fetched_batch{entry, payload_};
}

result<> topic_file_reader::take_end(const wire::batch_entry& entry) {
  end_ = {entry.offset, entry.first_record, entry.time_ns};
  if (end_.batches != batches_ || entry.payload_length != 0)
    return damaged("its trailer counts " + std::to_string(end_.batches) +
                   " batches, but there are " + std::to_string(batches_));
  std::array<std::byte, 1> more{};
  const auto got = from_(more);
  if (!got)
    return tl::unexpected{got.error()};
  if (*got == 0)
    return {};
  position_ = read_;
  return damaged("there is data after its end");
}

} // namespace lance::client
