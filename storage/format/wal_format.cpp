#include "storage/format/wal_format.hpp"

#include <algorithm>
#include <string_view>

#include "runtime/copy_bytes.hpp"
#include "wire/byte_layout.hpp"
#include "wire/checksum.hpp"

namespace lance::storage {

namespace {

static_assert(wal_head_bytes == wire::fixed_bytes<wal_head> + wire::checksum_bytes);

constexpr std::string_view deferred_run_mark{"LNCDEF\0\1", 8};
constexpr std::size_t deferred_run_header_bytes = 32;

} // namespace

std::vector<std::byte> encode(const wal_head& head) {
  return wire::to_file(head);
}

std::optional<wal_head> decode_wal_head(byte_view from) noexcept {
  const auto head = wire::from_file<wal_head>(from.first(std::min(from.size(), wal_head_bytes)));
  if (!head || head->ring_bytes == 0 || head->ring_bytes % block_bytes != 0)
    return std::nullopt;
  return *head;
}

void encode(const wal_write_header& header, std::uint64_t salt, std::byte* to) noexcept {
  store_le(to, salt);
  store_le(to + 8, header.position);
  store_le(to + 16, header.start);
  store_le(to + 24, header.flushed);
  store_le(to + 32, header.record_bytes);
  store_le(to + 36, header.record_crc);
  store_le(to + 40, wire::castagnoli({to, 40}));
}

std::optional<wal_write_header> decode_wal_write(byte_view from, std::uint64_t salt) noexcept {
  const auto* at = from.data();
  if (from.size() < wal_write_header_bytes || load_le<std::uint64_t>(at) != salt ||
      load_le<std::uint32_t>(at + 40) != wire::castagnoli(from.first(40)))
    return std::nullopt;
  const wal_write_header header{load_le<std::uint64_t>(at + 8), load_le<std::uint64_t>(at + 16),
                                load_le<std::uint64_t>(at + 24), load_le<std::uint32_t>(at + 32),
                                load_le<std::uint32_t>(at + 36)};
  if (header.position % block_bytes != 0 || header.start % block_bytes != 0 ||
      header.start > header.position || header.flushed > header.position ||
      header.end() <= header.position)
    return std::nullopt;
  return header;
}

std::array<std::byte, wal_record_header_bytes> encode(const wal_record_header& header) noexcept {
  std::array<std::byte, wal_record_header_bytes> bytes{};
  bytes[0] = static_cast<std::byte>(header.kind);
  store_le(bytes.data() + 1, header.log.value);
  store_le(bytes.data() + 5, header.file_position);
  store_le(bytes.data() + 9, header.length);
  return bytes;
}

std::optional<wal_record_header> decode_wal_record(byte_view from) noexcept {
  if (from.size() < wal_record_header_bytes)
    return std::nullopt;
  const wal_record_header header{
      static_cast<wal_record_kind>(from[0]), log_id{load_le<std::uint32_t>(from.data() + 1)},
      load_le<std::uint32_t>(from.data() + 5), load_le<std::uint32_t>(from.data() + 9)};
  if (header.kind < wal_record_kind::segment || header.kind > wal_record_kind::closed ||
      header.length > from.size() - wal_record_header_bytes)
    return std::nullopt;
  return header;
}

std::array<std::byte, wal_segment_id_bytes> encode_wal_segment(segment_id id) noexcept {
  std::array<std::byte, wal_segment_id_bytes> bytes{};
  store_le(bytes.data(), id.first.value);
  store_le(bytes.data() + 8, id.first_ns);
  return bytes;
}

std::optional<wal_segment> decode_wal_segment(byte_view from) {
  if (from.size() <= wal_segment_id_bytes)
    return std::nullopt;
  const std::string directory{as_text(from.subspan(wal_segment_id_bytes))};
  if (directory.front() == '/' || ('/' + directory + '/').find("/../") != std::string::npos ||
      directory.find('\0') != std::string::npos)
    return std::nullopt;
  return wal_segment{
      {batch_number{load_le<std::uint64_t>(from.data())}, load_le<std::uint64_t>(from.data() + 8)},
      directory};
}

std::vector<std::byte> encode(const deferred_run& run) {
  const auto summed = deferred_run_header_bytes + run.bytes.size();
  std::vector<std::byte> bytes(summed + wire::checksum_bytes);
  std::ranges::copy(as_bytes(deferred_run_mark), bytes.data());
  store_le(bytes.data() + 8, run.log.value);
  store_le(bytes.data() + 12, static_cast<std::uint32_t>(run.position));
  std::ranges::copy(encode_wal_segment(run.segment), bytes.data() + 16);
  runtime::copy_bytes(run.bytes, bytes.data() + deferred_run_header_bytes);
  store_le(bytes.data() + summed, wire::castagnoli({bytes.data(), summed}));
  return bytes;
}

result<deferred_run> decode_deferred_run(byte_view from) {
  if (from.size() < deferred_run_header_bytes + wire::checksum_bytes ||
      !as_text(from).starts_with(deferred_run_mark))
    return fail(errc::bad_format);
  const auto summed = from.first(from.size() - wire::checksum_bytes);
  if (load_le<std::uint32_t>(from.data() + summed.size()) != wire::castagnoli(summed))
    return fail(errc::bad_format);
  const auto batches = summed.subspan(deferred_run_header_bytes);
  return deferred_run{log_id{load_le<std::uint32_t>(from.data() + 8)},
                      {batch_number{load_le<std::uint64_t>(from.data() + 16)},
                       load_le<std::uint64_t>(from.data() + 24)},
                      load_le<std::uint32_t>(from.data() + 12),
                      {batches.begin(), batches.end()}};
}

} // namespace lance::storage
