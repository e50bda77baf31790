#include "client/cli/servers/client_token.hpp"

#include "client/net/token_source.hpp"

namespace lance::client::cli {

tried<std::string> read_token(const std::string& path) {
  auto token = read_token_file(path);
  if (!token)
    return gives_up(exit_code::failed, token.error().sentence);
  return *std::move(token);
}

} // namespace lance::client::cli
