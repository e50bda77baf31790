#include "actors/messages/operations.hpp"

#include <algorithm>
#include <array>

#include "wire/control_json.hpp"
#include "wire/group_commands.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::actors {

namespace {

using wire::command;

namespace takes {

namespace rights = cluster::rights;

constexpr demand nothing{.free = true};
constexpr demand known{};
constexpr demand of_nodes{.nodes = true};
constexpr demand any{.right = rights::describe_topic};
constexpr demand consume{.right = rights::read_topic};
constexpr demand consume_and_keep{.right = rights::commit_in_topic};
constexpr demand create{.audited = true, .right = rights::create_topic};
constexpr demand administer{.audited = true, .right = rights::alter_topic};
constexpr demand configure{.audited = true, .right = rights::alter_topic_configs};
constexpr demand remove{.audited = true, .right = rights::delete_topic};
constexpr demand see_group{.right = rights::describe_group};
constexpr demand take_part{.right = rights::read_group};
constexpr demand manage_group{.audited = true, .right = rights::manage_group};
constexpr demand remove_group{.audited = true, .right = rights::delete_group};
constexpr demand see_group_config{.right = rights::describe_group_configs};
constexpr demand configure_group{.audited = true, .right = rights::alter_group_configs};
constexpr demand transact{.right = rights::write_transaction};
constexpr demand see_transaction{.right = rights::describe_transaction};
constexpr demand end_transaction{.audited = true, .right = rights::write_transaction};
constexpr demand see_access{.audited = true, .right = rights::describe_access};
constexpr demand administer_all{.audited = true, .right = rights::alter_cluster};
constexpr demand configure_cluster{.audited = true, .right = rights::alter_cluster_configs};

} // namespace takes

constexpr std::array operation_table{
    operation_row{command::authenticate, takes::nothing, served_by::receiver, served_at::network},
    operation_row{command::hello, takes::known, served_by::receiver, served_at::metadata},
    operation_row{command::register_producer, takes::known, served_by::receiver,
                  served_at::network},
    operation_row{command::get_cluster_status, takes::known, served_by::receiver,
                  served_at::metadata},

    operation_row{command::list_topics, takes::known, served_by::receiver, served_at::metadata},
    operation_row{command::get_topic, takes::any, served_by::meta_leader, served_at::metadata},
    operation_row{command::describe_topic, takes::any, served_by::meta_leader, served_at::metadata},
    operation_row{command::create_topic, takes::create, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::create_topic_with_retention, takes::create, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::create_topic_x, takes::create, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::set_retention, takes::configure, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::set_topic, takes::configure, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::delete_topic, takes::remove, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::unfence_topic, takes::administer, served_by::receiver,
                  served_at::metadata},

    operation_row{command::fetch, takes::consume, served_by::log_leader, served_at::storage},
    operation_row{command::fetch_batches, takes::consume, served_by::log_leader,
                  served_at::storage},
    operation_row{command::fetch_partitions, takes::consume, served_by::log_leader,
                  served_at::storage}, // each partition by its own
    operation_row{command::offset_lookup, takes::any, served_by::log_leader, served_at::storage},
    operation_row{command::delete_records, takes::remove, served_by::log_leader,
                  served_at::storage},
    operation_row{command::subscribe, takes::consume, served_by::receiver, served_at::metadata},
    operation_row{command::unsubscribe, takes::consume, served_by::receiver, served_at::metadata},
    operation_row{command::commit_offset, takes::consume_and_keep, served_by::meta_leader,
                  served_at::metadata},

    operation_row{command::join_group, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::heartbeat_group, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::commit_group, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::commit_group_positions, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::leave_group, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::list_groups, takes::known, served_by::group_leader, served_at::groups},
    operation_row{command::describe_group, takes::see_group, served_by::group_leader,
                  served_at::groups},
    operation_row{command::set_group_offsets, takes::manage_group, served_by::group_leader,
                  served_at::groups},
    operation_row{command::set_group_positions, takes::manage_group, served_by::group_leader,
                  served_at::groups},
    operation_row{command::get_group_positions, takes::see_group, served_by::group_leader,
                  served_at::groups},
    operation_row{command::classic_group, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::commit_classic_group, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::delete_group, takes::remove_group, served_by::group_leader,
                  served_at::groups},
    operation_row{command::remove_group_member, takes::manage_group, served_by::group_leader,
                  served_at::groups},
    operation_row{command::get_group_config, takes::see_group_config, served_by::group_leader,
                  served_at::groups},
    operation_row{command::set_group_config, takes::configure_group, served_by::group_leader,
                  served_at::groups},
    operation_row{command::delete_group_positions, takes::remove_group, served_by::group_leader,
                  served_at::groups},

    operation_row{command::transaction_request, takes::transact, served_by::group_leader,
                  served_at::groups},
    operation_row{command::join_transaction, takes::of_nodes, served_by::group_leader,
                  served_at::groups},
    operation_row{command::commit_in_transaction, takes::take_part, served_by::group_leader,
                  served_at::groups},
    operation_row{command::settle_offsets, takes::of_nodes, served_by::group_leader,
                  served_at::groups},
    operation_row{command::mirror_groups, takes::of_nodes, served_by::group_leader,
                  served_at::groups},
    operation_row{command::list_transactions, takes::known, served_by::group_leader,
                  served_at::groups},
    operation_row{command::describe_transaction, takes::see_transaction, served_by::group_leader,
                  served_at::groups},
    operation_row{command::abort_transaction, takes::end_transaction, served_by::group_leader,
                  served_at::groups},
    operation_row{command::describe_producers, takes::consume, served_by::log_leader,
                  served_at::ingestion},

    operation_row{command::mirror_log, takes::of_nodes, served_by::log_leader,
                  served_at::ingestion},
    operation_row{command::import_transaction, takes::of_nodes, served_by::group_leader,
                  served_at::groups},

    operation_row{command::describe_cluster, takes::known, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::transfer_leadership, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::drain_node, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::add_node, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::remove_node, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::move_replicas, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::set_throttles, takes::configure_cluster, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::describe_access, takes::see_access, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::change_access, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::describe_storage, takes::known, served_by::receiver,
                  served_at::metadata},
    operation_row{command::get_node_reports, takes::known, served_by::receiver,
                  served_at::forwarder},
    operation_row{command::finish_upgrade, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::change_bucket, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::report_logs, takes::of_nodes, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::end_fetch, takes::of_nodes, served_by::receiver, served_at::metadata},

    operation_row{command::change_mirror, takes::administer_all, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::describe_mirrors, takes::known, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::ask_mirror, takes::known, served_by::meta_leader, served_at::metadata},
    operation_row{command::report_mirror, takes::of_nodes, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::update_mirror, takes::of_nodes, served_by::meta_leader,
                  served_at::metadata},

    operation_row{command::list_tees, takes::known, served_by::meta_leader, served_at::metadata},
    operation_row{command::create_tee, takes::administer, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::change_tee, takes::administer, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::delete_tee, takes::administer, served_by::meta_leader,
                  served_at::metadata},
    operation_row{command::report_tee, takes::of_nodes, served_by::meta_leader,
                  served_at::metadata},
};

constexpr std::uint8_t no_operation_place = 0xff;
static_assert(operation_table.size() < no_operation_place);

// Codes are bytes: the way to a row is one look.
constexpr auto operation_places = [] {
  std::array<std::uint8_t, 256> found{};
  found.fill(no_operation_place);
  for (std::size_t i = 0; i < operation_table.size(); ++i)
    found[static_cast<std::uint8_t>(operation_table[i].code)] = static_cast<std::uint8_t>(i);
  return found;
}();

} // namespace

std::span<const operation_row> operations() noexcept {
  return operation_table;
}

const operation_row* find_operation(command code) noexcept {
  const auto at = operation_places[static_cast<std::uint8_t>(code)];
  return at == no_operation_place ? nullptr : &operation_table[at];
}

std::size_t request_bytes_max(command code) noexcept {
  if (code == command::report_mirror || code == command::update_mirror)
    return wire::mirror_call_bytes_max;
  if (code == command::mirror_groups)
    return wire::mirror_call_bytes_max;
  const bool classic =
      code == command::classic_group || code == command::commit_classic_group ||
      code == command::get_group_positions || code == command::delete_group_positions ||
      code == command::transaction_request || code == command::commit_in_transaction;
  return classic ? wire::classic_request_bytes_max : wire::json_request_bytes_max;
}

} // namespace lance::actors
