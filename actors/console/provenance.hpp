// Finds out where a request to the console comes from, through proxies and in spite of what a
// foreign web page can make a browser send. The class is pure, and any thread may use it.
#pragma once

#include <string>
#include <vector>

#include "actors/ops/http_site.hpp"
#include "config/config.hpp"

namespace lance::actors::console {

struct provenance {
  std::string address; ///< The address is the client's, or that of the nearest untrusted proxy.
  bool proxied = false;
  bool encrypted = false; ///< The browser uses TLS.
  /// The client runs on this machine, and has called it by one of its names.
  bool local = false;
  bool foreign_page = false; ///< A page of another origin has sent the request.
  /// The request was sent to this unknown name, which a foreign site may have pointed here (DNS
  /// rebinding). The text is empty if all names are known.
  std::string unknown_host = {};
  std::vector<std::string> certificate_names = {}; ///< A proxy's certificate does not count.
  std::string certificate_subject = {};
  bool has_empty_subject = false; ///< The client has shown a certificate, and its subject is empty.
};

class provenance_rules {
 public:
  provenance_rules(const config::config& values, std::string machine_name);

  [[nodiscard]] provenance judge(const http_message& asked, const http_peer& peer) const;

 private:
  [[nodiscard]] bool trusts(std::string_view address) const;
  [[nodiscard]] bool knows(std::string_view authority) const;
  void follow_proxies(const http_message& asked, provenance& from) const;

  std::vector<std::string> proxies_;
  std::vector<std::string> hosts_;
  std::string machine_name_;
  bool certificates_are_users_;
};

} // namespace lance::actors::console
