// Text of users in commands that an operator copies into a shell.
#pragma once

#include <string>
#include <string_view>

namespace lance::runtime {

/// One word of a POSIX shell that means exactly this text, in quotes where it needs them.
[[nodiscard]] std::string shell_word(std::string_view text);

} // namespace lance::runtime
