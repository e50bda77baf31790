#include "storage/recovery/repair.hpp"

#include <algorithm>
#include <array>

#include "runtime/check.hpp"
#include "storage/disk/gap_file.hpp"
#include "storage/disk/zeros.hpp"
#include "storage/format/batch_walk.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/log_files.hpp"
#include "storage/integrity/compacted_check.hpp"
#include "storage/recovery/quarantine.hpp"
#include "storage/recovery/recovery.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::storage {

namespace {

constexpr std::size_t judged_at_once = 256 * KiB;

std::uint32_t sum_of_zeros(wire::checksum_kind kind, std::uint64_t count) noexcept {
  std::uint32_t sum = 0;
  for (std::uint64_t done = 0; done < count;) {
    const auto some = std::min<std::uint64_t>(zeros().size(), count - done);
    sum = wire::checksum_update(kind, sum, zeros().first(some));
    done += some;
  }
  return sum;
}

// -- planning ------------------------------------------------------------------------------------

class planning {
 public:
  planning(disk& disk, const std::string& path, const layout::file_name& name)
      : disk_(disk), directory_(layout::parent(path)), name_(name) {
    plan_.path = path;
    plan_.segment = name.segment;
    plan_.closed = name.kind == layout::file_kind::closed_segment;
  }
  result<repair_plan> run();

 private:
  result<> learn_extent();
  result<> judge();
  result<> walk_on();
  result<> fill_up();
  bool fill_up_to(const batch_header& next);
  void conclude();

  disk& disk_;
  std::string directory_;
  layout::file_name name_;
  repair_plan plan_;
  std::unique_ptr<file> data_;
  std::unique_ptr<mapping> index_;
  segment_facts facts_; // of what the index vouches for, or of what can be walked without one
  segment_verdict verdict_;
  bool blank_ = false; // it begins with zeros
};

result<repair_plan> planning::run() {
  auto opened = open_past_gaps(disk_, plan_.path, {.read_only = true});
  if (!opened)
    return tl::unexpected(opened.error());
  data_ = std::move(*opened);
  index_ = load_index(disk_, layout::index_beside(plan_.path, name_.segment));
  if (auto learnt = learn_extent(); !learnt)
    return tl::unexpected(learnt.error());
  if (auto judged = judge(); !judged)
    return tl::unexpected(judged.error());
  conclude();
  return std::move(plan_);
}

// How far the segment reached, by its index when that can be believed, else by its headers.
result<> planning::learn_extent() {
  const auto size = data_->size();
  if (!size)
    return tl::unexpected(size.error());
  plan_.file_bytes = *size;
  const auto told = index_ ? index_->bytes() : byte_view{};
  const auto head = decode_index_header(told);
  std::array<std::byte, batch_header_bytes> first{};
  const auto got = data_->read_now(0, first);
  if (!got)
    return tl::unexpected(got.error());
  const auto header = decode(byte_view{first}.first(*got));
  if (head && head->first_number == name_.segment.first)
    plan_.log = head->log;
  else if (header && header->number == name_.segment.first)
    plan_.log = header->log;
  blank_ = std::all_of(first.begin(), first.end(), [](auto byte) { return byte == std::byte{0}; });
  const encoded_index entries{believable_entries(told, plan_.log, name_.segment)};
  facts_.id = name_.segment;
  facts_.last_ns = name_.last_ns;
  facts_.file_bytes = plan_.file_bytes;
  if (entries.size() > 0 && entries.entry(entries.size() - 1).file_end() <= plan_.file_bytes) {
    const auto last = entries.entry(entries.size() - 1);
    facts_.batches = entries.size();
    facts_.first_offset = entries.entry(0).offset;
    facts_.end_offset = last.end_offset();
    // The rest of an active file is judged by walking on.
    if (!plan_.closed)
      facts_.file_bytes = last.file_end();
    return {};
  }
  batch_walk walk{*data_, plan_.log, name_.segment, false};
  while (true) {
    const auto batch = walk.next();
    if (!batch)
      return tl::unexpected(batch.error());
    if (!*batch)
      break;
    ++facts_.batches;
    facts_.end_offset = (*batch)->header.end_offset();
  }
  if (!plan_.closed)
    facts_.file_bytes = walk.position();
  else if (walk.position() < plan_.file_bytes)
    ++facts_.batches; // at least one more, which does not hold
  return {};
}

result<> planning::judge() {
  segment_judge judge{plan_.log, facts_, index_ ? index_->bytes() : byte_view{},
                      [this](const checked_batch& each) { plan_.batches.push_back(each); }};
  std::vector<std::byte> piece(judged_at_once);
  while (judge.position() < facts_.file_bytes) {
    const auto room = std::min<std::uint64_t>(piece.size(), facts_.file_bytes - judge.position());
    const auto got = data_->read_now(judge.position(), {piece.data(), room});
    if (!got)
      return tl::unexpected(got.error());
    if (*got == 0)
      break;
    judge.feed({piece.data(), *got});
  }
  judge.finish();
  verdict_ = judge.verdict();
  if (verdict_.lost_way)
    return fill_up();
  return plan_.closed ? result<>{} : walk_on();
}

// Behind what the index of an active segment vouches for: batches that hold are part of the log,
// what comes then is a torn tail for the next start to set aside.
result<> planning::walk_on() {
  batch_walk walk{*data_, plan_.log, name_.segment, true};
  if (!plan_.batches.empty())
    walk.skip_to_after(plan_.batches.size() - 1, entry_of(plan_.batches.back().batch));
  while (true) {
    const auto batch = walk.next();
    if (!batch)
      return tl::unexpected(batch.error());
    if (!*batch)
      return {};
    plan_.batches.push_back({**batch});
  }
}

// The segment is legible up to some batch only. If another follows, its first header says how many
// batches, bytes and records are missing; so many lost batches take their place.
result<> planning::fill_up() {
  plan_.cut = true;
  if (plan_.batches.empty()) {
    plan_.need = repair_need::impossible;
    return {};
  }
  const auto files = list_log_files(disk_, directory_);
  if (!files)
    return tl::unexpected(files.error());
  const auto follower = std::ranges::find_if(files->segments, [this](const auto& one) {
    return one.segment().first > name_.segment.first;
  });
  if (follower == files->segments.end())
    return {};
  const auto data = disk_.open(layout::join(directory_, follower->name), {.read_only = true});
  if (!data)
    return tl::unexpected(data.error());
  const auto found = batch_walk{**data, plan_.log, follower->segment(), false}.next();
  if (!found)
    return tl::unexpected(found.error());
  if (*found && fill_up_to((*found)->header)) {
    plan_.need = repair_need::none;
    plan_.cut = false;
  } else {
    plan_.need = repair_need::impossible;
  }
  return {};
}

// False: lost batches cannot take up exactly the numbers, bytes and records between the two.
bool planning::fill_up_to(const batch_header& next) {
  auto last = plan_.batches.back().batch;
  if (next.number.value <= last.header.number.value + 1 || next.offset < last.header.end_offset() ||
      next.first_record < last.header.end_record())
    return false;
  auto bytes = next.offset.value - last.header.end_offset().value;
  auto records = next.first_record.value - last.header.end_record().value;
  // In a log with transactions each lost batch may have been a marker.
  const bool transactions = next.has(batch_flag::transactional) ||
                            std::ranges::any_of(plan_.batches, [](const auto& each) {
                              return each.batch.header.has(batch_flag::transactional);
                            });
  while (last.header.number.value + 1 < next.number.value) {
    sealed_batch lost{{}, name_.segment, last.file_end()};
    auto& header = lost.header;
    if (transactions)
      header.flags = batch_flag::record_batch | batch_flag::transactional | batch_flag::marker;
    header.log = plan_.log;
    header.number = batch_number{last.header.number.value + 1};
    header.in_term = last.header.in_term;
    header.offset = last.header.end_offset();
    header.first_record = last.header.end_record();
    header.record_count = static_cast<std::uint32_t>(std::min<std::uint64_t>(records, 0xffff'ffff));
    header.payload_length = static_cast<std::uint32_t>(std::min(bytes, max_payload_bytes));
    header.key = {last.header.key.high, last.header.key.low + 1};
    const bool ends_segment = header.number.value + 1 == next.number.value;
    header.append_time_ns =
        plan_.closed && ends_segment ? name_.last_ns : last.header.append_time_ns;
    if (header.key <= last.header.key || header.key >= next.key ||
        lost.file_end() > max_segment_bytes)
      return false;
    bytes -= header.payload_length;
    records -= header.record_count;
    plan_.batches.push_back({lost, batch_fault::header});
    last = lost;
  }
  return bytes == 0 && records == 0;
}

void planning::conclude() {
  for (const auto& each : plan_.batches)
    if (const auto& header = each.batch.header; !each.intact())
      plan_.lost.push_back({header.number, header.offset, header.original_end()});
  plan_.end_number = batch_number{name_.segment.first.value + plan_.batches.size()};
  plan_.end_offset =
      plan_.batches.empty() ? byte_offset{} : plan_.batches.back().batch.header.original_end();
  if (plan_.need == repair_need::impossible)
    return;
  if (plan_.batches.empty() && !(blank_ && !plan_.closed))
    plan_.need = repair_need::impossible;
  else if (!plan_.lost.empty() || plan_.cut)
    plan_.need = repair_need::data;
  else if (plan_.batches.empty())
    plan_.need = repair_need::none; // an active segment without a batch yet
  else if (verdict_.index_wrong)
    plan_.need = repair_need::index;
}

// -- doing ---------------------------------------------------------------------------------------

class repairing {
 public:
  repairing(disk& disk, const repair_plan& plan)
      : disk_(disk), plan_(plan), directory_(layout::parent(plan.path)) {}
  result<std::string> run(const std::string& aside);

 private:
  result<> write();

  disk& disk_;
  const repair_plan& plan_;
  std::string directory_;
  std::unique_ptr<file> from_;
  std::unique_ptr<file> to_;
  std::vector<index_entry> entries_;
  std::uint64_t last_ns_ = 0;
};

result<std::string> repairing::run(const std::string& aside) {
  auto opened = open_past_gaps(disk_, plan_.path, {.read_only = true});
  if (!opened)
    return tl::unexpected(opened.error());
  from_ = std::move(*opened);
  const auto fresh = plan_.path + ".repair";
  std::string kept;
  auto place = plan_.path;
  if (plan_.need == repair_need::data) {
    auto target = disk_.open(fresh, {.create = true});
    if (!target)
      return tl::unexpected(target.error());
    to_ = std::move(*target);
    if (const auto done = write(); !done)
      return tl::unexpected(done.error());
    to_.reset();
    if (const auto made = disk_.make_directories(aside); !made)
      return tl::unexpected(made.error());
    auto copied = copy_to_quarantine(disk_, *from_, 0, plan_.file_bytes, aside,
                                     layout::last_part(plan_.path) + ".damaged");
    if (!copied)
      return copied;
    kept = std::move(*copied);
    if (plan_.closed && !layout::is_compacted_name(place))
      place = layout::join(directory_, layout::closed_name(plan_.segment, last_ns_));
    if (const auto renamed = disk_.rename(fresh, place); !renamed)
      return tl::unexpected(renamed.error());
    if (place != plan_.path)
      if (const auto removed = disk_.remove(plan_.path); !removed)
        return tl::unexpected(removed.error());
  } else {
    for (const auto& each : plan_.batches)
      entries_.push_back(entry_of(each.batch));
  }
  if (const auto written = write_index(disk_, layout::index_beside(place, plan_.segment), plan_.log,
                                       plan_.segment, entry_list{entries_}, 0);
      !written)
    return tl::unexpected(written.error());
  if (const auto synced = disk_.sync_directory(directory_); !synced)
    return tl::unexpected(synced.error());
  return kept;
}

result<> repairing::write() {
  if (const auto emptied = to_->truncate(0); !emptied)
    return emptied;
  auto previous = chain_seed(plan_.log, plan_.segment.first);
  std::array<std::byte, batch_header_bytes> bytes{};
  std::uint64_t position = 0;
  for (const auto& each : plan_.batches) {
    const auto payload = each.batch.position + batch_header_bytes;
    sealed_batch copy{each.batch.header, plan_.segment, position};
    auto& header = copy.header;
    if (position == 0) // not said by an index
      header.flags |= batch_flag::starts_segment;
    if (!each.intact()) {
      header.flags |= batch_flag::lost;
      header.payload_crc = sum_of_zeros(header.payload_sum(), header.payload_length);
    }
    encode(header, previous, bytes.data());
    previous = header.header_crc;
    if (const auto done = to_->write_now(position, bytes); !done)
      return done;
    if (each.intact()) {
      const auto copied = copy_range(*from_, payload, payload + header.payload_length, *to_,
                                     position + batch_header_bytes);
      if (!copied)
        return tl::unexpected(copied.error());
      if (*copied < header.payload_length)
        return fail(errc::corrupt);
    }
    entries_.push_back(entry_of(copy));
    position = copy.file_end();
    last_ns_ = header.append_time_ns;
  }
  if (const auto sized = to_->truncate(position); !sized) // a lost payload at the end is a hole
    return sized;
  return to_->sync();
}

} // namespace

result<repair_plan> plan_repair(disk& disk, const std::string& path) {
  if (layout::is_compacted_name(path)) {
    const auto list = load_compacted_list(disk, log_directory_of(path));
    if (!list)
      return tl::unexpected(list.error());
    const auto* listed = *list ? find_listed(**list, path) : nullptr;
    if (listed == nullptr)
      return fail(errc::bad_format);
    return planning{
        disk, path, {layout::file_kind::closed_segment, listed->stored.id, listed->stored.last_ns}}
        .run();
  }
  const auto name = layout::parse(layout::last_part(path));
  if (name.kind != layout::file_kind::active_segment &&
      name.kind != layout::file_kind::closed_segment)
    return fail(errc::bad_format);
  return planning{disk, path, name}.run();
}

result<std::string> repair(disk& disk, const repair_plan& plan, const std::string& aside) {
  LANCE_CHECK(plan.need == repair_need::index || plan.need == repair_need::data);
  return repairing{disk, plan}.run(aside);
}

} // namespace lance::storage
