// The functions read the XML and the times that S3 and STS send. They trust no byte, and any thread
// may call them. The first call loads expat.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/remote/s3_signer.hpp"
#include "cluster/remote/object_store.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

/// A page has 1,000 keys of up to 1,024 bytes, which their encoding may triple.
inline constexpr std::uint64_t s3_xml_bytes_max = 4 * MiB;

/// Returns an empty text, or a sentence that names the package to install.
[[nodiscard]] std::string why_no_expat();

/// Reads an answer to ListObjectsV2, and takes `bucket_prefix` off its keys. The error is a phrase
/// that says what is wrong.
[[nodiscard]] tl::expected<cluster::store_answer, std::string>
parse_listing(std::string_view xml, std::string_view bucket_prefix,
              const cluster::list_query& query);

/// The texts are as the store has sent them, and empty if it has not.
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
/// Reads an answer to AssumeRoleWithWebIdentity. The keys are empty for any other text.
[[nodiscard]] issued_keys parse_assumed_role(std::string_view xml);

/// Both functions return seconds since the epoch: of `2024-05-24T10:00:00.000Z` with any zone, and
/// of `Fri, 24 May 2024 10:00:00 GMT`.
[[nodiscard]] std::optional<std::int64_t> seconds_of_iso_time(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> seconds_of_http_date(std::string_view text);

/// Returns the number if the text has decimal digits and nothing else.
[[nodiscard]] std::optional<std::uint64_t> decimal_in(std::string_view text) noexcept;

/// Replaces each occurrence of a secret, which a server may quote in its message.
[[nodiscard]] std::string with_secret_hidden(std::string text, std::string_view secret);

} // namespace lance::actors
