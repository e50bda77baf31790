// Reads and checks the tables [[auth.issuer]]. The tables form a list, so the table of keys, the
// environment and the flags do not have them.
#pragma once

#include <string>

#include <toml++/toml.h>

#include "config/load.hpp"

namespace lance::config {

/// Adds the issuers to `to.values`, and each fault to `to.errors`. `file` stands in messages.
void read_issuers(const toml::node& tables, const std::string& file, loaded& to);

} // namespace lance::config
