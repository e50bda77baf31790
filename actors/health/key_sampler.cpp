#include "actors/health/key_sampler.hpp"

#include <algorithm>

#include "actors/net/own_node.hpp"
#include "client/records/text.hpp"

namespace lance::actors {

namespace {

constexpr std::uint32_t sampled_records_min = 20;
constexpr std::uint64_t sampled_records_max = 500;
constexpr std::uint64_t sampled_bytes_max = 4 * MiB;
/// Keys of the same size count as one key if their prefixes of this length are equal.
constexpr std::size_t sampled_key_bytes = 1'024;
constexpr std::size_t shown_key_bytes = 64;
/// A sample of keys is reused for this time, by all callers.
constexpr std::uint64_t sample_kept_ns = 15 * s_in_ns;
constexpr std::chrono::milliseconds sample_request_wait{500};

std::string shown_key(std::string_view key, std::size_t whole_bytes) {
  auto front = key.substr(0, shown_key_bytes);
  const bool is_text = client::valid_utf8(as_bytes(key));
  while (is_text && !client::valid_utf8(as_bytes(front)))
    front.remove_suffix(1);
  std::string shown = is_text ? "" : "0x";
  if (is_text)
    client::append_json_string(shown, front);
  else
    client::append_hex(shown, as_bytes(front));
  return front.size() < whole_bytes ? shown + "..." : shown;
}

} // namespace

void key_tally::add(const std::optional<std::vector<std::byte>>& key, std::size_t whole_bytes) {
  ++records_;
  if (key)
    ++counts_[{std::string{as_text(*key)}, whole_bytes}];
}

std::optional<wire::key_sample> key_tally::sample() const {
  if (records_ < sampled_records_min)
    return std::nullopt;
  wire::key_sample found{.records = records_};
  const auto top =
      std::ranges::max_element(counts_, {}, [](const auto& each) { return each.second; });
  if (top == counts_.end())
    return found;
  found.percent = top->second * 100 / records_;
  if (found.has_hot_key())
    found.key = shown_key(top->first.first, top->first.second);
  return found;
}

std::optional<wire::key_sample>
key_sampler::sample(const std::string& topic, std::uint32_t partition, client::deadline until) {
  {
    const std::lock_guard lock{mutex_};
    const auto now_ns = client::deadline::now_ns();
    std::erase_if(kept_,
                  [&](const auto& each) { return now_ns - each.second.taken_ns > sample_kept_ns; });
    if (const auto known = kept_.find({topic, partition}); known != kept_.end())
      return known->second.keys;
  }
  if (until.passed())
    return std::nullopt;
  auto keys = read(topic, partition, until);
  if (keys || !until.passed()) { // The next report retries a read that has run out of time.
    const std::lock_guard lock{mutex_};
    kept_[{topic, partition}] = {client::deadline::now_ns(), keys};
  }
  return keys;
}

std::optional<wire::key_sample> key_sampler::read(const std::string& topic, std::uint32_t partition,
                                                  client::deadline until) const {
  auto options = to_own_node(own_node_, sample_request_wait);
  options.until = until;
  client::record_scan scan{options,
                           {.topic = topic,
                            .partition = partition,
                            .from = {client::start_position::kind::latest},
                            .backward = true,
                            .limit = sampled_records_max,
                            .kept = {.part_bytes = sampled_key_bytes, .headers = 0}}};
  if (!scan.open())
    return std::nullopt;
  key_tally tally;
  while (const auto match = scan.next({sampled_bytes_max, until}))
    if (!match->too_large)
      tally.add(match->record.key, match->sizes.key);
  return tally.sample();
}

} // namespace lance::actors
