#include "client/cli/servers/bucket_fit.hpp"

#include <algorithm>

#include "wire/remote_settings.hpp"

namespace lance::client::cli {

outcome<> fit_to_bucket(const context& shared, admin& server, const std::string& topic,
                        wire::topic_policy& policy) {
  if (!wire::is_tiered(policy.settings))
    return {};
  // admin::offers() would take a server that does not answer for one without a bucket.
  const auto hello = server.hello();
  if (!hello)
    return tl::unexpected{hello.error()};
  if (std::ranges::contains(hello->features, wire::remote_feature))
    return {};
  std::erase_if(policy.settings,
                [](const auto& each) { return each.name == wire::remote_enable_setting; });
  shared.notice("topic '" + topic +
                "': remote.storage.enable=true is left out, so all its records need room on the "
                "disks; tiering needs [remote] on the servers, and a finished upgrade");
  return {};
}

} // namespace lance::client::cli
