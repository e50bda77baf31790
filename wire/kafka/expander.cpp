#include "wire/kafka/expander.hpp"

#include <algorithm>
#include <array>

#include <isa-l/igzip_lib.h>
#include <lz4.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "runtime/types.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/xxhash.hpp"

namespace lance::wire::kafka {

namespace {

constexpr std::size_t room_least = 64 * KiB;
// A larger buffer is returned before the next batch: those are rare.
constexpr std::size_t room_kept_max = 4 * MiB;

struct free_lz4 {
  void operator()(LZ4F_dctx* context) const noexcept { LZ4F_freeDecompressionContext(context); }
};
struct free_zstd {
  void operator()(ZSTD_DCtx* context) const noexcept { ZSTD_freeDCtx(context); }
};

// Java's producers, and those that follow them, cut what they compress into blocks: this head, two
// numbers for versions, then each block behind its length.
constexpr std::array<std::uint8_t, 8> framed_snappy{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
constexpr std::size_t framed_snappy_head_bytes = framed_snappy.size() + 8;
constexpr std::size_t snappy_length_bytes = 4;

bool is_framed(byte_view packed) noexcept {
  return packed.size() >= framed_snappy_head_bytes &&
         std::ranges::equal(packed.first(framed_snappy.size()), framed_snappy, {},
                            [](std::byte each) { return std::to_integer<std::uint8_t>(each); });
}

// The descriptor of an LZ4 frame says how to decompress it cheaply. The library validates the
// frame.
struct lz4_plan {
  LZ4F_decompressOptions_t options{};
  bool verifies_content = false; ///< The caller verifies the content checksum, not the library.
  /// With less room than its longest block could take, the library decompresses into a buffer of
  /// its own, and copies from there.
  std::size_t block_bytes = 1;
};

lz4_plan plan_lz4(byte_view frame) noexcept {
  constexpr std::uint32_t magic = 0x184D'2204;
  lz4_plan plan;
  if (frame.size() < LZ4F_HEADER_SIZE_MIN || load_le<std::uint32_t>(frame.data()) != magic)
    return plan;
  const auto size_code = (std::to_integer<unsigned>(frame[5]) >> 4U) & 7U;
  plan.block_bytes = std::size_t{256} << (2 * size_code); // The codes 4 to 7 mean 64 KiB to 4 MiB.
#if LZ4_VERSION_NUMBER >= 10904
  constexpr std::byte content_checksum{0x04};
  constexpr std::byte block_checksums{0x10}; // The option would skip them, too.
  plan.verifies_content = (frame[4] & (content_checksum | block_checksums)) == content_checksum;
  plan.options.skipChecksums = plan.verifies_content ? 1 : 0;
#endif
  return plan;
}

// Returns the most that the blocks of a Zstandard frame may expand to (RFC 8878, section 3.1.1).
// The library has checked that the frame ends with its last block.
std::size_t zstd_frame_bound(byte_view frame) noexcept {
  enum block_type : std::uint8_t { raw, repeated_byte, compressed };
  constexpr std::size_t block_header_bytes = 3;
  constexpr std::array<std::size_t, 4> dictionary_id_bytes{0, 1, 2, 4};
  constexpr std::array<std::size_t, 4> content_size_bytes{0, 2, 4, 8};
  const auto byte_at = [&](std::size_t at) { return std::to_integer<std::size_t>(frame[at]); };
  const auto descriptor = byte_at(4);
  const auto size_bytes = content_size_bytes[descriptor >> 6U];
  // A single segment has no window descriptor, and a content size of at least one byte.
  const bool is_single_segment = (descriptor & 0x20U) != 0;
  auto at = 5 + dictionary_id_bytes[descriptor & 3U] +
            (is_single_segment ? std::max<std::size_t>(size_bytes, 1) : size_bytes + 1);
  std::size_t bound = 0;
  for (bool is_last = false; !is_last;) {
    const auto header = byte_at(at) | byte_at(at + 1) << 8U | byte_at(at + 2) << 16U;
    const auto type = (header >> 1U) & 3U;
    const auto size = header >> 3U;
    is_last = (header & 1U) != 0;
    bound += type == compressed ? std::size_t{ZSTD_BLOCKSIZE_MAX} : size;
    at += block_header_bytes + (type == repeated_byte ? 1 : size);
  }
  return bound;
}

// Returns false if well-formed frames of these sizes would fit into `room` bytes, or if the frames
// are malformed. The library reports some corrupted blocks as a lack of room, whatever the room is.
bool may_need_more_room(byte_view packed, std::size_t room) noexcept {
  std::size_t bound = 0;
  while (!packed.empty() && bound <= room) {
    const auto bytes = ZSTD_findFrameCompressedSize(packed.data(), packed.size());
    if (ZSTD_isError(bytes) != 0)
      return false;
    const auto magic = load_le<std::uint32_t>(packed.data());
    if (magic == ZSTD_MAGICNUMBER)
      bound += zstd_frame_bound(packed.first(bytes));
    else if ((magic & ZSTD_MAGIC_SKIPPABLE_MASK) != ZSTD_MAGIC_SKIPPABLE_START)
      return true; // Frames from before Zstandard 0.8 have other blocks.
    packed = packed.subspan(bytes);
  }
  return bound > room;
}

using packed_records = result<std::vector<std::byte>>;

packed_records compress_gzip(byte_view records) {
  // Records that do not shrink are stored in blocks of 64 KiB, with 5 bytes in front of each.
  std::vector<std::byte> packed(records.size() + records.size() / KiB + KiB);
  const auto stream = std::make_unique_for_overwrite<isal_zstream>();
  const auto tables = std::make_unique_for_overwrite<std::uint8_t[]>(ISAL_DEF_LVL2_DEFAULT);
  isal_deflate_stateless_init(stream.get());
  stream->gzip_flag = IGZIP_GZIP;
  stream->end_of_stream = 1;
  stream->level = 2;
  stream->level_buf = tables.get();
  stream->level_buf_size = ISAL_DEF_LVL2_DEFAULT;
  stream->next_in =
      const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(records.data())); // NOLINT
  stream->avail_in = static_cast<std::uint32_t>(records.size());
  stream->next_out = reinterpret_cast<std::uint8_t*>(packed.data());
  stream->avail_out = static_cast<std::uint32_t>(packed.size());
  if (isal_deflate_stateless(stream.get()) != COMP_OK)
    return fail(errc::internal);
  packed.resize(stream->total_out);
  return packed;
}

packed_records compress_snappy(byte_view records) {
  constexpr std::size_t block_bytes = 32 * KiB;
  constexpr std::uint32_t version = 1;
  std::vector<std::byte> packed(framed_snappy_head_bytes);
  std::ranges::copy(std::as_bytes(std::span{framed_snappy}), packed.begin());
  store_be(packed.data() + framed_snappy.size(), version);
  store_be(packed.data() + framed_snappy.size() + sizeof(version), version);
  while (!records.empty()) {
    const auto block = as_text(records.first(std::min(records.size(), block_bytes)));
    const auto at = packed.size() + snappy_length_bytes;
    auto made = snappy_max_compressed_length(block.size());
    packed.resize(at + made);
    if (snappy_compress(block.data(), block.size(), reinterpret_cast<char*>(packed.data() + at),
                        &made) != SNAPPY_OK)
      return fail(errc::internal);
    store_be(packed.data() + at - snappy_length_bytes, static_cast<std::uint32_t>(made));
    packed.resize(at + made);
    records = records.subspan(block.size());
  }
  return packed;
}

packed_records compress_lz4(byte_view records) {
  LZ4F_preferences_t form{};
  form.frameInfo.blockMode = LZ4F_blockIndependent; // Java's consumer refuses linked blocks.
  std::vector<std::byte> packed(LZ4F_compressFrameBound(records.size(), &form));
  const auto made =
      LZ4F_compressFrame(packed.data(), packed.size(), records.data(), records.size(), &form);
  if (LZ4F_isError(made) != 0)
    return fail(errc::internal);
  packed.resize(made);
  return packed;
}

packed_records compress_zstd(byte_view records) {
  std::vector<std::byte> packed(ZSTD_compressBound(records.size()));
  const auto made = ZSTD_compress(packed.data(), packed.size(), records.data(), records.size(),
                                  ZSTD_CLEVEL_DEFAULT);
  if (ZSTD_isError(made) != 0)
    return fail(errc::internal);
  packed.resize(made);
  return packed;
}

} // namespace

struct expander::contexts {
  std::unique_ptr<inflate_state> gzip;
  std::unique_ptr<LZ4F_dctx, free_lz4> lz4;
  std::unique_ptr<ZSTD_DCtx, free_zstd> zstd;
};

expander::expander() = default;
expander::~expander() = default;

result<byte_view> expander::expand(codec how, byte_view packed, std::size_t most) {
  concatenated_ = false;
  if (how == codec::none)
    return packed.size() <= most ? result<byte_view>{packed} : fail(errc::too_large);
  if (room_bytes_ > room_kept_max)
    room_bytes_ = 0;
  if (room_bytes_ == 0)
    room_.reset();
  if (!contexts_)
    contexts_ = std::make_unique<contexts>();
  switch (how) {
  case codec::gzip:
    return expand_gzip(packed, most);
  case codec::lz4:
    return expand_lz4(packed, most);
  case codec::zstd:
    return expand_zstd(packed, most);
  case codec::snappy:
    if (is_framed(packed))
      return expand_framed_snappy(packed.subspan(framed_snappy_head_bytes), most);
    return add_snappy(packed, 0, most).map([this](std::size_t made) -> byte_view {
      return room().first(made);
    });
  case codec::none:
    break;
  }
  return fail(errc::invalid_request);
}

bool expander::grow(std::size_t made, std::size_t least, std::size_t most) {
  if (made > most || least > most - made)
    return false;
  if (room_bytes_ >= made + least)
    return true;
  const auto bytes = std::min(most, std::max({room_least, 2 * room_bytes_, made + least}));
  auto larger = std::make_unique_for_overwrite<std::byte[]>(bytes);
  std::copy_n(room_.get(), made, larger.get());
  room_ = std::move(larger);
  room_bytes_ = bytes;
  return true;
}

result<byte_view> expander::expand_gzip(byte_view packed, std::size_t most) {
  auto made = add_gzip_member(packed, 0, most);
  while (made && !packed.empty()) {
    concatenated_ = true;
    made = add_gzip_member(packed, *made, most);
  }
  if (!made)
    return tl::unexpected{made.error()};
  return room().first(*made);
}

// Expands the first member behind the `made` bytes, and removes it from `packed`. Returns how many
// bytes there are then.
result<std::size_t> expander::add_gzip_member(byte_view& packed, std::size_t made,
                                              std::size_t most) {
  auto& state = contexts_->gzip;
  if (!state)
    state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  state->crc_flag = ISAL_GZIP;
  // The library reads through a pointer that is not const, and changes nothing.
  state->next_in =
      const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(packed.data())); // NOLINT
  state->avail_in = static_cast<std::uint32_t>(packed.size());
  while (state->block_state != ISAL_BLOCK_FINISH) {
    if (!grow(made, 1, most))
      return fail(errc::too_large);
    const auto free = room().subspan(made);
    state->next_out = reinterpret_cast<std::uint8_t*>(free.data());
    state->avail_out = static_cast<std::uint32_t>(free.size());
    if (isal_inflate(state.get()) != ISAL_DECOMP_OK)
      return fail(errc::invalid_request);
    const auto added = free.size() - state->avail_out;
    made += added;
    if (added == 0 && state->avail_in == 0 && state->block_state != ISAL_BLOCK_FINISH)
      return fail(errc::invalid_request); // it ends too early
  }
  packed = packed.last(state->avail_in);
  return made;
}

result<byte_view> expander::expand_lz4(byte_view packed, std::size_t most) {
  auto& context = contexts_->lz4;
  if (!context) {
    LZ4F_dctx* made = nullptr;
    if (LZ4F_isError(LZ4F_createDecompressionContext(&made, LZ4F_VERSION)) != 0)
      return fail(errc::exhausted);
    context.reset(made);
  }
  LZ4F_resetDecompressionContext(context.get());
  const auto frame = packed;
  const auto plan = plan_lz4(frame);
  // Room that no block fills is never touched, and so takes no memory.
  (void)grow(0, std::min(plan.block_bytes, most), most);
  std::size_t made = 0;
  std::size_t awaited = 1; // 0: the frame is complete
  while (awaited != 0) {
    if (!grow(made, 1, most))
      return fail(errc::too_large);
    const auto free = room().subspan(made);
    auto added = free.size();
    auto taken = packed.size();
    awaited =
        LZ4F_decompress(context.get(), free.data(), &added, packed.data(), &taken, &plan.options);
    if (LZ4F_isError(awaited) != 0 || (awaited != 0 && added == 0 && taken == 0))
      return fail(errc::invalid_request);
    made += added;
    packed = packed.subspan(taken);
  }
  if (!packed.empty())
    return fail(errc::invalid_request);
  if (made > most) // The room may be left from a call that allowed more.
    return fail(errc::too_large);
  const auto records = room().first(made);
  if (plan.verifies_content &&
      xxhash32(records) != load_le<std::uint32_t>(frame.last(sizeof(std::uint32_t)).data()))
    return fail(errc::invalid_request);
  return records;
}

// As a whole into the buffer, which is its own window then: a frame that asks for a large one takes
// no memory. Producers do not say how much comes out, so the buffer grows until it is enough.
result<byte_view> expander::expand_zstd(byte_view packed, std::size_t most) {
  auto& context = contexts_->zstd;
  if (!context)
    context.reset(ZSTD_createDCtx());
  if (!context)
    return fail(errc::exhausted);
  for (auto least = std::max(room_bytes_, room_least); grow(0, std::min(least, most), most);
       least = 2 * room_bytes_) {
    const auto made =
        ZSTD_decompressDCtx(context.get(), room_.get(), room_bytes_, packed.data(), packed.size());
    if (ZSTD_isError(made) == 0)
      return made <= most ? result<byte_view>{room().first(made)} : fail(errc::too_large);
    if (ZSTD_getErrorCode(made) != ZSTD_error_dstSize_tooSmall ||
        !may_need_more_room(packed, room_bytes_))
      return fail(errc::invalid_request);
    if (room_bytes_ >= most)
      break;
  }
  return fail(errc::too_large);
}

// Behind what was made before; how much there is then.
result<std::size_t> expander::add_snappy(byte_view block, std::size_t made, std::size_t most) {
  const auto text = as_text(block);
  std::size_t bytes = 0;
  // An element of three bytes makes 64 at most: a short block cannot claim much.
  constexpr std::size_t ratio_max = 22;
  if (snappy_uncompressed_length(text.data(), text.size(), &bytes) != SNAPPY_OK ||
      bytes > ratio_max * block.size())
    return fail(errc::invalid_request);
  if (!grow(made, bytes, most))
    return fail(errc::too_large);
  auto* const to = reinterpret_cast<char*>(room().subspan(made).data());
  if (snappy_uncompress(text.data(), text.size(), to, &bytes) != SNAPPY_OK)
    return fail(errc::invalid_request);
  return made + bytes;
}

result<byte_view> expander::expand_framed_snappy(byte_view packed, std::size_t most) {
  std::size_t made = 0;
  while (!packed.empty()) {
    if (is_framed(packed)) { // No block is as long as the first bytes of this head would say.
      concatenated_ = true;
      packed = packed.subspan(framed_snappy_head_bytes);
      continue;
    }
    if (packed.size() < snappy_length_bytes)
      return fail(errc::invalid_request);
    const auto length = load_be<std::uint32_t>(packed.data());
    packed = packed.subspan(snappy_length_bytes);
    if (length > packed.size())
      return fail(errc::invalid_request);
    const auto now = add_snappy(packed.first(length), made, most);
    if (!now)
      return tl::unexpected{now.error()};
    made = *now;
    packed = packed.subspan(length);
  }
  return room().first(made);
}

result<std::vector<std::byte>> compress(codec with, byte_view records) {
  switch (with) {
  case codec::gzip:
    return compress_gzip(records);
  case codec::snappy:
    return compress_snappy(records);
  case codec::lz4:
    return compress_lz4(records);
  case codec::zstd:
    return compress_zstd(records);
  case codec::none:
    break;
  }
  return std::vector<std::byte>{records.begin(), records.end()};
}

} // namespace lance::wire::kafka
