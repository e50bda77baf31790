// Which records a tee copies: those of some keys, and of these a sample. The same records are
// chosen whenever they are read, so that what is sent again is what was sent before. Pure; one
// thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/net/failure.hpp"
#include "client/records/record_batch_walker.hpp"
#include "runtime/bytes.hpp"
#include "runtime/types.hpp"
#include "wire/tee_commands.hpp"

namespace lance::actors {

class tee_filter {
 public:
  /// `sample`: so many of a million.
  explicit tee_filter(std::string key_prefix = {}, std::uint32_t sample = wire::tee_sample_all)
      : key_prefix_(std::move(key_prefix)), sample_(sample) {}

  /// Every record passes: payloads may go as they are.
  [[nodiscard]] bool all() const noexcept {
    return key_prefix_.empty() && sample_ == wire::tee_sample_all;
  }
  /// `at` is where the record begins in its log.
  [[nodiscard]] bool wants(byte_offset at, std::optional<byte_view> key) const noexcept;
  /// Judges a record as a consumer gets it. The records of a sparse batch share an offset, so their
  /// numbers tell them apart.
  [[nodiscard]] bool wants(const client::record& one, bool sparse) const noexcept;

  struct picked {
    byte_view payload; ///< empty: nothing passes. Lives until the next pick()
    std::uint32_t records = 0;
    bool record_batch = false; ///< the payload is a Kafka record batch
  };
  /// What passes of a batch that begins at `at`. A payload that is no sequence of records is one,
  /// without a key.
  [[nodiscard]] picked pick(byte_offset at, byte_view payload, std::uint32_t records);
  /// The same, also of a record batch, which stays one. Errors: corrupt, where one has to be taken
  /// apart and cannot.
  [[nodiscard]] client::outcome<picked> pick(const wire::fetched_batch& batch);

 private:
  [[nodiscard]] client::outcome<picked> pick_records(const wire::fetched_batch& batch);

  std::string key_prefix_;
  std::uint32_t sample_;
  std::vector<std::byte> passed_;
  std::unique_ptr<client::record_batch_walker> record_batch_; ///< made for the first one
};

} // namespace lance::actors
