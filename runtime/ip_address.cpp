#include "runtime/ip_address.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>

#include <arpa/inet.h>

namespace lance::runtime {

namespace {

struct parsed_ip {
  std::array<std::uint8_t, 16> bytes{};
  unsigned bits = 0; ///< An IPv4 address has 32, and uses the first four bytes.
};

std::optional<parsed_ip> parse_ip(std::string_view text) noexcept {
  text = text.substr(0, text.find('%')); // The zone of a link-local address is not compared.
  constexpr std::string_view mapped = "::ffff:"; // A socket of IPv6 names a client of IPv4 so.
  if (text.starts_with(mapped) && text.find('.') != std::string_view::npos)
    text.remove_prefix(mapped.size());
  std::array<char, INET6_ADDRSTRLEN> terminated{};
  if (text.size() >= terminated.size() || text.find('\0') != std::string_view::npos)
    return std::nullopt;
  std::ranges::copy(text, terminated.begin());
  parsed_ip ip;
  const bool version_6 = text.find(':') != std::string_view::npos;
  if (::inet_pton(version_6 ? AF_INET6 : AF_INET, terminated.data(), ip.bytes.data()) != 1)
    return std::nullopt;
  ip.bits = version_6 ? 128 : 32;
  return ip;
}

} // namespace

bool address_matches(std::string_view pattern, std::string_view address) noexcept {
  const auto slash = pattern.find('/');
  const auto network = parse_ip(pattern.substr(0, slash));
  const auto client = parse_ip(address);
  if (!network || !client || network->bits != client->bits)
    return false;
  auto bits = network->bits;
  if (slash != std::string_view::npos) {
    const auto* const end = pattern.data() + pattern.size();
    const auto [at, fault] = std::from_chars(pattern.data() + slash + 1, end, bits);
    if (fault != std::errc{} || at != end || bits > network->bits)
      return false;
  }
  const auto whole = bits / 8;
  const auto rest = bits % 8;
  return std::equal(client->bytes.begin(), client->bytes.begin() + whole, network->bytes.begin()) &&
         (rest == 0 || ((client->bytes[whole] ^ network->bytes[whole]) >> (8 - rest)) == 0);
}

} // namespace lance::runtime
