#include "actors/ops/http_origin.hpp"

#include <algorithm>

namespace lance::actors {

namespace {

char lowered(char c) noexcept {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}

bool alike(std::string_view a, std::string_view b) noexcept {
  return std::ranges::equal(a, b, [](char x, char y) { return lowered(x) == lowered(y); });
}

std::string_view without_mapping(std::string_view address) noexcept {
  constexpr std::string_view mapped = "::ffff:";
  if (address.starts_with(mapped) && address.find('.') != std::string_view::npos)
    address.remove_prefix(mapped.size());
  return address;
}

// No name ends in a label of digits alone, and none has a colon.
bool is_address(std::string_view host) noexcept {
  const auto last = host.substr(host.rfind('.') + 1);
  return host.find(':') != std::string_view::npos ||
         (!last.empty() && std::ranges::all_of(last, [](char c) { return c >= '0' && c <= '9'; }));
}

} // namespace

std::string_view host_in(std::string_view authority) noexcept {
  if (authority.starts_with('['))
    return authority.substr(1, std::min(authority.find(']'), authority.size()) - 1);
  const auto colon = authority.find(':');
  return colon == authority.rfind(':') ? authority.substr(0, colon) : authority;
}

bool is_this_machine(std::string_view peer, std::string_view local,
                     std::string_view bound) noexcept {
  peer = without_mapping(peer);
  local = without_mapping(local);
  if (peer.starts_with("127.") || peer == "::1")
    return true;
  const bool everywhere = bound.starts_with("0.0.0.0:") || bound.starts_with("[::]:");
  return !peer.empty() && peer == local && !everywhere;
}

bool from_foreign_page(const http_request& request) noexcept {
  const auto site = request.fetch_site;
  if (!site.empty() && !alike(site, "same-origin") && !alike(site, "none"))
    return true;
  if (request.origin.empty())
    return false;
  const auto scheme = request.origin.find("://");
  return scheme == std::string_view::npos ||
         !alike(request.origin.substr(scheme + 3), request.host);
}

bool to_foreign_host(std::string_view authority, std::string_view machine) noexcept {
  auto host = host_in(authority);
  if (host.ends_with('.'))
    host.remove_suffix(1);
  constexpr std::string_view local = "localhost";
  const bool below_local = host.size() > local.size() + 1 &&
                           host[host.size() - local.size() - 1] == '.' &&
                           alike(host.substr(host.size() - local.size()), local);
  return !(host.empty() || alike(host, local) || below_local || alike(host, machine) ||
           alike(host, machine.substr(0, machine.find('.'))) || is_address(host));
}

} // namespace lance::actors
