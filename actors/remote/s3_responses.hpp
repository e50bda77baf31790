// Parsers for the XML and timestamps of S3 and STS. All input is untrusted. Thread-safe. The first
// call loads expat.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/remote/s3_signer.hpp"
#include "cluster/remote/object_store.hpp"
#include "runtime/types.hpp"

namespace lance::actors::remote {

/// A page has 1,000 keys of up to 1,024 bytes, which their encoding may triple.
inline constexpr std::uint64_t s3_xml_bytes_max = 4 * MiB;

/// Returns an empty text, or a message that names the package to install.
[[nodiscard]] std::string why_no_expat();

/// Parses a ListObjectsV2 response, and strips `bucket_prefix` from its keys. The error is a phrase
/// for a message.
[[nodiscard]] tl::expected<cluster::remote::store_response, std::string>
parse_listing(std::string_view xml, std::string_view bucket_prefix,
              const cluster::remote::list_query& query);

/// The unsanitized fields of an S3 error response; empty if absent.
struct s3_error {
  std::string code{};
  std::string message{};
  std::string region{};
  std::string endpoint{};
};
[[nodiscard]] s3_error parse_s3_error(std::string_view xml);

struct issued_keys {
  s3_keys keys{};
  std::string expiration{};
};
/// Reads a response to AssumeRoleWithWebIdentity. The keys are empty for any other text.
[[nodiscard]] issued_keys parse_assumed_role(std::string_view xml);

/// Both functions return seconds since the epoch: of `2024-05-24T10:00:00.000Z` with any zone, and
/// of `Fri, 24 May 2024 10:00:00 GMT`.
[[nodiscard]] std::optional<std::int64_t> seconds_of_iso_time(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> seconds_of_http_date(std::string_view text);

/// Returns the number if the text has decimal digits and nothing else.
[[nodiscard]] std::optional<std::uint64_t> decimal_in(std::string_view text) noexcept;

/// Replaces each occurrence of a secret, which a server may quote in its message.
[[nodiscard]] std::string with_secret_hidden(std::string text, std::string_view secret);

} // namespace lance::actors::remote
