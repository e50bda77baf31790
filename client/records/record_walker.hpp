// Takes fetch replies apart into records, whether they come as whole batches (FetchBatches) or as a
// piece of the topic's byte stream (Fetch). Plain code; one thread at a time.
//
// Batches: a payload that is wholly made of records (record.hpp) is those records, and so is a
// Kafka record batch (record_batch_walker.hpp); any other is one record of type raw, so that
// nothing anybody stored is hidden or misread. Stream: there are no
// batches to be seen, every TLV record is a record whatever its type, and the piece of a record at
// the end waits for the next reply. With framing::raw nothing is taken apart: a record is a batch,
// or a reply. Markers and aborted batches of transactions are never records.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/records/record.hpp"
#include "wire/batch_commands.hpp"

namespace lance::client {

class record_batch_walker;

class record_walker {
 public:
  explicit record_walker(framing form) noexcept;
  ~record_walker();
  record_walker(const record_walker&) = delete;
  record_walker& operator=(const record_walker&) = delete;

  /// Begins anew: records before `from`, or numbered below `from_record`, are passed over, and raw
  /// ones are cut to begin at `from`.
  void start_at(byte_offset from, record_number from_record = {});

  /// The next reply, when next() has said that there is no more. Its bytes live until then.
  void feed(const wire::batches_view& batches);
  /// `data` begins at `at`. A gap to what was fed before (retention moved the log's start) drops
  /// the unfinished record. Copied.
  void feed_stream(byte_offset at, byte_view data);
  /// Whole batches only: there is nothing before this place any more. When next() has said that
  /// there is no more.
  void pass_over(byte_offset to) noexcept;

  /// The next record, nothing when the reply is used up. Its views live as long as the reply's
  /// bytes, those of a stream until the next feed_stream(), and all of them only until reuse().
  /// Errors, again with each call: bad_format (what is in the stream cannot be a record), corrupt
  /// (a record batch is damaged; problem() tells more).
  [[nodiscard]] result<std::optional<record>> next();
  /// The records that next() has returned are no longer in use. One compressed batch is expanded at
  /// a time: between two of them next() returns nothing until this is called, and pauses() then.
  void reuse() noexcept { lent_ = false; }
  [[nodiscard]] bool pauses() const noexcept { return waits_; }
  /// Some of what it was fed were record batches.
  [[nodiscard]] bool met_record_batches() const noexcept { return record_batch_ != nullptr; }
  /// Tells whether the last record came from a sparse batch, whose records share one offset.
  [[nodiscard]] bool in_sparse_batch() const noexcept { return entry_.sparse; }
  /// A sentence about the batch that is damaged.
  [[nodiscard]] std::string problem() const;

  /// Where the next record to be told begins.
  [[nodiscard]] byte_offset position() const noexcept { return position_; }
  /// Up to where bytes have been fed.
  [[nodiscard]] byte_offset fed() const noexcept { return fed_; }

 private:
  [[nodiscard]] bool take_batch();
  [[nodiscard]] result<std::optional<record>> next_in_batch();
  [[nodiscard]] bool begin_record_batch();
  [[nodiscard]] result<std::optional<record>> next_in_record_batch();
  [[nodiscard]] std::optional<record> raw_batch();
  [[nodiscard]] result<std::optional<record>> next_in_stream();
  [[nodiscard]] bool wanted(const record& found) const noexcept;

  framing form_;
  byte_offset from_;
  record_number from_record_;
  byte_offset position_;
  byte_offset fed_;

  std::optional<wire::batches_view> batches_;
  wire::batch_entry entry_; ///< the batch being walked
  byte_view payload_;
  std::optional<wire::tlv_reader> reader_; ///< over payload_; nothing between batches
  bool numbered_ = false;

  std::unique_ptr<record_batch_walker> record_batch_; ///< made for the first one
  bool in_record_batch_ = false;
  bool waits_ = false; ///< the batch that was taken waits for the memory of the previous one
  bool lent_ = false;  ///< records point into that

  std::vector<std::byte> stream_; ///< not yet told, from stream_at_ on
  std::size_t stream_used_ = 0;   ///< of it, told already
  byte_offset stream_at_;
};

} // namespace lance::client
