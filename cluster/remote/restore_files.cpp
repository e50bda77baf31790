#include "cluster/remote/restore_files.hpp"

#include <algorithm>
#include <map>

#include "cluster/replica/control_entry.hpp"
#include "cluster/replica/open_replica.hpp"
#include "cluster/replica/snapshot_file.hpp"
#include "storage/compaction/pass.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/recovery/restored_log.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::cluster::remote {

namespace {

/// Large enough to use most of the bandwidth at 30 ms of latency per request.
constexpr std::uint64_t restore_range_bytes = 8 * MiB;
/// Retention deletes whole files, so a converted file joins only segments of about the same age.
constexpr std::uint64_t converted_span_ns = 600 * s_in_ns;

/// The functions that return no task block, and run on a worker.
class restored_directory {
 public:
  restored_directory(const restore_tools& tools, const wanted_log& wanted, const log_plan& plan,
                     const restore_target& target)
      : tools_(tools), wanted_(wanted), plan_(plan), target_(target), log_(wanted.log),
        first_kept_(wanted.first_kept) {
    start_at(plan.compacted ? plan.compacted->list.border : plan.begin, plan.compacted.has_value());
  }

  task<store_result<std::string>> write();

 private:
  using range_sink = std::function<result<>(byte_view)>;

  void start_at(const storage::log_place& first, bool compacted) {
    start_ = {.log = log_,
              .next_number = first.number,
              .next_offset = first.offset,
              .next_record = first.record,
              .last_term = {},
              .last_key = {},
              .compacted = compacted};
    const membership members{{target_.replica_on.value_or(node_id{})}, {}};
    state_ = replica_state::at(log_, first.number, term{}, {{}, members});
  }
  [[nodiscard]] storage::log_place loaded_end() const {
    if (!plan_.entries.empty())
      return end_place(plan_.entries.back().facts);
    return plan_.compacted ? plan_.compacted->list.border : plan_.begin;
  }

  /// Returns false if the object is corrupted or has vanished.
  task<store_result<bool>> download(std::string key, std::uint64_t bytes, range_sink sink);
  task<store_result<>> on_disk(result<> (restored_directory::*step)());
  result<> prepare();
  result<> add_to_segment(const storage::remote::segment_metadata& metadata, byte_view bytes);
  [[nodiscard]] storage::pass_input conversion_input() const;
  result<> append_gap(const runtime::stop_flag& stop);
  result<> finish();
  result<> append_control_batch();
  [[nodiscard]] std::string path_of(std::string_view name) const {
    return storage::layout::join(target_.directory, name);
  }

  restore_tools tools_;
  const wanted_log& wanted_;
  const log_plan& plan_;
  const restore_target& target_;
  log_id log_;
  record_number first_kept_; // A downloaded segment may have a newer DeleteRecords than `__meta`.
  // Log start and replica state of a log that is restored to the local disk.
  storage::log_start start_;
  replica_state state_;
  // The checker and the file belong to the unfinished segment.
  std::optional<storage::batch_checker> checker_;
  std::unique_ptr<storage::file> segment_;
  std::uint32_t last_crc_ = 0;
  std::map<std::uint64_t, storage::batch_header> open_transactions_; // Last batch by producer.
};

task<store_result<std::string>> restored_directory::write() {
  auto done = co_await on_disk(&restored_directory::prepare);
  if (!done)
    co_return tl::unexpected{done.error()};
  const auto file_count = plan_.compacted ? plan_.compacted->list.files.size() : 0;
  for (std::size_t at = 0; plan_.loads && at < file_count + plan_.entries.size(); ++at) {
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
      const auto& metadata = plan_.entries[at - file_count];
      key = text_of(storage::remote::key_of(log_, metadata));
      bytes = metadata.facts.file_bytes;
      sink = [this, &metadata](byte_view range) { return add_to_segment(metadata, range); };
    }
    const auto is_intact = co_await download(key, bytes, sink);
    if (!is_intact)
      co_return tl::unexpected{is_intact.error()};
    if (!*is_intact)
      co_return key;
  }
  if (plan_.loads && loaded_end() != plan_.end) {
    const auto work = [this](const runtime::stop_flag& stop) { return append_gap(stop); };
    const auto appended = co_await tools_.scheduler.offload(runtime::work_class::load, work);
    if (!appended) {
      auto failure = restore_unwritable(target_.directory, appended.error());
      if (const auto code = appended.error().code;
          code != errc::io_failed && code != errc::exhausted && code != errc::closed)
        failure.value().code = not_compactable_code;
      co_return failure;
    }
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
    if (!range && (range.error().fault == store_fault::missing || wanted_.skips(range.error())))
      co_return false;
    if (!range)
      co_return tl::unexpected{range.error()};
    const auto work = [&](const runtime::stop_flag& /*stop*/) { return sink(range->bytes); };
    const auto taken = co_await tools_.scheduler.offload(runtime::work_class::load, work);
    if (!taken && taken.error().code == errc::corrupt)
      co_return false;
    if (!taken)
      co_return restore_unwritable(target_.directory, taken.error());
  }
  co_return true;
}

task<store_result<>> restored_directory::on_disk(result<> (restored_directory::*step)()) {
  const auto work = [this, step](const runtime::stop_flag& /*stop*/) { return (this->*step)(); };
  const auto done = co_await tools_.scheduler.offload(runtime::work_class::load, work);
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

result<> restored_directory::add_to_segment(const storage::remote::segment_metadata& metadata,
                                            byte_view bytes) {
  const auto& facts = metadata.facts;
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
    if (header.has(storage::batch_flag::marker))
      open_transactions_.erase(header.producer_id);
    else if (header.has(storage::batch_flag::transactional) && header.producer_id != 0)
      open_transactions_[header.producer_id] = header;
  }
  if (checker_->position() < facts.file_bytes)
    return {};
  if (checker_->within_batch() || last_crc_ != metadata.last_crc)
    return fail(errc::corrupt);
  checker_.reset();
  const auto index = path_of(storage::layout::index_name(facts.id));
  const auto indexed = storage::replace_index(tools_.files, index, *segment_, log_, facts);
  return indexed ? segment_->sync() : indexed;
}

// The pass takes all records for clean, so it maps no key and removes no committed record. An
// imaginary last segment aborts the open transactions.
storage::pass_input restored_directory::conversion_input() const {
  const auto end = loaded_end();
  storage::pass_input input{.directory = target_.directory,
                            .list = storage::compacted_list::empty_at(
                                log_, {start_.next_number, start_.next_offset, start_.next_record}),
                            .limit = end.number,
                            .file_span_ns = converted_span_ns,
                            .seed = {tools_.scheduler.clock().wall_ns(), plan_.next_term.value}};
  input.list.clean_end = input.list.mapped_end = end.record;
  for (const auto& each : plan_.entries)
    input.segments.push_back({each.facts});
  storage::segment_outcomes aborts{end.number};
  for (auto [producer, marker] : open_transactions_) {
    marker.flags |= storage::batch_flag::marker;
    marker.number = end.number;
    marker.producer_sequence = storage::sequence_in_transaction(marker.transaction(), 0);
    aborts.appended(marker);
  }
  storage::segment_facts last;
  last.id.first = end.number;
  input.segments.push_back({last, std::move(aborts)});
  return input;
}

// Local segments must be contiguous, but a compacted part may skip offsets. So the segments become
// compacted files, and the part extends to the planned end.
result<> restored_directory::append_gap(const runtime::stop_flag& stop) {
  namespace layout = storage::layout;
  auto& files = tools_.files;
  segment_.reset();
  auto list = plan_.compacted ? plan_.compacted->list
                              : storage::compacted_list::empty_at(log_, plan_.begin);
  auto next = plan_.entries.begin();
  for (storage::compaction_pass pass{files, conversion_input()}; !pass.done();) {
    const auto step = stop ? fail(errc::closed) : pass.step();
    if (!step)
      return tl::unexpected{step.error()};
    const auto change = step->value_or(storage::compaction_switch{});
    if (change.made)
      list.files.push_back(*change.made);
    for (; next != plan_.entries.end() && next->facts.end_number() <= change.to.number; ++next) {
      const auto& facts = next->facts;
      for (const auto& name : {layout::closed_name(facts.id, facts.last_ns),
                               layout::index_name(facts.id), layout::outcomes_name(facts.id)})
        if (const auto removed =
                files.exists(path_of(name)) ? files.remove(path_of(name)) : result<>{};
            !removed)
          return removed;
    }
  }
  list.border = plan_.end;
  start_at(plan_.end, true);
  return storage::write_compacted_list(files, target_.directory, list);
}

result<> restored_directory::finish() {
  auto& files = tools_.files;
  const auto& directory = target_.directory;
  if (!plan_.loads) {
    const storage::restored_log log{log_, plan_.entries, plan_.end, first_kept_, plan_.next_term};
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
  const auto& clock = tools_.scheduler.clock();
  const auto last_elapsed_ns =
      plan_.entries.empty() ? 0 : plan_.entries.back().facts.last_elapsed_ns;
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

} // namespace lance::cluster::remote
