#include "actors/health/symptom_reporter.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "actors/auth/certificate_watch.hpp"
#include "actors/clients/client_table.hpp"
#include "actors/net/own_node.hpp"
#include "actors/shard/retention_holds.hpp"
#include "actors/transactions/transaction_watch.hpp"
#include "runtime/memory_shares.hpp"
#include "wire/remote_settings.hpp"

namespace lance::actors {

namespace {

constexpr std::uint64_t symptom_interval_ms = 4'500;
constexpr std::chrono::milliseconds storage_patience{700};
constexpr std::chrono::milliseconds key_patience{500};
/// A look at all replicas costs time in the shards, so its result is used for so long.
constexpr std::uint64_t topic_users_kept_ms = 5'000;
/// No page shows more problems.
constexpr std::size_t troubled_groups_max = 50;
constexpr std::size_t warnings_of_kind_max = 20;

std::uint64_t symptom_clock_ms() noexcept {
  return client::deadline::now_ns() / ms_in_ns;
}

// The caller learns nothing of a topic that it may not see: neither its name, nor its lag.
void hide_topics(wire::group_symptoms& symptoms, const client::group_view& view,
                 const visible_names& visible) {
  client::group_view shown;
  for (std::size_t i = 0; i < view.lags.size(); ++i)
    if (visible.has(view.group.partitions[i].topic))
      shown.lags.push_back(view.lags[i]);
  if (shown.lags.size() == symptoms.partitions)
    return;
  const auto total = client::total_lag(shown);
  symptoms.partitions = static_cast<std::uint32_t>(shown.lags.size());
  symptoms.lag_records = total.records;
  symptoms.missed_records = 0;
  symptoms.lag_ms = total.age_ns / ms_in_ns;
  std::erase_if(symptoms.topics, [&](const auto& topic) { return !visible.has(topic); });
  std::erase_if(symptoms.stuck, [&](const auto& each) { return !visible.has(each.topic); });
  if (symptoms.slowest && !visible.has(symptoms.slowest->topic))
    symptoms.slowest.reset();
  const bool all_stuck_hidden = symptoms.stuck_count > 0 && symptoms.stuck.empty();
  symptoms.stuck_count = static_cast<std::uint32_t>(symptoms.stuck.size());
  if (all_stuck_hidden || (symptoms.status == wire::group_health::lagging && total.bytes == 0))
    symptoms.status = wire::group_health::unknown;
}

// Returns an upper bound. Escapes can double a name, and make a client id six times as long.
std::size_t json_bytes_of(const wire::group_symptoms& group) noexcept {
  auto bytes = 240 + 2 * group.name.size() + 6 * group.last_departure.size();
  bytes += is_problem(group.status) ? 450 : 0;
  if (const auto& at = group.slowest) // The key that is added later has at most 500 bytes.
    bytes += 750 + at->topic.size() + 6 * at->client_id.size();
  for (const auto& topic : group.topics)
    bytes += topic.size() + 3;
  for (const auto& client : group.clients)
    bytes += 6 * client.size() + 3;
  for (const auto& each : group.stuck)
    bytes += 250 + each.topic.size() + 6 * (each.member.size() + each.client_id.size());
  return bytes;
}

void add_group_symptoms(wire::node_symptoms& to, const lag_book::groups& groups,
                        const wire::symptoms_query& query, const visible_names& visible) {
  std::vector<const watched_group*> chosen;
  for (const auto& each : groups)
    if ((query.group.empty() ? query.all_groups || is_problem(each.symptoms.status)
                             : query.group == each.symptoms.name) &&
        visible.has_group(each.symptoms.name))
      chosen.push_back(&each);
  std::ranges::stable_sort(chosen, {}, [](const auto* each) {
    const auto& seen = each->symptoms;
    return std::tuple{seen.advice || !is_problem(seen.status), seen.status, seen.lag_ms};
  });
  const auto now_ms = symptom_clock_ms();
  std::size_t bytes = 512 * KiB; // The other members of the report need less.
  for (const auto* each : chosen) {
    auto symptoms = each->symptoms;
    if (!visible.has_all_topics())
      hide_topics(symptoms, each->view, visible);
    if (query.group.empty() && !symptoms.stuck.empty())
      symptoms.stuck.resize(1);
    symptoms.age_ms += is_problem(symptoms.status) ? now_ms - each->measured_ms : 0;
    for (auto& stuck : symptoms.stuck)
      stuck.age_ms += now_ms - each->measured_ms;
    bytes += json_bytes_of(symptoms);
    if (bytes > wire::report_body_bytes_max ||
        (!query.all_groups && to.groups.size() == troubled_groups_max))
      break;
    to.groups.push_back(std::move(symptoms));
  }
  to.omitted_groups = static_cast<std::uint32_t>(chosen.size() - to.groups.size());
}

std::optional<wire::share_user> heaviest_topic(const std::vector<partition_facts>& replicas,
                                               const auto& weight_of) {
  std::map<std::string_view, std::uint64_t> topics;
  std::uint64_t total = 0;
  for (const auto& each : replicas) {
    topics[each.topic] += weight_of(each);
    total += weight_of(each);
  }
  if (total == 0)
    return std::nullopt;
  const auto& [name, weight] =
      *std::ranges::max_element(topics, {}, [](const auto& topic) { return topic.second; });
  return wire::share_user{.name = std::string{name},
                          .count = 1,
                          .percent = static_cast<std::uint32_t>(weight * 100 / total)};
}

} // namespace

symptom_reporter::symptom_reporter(client::dialer own_node, const lag_book& lags,
                                   const runtime::metrics_registry& metrics,
                                   const share_board& shares, const client_table& clients,
                                   remote_reporter& remote, const retention_holds& holds,
                                   const transaction_watch& transactions, replica_source replicas)
    : own_node_(std::move(own_node)), lags_(lags), metrics_(metrics), shares_(shares),
      clients_(clients), remote_(remote), holds_(holds), transactions_(transactions),
      ask_replicas_(std::move(replicas)) {}

void symptom_reporter::sample() {
  const std::lock_guard lock{mutex_};
  const auto now_ms = symptom_clock_ms();
  if (metrics_.value(runtime::gauge::disk_watermark) == 0)
    disk_low_since_ms_.reset();
  else if (!disk_low_since_ms_)
    disk_low_since_ms_ = now_ms;
  const auto full = full_shares();
  std::erase_if(full_since_ms_, [&](const auto& each) { return !full.contains(each.first); });
  for (const auto& [kind, fill] : full)
    full_since_ms_.try_emplace(kind, now_ms);
  if (now_ms - sampled_ms_ < symptom_interval_ms)
    return;
  sampled_ms_ = now_ms;
  acks_.sample({metrics_.snapshot(runtime::histogram::ingest_latency),
                metrics_.snapshot(runtime::histogram::replication_latency),
                metrics_.snapshot(runtime::histogram::io_write_latency),
                metrics_.snapshot(runtime::histogram::io_flush_latency)},
               now_ms);
}

result<std::string> symptom_reporter::report(const report_call& call, bool auth_enabled) {
  const auto query = wire::decode_symptoms_query(as_bytes(call.query));
  if (!query)
    return fail(errc::invalid_request);
  sample();
  wire::node_symptoms found{.version = LANCE_VERSION, .auth_enabled = auth_enabled};
  {
    const std::lock_guard lock{mutex_};
    found.acks = acks_.symptoms(symptom_clock_ms());
    if (disk_low_since_ms_)
      found.disk.low_for_ms = symptom_clock_ms() - *disk_low_since_ms_;
  }
  found.disk.total_bytes =
      static_cast<std::uint64_t>(metrics_.value(runtime::gauge::disk_total_bytes));
  found.disk.free_bytes =
      static_cast<std::uint64_t>(metrics_.value(runtime::gauge::disk_free_bytes));
  if (found.disk.low_for_ms && !query->all_groups && query->group.empty())
    add_largest_topic(found.disk, call.visible);
  if (found.disk.low_for_ms && !query->group.empty() && call.visible.has_all_topics())
    found.disk.resident = holds_.resident_partitions();
  if (const auto left = metrics_.value(runtime::gauge::tls_certificate_expiry); left != 0)
    found.certificate = {call.visible.has_all_topics() ? certificate_watch::first_to_expire() : "",
                         left < 0, static_cast<std::uint64_t>(std::abs(left))};
  if (!query->all_groups && query->group.empty()) {
    add_shares(found, call);
    add_warnings(found, call, {});
    found.remote = remote_.symptoms(call);
    found.transactions = transactions_.habits();
    std::erase_if(found.transactions,
                  [&](const auto& each) { return !call.visible.has_transaction(each.id); });
  } else if (!query->group.empty()) {
    add_warnings(found, call, query->group);
  }
  add_group_symptoms(found, *lags_.last(), *query, call.visible);
  if (!query->all_groups)
    add_key_samples(found, call, query->with_keys);
  return encode(found);
}

// Keys matter only where more consumers cannot be the remedy.
void symptom_reporter::add_key_samples(wire::node_symptoms& to, const report_call& call,
                                       bool with_keys) {
  const auto until = client::deadline::after(key_patience);
  for (auto& group : to.groups) {
    auto& at = group.slowest;
    if (!at || (!at->uneven && group.members < group.partitions))
      continue;
    at->keys = keys_.sample(at->topic, at->partition, until);
    if (at->keys && !(with_keys && call.rights.has(cluster::rights::read_topic, at->topic)))
      at->keys->key.clear();
  }
}

// The page of one group shows its warnings, however many other groups have the same ones.
void symptom_reporter::add_warnings(wire::node_symptoms& to, const report_call& call,
                                    const std::string& only_group) const {
  std::map<std::pair<std::string, bool>, std::size_t> counts;
  const auto add = [&](const wire::warning& each) -> wire::warning* {
    const auto& visible = call.visible;
    if (!std::ranges::all_of(each.topics, [&](const auto& name) { return visible.has(name); }) ||
        !std::ranges::all_of(each.groups,
                             [&](const auto& name) { return visible.has_group(name); }))
      return nullptr;
    // Advice must not take the places of warnings.
    if (++counts[{each.kind, each.advice}] <= warnings_of_kind_max)
      return &to.warnings.emplace_back(each);
    ++to.omitted_warnings;
    return nullptr;
  };
  if (only_group.empty()) {
    auto own = lags_.warnings();
    for (const auto& source : sources_)
      source(call, own);
    std::ranges::for_each(own, add);
  }
  const auto groups = lags_.last();
  for (const auto& group : *groups) {
    const auto& name = group.symptoms.name;
    if (!only_group.empty() && name != only_group)
      continue;
    for (const auto& each : group.symptoms.warnings)
      if (auto* added = call.visible.has_group(name) ? add(each) : nullptr) {
        added->age_ms += symptom_clock_ms() - group.measured_ms;
        added->groups.push_back(name);
      }
  }
}

std::map<std::string_view, double> symptom_reporter::full_shares() const {
  const auto now = shares_.read();
  std::map<std::string_view, double> fills{
      {wire::groups_share, now.groups},
      {wire::transactional_ids_share, now.transactional_ids},
      {wire::producers_share, metrics_.value(runtime::gauge::share_of_producers)},
      {wire::partitions_share, now.partitions},
      {wire::connections_share, metrics_.value(runtime::gauge::connection_saturation)}};
  std::erase_if(fills, [](const auto& each) { return each.second < runtime::share_warning; });
  return fills;
}

void symptom_reporter::add_shares(wire::node_symptoms& to, const report_call& call) {
  const auto now = shares_.read();
  to.keeps_groups = now.keeps_groups;
  for (const auto& [kind, fill] : full_shares()) {
    std::optional<wire::share_user> user;
    if (kind == wire::groups_share) {
      if (now.group_user && call.visible.has_group(now.group_user->name))
        user = now.group_user;
    } else if (kind == wire::transactional_ids_share) {
      if (now.id_user && call.visible.has_transaction(now.id_user->name))
        user = now.id_user;
    } else if (kind != wire::connections_share) {
      user = topic_user(kind, call.visible);
    } else if (call.rights.has(cluster::rights::describe_access)) {
      const auto holders = clients_.connection_holders();
      user_tally tally;
      for (const auto& [name, count] : holders)
        tally.add(name, count);
      user = tally.largest();
    }
    const std::lock_guard lock{mutex_};
    const auto since_ms = full_since_ms_.try_emplace(kind, symptom_clock_ms()).first->second;
    to.shares.push_back({std::string{kind}, static_cast<std::uint32_t>(fill * 100), user,
                         symptom_clock_ms() - since_ms});
  }
}

// A node with very many replicas may answer late. The next report then takes that answer.
std::optional<wire::share_user> symptom_reporter::topic_user(std::string_view share,
                                                             const visible_names& visible) {
  const std::lock_guard lock{topics_mutex_};
  if (const auto now_ms = symptom_clock_ms(); !replicas_.valid() && now_ms >= replicas_due_ms_) {
    replicas_due_ms_ = now_ms + topic_users_kept_ms;
    replicas_ = ask_replicas_();
  }
  // Both shares together wait no longer than the caller does.
  if (replicas_.valid() && replicas_.wait_for(storage_patience / 2) == std::future_status::ready) {
    const auto all = replicas_.get();
    most_partitions_ = heaviest_topic(all, [](const partition_facts&) { return std::uint64_t{1}; });
    most_producers_ =
        heaviest_topic(all, [](const partition_facts& each) { return each.facts.producers; });
  }
  const auto& user = share == wire::producers_share ? most_producers_ : most_partitions_;
  return user && visible.has(user->name) ? user : std::nullopt;
}

void symptom_reporter::add_largest_topic(wire::disk_symptoms& disk,
                                         const visible_names& visible) const {
  client::admin node{to_own_node(own_node_, storage_patience)};
  const client::admin::one_deadline bounded{node};
  const auto storage = node.describe_storage();
  if (!storage)
    return; // The problem then names the command that lists the topics.
  if (visible.has_all_topics())
    disk.data_dir = storage->data_dir;
  std::map<std::string_view, std::pair<std::uint64_t, std::uint32_t>> topics;
  for (const auto& each : storage->partitions) {
    if (!visible.has(each.topic))
      continue;
    disk.topics_bytes += each.bytes;
    auto& [bytes, partitions] = topics[each.topic];
    bytes += each.bytes;
    ++partitions;
    if (bytes >= disk.largest_bytes && each.topic != client::default_topic) {
      disk.largest_topic = each.topic;
      disk.largest_bytes = bytes;
      disk.largest_partitions = partitions;
    }
  }
  wire::topic_policy policy;
  disk.largest_is_tiered = disk.largest_partitions > 0 &&
                           node.partitions(disk.largest_topic, policy) &&
                           wire::is_tiered(policy.settings);
}

} // namespace lance::actors
