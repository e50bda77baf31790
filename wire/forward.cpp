#include "wire/forward.hpp"

#include <algorithm>

#include "wire/byte_layout.hpp"

namespace lance::wire {

namespace {

bool leaves_out(const std::string& identity) noexcept {
  return identity.empty() || identity.size() > forward_identity_bytes_max;
}

} // namespace

std::vector<std::byte> encode(const forward_head& head) {
  if (head.identities.size() <= forward_identities_max &&
      std::ranges::none_of(head.identities, leaves_out))
    return to_bytes(head);
  auto within = head;
  std::erase_if(within.identities, leaves_out);
  auto& all = within.identities;
  if (all.size() > forward_identities_max) // The groups and the user are last, and have to stay.
    all.erase(all.begin(), all.end() - forward_identities_max);
  return to_bytes(within);
}

result<forward_head> decode_forward(byte_view body) {
  auto head = from_bytes<forward_head, errc::bad_format>(body);
  if (head &&
      (!head->producer.possible() || std::ranges::any_of(head->identities, &std::string::empty)))
    return fail(errc::bad_format);
  return head;
}

std::array<std::byte, forwarded_bytes> encode_forwarded(const reply_place& place) noexcept {
  return to_array(place);
}

result<reply_place> decode_forwarded(byte_view body) noexcept {
  return from_bytes<reply_place, errc::bad_format>(body);
}

void add_bulk_sum(std::vector<std::byte>& body, byte_view bulk) {
  append_bytes(body, castagnoli(bulk));
}

bool take_bulk_sum(std::vector<std::byte>& body, byte_view bulk) noexcept {
  if (body.size() < sizeof(std::uint32_t))
    return false;
  const auto at = body.size() - sizeof(std::uint32_t);
  const auto sum = load_le<std::uint32_t>(body.data() + at);
  body.resize(at);
  return sum == castagnoli(bulk);
}

} // namespace lance::wire
