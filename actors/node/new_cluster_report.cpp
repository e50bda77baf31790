#include "actors/node/new_cluster_report.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "cluster/remote/restore_report.hpp"
#include "runtime/utc_text.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t topics_named = 50; // --json names all of them
constexpr std::size_t partitions_named = 8;

std::string time_text(std::uint64_t ns) {
  return runtime::utc_text(ns / ms_in_ns);
}

std::string counted(std::uint64_t count, std::string_view what) {
  return std::to_string(count) + " " + std::string{what} + (count == 1 ? "" : "s");
}

std::string nodes_text(const std::vector<node_id>& nodes) {
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (std::size_t at = 0; at < nodes.size(); ++at)
    text += (at == 0                  ? ""
             : at + 1 == nodes.size() ? " and "
                                      : ", ") +
            std::to_string(nodes[at].value);
  return text;
}

std::string padded(std::string text, std::size_t width) {
  text.resize(std::max(text.size() + 2, width), ' ');
  return text;
}

std::string table(const std::vector<topic_left>& topics) {
  const auto shown = std::min(topics.size(), topics_named);
  std::size_t width = 8;
  for (std::size_t at = 0; at < shown; ++at)
    width = std::max(width, topics[at].name.size() + 2);
  auto text = "  " + padded("TOPIC", width) + padded("PARTITIONS", 14) + padded("RECORDS", 14) +
              "NEWEST RECORD\n";
  for (std::size_t at = 0; at < shown; ++at) {
    const auto& one = topics[at];
    const auto here = one.partitions - one.missing.size();
    text += "  " + padded(one.name, width) +
            padded(std::to_string(here) + " of " + std::to_string(one.partitions), 14) +
            padded(std::to_string(one.records), 14) + time_text(one.newest_ns) + "\n";
  }
  if (shown < topics.size())
    text += "  and " + std::to_string(topics.size() - shown) + " more: --json names all\n";
  return text;
}

std::string missing_text(const new_cluster_report& report) {
  std::string text;
  std::size_t lines = 0;
  for (const auto& topic : report.topics) {
    if (topic.missing.empty())
      continue;
    if (++lines > topics_named)
      break;
    text += "  " + topic.name + ": ";
    if (topic.missing.size() == topic.partitions) {
      text += "no replica on this node. The topic stays, and is empty\n";
      continue;
    }
    text += "no replica of partition";
    for (std::size_t at = 0; at < std::min(topic.missing.size(), partitions_named); ++at)
      text += (at == 0 ? " " : ", ") + std::to_string(topic.missing[at]);
    text += (topic.missing.size() > partitions_named ? ", ..." : "");
    text += " on this node. It stays, and is empty\n";
  }
  if (lines > 0 && report.has_bucket)
    text += "  Those of them that were copied to the bucket get what it has when the node starts "
            "with [remote]\n";
  const bool newest = std::ranges::any_of(report.topics, &topic_left::may_lack_newest);
  if (newest)
    text += "  Records that other nodes acknowledged after the newest record above, per topic\n";
  return text + "  Topics, tokens, rules and committed offsets that changed after " +
         time_text(report.tables_ns) + "\n";
}

std::string bucket_comparison_text(const new_cluster_report& report) {
  const auto list = [](const auto& rows, auto line_of) {
    std::string lines;
    for (std::size_t at = 0; at < std::min(rows.size(), topics_named); ++at)
      lines += "  " + line_of(rows[at]) + "\n";
    if (rows.size() > topics_named)
      lines += "  and " + std::to_string(rows.size() - topics_named) + " more: --json names all\n";
    return lines;
  };
  std::string text;
  if (!report.bucket_error.empty())
    text += "\nWARNING: the bucket was not read: " + report.bucket_error +
            "\n  If it has later records than this node, the new cluster loses them.\n";
  if (!report.lagging.empty())
    text += "\nThe bucket has later records of these partitions:\n" +
            list(report.lagging,
                 [](const lagging_partition& one) {
                   return one.name + ": end offset " + std::to_string(one.uploaded_end.value) +
                          ", and " + std::to_string(one.local_end.value) + " on this node";
                 }) +
            (report.restores_lagging
                 ? "  Their replicas move to quarantine/, and the node restores them from the "
                   "bucket when it starts.\n"
                 : "  WARNING: the new cluster loses them. --from-bucket on an empty directory "
                   "keeps them.\n");
  if (!report.unknown_partitions.empty())
    text += "\nWARNING: this node does not know these partitions, which have records in the "
            "bucket:\n" +
            list(report.unknown_partitions, [](const std::string& name) { return name; }) +
            "  Only --from-bucket on an empty directory restores them.\n";
  return text;
}

constexpr const char* adopt_command = "lnc remote adopt";

std::string name_of_restored(const cluster::remote::restored_partition& one) {
  return one.topic + "/" + std::to_string(one.partition);
}

// Kafka's tools call the number of a record its offset.
std::optional<std::uint64_t> last_offset_of(const cluster::remote::log_outcome& found) {
  return found.begin.record < found.end.record ? std::optional{found.end.record.value - 1}
                                               : std::nullopt;
}

std::string restored_table(const std::vector<cluster::remote::restored_partition>& partitions) {
  std::size_t width = 11;
  for (const auto& each : partitions)
    width = std::max(width, name_of_restored(each).size() + 2);
  auto text = "  " + padded("PARTITION", width) + padded("FIRST OFFSET", 16) +
              padded("LAST OFFSET", 16) + "LAST APPEND\n";
  for (const auto& each : partitions) {
    const auto first = std::to_string(each.found.begin.record.value);
    const auto last = last_offset_of(each.found);
    text += "  " + padded(name_of_restored(each), width) +
            (last ? padded(first, 16) + padded(std::to_string(*last), 16) +
                        time_text(each.found.newest_ns)
                  : "empty: the bucket has no record; the next one gets offset " + first) +
            "\n";
  }
  return text;
}

std::string restored_losses(const cluster::remote::restore_report& found) {
  std::string text;
  std::uint64_t moved = 0;
  for (const auto& each : found.partitions) {
    const auto name = "  " + name_of_restored(each) + ": ";
    moved += each.moved_offsets;
    for (const auto& gap : each.found.gaps)
      text += name + "gap: the offsets " +
              (gap.first ? std::to_string(gap.first->value) + " to " : "up to ") +
              std::to_string(gap.end.value - 1) + " are missing\n";
    for (const auto& key : each.found.corrupted)
      text += name + "the object " + key + " is corrupted or unreadable, and was left out\n";
    if (each.found.foreign_segments > 0)
      text += name + "left out " + counted(each.found.foreign_segments, "segment") +
              " of other clusters\n";
    if (each.found.older_objects_below)
      text += name + "older objects cannot be used, and stay until: lnc remote give-up\n";
  }
  for (const auto& name : found.empty_topics)
    text += "  " + name + ": the topic returns empty\n";
  for (const auto& warning : found.warnings)
    text += "  " + warning + "\n";
  text += "  The records after each last offset: those of the last remote.segment_s, or more if "
          "uploads\n    lagged. A transaction may be there in part\n"
          "  Topics, users, ACLs, committed offsets and deletions that changed after " +
          time_text(found.tables_ms * ms_in_ns) + "\n";
  if (moved > 0)
    text += "  " + counted(moved, "committed offset") +
            " beyond the end of a partition: set to that end\n";
  if (found.open_transactions > 0)
    text += "  " + counted(found.open_transactions, "open transaction") +
            ": dropped with the offsets in them. Their producers begin again\n";
  if (found.unknown_folders > 0)
    text += "  " + counted(found.unknown_folders, "folder") +
            " of topics that were deleted before that time, or created after it\n";
  return text;
}

const char* word_of_choice(cluster::remote::rewind_choice choice) {
  using cluster::remote::rewind_choice;
  return choice == rewind_choice::rewind ? "rewind"
         : choice == rewind_choice::keep ? "keep"
                                         : "undecided";
}

std::string restored_groups_text(const cluster::remote::restore_report& found, bool done) {
  std::string text;
  if (found.complete_ms)
    text = "\nThe uploaded topics are complete up to " + time_text(*found.complete_ms * ms_in_ns) +
           ", except for any gaps above.\nThe limit is " + found.limiting_partition + ".\n";
  if (found.rewinds.empty())
    return text;
  text += "These consumer groups have committed later, so results of their input may be lost:\n  " +
          padded("CHOICE", 12) + padded("RECORDS TO REPEAT", 20) + "GROUP\n";
  bool is_open = false;
  for (const auto& each : found.rewinds) {
    is_open = is_open || each.choice == cluster::remote::rewind_choice::undecided;
    text += "  " + padded(word_of_choice(each.choice), 12) +
            padded(std::to_string(each.records), 20) +
            cluster::remote::shown_store_text(each.group, each.group.size()) + "\n";
  }
  text += "After a rewind a group repeats that input, so some results may appear twice.\n";
  if (!is_open)
    return text;
  return text + "Undecided groups keep their offsets, and health warns until you choose.\n" +
         (done ? "When the node runs, and before the consumers start, see:\n  lnc remote rewind "
                 "--all --dry-run\n"
               : "Choose with --rewind GROUP, --rewind-all and --keep-offsets, or after the "
                 "restore.\n");
}

std::string restore_cautions(const bucket_restore_report& report) {
  std::string text;
  if (!report.found.other_clusters.empty())
    text = "\nOther clusters have used this prefix too. To restore one of them instead, add:\n";
  for (const auto& each : report.found.other_clusters)
    text += "  --cluster " + text_of(each) + "\n";
  if (!report.advertised.empty())
    text += "\nThis configuration sends all clients to " + report.advertised +
            ". For a drill, remove network.advertised\nbefore you start the node, or its clients "
            "read and write in the running cluster.\n";
  return text;
}

nlohmann::json json_of_restored(const cluster::remote::restored_partition& one) {
  const auto& found = one.found;
  auto gaps = nlohmann::json::array();
  for (const auto& gap : found.gaps)
    gaps.push_back(
        {{"first_record", gap.first ? nlohmann::json(gap.first->value) : nlohmann::json()},
         {"end_record", gap.end.value}});
  const auto last = last_offset_of(found);
  return {{"topic", one.topic},
          {"partition", one.partition},
          {"first_record", found.begin.record.value},
          {"end_record", found.end.record.value},
          {"last_offset", last ? nlohmann::json(*last) : nlohmann::json()},
          {"newest_ms", found.newest_ns / ms_in_ns},
          {"empty", !last},
          {"remote_bytes", found.remote_bytes},
          {"local_bytes", found.local_bytes},
          {"gaps", std::move(gaps)},
          {"corrupted_objects", found.corrupted},
          {"foreign_segments", found.foreign_segments},
          {"moved_offsets", one.moved_offsets}};
}

} // namespace

std::string text_of(const bucket_restore_report& report) {
  const auto& found = report.found;
  std::uint64_t local_bytes = 0;
  for (const auto& each : found.partitions)
    local_bytes += each.found.local_bytes;
  auto text = (report.done ? "Restored the cluster " : "This restores the cluster ") +
              to_text(found.cluster) + " from " + report.url + "\nas the single node " +
              std::to_string(report.node.value) + " in " + report.data_dir +
              ".\n\nWhat it has: " + counted(found.topics, "topic") + ", " +
              counted(found.consumer_groups, "consumer group") + ", " +
              counted(found.users, "user") + ", " + counted(found.acls, "ACL") + ", " +
              counted(found.quotas, "quota") + ", " + counted(found.tees, "tee") + "\n";
  if (!found.partitions.empty())
    text += restored_table(found.partitions);
  if (local_bytes > 0)
    text += "Compacted topics take " + std::to_string((local_bytes + MiB - 1) / MiB) +
            " MiB of the disk.\n";
  text += "\nWhat is lost:\n" + restored_losses(found) + restored_groups_text(found, report.done) +
          restore_cautions(report);
  if (found.tees > 0)
    text += "\nTees are paused. After lnc tee resume they may send some records again.\n";
  if (found.rewound_tees > 0)
    text += "Tees into topics of this cluster (" + std::to_string(found.rewound_tees) +
            ") start again at their source's first record, because the\ntarget may have lost "
            "records. To repeat fewer, run lnc tee rewind before you resume them.\n";
  if (found.mirrors > 0)
    text += "\nMirrors (" + counted(found.mirrors, "link") +
            ") only read their sources: see lnc mirror status, and repeat what you need.\n";
  if (!report.done)
    return text + "\nNothing was changed. To restore, run the command again with --yes.\n";
  return text +
         "\nStart the node now, and restart all clients. The node only reads the bucket, so a "
         "drill "
         "ends here.\nIf the previous cluster is lost for good, let the node upload and delete:\n "
         " " +
         adopt_command +
         "\nThen start the other nodes on empty directories, and add each one:\n"
         "  lnc cluster add NODE HOST:PORT\n"
         "Topics get their replicas automatically, which copy nothing from the bucket.\n";
}

std::string json_of(const bucket_restore_report& report) {
  const auto& found = report.found;
  auto partitions = nlohmann::json::array();
  for (const auto& each : found.partitions)
    partitions.push_back(json_of_restored(each));
  auto groups = nlohmann::json::array();
  for (const auto& each : found.rewinds)
    groups.push_back({{"group", each.group},
                      {"partitions", each.targets.size()},
                      {"records", each.records},
                      {"choice", word_of_choice(each.choice)}});
  auto others = nlohmann::json::array();
  for (const auto& each : found.other_clusters)
    others.push_back({{"cluster", to_text(each.id)},
                      {"tables_ms", each.state_ms},
                      {"topics", each.topics.size()}});
  const nlohmann::json object{
      {"data_dir", report.data_dir},
      {"node", report.node.value},
      {"url", report.url},
      {"cluster", to_text(found.cluster)},
      {"history", found.epoch},
      {"tables_ms", found.tables_ms},
      {"warnings", found.warnings},
      {"topics", found.topics},
      {"partitions", std::move(partitions)},
      {"consumer_groups", found.consumer_groups},
      {"users", found.users},
      {"acls", found.acls},
      {"quotas", found.quotas},
      {"tees", found.tees},
      {"mirrors", found.mirrors},
      {"open_transactions", found.open_transactions},
      {"unknown_folders", found.unknown_folders},
      {"complete_ms", found.complete_ms ? nlohmann::json(*found.complete_ms) : nlohmann::json()},
      {"limiting_partition", found.limiting_partition},
      {"empty_topics", found.empty_topics},
      {"later_groups", std::move(groups)},
      {"other_clusters", std::move(others)},
      {"advertised", report.advertised},
      {"adopt_command", adopt_command},
      {"done", report.done}};
  return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

std::string text_of(const new_cluster_report& report) {
  const auto name = "node " + std::to_string(report.node.value);
  if (report.cluster.empty())
    return name + " in " + report.data_dir +
           " shares its cluster with no other node: there is nothing to do\n";
  std::uint64_t records = 0;
  for (const auto& topic : report.topics)
    records += topic.records;
  const auto others = report.others.empty() ? std::string{"Other nodes of that cluster"}
                                            : nodes_text(report.others);
  auto text = (report.done ? name + " is the first node of a cluster of its own now.\n"
                           : "This makes " + name + " the first node of a cluster of its own.\n") +
              "\nWhat it has: " + counted(report.topics.size(), "topic") + " with " +
              counted(records, "record") + ", " +
              counted(report.consumer_groups, "consumer group") + ", " +
              counted(report.tokens, "token") + ", " + counted(report.rules, "rule") + ", " +
              counted(report.tees, "tee") + "\n";
  if (!report.topics.empty())
    text += table(report.topics);
  text += "\nWhat may be missing:\n" + missing_text(report) + bucket_comparison_text(report);
  if (report.mirrors > 0)
    text += "\nMirrors (" + counted(report.mirrors, "link") +
            ") only read their sources in the new cluster: forwarding, cut-overs and returns\n"
            "  end, and fences stay as they are. See lnc mirror status, and repeat what you "
            "need.\n";
  if (report.has_bucket)
    text += "\nThe new cluster only reads the bucket. To let it upload and delete there, once the "
            "old one is gone:\n  lnc remote adopt\n";
  text += "\nWhat must never happen again: " + others +
          " started with the old data. They would serve the old cluster beside this one.\n"
          "  To use a machine again, delete its data directory, start it, and add it with\n"
          "  lnc cluster add NODE HOST:PORT\n";
  text +=
      report.done
          ? "\nStart the node now. Restart clients that have been running since before.\n"
          : "\nNothing was changed. If all other nodes are lost for good, run the command again "
            "with --yes.\n";
  return text;
}

std::string json_of(const new_cluster_report& report) {
  auto topics = nlohmann::json::array();
  for (const auto& each : report.topics)
    topics.push_back({{"name", each.name},
                      {"partitions", each.partitions},
                      {"missing", each.missing},
                      {"records", each.records},
                      {"newest_ms", each.newest_ns / ms_in_ns},
                      {"may_lack_newest", each.may_lack_newest}});
  auto others = nlohmann::json::array();
  for (const auto node : report.others)
    others.push_back(node.value);
  auto lagging = nlohmann::json::array();
  for (const auto& each : report.lagging)
    lagging.push_back({{"partition", each.name},
                       {"local_end", each.local_end.value},
                       {"uploaded_end", each.uploaded_end.value},
                       {"restored", report.restores_lagging}});
  const nlohmann::json object{{"data_dir", report.data_dir},
                              {"node", report.node.value},
                              {"cluster", report.cluster},
                              {"lost_nodes", std::move(others)},
                              {"topics", std::move(topics)},
                              {"consumer_groups", report.consumer_groups},
                              {"tokens", report.tokens},
                              {"rules", report.rules},
                              {"tees", report.tees},
                              {"tables_ms", report.tables_ns / ms_in_ns},
                              {"mirrors", report.mirrors},
                              {"done", report.done},
                              {"has_bucket", report.has_bucket},
                              {"lagging_partitions", std::move(lagging)},
                              {"unknown_partitions", report.unknown_partitions},
                              {"bucket_error", report.bucket_error}};
  return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

} // namespace lance::actors
