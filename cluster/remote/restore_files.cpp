#include "cluster/remote/restore_files.hpp"

#include <algorithm>

#include "cluster/replica/control_entry.hpp"
#include "cluster/replica/open_replica.hpp"
#include "cluster/replica/snapshot_file.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/recovery/restored_log.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::cluster {

namespace {

/// With 30 ms for each request, a download still reaches most of what the network gives.
constexpr std::uint64_t restore_range_bytes = 8 * MiB;

/// The functions that return no task block, and run on a worker.
class restored_directory {
 public:
  restored_directory(const restore_tools& tools, const wanted_log& wanted, const log_plan& plan,
                     const restore_target& target)
      : tools_(tools), plan_(plan), target_(target), log_(wanted.log),
        first_kept_(wanted.first_kept) {
    const auto first = plan.compacted ? plan.compacted->list.border : plan.begin;
    start_ = {.log = log_,
              .next_number = first.number,
              .next_offset = first.offset,
              .next_record = first.record,
              .last_term = {},
              .last_key = {},
              .compacted = plan.compacted.has_value()};
    const membership members{{target.replica_on.value_or(node_id{})}, {}};
    state_ = replica_state::at(log_, first.number, term{}, {{}, members});
  }

  task<store_result<std::string>> write();

 private:
  using range_sink = std::function<result<>(byte_view)>;

  /// Returns false if the object is corrupted or has vanished.
  task<store_result<bool>> download(std::string key, std::uint64_t bytes, range_sink sink);
  task<store_result<>> on_disk(result<> (restored_directory::*step)());
  result<> prepare();
  result<> add_to_segment(const storage::remote_row& row, byte_view bytes);
  result<> finish();
  result<> append_control_batch();
  [[nodiscard]] std::string path_of(std::string_view name) const {
    return storage::layout::join(target_.directory, name);
  }

  restore_tools tools_;
  const log_plan& plan_;
  const restore_target& target_;
  log_id log_;
  record_number first_kept_; // A loaded segment may have a later deletion than the tables.
  // The start and the state describe the segments of a log that goes to the disk.
  storage::log_start start_;
  replica_state state_;
  // The checker and the file belong to the unfinished segment.
  std::optional<storage::batch_checker> checker_;
  std::unique_ptr<storage::file> segment_;
  std::uint32_t last_crc_ = 0;
};

task<store_result<std::string>> restored_directory::write() {
  auto done = co_await on_disk(&restored_directory::prepare);
  if (!done)
    co_return tl::unexpected{done.error()};
  const auto file_count = plan_.compacted ? plan_.compacted->list.files.size() : 0;
  for (std::size_t at = 0; plan_.loads && at < file_count + plan_.rows.size(); ++at) {
    std::string key;
    std::uint64_t bytes = 0;
    range_sink sink;
    std::optional<snapshot_file> copy;
    if (at < file_count) {
      const auto& facts = plan_.compacted->list.files[at];
      key = text_of(plan_.compacted->key.file(facts));
      bytes = facts.stored.file_bytes;
      copy.emplace(tools_.files, target_.directory, log_, facts);
      sink = [&copy](byte_view range) { return copy->append(range); };
    } else {
      const auto& row = plan_.rows[at - file_count];
      key = text_of(storage::key_of(log_, row));
      bytes = row.facts.file_bytes;
      sink = [this, &row](byte_view range) { return add_to_segment(row, range); };
    }
    const auto is_intact = co_await download(key, bytes, sink);
    if (!is_intact)
      co_return tl::unexpected{is_intact.error()};
    if (!*is_intact)
      co_return key;
  }
  done = co_await on_disk(&restored_directory::finish);
  if (!done)
    co_return tl::unexpected{done.error()};
  co_return std::string{};
}

task<store_result<bool>> restored_directory::download(std::string key, std::uint64_t bytes,
                                                      range_sink sink) {
  for (std::uint64_t at = 0; at < bytes; at += restore_range_bytes) {
    const auto length = std::min(bytes - at, restore_range_bytes);
    const auto range = co_await tools_.bucket.get_range(key, at, length);
    if (!range && range.error().fault == store_fault::missing)
      co_return false;
    if (!range)
      co_return tl::unexpected{range.error()};
    const auto work = [&](const stop_flag& /*stop*/) { return sink(range->bytes); };
    const auto taken = co_await tools_.loop.offload(work_class::load, work);
    if (!taken && taken.error().code == errc::corrupt)
      co_return false;
    if (!taken)
      co_return restore_unwritable(target_.directory, taken.error());
  }
  co_return true;
}

task<store_result<>> restored_directory::on_disk(result<> (restored_directory::*step)()) {
  const auto work = [this, step](const stop_flag& /*stop*/) { return (this->*step)(); };
  const auto done = co_await tools_.loop.offload(work_class::load, work);
  if (!done)
    co_return restore_unwritable(target_.directory, done.error());
  co_return store_result<>{};
}

result<> restored_directory::prepare() {
  auto& files = tools_.files;
  const auto& directory = target_.directory;
  auto done = files.exists(directory) ? storage::remove_tree(files, directory) : result<>{};
  if (done)
    done = storage::make_log_directory(files, directory);
  return done && plan_.compacted
             ? storage::write_compacted_list(files, directory, plan_.compacted->list)
             : done;
}

result<> restored_directory::add_to_segment(const storage::remote_row& row, byte_view bytes) {
  const auto& facts = row.facts;
  if (!checker_) {
    auto made = tools_.files.open(path_of(storage::layout::closed_name(facts.id, facts.last_ns)),
                                  {.create = true});
    if (!made)
      return tl::unexpected{made.error()};
    segment_ = std::move(*made);
    checker_.emplace(log_, facts.id, facts.file_bytes);
  }
  if (const auto written = segment_->write_now(checker_->position(), bytes); !written)
    return written;
  while (const auto checked = checker_->take(bytes)) {
    const auto& header = checked->batch.header;
    if (!checked->intact() || !state_.add(header.number, header.in_term))
      return fail(errc::corrupt);
    first_kept_ = std::max(first_kept_, header.deletes_before().value_or(record_number{}));
    last_crc_ = header.header_crc;
  }
  if (checker_->position() < facts.file_bytes)
    return {};
  if (checker_->within_batch() || last_crc_ != row.last_crc)
    return fail(errc::corrupt);
  checker_.reset();
  const auto index = path_of(storage::layout::index_name(facts.id));
  const auto indexed = storage::replace_index(tools_.files, index, *segment_, log_, facts);
  return indexed ? segment_->sync() : indexed;
}

result<> restored_directory::finish() {
  auto& files = tools_.files;
  const auto& directory = target_.directory;
  if (!plan_.loads) {
    const storage::restored_log log{log_, plan_.rows, plan_.end, first_kept_, plan_.next_term};
    return target_.replica_on
               ? write_restored_replica(files, directory, log, state_.first_members.members)
               : storage::write_restored_log(files, directory, log);
  }
  auto done = append_control_batch();
  if (done && start_.next_number > batch_number{1})
    done = storage::write_log_start(files, directory, start_);
  return done && target_.replica_on ? write_replica_state(files, directory, state_) : done;
}

// The batch begins the next term and a segment of its own, so the last loaded segment stays closed.
// The batch also repeats a DeleteRecords, whose own batch may not have reached the bucket.
result<> restored_directory::append_control_batch() {
  control_batch content;
  if (first_kept_ > plan_.begin.record)
    content.deletes_before = first_kept_;
  const auto payload = encode(content);
  const auto& clock = tools_.loop.clock();
  const auto last_elapsed_ns = plan_.rows.empty() ? 0 : plan_.rows.back().facts.last_elapsed_ns;
  storage::batch_header header;
  header.flags = storage::batch_flag::control | storage::batch_flag::starts_segment;
  header.log = log_;
  header.number = plan_.end.number;
  header.in_term = plan_.next_term;
  header.offset = plan_.end.offset;
  header.first_record = plan_.end.record;
  header.payload_length = static_cast<std::uint32_t>(payload.size());
  header.payload_crc = wire::checksum(header.payload_sum(), payload);
  header.key = {std::max(storage::elapsed_ns(clock), last_elapsed_ns + 1), 0};
  header.append_time_ns = clock.wall_ns();
  header.producer_sequence = content.deletes_before.value_or(record_number{}).value;
  std::vector<std::byte> bytes(storage::batch_header_bytes);
  encode(header, storage::chain_seed(log_, header.number), bytes.data());
  bytes.insert(bytes.end(), payload.begin(), payload.end());
  const auto path = path_of(storage::layout::active_name({header.number, header.append_time_ns}));
  const auto added = state_.add(header.number, header.in_term);
  return added ? storage::write_file_atomically(tools_.files, path, bytes) : added;
}

} // namespace

tl::unexpected<store_failure> restore_unwritable(const std::string& path, const error& why) {
  return tl::unexpected{store_failure{
      store_fault::local, path + " cannot be written: " + describe_error(why),
      storage::no_space(why) ? "free disk space: compacted topics are restored to the disk" : ""}};
}

task<store_result<std::string>> write_planned_log(restore_tools tools, const wanted_log& wanted,
                                                  const log_plan& plan,
                                                  const restore_target& target) {
  restored_directory directory{tools, wanted, plan, target};
  co_return co_await directory.write();
}

} // namespace lance::cluster
