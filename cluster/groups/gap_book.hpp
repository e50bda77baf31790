// A gap_book decides which records one consumer group has passed over. It is a part of the group
// table, so all replicas have the same book. cluster/design.md ("Gaps") has the reasoning.
//
// A commit only says how far the group is. Every few seconds the coordinator compares that position
// with the partition's log, and writes what it has seen as a gap_check. The book keeps a mark for
// each partition, below which every record is known to be read or is listed.
//
// The class is a plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/groups/gap_list.hpp"

namespace lance::cluster {

/// The coordinator takes a sample of the group BEFORE it asks the partition's leader. So the
/// leader's answer covers everything that happened before the sampled commit.
struct gap_sample {
  topic_partition at{};
  std::uint64_t resets = 0;   ///< A sample is void after the group's next reset.
  std::uint64_t revision = 0; ///< The revision of the group's row changes with its members.
  std::uint64_t lowest = 0;   ///< See gap_mark::lowest.
  std::uint64_t position = 0;
  std::uint32_t partitions = 0; ///< The topic has so many partitions.
  bool committed = false;       ///< Without a commit, the partition is new and `position` is 0.
  bool assigned = false;        ///< A member reads the partition.
  bool deserted = false;        ///< The group has had members, and has none now.
  bool may_jump = false;        ///< The consumers may reset to `latest` without telling the server.
  static void layout(auto& self, auto& io) {
    io.all(self.at, self.resets, self.revision, self.lowest, self.position, self.partitions);
    io.flags({}, self.committed, self.assigned, self.deserted, self.may_jump);
  }
  friend bool operator==(const gap_sample&, const gap_sample&) = default;
};

struct gap_check {
  static constexpr std::size_t read_max = 16;

  gap_sample sample{};
  std::uint64_t start = 0; ///< The log begins with this record.
  std::uint64_t end = 0;
  /// Only markers, aborted records and compacted ones lie between the position and this record.
  std::uint64_t next = 0;
  // The remaining members are asked for only if `start` is above `sample.lowest`, or if `end` is
  // lower than the book expects. The leader has confirmed `end` in the second case.
  std::uint64_t deleted = 0; ///< DeleteRecords has deleted the records below this one.
  bool passed = false;       ///< A reader has asked for a deleted record from `sample.lowest` on.
  bool unwatched = false;    ///< Such a reader may have asked a former leader.
  bool lost = false;         ///< Files with records from `sample.lowest` on are missing.
  bool set_back = false;
  bool beyond = false; ///< The position is beyond the confirmed end. The flag needs format level 6.
  // The remaining members are asked for only if needs_sent() says so (gap_questions.hpp).
  bool traced = false; ///< The leader has told what it has sent.
  /// The ascending ranges were sent to the group, or have no records that a consumer gets.
  std::vector<gap_range> read{};
  /// The other records were not sent to the group. Below this one the leader cannot be sure.
  std::uint64_t unsure_end = 0;
  static void layout(auto& self, auto& io) {
    io.all(self.sample, self.start, self.end, self.next, self.deleted);
    io.flags({}, self.passed, self.unwatched, self.lost, self.set_back, self.traced, self.beyond);
    io(self.unsure_end);
    io(self.read, {.count_max = read_max, .width = 1});
  }
  friend bool operator==(const gap_check&, const gap_check&) = default;
};

struct gap_mark {
  static constexpr std::size_t open_max = 4;
  static constexpr std::size_t unchecked_max = 8;

  topic_partition at{};
  std::uint64_t settled = 0;  ///< Each record below was read, is listed, or is in `unchecked`.
  std::uint64_t position = 0; ///< The last check or reset has left the group here.
  std::uint64_t lowest = 0;   ///< The group has been at no lower position since the last check.
  std::uint64_t end = 0;      ///< A jump to `latest` since the last check went at least so far.
  /// The members of this revision have seen the position inside the log, so they learn of a
  /// deletion from a fetch. A new member may instead look up the start, which no leader notices.
  std::uint64_t watched_revision = 0;
  /// While the row has this revision, no record from `unsent` on was sent to the group.
  std::uint64_t deserted_revision = 0;
  std::uint64_t unsent = 0;
  /// The consumers may begin at the end of the log: the partition came later than the group, the
  /// group had only a start there, or its position was beyond the end. A checked commit ends that.
  bool is_new = false;
  bool overtaken = false; ///< A check has seen the start of the log above `lowest`.
  /// The list has deleted records from `settled` on. A later commit may show that they were read.
  gap_list open{};
  /// The group has committed these ranges between the last check and a reset.
  std::vector<gap_range> unchecked{};
  /// The group committed these ranges before a reset, too, but they were listed or settled earlier.
  std::vector<gap_range> repeated{};

  [[nodiscard]] bool has_unchecked() const noexcept {
    return !unchecked.empty() || !repeated.empty();
  }
  static void layout(auto& self, auto& io) {
    io.all(self.at, self.settled, self.position, self.lowest, self.end, self.watched_revision,
           self.deserted_revision, self.unsent);
    io.flags({}, self.is_new, self.overtaken);
    io(self.open);
    io(self.unchecked, {.count_max = unchecked_max, .width = 1});
    io(self.repeated, {.count_max = unchecked_max, .width = 1});
  }
  friend bool operator==(const gap_mark&, const gap_mark&) = default;
};

/// The struct has a topic's number of partitions from when the group began to read it.
struct topic_width {
  topic_id topic{};
  std::uint32_t partitions = 0;
  static void layout(auto& self, auto& io) { io.all(self.topic, self.partitions); }
  friend bool operator==(const topic_width&, const topic_width&) = default;
};

/// A group has a start in a partition from its first assignment until its first commit there.
struct gap_start {
  topic_partition at{};
  std::uint64_t record = 0;
  /// The members of this revision of the group's row began at the record or before it. With 0, the
  /// record is an earlier position of the group.
  std::uint64_t revision = 0;
  static void layout(auto& self, auto& io) { io.all(self.at, self.record, self.revision); }
  friend bool operator==(const gap_start&, const gap_start&) = default;
};

/// A snapshot has a book in pages. A page replaces the list, and adds marks and widths.
struct gap_page {
  static constexpr std::size_t rows_max = 1'000;
  std::uint64_t resets = 0;
  gap_list closed{};
  std::vector<gap_mark> marks{};
  std::vector<topic_width> widths{};
  static void layout(auto& self, auto& io) {
    io.all(self.resets, self.closed);
    io(self.marks, {.count_max = rows_max});
    io(self.widths, {.count_max = rows_max});
  }
  friend bool operator==(const gap_page&, const gap_page&) = default;
};

class gap_book {
 public:
  /// The group is in this state at the moment at which an entry is applied.
  struct moment {
    std::optional<std::uint64_t> position{};
    std::uint64_t revision = 0;
    std::uint64_t time_ms = 0;
  };

  /// Remembers where the group was, if a commit replaces a position that no check has seen.
  /// `noted` says that the coordinator has set this position, so no consumer began elsewhere.
  void begin(topic_partition at, std::uint64_t position, bool noted);
  /// Keeps an earlier start in the same partition.
  void note_start(const gap_start& start);
  /// The group commits its first offset in the partition, or has got it otherwise if `position` is
  /// 0. The next check finds out whether later members have passed over records after the start.
  void leave_start(topic_partition at, std::uint64_t position, std::uint64_t revision);
  /// Ignores a check whose sample is out of date, so a check may be repeated.
  void check(const gap_check& seen, const moment& now);
  /// An operator moves the group from `now.position` to `target`.
  void reset(topic_partition at, std::uint64_t target, const std::string& by, const moment& now);
  /// The group has no position in the partition any more. Its gaps stay.
  void forget(topic_partition at);
  void forget(topic_id topic);

  [[nodiscard]] const gap_mark* find(topic_partition at) const noexcept;
  /// Returns whether the partition was added after the group had begun to read its topic.
  [[nodiscard]] bool is_new(topic_partition at) const noexcept;
  [[nodiscard]] bool knows(topic_id topic) const noexcept { return widths_.contains(topic); }
  [[nodiscard]] const std::map<topic_id, std::uint32_t>& widths() const noexcept { return widths_; }
  [[nodiscard]] const std::map<topic_partition, gap_start>& starts() const noexcept {
    return starts_;
  }
  [[nodiscard]] std::uint64_t resets() const noexcept { return resets_; }
  /// Returns the listed gaps, newest first. The pointers are valid until the next change.
  [[nodiscard]] std::vector<const gap*> gaps() const;
  /// Counts the records of all gaps, also of those that the list has dropped.
  [[nodiscard]] std::uint64_t records() const noexcept;
  [[nodiscard]] std::size_t memory_bytes() const noexcept;

  [[nodiscard]] std::vector<gap_page> pages() const;
  void restore(const gap_page& page);

  friend bool operator==(const gap_book&, const gap_book&) = default;

 private:
  gap_mark& mark_of(topic_partition at, std::optional<std::uint64_t> position);
  void follow_set_back(gap_mark& mark, const gap_check& seen, std::uint64_t time_ms);
  void settle(gap_mark& mark, const gap_check& seen, std::uint64_t time_ms);
  void open(gap_mark& mark, const gap_check& seen, std::uint64_t end, const moment& now);
  std::vector<gap> take_open(gap_mark& mark, std::uint64_t end);

  gap_list closed_;
  std::map<topic_partition, gap_mark> marks_;
  std::map<topic_id, std::uint32_t> widths_;
  std::map<topic_partition, gap_start> starts_; ///< A snapshot has them outside of the pages.
  std::uint64_t resets_ = 0;
  std::size_t open_gaps_ = 0; ///< The count covers all marks, for memory_bytes().
};

} // namespace lance::cluster
