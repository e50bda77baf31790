#include "tests/sim/compaction/compacted_files.hpp"

#include "storage/format/batch_header.hpp"

namespace lance::sim::compaction {

std::uint64_t digest_of(const storage::log& log) {
  trace digest;
  digest.note("start", {log.first_number().value});
  if (const auto* list = log.compacted(); list != nullptr) {
    digest.note("ends", {list->border.number.value, list->clean_end.value});
    for (const auto& each : list->files)
      digest.note("file", {each.id});
  }
  return digest.hash();
}

std::optional<std::vector<std::uint64_t>>
check_compacted_files(environment& world, ledger& book, const storage::log& log, sim_disk& disk) {
  std::vector<std::uint64_t> kept;
  const auto* const list = log.compacted();
  if (list == nullptr)
    return kept;
  for (const auto& file : list->files) {
    const auto path = storage::compacted_path(log.directory(), file);
    if (!disk.exists(path))
      return std::nullopt;
    auto bytes = disk.content(path);
    bytes.resize(file.stored.file_bytes);
    for (byte_view rest{bytes}; !rest.empty();) {
      const auto records = storage::decode(rest).and_then([&](const storage::batch_header& header) {
        const auto payload = rest.subspan(storage::batch_header_bytes, header.payload_length);
        rest = rest.subspan(header.image_bytes());
        return records_in({.first_record = header.first_record,
                           .record_count = header.record_count,
                           .record_batch = header.has(storage::batch_flag::record_batch)},
                          payload);
      });
      world.require(records && !records->empty(), "a compacted file is corrupted", file.id);
      if (!records)
        return std::nullopt;
      for (const auto& [number, record] : *records)
        if (number >= log.first_record().value && book.check_record(number, record))
          kept.push_back(number);
    }
  }
  book.check_part(*list, kept);
  return kept;
}

} // namespace lance::sim::compaction
