#include "actors/ops/http_answer.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

namespace lance::actors {

namespace {

struct http_status {
  int number;
  std::string_view phrase;
  std::string_view error = "internal";
};

constexpr http_status http_statuses[] = {
    {200, "OK"},
    {304, "Not Modified"},
    {307, "Temporary Redirect"},
    {400, "Bad Request", "bad_request"},
    {401, "Unauthorized", "unauthorized"},
    {403, "Forbidden", "forbidden"},
    {404, "Not Found", "not_found"},
    {405, "Method Not Allowed", "method_not_allowed"},
    {408, "Request Timeout", "request_timeout"},
    {409, "Conflict", "conflict"},
    {411, "Length Required", "bad_length"},
    {413, "Content Too Large", "request_too_large"},
    {414, "URI Too Long", "request_too_large"},
    {415, "Unsupported Media Type", "unsupported_media_type"},
    {429, "Too Many Requests", "throttled"},
    {431, "Request Header Fields Too Large", "request_too_large"},
    {503, "Service Unavailable", "unavailable"},
    {505, "HTTP Version Not Supported", "http_version_not_supported"},
};

http_status find_http_status(int number) {
  const auto* found = std::ranges::find(http_statuses, number, &http_status::number);
  return found != std::end(http_statuses) ? *found : http_status{number, "Internal Server Error"};
}

} // namespace

http_answer answer_error(int status) {
  return {.status = status,
          .body = R"({"error":")" + std::string{find_http_status(status).error} + "\"}"};
}

http_answer answer_refusal(int status, std::string_view reason) {
  const nlohmann::ordered_json body{{"error", find_http_status(status).error}, {"reason", reason}};
  return {.status = status,
          .body = body.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace)};
}

std::string response_text(const http_answer& answer, bool keep_alive, bool with_body) {
  auto text = "HTTP/1.1 " + std::to_string(answer.status) + " ";
  text += find_http_status(answer.status).phrase;
  const auto add = [&text](std::string_view name, std::string_view value) {
    text.append("\r\n").append(name).append(": ");
    for (const char c : value)
      text += static_cast<unsigned char>(c) < ' ' || c == '\x7f' ? ' ' : c;
  };
  const auto add_default = [&](std::string_view name, std::string_view value) {
    if (std::ranges::none_of(answer.headers, [&](const auto& each) { return each.first == name; }))
      add(name, value);
  };
  add("Content-Type", answer.content_type);
  if (answer.status != 304)
    add("Content-Length", std::to_string(answer.body.size()));
  add_default("Cache-Control", "no-store");
  add("Connection", keep_alive ? "keep-alive" : "close");
  if (answer.status == 405)
    add_default("Allow", "GET, HEAD");
  if (answer.status == 401)
    add("WWW-Authenticate", "Bearer");
  for (const auto& [name, value] : answer.headers)
    add(name, value);
  text.append("\r\n\r\n");
  if (with_body)
    text.append(answer.body);
  return text;
}

} // namespace lance::actors
