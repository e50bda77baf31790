// A request decodes and searches its records with one object of this class, on its worker thread.
#pragma once

#include <cstdint>
#include <string>

#include "actors/console/route.hpp"
#include "client/consumer/record_scan.hpp"

namespace lance::actors::console {

class record_decoding {
 public:
  /// Makes a scan with this query decode its records, while the object lives. A match keeps
  /// `json_bytes` of each JSON text.
  record_decoding(const request& asked, client::scan_query& query, std::size_t json_bytes);
  record_decoding(const record_decoding&) = delete;
  record_decoding& operator=(const record_decoding&) = delete;

  /// Returns how many records a search has passed over by their bytes alone and why, or null.
  [[nodiscard]] json undecoded() const;
  /// Returns how many records with a warning a search has passed over and one warning, or null.
  [[nodiscard]] json warned() const;
  /// Tells whether a search has passed over records that a later search might decode.
  [[nodiscard]] bool incomplete() const noexcept { return incomplete_; }

 private:
  bool inspect(const client::record& one, client::decoded_record& decoded);

  client::schemas::registry* const registry_;
  const std::string topic_;
  const client::record_filter filter_;
  const std::size_t json_bytes_;
  const client::deadline wait_until_;
  const client::deadline decode_until_;
  std::uint64_t undecoded_ = 0;
  std::string reason_;
  std::uint64_t warned_ = 0;
  std::string warning_;
  bool incomplete_ = false;
};

/// Adds the members `schema` and `json` to a key or value, with at most `most` bytes of JSON.
void add_decoded(json& payload, const std::optional<client::decoded_payload>& decoded,
                 std::size_t most);

} // namespace lance::actors::console
