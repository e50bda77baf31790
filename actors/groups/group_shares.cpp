// The part of group_actor that tells its logs how long idle groups are kept, and notes on the
// share_board how full the shares for consumer groups and transactional ids are.
#include <algorithm>

#include "actors/groups/group_actor.hpp"
#include "cluster/groups/group_sizes.hpp"
#include "cluster/transactions/transaction_host.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

/// The search for the largest users looks at every group and id, so it runs only this often.
constexpr std::uint64_t share_users_every_ns = 10 * s_in_ns;

void tally_groups(user_tally& to, const cluster::group_table& table) {
  for (const auto& [name, group] : table.groups()) {
    auto bytes = cluster::memory_of(group.row) + group.pending.memory_bytes();
    if (group.classic)
      bytes += cluster::memory_of(*group.classic);
    for (const auto& [at, offset] : group.offsets)
      bytes += cluster::offset_memory_bytes + offset.metadata.size();
    to.add(name, bytes);
  }
}

// Each log has an equal part of the memory, and its coordinator admits new ids to these bounds.
double id_fill_of(const cluster::transaction_table& table, const transaction_settings& settings) {
  cluster::transaction_options bounds;
  bounds.memory_bytes_max = settings.memory_bytes / settings.logs;
  const auto bytes_max = std::max<std::size_t>(1, cluster::memory_for_ids(bounds));
  return std::max(static_cast<double>(table.memory_bytes()) / static_cast<double>(bytes_max),
                  static_cast<double>(table.rows().size()) / static_cast<double>(bounds.ids_max));
}

} // namespace

// The metadata no longer tells who founded the cluster once a founder is replaced. The logs do.
void group_actor::set_expiry() {
  const bool new_cluster = options_.shares->read().new_cluster.value_or(false) ||
                           std::ranges::any_of(logs_, [](const auto& one) {
                             return one->core.table().is_of_new_cluster();
                           });
  expiry_ = {.retention_s = options_.retention_s.value_or(
                 new_cluster ? cluster::default_group_retention_s : 0),
             .new_cluster = new_cluster,
             .wall_s = clock_.wall_ns() / s_in_ns};
  for (const auto& one : logs_)
    one->core.set_expiry(expiry_);
}

void group_actor::note_shares(std::uint64_t now_ns) {
  double groups = 0;
  double ids = 0;
  bool any_group = false;
  for (const auto& one : logs_) {
    groups = std::max(groups, one->core.saturation());
    ids = std::max(ids, id_fill_of(one->transactions.table(), transaction_settings_));
    any_group = any_group || !one->core.table().groups().empty();
  }
  auto noted = options_.shares->read();
  const bool due = now_ns >= users_due_ns_;
  if (due)
    users_due_ns_ = now_ns + share_users_every_ns;
  if (groups < runtime::share_warning) {
    noted.group_user.reset();
  } else if (due || !noted.group_user) {
    user_tally users;
    for (const auto& one : logs_)
      tally_groups(users, one->core.table());
    noted.group_user = users.largest();
  }
  if (ids < runtime::share_warning) {
    noted.id_user.reset();
  } else if (due || !noted.id_user) {
    user_tally users;
    for (const auto& one : logs_)
      for (const auto& [name, row] : one->transactions.table().rows())
        users.add(name, cluster::memory_of(row));
    noted.id_user = users.largest();
  }
  const bool may_expire = home_.formats().level() >= runtime::group_expiry_level;
  options_.shares->change([&](node_shares& to) {
    to.groups = groups;
    to.transactional_ids = ids;
    to.group_user = std::move(noted.group_user);
    to.id_user = std::move(noted.id_user);
    to.group_retention_s = may_expire ? expiry_.retention_s : 0;
    to.keeps_groups = may_expire && any_group && !options_.retention_s && !expiry_.new_cluster &&
                      !to.new_cluster.value_or(true);
  });
}

} // namespace lance::actors
