#include "actors/mirror/offset_anchors.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "actors/mirror/lance_source.hpp"
#include "cluster/mirror/offset_translation.hpp"
#include "runtime/formats.hpp"
#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors::mirror {

namespace {

using cluster::mirror::offset_anchor;
using cluster::mirror::resumed_record;

/// A link stores anchors once a minute. After an idle time it may do so in several steps in a row.
constexpr std::uint64_t anchor_interval_ns = 60 * s_in_ns;
constexpr std::uint64_t anchor_burst_ns = 5 * anchor_interval_ns;
/// Time limit of the topic lookups in one step, which delay catalog_task on the same thread.
constexpr std::uint64_t anchor_lookups_ns = 2 * s_in_ns;
constexpr std::size_t anchors_per_partition_max = 16;
/// The partitions of a very large link get fewer anchors, but at least two.
constexpr std::size_t anchors_per_link = 64'000;
/// A lost source and the scan together must take less than a client's default timeout of 30 s.
constexpr std::chrono::milliseconds anchor_source_timeout{3'000};
constexpr std::uint64_t translation_scan_ns = 10 * s_in_ns;
constexpr std::size_t translation_batches_max = 1'000'000; ///< 32 MB of sizes.
constexpr std::uint32_t translation_read_bytes = 1 * MiB;

struct anchor_key {
  topic_id topic{};
  std::uint32_t partition = 0;
  offset_anchor anchor{};
  static void layout(auto& self, auto& io) { io.all(self.topic, self.partition, self.anchor); }
};
using anchored_partition = std::pair<topic_id, std::uint32_t>;
using anchor_table = std::map<anchored_partition, std::vector<offset_anchor>>;

anchor_table stored_anchors(const cluster::mirror::mirrors& table, const std::string& link) {
  anchor_table all;
  for (const auto& mark : table.marks_of(link))
    if (mark.kind == wire::mirror_mark_kind::anchor)
      if (const auto key = wire::decode_mirror_call<anchor_key>(as_bytes(mark.key)))
        all[{key->topic, key->partition}].push_back(key->anchor);
  for (auto& each : all)
    std::ranges::sort(each.second, {}, &offset_anchor::record);
  return all;
}

// Returns the marks of the anchors that `table` has and `other` lacks.
std::vector<wire::mirror_mark> anchor_difference(const anchor_table& table,
                                                 const anchor_table& other) {
  std::vector<wire::mirror_mark> marks;
  for (const auto& [partition, anchors] : table) {
    const auto found = other.find(partition);
    for (const auto& each : anchors) {
      if (found != other.end() && std::ranges::contains(found->second, each))
        continue;
      const auto key =
          wire::encode_mirror_call(anchor_key{partition.first, partition.second, each});
      marks.push_back({wire::mirror_mark_kind::anchor, std::string{as_text(key)}});
    }
  }
  return marks;
}

offset_anchor anchor_at(const wire::offset_lookup_reply& place) {
  return {static_cast<std::int64_t>(place.first_record.value), place.offset.value};
}

std::unique_ptr<client::admin> connect_for_offsets(const wire::mirror_link& link,
                                                   source_means means) {
  means.timeout = std::min(means.timeout, anchor_source_timeout);
  auto source = connect_to_lance(link, means);
  return source ? std::move(*source) : nullptr;
}

struct outdated_anchors {
  std::string topic;
  anchored_partition partition;
  std::int64_t local_start = 0;
};

// Returns the partitions whose logs have passed their anchors, ordered by topic name.
std::vector<outdated_anchors> find_outdated_anchors(const cluster::mirror::mirror_tables& tables,
                                                    const std::string& link,
                                                    const anchor_table& anchors,
                                                    client::admin& own) {
  std::vector<outdated_anchors> all;
  std::vector<log_id> logs;
  for (const auto& [name, topic] : tables.topics) {
    const auto* row = tables.table.find_topic(name);
    if (row == nullptr || row->link != link || !row->is_fetched())
      continue;
    for (std::uint32_t partition = 0; partition < topic.logs.size(); ++partition) {
      all.push_back({name, {topic.id, partition}});
      logs.push_back(topic.logs[partition]);
    }
  }
  std::vector<outdated_anchors> outdated;
  const auto extents = own.extents(logs, false);
  for (std::size_t at = 0; extents && at < all.size(); ++at) {
    const auto extent = (*extents)[at].value_or(client::admin::extent{});
    all[at].local_start = anchor_at(extent.first).record;
    const auto found = anchors.find(all[at].partition);
    if (found == anchors.end() || found->second.front().record < all[at].local_start ||
        found->second.back().record < anchor_at(extent.last).record)
      outdated.push_back(std::move(all[at]));
  }
  return outdated;
}

// Returns the first topic for which no time was left, or an empty name.
std::string refresh_anchors(std::span<const outdated_anchors> outdated, client::admin& source,
                            const local_target& target, anchor_table& anchors) {
  const auto until_ns = target.steady_ns() + anchor_lookups_ns;
  std::string topic;
  std::string postponed;
  std::vector<log_id> of_topic;
  std::vector<log_id> logs;
  std::vector<const outdated_anchors*> asked;
  for (const auto& each : outdated) {
    if (each.topic != topic) {
      if (target.steady_ns() > until_ns) {
        postponed = each.topic;
        break;
      }
      topic = each.topic;
      of_topic = source.partitions(topic).value_or(std::vector<log_id>{});
    }
    if (each.partition.second < of_topic.size()) {
      logs.push_back(of_topic[each.partition.second]);
      asked.push_back(&each);
    }
  }
  const auto limit = std::clamp<std::size_t>(anchors_per_link / (anchors.size() + 1), 2,
                                             anchors_per_partition_max);
  const auto extents = source.uncommitted_extents(logs);
  for (std::size_t at = 0; extents && at < asked.size(); ++at)
    if (const auto& extent = (*extents)[at]) {
      auto& kept = anchors[asked[at]->partition];
      kept = cluster::mirror::advance_anchors(
          kept, anchor_at(extent->first), anchor_at(extent->last), asked[at]->local_start, limit);
    }
  return postponed;
}

// The response lives until the next call of `server`.
client::outcome<wire::batches_view> fetch_stored_batch(client::admin& server, log_id log,
                                                       std::uint64_t offset) {
  const auto asked = wire::encode(wire::fetch_batches_request{.log = log,
                                                              .start = byte_offset{offset},
                                                              .max_bytes = 1,
                                                              .formats = true,
                                                              .uncommitted = true,
                                                              .gaps = true});
  return server.ask<wire::batches_view>(
      {wire::command::fetch_batches, asked, wire::command::batches_reply},
      &wire::batches_view::decode);
}

bool is_copy_of_stored(byte_view copy, const wire::fetched_batch& stored) {
  std::vector<std::byte> converted;
  if (!stored.entry.record_batch)
    wire::kafka::append_record_batch(converted, stored.entry, stored.payload);
  const auto original = stored.entry.record_batch ? stored.payload : byte_view{converted};
  constexpr auto from = wire::kafka::checked_from_byte;
  return copy.size() == original.size() && copy.size() > from &&
         std::ranges::equal(copy.subspan(from), original.subspan(from));
}

tl::unexpected<wire::mirror_error>
translation_failed(const std::string& why, wire::mirror_cause cause = wire::mirror_cause::none) {
  return tl::unexpected{wire::mirror_error{cause, wire::mirror_text(why)}};
}

// Translates one offset. The local records from `start` to below `end` came from the source.
struct offset_translator {
  local_target& target;
  log_id log;
  std::int64_t start;
  std::int64_t end;
  std::uint64_t offset;

  // Reads the batch with the last consumed byte, which also exists for an offset at the log end. It
  // must equal its copy, because the source may have truncated or recreated the topic.
  [[nodiscard]] std::optional<resumed_record> by_source(client::admin& source,
                                                        log_id source_log) const {
    auto batches = fetch_stored_batch(source, source_log, offset == 0 ? 0 : offset - 1);
    const auto batch = batches ? batches->next() : std::nullopt;
    if (!batch || batch->entry.offset.value > offset)
      return std::nullopt;
    const auto first = static_cast<std::int64_t>(batch->entry.first_record.value);
    if (first < 0 || first >= end)
      return std::nullopt;
    const auto copy = target.read(log, std::max(first, start), 1, false);
    if (!copy || copy->empty() || copy->front().end != first + batch->entry.record_count ||
        !is_copy_of_stored(copy->front().bytes, *batch))
      return std::nullopt;
    return cluster::mirror::record_in_stored(*batch, offset - batch->entry.offset.value);
  }

  // Returns the sizes of the batches in a range, or in a prefix of it if the scan reaches a limit.
  [[nodiscard]] cluster::mirror::call_result<std::vector<cluster::mirror::source_sizes>>
  scan(std::int64_t from, std::int64_t to) const {
    const auto until_ns = target.steady_ns() + translation_scan_ns;
    std::vector<cluster::mirror::source_sizes> sizes;
    while (from < to && sizes.size() < translation_batches_max && target.steady_ns() < until_ns) {
      const auto batches = target.read(log, from, translation_read_bytes, false);
      if (!batches)
        return tl::unexpected{batches.error()};
      if (batches->empty() || batches->back().end <= from)
        break;
      for (const auto& each : *batches) {
        if (from < std::min(each.from, to))
          sizes.push_back({.from = from, .end = std::min(each.from, to), .has_gaps = true});
        if (each.end > from && each.end <= to)
          sizes.push_back(cluster::mirror::source_sizes_of(each));
        from = std::max(from, each.end);
      }
    }
    return sizes;
  }

  [[nodiscard]] cluster::mirror::call_result<resumed_record>
  by_anchors(std::span<const offset_anchor> anchors) const {
    std::optional<offset_anchor> lower;
    std::optional<offset_anchor> upper;
    for (const auto& each : anchors) {
      if (each.record > end || upper)
        break;
      if (each.offset <= offset)
        lower = each;
      else if (!each.is_log_start)
        upper = each;
    }
    auto from = start;
    if (lower && !lower->is_log_start) {
      if (lower->offset == offset)
        return resumed_record{lower->record, true};
      from = std::max(from, lower->record);
    }
    const auto sizes = scan(from, upper ? upper->record : end);
    if (!sizes)
      return tl::unexpected{sizes.error()};
    if (sizes->empty())
      return resumed_record{from, false};
    const auto place = cluster::mirror::locate_offset(*sizes, lower, upper, offset);
    if (place.within == 0 || place.record >= end)
      return resumed_record{place.record, place.exact && place.within == 0};
    const auto batches = target.read(log, std::max(place.record, start), 1, false);
    if (!batches)
      return tl::unexpected{batches.error()};
    return batches->empty() ? resumed_record{place.record, false}
                            : cluster::mirror::record_in_copy(batches->front(), place);
  }

  [[nodiscard]] std::string why_inexact(std::int64_t record) const {
    if (record >= end)
      return "the offset may lie beyond the records that were copied, so this is their end";
    if (record == start)
      return "this is the log start: the record was deleted, or no later position is certain";
    return "the offset lies inside a record, or the source's sizes near it are not known for "
           "certain, so the consumer may repeat records";
  }

  [[nodiscard]] cluster::mirror::call_result<wire::translated_offset>
  with_local_offset(const resumed_record& found) const {
    const auto record = std::max(start, std::min(found.record, end));
    const auto place = target.admin().uncommitted_lookup(log, wire::lookup_kind::record,
                                                         static_cast<std::uint64_t>(record));
    if (!place)
      return translation_failed(place.error().sentence, wire::mirror_cause::local_failure);
    auto batches = fetch_stored_batch(target.admin(), log, place->offset.value);
    if (!batches)
      return translation_failed(batches.error().sentence, wire::mirror_cause::local_failure);
    wire::translated_offset translated{.record = record, .offset = place->offset.value};
    if (const auto batch = batches->next()) {
      translated.offset = cluster::mirror::offset_in_stored(*batch, record);
      const auto within = translated.offset - batch->entry.offset.value;
      if (cluster::mirror::record_in_stored(*batch, within).record < record)
        translated.detail = "earlier records share this byte offset: resume by the record number";
    }
    if (!found.exact || record != found.record)
      translated.detail = why_inexact(record);
    translated.exact = translated.detail.empty();
    return translated;
  }
};

std::int64_t end_of_common_records(const wire::mirror_topic& row, std::uint32_t partition,
                                   std::int64_t log_end) {
  if (partition >= row.partitions.size())
    return row.is_forked() ? 0 : log_end;
  const auto fork = row.partitions[partition].fork;
  return row.is_forked() && fork >= 0 ? std::min(fork, log_end) : log_end;
}

} // namespace

void anchor_task::step(const wire::mirror_link& link, const source_means& means,
                       local_target& target) {
  const auto tables = target.tables();
  const auto* row = tables->table.find_link(link.name);
  const auto now_ns = target.steady_ns();
  if (row == nullptr || !cluster::mirror::is_lance_cluster(row->source_cluster) ||
      tables->formats < runtime::migration_level || charged_until_ns_ > now_ns + anchor_burst_ns)
    return;
  const auto stored = stored_anchors(tables->table, link.name);
  std::set<topic_id> existing;
  for (const auto& each : tables->topics)
    existing.insert(each.second.id);
  auto wanted = stored;
  std::erase_if(wanted, [&](const auto& each) { return !existing.contains(each.first.first); });

  auto outdated = find_outdated_anchors(*tables, link.name, stored, target.admin());
  if (!outdated.empty()) {
    charged_until_ns_ = std::max(charged_until_ns_, now_ns) + anchor_interval_ns;
    std::rotate(outdated.begin(),
                std::ranges::lower_bound(outdated, next_topic_, {}, &outdated_anchors::topic),
                outdated.end());
    if (const auto source = connect_for_offsets(*row, means))
      next_topic_ = refresh_anchors(outdated, *source, target, wanted);
  }
  if (wanted != stored)
    (void)target.update({.link = link.name,
                         .marked = anchor_difference(wanted, stored),
                         .unmarked = anchor_difference(stored, wanted)});
}

cluster::mirror::call_result<wire::translated_offset>
translate_offset(const wire::ask_mirror_request& asked, const source_means& means,
                 local_target& target) {
  const auto tables = target.tables();
  const auto* link = tables->table.find_link(asked.link.name);
  const auto* row = tables->table.find_topic(asked.topic);
  const auto topic = tables->topics.find(asked.topic);
  if (link == nullptr || row == nullptr || row->link != link->name ||
      topic == tables->topics.end() || asked.partition >= topic->second.logs.size())
    return translation_failed("the link has no copy of partition " +
                              std::to_string(asked.partition) + " of topic '" + asked.topic + "'");
  if (asked.from < 0)
    return translation_failed("the byte offset must not be negative");
  if (!cluster::mirror::is_lance_cluster(link->source_cluster))
    return translation_failed("only a LANCE source has byte offsets. Kafka's offset N is the same "
                              "here: use record:N");
  const auto log = topic->second.logs[asked.partition];
  const auto extent = target.extents({&log, 1}).front();
  if (!extent)
    return translation_failed("the partition is unavailable", wire::mirror_cause::local_failure);
  const offset_translator translator{target, log, extent->start,
                                     end_of_common_records(*row, asked.partition, extent->end),
                                     static_cast<std::uint64_t>(asked.from)};
  if (const auto source = connect_for_offsets(*link, means))
    if (const auto source_log = source->resolve(asked.topic, asked.partition))
      if (const auto found = translator.by_source(*source, *source_log))
        return translator.with_local_offset(*found);

  const auto anchors = stored_anchors(tables->table, link->name);
  const auto of_partition = anchors.find({topic->second.id, asked.partition});
  if (of_partition == anchors.end())
    return translation_failed(
        "the source does not serve this offset over LWP, and the link has stored no byte offsets "
        "of the partition: repeat the command when the source answers, or resume by record number");
  const auto found = translator.by_anchors(of_partition->second);
  if (!found)
    return tl::unexpected{found.error()};
  return translator.with_local_offset(*found);
}

} // namespace lance::actors::mirror
