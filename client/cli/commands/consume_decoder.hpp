// The decoder serves `lnc consume --decode`. A record that cannot be decoded is printed as it is
// and reported. A registry that fails for --timeout ends the command in front of the record.
// A key that cannot be decoded is no failure, because a binary key can look like a schema id.
// A warning about a decoded record is reported too, and does not change the exit code.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/cli/output/context.hpp"
#include "client/records/decoded_record.hpp"
#include "client/records/record.hpp"
#include "client/schemas/registry.hpp"

namespace lance::client::cli {

class consume_decoder {
 public:
  /// Keys are decoded only if they are printed or searched.
  consume_decoder(const context& shared, schemas::registry_options options, std::string topic,
                  bool with_keys)
      : shared_(shared), registry_(std::move(options)), topic_(std::move(topic)),
        with_keys_(with_keys) {}

  /// Returns nothing after an interrupt, and ever after the registry has failed. The function calls
  /// `waiting` five times a second while it waits for the registry.
  [[nodiscard]] std::optional<decoded_record> decode(record one,
                                                     const std::function<void()>& waiting = {});
  /// Reports the error and the warning of a record, if it has them.
  void report(std::uint32_t partition, const record& one, const decoded_record& decoded);
  /// Reports the failures, and returns the exit code of a command that has ended with `code`.
  [[nodiscard]] exit_code finish(exit_code code) const;

 private:
  const context& shared_;
  schemas::registry registry_;
  const std::string topic_;
  const bool with_keys_;
  std::optional<failure> failure_;
  std::uint64_t undecoded_ = 0;
  std::uint64_t warned_ = 0;
  std::uint64_t undecoded_keys_ = 0;
  std::string first_key_error_;
};

} // namespace lance::client::cli
