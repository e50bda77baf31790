// Reads the passwords of a manifest's users. No message contains a part of a password.
#include <cstdlib>
#include <filesystem>

#include "client/cli/apply/manifest.hpp"
#include "client/cli/input/password_text.hpp"
#include "runtime/saved_text.hpp"

namespace lance::client::cli {

namespace {

runtime::text_or_cause read_password(const manifest_user& user, const std::string& directory) {
  if (user.password_file.empty()) {
    const auto source = "the variable " + user.password_env;
    const char* value = std::getenv(user.password_env.c_str());
    return value != nullptr ? password_in(value, source) : tl::unexpected{source + " is not set"};
  }
  const auto path = (std::filesystem::path{directory} / user.password_file).string();
  const auto text = runtime::read_saved_file(path, 64 * KiB);
  return text ? password_in(*text, path) : text;
}

} // namespace

tried<> read_passwords(manifest& wanted, const std::string& directory) {
  for (auto& [name, user] : wanted.users) {
    if (user.password_file.empty() && user.password_env.empty())
      continue;
    auto password = read_password(user, directory);
    if (!password)
      return gives_up(exit_code::usage, wanted.place(user.line) + "cannot read the password of '" +
                                            name + "': " + password.error());
    user.password = std::move(*password);
  }
  return {};
}

} // namespace lance::client::cli
