#include "actors/ops/http_reader.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace lance::actors {

namespace {

/// The size of a chunk with its extensions, or one field of a trailer, may be so long.
constexpr std::size_t chunk_line_bytes_max = 1024;

char small(char c) noexcept {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}

bool same_word(std::string_view a, std::string_view b) noexcept {
  return std::ranges::equal(a, b, [](char x, char y) { return small(x) == small(y); });
}

std::string_view trimmed(std::string_view text) noexcept {
  constexpr std::string_view blanks = " \t";
  const auto begin = text.find_first_not_of(blanks);
  return begin == std::string_view::npos
             ? std::string_view{}
             : text.substr(begin, text.find_last_not_of(blanks) - begin + 1);
}

// RFC 9110, 5.6.2: what methods and field names are made of.
bool token(std::string_view text) noexcept {
  static constexpr std::string_view marks = "!#$%&'*+-.^_`|~";
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (c >= '0' && c <= '9') || (small(c) >= 'a' && small(c) <= 'z') ||
           marks.find(c) != std::string_view::npos;
  });
}

// One of several words behind commas.
bool names(std::string_view list, std::string_view word) noexcept {
  while (!list.empty()) {
    const auto comma = std::min(list.find(','), list.size());
    if (same_word(trimmed(list.substr(0, comma)), word))
      return true;
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  return false;
}

// The next line, without its end, which is taken off as well.
std::string_view next_line(std::string_view& text) noexcept {
  const auto end = text.find('\n');
  auto line = text.substr(0, end);
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  if (line.ends_with('\r'))
    line.remove_suffix(1);
  return line;
}

// Where the head ends: behind its first empty line; 0: not yet.
std::size_t end_of_head(std::string_view text, std::size_t from) noexcept {
  for (auto at = text.find('\n', from); at != std::string_view::npos;
       at = text.find('\n', at + 1)) {
    if (text.substr(at + 1).starts_with('\n'))
      return at + 2;
    if (text.substr(at + 1).starts_with("\r\n"))
      return at + 3;
  }
  return 0;
}

// Takes the text before the next separator, and the separator, off `text`.
std::string_view next_piece(std::string_view& text, std::string_view separators) noexcept {
  const auto piece = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(piece.size() + 1, text.size()));
  return piece;
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      bytes += text[at] == '+' ? ' ' : text[at];
      continue;
    }
    const auto* digits = text.data() + at + 1;
    unsigned char value = 0;
    if (text.size() - at < 3 || std::from_chars(digits, digits + 2, value, 16).ptr != digits + 2)
      return std::nullopt;
    bytes += static_cast<char>(value);
    at += 2;
  }
  return bytes;
}

/// The token of an issuer may be longer than all other headers together.
std::size_t head_bytes_max_of(std::string_view head) noexcept {
  constexpr std::size_t token_bytes_max = std::size_t{60} * 1024;
  const bool has_token =
      head.size() > http_head_bytes_max &&
      head.substr(0, http_head_bytes_max).find("earer ey") != std::string_view::npos;
  return http_head_bytes_max + (has_token ? token_bytes_max : 0);
}

} // namespace

std::string http_lower_case(std::string_view text) {
  std::string lower{text};
  std::ranges::transform(lower, lower.begin(), small);
  return lower;
}

std::optional<http_parameters> parse_query(std::string_view query) {
  http_parameters parameters;
  while (!query.empty()) {
    auto pair = next_piece(query, "&");
    auto name = percent_decoded(next_piece(pair, "="));
    auto value = percent_decoded(pair);
    if (!name || !value)
      return std::nullopt;
    parameters[*std::move(name)] = *std::move(value);
  }
  return parameters;
}

// By default, nginx adds no field that names a proxy, but sends HTTP/1.0 with `Connection: close`.
// A script that writes HTTP/1.0 has no need of that field, because the version implies it.
bool http_message::shows_proxy() const {
  return forwarded || (version_1_0 && !field("Connection").empty()) ||
         !field("X-Forwarded-Proto").empty() || !field("X-Forwarded-Host").empty();
}

std::string http_message::field(std::string_view name) const {
  std::string values;
  for (std::string_view left = fields; !left.empty();)
    if (auto line = next_line(left); same_word(next_piece(line, ":"), name))
      values.append(values.empty() ? "" : ", ").append(trimmed(line));
  return values;
}

std::vector<std::string> http_message::cookies(std::string_view name) const {
  const auto all = field("Cookie");
  std::vector<std::string> values;
  for (std::string_view left = all; !left.empty();)
    if (auto pair = trimmed(next_piece(left, ";,")); next_piece(pair, "=") == name)
      values.emplace_back(pair);
  return values;
}

bool http_reader::refuse(int status) noexcept {
  refusal_ = status;
  return false;
}

http_reader::progress http_reader::look() {
  if (refusal_ != 0)
    return progress::refused;
  if (!in_body_) {
    // One empty line ahead of a request is what is left of the body before it (RFC 9112, 2.2).
    if (looked_ == 0 && bytes_.starts_with("\r\n"))
      bytes_.erase(0, 2);
    const auto end = end_of_head(bytes_, looked_);
    const auto head_bytes_max = head_bytes_max_of(bytes_);
    if (end == 0 && bytes_.size() <= head_bytes_max) {
      looked_ = bytes_.size() < 2 ? 0 : bytes_.size() - 2; // the end may lie across two pieces
      return progress::more;
    }
    message_ = {};
    body_bytes_ = 0;
    length_said_ = waits_for_word_ = false;
    if (end == 0 || end > head_bytes_max) {
      refuse(431);
      return progress::refused;
    }
    if (!read_head(std::string_view{bytes_}.substr(0, end)))
      return progress::refused;
    bytes_.erase(0, end);
    looked_ = 0;
    in_body_ = true;
    const bool chunked = chunk_ != chunk_part::none;
    if (body_bytes_ > body_bytes_max())
      skip_body();
    else if (waits_for_word_ && (chunked ? bytes_.empty() : bytes_.size() < body_bytes_))
      return progress::wants_to_say;
  }
  if (chunk_ != chunk_part::none)
    return read_chunks();
  return bytes_.size() < body_bytes_ ? progress::more : progress::whole;
}

std::uint64_t http_reader::body_bytes_max() const noexcept {
  const bool of_api = message_.path.find("/api/") != std::string::npos;
  return of_api ? http_api_body_bytes_max : http_body_bytes_max;
}

void http_reader::skip_body() noexcept {
  message_.body.clear();
  message_.body_skipped = true;
  message_.keeps = false;
  body_bytes_ = 0;
  chunk_ = chunk_part::none;
}

// Unlike the lines of a head, those of chunks must end with CR LF. A proxy in front could otherwise
// see the end of the body at another place.
http_reader::progress http_reader::read_chunks() {
  while (chunk_ != chunk_part::none) {
    if (chunk_ == chunk_part::data) {
      if (bytes_.size() < body_bytes_)
        return progress::more;
      message_.body.append(bytes_, 0, body_bytes_);
      bytes_.erase(0, std::exchange(body_bytes_, 0));
      chunk_ = chunk_part::data_end;
    }
    const auto end = bytes_.find('\n');
    if (end == std::string::npos && bytes_.size() <= chunk_line_bytes_max)
      return progress::more;
    if (end > chunk_line_bytes_max || bytes_.find('\r') + 1 != end || end == 0 ||
        !read_chunk_line(std::string_view{bytes_}.substr(0, end - 1))) {
      refuse(400);
      return progress::refused;
    }
    bytes_.erase(0, end + 1);
  }
  return progress::whole;
}

bool http_reader::read_chunk_line(std::string_view line) {
  if (chunk_ == chunk_part::data_end) {
    chunk_ = chunk_part::size;
    return line.empty();
  }
  if (chunk_ == chunk_part::trailer) { // No field of a trailer counts.
    if (line.empty())
      chunk_ = chunk_part::none;
    return true;
  }
  const auto digits = trimmed(line.substr(0, line.find(';')));
  const auto* end = digits.data() + digits.size();
  const auto [at, fault] = std::from_chars(digits.data(), end, body_bytes_, 16);
  if (fault != std::errc{} || at != end)
    return false;
  chunk_ = body_bytes_ == 0 ? chunk_part::trailer : chunk_part::data;
  if (body_bytes_ > body_bytes_max() - message_.body.size())
    skip_body();
  return true;
}

http_message http_reader::take() {
  message_.body.append(bytes_, 0, body_bytes_);
  bytes_.erase(0, body_bytes_);
  in_body_ = false;
  return std::exchange(message_, {});
}

bool http_reader::read_head(std::string_view head) {
  if (!read_request_line(next_line(head)))
    return false;
  message_.fields = head;
  for (auto line = next_line(head); !line.empty(); line = next_line(head))
    if (!read_field(line))
      return false;
  return true;
}

bool http_reader::read_request_line(std::string_view line) {
  const auto method = line.substr(0, line.find(' '));
  const auto version = line.substr(std::min(line.size(), line.rfind(' ')));
  if (!token(method) || method.size() + version.size() >= line.size())
    return refuse(400);
  auto target = line.substr(method.size() + 1, line.size() - method.size() - 1 - version.size());
  if (!version.starts_with(" HTTP/") || version.size() != 9)
    return refuse(400);
  if (!version.starts_with(" HTTP/1."))
    return refuse(505);
  if (target.empty() || target.find(' ') != std::string_view::npos)
    return refuse(400);
  for (const std::string_view scheme : {"http://", "https://"})
    if (target.size() > scheme.size() && same_word(target.substr(0, scheme.size()), scheme)) {
      target.remove_prefix(scheme.size());
      const auto end = std::min(target.find_first_of("/?#"), target.size());
      message_.host = target.substr(0, end);
      target.remove_prefix(end);
      if (!target.starts_with('/'))
        target = "/";
    }
  message_.method = method;
  target = target.substr(0, target.find('#'));
  message_.path = next_piece(target, "?");
  message_.query = target;
  message_.version_1_0 = version.ends_with('0');
  message_.keeps = !message_.version_1_0;
  return true;
}

bool http_reader::read_field(std::string_view line) {
  const auto colon = line.find(':');
  const auto name = line.substr(0, colon);
  if (colon == std::string_view::npos || !token(name))
    return refuse(400);
  const auto value = trimmed(line.substr(colon + 1));
  const auto is = [name](std::string_view what) { return same_word(name, what); };
  if (is("Host")) {
    if (message_.host.empty())
      message_.host = value;
  } else if (is("Authorization")) {
    message_.authorization = value;
  } else if (is("Origin")) {
    message_.origin = value;
  } else if (is("Sec-Fetch-Site")) {
    message_.fetch_site = value;
  } else if (is("Forwarded") || is("Via") || is("X-Forwarded-For") || is("X-Real-IP")) {
    message_.forwarded = true;
  } else if (is("Connection")) {
    if (names(value, "close"))
      message_.keeps = false;
    else if (names(value, "keep-alive"))
      message_.keeps = true;
  } else if (is("Expect")) {
    waits_for_word_ = same_word(value, "100-continue");
  } else if (is("Transfer-Encoding")) {
    if (!same_word(value, "chunked") || length_said_ || chunk_ != chunk_part::none ||
        message_.version_1_0)
      return refuse(400);
    chunk_ = chunk_part::size;
  } else if (is("Content-Length")) {
    std::uint64_t bytes = 0;
    const auto* end = value.data() + value.size();
    const auto [at, fault] = std::from_chars(value.data(), end, bytes);
    if (fault != std::errc{} || at != end || (length_said_ && bytes != body_bytes_) ||
        chunk_ != chunk_part::none)
      return refuse(400);
    body_bytes_ = bytes;
    length_said_ = true;
  }
  return true;
}

} // namespace lance::actors
