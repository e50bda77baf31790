// Produces, fetches and deletes records on one simulated node, with the messages of the server's
// network actors. It also plays the transaction coordinator, which admits every batch.
#pragma once

#include <map>

#include <caf/message_handler.hpp>

#include "actors/messages/fetch_messages.hpp"
#include "tests/sim/node/payloads.hpp"
#include "tests/sim/node/shard_process.hpp"

namespace lance::sim {

struct fetch_result {
  std::optional<errc> refusal{};
  std::map<std::uint64_t, keyed_record> records{}; ///< Committed records and markers, by number.
  std::uint64_t next = 0;
  storage::log_place stable_end{}; ///< Without a batch number.
};

class shard_client {
 public:
  using fetch_callback = std::function<void(const fetch_result&)>;

  shard_client(scenario& world, shard_process& process) : world_(world), process_(process) {}

  [[nodiscard]] caf::message_handler handlers();

  /// The log is open. Without a codec the batch has LWP's format.
  void produce(log_id log, keyed_batch batch, std::optional<wire::kafka::codec> codec);
  /// Returns the records of the batch that was produced with this ticket.
  [[nodiscard]] const keyed_batch& produced(std::uint64_t ticket) const {
    return produced_.at(ticket);
  }
  void delete_records(log_id log, record_number before);
  /// Reads committed records, also from a follower. A process that dies never calls `done`.
  void fetch(log_id log, std::uint64_t position, std::uint32_t max_bytes, fetch_callback done);

 private:
  struct open_fetch {
    std::uint64_t position = 0;
    fetch_callback done;
  };

  void await_reply(std::uint64_t ticket, unsigned checks_left);
  void take(const actors::read_reply& reply);
  void decode(const actors::read_reply& reply, std::uint32_t batches, fetch_result& into);
  void coordinate(const actors::node_calls& calls);

  scenario& world_;
  shard_process& process_;
  std::vector<keyed_batch> produced_;
  std::map<std::uint64_t, open_fetch> fetches_;
  std::uint64_t last_fetch_ = 0;
};

} // namespace lance::sim
