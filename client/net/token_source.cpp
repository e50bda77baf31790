#include "client/net/token_source.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <mutex>

#include <nlohmann/json.hpp>

#include "client/records/text.hpp"
#include "runtime/saved_text.hpp"

namespace lance::client {

namespace {

constexpr std::size_t token_file_bytes_max = 65'536;

/// The client does not verify the token, because it only wants to know when to replace it.
std::optional<double> expiry_s_of_jwt(std::string_view token) {
  if (std::ranges::count(token, '.') != 2)
    return std::nullopt;
  const auto begin = token.find('.') + 1;
  std::string claims{token.substr(begin, token.rfind('.') - begin)};
  std::ranges::replace(claims, '-', '+');
  std::ranges::replace(claims, '_', '/');
  claims.append((4 - claims.size() % 4) % 4, '=');
  const auto bytes = parse_base64(claims);
  if (!bytes)
    return std::nullopt;
  const auto parsed = nlohmann::json::parse(as_text(*bytes), nullptr, false);
  const auto expiry = parsed.find("exp");
  if (expiry == parsed.end() || !expiry->is_number())
    return std::nullopt;
  return expiry->get<double>();
}

} // namespace

outcome<std::string> read_token_file(const std::string& path) {
  const auto no_token = [&path](const std::string& why) {
    return refuse(errc::bad_config, path + ": " + why);
  };
  const auto bytes =
      runtime::read_text_file(path == "-" ? "/dev/stdin" : path, token_file_bytes_max);
  if (!bytes)
    return no_token("cannot read a token: " + describe_error(bytes.error()));
  if (const auto why = runtime::why_no_text(*bytes); !why.empty())
    return no_token("cannot read a token: " + std::string{why});
  auto text = runtime::without_mark(*bytes);
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    auto line = runtime::trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.front() == '#')
      continue;
    line = runtime::plain_value(line);
    if (line.starts_with('{'))
      return no_token("the file contains JSON: save only the token, as 'lnc token create' prints "
                      "it without --json");
    if (!line.empty())
      return std::string{line};
  }
  return no_token("cannot read a token: the file is empty or has only comments");
}

token_function token_from_file(std::string path) {
  struct previous_token {
    std::mutex guard;
    std::string text;
  };
  return [file = std::move(path),
          previous = std::make_shared<previous_token>()]() -> outcome<std::string> {
    const std::scoped_lock lock{previous->guard};
    std::error_code ignored;
    if (previous->text.empty() ||
        (file != "-" && std::filesystem::is_regular_file(file, ignored))) {
      auto token = read_token_file(file);
      if (token)
        previous->text = *std::move(token);
      else if (previous->text.empty())
        return token;
    }
    return previous->text;
  };
}

std::optional<std::chrono::milliseconds>
time_until_next_login(std::string_view token, std::chrono::milliseconds unix_time) {
  constexpr double shortest_ms = 1'000;
  constexpr double longest_ms = 1'800'000; // A server ends each login after an hour.
  // A server has accepted a token that seems expired, so the clock of this machine is ahead.
  constexpr std::chrono::seconds with_wrong_clock{10};
  const auto expiry_s = expiry_s_of_jwt(token);
  if (!expiry_s)
    return std::nullopt;
  const auto left_ms = *expiry_s * 1000 - static_cast<double>(unix_time.count());
  if (left_ms <= 0)
    return with_wrong_clock;
  return std::chrono::milliseconds{
      static_cast<std::int64_t>(std::clamp(left_ms / 2, shortest_ms, longest_ms))};
}

} // namespace lance::client
