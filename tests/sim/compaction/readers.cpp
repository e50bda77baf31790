#include "tests/sim/compaction/readers.hpp"

#include "client/records/copy_end.hpp"

namespace lance::sim::compaction {

namespace {

// A clean end ages from the beginning of its switch, and readers get the old files until its end.
constexpr std::uint64_t switch_ns_max = 60 * ms_in_ns;

} // namespace

void consumer::take(const fetch_reply& reply) {
  if (position_ == 0)
    began_ns_ = world_.loop.now_ns();
  world_.told.note("consumer: from, next, end", {position_, reply.next, reply.stable_end});
  for (const auto number : reply.records)
    ledger_.apply(table_, number);
  position_ = reply.next;
  // A follower may lack the records that have superseded others in its snapshot.
  end_ = std::max({end_, reply.stable_end, reply.list.mapped_end.value});
  if (position_ < end_)
    return;
  if (world_.loop.now_ns() + switch_ns_max <= began_ns_ + world_.delete_retention_ns) {
    ledger_.check_table(table_, position_, "a consumer");
    world_.count(counted::consumer);
  }
  table_.clear();
  position_ = 0;
}

void backup::take(const fetch_reply& reply) {
  world_.told.note("backup: from, next, end", {position_, reply.next, reply.stable_end});
  if (watch_.missed(record_number{position_}, reply.list.clean_end,
                    reply.list.removed_tombstones_end)) {
    world_.count(counted::restarted_backup);
    return start_over();
  }
  for (const auto number : reply.records)
    ledger_.apply(table_, number);
  position_ = reply.next;
  end_ = client::copy_end(end_.value_or(reply.stable_end), reply.lacks_records, reply.stable_end);
  if (position_ < *end_)
    return;
  ledger_.check_table(table_, position_, "a backup");
  world_.count(counted::backup);
  end_.reset();
  watch_.resume();
  if (world_.one_in(2))
    start_over();
}

void backup::start_over() {
  table_.clear();
  position_ = 0;
  end_.reset();
  watch_ = {};
}

} // namespace lance::sim::compaction
