// The functions sign a request with AWS Signature Version 4. They are pure. The signer of libcurl
// 7.88 is not used, because it signs queries wrongly.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace lance::actors::remote {

struct s3_keys {
  std::string id{};
  std::string secret{};
  std::string token{}; ///< Only temporary keys have a token.
};

using s3_pairs = std::map<std::string, std::string>;

struct s3_message {
  std::string method{};
  std::string path{}; ///< URI-encoded, with a leading slash.
  s3_pairs query{};
  /// The names are in lower case. `host` and `x-amz-content-sha256` must be among them.
  s3_pairs headers{};
};

/// Encodes all bytes but the unreserved characters of RFC 3986 and those in `kept`.
[[nodiscard]] std::string uri_encoded(std::string_view text, std::string_view kept = {});
/// Returns `a=1&b=2`, sorted and encoded, which also serves as the body of a form.
[[nodiscard]] std::string encoded_query(const s3_pairs& query);

/// Returns all headers of the request as `name: value`, with date, token and authorization.
[[nodiscard]] std::vector<std::string> signed_headers(s3_message message, const s3_keys& keys,
                                                      const std::string& region,
                                                      std::int64_t now_s);

} // namespace lance::actors::remote
