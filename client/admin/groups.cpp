#include "client/admin/groups.hpp"

#include <algorithm>

namespace lance::client {

using wire::command;

groups::groups(const connection_options& options) : options_(options), server_(options) {}

namespace {

/// A coordinator of 0.1 may have been replaced by then.
constexpr std::uint64_t ask_again_ns = 60 * s_in_ns;

// What a request has no room for is refused here, in the server's words.
outcome<> judge(std::string_view group) {
  if (wire::valid_group_name(group))
    return {};
  return refuse(errc::invalid_name, "names of consumer groups and members are text of 1 to 255 "
                                    "bytes without control characters");
}

template <class Request>
outcome<> judge_offsets(const Request& what) {
  if (what.offsets.size() > wire::group_offsets_max)
    return refuse(errc::invalid_request, "one request has at most 1000 offsets");
  for (const auto& each : what.offsets)
    if (each.metadata.size() > wire::group_metadata_bytes_max)
      return refuse(errc::invalid_request,
                    "the metadata of a committed offset has at most 4096 bytes");
  return judge(what.group);
}

} // namespace

// --- members -------------------------------------------------------------------------------------

outcome<wire::group_status> groups::ask_status(command code, byte_view payload) {
  return server_.ask({code, payload, command::group_status}, wire::decode_group_status);
}

// Who joins twice under one name and number of process is one member.
outcome<wire::group_status> groups::join(const wire::join_group_request& what) {
  return ask_status(command::join_group, wire::encode(what));
}

outcome<wire::group_status> groups::heartbeat(const wire::heartbeat_group_request& what) {
  return ask_status(command::heartbeat_group, wire::encode(what));
}

outcome<> groups::change(command code, byte_view payload, admin::effect does) {
  const auto reply = server_.call({code, payload, command::topic_response, does});
  if (!reply)
    return tl::unexpected{reply.error()};
  return {};
}

// While a cluster is upgraded some coordinators know record numbers and some do not: the one that
// is asked says so.
template <class Request>
outcome<> groups::tell(const Request& what, command positions, command bytes) {
  if (auto fits = judge_offsets(what); !fits)
    return fits;
  const admin::one_deadline bounded{server_};
  if (deadline::now_ns() >= bytes_until_ns_) {
    auto told = change(positions, wire::encode_positions(what), admin::effect::none);
    if (told ||
        (told.error().code != errc::invalid_request && told.error().code != errc::unsupported))
      return told;
  }
  auto told = change(bytes, wire::encode(what), admin::effect::none);
  if (told && deadline::now_ns() >= bytes_until_ns_)
    bytes_until_ns_ = deadline::now_ns() + ask_again_ns;
  return told;
}

outcome<> groups::commit(const wire::commit_group_request& what) {
  return tell(what, command::commit_group_positions, command::commit_group);
}

// Said again, because the answer was lost, it finds nobody.
outcome<> groups::leave(const wire::leave_group_request& what) {
  auto left = change(command::leave_group, wire::encode(what), admin::effect::none);
  if (!left && left.error().code == errc::unknown_member)
    return {};
  return left;
}

// --- operators -----------------------------------------------------------------------------------

outcome<std::vector<wire::group_summary>> groups::list() {
  const admin::one_deadline bounded{server_};
  std::vector<wire::group_summary> all;
  std::uint32_t logs = 1;
  for (std::uint32_t log = 0; log < logs; ++log) {
    auto part =
        server_.ask({command::list_groups, wire::encode_list_groups(log), command::topic_response},
                    wire::decode_group_list);
    if (!part)
      return tl::unexpected{part.error()};
    logs = part->logs;
    std::ranges::move(part->groups, std::back_inserter(all));
  }
  std::ranges::sort(all, {}, &wire::group_summary::name);
  return all;
}

outcome<wire::group_description> groups::describe(const std::string& group) {
  if (const auto fits = judge(group); !fits)
    return tl::unexpected{fits.error()};
  return server_.ask(
      {command::describe_group, wire::encode_group_name(group), command::topic_response},
      wire::decode_group_description);
}

outcome<wire::group_description> groups::describe_with_former(const std::string& group) {
  if (const auto fits = judge(group); !fits)
    return tl::unexpected{fits.error()};
  auto payload = wire::encode_group_name(group);
  payload.push_back(wire::describe_former_offsets);
  return server_.ask({command::describe_group, payload, command::topic_response},
                     wire::decode_group_description);
}

outcome<> groups::delete_offsets(const std::string& group,
                                 std::span<const wire::group_partition> partitions) {
  auto done = judge(group);
  while (done && !partitions.empty()) {
    const auto some = partitions.first(std::min(partitions.size(), wire::group_offsets_max));
    done =
        change(command::delete_group_positions,
               wire::encode(wire::get_group_positions_request{group, {some.begin(), some.end()}}),
               admin::effect::none);
    partitions = partitions.subspan(some.size());
  }
  return done;
}

outcome<> groups::set_offsets(const wire::set_group_offsets_request& what) {
  if (auto fits = judge_offsets(what); !fits)
    return fits;
  if (wire::encode_positions(what).size() <= wire::json_request_bytes_max)
    return tell(what, command::set_group_positions, command::set_group_offsets);
  const auto middle = what.offsets.begin() + std::ssize(what.offsets) / 2;
  if (auto done = set_offsets({what.group, {what.offsets.begin(), middle}}); !done)
    return done;
  return set_offsets({what.group, {middle, what.offsets.end()}});
}

outcome<> groups::remove(const std::string& group) {
  if (auto fits = judge(group); !fits)
    return fits;
  return change(command::delete_group, wire::encode_group_name(group), admin::effect::changes);
}

outcome<> groups::remove_member(const wire::remove_group_member_request& what) {
  for (const auto& name : {what.group, what.member})
    if (auto fits = judge(name); !fits)
      return fits;
  return change(command::remove_group_member, wire::encode(what), admin::effect::changes);
}

} // namespace lance::client
