#include "tests/sim/node/deletion_checker.hpp"

#include <algorithm>

#include "cluster/replica/control_entry.hpp"

namespace lance::sim {

namespace {

/// A calm cluster carries out the end of tiering within this time after the grace.
constexpr std::uint64_t tiering_end_ns_max = 3 * s_in_ns;

bool setting_has(const cluster::topic_policy& policy, std::string_view name,
                 std::string_view part) {
  return wire::value_of(policy.settings, name).find(part) != std::string_view::npos;
}

bool has_tiering(const cluster::topic_policy& policy) {
  return setting_has(policy, "remote.storage.enable", "true");
}

} // namespace

// -- batches -------------------------------------------------------------------------------------

void deletion_checker::placed(const storage::sealed_batch& sealed) {
  const auto& header = sealed.header;
  const bool is_control = header.has(storage::batch_flag::control);
  placed_[{header.number, header.in_term}] = {
      header.first_record.value + header.record_count, header.append_time_ns, header.payload_length,
      sealed.position, record_number{is_control ? header.producer_sequence : 0}};
  uncommitted_bytes_ += header.image_bytes();
}

void deletion_checker::committed(const cluster::log_terms& terms, batch_number end) {
  for (; end_ < end; ++end_.value) {
    const auto found = placed_.find({end_, terms.before(batch_number{end_.value + 1})});
    // A new leader or a restore has written this control batch, which counts for an upper limit.
    if (found == placed_.end()) {
      if (!batches_.empty()) {
        const auto last = batches_.rbegin()->second;
        batches_[end_] = {last.end_record, last.append_ns, encode(cluster::control_batch{}).size(),
                          last.position + last.payload_bytes + storage::batch_header_bytes};
      }
      continue;
    }
    const auto& added = batches_[end_] = found->second;
    uncommitted_bytes_ -= added.payload_bytes + storage::batch_header_bytes;
    if (requested_.contains(added.deletes_before))
      deletion_requested(added.deletes_before);
    check_start(added.deletes_before);
  }
}

void deletion_checker::continue_at(batch_number end, record_number end_record,
                                   record_number first) {
  update_allowed();
  for (auto at = batches_.lower_bound(end); at != batches_.end(); ++at)
    uncommitted_bytes_ += at->second.payload_bytes + storage::batch_header_bytes;
  batches_.clear();
  missing_.erase(missing_.lower_bound(end_record.value), missing_.end());
  end_ = end;
  inherited_end_ = end_record.value;
  allowed_end_ = std::min(allowed_end_, inherited_end_);
  first_ = std::max(first.value, std::min(first_, inherited_end_));
}

// -- settings ------------------------------------------------------------------------------------

void deletion_checker::set(const conditions& now) {
  if (!in_force_.empty() && in_force_.back() == now)
    return;
  if (!in_force_.empty() && has_tiering(in_force_.back().policy) && !has_tiering(now.policy))
    tiering_ends_.push_back({local_retention_of(in_force_.back().policy), world_.loop.now_ns()});
  was_compacted_ = was_compacted_ || setting_has(now.policy, "cleanup.policy", "compact");
  in_force_.push_back(now);
}

void deletion_checker::conditions_spread() {
  if (in_force_.size() < 2)
    return;
  update_allowed();
  in_force_.erase(in_force_.begin(), in_force_.end() - 1);
  for (auto& each : tiering_ends_)
    if (!each.expired_end)
      each.expired_end = expired_end(each.local);
}

void deletion_checker::calm_for(std::uint64_t duration_ns) {
  for (auto& each : tiering_ends_)
    each.calm_ns = duration_ns == 0 ? 0 : each.calm_ns + duration_ns;
  std::erase_if(tiering_ends_, [this](const tiering_end& each) {
    return each.calm_ns > world_.grace_ns + tiering_end_ns_max;
  });
}

deletion_checker::limits deletion_checker::retention_of(const cluster::topic_policy& policy) {
  limits found{.keeps_size = setting_has(policy, "lance.retention.rule", "at-least")};
  if (!policy.limits || wire::value_of(policy.settings, "cleanup.policy") == "compact")
    return found;
  if (policy.limits->max_age_secs != 0)
    found.age_ns = policy.limits->max_age_secs * s_in_ns;
  if (policy.limits->max_bytes != 0)
    found.bytes = policy.limits->max_bytes;
  return found;
}

deletion_checker::limits deletion_checker::local_retention_of(const cluster::topic_policy& policy) {
  const auto number = [&](std::string_view name) {
    return wire::number_in(wire::value_of(policy.settings, name)).value_or(-2);
  };
  auto found = retention_of(policy);
  if (const auto ms = number("local.retention.ms"); ms >= 0)
    found.age_ns = static_cast<std::uint64_t>(ms) * ms_in_ns;
  if (const auto bytes = number("local.retention.bytes"); bytes >= 0)
    found.bytes = static_cast<std::uint64_t>(bytes);
  return found;
}

// -- deletions -----------------------------------------------------------------------------------

// An upper limit deletes whole files. One file of a compacted log may have all of its records.
std::uint64_t deletion_checker::expired_end(const limits& by) const {
  if (!by.age_ns && !by.bytes)
    return 0;
  auto later_payloads = uncommitted_bytes_;
  auto file_bytes = uncommitted_bytes_;
  for (auto at = batches_.rbegin(); at != batches_.rend(); ++at) {
    const auto& each = at->second;
    file_bytes += each.payload_bytes + storage::batch_header_bytes;
    if (by.age_ns && each.append_ns + *by.age_ns <= world_.loop.clock.wall_ns())
      return each.end_record;
    if (by.bytes && by.keeps_size && later_payloads >= *by.bytes)
      return each.end_record;
    if (by.bytes && !by.keeps_size && (was_compacted_ || each.position + file_bytes > *by.bytes))
      return each.end_record;
    later_payloads += each.payload_bytes;
  }
  return inherited_end_;
}

void deletion_checker::update_allowed() {
  const bool has_low_disk = std::ranges::any_of(in_force_, &conditions::has_low_disk);
  const bool can_offload = std::ranges::all_of(in_force_, &conditions::can_offload);
  for (const auto& each : in_force_) {
    const auto& policy = each.policy;
    const auto unheld_end = wire::value_of(policy.settings, "keep.for.groups").empty()
                                ? ~std::uint64_t{0}
                                : group_next_;
    const bool offloads = can_offload && has_tiering(policy) && !was_compacted_ &&
                          !setting_has(policy, "remote.log.copy.disable", "true");
    const auto expired = expired_end(retention_of(policy));
    allowed_end_ =
        std::max(allowed_end_, has_low_disk && !offloads ? expired : std::min(expired, unheld_end));
    for (auto& ended : tiering_ends_)
      if (!has_tiering(policy) && world_.loop.now_ns() >= ended.switch_ns + world_.grace_ns)
        ended.allowed_end =
            std::max(ended.allowed_end,
                     std::min(unheld_end, ended.expired_end.value_or(expired_end(ended.local))));
  }
}

void deletion_checker::deletion_requested(record_number before) {
  requested_.insert(before);
  allowed_end_ = std::max(allowed_end_, before.value);
}

// A start among inherited batches is checked when a replica follows it.
void deletion_checker::check_start(batch_number start) {
  if (const auto last = batches_.find(batch_number{start.value - 1}); last != batches_.end())
    check_start(record_number{last->second.end_record});
}

void deletion_checker::check_start(record_number first) {
  if (first.value <= first_)
    return;
  update_allowed();
  world_.told.note("log start: record, allowed, group", {first.value, allowed_end_, group_next_});
  auto lost = std::max(std::exchange(first_, first.value), allowed_end_);
  while (missing_.contains(lost))
    ++lost;
  if (first_ <= lost)
    return;
  const auto ended = std::ranges::find_if(
      tiering_ends_, [this](const auto& each) { return first_ <= each.allowed_end; });
  if (ended != tiering_ends_.end()) {
    tiering_ends_.erase(ended);
    return;
  }
  const auto& policy = in_force_.back().policy;
  world_.require(first_ > expired_end(retention_of(policy)),
                 "a record is deleted that the keep-for group holds", lost);
  world_.require(has_tiering(policy) ||
                     !setting_has(policy, "remote.log.delete.on.disable", "true"),
                 "a topic whose tiering has ended loses a record that it must keep", lost);
  world_.require(false, "no setting allows the deletion of record", lost);
}

} // namespace lance::sim
