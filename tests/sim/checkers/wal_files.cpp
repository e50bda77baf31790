#include "tests/sim/checkers/wal_files.hpp"

#include <algorithm>
#include <optional>
#include <string_view>

#include "runtime/check.hpp"
#include "storage/format/layout.hpp"
#include "storage/recovery/replay_wal.hpp"
#include "storage/recovery/wal_reader.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim {

namespace {

bool is_wal(std::string_view path) {
  return storage::layout::is_wal_name(path.substr(path.rfind('/') + 1));
}

// Returns the file position of a byte of a flushed write that a replay needs, if there is one.
std::optional<std::uint64_t> choose_needed_byte(byte_view file, random_stream& random) {
  const auto head = storage::decode_wal_head(file);
  if (!head)
    return std::nullopt;
  std::vector<storage::wal_write_header> writes;
  std::uint64_t start = 0;
  std::uint64_t flushed = 0;
  for (auto at = storage::block_bytes; at < file.size(); at += storage::block_bytes)
    if (const auto header = storage::decode_wal_write(file.subspan(at), head->salt)) {
      writes.push_back(*header);
      start = std::max(start, header->start);
      flushed = std::max(flushed, header->flushed);
    }
  std::erase_if(
      writes, [=](const auto& each) { return each.position < start || each.position >= flushed; });
  if (writes.empty())
    return std::nullopt;
  const auto& victim = writes[random.below(writes.size())];
  return head->file_position(victim.position +
                             random.below(storage::wal_write_header_bytes + victim.record_bytes));
}

} // namespace

void wal_ring_checker::write_began(const sim_inode& file, const storage::write_request& request) {
  if (request.parts.empty() || !is_wal(file.name))
    return;
  const auto bytes = request.parts.front().data;
  const auto header = storage::decode_wal_write(bytes, load_le<std::uint64_t>(bytes.data()));
  if (!header)
    return broken_.report("the WAL can be replayed", "a write of " + file.name + " has no header");
  auto& known = rings_.try_emplace(file.name, starts{header->start, header->start}).first->second;
  known.newest = header->start;
  if (header->end() > known.durable + file.size() - storage::block_bytes)
    broken_.report("the WAL can be replayed", "the write at " + std::to_string(header->position) +
                                                  " overwrites the durable start " +
                                                  std::to_string(known.durable));
}

void wal_ring_checker::flushed(const sim_inode& file) {
  if (const auto known = rings_.find(file.name); known != rings_.end())
    known->second.durable = known->second.newest;
}

std::vector<std::string> wal_files(const sim_disk& disk) {
  auto paths = disk.files();
  std::erase_if(paths, [](const std::string& path) { return !is_wal(path); });
  return paths;
}

std::set<log_id> logs_to_replay(sim_disk& disk) {
  std::set<log_id> logs;
  for (const auto& path : wal_files(disk)) {
    sim_disk other;
    const auto copy = other.open("copy", {.create = true});
    const auto bytes = disk.content(path);
    const bool copied = copy.has_value() && (*copy)->write_now(0, bytes).has_value();
    LANCE_CHECK(copied);
    const auto content = storage::read_wal(**copy);
    LANCE_CHECK(content.has_value());
    for (const auto& each : content->runs)
      logs.insert(each.run.log);
  }
  return logs;
}

bool judge_corrupted_wal(sim_disk& disk, random_stream& random, violations& broken) {
  const auto paths = wal_files(disk);
  if (paths.empty())
    return false;
  const auto& path = paths[random.below(paths.size())];
  const auto bytes = disk.content(path);
  const auto position = choose_needed_byte(bytes, random);
  if (!position)
    return false;
  const auto bit = static_cast<unsigned>(random.below(8));
  const auto files = disk.files();
  const auto written_bytes = disk.written_bytes;
  disk.inode(path).flip(*position, bit);
  std::string explanation;
  const auto replayed = storage::replay_wals(disk, data_directory, {}, explanation);
  if (replayed || replayed.error().code != errc::corrupt)
    broken.report("damage is noticed",
                  path + " is replayed with a wrong byte at " + std::to_string(*position));
  else if (disk.files() != files || disk.written_bytes != written_bytes)
    broken.report("damage is noticed", "the start that refuses " + path + " changes files");
  else
    disk.inode(path).flip(*position, bit);
  return true;
}

} // namespace lance::sim
