#include "client/cli/input/password_text.hpp"

#include <algorithm>

#include <unistd.h>

#include "client/cli/input/plain_file.hpp"
#include "runtime/types.hpp"

namespace lance::client::cli {

// Editors and `echo` add blank lines. Quotes and inner blanks may be a part of the password.
runtime::text_or_cause password_in(std::string text, const std::string& source) {
  const auto last_line_end = text.find_first_of("\r\n", text.find_last_not_of(" \t\r\n") + 1);
  text.resize(std::min(text.size(), last_line_end));
  if (text.empty())
    return tl::unexpected{source + " is empty"};
  if (text.find('\n') != std::string::npos)
    return tl::unexpected{source + " has more than one line"};
  if (runtime::trimmed(text) != text)
    return tl::unexpected{source + " begins or ends with a blank: remove it"};
  return text;
}

runtime::text_or_cause password_in_file(const std::string& path) {
  const auto text =
      runtime::read_text_file(path == standard_stream ? "/dev/stdin" : path, 64 * KiB);
  if (!text)
    return tl::unexpected{path + ": " + describe_error(text.error())};
  if (const auto why = runtime::why_no_text(*text); !why.empty())
    return tl::unexpected{path + ": " + std::string{why}};
  return password_in(std::string{runtime::without_mark(*text)}, path);
}

runtime::text_or_cause ask_for_password(const std::string& prompt, const std::string& otherwise) {
  // getpass() reads the controlling terminal, so records may come through a pipe meanwhile.
  const bool has_terminal =
      ::isatty(STDIN_FILENO) == 1 || ::tcgetpgrp(STDERR_FILENO) == ::getpgrp();
  const char* typed = has_terminal ? ::getpass(prompt.c_str()) : nullptr;
  if (typed == nullptr)
    return tl::unexpected{otherwise};
  return password_in(typed, "the password");
}

} // namespace lance::client::cli
