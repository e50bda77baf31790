// Two clusters have one partition of `orders` each, and the link `old` between them. The tests of
// groups, returns and forwarding set their state directly. Further topics share the log of
// `orders`.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "cluster/groups/offset_merge.hpp"
#include "cluster/mirror/group_gate.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/mirror/target_cluster.hpp"
#include "runtime/formats.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror::two_sides {

using bytes = std::vector<std::byte>;
using texts = std::vector<std::string>;

inline bytes batch_with(const texts& values, const wire::kafka::batch_head& head = {}) {
  bytes made;
  wire::kafka::batch_builder builder{made, head};
  for (const auto& each : values)
    builder.add(1'000, std::nullopt, as_bytes(each));
  REQUIRE(builder.finish());
  return made;
}

inline bytes marker_of(std::int64_t producer, bool commit) {
  bytes made;
  wire::kafka::append_marker_batch(made, {.producer = producer, .epoch = 0, .commit = commit});
  return made;
}

/// Returns the values of the records in uncompressed batches that follow each other.
inline texts values_in(byte_view batches) {
  texts values;
  while (!batches.empty()) {
    const auto head = wire::kafka::read_batch_head(batches.data());
    const auto batch = batches.first(static_cast<std::size_t>(head.length) + 12);
    wire::kafka::record_reader reader{head, batch.subspan(wire::kafka::batch_head_bytes)};
    while (const auto each = reader.next())
      values.emplace_back(head.control ? std::string_view{"marker"} : as_text(*each->value));
    batches = batches.subspan(batch.size());
  }
  return values;
}

struct batch_log {
  std::vector<target_batch> batches{};

  [[nodiscard]] std::int64_t end() const { return batches.empty() ? 0 : batches.back().end; }
  std::int64_t add(bytes batch, bool aborted = false) {
    const auto base = end();
    wire::kafka::store_be(batch.data(), base);
    const auto last = wire::kafka::read_batch_head(batch.data()).last_offset();
    batches.push_back({base, last + 1, aborted, true, std::move(batch)});
    return base;
  }
  [[nodiscard]] bytes from(std::int64_t offset) const {
    bytes all;
    for (const auto& each : batches)
      if (each.end > offset)
        all.insert(all.end(), each.bytes.begin(), each.bytes.end());
    return all;
  }
  [[nodiscard]] texts values() const { return values_in(from(0)); }
};

inline tl::unexpected<wire::mirror_error> no_answer() {
  return tl::unexpected{wire::mirror_error{wire::mirror_cause::unreachable, "no answer"}};
}

struct far_side : source_cluster {
  struct group {
    std::uint32_t members = 0;
    std::vector<wire::mirror_offset> offsets{};
    bool in_transaction = false;
  };
  texts topics{"orders"};
  batch_log log;
  std::string uuid = "first";
  std::vector<source_aborted> aborted;
  std::map<std::string, group> its_groups;
  bool is_away = false;
  bool is_fenced = false;
  int lost_answers = 0; ///< This number of batches is stored with an unknown outcome.
  std::vector<source_produced> produced;
  std::vector<source_fetched> fetched;
  bytes fetched_bytes;

  call_result<source_catalog> catalog(std::span<const std::string>) override {
    if (is_away)
      return no_answer();
    source_catalog listed{"far"};
    for (const auto& name : topics)
      listed.topics.push_back({name, uuid, {{1, 4}}});
    return listed;
  }
  call_results<wire::topic_settings> settings(std::span<const std::string>) override {
    return {wire::topic_settings{{"max.message.bytes", "1000"}}};
  }
  call_results<std::int64_t> offsets(std::span<const source_partition> partitions,
                                     source_position which, std::int64_t) override {
    call_results<std::int64_t> all(partitions.size(),
                                   which == source_position::start ? 0 : log.end());
    return all;
  }
  call_results<source_epoch_end> epoch_ends(std::span<const source_epoch>) override {
    return {source_epoch_end{4, log.end()}};
  }
  void start_fetch(std::int32_t, std::span<const source_offset> from,
                   const source_fetch_limits&) override {
    fetched_bytes = log.from(from.front().offset);
    fetched.emplace_back().partitions.push_back(
        {.asked = from.front(), .aborted = aborted, .batches = fetched_bytes});
  }
  std::vector<source_fetched> finish_fetches(std::uint64_t) override {
    return std::exchange(fetched, {});
  }
  void start_produce(std::uint64_t cookie, const source_partition&, bytes batch) override {
    if (is_fenced)
      return produced.push_back({cookie, 29});
    const auto offset = log.add(std::move(batch));
    produced.push_back(lost_answers-- > 0 ? source_produced{cookie, 7}
                                          : source_produced{cookie, 0, offset});
  }
  std::vector<source_produced> finish_produces(std::uint64_t) override {
    return std::exchange(produced, {});
  }
  void wake() noexcept override {}
  call_result<> create_acls(std::span<const wire::acl>) override {
    is_fenced = true;
    return {};
  }
  call_result<> delete_acls(std::span<const wire::acl>) override {
    is_fenced = false;
    return {};
  }
  call_result<texts> groups() override {
    texts names;
    for (const auto& [name, one] : its_groups)
      names.push_back(name);
    return names;
  }
  call_results<std::uint32_t> members(std::span<const std::string> names) override {
    call_results<std::uint32_t> counts;
    for (const auto& name : names)
      counts.emplace_back(its_groups.contains(name) ? its_groups.at(name).members : 0U);
    return counts;
  }
  call_results<std::vector<wire::mirror_offset>> group_offsets(std::span<const std::string> names,
                                                               bool stable) override {
    call_results<std::vector<wire::mirror_offset>> all;
    for (const auto& name : names)
      if (!its_groups.contains(name))
        all.emplace_back();
      else if (stable && its_groups.at(name).in_transaction)
        all.emplace_back(no_answer());
      else
        all.emplace_back(its_groups.at(name).offsets);
    return all;
  }
  call_result<> commit(std::span<const wire::mirror_offset> given) override {
    auto& stored = its_groups[given.front().group].offsets;
    for (const auto& each : given) {
      std::erase_if(stored, [&](const auto& known) { return known.topic == each.topic; });
      stored.push_back(each);
    }
    return {};
  }

  // No task of these tests makes the remaining calls.
  call_result<std::vector<grant>> grants() override { return no_answer(); }
  default_access access_without_acls() override { return default_access::unknown; }
  call_results<std::uint64_t> sizes(std::span<const std::string>) override { return {}; }
  call_result<std::vector<wire::acl>> acls(const wire::acl_filter&, std::int32_t) override {
    return no_answer();
  }
  call_results<std::vector<source_producer>> producers(std::span<const source_partition>) override {
    return {};
  }
  call_result<std::vector<source_transaction>> transactions(const transaction_filter&) override {
    return no_answer();
  }
  call_result<> abort_transaction(const std::string&) override { return no_answer(); }
};

struct near_side final : target_cluster {
  mirror_tables known{.formats = runtime::migration_level};
  batch_log log;
  group_table groups;
  texts wanted;
  std::size_t changes_sent = 0;
  wire::mirror_step unconfirmed = wire::mirror_step::saving; ///< A replica does not report it.
  std::uint64_t now_ns = 1 * s_in_ns;

  near_side() {
    REQUIRE(known.table.apply(mirror_link_kept{
        {.name = "old", .revision = 1, .from = {"far:1"}, .topics = {"orders"}, .groups = {"*"}}}));
    add_topic("orders");
  }
  void add_topic(const std::string& name) {
    REQUIRE(known.table.apply(mirror_topic_kept{{.name = name,
                                                 .link = "old",
                                                 .revision = 1,
                                                 .uuid = "first",
                                                 .epoch_base = wire::mirror_epoch_margin,
                                                 .first_epoch_base = wire::mirror_epoch_margin}}));
    assign_id(name);
  }
  void assign_id(const std::string& name) {
    const topic_id id{static_cast<std::uint32_t>(known.names.size() + 1)};
    known.topics[name] = {id, {log_id{id.value}}};
    known.names[id] = name;
  }
  void select_groups(texts patterns) {
    auto link = *known.table.find_link("old");
    ++link.revision;
    link.groups = std::move(patterns);
    REQUIRE(known.table.apply(mirror_link_kept{link}));
  }
  [[nodiscard]] const wire::mirror_topic& row() const { return *known.table.find_topic("orders"); }
  void change_row(const std::function<void(wire::mirror_topic&)>& edit) {
    auto next = row();
    edit(next);
    ++next.revision;
    REQUIRE(known.table.apply(mirror_topic_kept{next}));
  }
  void take_over() {
    change_row([this](wire::mirror_topic& next) {
      next.state = wire::mirror_state::own;
      next.partitions = {{.fork = log.end(), .stable = log.end()}};
    });
  }

  void apply(const group_entry& entry) {
    REQUIRE(groups.apply(decode_group(encode(entry)).value()));
  }
  [[nodiscard]] partition_offset position(const std::string& topic, std::int64_t offset) const {
    return {{known.topics.at(topic).id, 0}, {}, record_number{static_cast<std::uint64_t>(offset)}};
  }
  void set_running(const std::string& group, bool has_member) {
    classic_row next;
    if (has_member)
      next = {1, "consumer", "range", "a", true, {{.id = "a", .protocols = {{"range"}}}}};
    REQUIRE(groups.apply(groups.plan_classic(group, next).value()));
  }
  void commit(const std::string& group, std::int64_t offset, const std::string& topic = "orders") {
    if (groups.find(group) == nullptr)
      set_running(group, false);
    apply(group_offsets_kept{group, {position(topic, offset)}});
  }
  /// Returns -1 if the group has no offset in the topic.
  [[nodiscard]] std::int64_t offset_of(const std::string& group,
                                       const std::string& topic = "orders") const {
    const auto* found = groups.find(group);
    const auto record = found != nullptr ? found->record_at(position(topic, 0).at) : std::nullopt;
    return record ? static_cast<std::int64_t>(*record) : -1;
  }
  [[nodiscard]] bool is_own(const std::string& group) const { return groups.origin_of(group).own; }
  [[nodiscard]] bool awaits_offset(const std::string& group, const std::string& topic) const {
    return awaits_copied_offset(groups, known.table, *known.table.find_topic(topic), group,
                                position(topic, 0).at);
  }
  /// Does what the group's coordinator does.
  void change_group(const wire::mirror_group_change& change, wire::mirror_groups_state& response) {
    if (change.merges) {
      REQUIRE(known.formats >= runtime::migration_level);
      const auto planned = merge_offsets(groups, known, "old", change).value();
      response.merged.push_back(planned.response);
      if (planned.entry)
        apply(*planned.entry);
    } else if (auto origin = groups.origin_of(change.group); apply_group_change(origin, change)) {
      offsets_copied entry{
          change.group, origin, change.verb == wire::mirror_group_verb::restore, {}};
      for (const auto& each : change.offsets)
        entry.offsets.push_back(position(each.topic, each.offset));
      if (const auto planned = groups.plan_copy(entry).value())
        apply(*planned);
    }
    if (is_own(change.group))
      response.own.push_back(change.group);
  }

  /// Steps the task whenever it is due, for this number of seconds.
  void run(auto& task, std::uint64_t seconds) {
    for (const auto until_ns = now_ns + seconds * s_in_ns; now_ns < until_ns;)
      now_ns = std::max(now_ns + ms_in_ns, task.step());
  }

  [[nodiscard]] std::uint64_t steady_ns() const noexcept override { return now_ns; }
  [[nodiscard]] std::int64_t wall_ms() const noexcept override {
    return static_cast<std::int64_t>(now_ns / ms_in_ns);
  }
  std::shared_ptr<const mirror_tables> tables() override {
    return std::make_shared<const mirror_tables>(known);
  }
  call_result<wire::mirror_updated> update(const wire::mirror_update& changes) override {
    REQUIRE(known.table.apply(mirror_marks_changed{"old", changes.marked, changes.unmarked}));
    if (!changes.saved.empty())
      REQUIRE(known.table.apply(mirror_offsets_saved{changes.saved}));
    for (const auto& each : changes.rows) {
      REQUIRE(each.revision == row().revision + 1);
      REQUIRE(may_follow(row(), each));
      REQUIRE(known.table.apply(mirror_topic_kept{each}));
    }
    if (!changes.replaced.empty()) {
      apply(topic_forgotten{known.topics.at("orders").id});
      assign_id("orders");
      log = {};
    }
    return wire::mirror_updated{
        {}, {{"orders", row().revision, false, true, row().step != unconfirmed}}};
  }
  std::vector<result<wire::mirror_log_state>>
  ask_logs(std::span<const wire::mirror_log_request>) override {
    return {wire::mirror_log_state{.end = log.end(), .stable = log.end()}};
  }
  std::vector<result<target_extent>> extents(std::span<const log_id> logs) override {
    return {logs.size(), target_extent{0, log.end(), log.end()}};
  }
  call_result<std::vector<target_batch>> read(log_id, std::int64_t offset, std::uint32_t,
                                              bool) override {
    std::vector<target_batch> some;
    for (const auto& each : log.batches)
      if (each.end > offset && some.size() < 2)
        some.push_back(each);
    return some;
  }
  call_result<wire::mirror_groups_state>
  change_groups(const std::string&, std::span<const wire::mirror_group_change> changes) override {
    wire::mirror_groups_state state;
    changes_sent += changes.size();
    for (const auto& each : changes)
      change_group(each, state);
    std::erase_if(wanted, [this](const std::string& name) { return is_own(name); });
    state.wanted = wanted;
    return state;
  }
  call_result<std::vector<wire::mirror_offset>> group_offsets(const std::string& topic) override {
    std::vector<wire::mirror_offset> all;
    for (const auto& [name, one] : groups.groups())
      if (offset_of(name, topic) >= 0)
        all.push_back({name, topic, 0, offset_of(name, topic)});
    return all;
  }

  // No task of these tests makes the remaining calls.
  [[nodiscard]] node_id self() const noexcept override { return node_id{1}; }
  std::vector<log_id> led_logs() override { return {}; }
  call_result<texts> topic_names() override { return no_answer(); }
  bool disk_is_short() override { return false; }
  call_result<> report(const wire::mirror_report&) override { return no_answer(); }
  call_result<std::vector<wire::mirror_topic_status>>
  statuses(std::span<const std::string>) override {
    return no_answer();
  }
  void append(log_id, std::span<const mirror_frame>) override {}
  std::vector<target_appended> appended(std::uint64_t) override { return {}; }
  call_result<> import_transactions(std::span<const wire::imported_transaction>) override {
    return no_answer();
  }
  call_result<std::vector<grant>> grants() override { return no_answer(); }
  call_result<> change_grants(std::span<const grant>, std::span<const grant>) override {
    return no_answer();
  }
};

/// Both sides begin with the records a, b and c.
struct sides {
  far_side far;
  near_side near;

  sides() { add_to_both(batch_with({"a", "b", "c"})); }
  void add_to_both(const bytes& batch) {
    far.log.add(batch);
    near.log.add(batch);
  }
  void commit_far(const std::string& group, std::int64_t offset, std::uint32_t members = 0) {
    far.its_groups[group] = {members, {{group, "orders", 0, offset}}};
  }
};

} // namespace lance::cluster::mirror::two_sides
