// Reads topics together with the other members of a consumer group: each partition is read by one
// of them, and who comes, goes or dies changes only what has to change.
//
// At least once: what a poll() returned counts as done when the next one is called, and only that
// is committed by itself; after a crash the others read again what was not. With `auto_commit` off
// commit() says so, for everything returned so far.
//
// Call poll() more often than the session's time-out, or keep_alive() while there is no time for
// it: they are what the coordinator hears. Who is silent for longer loses its partitions, and is
// told so by the next poll(). A member that an operator removed is told `fenced`, and stays out.
//
// Partitions that are added to a topic, and a topic that is deleted and created anew under its
// name, are read from their start. Calls block until their deadline at most, but for connecting and
// asking the coordinator. One thread at a time; no thread of its own (async_group_consumer has);
// callbacks come from within poll(), and may call keep_alive(), commit(), pause() and resume().
#pragma once

#include <chrono>
#include <compare>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/admin/groups.hpp"
#include "client/consumer/consumer.hpp"
#include "client/consumer/shared_reader.hpp"

namespace lance::client {

struct topic_partition {
  std::string topic;
  std::uint32_t partition = 0;
  friend auto operator<=>(const topic_partition&, const topic_partition&) = default;
};

struct group_consumer_options {
  connection_options connection;
  std::string group;
  /// Unique in the group. Empty: made of chance.
  std::string member;
  /// The member's place is kept when it closes, until its session ends: for restarts, which then
  /// move nothing. Wants a `member` of its own.
  bool is_static = false;
  std::vector<std::string> topics;                ///< 1 to wire::group_topics_max
  std::chrono::milliseconds session_timeout{0};   ///< 0: the server's default
  std::optional<wire::group_strategy> strategy{}; ///< none: as the group has it; sticky
  /// Where to begin without a committed offset that is still there. None: as the group has it;
  /// a new group says `error`. If retention has removed the record at that offset, `latest`
  /// resumes at the earliest remaining one.
  std::optional<wire::group_reset> reset{};
  bool auto_commit = true;
  std::chrono::milliseconds commit_every{1000};
  std::uint32_t fetch_bytes = 1 * MiB;        ///< per partition
  std::chrono::milliseconds fetch_wait{5000}; ///< as consumer_options has it
  client::framing framing = framing::records;

  using partitions_callback = std::function<void(const std::vector<topic_partition>&)>;
  partitions_callback assigned{}; ///< to be read from now on
  partitions_callback revoked{};  ///< on their way to others; commit() still counts
  partitions_callback lost{};     ///< taken away: others may read them already
  /// Records were removed before the group had read them.
  skipped_callback skipped{};
  /// Records that a partition had when the group began at its end: there was no committed offset,
  /// and the reset policy is `latest`.
  skipped_callback left_out{};
  /// A partition of this member cannot be read for now, which holds up no other, or is read again.
  trouble_callback trouble{};
};

/// Records of one partition, valid until the next call. Empty: there were none in time.
struct group_records {
  topic_partition from;
  std::span<const record> records;
  [[nodiscard]] bool empty() const noexcept { return records.empty(); }
};

/// How far a program is in a partition.
struct group_position {
  topic_partition of;
  byte_offset next{};                    ///< where the first record begins that is not done
  std::optional<record_number> record{}; ///< its number, where it is known
};

/// How far a commit goes.
enum class commit_end : std::uint8_t {
  returned, ///< all that was returned is done
  done,     ///< what the last poll() returned is still worked on
};

class group_consumer {
 public:
  explicit group_consumer(const group_consumer_options& options);
  ~group_consumer(); ///< without close() the session ends by its time-out
  group_consumer(const group_consumer&) = delete;
  group_consumer& operator=(const group_consumer&) = delete;

  /// Errors: as of consumer::poll(); offset_out_of_range where the group's reset policy is `error`
  /// and there is no committed offset within the log; fenced (another process has taken this
  /// member's name), topic_not_found, invalid_request, not_authorized. After one that is retriable
  /// poll() may be called again.
  [[nodiscard]] outcome<group_records> poll(std::size_t max_records, deadline until);
  /// Tells the coordinator that the member lives, when it is time to, and says when to call again
  /// at the latest; never: it is no member, or no longer, which the next poll() changes. Reads
  /// nothing, ends no work: what was returned is not done by this, and partitions that others want
  /// are kept until the next poll(). With `auto_commit` on it goes on committing what was done
  /// before.
  [[nodiscard]] deadline keep_alive();
  /// Partitions of deleted topics are left out. Errors: fenced, unknown_member: some of it is
  /// another member's by now, and nothing was committed.
  [[nodiscard]] outcome<> commit(commit_end end = commit_end::returned);
  /// For who is done with some records of what a poll() returned: just so far. Partitions that this
  /// member does not have any more are left out. Errors: the same.
  [[nodiscard]] outcome<> commit(const std::vector<group_position>& done);
  /// Commits, if `auto_commit` is on, and leaves the group.
  [[nodiscard]] outcome<> close(commit_end end = commit_end::returned);

  /// Keeps the partition, and returns nothing of it until resume(). Holds until it is revoked.
  void pause(const topic_partition& which);
  void resume(const topic_partition& which);

  [[nodiscard]] std::vector<topic_partition> partitions() const;
  /// Behind what was returned of a partition; none where this member does not read it.
  [[nodiscard]] std::optional<group_position> position(const topic_partition& of) const;
  /// It has partitions, and the last answers reached the ends of all of them.
  [[nodiscard]] bool at_end() const;
  [[nodiscard]] const std::string& member() const noexcept { return options_.member; }
  /// Bytes that retention took before the group had read them.
  [[nodiscard]] std::uint64_t skipped_bytes() const noexcept { return skipped_; }

 private:
  struct mark {
    byte_offset offset{};
    std::optional<record_number> record{}; ///< that begins there
  };
  struct place {
    wire::group_partition at{};
    topic_partition name{};
    log_id log{};
    std::optional<byte_offset> committed;
    bool record_known = false;             ///< the group has the record's number, too
    shared_reader::lane* reader = nullptr; ///< null: it has not begun
    mark start{};                          ///< where the reader began
    mark returned{};                       ///< up to here
    mark done{};                           ///< the application is through with this
    bool read = false;                     ///< something was returned
    std::uint64_t not_before_ns = 0;       ///< it could not begin
    bool paused = false;
    /// The records of a sparse batch share an offset, so a commit may move only this number.
    std::optional<record_number> committed_number{};
    record_number reported_horizon{}; ///< The application knows of tombstones removed below it.

    [[nodiscard]] bool has_committed(const mark& upto) const noexcept {
      return committed == upto.offset && (!upto.record || upto.record == committed_number);
    }
  };
  using places = std::map<wire::group_partition, place>;

  [[nodiscard]] outcome<> keep_membership();
  [[nodiscard]] outcome<> join();
  [[nodiscard]] outcome<> heartbeat();
  [[nodiscard]] outcome<wire::group_status> say_alive();
  void commit_in_time();
  [[nodiscard]] outcome<> adopt(const wire::group_status& status, std::uint64_t sent_ns);
  void let_go(const wire::group_status& status);
  void lose_all();
  [[nodiscard]] outcome<std::string> name_of(topic_id id);
  void look_soon();
  void follow_names();
  [[nodiscard]] consumer_options reading();
  [[nodiscard]] outcome<> begin(const std::vector<place*>& due, bool all);
  [[nodiscard]] outcome<> begin_next(const std::vector<place*>& due);
  [[nodiscard]] outcome<> settle(place& one, outcome<> begun);
  [[nodiscard]] outcome<> begin(place& one, const admin::extent* log);
  [[nodiscard]] outcome<> begin_due();
  [[nodiscard]] outcome<mark> start_of(const place& one, const admin::extent* log);
  void drop(place& one);
  [[nodiscard]] bool misses_tombstones(const skipped_range& what);
  void tell_skipped(const skipped_range& what);
  void tell_passed_over(const place& one, const mark& start, const admin::extent* log);
  [[nodiscard]] std::optional<record_number> committed_record(const place& one) const;
  [[nodiscard]] bool moves_to_record(place& one, const record& first);
  void tell_recovered();
  void begin_all();
  [[nodiscard]] outcome<group_records> take(std::size_t max_records, deadline until);
  [[nodiscard]] deadline next_duty() const;
  void finish();
  [[nodiscard]] mark past_markers(place& one, const mark& upto) const;
  [[nodiscard]] outcome<> commit_done();
  [[nodiscard]] outcome<> commit(std::vector<std::pair<place*, mark>> done);
  [[nodiscard]] outcome<> send_offsets(const std::vector<std::pair<place*, mark>>& done);
  [[nodiscard]] place* find(const topic_partition& which);
  void set_paused(const topic_partition& which, bool paused);

  group_consumer_options options_;
  groups coordinator_;
  admin topics_;
  const std::uint64_t process_;
  std::map<topic_id, std::string> names_;
  places places_;
  shared_reader reader_;
  trouble_watch troubles_;
  std::map<const shared_reader::lane*, place*> by_reader_;
  place* in_work_ = nullptr;                        ///< of which the last poll() returned records
  bool begins_ = false;                             ///< some partitions have no reader yet
  std::optional<wire::group_partition> asked_last_; ///< of those that are asked for one by one
  std::uint64_t member_ = 0;                        ///< its number; 0: it is none
  bool was_member_ = false;
  std::uint64_t generation_ = 0;
  wire::group_reset reset_ = wire::group_reset::error;
  std::uint64_t heartbeat_ns_ = 0;
  std::uint64_t next_heartbeat_ns_ = 0; ///< that poll() heeds the answer of
  std::uint64_t next_sign_ns_ = 0;      ///< of life, if there is no poll() before
  std::uint64_t next_commit_ns_ = 0;
  std::uint64_t next_look_ns_ = 0;     ///< at topics of which it has nothing
  std::uint64_t look_rest_ns_ = 0;     ///< then again
  std::uint64_t trusted_until_ns_ = 0; ///< nobody else has its partitions before
  std::uint64_t skipped_ = 0;
};

} // namespace lance::client
