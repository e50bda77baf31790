#include "wire/identity.hpp"

namespace lance::wire {

std::string user_identity(std::string_view name) {
  return std::string{user_identity_prefix}.append(name);
}

std::string group_identity(std::string_view name) {
  return std::string{group_identity_prefix}.append(name);
}

std::string certificate_identity(std::string_view name) {
  return std::string{certificate_identity_prefix}.append(name);
}

} // namespace lance::wire
