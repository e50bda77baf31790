#include "actors/ops/remote_metrics.hpp"

#include <algorithm>

#include "actors/ops/gauge_lines.hpp"

namespace lance::actors {

namespace {

void append_remote_head(std::string& to, std::string_view name, std::string_view help) {
  to.append("# HELP ").append(name).append(" ").append(help).append("\n# TYPE ").append(name);
  to.append(name.ends_with("_total") ? " counter\n" : " gauge\n");
}

} // namespace

std::string remote_metrics_text(const remote_board& board, std::uint64_t now_ns) {
  const auto report = board.report(now_ns);
  const auto totals = board.counted();
  const bool has_bucket = report.standing != wire::remote_standing::no_bucket;
  std::string text;
  const auto add = [&](std::string_view name, std::string_view help, std::uint64_t value) {
    append_remote_head(text, name, help);
    if (has_bucket)
      text.append(name).append(" ").append(std::to_string(value)).append("\n");
  };
  const auto count = [&](remote_counter which) {
    return totals.counters[static_cast<std::size_t>(which)];
  };

  constexpr std::string_view requests = "lance_remote_requests_total";
  append_remote_head(text, requests, "Requests to the store of the bucket, by kind and outcome.");
  for (std::size_t kind = 0; has_bucket && kind < totals.requests.size(); ++kind)
    for (std::size_t outcome = 0; outcome < totals.requests[kind].size(); ++outcome)
      append_sample(text, requests,
                    "request=" + label_value(words_of(remote_request{})[kind]) +
                        ",outcome=" + label_value(words_of(remote_outcome{})[outcome]),
                    static_cast<double>(totals.requests[kind][outcome]));
  add("lance_remote_sent_bytes_total", "Bytes of objects that this node has stored in the bucket.",
      count(remote_counter::sent_bytes));
  add("lance_remote_received_bytes_total", "Bytes of objects that this node has read.",
      count(remote_counter::received_bytes));
  add("lance_remote_uploaded_segments_total", "Segments that this node has uploaded.",
      count(remote_counter::uploaded_segments));
  add("lance_remote_offloaded_segments_total",
      "Segments that this node has removed from its disk because the bucket has them.",
      count(remote_counter::offloaded_segments));
  add("lance_remote_loaded_pieces_total", "Pieces of objects that were loaded into the cache.",
      count(remote_counter::loaded_pieces));
  add("lance_remote_deleted_objects_total", "Objects that this node has deleted in the bucket.",
      count(remote_counter::deleted_objects));
  add("lance_remote_stored_bytes", "Size of the remote parts of the logs that this node leads.",
      report.remote_bytes);
  add("lance_remote_cache_bytes", "Disk space that the cache of pieces uses.", report.cache_bytes);
  add("lance_remote_backlog_bytes",
      "Closed segments that wait for their upload, in the logs that this node leads.",
      report.backlog_bytes);
  add("lance_remote_backlog_age_seconds",
      "Time for which the oldest of these segments has waited; 0 without one.",
      report.oldest_waiting ? report.oldest_waiting->age_ms / 1000 : 0);
  add("lance_remote_state_age_seconds",
      "Time since the bucket last had the state of the internal logs that this node leads.",
      report.state_age_ms.value_or(0) / 1000);
  add("lance_remote_failing_seconds",
      "Time for which requests of one kind have failed without a success; 0 if they succeed.",
      report.failure ? report.failure->lasts_ms.value_or(0) / 1000 : 0);
  add("lance_remote_unreadable_segments",
      "Segments whose objects a listing or a read has found missing or corrupted.",
      std::max<std::uint64_t>(report.unreadable.size(), report.missing_objects));
  add("lance_remote_kept_folders",
      "Folders that stay in the bucket until lnc remote give-up, on the leader of the metadata.",
      report.kept_folders);
  add("lance_remote_writable", "1 if the node may write and delete in the bucket.",
      report.standing == wire::remote_standing::owner ? 1 : 0);
  if (!has_bucket && report.has_tiered_topics)
    text += "lance_remote_writable 0\n";
  return text;
}

} // namespace lance::actors
