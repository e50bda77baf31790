#include "client/cli/servers/password_login.hpp"

#include <cstdlib>
#include <utility>

#include "client/cli/input/password_text.hpp"
#include "client/kafka/scram_login.hpp"

namespace lance::client::cli {

tried<> use_password(context& shared) {
  const char* variable = std::getenv("LANCE_PASSWORD");
  auto password =
      !shared.password_file.empty() ? password_in_file(shared.password_file)
      : variable != nullptr
          ? password_in(variable, "LANCE_PASSWORD")
          : ask_for_password("Password: ", "use --password-file, or set LANCE_PASSWORD");
  if (!password)
    return gives_up(exit_code::usage,
                    "cannot read the password of '" + shared.user + "': " + password.error());
  shared.log_in = kafka::scram_login(shared.user, *std::move(password));
  return {};
}

} // namespace lance::client::cli
