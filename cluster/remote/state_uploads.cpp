#include "cluster/remote/state_uploads.hpp"

#include <iterator>

#include "cluster/remote/bucket_listing.hpp"
#include "runtime/log.hpp"

namespace lance::cluster {

namespace {

constexpr byte_offset no_state_wanted{forever_ns};

// A node whose store is away still owes the state, but not one that may only read.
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
  return stored && stored->history == watch_.history() ? byte_offset{stored->position.value + 1}
                                                       : byte_offset{};
}

task<bool> state_uploads::store(log_id log) {
  const auto from = first_new_position(log);
  const auto asked_ns = loop_.clock().steady_ns();
  // The history is read first: tables from before a loss must not be stored as those after it.
  const auto history = watch_.history();
  auto tables = co_await host_.capture(log, from);
  if (!tables || !watch_.facts() || !owes_states(watch_.standing())) {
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
    state_key key{watch_.facts()->cluster, log, history, tables->position};
    if (tables->view != nullptr)
      key.history = tables->view->ownership.history;
    const bool uploaded = co_await upload(led, key, *std::move(tables));
    if (!uploaded) {
      led.listing_due_ns = 0;
      co_return false;
    }
  }
  if (!led.stored)
    co_return false;
  host_.state_stored(log, asked_ns);
  co_await prune(led); // A store that refuses deletions is asked again in the next interval.
  co_return true;
}

task<bool> state_uploads::upload(led_log& led, state_key key, captured_tables tables) {
  if (const auto now_ns = loop_.clock().steady_ns(); now_ns >= led.listing_due_ns) {
    auto listing = list_states(bucket_, folder_of_states(key.cluster, key.log));
    const auto listed = co_await listing;
    if (!listed)
      co_return false;
    led.in_bucket = {listed->begin(), listed->end()};
    led.listing_due_ns = now_ns + full_listing_ns;
  }
  // A later state is a successor's, and then nothing is committed in this term any more. Or these
  // tables were set back, as by a snapshot of the volume, and would give out ids a second time.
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
    state_object state{key, loop_.clock().wall_ns() / ms_in_ns, std::move(tables.entries)};
    auto encode_state = [&state](const stop_flag& /*stop*/) {
      object_content content{.bytes = encode(state)};
      state.entries = {};
      return content;
    };
    auto content = co_await loop_.offload(work_class::upload, encode_state);
    if (!watch_.may_write())
      co_return false;
    auto request = bucket_.put(text_of(key), std::move(content));
    const auto answer = co_await request;
    if (!answer)
      co_return false;
    led.in_bucket.insert(key);
  }
  led.stored = key;
  led.view = std::move(tables.view);
  co_return true;
}

// States behind this leader's own one are a successor's, and do not count.
task<> state_uploads::prune(led_log& led) {
  auto& keys = led.in_bucket;
  for (auto count =
           static_cast<std::size_t>(std::distance(keys.begin(), keys.upper_bound(*led.stored)));
       count > states_kept && watch_.may_write(); --count) {
    auto request = bucket_.remove(text_of(*keys.begin()));
    const auto answer = co_await request;
    if (!answer)
      break;
    keys.erase(keys.begin());
  }
}

} // namespace lance::cluster
