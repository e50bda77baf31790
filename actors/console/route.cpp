#include "actors/console/route.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "actors/auth/authorizer.hpp"
#include "runtime/shell_word.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors::console {

namespace {

void quote_long_integers(json& value) {
  constexpr std::int64_t exact_max = (std::int64_t{1} << 53) - 1; // JavaScript rounds beyond it.
  if (value.is_structured())
    for (auto& each : value)
      quote_long_integers(each);
  else if (value.is_number_integer() && std::abs(value.get<double>()) > double{exact_max})
    value = value.dump();
}

} // namespace

bool request::may(const cluster::needed_right& right, std::string_view name) const {
  return authorizer{*book, who}.has(right, name);
}

std::optional<std::string> request::text(std::string_view name) const {
  if (const auto found = query.find(name); found != query.end())
    return found->second;
  const auto found = body.find(std::string{name});
  if (found == body.end() || found->is_null())
    return std::nullopt;
  return found->is_string() ? found->get<std::string>() : found->dump();
}

client::outcome<std::string> request::required(std::string_view name) const {
  if (auto given = text(name))
    return *std::move(given);
  return bad_request("the parameter '" + std::string{name} + "' must be given");
}

client::outcome<std::uint64_t> request::number(std::string_view name,
                                               std::optional<std::uint64_t> fallback,
                                               std::uint64_t most) const {
  const auto given = required(name);
  if (!given && fallback)
    return *fallback;
  if (!given)
    return tl::unexpected{given.error()};
  std::uint64_t value = 0;
  const auto* end = given->data() + given->size();
  const auto [at, fault] = std::from_chars(given->data(), end, value);
  if (fault != std::errc{} || at != end || value > most)
    return bad_request("the parameter '" + std::string{name} + "' must be an integer from 0 to " +
                       std::to_string(most));
  return value;
}

bool request::flag(std::string_view name) const {
  const auto given = text(name);
  return given && given != "false" && given != "0";
}

std::string request::command(std::span<const std::string> words) const {
  std::string line = "lnc";
  for (const auto& each : words)
    line += ' ' + runtime::shell_word(each);
  return addressed(line);
}

std::string request::command(std::initializer_list<std::string> words) const {
  return command(std::span{words.begin(), words.size()});
}

std::string request::addressed(std::string_view line) const {
  constexpr std::string_view program = "lnc ";
  constexpr std::string_view piped = "| lnc ";
  // The input of lnc may come from a pipe. A bar that a quote follows may be part of a name.
  auto at = line.starts_with(program) ? program.size() : std::string_view::npos;
  if (const auto bar = line.rfind(piped); at == std::string_view::npos &&
                                          bar != std::string_view::npos &&
                                          line.find('\'', bar) == std::string_view::npos)
    at = bar + piped.size();
  std::string whole{line};
  if (at != std::string_view::npos && !lnc_options.empty())
    whole.insert(at, lnc_options + ' ');
  return runtime::safe_to_paste(whole) ? whole : std::string{};
}

http_answer json_answer(json body, int status) {
  quote_long_integers(body);
  return {.status = status, .body = wire::dump(body)};
}

http_answer download_answer(std::string_view file_name, std::string bytes) {
  std::string name{file_name};
  std::ranges::replace_if(
      name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '.' && c != '-'; }, '_');
  return {200,
          "application/octet-stream",
          std::move(bytes),
          {{"Content-Disposition", "attachment; filename=\"" + name + '"'}}};
}

tl::unexpected<client::failure> bad_request(std::string reason) {
  return client::refuse(errc::invalid_request, std::move(reason));
}

} // namespace lance::actors::console
