#include "cluster/mirror/return_batches.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace lance::cluster::mirror {

namespace {

void return_add_run(std::vector<offset_run>& runs, const offset_run& run) {
  if (!runs.empty() && runs.back().local + runs.back().count == run.local &&
      runs.back().source + runs.back().count == run.source)
    runs.back().count += run.count;
  else
    runs.push_back(run);
}

} // namespace

std::size_t record_hash(const wire::kafka::record& record) {
  constexpr std::size_t odd_factor = 0x9e37'79b9'7f4a'7c15U;
  std::size_t hash = 0;
  for (const auto& part : {record.key, record.value, std::optional{record.headers}})
    hash = hash * odd_factor + (part ? std::hash<std::string_view>{}(as_text(*part)) : 1);
  return hash;
}

void offset_translation::add(const offset_run& run) {
  return_add_run(runs_, run);
}

std::int64_t offset_translation::translate(std::int64_t local) const noexcept {
  if (local <= fork_)
    return std::min(local, base_);
  auto run = std::ranges::upper_bound(runs_, local, {}, &offset_run::local);
  if (run == runs_.begin())
    return base_;
  --run;
  return run->source + std::min(local - run->local, run->count);
}

void offset_translation::thin_out(std::span<const std::int64_t> needed) {
  std::vector<offset_run> kept;
  for (std::size_t at = 0; at < runs_.size(); ++at) {
    const auto offset = std::ranges::lower_bound(needed, runs_[at].local);
    if (at >= runs_.size() / 2 || (offset != needed.end() && *offset < runs_[at + 1].local))
      kept.push_back(runs_[at]);
  }
  runs_ = std::move(kept);
}

std::string_view why_renumbered(const target_batch& batch, std::int64_t expected) noexcept {
  const auto head = head_of_target_batch(batch);
  if (head.control || head.transactional)
    return "a transaction";
  if (head.is_blank() || head.has_gaps() || head.base_offset != expected ||
      head.last_offset() + 1 != batch.end)
    return "a gap";
  return {};
}

call_result<returned_batch> batch_to_return(const target_batch& batch, std::int64_t from,
                                            bool renumber, wire::kafka::expander& expander) {
  using namespace wire::kafka;
  auto head = head_of_target_batch(batch);
  returned_batch made{.local_end = batch.end};
  if (batch.aborted || head.control || head.is_blank())
    return made;
  if (head.has_gaps() || head.base_offset < from) {
    batch_builder dense{made.bytes, {}};
    const bool whole = visit_records(head, batch.bytes, expander, [&](const record& each) {
      if (each.offset < from)
        return;
      dense.add(each.timestamp, each.key, each.value, static_cast<std::size_t>(each.header_count),
                each.headers);
      return_add_run(made.runs, {each.offset, made.records++, 1});
    });
    if (!whole || (made.records > 0 && !dense.finish(head.compression)))
      return failed_with(wire::mirror_cause::local_failure, "the records at offset " +
                                                                std::to_string(head.base_offset) +
                                                                " cannot be read here");
    return made;
  }
  made.records = head.records;
  made.runs.push_back({head.base_offset, 0, head.records});
  made.bytes = batch.bytes;
  head.base_offset = 0;
  head.leader_epoch = -1;
  head.append_time = false;
  // The source may have the same batch beyond the fork, and would drop this one as a duplicate.
  if (renumber) {
    head.transactional = false;
    head.producer = -1;
    head.producer_epoch = -1;
    head.first_sequence = -1;
  }
  seal_batch(made.bytes, head);
  return made;
}

bool has_records_of(const fetched_batch& stored, const returned_batch& sent, std::int64_t offset,
                    wire::kafka::expander& expander) {
  using wire::kafka::record;
  if (stored.head.control || stored.head.transactional || stored.head.base_offset < offset ||
      stored.head.last_offset() >= offset + sent.records)
    return false;
  if (stored.head.is_blank())
    return true;
  std::vector<std::size_t> hashes;
  if (!visit_records(wire::kafka::read_batch_head(sent.bytes.data()), sent.bytes, expander,
                     [&](const record& each) { hashes.push_back(record_hash(each)); }))
    return false;
  bool equal = true;
  const bool whole = visit_records(stored.head, stored.bytes, expander, [&](const record& each) {
    equal = equal && hashes[static_cast<std::size_t>(each.offset - offset)] == record_hash(each);
  });
  return whole && equal;
}

} // namespace lance::cluster::mirror
