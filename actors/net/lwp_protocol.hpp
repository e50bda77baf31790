// LWP as a protocol of clients: frames in, batches and requests to the node, acknowledgements and
// replies out.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "actors/net/connection.hpp"
#include "actors/net/forwarded_batches.hpp"
#include "actors/net/frame_assembler.hpp"
#include "actors/net/protocol.hpp"
#include "runtime/formats_in_use.hpp"

namespace lance::wire {
struct mirror_topic;
}

namespace lance::actors {

class lwp_protocol final : public client_protocol {
 public:
  /// `formats` outlives the protocol. Without it the newest formats may be written.
  lwp_protocol(connection& on, protocol_host& host, assembly_budget& budget,
               const runtime::formats_in_use* formats)
      : line_(on), host_(host), formats_(formats), assembler_(on.client.payload_limit, budget) {}

  bool read(received_bytes& from) override;
  [[nodiscard]] torn torn_request() const noexcept override;
  void encode_replies() override;
  void tick() override;
  void settled(std::span<const ingest_outcome> outcomes) override;
  bool relay(std::uint64_t ticket, std::vector<std::byte> frame) override;
  void answer(const control_reply& reply) override;
  void answer(fetched_partitions what) override;

 private:
  bool dispatch(received_bytes& from);
  bool dispatch_ingest(received_bytes& from);
  [[nodiscard]] result<std::optional<wire::kafka::batch_head>>
  judge_records(wire::frame_header& header, reply_slot& slot);
  bool ingest(const incoming_batch& batch, received_bytes& from);
  bool dispatch_request();
  bool refuse_too_large();
  void end_unreadable();
  [[nodiscard]] bool settle_keepalives();
  void answer_keepalive();
  enum class quota : std::uint8_t { within, held, refused };
  [[nodiscard]] quota ask_quota();
  [[nodiscard]] client_frame frame() const noexcept {
    return {assembler_.header(), assembler_.kind(), assembler_.pieces(), line_.client.producer};
  }
  /// Returns true if the node itself is the client, and acts for no other one.
  [[nodiscard]] bool is_own_node() const noexcept;
  /// Returns true if the frame has a batch that the node's own mirror has copied.
  [[nodiscard]] bool is_mirrored(const wire::frame_header& header) const noexcept;
  /// Returns the row of a log that stores no client's batch now, or null.
  [[nodiscard]] const wire::mirror_topic* refusing_mirror(log_id log) const;
  bool encode(const reply_slot& slot);
  /// Notes an error reply to the request in hand for the list of clients.
  void note_error(std::string_view text, std::optional<log_id> log = {});
  void send(std::vector<std::byte> frame);
  void answer_older(runtime::message_ref<read_reply> reply);

  connection& line_;
  protocol_host& host_;
  const runtime::formats_in_use* formats_;
  frame_assembler assembler_;
  /// Batches for one log that follow each other within a read().
  struct batch_run {
    log_id log;
    batch_route route;
    frames* to = nullptr;         ///< where the last one went
    bool refuses_clients = false; ///< The log is a mirror that stores no client's batch now.
  };
  std::optional<batch_run> run_;
  bool published_ = true; // it may be a client of LWP v1, which understands fewer answers
  bool held_ = false;     // the assembler's current frame could not be handed on yet
  bool paid_ = false;     // and its quota has been taken
  std::optional<wire::kafka::batch_head> judged_; // of that frame, which is decompressed only once
  std::uint64_t quota_wait_ms_ = 0;
  unsigned keepalives_left_ = keepalives_at_once; // that are answered at once
  unsigned keepalives_owed_ = 0;                  // that are answered by and by
  forwarded_batches forwarded_;
};

/// Returns null if no frame of LWP begins with this byte.
[[nodiscard]] std::unique_ptr<client_protocol>
begin_lwp_with_formats(std::byte first, connection& on, protocol_host& host,
                       assembly_budget& budget, const runtime::formats_in_use* formats);
/// The protocol_factory of a node that speaks LWP alone.
[[nodiscard]] std::unique_ptr<client_protocol>
begin_lwp(std::byte first, connection& on, protocol_host& host, assembly_budget& budget);

} // namespace lance::actors
