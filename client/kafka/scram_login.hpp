// A client logs in at a LANCE node with the password of a Kafka user, by SCRAM within LWP's
// Authenticate. The password does not leave the process. Any thread may call the function and its
// result.
#pragma once

#include <string>

#include "client/net/connector.hpp"

namespace lance::client::kafka {

[[nodiscard]] login_procedure scram_login(std::string user, std::string password);

} // namespace lance::client::kafka
