// The functions turn the records of the model into stored payloads, and back.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "wire/batch_commands.hpp"
#include "wire/kafka/expander.hpp"

namespace lance::sim {

struct keyed_record {
  std::optional<char> key{};
  std::optional<std::string> value{}; ///< A tombstone has no value, and a marker no key either.
  friend bool operator==(const keyed_record&, const keyed_record&) = default;

  [[nodiscard]] bool is_marker() const noexcept { return !key && !value; }
};

struct keyed_batch {
  std::vector<keyed_record> records{};
  std::uint64_t producer = 0; ///< Only the batches and markers of transactions have a producer.
  bool commits = false;
  record_number deletes_before{};
  std::uint64_t append_ns = 0;
};

/// LWP has no tombstones, so each record has a value.
[[nodiscard]] std::vector<std::byte> lwp_payload(const keyed_batch& batch);
/// The batch has the codec even if that makes it longer.
[[nodiscard]] std::vector<std::byte> kafka_payload(const keyed_batch& batch,
                                                   wire::kafka::codec with);

/// Returns the records by their numbers, and none of a blank batch. The error is bad_format.
[[nodiscard]] result<std::map<std::uint64_t, keyed_record>>
records_in(const wire::batch_entry& entry, byte_view payload);

} // namespace lance::sim
