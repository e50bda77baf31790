#include "tests/sim/gaps/gap_world.hpp"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/shard/passed_reads.hpp"
#include "actors/shard/sent_reads.hpp"
#include "cluster/groups/gap_questions.hpp"
#include "tests/sim/checkers/violations.hpp"
#include "tests/sim/random_stream.hpp"

namespace lance::sim::gaps {

namespace {

using namespace cluster;

constexpr topic_id the_topic{1};
constexpr const char* the_group = "readers";
constexpr std::size_t partitions_max = 3;
constexpr int steps = 120;
constexpr auto stranger = wire::tag_of_reader("auditor", "10.0.0.1");

enum counted : std::uint8_t {
  jumps,
  late_commits,
  resets,
  new_partitions,
  coordinators,
  late_checks,
  unread_gaps,
  doubtful_gaps
};

struct record_fate {
  bool is_marker = false;
  bool sent = false;
  bool in_hand = false; ///< The present member has fetched the record.
  bool committed = false;
  bool accepted = false; ///< A check has seen the commit, and has not listed the record.
  /// The leader that sent the record, or the coordinator that knew its reader, was replaced before
  /// a check had seen the commit. Or the leader could not tell its reader from another one.
  bool untraceable = false;
  std::optional<wire::reader_tag> reader{}; ///< The record was last sent to this reader.
};

struct partition {
  std::vector<record_fate> records{};
  std::uint64_t start = 0;
  std::uint64_t deleted = 0;
  std::uint64_t begin = 0; ///< The group has begun at this record.
  std::optional<std::uint64_t> fetch_position{};
  actors::passed_reads passed{};
  actors::sent_reads sent{};
  term in_term{1};
};

class gap_world {
 public:
  gap_world(std::uint64_t seed, bool print) : random_(seed, 1), print_(print) {}

  seed_report run() {
    apply(gaps_checked{});
    join(true);
    for (std::uint32_t number = 0; number < 2; ++number) {
      auto& log = logs_.emplace_back();
      log.records.resize(random_.below(4));
      log.fetch_position = log.begin = log.records.size();
      commit(number);
    }
    if (calm_) // Only a check proves that the members have begun inside the log.
      look();
    for (int step = 0; step < steps && !broken_.any(); ++step) {
      const auto number = static_cast<std::uint32_t>(random_.below(logs_.size()));
      calm_ ? calm_step(number) : any_step(number);
      check_list();
    }
    finish();
    report_.violation = broken_.first();
    return report_;
  }

 private:
  [[nodiscard]] const group_table::group_state& group() const { return *table_.find(the_group); }
  [[nodiscard]] std::optional<std::uint64_t> position(std::uint32_t number) const {
    return group().record_at({the_topic, number});
  }

  void event(const char* what, std::uint64_t number, std::uint64_t value) {
    ++report_.events;
    report_.hash =
        ((report_.hash * 31) + number) * 1'000'003 + value + std::string_view{what}.size();
    if (print_)
      std::printf("%s %s %s\n", what, std::to_string(number).c_str(),
                  std::to_string(value).c_str());
  }

  void apply(const group_entry& entry) {
    const auto decoded = decode_group(encode(entry));
    if (!decoded || !table_.apply(*decoded))
      broken_.report("entries are accepted", std::to_string(entry.index()));
  }

  void calm_step(std::uint32_t number) {
    switch (random_.below(7)) {
    case 0:
      return produce(number);
    case 1:
      return fetch(number);
    case 2:
      return commit(number);
    case 3:
      return remove(number, logs_[number].fetch_position.value_or(0));
    case 4:
      return random_.below(4) == 0 ? change_coordinator() : look();
    default:
      return advance_look();
    }
  }

  void any_step(std::uint32_t number) {
    switch (random_.below(24)) {
    case 0:
      return remove(number, logs_[number].records.size());
    case 1:
    case 2:
      return join(!has_member_ || random_.coin());
    case 3:
    case 4:
      return reset(number);
    case 5:
      return change_leader(number);
    case 6:
      return add_partition();
    case 7:
    case 8:
      return produce(number);
    case 9:
      return read_as_stranger(number);
    default:
      return calm_step(number);
    }
  }

  // -- the logs

  void produce(std::uint32_t number) {
    auto& records = logs_[number].records;
    for (auto count = random_.between(1, 6); count > 0; --count)
      records.push_back({.is_marker = random_.below(5) == 0});
    event("produced up to", number, records.size());
  }

  void remove(std::uint32_t number, std::uint64_t most) {
    auto& log = logs_[number];
    if (most <= log.start)
      return;
    log.start = random_.between(log.start + 1, most);
    log.deleted = random_.coin() ? log.start : log.deleted;
    if (log.start > position(number).value_or(0) && log.start <= log.fetch_position)
      ++report_.counts[late_commits];
    event("deleted up to", number, log.start);
  }

  void change_leader(std::uint32_t number) {
    auto& log = logs_[number];
    ++log.in_term.value;
    log.passed = {};
    log.sent = {};
    log.sent.lead(log.records.size());
    lose_traces(log.records);
    event("new leader", number, 0);
  }

  static void lose_traces(std::span<record_fate> records) {
    for (auto& each : records)
      each.untraceable = each.untraceable || (each.sent && !each.accepted);
  }

  // The reader of another group must neither cause a gap nor hide one.
  void read_as_stranger(std::uint32_t number) {
    auto& log = logs_[number];
    const auto at = random_.between(0, log.records.size());
    log.passed.lead(log.in_term, record_number{log.start});
    if (at < log.start) {
      log.passed.note(record_number{at});
      log.sent.note_miss(stranger, at);
    } else {
      log.sent.note(stranger, at, log.records.size());
    }
    event("stranger read from", number, at);
  }

  void add_partition() {
    if (logs_.size() == partitions_max || !group().gaps.knows(the_topic))
      return;
    logs_.emplace_back();
    ++report_.counts[new_partitions];
    event("new partition", logs_.size() - 1, 0);
  }

  // -- the consumer

  [[nodiscard]] std::uint64_t jump_in(const partition& log) const {
    return to_latest_ ? log.records.size() : log.start;
  }

  // The previous member leaves without a commit. Only a rebalance assigns a new partition.
  void join(bool with_member) {
    classic_row row{.generation = ++generation_, .protocol_type = "consumer"};
    if (with_member)
      row.members.push_back({.id = "reader"});
    apply(table_.plan_classic(the_group, row).value());
    apply(committer_changed{the_group, committer_kind::kafka});
    has_member_ = with_member;
    if (random_.coin()) // Some consumers keep their client id and address when they restart.
      reader_ = wire::tag_of_reader("reader-" + std::to_string(generation_), "10.0.0.1");
    for (std::uint32_t number = 0; number < logs_.size(); ++number) {
      auto& log = logs_[number];
      for (auto& each : log.records)
        each.in_hand = false;
      auto from = position(number);
      if (!from || (looks_up_start_ && *from < log.start))
        from = jump_in(log);
      log.fetch_position = with_member ? from : std::nullopt;
    }
    event("members", 0, with_member ? 1 : 0);
  }

  // A consumer restarts with its client id and address, inside what it had been sent. Until a check
  // has seen where the group began, that looks like a first fetch beside another group's consumer.
  [[nodiscard]] bool resembles_second_reader(std::uint32_t number, std::uint64_t first) const {
    const auto& records = logs_[number].records;
    const auto* mark = group().gaps.find({the_topic, number});
    return (mark == nullptr || mark->is_new) && first > 0 && first < records.size() &&
           !records[first - 1].in_hand && records[first - 1].reader == reader_ &&
           records[first].reader == reader_;
  }

  void fetch(std::uint32_t number) {
    auto& log = logs_[number];
    if (!log.fetch_position)
      return;
    auto& at = *log.fetch_position;
    log.passed.lead(log.in_term, record_number{log.start});
    if (at < log.start) {
      log.passed.note(record_number{at});
      log.sent.note_miss(reader_, at);
      at = jump_in(log);
      ++report_.counts[jumps];
      return event("jumped to", number, at);
    }
    const auto first = at;
    if (resembles_second_reader(number, first))
      lose_traces(std::span{log.records}.first(first));
    for (auto count = random_.between(1, 8); count > 0 && at < log.records.size(); --count, ++at) {
      log.records[at].sent = log.records[at].in_hand = true;
      log.records[at].reader = reader_;
    }
    log.sent.note(reader_, first, at);
    event("fetched up to", number, at);
  }

  [[nodiscard]] static partition_offset offset_at(std::uint32_t number, std::uint64_t record) {
    return {{the_topic, number}, byte_offset{record}, record_number{record}};
  }

  void commit(std::uint32_t number) {
    auto& log = logs_[number];
    if (!log.fetch_position)
      return;
    const std::vector offsets{offset_at(number, *log.fetch_position)};
    if (std::ranges::count(committers_, reader_) == 0)
      committers_.push_back(reader_);
    if (random_.coin()) {
      apply(table_.plan_judged_commit(the_group, offsets).value());
    } else {
      apply(offsets_pending{the_group, {1, 1}, 0, offsets});
      apply(offsets_settled{the_group, {1, 1}, true});
    }
    for (auto& each : log.records)
      each.committed = each.committed || each.in_hand;
    event("committed", number, *log.fetch_position);
  }

  void reset(std::uint32_t number) {
    if (has_member_)
      return;
    const auto& log = logs_[number];
    const auto target = random_.between(log.start, log.records.size());
    apply(offsets_reset{the_group, "ann", ++now_ms_, {offset_at(number, target)}});
    ++report_.counts[resets];
    event("reset to", number, target);
  }

  // -- the coordinator: a look takes a sample, asks for the extent, asks for the deletions, asks
  // what was sent, and is applied, and anything may happen between these steps.

  void advance_look() {
    if (stage_ == 0)
      take_samples();
    for (auto& [asked, seen] : looked_) {
      auto& log = logs_[asked.sample.at.partition];
      if (stage_ == 1)
        read_extent(log, seen);
      else if (stage_ == 2 && needs_deletions(asked, seen))
        read_deletions(log, asked, seen);
      else if (stage_ == 3 && needs_sent(asked, seen))
        read_sent(log, asked, seen);
    }
    if (stage_ == 4)
      write_checks();
    event("look", 0, stage_);
    stage_ = (stage_ + 1) % 5;
  }

  void look() {
    do
      advance_look();
    while (stage_ != 0);
  }

  void take_samples() {
    looked_.clear();
    const auto width = static_cast<std::uint32_t>(logs_.size());
    for (std::uint32_t number = 0; number < width; ++number)
      if (const auto asked = question_about(group(), {the_topic, number}, width,
                                            logs_[number].fetch_position.has_value()))
        looked_.emplace_back(*asked, gap_check{.sample = asked->sample});
    has_former_commits_ = has_former_commits_ && std::ranges::any_of(looked_, [](const auto& each) {
                            return each.first.has_moved;
                          });
    readers_ = {committers_, !has_former_commits_ && !committers_.empty()};
    if (has_member_)
      readers_.tags.push_back(reader_);
  }

  static void read_extent(const partition& log, gap_check& seen) {
    seen.start = log.start;
    seen.end = log.records.size();
    seen.next = std::max(seen.sample.position, log.start);
    while (seen.next < seen.end && log.records[seen.next].is_marker)
      ++seen.next;
  }

  static void read_deletions(partition& log, const gap_question& asked, gap_check& seen) {
    log.passed.lead(log.in_term, record_number{log.start});
    seen.deleted = log.deleted;
    seen.passed = log.passed.has_passed(record_number{seen.sample.lowest});
    seen.unwatched = log.passed.is_unwatched(record_number{seen.sample.lowest});
    seen.set_back = log.records.size() < asked.known_end;
  }

  void read_sent(const partition& log, const gap_question& asked, gap_check& seen) const {
    std::vector<wire::sent_range> sent;
    while (sent.empty() || sent.back().first != sent.back().end)
      sent.push_back(wire::sent_range::of(log.sent.at(sent.size()).as_reply()));
    cluster::trace(seen, asked, readers_, sent);
  }

  void write_checks() {
    gaps_checked entry{++now_ms_, {}};
    for (const auto& [asked, seen] : looked_)
      if (is_worth_an_entry(asked, seen))
        entry.checks.push_back({the_group, seen});
    apply(entry);
    if (random_.below(8) == 0) {
      ++report_.counts[late_checks];
      apply(entry);
    }
  }

  // The next coordinator has only a snapshot, and the look of its predecessor ends.
  void change_coordinator() {
    const auto entries = table_.snapshot();
    table_ = group_table{};
    for (const auto& each : entries)
      apply(decode_group(each).value());
    stage_ = 0;
    committers_.clear();
    has_former_commits_ = true;
    for (auto& log : logs_)
      lose_traces(log.records);
    ++report_.counts[coordinators];
    event("new coordinator", 0, 0);
  }

  // -- the promises

  void report(std::string_view promise, std::uint32_t number, std::uint64_t record) {
    broken_.report(promise,
                   "record " + std::to_string(record) + " of partition " + std::to_string(number));
  }

  // Returns whether a check has seen all commits of the record.
  [[nodiscard]] bool is_checked(std::uint32_t number, std::uint64_t record) const {
    const auto* mark = group().gaps.find({the_topic, number});
    return mark != nullptr && !mark->has_unchecked() &&
           (record < mark->position || position(number).value_or(0) == mark->position);
  }

  // A gap may await the check of a late commit. After that, only a lost trace excuses it.
  static bool is_wrongly_listed(const record_fate& record, const gap& in, bool checked) {
    return record.accepted || (record.committed && (in.certainty == gap_certainty::unread ||
                                                    (checked && !record.untraceable)));
  }

  // Returns for each record whether a gap has it.
  std::vector<bool> listed_in(std::uint32_t number) {
    const auto& records = logs_[number].records;
    std::vector<bool> listed(records.size());
    std::vector<bool> exact(records.size());
    for (const auto* each : group().gaps.gaps()) {
      if (each->at.partition != number)
        continue;
      for (auto at = each->range.first; at < each->range.end; ++at) {
        listed.at(at) = true;
        if (each->is_merged())
          continue;
        if (exact[at])
          report("no record is counted twice", number, at);
        if (is_wrongly_listed(records[at], *each, is_checked(number, at)))
          report("a record that was read and committed is not listed", number, at);
        exact[at] = true;
      }
    }
    return listed;
  }

  void check_list() {
    for (std::uint32_t number = 0; number < logs_.size(); ++number) {
      const auto listed = listed_in(number);
      const auto* mark = group().gaps.find({the_topic, number});
      if (mark == nullptr || mark->is_new || mark->has_unchecked())
        continue;
      for (std::uint64_t at = 0; at < mark->settled; ++at) {
        auto& record = logs_[number].records.at(at);
        record.accepted = record.accepted || (record.committed && !listed[at]);
      }
    }
  }

  void finish() {
    for (std::uint32_t number = 0; calm_ && number < logs_.size(); ++number)
      commit(number);
    for (int round = 0; round < 3; ++round)
      look();
    for (std::uint32_t number = 0; number < logs_.size(); ++number) {
      const auto& log = logs_[number];
      const auto listed = listed_in(number);
      for (auto at = log.begin; at < std::max(log.start, position(number).value_or(0)); ++at)
        if (!log.records[at].is_marker && !log.records[at].sent && !listed[at])
          report("each record that was passed over is listed", number, at);
    }
    for (const auto* each : group().gaps.gaps()) {
      ++report_.counts[each->certainty == gap_certainty::unread ? unread_gaps : doubtful_gaps];
      if (calm_)
        report("a steady group has no gap", each->at.partition, each->range.first);
    }
  }

  random_stream random_;
  const bool print_;
  const bool calm_ = random_.below(4) == 0;
  const bool to_latest_ = random_.coin();
  /// Some clients compare their offset with the start of the log instead of fetching it.
  const bool looks_up_start_ = random_.coin();
  group_table table_;
  std::vector<partition> logs_;
  bool has_member_ = false;
  wire::reader_tag reader_ = wire::tag_of_reader("reader", "10.0.0.1");
  std::vector<wire::reader_tag> committers_;
  bool has_former_commits_ = false; ///< A former coordinator has taken commits that await a check.
  group_readers readers_;
  std::int32_t generation_ = 0;
  std::uint64_t now_ms_ = 0;
  std::uint64_t stage_ = 0;
  std::vector<std::pair<gap_question, gap_check>> looked_;
  violations broken_;
  seed_report report_{.counts = std::vector<std::uint64_t>(counted_names.size())};
};

} // namespace

seed_report run_history(std::uint64_t seed, bool print) {
  return gap_world{seed, print}.run();
}

} // namespace lance::sim::gaps
