#include "cluster/remote/state_uploads.hpp"

#include <algorithm>
#include <iterator>

#include "cluster/remote/bucket_listing.hpp"
#include "runtime/log.hpp"

namespace lance::cluster::remote {

namespace {

/// No restore works without the states, so an unchanged one is listed hourly by default.
constexpr std::uint64_t intervals_between_state_listings = 60;
constexpr byte_offset no_state_wanted{runtime::forever_ns};

// A node stays responsible for snapshots during a store outage, but not while it is read-only.
bool owes_states(wire::remote_standing standing) {
  return standing == wire::remote_standing::owner || standing == wire::remote_standing::unknown;
}

} // namespace

std::shared_ptr<const bucket_view> state_uploads::stored_view() const {
  const auto found = logs_.find(meta_state_log);
  return found == logs_.end() ? nullptr : found->second.view;
}

byte_offset state_uploads::first_new_position(log_id log) const {
  if (!watch_.may_write())
    return no_state_wanted;
  const auto found = logs_.find(log);
  const auto stored = found == logs_.end() ? std::nullopt : found->second.stored;
  return stored && stored->epoch == watch_.epoch() ? byte_offset{stored->position.value + 1}
                                                   : byte_offset{};
}

task<bool> state_uploads::verify(log_id log) {
  const auto found = logs_.find(log);
  if (found == logs_.end() || !watch_.may_write())
    co_return true;
  auto& led = found->second;
  const auto now_ns = scheduler_.clock().steady_ns();
  const auto pause_ns =
      std::min(intervals_between_state_listings * watch_.interval_ns(), full_listing_ns);
  if (!led.stored || now_ns < led.verified_ns + pause_ns)
    co_return true;
  const auto key = *led.stored;
  auto listing = list_states(bucket_, folder_of_states(key.cluster, log));
  const auto listed = co_await listing;
  if (!listed)
    co_return false;
  led.verified_ns = now_ns;
  if (std::ranges::find(*listed, key) == listed->end()) {
    runtime::log(runtime::log_level::warning, "remote_state_missed", {{"object", text_of(key)}});
    led = {led.in_term};
  }
  co_return true;
}

task<bool> state_uploads::store(log_id log) {
  const bool is_verified = co_await verify(log);
  const auto from = first_new_position(log);
  const auto asked_ns = scheduler_.clock().steady_ns();
  // Read the epoch first: a snapshot from before a data loss must not get the epoch after it.
  const auto epoch = watch_.epoch();
  auto tables = co_await host_.capture(log, from);
  if (!tables || !watch_.state() || !owes_states(watch_.standing())) {
    logs_.erase(log);
    host_.state_stored(log, std::nullopt);
    co_return true;
  }
  const auto [place, is_new] = logs_.try_emplace(log, led_log{tables->in_term});
  auto& led = place->second;
  if (is_new)
    host_.state_stored(log, asked_ns);
  if (led.in_term != tables->in_term) // Other leaders may have stored states meanwhile.
    led = {tables->in_term};
  if (from == no_state_wanted)
    co_return true;
  if (tables->position >= from) {
    state_key key{watch_.state()->cluster, log, epoch, tables->position};
    if (tables->view != nullptr)
      key.epoch = tables->view->ownership.epoch;
    const bool uploaded = co_await upload(led, key, *std::move(tables));
    if (!uploaded) {
      led.listing_due_ns = 0;
      co_return false;
    }
    led.verified_ns = asked_ns;
  } else if (!is_verified) {
    co_return false;
  }
  if (!led.stored)
    co_return false;
  host_.state_stored(log, asked_ns);
  co_await prune(led); // Failed deletions are retried in the next interval.
  co_return true;
}

task<bool> state_uploads::upload(led_log& led, state_key key, captured_tables tables) {
  if (const auto now_ns = scheduler_.clock().steady_ns(); now_ns >= led.listing_due_ns) {
    auto listing = list_states(bucket_, folder_of_states(key.cluster, key.log));
    const auto listed = co_await listing;
    if (!listed)
      co_return false;
    led.in_bucket = {listed->begin(), listed->end()};
    led.listing_due_ns = now_ns + full_listing_ns;
  }
  // A newer snapshot has two possible causes. If a newer leader wrote it, this commit fails.
  // Otherwise the tables were rolled back, for example with the volume, and would reuse log ids.
  if (tables.view != nullptr && led.in_bucket.upper_bound(key) != led.in_bucket.end()) {
    encoded_entries hold;
    hold.push_back(encode(
        bucket_entry{with_hold(tables.view->ownership, bucket_hold::copied, tables.view->next)}));
    const bool held = co_await host_.commit(tables.in_term, std::move(hold));
    if (held)
      runtime::log(
          runtime::log_level::warning, "newer_state_found",
          {{"meaning", "the bucket has newer metadata of this cluster than its nodes, so "
                       "they run on old copies of their disks, and only read the bucket"}});
    co_return false;
  }
  if (!led.in_bucket.contains(key)) {
    state_object state{key, scheduler_.clock().wall_ns() / ms_in_ns, std::move(tables.entries)};
    auto encode_state = [&state](const runtime::stop_flag& /*stop*/) {
      object_content content{.bytes = encode(state)};
      state.entries = {};
      return content;
    };
    auto content = co_await scheduler_.offload(runtime::work_class::upload, encode_state);
    if (!watch_.may_write())
      co_return false;
    auto request = bucket_.put(text_of(key), std::move(content));
    const auto response = co_await request;
    if (!response)
      co_return false;
    led.in_bucket.insert(key);
  }
  led.stored = key;
  led.view = std::move(tables.view);
  co_return true;
}

// Snapshots newer than this leader's belong to a successor, and are not counted.
task<> state_uploads::prune(led_log& led) {
  auto& keys = led.in_bucket;
  for (auto count =
           static_cast<std::size_t>(std::distance(keys.begin(), keys.upper_bound(*led.stored)));
       count > states_kept && watch_.may_write(); --count) {
    auto request = bucket_.remove(text_of(*keys.begin()));
    const auto response = co_await request;
    if (!response)
      break;
    keys.erase(keys.begin());
  }
}

} // namespace lance::cluster::remote
