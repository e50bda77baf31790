#include "client/cli/backup/group_configs.hpp"

#include <algorithm>
#include <string>

#include "client/cli/input/units.hpp"
#include "runtime/formats.hpp"
#include "wire/byte_layout.hpp"

namespace lance::client::cli {

namespace {

outcome<std::vector<std::string>> configured_names(admin& server) {
  std::vector<std::string> names;
  for (std::uint32_t log = 0, logs = 1; log < logs; ++log) {
    auto part = server.ask(
        {wire::command::list_groups, wire::encode_list_groups(log), wire::command::topic_response},
        wire::decode_group_list);
    if (!part)
      return tl::unexpected{part.error()};
    logs = part->logs;
    std::ranges::move(part->configured, std::back_inserter(names));
  }
  std::ranges::sort(names);
  return names;
}

result<wire::group_config_reply> decode_group_config_reply(byte_view payload) {
  return wire::from_bytes<wire::group_config_reply>(payload);
}

outcome<> set_saved_config(admin& server, const saved_group& group) {
  wire::set_group_config_request request{group.name, group.config};
  for (const auto& each : wire::known_group_settings)
    if (request.change.*each.value == 0)
      request.change.*each.value = wire::group_setting_unchanged;
  const auto payload = wire::to_bytes(request);
  return server
      .call({wire::command::set_group_config, payload, wire::command::topic_response,
             admin::effect::sets})
      .map([](const reply_frame&) {});
}

} // namespace

outcome<std::vector<wire::group_description>>
describe_configured_names(const context& shared, admin& server,
                          std::span<const wire::group_summary> groups) {
  const auto names = configured_names(server);
  if (!names)
    return tl::unexpected{names.error()};
  std::vector<wire::group_description> found;
  std::size_t withheld = 0;
  for (const auto& name : *names) {
    if (std::ranges::binary_search(groups, name, {}, &wire::group_summary::name))
      continue;
    const auto config = server.ask({wire::command::get_group_config, wire::encode_group_name(name),
                                    wire::command::group_reply},
                                   decode_group_config_reply);
    if (config) {
      auto& described = found.emplace_back();
      described.name = name;
      described.consumer_session_timeout_ms = config->own.session_timeout_ms;
      described.consumer_heartbeat_interval_ms = config->own.heartbeat_interval_ms;
    } else if (config.error().code == errc::not_authorized) {
      ++withheld;
    } else {
      return tl::unexpected{config.error()};
    }
  }
  if (withheld > 0)
    shared.notice("the backup lacks the settings of " + show_count(withheld, "consumer group") +
                  " without members or offsets: it needs DescribeConfigs on them");
  return found;
}

outcome<> restore_group_configs(const context& shared, admin& server,
                                std::span<const saved_group> groups) {
  const auto has_settings = [](const saved_group& each) {
    return each.config != wire::group_config{};
  };
  if (std::ranges::none_of(groups, has_settings))
    return {};
  const auto status = server.cluster_status();
  if (!status)
    return tl::unexpected{status.error()};
  std::size_t rejected = 0;
  std::string first;
  for (const auto& group : groups) {
    if (!has_settings(group))
      continue;
    outcome<> done = refuse(errc::unsupported, std::string{wire::group_configs_need_upgrade});
    if (status->formats >= runtime::group_configs_level)
      done = set_saved_config(server, group);
    if (done)
      continue;
    if (const auto code = done.error().code;
        code != errc::unsupported && code != errc::invalid_request && code != errc::not_authorized)
      return done;
    if (rejected++ == 0)
      first = "'" + group.name + "': " + to_text(done.error());
  }
  if (rejected > 0)
    shared.notice("the settings of " + show_count(rejected, "consumer group") +
                  " were not restored, such as those of " + first);
  return {};
}

} // namespace lance::client::cli
