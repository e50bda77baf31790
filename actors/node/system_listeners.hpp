// The listeners of a node: their certificates, users, sockets and advertised addresses. The main
// thread owns the object, which outlives the network actors.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/auth/certificate_watch.hpp"
#include "actors/net/client_listener.hpp"
#include "actors/net/listener.hpp"
#include "actors/node/system.hpp"
#include "wire/node_condition.hpp"

namespace lance::actors {

class node_listeners {
 public:
  /// Reads the certificates, and derives the keys of the users. Errors come with a sentence.
  result<> read(const config::config& values, std::int64_t now_s, std::string& explanation);
  /// Opens a socket of each listener for each network lane, and adds the addresses to `bound`.
  result<> open(const config::config& values, std::size_t lanes, bound_addresses& bound,
                std::string& explanation);
  /// Reloads certificates whose files have changed.
  void look(std::int64_t now_s, bool forced, runtime::metric_set& metrics);

  [[nodiscard]] std::vector<std::pair<int, const client_listener*>>
  sockets_of(std::size_t lane) const;
  /// The table of nodes has the address of this listener.
  [[nodiscard]] const client_listener& first() const noexcept { return all_.front().served; }
  /// Returns what the other nodes have to know: see wire::node_condition.
  [[nodiscard]] std::vector<wire::listener_address> named_addresses() const;
  [[nodiscard]] bool has_tls() const noexcept;
  /// Returns the certificate of the section [tls], or null.
  [[nodiscard]] const tls_source* common_tls() const noexcept {
    return common_ != nullptr ? &common_->source() : nullptr;
  }

 private:
  struct entry {
    config::listener_section settings;
    client_listener served{};
    std::unique_ptr<certificate_watch> certificates{}; ///< A shorthand listener uses `common_`.
    std::vector<listening_socket> sockets{};
  };

  std::unique_ptr<certificate_watch> common_;
  std::vector<entry> all_;
};

} // namespace lance::actors
