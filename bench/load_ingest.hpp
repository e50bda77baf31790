// Ingest on one connection: in a closed loop, where a fixed number of frames is in flight and each
// acknowledgement lets the next one go, or at a rate.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "bench/load_connection.hpp"
#include "bench/measured.hpp"
#include "runtime/types.hpp"

namespace lance::bench {

struct ingest_plan {
  std::uint32_t record_bytes = 1024; ///< with the five bytes of its TLV header
  std::uint32_t batch_records = 128; ///< per frame
  std::uint32_t window_frames = 8;   ///< in flight
  std::uint64_t frames = 0;          ///< ends after this many; 0: when the time is over
  /// Frames are due at this rate of payload, and their latency counts from when they were due; 0:
  /// as fast as acknowledgements come. The window bounds what is in flight in either case.
  double mb_per_s = 0;
  std::uint64_t keys = 0; ///< Each Kafka record draws one of so many keys. 0 means no keys.
};

/// The part of the run that counts, on the steady clock.
struct span_ns {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
};

/// Of the counted part.
struct ingest_outcome {
  std::uint64_t frames = 0;
  std::uint64_t payload_bytes = 0;
  std::uint64_t refused = 0; ///< answered by a backpressure frame: not stored
  std::uint64_t sends = 0;   ///< system calls
  latencies acks;            ///< from just before the first byte is handed to the socket, or due
};

struct ingest_answer {
  std::size_t bytes = 0; ///< of the answer itself
  std::uint64_t id = 0;  ///< of the frame; its lower 32 bits at least
  bool stored = false;   ///< else the broker had no room now
};

/// A protocol: `window_frames` prepared frames side by side, equally long, checksums made once.
class ingest_speech {
 public:
  virtual ~ingest_speech() = default;
  ingest_speech(const ingest_speech&) = delete;
  ingest_speech& operator=(const ingest_speech&) = delete;

  /// Gives a frame its id, which no checksum covers.
  virtual void number(std::byte* frame, std::uint64_t id) const = 0;
  /// The first answer; nothing: it is not whole yet. Gives up when it is a refusal.
  [[nodiscard]] virtual std::optional<ingest_answer> next(byte_view received) = 0;

  [[nodiscard]] byte_span frames() noexcept { return frames_; }
  [[nodiscard]] std::size_t frame_bytes() const noexcept { return frames_.size() / window_; }

 protected:
  explicit ingest_speech(const ingest_plan& plan) : window_(plan.window_frames) {}
  void add_frame(byte_view frame) { frames_.insert(frames_.end(), frame.begin(), frame.end()); }

 private:
  std::size_t window_;
  std::vector<std::byte> frames_;
};

/// The values of a frame's records: random, so that nothing on the way can compress them.
[[nodiscard]] std::vector<std::vector<std::byte>> random_values(const ingest_plan& plan,
                                                                std::uint64_t seed);

/// LANCE's own protocol.
[[nodiscard]] std::unique_ptr<ingest_speech> speak_lwp(log_id log, const ingest_plan& plan);

/// Sending numbers a frame and never copies it.
class ingest_loop {
 public:
  ingest_loop(load_connection& connection, std::unique_ptr<ingest_speech> speech,
              const ingest_plan& plan);
  /// Runs until the span ends or the plan's frames are sent, and until all are answered.
  [[nodiscard]] ingest_outcome run(span_ns counted);

 private:
  void send_what_fits();
  void receive_answers();
  void take_answer(const ingest_answer& answer);
  [[nodiscard]] bool may_send_more() const noexcept;
  [[nodiscard]] std::uint64_t due_ns(std::uint64_t frame) const noexcept;

  load_connection& connection_;
  std::unique_ptr<ingest_speech> speech_;
  ingest_plan plan_;
  std::size_t payload_bytes_; // of a frame
  std::size_t frame_bytes_;
  byte_span frames_;
  std::vector<std::uint64_t> sent_ns_; // per slot
  std::vector<std::byte> received_;
  std::size_t received_bytes_ = 0;
  span_ns counted_;
  std::uint64_t began_ns_ = 0;
  std::uint64_t now_ns_ = 0;
  std::uint64_t prepared_ = 0; // frames with an id and a time
  std::uint64_t answered_ = 0;
  std::uint64_t sent_bytes_ = 0;
  ingest_outcome outcome_;
};

} // namespace lance::bench
