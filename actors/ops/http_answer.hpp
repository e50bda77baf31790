// An HTTP answer as a handler returns it. The port adds the status line and the framing.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lance::actors {

struct http_answer {
  int status = 200;
  std::string_view content_type = "application/json"; ///< The text is a literal.
  std::string body;
  /// The port writes a blank for each control character of a value.
  std::vector<std::pair<std::string_view, std::string>> headers = {};
};

/// Returns {"error": the status as a word}.
[[nodiscard]] http_answer answer_error(int status);
/// Returns {"error": the status as a word, "reason": a sentence for the operator}.
[[nodiscard]] http_answer answer_refusal(int status, std::string_view reason);

/// Returns the bytes that the client receives.
[[nodiscard]] std::string response_text(const http_answer& answer, bool keep_alive, bool with_body);

} // namespace lance::actors
