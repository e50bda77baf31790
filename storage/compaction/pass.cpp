#include "storage/compaction/pass.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/compaction/aborted_batches.hpp"
#include "storage/compaction/batch_filter.hpp"
#include "storage/compaction/batch_scanner.hpp"
#include "storage/compaction/compacted_writer.hpp"

namespace lance::storage {

namespace {

// The batch matches its checksum, so no repair changes it. The pass cannot leave it as it is,
// because its values would return when their tombstones are removed.
void report_failed_batch(const batch_header& header, const error& why) {
  if (why.code == errc::io_failed || why.code == errc::exhausted)
    return;
  const std::string_view cause = why.code == errc::outcome_unknown
                                     ? "the marker of its transaction cannot be read"
                                     : describe(why.code);
  runtime::log(
      runtime::log_level::error, "batch_not_compacted",
      {{"log", header.log.value},
       {"first_record", header.first_record.value},
       {"end_record", header.end_record().value},
       {"error", cause},
       {"remedy",
        "if the error persists, produce the needed values below end_record again; then delete the "
        "records below it by Kafka's DeleteRecords, which needs cleanup.policy=compact,delete"}});
}

} // namespace

// The inputs of a pass are numbered: the compacted files come first, and then the segments.
class compaction_pass::progress {
 public:
  progress(disk& files, pass_input input);

  using stepped = result<std::optional<compaction_switch>>;
  [[nodiscard]] stepped step(std::size_t bytes);

 private:
  friend class compaction_pass;

  enum class phase : std::uint8_t {
    created,
    mapping,
    probing, // The pass reads a file that stays as it is unless it loses a record.
    copying,
    done
  };
  // A step expands at most so many times its bytes, so that a pass can be paced and cancelled.
  static constexpr std::size_t expansion_per_step = 8;
  // An output ends when its inputs have so many times its size, because only a switch frees space.
  static constexpr std::uint64_t inputs_per_output = 8;

  [[nodiscard]] const compacted_facts* compacted(std::size_t at) const noexcept {
    return at < input_.list.files.size() ? &input_.list.files[at] : nullptr;
  }
  [[nodiscard]] const segment_facts& range_of(std::size_t at) const noexcept {
    const auto& files = input_.list.files;
    return at < files.size() ? files[at].covers : input_.segments[at - files.size()].facts;
  }
  [[nodiscard]] log_place final_border() const noexcept {
    return end_ > input_.list.files.size() ? end_place(range_of(end_ - 1)) : input_.list.border;
  }

  void begin_mapping();
  void end_mapping();
  [[nodiscard]] bool takes(const segment_facts& output, std::size_t next) const noexcept;
  [[nodiscard]] bool choose_input();
  void begin_output();
  void end_input();
  [[nodiscard]] stepped end_output();
  [[nodiscard]] compaction_switch switch_of(const log_place& from, const log_place& to);

  result<> open_input();
  result<> scan(std::size_t bytes);
  [[nodiscard]] result<bool> open_records(const batch_image& batch);
  result<> map_batch(const batch_image& batch);
  result<> copy_batch(const batch_image& batch);
  result<> add_filtered(const batch_image& batch);

  disk& disk_;
  const pass_input input_;
  batch_scanner scanner_;
  aborted_batches aborted_;
  batch_records records_;
  key_map keys_;
  filter_rules rules_;
  filtered_batch filtered_;
  block_buffer output_buffer_;
  std::optional<compacted_writer> output_;

  phase phase_ = phase::created;
  std::size_t at_ = 0;  // The pass works on this input.
  std::size_t end_ = 0; // The pass takes the inputs below this one.
  bool scanning_ = false;
  bool needs_read_ = false;
  std::size_t expanded_bytes_ = 0;   // The current step has expanded so many bytes.
  std::uint64_t replaced_bytes_ = 0; // The inputs of the current output have this size.
  record_number mapped_end_;
  record_number removed_tombstones_end_;
  pass_counts counts_;
};

compaction_pass::progress::progress(disk& files, pass_input input)
    : disk_(files), input_(std::move(input)), scanner_(files, input_.directory, input_.list.log),
      aborted_(files, input_.directory, input_.list.log, input_.segments), records_(input_.seed),
      end_(input_.list.files.size()) {
  for (const auto& each : input_.segments) {
    if (each.unclosed || each.facts.end_number() > input_.limit)
      break;
    ++end_;
  }
  // An older value may still precede a tombstone behind the clean end.
  rules_.horizon = std::min(input_.horizon, input_.list.clean_end);
  rules_.deleted_before = input_.deleted_before;
}

auto compaction_pass::progress::step(std::size_t bytes) -> stepped {
  LANCE_CHECK(phase_ != phase::done && bytes > 0, bytes);
  bytes = align_up(bytes, block_bytes);
  if (phase_ == phase::created)
    begin_mapping();
  if (phase_ == phase::mapping && at_ == end_)
    end_mapping();
  if (output_ && output_->buffered_bytes() >= bytes) {
    const auto written = output_->write(bytes);
    if (!written)
      return tl::unexpected(written.error());
    counts_.written_bytes += *written;
    return std::nullopt;
  }
  if (!scanning_ && phase_ != phase::mapping) {
    if (output_ && !takes(output_->facts().covers, at_))
      return end_output();
    if (!output_ && !choose_input())
      return switch_of(final_border(), final_border());
  }
  auto done = scanning_ ? result<>{} : open_input();
  if (done)
    done = scan(bytes);
  if (!done)
    return tl::unexpected(done.error());
  return std::nullopt;
}

void compaction_pass::progress::begin_mapping() {
  phase_ = phase::mapping;
  const auto clean_end = input_.list.clean_end;
  mapped_end_ = std::max(clean_end, final_border().record);
  while (at_ < end_ && range_of(at_).end_record <= clean_end)
    ++at_;
  keys_ = key_map{
      std::min(mapped_end_.value - clean_end.value, input_.key_map_bytes / key_map::bytes_per_key)};
}

void compaction_pass::progress::end_mapping() {
  phase_ = phase::copying;
  at_ = 0;
  rules_.border = final_border().record;
  counts_.keys = keys_.size();
}

// Returns whether an output with this range and size goes on with the input `next`.
bool compaction_pass::progress::takes(const segment_facts& output,
                                      std::size_t next) const noexcept {
  if (next == end_ || replaced_bytes_ / inputs_per_output >= input_.file_bytes)
    return false;
  const auto& more = range_of(next);
  const auto span = age_ns(output.first_moment(), more.last_moment()).value_or(0);
  return output.file_bytes + more.file_bytes <= input_.file_bytes &&
         (input_.file_span_ns == 0 || span < input_.file_span_ns);
}

// Goes to the next input that has to be read. Returns false if there is none.
bool compaction_pass::progress::choose_input() {
  for (; at_ < end_; end_input()) {
    const auto* const old = compacted(at_);
    if (old == nullptr || takes(old->covers, at_ + 1) ||
        old->has_expired(rules_.horizon, rules_.deleted_before, rules_.border)) {
      begin_output();
      return true;
    }
    if (keys_.size() > 0) {
      phase_ = phase::probing;
      return true;
    }
  }
  return false;
}

void compaction_pass::progress::begin_output() {
  phase_ = phase::copying;
  compacted_facts facts{.covers = range_of(at_)};
  facts.covers.file_bytes = 0;
  // File names are public, so the id must tell nothing about the hashes of keys.
  facts.id = hash_key({input_.seed[0] + at_, ~input_.seed[1]}, {}).front();
  output_.emplace(disk_, input_.directory, input_.list.log, facts, output_buffer_);
}

void compaction_pass::progress::end_input() {
  const auto& range = range_of(at_++);
  scanning_ = false;
  scanner_.close();
  if (phase_ == phase::mapping)
    return;
  counts_.bytes_before += range.file_bytes;
  if (!output_) {
    counts_.bytes_after += range.file_bytes;
    return;
  }
  replaced_bytes_ += range.file_bytes;
  auto& covers = output_->facts().covers;
  covers.batches = range.end_number().value - covers.id.first.value;
  covers.end_offset = range.end_offset;
  covers.end_record = range.end_record;
  covers.last_ns = range.last_ns;
  covers.last_elapsed_ns = range.last_elapsed_ns;
}

auto compaction_pass::progress::end_output() -> stepped {
  const auto& facts = output_->facts();
  const bool has_batches = facts.stored.batches > 0;
  counts_.written_bytes += output_->buffered_bytes();
  if (const auto durable = has_batches ? output_->finish() : result<>{}; !durable)
    return tl::unexpected(durable.error());
  counts_.bytes_after += facts.stored.file_bytes;
  auto change = switch_of(begin_place(facts.covers), end_place(facts.covers));
  if (has_batches)
    change.made = facts;
  output_.reset();
  replaced_bytes_ = 0;
  return change;
}

compaction_switch compaction_pass::progress::switch_of(const log_place& from, const log_place& to) {
  compaction_switch change{.from = from,
                           .to = to,
                           .mapped_end = mapped_end_,
                           .horizon = rules_.horizon,
                           .removed_tombstones_end = removed_tombstones_end_};
  if (at_ == end_ || runtime::planted(runtime::plant::clean_end_moved_early))
    change.clean_end = mapped_end_;
  if (at_ == end_) {
    phase_ = phase::done;
    keys_ = key_map{};
  }
  return change;
}

result<> compaction_pass::progress::open_input() {
  scanning_ = needs_read_ = true;
  const auto* const old = compacted(at_);
  return old != nullptr ? scanner_.open(*old) : scanner_.open(range_of(at_));
}

result<> compaction_pass::progress::scan(std::size_t bytes) {
  if (std::exchange(needs_read_, false)) {
    const auto got = scanner_.read(bytes);
    if (!got)
      return tl::unexpected(got.error());
    counts_.read_bytes += *got;
  }
  expanded_bytes_ = 0;
  while (scanning_ && !scanner_.at_end() && expanded_bytes_ < bytes * expansion_per_step) {
    const auto batch = scanner_.next();
    if (!batch)
      return tl::unexpected(batch.error());
    needs_read_ = !batch->has_value();
    if (needs_read_)
      return {};
    if (const auto done = phase_ == phase::mapping ? map_batch(**batch) : copy_batch(**batch);
        !done) {
      report_failed_batch((*batch)->header, done.error());
      return done;
    }
  }
  if (scanning_ && scanner_.at_end())
    end_input();
  return {};
}

// Returns false for a batch of a segment that is removed whatever its keys are.
result<bool> compaction_pass::progress::open_records(const batch_image& batch) {
  const auto& header = batch.header;
  if (compacted(at_) == nullptr) {
    // Control batches take no offsets, and neither do the empty lost batches of a repair. A lookup
    // in a compacted file would take such a batch for a corrupted entry of the index.
    if (header.stream_bytes() == 0 || (header.first_record < rules_.deleted_before &&
                                       header.end_record() <= rules_.deleted_before))
      return false;
    const auto aborted = aborted_.contains(at_ - input_.list.files.size(), header);
    if (!aborted)
      return aborted;
    if (*aborted &&
        !(phase_ == phase::mapping && runtime::planted(runtime::plant::aborted_record_mapped)))
      return false;
  }
  const auto expanded = records_.open(batch);
  if (!expanded)
    return tl::unexpected(expanded.error());
  expanded_bytes_ += *expanded;
  return true;
}

result<> compaction_pass::progress::map_batch(const batch_image& batch) {
  const auto clean_end = input_.list.clean_end;
  if (batch.header.end_record() <= clean_end)
    return {};
  const auto opened = open_records(batch);
  if (!opened || !*opened)
    return opened ? result<>{} : tl::unexpected(opened.error());
  for (auto some = records_.next(keys_); !some.empty(); some = records_.next(keys_))
    for (const auto& each : some) {
      if (!each.has_key() || each.number < clean_end || keys_.put(each.key, each.number))
        continue;
      // The whole input moves below the border, and the next pass maps on from this record.
      counts_.key_map_full = true;
      mapped_end_ = each.number;
      end_input();
      end_ = at_;
      return {};
    }
  return records_.intact() ? result<>{} : fail(errc::bad_format);
}

result<> compaction_pass::progress::copy_batch(const batch_image& batch) {
  const auto opened = open_records(batch);
  if (!opened)
    return tl::unexpected(opened.error());
  if (!*opened) {
    counts_.removed_records += batch.header.record_count;
    return {};
  }
  if (const auto judged = filter_batch(records_, keys_, rules_, filtered_); !judged)
    return judged;
  if (phase_ == phase::copying)
    return add_filtered(batch);
  if (filtered_.removed_records() == 0)
    return {};
  begin_output();
  return open_input();
}

result<> compaction_pass::progress::add_filtered(const batch_image& batch) {
  counts_.removed_records += filtered_.removed_records();
  removed_tombstones_end_ = std::max(removed_tombstones_end_, filtered_.removed_tombstones_end);
  if (filtered_.kept_records == 0)
    return {};
  auto& facts = output_->facts();
  if (facts.records == 0)
    facts.first_kept = filtered_.first_kept;
  facts.records += filtered_.kept_records;
  facts.keyless_records += filtered_.keyless_records;
  facts.first_tombstone = std::min(facts.first_tombstone, filtered_.first_tombstone);
  if (filtered_.removed_records() == 0)
    return output_->add(batch);
  // The sparse batch is used even if it is the longer one. A value that stayed in the original
  // would return as soon as its tombstone is removed.
  const auto sparse = records_.rewrite(filtered_.kept, input_.payload_bytes_max);
  if (!sparse)
    return tl::unexpected(sparse.error());
  const bool keeps_original = runtime::planted(runtime::plant::shorter_original_kept) &&
                              batch.payload.size() < sparse->payload.size();
  return output_->add(keeps_original ? batch : *sparse);
}

compaction_pass::compaction_pass(disk& files, pass_input input)
    : progress_(std::make_unique<progress>(files, std::move(input))) {}

compaction_pass::~compaction_pass() = default;

result<std::optional<compaction_switch>> compaction_pass::step(std::size_t bytes) {
  return progress_->step(bytes);
}

bool compaction_pass::done() const noexcept {
  return progress_->phase_ == progress::phase::done;
}

const pass_counts& compaction_pass::counts() const noexcept {
  return progress_->counts_;
}

batch_number compaction_pass::corrupted_input() const noexcept {
  LANCE_CHECK(progress_->scanning_);
  return progress_->range_of(progress_->at_).id.first;
}

} // namespace lance::storage
