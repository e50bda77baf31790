#include "cluster/remote/checkpoints.hpp"

#include <algorithm>
#include <charconv>

#include "storage/format/layout.hpp"
#include "wire/byte_layout.hpp"

namespace lance::cluster::remote {

namespace {

constexpr std::uint64_t checkpoints_kept_ms = std::uint64_t{7} * 24 * 3600 * 1000;
/// A node has at most placements_max logs, with 20 bytes each.
constexpr std::uint64_t upload_checkpoints_bytes_max = 8 * MiB;

struct upload_checkpoint_list {
  std::vector<upload_checkpoint> logs{};
  static void layout(auto& self, auto& io) {
    io.mark({"LNCUPL\0\1", 8});
    io(self.logs, {.count_max = placements_max});
  }
};

std::string offset_checkpoints_folder(const uuid& cluster, log_id log) {
  return folder_of_checkpoints(cluster) + "__groups-" + std::to_string(log.value - internal_logs) +
         '/';
}

bool is_unusable_checkpoint(const store_failure& failure) noexcept {
  return failure.fault == store_fault::missing || failure.fault == store_fault::refused;
}

} // namespace

std::string folder_of_checkpoints(const uuid& cluster) {
  return std::string{checkpoints_folder} + to_text(cluster) + '/';
}

std::string upload_checkpoints_key(const uuid& cluster, node_id node) {
  return folder_of_checkpoints(cluster) + "nodes/" + std::to_string(node.value);
}

std::vector<std::byte> encode_upload_checkpoints(std::vector<upload_checkpoint> logs) {
  return wire::to_file(upload_checkpoint_list{std::move(logs)});
}

task<store_result<std::vector<upload_checkpoint>>> read_upload_checkpoints(bucket_client bucket,
                                                                           uuid cluster) {
  const auto folder = folder_of_checkpoints(cluster) + "nodes/";
  std::vector<upload_checkpoint> found;
  for (bucket_listing pages{bucket, {.prefix = folder}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& each : page->objects) {
      if (each.size > upload_checkpoints_bytes_max)
        continue;
      const auto response = co_await bucket.get(each.key, upload_checkpoints_bytes_max);
      if (!response && !is_unusable_checkpoint(response.error()))
        co_return tl::unexpected{response.error()};
      if (!response)
        continue;
      if (const auto list = wire::from_file<upload_checkpoint_list>(response->bytes))
        found.insert(found.end(), list->logs.begin(), list->logs.end());
    }
  }
  co_return found;
}

std::string offset_checkpoint::key() const {
  return offset_checkpoints_folder(cluster, log) + storage::layout::number_text(wall_ms);
}

task<store_result<std::vector<std::uint64_t>>> list_offset_checkpoints(bucket_client bucket,
                                                                       uuid cluster, log_id log) {
  const auto folder = offset_checkpoints_folder(cluster, log);
  std::vector<std::uint64_t> times;
  for (bucket_listing pages{bucket, {.prefix = folder}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& each : page->objects) {
      const auto& key = each.key;
      offset_checkpoint parsed{cluster, log};
      std::from_chars(key.data() + folder.size(), key.data() + key.size(), parsed.wall_ms);
      if (parsed.key() == key)
        times.push_back(parsed.wall_ms);
    }
  }
  std::ranges::sort(times);
  co_return times;
}

task<store_result<std::optional<state_object>>> read_offset_checkpoint(bucket_client bucket,
                                                                       offset_checkpoint latest) {
  auto times = co_await list_offset_checkpoints(bucket, latest.cluster, latest.log);
  if (!times)
    co_return tl::unexpected{times.error()};
  times->erase(std::ranges::upper_bound(*times, latest.wall_ms), times->end());
  for (; !times->empty(); times->pop_back()) {
    latest.wall_ms = times->back();
    auto request = bucket.get(latest.key(), state_bytes_max);
    const auto response = co_await request;
    if (!response && !is_unusable_checkpoint(response.error()))
      co_return tl::unexpected{response.error()};
    if (!response)
      continue;
    if (auto state = decode_state(response->bytes, latest.head()))
      co_return std::optional{*std::move(state)};
  }
  co_return std::optional<state_object>{};
}

// A checkpoint serves the times up to its successor, so its successor's age decides.
std::vector<std::uint64_t> expired_checkpoints(std::span<const std::uint64_t> times,
                                               std::uint64_t now_ms) {
  std::vector<std::uint64_t> expired;
  std::optional<std::uint64_t> kept;
  for (std::size_t at = 0; at + 1 < times.size(); ++at) {
    const auto next = times[at + 1];
    const auto age_ms = now_ms - std::min(now_ms, next);
    if (age_ms > checkpoints_kept_ms || (kept && next - *kept <= age_ms))
      expired.push_back(times[at]);
    else
      kept = times[at];
  }
  return expired;
}

} // namespace lance::cluster::remote
