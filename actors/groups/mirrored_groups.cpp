// This part of group_log serves mirrors: it stores what a link copies, and lets the clients of such
// groups wait (cluster/mirror/design.md, "Groups").
#include <memory>
#include <utility>

#include "actors/groups/classic_requests.hpp"
#include "actors/groups/consumer_members.hpp"
#include "actors/groups/group_log.hpp"
#include "actors/groups/kafka_messages.hpp"
#include "actors/messages/mirror_view.hpp"
#include "cluster/groups/group_sizes.hpp"
#include "cluster/groups/offset_merge.hpp"
#include "cluster/mirror/group_gate.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

namespace {

std::optional<cluster::mirror::group_access> mirrored_access_of(const control_request& request) {
  using wire::kafka::consumer_group_heartbeat_request;
  switch (request.code) {
  case wire::command::join_group:
    return cluster::mirror::group_access::join;
  case wire::command::commit_group:
  case wire::command::commit_group_positions:
  case wire::command::set_group_offsets:
  case wire::command::set_group_positions:
  case wire::command::commit_classic_group:
  case wire::command::commit_in_transaction:
  case wire::command::delete_group_positions:
    return cluster::mirror::group_access::commit;
  case wire::command::get_group_positions:
    return cluster::mirror::group_access::fetch_offsets;
  case wire::command::classic_group:
    break;
  default:
    return std::nullopt;
  }
  const auto key = wire::classic_key_of(request.payload);
  if (key && *key == wire::kafka::join_group_request::api.key)
    return cluster::mirror::group_access::join;
  if (!key || *key != consumer_group_heartbeat_request::api.key)
    return std::nullopt;
  const auto asked = wire::decode_classic_group(request.payload);
  if (!asked)
    return std::nullopt;
  const auto beat = kafka_message<consumer_group_heartbeat_request>(*asked);
  if (beat && beat->member_epoch == 0)
    return cluster::mirror::group_access::join;
  return std::nullopt;
}

// A refusal would reach Kafka's client as NOT_COORDINATOR, and the client would look for another
// coordinator at each attempt. A join therefore gets a whole response.
std::vector<std::byte> mirrored_join_response(const wire::classic_group_request& asked,
                                              std::string_view why) {
  constexpr auto code = cluster::error_code::coordinator_load_in_progress;
  return speaks_consumer_protocol(asked) ? refusal_of(code, why)
                                         : response_of(form_of(asked), {.error = code});
}

// Returns nothing while this node knows another topic by one of the names than the sender does.
std::optional<std::vector<cluster::partition_offset>>
mirrored_offsets_of(const wire::mirror_group_change& change, const topic_directory& topics) {
  std::vector<cluster::partition_offset> offsets;
  offsets.reserve(change.offsets.size());
  for (const auto& each : change.offsets) {
    const auto id = topics.find(std::string_view{each.topic});
    const auto* row = id && topics.mirrors() ? topics.mirrors()->row_of(*id) : nullptr;
    if (row == nullptr || each.offset < 0 || row->step == wire::mirror_step::replacing ||
        (change.verb == wire::mirror_group_verb::restore &&
         row->step != wire::mirror_step::restoring))
      return std::nullopt;
    auto& offset = offsets.emplace_back();
    offset.at = {*id, each.partition};
    offset.record = record_number{static_cast<std::uint64_t>(each.offset)};
    offset.metadata = each.metadata;
    offset.unplaced = true;
  }
  return offsets;
}

// Returns the partitions whose offsets a consumer is about to get. A member of LWP gets them with
// its assignment. A request for all offsets comes from a tool, which does not start to read at
// them.
std::vector<wire::group_partition> resumed_partitions(const control_request& request,
                                                      const mirror_view& view) {
  std::vector<wire::group_partition> partitions;
  if (request.code == wire::command::get_group_positions) {
    if (auto asked = wire::decode_get_group_positions(request.payload))
      partitions = std::move(asked->partitions);
  } else if (request.code == wire::command::join_group) {
    const auto& topics = view.tables()->topics;
    if (const auto asked = wire::decode_join_group(request.payload))
      for (const auto& name : asked->topics)
        if (const auto topic = topics.find(name); topic != topics.end())
          for (std::uint32_t at = 0; at < topic->second.logs.size(); ++at)
            partitions.push_back({topic->second.id, at});
  }
  return partitions;
}

bool needs_uncopied_offset(const control_request& request, std::string_view group,
                           const cluster::group_table& groups, const mirror_view* view) {
  return view != nullptr &&
         std::ranges::any_of(resumed_partitions(request, *view), [&](const auto& at) {
           const auto* row = view->row_of(at.topic);
           return row != nullptr &&
                  cluster::awaits_copied_offset(groups, view->table(), *row, group, at);
         });
}

using planned_group_entry = result<std::optional<cluster::group_entry>>;

// Plans a change that does not merge: one of format level 5, of a fail-over, or of a recopy.
planned_group_entry plan_whole_group(const cluster::group_table& groups,
                                     const topic_directory& topics,
                                     const wire::mirror_group_change& change) {
  auto origin = groups.origin_of(change.group);
  if (!cluster::mirror::apply_group_change(origin, change))
    return std::nullopt;
  auto offsets = mirrored_offsets_of(change, topics);
  if (!offsets)
    return fail(errc::forward_failed);
  const bool restores = change.verb == wire::mirror_group_verb::restore;
  return groups.plan_copy({change.group, origin, restores, *std::move(offsets)})
      .map([](auto entry) { return std::optional<cluster::group_entry>{std::move(entry)}; });
}

std::string why_not_mirrored(errc code) {
  if (code == errc::forward_failed)
    return "the coordinator does not know a mirrored topic yet; try again";
  if (code == errc::throttled)
    return "an internal log has 10,000 consumer groups, 1,000,000 offsets or 64 MiB of their "
           "metadata (groups.partitions)";
  return "the offsets of a consumer group name a partition twice";
}

} // namespace

bool group_log::hold_for_mirror(const control_request& request, std::string_view group) {
  using wire::command;
  const auto* state = table_.find(group);
  if (topics_.mirrors() == nullptr && (state == nullptr || !state->origin.is_copy()))
    return false;
  if (needs_uncopied_offset(request, group, table_, topics_.mirrors().get())) {
    host_.refuse(request.from,
                 request.code == command::join_group ? errc::rebalancing : errc::log_opening,
                 "a mirror has yet to copy an offset of the consumer group; try again, and see lnc "
                 "mirror status");
    return true;
  }
  const auto origin = table_.origin_of(group);
  const bool recopied = gate_.awaits_recopy(group);
  if (origin.own && !recopied)
    return false;
  const auto access = mirrored_access_of(request);
  // A member of LWP gets the committed offsets of new partitions with a heartbeat.
  const bool waits = recopied ? access.has_value() || request.code == command::heartbeat_group
                              : access && gate_.awaits_source(group, origin, *access, now_ns_);
  if (!waits)
    return false;
  const std::string why =
      recopied ? "the consumer group waits until a recopy has restored its offsets; try again"
               : "a mirror still copies the consumer group: it moves here when it has no members "
                 "at the source, and the copy has reached its offsets; try again, and see lnc "
                 "mirror status";
  const auto join = request.code == command::classic_group
                        ? wire::decode_classic_group(request.payload)
                        : fail(errc::invalid_request);
  if (join)
    host_.reply(request.from, command::group_reply, mirrored_join_response(*join, why));
  else if (request.code == command::commit_classic_group ||
           request.code == command::commit_in_transaction)
    reply_code(request.from, cluster::error_code::coordinator_load_in_progress);
  else if (request.code == command::classic_group || request.code == command::get_group_positions ||
           request.code == command::delete_group_positions)
    host_.refuse(request.from, errc::log_opening, why);
  else
    host_.refuse(request.from, errc::rebalancing, why);
  return true;
}

/// A request of a link is answered when its last entry has ended.
struct group_log::mirror_call {
  reply_address to;
  std::string link;
  std::vector<std::string> groups;
  std::vector<wire::mirror_merged_group> merged;
  std::size_t open = 1; ///< The count begins with one for the loop that writes the entries.
  errc refusal{};
  std::string sentence;

  void fail(errc code, std::string why) {
    refusal = code;
    sentence = std::move(why);
  }
};

void group_log::change_mirrored(const reply_address& to, const wire::mirror_groups_request& asked,
                                std::uint64_t now_ns) {
  now_ns_ = now_ns;
  const auto call = std::make_shared<mirror_call>();
  call->to = to;
  call->link = asked.link;
  for (const auto& each : asked.changes) {
    call->groups.push_back(each.group);
    write_mirrored(call, each);
  }
  end_mirrored(*call);
}

// A change that fails does not keep the other groups of its request from being written.
void group_log::write_mirrored(const std::shared_ptr<mirror_call>& call,
                               const wire::mirror_group_change& change) {
  if (!wire::valid_group_name(change.group))
    return call->fail(errc::invalid_name, "a consumer group has an invalid name");
  const bool was_own = table_.origin_of(change.group).own;
  planned_group_entry planned = fail(errc::forward_failed);
  if (!change.merges)
    planned = plan_whole_group(table_, topics_, change);
  else if (const auto& view = topics_.mirrors())
    planned = cluster::merge_offsets(table_, *view->tables(), call->link, change)
                  .map([&](cluster::planned_merge merge) {
                    call->merged.push_back(std::move(merge.response));
                    return std::optional<cluster::group_entry>{std::move(merge.entry)};
                  });
  if (!planned)
    return call->fail(planned.error().code, why_not_mirrored(planned.error().code));
  if (!*planned)
    return;
  cluster::group_entry entry{**std::move(planned)};
  const bool is_new = table_.find(change.group) == nullptr;
  const auto bytes = growth_by(entry) + (is_new ? cluster::group_memory_bytes : 0);
  if (bytes > 0 && !admit(change.group, bytes, memory_claim::newcomer))
    return call->fail(errc::throttled, memory_.refusal());
  ++call->open;
  write_counted(std::move(entry), [this, call, group = change.group, was_own](const auto& what) {
    if (!what.made || what.refusal != errc{}) {
      call->fail(errc::forward_failed, "the copy of a consumer group could not be saved");
    } else if (was_own && !table_.origin_of(group).own) {
      runtime::log(runtime::log_level::info, "mirror_group_rolled_back",
                   {{"link", call->link}, {"group", group}});
    } else if (!was_own && table_.origin_of(group).own) {
      gate_.released(group);
      runtime::log(runtime::log_level::info, "mirror_group_released",
                   {{"link", call->link}, {"group", group}});
    }
    end_mirrored(*call);
  });
}

void group_log::end_mirrored(mirror_call& call) {
  if (--call.open > 0)
    return;
  if (call.refusal != errc{})
    return host_.refuse(call.to, call.refusal, call.sentence);
  const auto is_own = [this](const std::string& group) { return table_.origin_of(group).own; };
  wire::mirror_groups_state state{.merged = std::move(call.merged)};
  for (auto& group : call.groups)
    if (is_own(group))
      state.own.push_back(std::move(group));
  state.wanted = gate_.wanted(call.link, now_ns_);
  std::erase_if(state.wanted, is_own);
  host_.reply(call.to, wire::command::topic_response, wire::encode_mirror_call(state));
}

} // namespace lance::actors
