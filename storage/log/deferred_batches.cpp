#include "storage/log/deferred_batches.hpp"

#include <utility>

#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/recovery/deferred_file.hpp"

namespace lance::storage {

namespace {

// A busy log among quiet ones asks for its deferred group at so many steps of the WAL, and defers
// no more than twice as much. That bounds the group and the memory that it copies.
constexpr std::uint64_t deferred_steps = 4;

} // namespace

// A log ends with holds only in a crash. They stay, so that the WAL keeps the batches.
deferred_batches::~deferred_batches() {
  if (hold_)
    wal_->trimmer().stop_urging(*hold_);
  if (enlisted_ || logging_ || voiding_ || turn_ == turn::awaited)
    wal_->forget(*this);
  end_turn();
}

byte_view deferred_batches::find(segment_id segment, std::uint64_t position) const noexcept {
  if (segment != segment_)
    return {};
  if (position >= kept_.position && position < kept_.end())
    return byte_view{kept_.bytes}.subspan(position - kept_.position);
  const auto begins_by = [=](const piece& each) { return each.file_begin <= position; };
  if (pieces_.empty() || position >= end_ || !begins_by(pieces_.front()))
    return {};
  const auto& found =
      begins_by(pieces_.back()) ? pieces_.back() : pieces_[pieces_.partition_point(begins_by) - 1];
  const auto skipped = position - found.file_begin;
  const auto& buffers = wal_->buffers();
  if (skipped >= found.length || found.position < buffers.begin())
    return {};
  return buffers.bytes(found.position + skipped, found.position + found.length);
}

// -- into the WAL --------------------------------------------------------------------------------

// The record that names the segment counts, whether the group needs it or not.
std::uint64_t deferred_batches::overhead_bytes() const noexcept {
  return 2 * wal_record_header_bytes + wal_segment_id_bytes + shared_.policy.directory.size();
}

std::uint64_t deferred_batches::uncovered_bytes() const noexcept {
  return end_ - (covered_.hold ? covered_.end : begin_);
}

bool deferred_batches::has_room(std::uint64_t bytes) const noexcept {
  const auto& chosen = shared_.environment.chosen;
  return wal_ != nullptr && !leaving_ && bytes < wal_->direct_group_bytes() &&
         wal_->fits(bytes + overhead_bytes()) &&
         uncovered_bytes() < 2 * deferred_steps * chosen.wal_step_bytes;
}

bool deferred_batches::wal_accepts(std::uint64_t now_ns) {
  return wal_->accepts(shared_.policy.log, now_ns, !shared_.policy.space_held);
}

void deferred_batches::enlist() {
  if (!std::exchange(enlisted_, true))
    wal_->enlist(*this);
}

void deferred_batches::list_memory() noexcept {
  memory.clear();
  pieces_.list_memory(memory);
  host_.list_wal_memory(memory);
}

// The length up to which groups enter the WAL may have shrunk since the log enlisted. A log that
// waits for the WAL gets no ticks, so its owner must hear that the batches need a direct group.
std::uint64_t deferred_batches::record_bytes() {
  enlisted_ = host_.may_defer();
  if (enlisted_)
    return queue_.bytes() + overhead_bytes();
  if (!queue_.empty())
    shared_.host.note_change();
  return 0;
}

bool deferred_batches::append_records(std::uint64_t now_ns) {
  const auto group = queue_.next(queue_.bytes());
  const auto log = shared_.policy.log;
  if (!hold_) {
    const auto directory = wal_->relative(shared_.policy.directory);
    const auto length = static_cast<std::uint32_t>(wal_segment_id_bytes + directory.size());
    wal_->append(encode(wal_record_header{wal_record_kind::segment, log, 0, length}));
    wal_->append(encode_wal_segment(group.segment));
    wal_->append(as_bytes(directory));
    hold_ = wal_->trimmer().hold(*this, wal_->write_position(), now_ns);
  }
  logging_position_ = wal_record_header_bytes +
                      wal_->append(encode(wal_record_header{
                          wal_record_kind::batches, log, static_cast<std::uint32_t>(group.begin),
                          static_cast<std::uint32_t>(group.end - group.begin)}));
  queue_.visit(group,
               [this](byte_view bytes, const runtime::buffer_pool*) { wal_->append(bytes); });
  enlisted_ = false;
  logging_ = group;
  newest_write_ = wal_->write_position();
  return host_.enters_wal(group, now_ns);
}

void deferred_batches::logged(bool done) {
  const auto group = *logging_;
  logging_.reset();
  done = done && !host_.has_lost_file();
  if (done)
    add(group);
  else if (uncovered_bytes() == 0)
    release(hold_);
  host_.left_wal_write(group, done);
}

void deferred_batches::add(const commit_group& group) {
  if (empty())
    begin_ = end_ = group.begin;
  LANCE_CHECK(group.begin == end_ && (empty() || group.segment == segment_), group.begin, end_);
  const auto in_memory = wal_->buffers().begin();
  for (; written_pieces_ > 0 && (group.segment != segment_ || pieces_.front().position < in_memory);
       --written_pieces_)
    pieces_.drop(1);
  segment_ = group.segment;
  pieces_.push({static_cast<std::uint32_t>(group.begin),
                static_cast<std::uint32_t>(group.end - group.begin), logging_position_});
  end_ = group.end;
  batches_ += group.batches;
  if (uncovered_bytes() >= deferred_steps * shared_.environment.chosen.wal_step_bytes)
    urged_ = true;
}

void deferred_batches::dismissed() {
  enlisted_ = false;
  shared_.host.note_change(); // The batches may need ticks now.
  shared_.host.go_on();
}

// -- into the segment ----------------------------------------------------------------------------

void deferred_batches::urged() {
  urged_ = true;
  shared_.host.go_on();
}

bool deferred_batches::take_turn() {
  if (turn_ == turn::none && !empty())
    turn_ = wal_->trimmer().take_turn(*this) ? turn::had : turn::awaited;
  return empty() || turn_ == turn::had;
}

void deferred_batches::got_turn() {
  turn_ = turn::had;
  if (empty())
    return end_turn();
  shared_.host.go_on();
}

void deferred_batches::end_turn() {
  if (turn_ != turn::had)
    return;
  turn_ = turn::none;
  wal_->trimmer().end_turn();
}

void deferred_batches::release(std::optional<wal_hold>& hold) {
  if (hold)
    wal_->trimmer().release(*hold);
  hold.reset();
}

void deferred_batches::group_began() {
  urged_ = false;
  if (empty())
    return;
  if (covered_.hold) { // The hold of a failed group is the older one, and holds for both.
    release(hold_);
  } else {
    wal_->trimmer().stop_urging(*hold_);
    covered_.hold = std::exchange(hold_, std::nullopt);
  }
  covered_.pieces = pieces_.size() - written_pieces_;
  covered_.batches = batches_;
  covered_.end = end_;
}

std::uint64_t deferred_batches::group_flushed(image_line& images) {
  if (!covered_.hold)
    return 0;
  visit(written_pieces_, written_pieces_ + covered_.pieces, [&](byte_view bytes) {
    images.put(segment_, begin_, bytes, image_source::written);
    begin_ += bytes.size();
  });
  written_pieces_ += covered_.pieces;
  batches_ -= covered_.batches;
  release(covered_.hold);
  end_turn();
  return covered_.batches;
}

// -- the end -------------------------------------------------------------------------------------

void deferred_batches::keep_in_file(std::uint64_t now_ns) {
  end_turn();
  if (empty() || busy() ||
      (tried_ns_ && now_ns < *tried_ns_ + shared_.environment.chosen.lazy_flush_ns))
    return;
  if (runtime::planted(runtime::plant::deferred_dropped))
    return discard();
  if (!tried_ns_) {
    kept_ = {shared_.policy.log, segment_, begin_, {}};
    kept_.bytes.reserve(end_ - begin_);
    visit([this](byte_view bytes) {
      kept_.bytes.insert(kept_.bytes.end(), bytes.begin(), bytes.end());
    });
  }
  const bool is_first = !std::exchange(tried_ns_, now_ns);
  job_.start(
      shared_.environment.helper,
      [this] {
        outcome_ = keep_deferred(*shared_.environment.door, shared_.policy.directory,
                                 shared_.environment.quarantine, kept_);
      },
      [this, is_first] {
        const auto outcome = std::exchange(outcome_, {});
        if (outcome)
          discard();
        else if (is_first)
          runtime::log(runtime::log_level::error, "deferred_batches_not_saved",
                       {{"log", shared_.policy.log.value},
                        {"directory", shared_.policy.directory},
                        {"error", describe_error(outcome.error())},
                        {"meaning", "the write-ahead log keeps them, and the node tries again"}});
        shared_.host.note_change();
        shared_.host.go_on();
      });
}

void deferred_batches::discard() {
  end_turn();
  if (busy())
    return;
  written_pieces_ = pieces_.size();
  begin_ = end_;
  batches_ = 0;
  release(covered_.hold);
  release(hold_);
}

bool deferred_batches::leave() {
  leaving_ = true;
  if (!empty() || busy())
    return false;
  if (!newest_write_ || !wal_->may_replay(*newest_write_) ||
      runtime::planted(runtime::plant::closed_not_awaited))
    return true;
  voiding_ = true;
  wal_->void_records(*this, shared_.policy.log);
  return false;
}

void deferred_batches::voided() {
  voiding_ = false;
  newest_write_.reset();
  shared_.host.note_change();
  shared_.host.go_on();
}

void deferred_batches::release_memory() {
  LANCE_CHECK(empty(), batches_);
  pieces_ = {};
  written_pieces_ = 0;
}

} // namespace lance::storage
