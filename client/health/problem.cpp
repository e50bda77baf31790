#include "client/health/problem.hpp"

#include <algorithm>
#include <cctype>

#include "runtime/shell_word.hpp"

namespace lance::client {

void affected_names::shorten() {
  constexpr std::size_t names_max = 10;
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  total = std::max(total, names.size());
  names.resize(std::min(names.size(), names_max));
}

problem problem_of(std::string_view kind, const std::string& subject) {
  const auto& row = wire::problem_kind_of(kind);
  problem made{.kind = std::string{kind}, .title = title_of(row, subject), .subject = subject};
  if (row.word.empty()) // Only a newer node knows the kind, and it stays a warning.
    made.title = "A node reports " + made.kind + (subject.empty() ? "" : " for " + subject);
  else
    made.severity = row.severity;
  if (!row.command.line.empty())
    made.commands.push_back(command_of(row, subject));
  return made;
}

std::string title_of(const wire::problem_kind& row, const std::string& subject) {
  std::string title{row.title};
  if (const auto at = title.find('@'); at != std::string::npos)
    title.replace(at, 1, subject);
  return capitalized(std::move(title));
}

suggested_command command_of(const wire::problem_kind& row, std::string_view name) {
  constexpr std::string_view program = "lnc ";
  const auto line = row.command.line;
  const auto at = line.find(" @");
  if (at == std::string_view::npos)
    return {std::string{row.command.label}, std::string{line}};
  return {std::string{row.command.label},
          lnc_line(line.substr(program.size(), at - program.size()), name,
                   std::string{line.substr(std::min(line.size(), at + 3))})};
}

std::string capitalized(std::string text) {
  if (!text.empty() && !text.starts_with("lnc "))
    text[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(text[0])));
  return text;
}

std::string as_sentence(const std::string& text) {
  return capitalized(text.empty() || text.ends_with('.') ? text : text + ".");
}

void make_safe_to_paste(problem& shown) {
  const auto withheld = std::erase_if(shown.commands, [](const suggested_command& each) {
    return !runtime::safe_to_paste(each.command);
  });
  for (auto* text : {&shown.title, &shown.cause, &shown.remedy})
    *text = runtime::without_controls(*text);
  for (auto& each : shown.commands)
    each.label = runtime::without_controls(each.label);
  if (withheld > 0)
    shown.remedy += " No command is proposed for a name with control characters or invalid UTF-8.";
}

std::string lnc_line(std::string_view verb, std::string_view name, const std::string& options) {
  return runtime::lnc_command(verb, name, options);
}

std::string topic_option(std::string_view topic) {
  return runtime::looks_like_option(topic) ? runtime::lnc_option("--topic", topic)
                                           : "-t " + runtime::shell_word(topic);
}

std::string and_more(const std::string& first, std::size_t count) {
  return count > 1 ? first + " and " + std::to_string(count - 1) + " more" : first;
}

} // namespace lance::client
