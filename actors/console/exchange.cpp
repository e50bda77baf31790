#include "actors/console/exchange.hpp"

#include <algorithm>

namespace lance::actors::console {

namespace {

/// The JSON library copies and prints values by recursion, so their depth needs a bound.
constexpr int body_depth_max = 16;

bool is_nested_within(const json& value, int depth) {
  return !value.is_structured() ||
         (depth > 0 && std::all_of(value.begin(), value.end(), [depth](const json& each) {
            return is_nested_within(each, depth - 1);
          }));
}

int http_status_of(errc code) noexcept {
  switch (code) {
  case errc::invalid_name:
  case errc::invalid_request:
  case errc::too_large:
  case errc::offset_out_of_range:
    return 400;
  case errc::not_authenticated:
    return 401;
  case errc::not_authorized:
    return 403;
  case errc::topic_not_found:
  case errc::unknown_member:
    return 404;
  case errc::topic_exists:
  case errc::fenced:
  case errc::rebalancing:
  case errc::unsupported:
    return 409;
  case errc::throttled:
    return 429;
  case errc::read_only:
  case errc::outcome_unknown:
    return 503;
  default:
    return client::is_retriable(code) ? 503 : 500;
  }
}

} // namespace

tl::expected<request, http_answer> read_parameters(const http_message& asked) {
  const auto refuse = [](int status, std::string_view reason) {
    return tl::unexpected{answer_refusal(status, reason)};
  };
  auto query = parse_query(asked.query);
  if (!query)
    return refuse(400, "the query has a % without two hexadecimal digits: write % as %25");
  request made;
  made.query = *std::move(query);
  if (asked.method != "POST")
    return made;
  // A foreign page can send this type only after a CORS preflight, which the console never grants.
  const auto type = http_lower_case(asked.field("Content-Type"));
  if (type.substr(0, type.find_first_of("; ")) != "application/json" ||
      type.find(',') != std::string::npos)
    return refuse(415, "a POST needs the header Content-Type: application/json");
  if (asked.body_skipped)
    return refuse(413, "the body is longer than 64 KiB");
  if (!asked.body.empty())
    made.body = json::parse(asked.body, nullptr, false);
  if (!made.body.is_object() || !is_nested_within(made.body, body_depth_max))
    return refuse(400, "the body is not a JSON object in UTF-8 with at most 16 levels");
  return made;
}

http_answer failure_answer(const client::failure& what) {
  const auto status = http_status_of(what.code);
  auto reason = what.sentence.empty() ? std::string{describe(what.code)} : what.sentence;
  if (reason.find(what.topic) == std::string::npos)
    reason = "topic '" + what.topic + "': " + reason;
  if (wire_code(what.code) == wire_code(errc::internal))
    return answer_refusal(status, reason);
  return json_answer({{"error", http_lower_case(wire_code(what.code))}, {"reason", reason}},
                     status);
}

http_answer asset_answer(const asset& file, const http_message& asked) {
  if (asked.method != "GET" && asked.method != "HEAD")
    return answer_error(404);
  const bool cached = asked.field("If-None-Match").find(file.etag) != std::string::npos;
  return {cached ? 304 : 200,
          file.content_type,
          std::string{cached ? "" : file.bytes},
          {{"ETag", std::string{file.etag}}, {"Cache-Control", "no-cache"}}};
}

http_answer with_security_headers(http_answer answer,
                                  const std::vector<std::string>& token_endpoints) {
  std::string origins = "'self'";
  for (const auto& each : token_endpoints)
    origins += ' ' + each.substr(0, each.find_first_of("/?#", each.find("://") + 3));
  answer.headers.insert(
      answer.headers.end(),
      {{"Content-Security-Policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src " +
            origins + "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
       {"X-Content-Type-Options", "nosniff"},
       {"X-Frame-Options", "DENY"},
       {"Cross-Origin-Resource-Policy", "same-origin"},
       {"Referrer-Policy", "same-origin"}});
  return answer;
}

} // namespace lance::actors::console
