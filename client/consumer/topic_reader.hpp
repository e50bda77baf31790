// Reads all partitions of a topic. Two ways:
//
//   poll()    as records come, from whichever partition has some. Partitions that are added are
//             read from their start, and so is a topic that is deleted and created anew under its
//             name; both are noticed within seconds. Order holds within a partition.
//   replay()  in order of time over all partitions, up to a bound. The order depends on what is
//             stored alone, so that two replays of a range are the same.
//
// One thread at a time; no thread of its own. A connection to each node that leads some of them
// (shared_reader.hpp).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/admin/admin.hpp"
#include "client/consumer/consumer.hpp"
#include "client/consumer/shared_reader.hpp"

namespace lance::client {

struct partition_record {
  std::uint32_t partition = 0;
  client::record record;
};

class topic_reader {
 public:
  explicit topic_reader(const consumer_options& options);

  /// Each partition from there on, or `only` one; an offset or a record number is each one's own.
  /// Errors: as of consumer::subscribe().
  [[nodiscard]] outcome<> subscribe(const std::string& topic, const start_position& start = {},
                                    std::optional<std::uint32_t> only = {});
  /// Lets a partition begin elsewhere, after subscribe() and before anything is read. A partition
  /// that the reader does not have is ignored.
  void begin_at(std::uint32_t partition, const shared_reader::start& from);
  [[nodiscard]] std::size_t partitions() const noexcept { return lanes_.size(); }
  /// How often poll() found another topic of the same name, and began it at its start.
  [[nodiscard]] unsigned renewals() const noexcept { return renewals_; }

  /// Up to `max_records`, valid until the next call; none when there was nothing in time. Continues
  /// behind what replay() returned, and ends that. Errors as of consumer::poll(); a retriable one
  /// when a partition could not be read for request_timeout (where the program learns of that by
  /// `trouble`: all of them), or when there was nothing else to tell; topic_not_found when the
  /// topic has been gone for so long.
  [[nodiscard]] outcome<std::span<const partition_record>> poll(std::size_t max_records,
                                                                deadline until);

  /// replay() ends before this place: with `latest` at what is stored now. Errors as of
  /// subscribe().
  [[nodiscard]] outcome<> end_at(const start_position& end);
  /// Up to `max_records` by time, then partition, valid until the next call; none when all are told
  /// (finished()) or there was nothing in time. After end_at(). Errors as of consumer::poll().
  [[nodiscard]] outcome<std::span<const partition_record>> replay(std::size_t max_records,
                                                                  deadline until);
  [[nodiscard]] bool finished() const noexcept { return heads_.empty() && empty_.empty(); }
  /// The number changes when a partition gets data, or passes records. So it tells a replay that is
  /// stuck from one that skips aborted records, or waits for the last of many partitions.
  [[nodiscard]] std::uint64_t progress() const noexcept;

 private:
  struct lane {
    std::uint32_t partition = 0;
    log_id log;
    shared_reader::lane* reader = nullptr;
    std::span<const record> got; ///< of a replay: fetched and not returned, also beyond its end
    byte_offset end;
    std::uint64_t failing_since_ns = 0; ///< 0: it is well
    std::uint64_t failed_ns = 0;        ///< the last time
    bool gone = false;                  ///< since then its topic was not found
    /// Its next record belongs to the replay, and is here.
    [[nodiscard]] bool shows() const noexcept { return !got.empty() && got.front().offset < end; }
  };

  [[nodiscard]] outcome<std::vector<wire::offset_lookup_reply>>
  places_of(const std::vector<log_id>& logs, const start_position& where);
  void add(std::uint32_t partition, log_id log, const shared_reader::start& from);
  void drop_all();
  [[nodiscard]] lane& lane_of(const shared_reader::lane& reader);
  [[nodiscard]] outcome<> bear(lane& failed, const failure& why);
  [[nodiscard]] outcome<> look_at_topic();
  [[nodiscard]] outcome<> read_all_of(const std::vector<log_id>& logs);
  [[nodiscard]] outcome<> fill(lane& which, deadline until);
  void show(lane& which);
  void leave_replay(std::size_t max_records);
  [[nodiscard]] static bool later(const lane* a, const lane* b) noexcept;

  consumer_options options_;
  admin admin_;
  std::unique_ptr<admin> looks_; ///< which hold reading up no longer than this one is patient
  std::string topic_;
  std::optional<std::uint32_t> only_;
  log_id first_log_{}; ///< of partition 0: another topic's is another one
  unsigned renewals_ = 0;
  std::uint64_t missing_since_ns_ = 0; ///< 0: there is such a topic
  std::unique_ptr<shared_reader> reader_;
  trouble_watch troubles_;
  std::vector<std::unique_ptr<lane>> lanes_;
  std::vector<partition_record> records_;
  std::uint64_t look_at_ns_ = 0;
  bool replays_ = false;     ///< since end_at(); until poll() has returned what that left
  std::vector<lane*> heads_; ///< a heap: the one with the earliest record first
  std::vector<lane*> empty_; ///< nothing of them is here, and not all is told
};

} // namespace lance::client
