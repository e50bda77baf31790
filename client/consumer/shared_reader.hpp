// Reads partitions: over one connection to each node that leads some of them, with one request for
// all partitions of a node. The next request is under way while the application works on an
// answer, and names only partitions that have moved on: a record costs the same however many
// partitions there are. An older server is asked for one partition over each connection
// (older_fetch.hpp).
//
// Calls block until their deadline at most, but for connecting. One thread at a time.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/admin/admin.hpp"
#include "client/consumer/consumer_options.hpp"
#include "client/consumer/fetch_line.hpp"
#include "client/consumer/older_fetch.hpp"
#include "client/consumer/partition_cursor.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::client {

class shared_reader {
 private:
  struct line;

 public:
  struct start {
    byte_offset offset{};
    record_number from_record{}; ///< earlier ones in the same batch are passed over
    /// The number of the record there, where it is known: higher than the one that was asked for
    /// where retention took that.
    std::optional<record_number> next{};
    bool as_found = false; ///< whatever is there then is the beginning
    bool at_end = false;   ///< the log ended there when it was looked up
    bool resumes = false;  ///< The application has read the earlier records.

    /// For a reader that asked for `wanted`, which the server found at `place`.
    [[nodiscard]] static start at(const start_position& wanted,
                                  const wire::offset_lookup_reply& place);
  };

  /// One partition, until remove().
  class lane {
   public:
    [[nodiscard]] const std::string& topic() const noexcept { return topic_; }
    [[nodiscard]] std::uint32_t partition() const noexcept { return partition_; }
    [[nodiscard]] log_id log() const noexcept { return log_; }
    /// The offset of the next record.
    [[nodiscard]] byte_offset position() const noexcept { return cursor_.position(); }
    /// Returns the offset at which the next request begins.
    [[nodiscard]] byte_offset wanted() const noexcept {
      return coming_ ? coming_->batches.head().next : cursor_.fed();
    }
    /// The last answer reached the end.
    [[nodiscard]] bool at_end() const noexcept { return !coming_ && cursor_.at_end(plain()); }
    /// There is more by now: only an answer to a later request tells the end.
    void expect_more() noexcept;
    /// There may be more by now: fill() asks again, at once.
    void look_again() noexcept;
    /// It could not be read, and has not been since.
    [[nodiscard]] bool failing() const noexcept { return failures_ > 0; }
    /// Nothing of it is returned, nor asked for.
    void pause(bool on) noexcept;
    /// It failed: it is asked for again after that.
    void rest_until(std::uint64_t steady_ns) noexcept { rests_until_ns_ = steady_ns; }
    /// As of consumer.
    void miss_nothing(std::optional<record_number> next) noexcept { cursor_.miss_nothing(next); }
    [[nodiscard]] std::uint64_t skipped_bytes() const noexcept { return cursor_.skipped_bytes(); }
    [[nodiscard]] bool plain() const noexcept { return form_ == fetch_form::bytes; }
    /// See partition_cursor::drained_at().
    [[nodiscard]] std::optional<record_number> drained_at() const noexcept {
      return cursor_.drained_at();
    }
    /// As of record_walker.
    [[nodiscard]] bool met_record_batches() const noexcept { return cursor_.met_record_batches(); }

   private:
    friend class shared_reader;
    struct answer {
      std::shared_ptr<const void> bytes; ///< in which the batches lie
      wire::batches_view batches;
    };

    lane(const consumer_options& options, std::string topic, std::uint32_t partition, log_id log);
    void begin(const start& from);
    /// There is something to return, or to be looked through for it.
    [[nodiscard]] bool has_news() const noexcept { return walked_ || coming_ || problem_; }

    const std::string topic_;
    const std::uint32_t partition_;
    const log_id log_;
    partition_cursor cursor_;
    std::shared_ptr<const void> walked_; ///< the bytes of the answer that the cursor reads
    std::optional<answer> coming_;       ///< behind it
    std::vector<record> records_;        ///< for fill()
    std::optional<failure> problem_;     ///< to be told
    fetch_form form_ = fetch_form::partitions;
    line* by_ = nullptr;       ///< null: it is not known who leads it
    std::uint32_t number_ = 0; ///< in the last request
    bool left_out_ = false;    ///< of that, though it is read
    std::uint64_t rests_until_ns_ = 0;
    bool paused_ = false;
    bool ready_ = false;    ///< among those with something to return
    bool old_end_ = false;  ///< no answer has come since look_again()
    unsigned failures_ = 0; ///< since the last answer
  };

  /// `server` outlives it, and is asked who leads which partition.
  shared_reader(const consumer_options& options, admin& server);
  /// For one partition at a time, whose leader the servers name when it connects.
  explicit shared_reader(const consumer_options& options);
  ~shared_reader();
  shared_reader(const shared_reader&) = delete;
  shared_reader& operator=(const shared_reader&) = delete;

  lane& add(const std::string& topic, std::uint32_t partition, log_id log, const start& from);
  void remove(lane& gone);
  /// Reads it from there on.
  void seek(lane& which, const start& from);

  /// Records of one partition, valid until the next call, or why it could not be read; `from` is
  /// null when there was nothing in time. Who tries a failed partition again lets it rest.
  struct found {
    lane* from = nullptr;
    outcome<std::span<const record>> records{};
  };
  [[nodiscard]] found poll(std::size_t max_records, deadline until);
  /// The same of this partition; those of others stay valid. What fails for a while is tried again
  /// until the deadline. No records, but `from`: it is at `end`, or its log ends before; without an
  /// `end` more is waited for. Records behind `end` may be among those returned.
  [[nodiscard]] found fill(lane& which, std::size_t max_records, std::optional<byte_offset> end,
                           deadline until);

 private:
  void turn();
  void release(line& one);
  void find_leaders();
  void join(lane& one, std::optional<node_id> leader);
  void ask(line& one);
  [[nodiscard]] bool may_ask(const line& one) const;
  [[nodiscard]] bool may_ask_ahead(const lane& only) const;
  [[nodiscard]] wire::fetch_partitions_request ask_for_all(line& one) const;
  [[nodiscard]] wire::fetch_partitions_request ask_for_moved(line& one) const;
  [[nodiscard]] bool connect(line& one);
  void receive(line& one);
  void take(line& one, const reply_frame& reply);
  void take(line& one, lane& of, const wire::partition_answer& answer);
  void feed(lane& to);
  void taken(lane& by, const outcome<partition_cursor::progress>& what,
             std::shared_ptr<const void> bytes);
  void refused(lane& one, failure why);
  void fail(line& one, const failure& why);
  void fail(lane& one, failure why);
  void leave_line(lane& one);
  void make_ready(lane& one);
  [[nodiscard]] std::optional<found> next_ready(std::size_t max_records);
  [[nodiscard]] std::optional<found> take_from(lane& one, std::size_t max_records,
                                               std::vector<record>& to);
  void wait(deadline until) const;
  [[nodiscard]] std::uint32_t share() const noexcept;

  consumer_options options_;
  admin* const server_; ///< null: there is one partition
  backoff backoff_;     ///< of fill()
  std::vector<std::unique_ptr<lane>> lanes_;
  std::vector<std::unique_ptr<line>> lines_;
  std::deque<lane*> ready_;
  std::vector<record> records_;
  std::uint64_t turned_ns_ = 0; ///< when the last turn began
  bool connected_ = false;      ///< a line, in this turn
  bool connects_more_ = false;  ///< others wait for the next one
  bool unled_ = false;          ///< lanes may wait for a line
  bool any_failing_ = false;    ///< lanes may be failing
  bool filling_ = false;        ///< several partitions are asked for one by one
};

} // namespace lance::client
