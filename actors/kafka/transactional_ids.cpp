#include "actors/kafka/transactional_ids.hpp"

#include "runtime/released_formats.hpp"
#include "runtime/secret.hpp"
#include "wire/group_commands.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors::kafka {

std::string stored_transactional_id(std::string_view id) {
  // The coordinator's node may check rights again, so an ACL's prefix has to fit into the front.
  constexpr std::size_t front_bytes = 200;
  constexpr std::size_t digest_bytes = 16;
  constexpr std::size_t back_bytes =
      wire::transactional_id_bytes_max - front_bytes - 2 * digest_bytes - 2;
  constexpr std::string_view hex_digits = "0123456789abcdef";
  if (id.size() <= wire::transactional_id_bytes_max)
    return std::string{id};

  const auto is_inside_character = [id](std::size_t at) {
    return (static_cast<unsigned char>(id[at]) & 0xc0U) == 0x80U;
  };
  auto front_end = front_bytes;
  while (front_end > 0 && is_inside_character(front_end))
    --front_end;
  auto back_begin = id.size() - back_bytes;
  while (back_begin < id.size() && is_inside_character(back_begin))
    ++back_begin;

  const auto digest = runtime::hash_secret(as_bytes(id));
  std::string stored{id.substr(0, front_end)};
  stored += '~';
  for (std::size_t at = 0; at < digest_bytes; ++at) {
    const auto octet = std::to_integer<std::size_t>(digest[at]);
    stored += hex_digits[octet / 16];
    stored += hex_digits[octet % 16];
  }
  stored += '~';
  stored += id.substr(back_begin);
  return stored;
}

std::string_view transactional_id_fault(std::string_view id, std::uint32_t formats) {
  if (id.size() > long_transactional_id_bytes_max ||
      !wire::valid_group_name(stored_transactional_id(id)))
    return "a transactional.id has 1 to 32,767 bytes of UTF-8 without control characters";
  if (id.size() > wire::transactional_id_bytes_max &&
      formats < runtime::long_transactional_ids_level)
    return "a transactional.id of more than 255 bytes needs the new formats: finish the upgrade "
           "first (lnc cluster upgrade --finish)";
  return {};
}

} // namespace lance::actors::kafka
