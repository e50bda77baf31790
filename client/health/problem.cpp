#include "client/health/problem.hpp"

#include <algorithm>

#include "runtime/shell_word.hpp"

namespace lance::client {

void affected_names::shorten() {
  constexpr std::size_t names_max = 10;
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  total = std::max(total, names.size());
  names.resize(std::min(names.size(), names_max));
}

std::string lnc_line(std::string_view verb, std::string_view name, const std::string& options) {
  const auto word = " " + runtime::shell_word(name);
  const auto rest = options.empty() ? "" : " " + options;
  return "lnc " + std::string{verb} + (name.starts_with('-') ? rest + " --" + word : word + rest);
}

std::string topic_option(std::string_view topic) {
  return (topic.starts_with('-') ? "--topic=" : "-t ") + runtime::shell_word(topic);
}

std::string and_more(const std::string& first, std::size_t count) {
  return count > 1 ? first + " and " + std::to_string(count - 1) + " more" : first;
}

} // namespace lance::client
