// The stories of fetches and take-overs have a source with one broker and a target with one node.
// Both sides have the topic `orders` with two partitions.
#pragma once

#include <algorithm>
#include <array>
#include <utility>

#include <catch2/catch.hpp>

#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/mirror/target_cluster.hpp"
#include "runtime/formats.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror::copy_scene {

using wire::mirror_cause;

inline tl::unexpected<wire::mirror_error> refusal(mirror_cause cause) {
  return tl::unexpected{wire::mirror_error{cause, "the scene refuses"}};
}

struct source_log {
  std::vector<std::vector<std::byte>> batches{};
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::int32_t epoch = 1;
  std::int64_t unreplicated = 0; ///< The member counts the offsets above the high watermark.
  std::int64_t open_from = -1;
  std::int16_t error = 0;
  bool garbles = false; ///< Each answer to a Fetch that names this log is malformed.

  void write(int records, std::string_view value = "value") {
    wire::kafka::batch_builder builder{batches.emplace_back(),
                                       {.base_offset = end, .leader_epoch = epoch}};
    for (int i = 0; i < records; ++i)
      builder.add(1000, std::nullopt, as_bytes(value));
    REQUIRE(builder.finish());
    end += records;
  }
  void change_last(auto change) {
    auto head = wire::kafka::read_batch_head(batches.back().data());
    change(head);
    wire::kafka::seal_batch(batches.back(), head);
  }
};

class source final : public source_cluster {
 public:
  std::array<source_log, 2> logs{};
  std::vector<wire::acl> rules{{.resource = wire::acl_resource::topic,
                                .name = "orders",
                                .principal = "User:shop",
                                .operation = wire::acl_operation::all}};
  std::vector<source_transaction> ids;
  std::int32_t sequence = 0;
  default_access without_acls = default_access::unknown;
  bool lists_topic = true;
  bool lists_transactions = true;
  bool has_markers = false;
  bool is_away = false;
  mirror_cause away_cause = mirror_cause::unreachable;
  std::size_t calls = 0;

  call_result<source_catalog> catalog(std::span<const std::string>) override {
    ++calls;
    if (is_away)
      return refusal(away_cause);
    if (!lists_topic)
      return source_catalog{"old"};
    return source_catalog{"old", {{"orders", "", {{1, logs[0].epoch}, {1, logs[1].epoch}}}}};
  }
  call_results<wire::topic_settings> settings(std::span<const std::string> topics) override {
    return call_results<wire::topic_settings>(topics.size());
  }
  call_results<std::uint64_t> sizes(std::span<const std::string> topics) override {
    return call_results<std::uint64_t>(topics.size());
  }
  call_results<std::int64_t> offsets(std::span<const source_partition> partitions,
                                     source_position which, std::int64_t time_ms) override {
    call_results<std::int64_t> all;
    for (const auto& each : partitions) {
      const auto& log = logs.at(each.partition);
      auto offset = log.end - log.unreplicated;
      if (which == source_position::start)
        offset = log.start;
      else if (which == source_position::time) // The scene writes one record each millisecond.
        offset = std::min(offset, time_ms);
      else if (which == source_position::stable && log.open_from >= 0)
        offset = log.open_from;
      all.emplace_back(offset);
    }
    return all;
  }
  call_results<source_epoch_end> epoch_ends(std::span<const source_epoch> epochs) override {
    call_results<source_epoch_end> all;
    for (const auto& each : epochs) {
      const auto& log = logs.at(each.at.partition);
      auto end = log.end;
      for (const auto& batch : log.batches)
        if (const auto head = wire::kafka::read_batch_head(batch.data());
            head.leader_epoch > each.epoch)
          end = std::min(end, head.base_offset);
      all.emplace_back(source_epoch_end{each.epoch, end});
    }
    return all;
  }
  void start_fetch(std::int32_t, std::span<const source_offset> from,
                   const source_fetch_limits&) override {
    for (const auto& each : from)
      asked_.emplace_back(each, logs.at(each.at.partition).epoch);
  }
  std::vector<source_fetched> finish_fetches(std::uint64_t) override {
    if (asked_.empty())
      return {};
    source_fetched fetched{.broker = 1};
    for (const auto& [from, epoch] : std::exchange(asked_, {})) {
      const auto& log = logs.at(from.at.partition);
      auto& bytes = answers_.at(from.at.partition);
      bytes.clear();
      for (const auto& batch : log.batches)
        if (wire::kafka::read_batch_head(batch.data()).last_offset() >= from.offset)
          bytes.insert(bytes.end(), batch.begin(), batch.end());
      source_records records{.asked = from,
                             .error = log.error,
                             .start = log.start,
                             .watermark = log.end - log.unreplicated,
                             .batches = bytes};
      if (from.offset < log.start || from.offset > log.end)
        records.error = 1;
      if (std::exchange(fetched_epochs_.at(from.at.partition), epoch) != epoch)
        records.error = 74;
      fetched.partitions.push_back(std::move(records));
      if (log.garbles)
        fetched.error = refusal(mirror_cause::bad_answer).value();
    }
    if (is_away)
      fetched = {.broker = 1, .error = refusal(away_cause).value()};
    return {fetched};
  }
  void start_produce(std::uint64_t, const source_partition&, std::vector<std::byte>) override {
    FAIL("nothing is produced in this scene");
  }
  std::vector<source_produced> finish_produces(std::uint64_t) override { return {}; }
  void wake() noexcept override {}
  call_result<std::vector<wire::acl>> acls(const wire::acl_filter&, std::int32_t) override {
    return rules;
  }
  call_result<std::vector<grant>> grants() override {
    return refusal(mirror_cause::refused_by_source);
  }
  default_access access_without_acls() override { return without_acls; }
  call_result<> create_acls(std::span<const wire::acl> added) override {
    rules.insert(rules.end(), added.begin(), added.end());
    return {};
  }
  call_result<> delete_acls(std::span<const wire::acl> removed) override {
    for (const auto& each : removed)
      std::erase(rules, each);
    return {};
  }
  call_results<std::vector<source_producer>>
  producers(std::span<const source_partition> partitions) override {
    return call_results<std::vector<source_producer>>(
        partitions.size(),
        std::vector<source_producer>{
            {77, sequence}, {.producer = 88, .last_sequence = 0, .has_markers = has_markers}});
  }
  call_result<std::vector<source_transaction>>
  transactions(const transaction_filter& filter) override {
    if (!lists_transactions)
      return refusal(mirror_cause::old_format);
    auto listed = ids;
    filter(listed);
    return listed;
  }
  call_result<> abort_transaction(const std::string& id) override {
    std::ranges::find(ids, id, &source_transaction::id)->state = "CompleteAbort";
    logs[0].open_from = -1;
    return {};
  }
  call_result<std::vector<std::string>> groups() override { return {}; }
  call_results<std::uint32_t> members(std::span<const std::string>) override { return {}; }
  call_results<std::vector<wire::mirror_offset>> group_offsets(std::span<const std::string>,
                                                               bool) override {
    return {};
  }
  call_result<> commit(std::span<const wire::mirror_offset>) override { return {}; }

  [[nodiscard]] bool is_fenced() const {
    return std::ranges::find(rules, fence_of("orders")) != rules.end();
  }

 private:
  std::vector<std::pair<source_offset, std::int32_t>> asked_;
  std::array<std::vector<std::byte>, 2> answers_{};
  std::array<std::int32_t, 2> fetched_epochs_{1, 1};
};

struct target_log {
  std::vector<target_batch> batches{};
  std::int64_t start = 0;
  std::int64_t end = 0;
  bool is_open = false;
  bool was_overtaken = false;
  std::vector<wire::mirror_open_transaction> unended{};
};

class target final : public target_cluster {
 public:
  std::array<target_log, 2> logs{};
  std::vector<wire::imported_transaction> imported;
  wire::mirror_topic_status status;
  std::vector<std::string> kept_groups;
  std::vector<wire::mirror_offset> committed;
  std::vector<grant> granted;
  wire::topic_settings settings;
  std::uint64_t now_ns = s_in_ns;
  bool is_full = false;
  bool says_fetched = true;
  bool nodes_know = true;
  std::vector<std::size_t> heads_asked; ///< Each call of read_heads() adds its number of places.

  explicit target(wire::mirror_link link = {}) {
    link.name = "old";
    link.revision = 1;
    link.topics = {"orders"};
    if (link.source_cluster.empty())
      link.source_cluster = "old";
    REQUIRE(table_.apply(mirror_link_kept{link}));
    store({.name = "orders",
           .link = "old",
           .revision = 1,
           .epoch_base = wire::mirror_epoch_margin,
           .first_epoch_base = wire::mirror_epoch_margin});
  }
  [[nodiscard]] wire::mirror_topic row() const { return *table_.find_topic("orders"); }
  void store(const wire::mirror_topic& next) {
    REQUIRE(table_.apply(mirror_topic_kept{next}));
    tables_ = nullptr;
  }

  node_id self() const noexcept override { return node_id{1}; }
  std::uint64_t steady_ns() const noexcept override { return now_ns; }
  std::int64_t wall_ms() const noexcept override {
    return static_cast<std::int64_t>(now_ns / ms_in_ns);
  }
  std::shared_ptr<const mirror_tables> tables() override {
    if (tables_ == nullptr)
      tables_ = std::make_shared<const mirror_tables>(
          mirror_tables{table_,
                        {{"orders", {topic_id{1}, led_logs(), settings, 1, kept_groups}}},
                        false,
                        runtime::migration_level});
    return tables_;
  }
  std::vector<log_id> led_logs() override { return {log_id{1}, log_id{2}}; }
  bool disk_is_short() override { return is_full; }
  call_result<wire::mirror_updated> update(const wire::mirror_update& changes) override {
    wire::mirror_updated answer;
    for (const auto& each : changes.rows)
      if (each.revision == row().revision + 1) {
        REQUIRE(may_follow(row(), each));
        store(each);
      } else {
        answer.refused.push_back({each.name});
      }
    for (const auto& name : changes.asked)
      answer.standings.push_back(
          {name, row().revision, says_fetched && row().is_fetched(), nodes_know});
    return answer;
  }
  call_result<> report(const wire::mirror_report&) override { return {}; }
  call_result<std::vector<wire::mirror_topic_status>>
  statuses(std::span<const std::string>) override {
    return std::vector{status};
  }
  call_result<std::vector<std::string>> topic_names() override {
    return std::vector<std::string>{"orders"};
  }
  std::vector<result<wire::mirror_log_state>>
  ask_logs(std::span<const wire::mirror_log_request> requests) override {
    using enum wire::mirror_log_verb;
    std::vector<result<wire::mirror_log_state>> all;
    for (const auto& each : requests) {
      auto& log = logs.at(each.log.value - 1);
      if (each.verb == open || each.verb == seal)
        log.is_open = each.verb == open;
      if (each.verb == trim) {
        REQUIRE(each.offset <= log.end);
        log.start = each.offset;
        log.was_overtaken = log.was_overtaken || each.overtaken;
      }
      const auto stable = log.unended.empty() ? log.end : log.unended.front().first_offset;
      all.emplace_back(
          wire::mirror_log_state{term{1}, log.end, stable, log.unended.size(), log.unended});
    }
    return all;
  }
  void append(log_id id, std::span<const mirror_frame> frames) override {
    auto& log = logs.at(id.value - 1);
    if (!log.is_open || frames.front().from != log.end) {
      ended_.push_back({id, 0, fail(errc::fenced)});
      return;
    }
    for (const auto& frame : frames) {
      REQUIRE(frame.from == log.end);
      log.end += frame.count;
      log.batches.push_back({.from = frame.from,
                             .end = log.end,
                             .bytes = {frame.payload().begin(), frame.payload().end()},
                             .appended_ms = wall_ms()});
      if (const auto head = wire::kafka::read_batch_head(frame.payload().data()); head.control)
        std::erase_if(log.unended,
                      [&](const auto& each) { return each.producer == head.producer; });
    }
    ended_.push_back({id, log.end});
  }
  std::vector<target_appended> appended(std::uint64_t) override {
    return std::exchange(ended_, {});
  }
  std::vector<result<target_extent>> extents(std::span<const log_id> asked) override {
    std::vector<result<target_extent>> all;
    for (const auto id : asked) {
      const auto& log = logs.at(id.value - 1);
      all.emplace_back(target_extent{log.start, log.end, log.end});
    }
    return all;
  }
  call_result<std::vector<target_batch>> read(log_id id, std::int64_t offset, std::uint32_t,
                                              bool) override {
    for (const auto& batch : logs.at(id.value - 1).batches)
      if (batch.end > offset)
        return std::vector{batch};
    return {};
  }
  call_results<std::vector<target_batch>>
  read_heads(std::span<const target_place> places) override {
    heads_asked.push_back(places.size());
    return target_cluster::read_heads(places);
  }
  call_result<wire::mirror_groups_state>
  change_groups(const std::string&, std::span<const wire::mirror_group_change>) override {
    return {};
  }
  call_result<std::vector<wire::mirror_offset>> group_offsets(const std::string&) override {
    return committed;
  }
  call_result<> import_transactions(std::span<const wire::imported_transaction> all) override {
    imported.insert(imported.end(), all.begin(), all.end());
    return {};
  }
  call_result<std::vector<grant>> grants() override { return granted; }
  call_result<> change_grants(std::span<const grant> added, std::span<const grant>) override {
    granted.insert(granted.end(), added.begin(), added.end());
    return {};
  }

 private:
  mirrors table_;
  std::shared_ptr<const mirror_tables> tables_;
  std::vector<target_appended> ended_;
};

} // namespace lance::cluster::mirror::copy_scene
