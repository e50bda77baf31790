// A client without a login asks with Hello at which issuers a person can sign on (protocol.md).
// The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::wire {

/// A Hello with this feature is answered with an issuer_list instead of a hello_reply.
inline constexpr std::string_view issuers_feature = "issuers";

struct issuer_parameter {
  std::string name{};
  std::string value{};
};

struct sign_on_issuer {
  std::string url{};
  std::string client_id{};
  std::string scopes{};
  std::vector<issuer_parameter> parameters{};
  std::optional<std::string> client_secret{};
  static void layout(auto& self, auto& io) {
    io("url", self.url, {.required = true});
    io("client_id", self.client_id, {.required = true});
    io("client_secret", self.client_secret, {.sparse = true});
    io("scopes", self.scopes);
    io.dictionary("parameters", self.parameters);
  }
};

struct issuer_list {
  std::vector<sign_on_issuer> issuers{};
  static void layout(auto& self, auto& io) { io("issuers", self.issuers, {.required = true}); }
};

[[nodiscard]] std::string encode(const issuer_list& list);
/// Errors: invalid_request, also for the hello_reply of a server that does not know the feature.
[[nodiscard]] result<issuer_list> decode_issuer_list(byte_view payload);

} // namespace lance::wire
