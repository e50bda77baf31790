// Logs `lnc` in as a user with a password, by SCRAM within LWP's Authenticate. The password does
// not leave the process.
#pragma once

#include "client/cli/output/context.hpp"

namespace lance::client::cli {

/// Sets the login of the context's user. The password comes from --password-file, from
/// LANCE_PASSWORD, or from the terminal.
[[nodiscard]] tried<> use_password(context& shared);

} // namespace lance::client::cli
