#include "tests/sim/sim_journal.hpp"

#include <algorithm>

#include "cluster/entries/entry.hpp"
#include "tests/sim/trace.hpp"

namespace lance::sim {

using namespace cluster;

namespace {

constexpr metadata_limits limits{.partitions_max = 3, .replicas_max = 5};
/// Tables are compared where a node has read so many batches.
constexpr std::uint64_t compare_each = 64;

std::uint64_t digest(const actors::journal_contents& tables) {
  trace all;
  for (const auto& entry : actors::snapshot_of(tables))
    all.note({reinterpret_cast<const char*>(entry.data()), entry.size()}, {});
  return all.hash();
}

/// The same bytes again, if they are an entry.
result<std::vector<std::byte>> read_and_written(byte_view entry) {
  const auto again = [](const auto& decoded) -> result<std::vector<std::byte>> {
    if (!decoded)
      return tl::unexpected{decoded.error()};
    return encode(*decoded);
  };
  const auto kind = kind_of(entry);
  if (!kind)
    return tl::unexpected{kind.error()};
  if (*kind == entry_kind::summary_begins)
    return encode_summary_begins();
  if (*kind == entry_kind::summary_ends)
    return encode_summary_ends();
  switch (family_of(*kind)) {
  case entry_family::metadata:
    return again(decode_metadata(entry));
  case entry_family::topology:
    return again(decode_topology(entry));
  case entry_family::security:
    return again(decode_security(entry));
  case entry_family::tees:
    return again(decode_tee_entry(entry));
  case entry_family::mirrors:
    return again(cluster::mirror::decode_mirror_entry(entry));
  default:
    return again(decode_offset(entry));
  }
}

} // namespace

actors::journal_contents empty_tables() {
  return {metadata{{}, limits}, consumer_offsets{}};
}

// -- readers -------------------------------------------------------------------------------------

void sim_journal::report(std::string_view promise, node_id self, const std::string& what) {
  broken_.report(promise, "node " + std::to_string(self.value) + ": " + what);
}

void sim_journal::read(std::size_t node, const sim_member& member, std::uint64_t build) {
  auto& one = readers_[node];
  if (one.next < member.disk.start) { // what lies before was summed up behind it
    one = {member.disk.start, false, empty_tables()};
    one.tables.whole = false;
  }
  const auto end = std::min(member.core().log().committed_end, member.disk.end());
  for (; one.next < end && !one.stopped; ++one.next.value) {
    if (one.ready() && one.next.value % compare_each == 0)
      compare(one, member.self());
    const auto id = member.disk.at(one.next).id;
    if (const auto known = entries_.find(id); known != entries_.end())
      take(one, member.self(), known->second, build);
    const auto summary = summaries_.find(id);
    if (summary == summaries_.end() || one.stopped)
      continue;
    if (summary->second > needed_from_) {
      needed_from_ = summary->second;
      counted_.note(cluster_event::summed_up);
    }
  }
}

void sim_journal::take(reader& one, node_id self, const written& what, std::uint64_t build) {
  if (what.build <= build) {
    counted_.note(cluster_event::entry_read);
    if (const auto taken = actors::apply_entry(one.tables, what.entry); !taken)
      report("committed entries can be read", self,
             "one is " + std::string{describe(taken.error().code)});
    if (chance_.below(16) == 0)
      judge_garbled(what.entry);
    return;
  }
  auto newer = what.entry;
  newer[0] = std::byte{entry_format_version + 1};
  const auto taken = actors::apply_entry(one.tables, newer);
  if (taken || taken.error().code != errc::unsupported)
    report("what a newer build wrote is refused", self, "an entry was taken");
  counted_.note(cluster_event::format_unknown);
  one.stopped = true;
}

void sim_journal::compare(reader& one, node_id self) {
  const auto now = digest(one.tables);
  if (const auto [at, first] = digests_.emplace(one.next, now); !first && at->second != now)
    report("the same entries make the same tables", self,
           "has others at batch " + std::to_string(one.next.value));
}

// What reads well has one meaning.
void sim_journal::judge_garbled(std::vector<std::byte> entry) {
  const auto at = chance_.below(entry.size());
  switch (chance_.below(4)) {
  case 0:
    entry.resize(at);
    break;
  case 1:
    entry.resize(entry.size() + chance_.between(1, 4));
    break;
  case 2:
    entry[at] = chance_.coin() ? std::byte{0} : std::byte{0xff};
    break;
  default:
    entry[at] ^= std::byte{1} << chance_.below(8);
  }
  const auto again = read_and_written(entry);
  if (again && *again != entry)
    broken_.report("an entry is what its bytes say", "one is not");
}

void sim_journal::judge_end(std::size_t node, const sim_member& member) {
  auto& one = readers_[node];
  if (!one.ready() || one.next != member.core().log().committed_end)
    return report("everybody has the tables in the end", member.self(),
                  "has read to batch " + std::to_string(one.next.value) +
                      (one.stopped ? " and stopped" : ""));
  compare(one, member.self());
}

// -- the leader ----------------------------------------------------------------------------------

void sim_journal::plan(std::size_t node, std::uint64_t id, std::uint64_t build) {
  auto& one = readers_[node];
  if (!one.ready())
    return;
  subscribe(one.tables.offsets);
  if (auto entry = some_request(one.tables, chance_); !entry.empty())
    entries_[id] = {std::move(entry), chance_.below(64) == 0 ? build : 0};
}

// Where a consumer goes on that comes to this node.
void sim_journal::subscribe(consumer_offsets& book) {
  const log_id log{static_cast<std::uint32_t>(chance_.below(9))};
  const auto consumer = chance_.below(4);
  constexpr byte_offset end{5'000};
  constexpr byte_offset wishes[] = {byte_offset{0}, subscribe_at_end, byte_offset{7}};
  const auto wish = chance_.pick(wishes);
  const auto right = wish == subscribe_at_end ? end
                     : wish == byte_offset{0} ? book.committed(log, consumer).value_or(wish)
                                              : wish;
  const auto start = book.subscribe(log, consumer, wish, end);
  if (!start || *start != right || book.position(log, consumer) != right)
    broken_.report("consumers go on where they committed", "one does not");
  if (chance_.coin())
    book.unsubscribe(log, consumer);
}

std::vector<std::vector<std::byte>> sim_journal::sum_up(std::size_t node,
                                                        const sim_member& leader) const {
  const auto& one = readers_[node];
  if (!one.ready() || !leader.core().settled() || one.next != leader.disk.end())
    return {};
  return actors::snapshot_of(one.tables);
}

} // namespace lance::sim
