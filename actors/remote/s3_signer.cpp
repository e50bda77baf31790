#include "actors/remote/s3_signer.hpp"

#include <array>
#include <cctype>
#include <ctime>

#include "runtime/secret.hpp"

namespace lance::actors::remote {

std::string uri_encoded(std::string_view text, std::string_view kept) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  constexpr std::string_view marks = "-._~";
  std::string encoded;
  for (const char each : text) {
    const auto code = static_cast<unsigned char>(each);
    if (std::isalnum(code) != 0 || marks.find(each) != marks.npos || kept.find(each) != kept.npos)
      encoded += each;
    else
      encoded += {'%', digits[code / 16U], digits[code % 16U]};
  }
  return encoded;
}

std::string encoded_query(const s3_pairs& query) {
  std::string text;
  for (const auto& [name, value] : query)
    text += (text.empty() ? "" : "&") + name + '=' + uri_encoded(value);
  return text;
}

std::vector<std::string> signed_headers(s3_message message, const s3_keys& keys,
                                        const std::string& region, std::int64_t now_s) {
  const std::time_t now = now_s;
  std::tm parts{};
  ::gmtime_r(&now, &parts);
  std::array<char, 32> buffer{};
  const std::string stamp{buffer.data(),
                          std::strftime(buffer.data(), buffer.size(), "%Y%m%dT%H%M%SZ", &parts)};
  message.headers["x-amz-date"] = stamp;
  if (!keys.token.empty())
    message.headers["x-amz-security-token"] = keys.token;

  std::vector<std::string> lines;
  std::string canonical =
      message.method + '\n' + message.path + '\n' + encoded_query(message.query) + '\n';
  std::string names;
  for (const auto& [name, value] : message.headers) {
    lines.push_back(name + ": " + value);
    canonical += name + ':' + value + '\n';
    names += (names.empty() ? "" : ";") + name;
  }
  canonical += '\n' + names + '\n' + message.headers["x-amz-content-sha256"];

  const auto day = stamp.substr(0, 8);
  const auto scope = day + '/' + region + "/s3/aws4_request";
  const auto to_sign = "AWS4-HMAC-SHA256\n" + stamp + '\n' + scope + '\n' +
                       runtime::to_hex(runtime::hash_secret(as_bytes(canonical)));
  auto chain = runtime::hmac_sha_256(as_bytes("AWS4" + keys.secret), day);
  for (const auto link : std::array<std::string_view, 4>{region, "s3", "aws4_request", to_sign})
    chain = runtime::hmac_sha_256(chain, link);
  lines.push_back("authorization: AWS4-HMAC-SHA256 Credential=" + keys.id + '/' + scope +
                  ", SignedHeaders=" + names + ", Signature=" + runtime::to_hex(chain));
  return lines;
}

} // namespace lance::actors::remote
