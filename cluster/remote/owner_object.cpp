#include "cluster/remote/owner_object.hpp"

namespace lance::cluster::remote {

std::string owner_text(const bucket_owner& owner) {
  return "lance-owner 1\ncluster " + lance::to_text(owner.cluster) + "\nstore " +
         lance::to_text(owner.store) + '\n';
}

std::optional<bucket_owner> parse_owner(std::string_view text) {
  const auto uuid_after = [text](std::string_view label) {
    constexpr std::size_t uuid_characters = 36;
    const auto at = text.find(label);
    return uuid_of(at == text.npos ? "" : text.substr(at + label.size(), uuid_characters));
  };
  const auto owning = uuid_after("\ncluster ");
  const auto store = uuid_after("\nstore ");
  if (!owning || !store || !text.starts_with(owner_text({*owning, *store})))
    return std::nullopt;
  return bucket_owner{*owning, *store};
}

} // namespace lance::cluster::remote
