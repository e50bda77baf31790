// These functions are the loops of a link's threads. Each loop runs until its thread is stopped.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/messages/mirror_view.hpp"
#include "actors/mirror/link_thread.hpp"
#include "actors/mirror/mirror_metrics.hpp"
#include "actors/mirror/source_forwarder.hpp"
#include "cluster/mirror/fetcher.hpp"
#include "cluster/mirror/takeover_task.hpp"

namespace lance::actors::mirror {

/// The other threads leave their results here for the thread that reports.
struct link_results {
  std::vector<cluster::mirror::fetched_log> logs{};
  wire::mirror_link_facts catalog{};
  wire::mirror_link_facts groups{};
  wire::mirror_group_list group_list{};
  std::vector<wire::mirror_excess> excess{};
};

/// The threads of one link share this object, which outlives them.
struct link_shared {
  const std::string name;
  const link_means& means;
  const std::shared_ptr<mirror_board> board;
  mirror_metrics& metrics;
  /// The forwarder is set before the first thread starts. The fetcher's thread stops it.
  std::shared_ptr<source_forwarder> forwarder{};
  std::atomic<bool> keeps_forwarder{false}; ///< The runner stops it later instead.
  std::atomic<bool> refresh{false}; ///< An operator waits for the next round of the catalog.
  std::atomic<bool> refresh_groups{false};
  std::mutex guard{};
  link_results results{}; ///< `guard` protects the results.
};

// Each node runs these two loops.
void fetch_for_link(link_thread& thread, link_shared& link);
void report_for_link(link_thread& thread, link_shared& link);

// The leader of `__meta` runs these loops.
void copy_catalog_for_link(link_thread& thread, link_shared& link);
void copy_groups_for_link(link_thread& thread, link_shared& link);
void take_over_for_link(link_thread& thread, link_shared& link,
                        cluster::mirror::takeover_part part);
void return_for_link(link_thread& thread, link_shared& link);

} // namespace lance::actors::mirror
