#include "storage/log/segment_closer.hpp"

#include "storage/recovery/producer_recovery.hpp"
#include "storage/segments/outcomes_file.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::storage {

namespace {

// What is known of producers below `end`, for the next start.
result<> note(const writer_context& shared, const producer_table& known, batch_number end) {
  const auto& [host, environment, policy] = shared;
  return write_producers(
      *environment.door, policy.directory,
      encode_producers(policy.log, end, known, runtime::level_of(environment.formats)));
}

std::vector<std::byte> encode_outcomes(log_id log, const segment& of) {
  return of.outcomes == nullptr ? std::vector<std::byte>{}
                                : of.outcomes->encode(outcomes_extent_of(log, of.facts()));
}

void save_outcomes(const writer_context& shared, const segment_facts& facts, byte_view encoded) {
  const auto& [host, environment, policy] = shared;
  if (!encoded.empty())
    outcomes_file{*environment.door, policy.directory, policy.log, facts}.write(encoded);
}

} // namespace

segment_closer::segment_closer(const writer_context& shared, open_segments& kept_open,
                               producer_table known, std::vector<std::byte> owed, bool saved)
    : shared_(shared), kept_open_(kept_open), producers_(std::move(known)), owed_(std::move(owed)),
      saved_(saved) {}

// -- segments ------------------------------------------------------------------------------------

void segment_closer::push(std::shared_ptr<segment> which, std::size_t indexed) {
  if (producers_.has_open_transactions()) // Readers will search this segment for their markers.
    which->make_outcomes();
  auto outcomes = encode_outcomes(shared_.policy.log, *which);
  waiting_.push({std::move(which), indexed, producers_, stamped_, std::move(outcomes)});
}

void segment_closer::go_on(bool again) {
  if (busy() || waiting_.empty() || gave_up_ || (failed_ && !again))
    return;
  // A close takes five flushes, and at a stop all logs wait for one helper thread. Their batches
  // are durable, so the last logs leave their segments to recovery, and the node stops in time.
  constexpr std::uint64_t wait_ns_max = 10 * s_in_ns;
  const auto until_ns = shared_.environment.clock->steady_ns() + wait_ns_max;
  // The job has a copy: segments that end meanwhile may move the others in the ring.
  const auto close = [this, closing = waiting_.front(), repeats = failed_, ends = ending_,
                      until_ns] {
    const auto& environment = shared_.environment;
    const auto& policy = shared_.policy;
    skipped_ = ends && environment.clock->steady_ns() > until_ns;
    if (skipped_)
      return;
    save_outcomes(shared_, closing.which->facts(), closing.outcomes);
    const auto noted = note(shared_, closing.producers, closing.which->facts().end_number());
    outcome_ =
        !noted
            ? tl::unexpected(noted.error())
            : close_segment(*environment.door, policy.directory, policy.log, closing.which->facts(),
                            closing.which->data(),
                            closing.which->index_for_closing(*environment.door, policy.directory),
                            closing.indexed, repeats);
  };
  job_.start(shared_.environment.helper, close, [this] { ended(); });
}

void segment_closer::ended() {
  if (skipped_) {
    gave_up_ = true;
    return shared_.host.go_on();
  }
  auto outcome = std::exchange(outcome_, {});
  if (!outcome) {
    if (!shared_.host.waits_out(outcome.error()))
      return shared_.host.fence(outcome.error(), "close_failed");
    failed_ = true; // The next tick repeats the whole close.
    // Space may never come, and recovery does all this anyway: an end of the process does not wait.
    gave_up_ = ending_;
    return shared_.host.go_on();
  }
  failed_ = false;
  const auto closed = waiting_.pop();
  index_memory_ = closed.which->become_closed(std::move(*outcome), shared_.environment.loads);
  kept_open_.used(closed.which, shared_.environment.clock->steady_ns());
  shared_.host.note_descriptor_had();
  owed_.clear();
  saved_ = saved_ || closed.stamped == stamped_;
  ++closed_;
  shared_.host.note_change();
  shared_.host.go_on();
}

std::unique_ptr<active_index> segment_closer::take_index() {
  auto index =
      index_memory_ != nullptr ? std::move(index_memory_) : std::make_unique<active_index>();
  index->clear();
  return index;
}

// -- producers -----------------------------------------------------------------------------------

void segment_closer::appended(const batch_header& header) {
  producers_.appended(header);
  if (!header.is_stamped())
    return;
  ++stamped_;
  saved_ = false;
}

void segment_closer::write_owed() {
  if (owed_.empty() || busy())
    return;
  producers_job_.start(
      shared_.environment.helper,
      [this, known = owed_] {
        producers_outcome_ =
            write_producers(*shared_.environment.door, shared_.policy.directory, known);
      },
      [this] {
        if (std::exchange(producers_outcome_, {}))
          owed_.clear();
        shared_.host.go_on();
      });
}

bool segment_closer::save_producers(batch_number end, const segment& active) {
  if (std::exchange(saved_, true))
    return !producers_job_.busy();
  // The files only save the next start some reading. Thousands of logs wait for one helper thread,
  // so the last ones do without their files, and the node stops in time.
  constexpr std::uint64_t wait_ns_max = 4 * s_in_ns;
  const auto until_ns = shared_.environment.clock->steady_ns() + wait_ns_max;
  producers_job_.start(
      shared_.environment.helper,
      [this, known = producers_, end, facts = active.facts(), until_ns,
       outcomes = encode_outcomes(shared_.policy.log, active)] {
        if (shared_.environment.clock->steady_ns() > until_ns)
          return;
        save_outcomes(shared_, facts, outcomes);
        (void)note(shared_, known, end);
      },
      [this] { shared_.host.go_on(); });
  return false;
}

} // namespace lance::storage
