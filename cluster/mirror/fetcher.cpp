#include "cluster/mirror/fetcher.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "cluster/mirror/fetch_responses.hpp"
#include "cluster/mirror/fetch_setup.hpp"
#include "cluster/mirror/kept_records.hpp"
#include "runtime/check.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

/// One step reads at most this number of tails, so that open logs are fetched while others are
/// being opened.
constexpr std::size_t fetch_tails_per_step = 128;
/// Interval of fetches from a broker without lag, per partition. Every Fetch lists all partitions,
/// so fetching each small batch at once would take a core on both sides.
constexpr std::uint64_t fetch_rest_ns = 50 * us_in_ns;
/// The fetcher cannot wait for the source and the target at once, and alternates at this interval.
constexpr std::uint64_t fetch_poll_ns = 5 * ms_in_ns;
constexpr std::uint64_t fetch_trim_ns = s_in_ns;
constexpr std::uint64_t fetch_low_disk_ns = 2 * s_in_ns;
/// `max_wait_ms` of a Fetch that temporarily omits one of the broker's partitions.
constexpr std::uint32_t fetch_short_wait_ms = 20;

} // namespace

struct fetch_broker {
  /// The broker has responded to the last Fetch. Until then it gets no blocking request, but only a
  /// small Fetch as a probe, whose records are discarded.
  bool responds = false;
  std::optional<fetch_moment> sent; ///< Set while a Fetch is in flight.
  std::vector<log_id> asked;
  log_id first{}; ///< The next Fetch begins with this log.
  fetch_backoff pause;
};

struct fetch_outgoing {
  log_id log{};
  std::vector<mirror_frame> frames{};
};

struct fetcher::state {
  fetch_context with;
  source_fetch_limits limits;
  std::vector<log_id> led{};
  std::map<log_id, fetch_partition> partitions{};
  fetch_partitions wanted{}; ///< Sorted by log id.
  std::map<std::int32_t, fetch_broker> brokers{};
  std::uint64_t rate = 0; ///< This node's limit in bytes per second, or 0 for none.
  std::uint64_t rate_until_ns = 0;
  std::uint64_t trim_ns = 0;
  std::uint64_t append_bytes = 0;
  std::size_t appends = 0;
  bool has_more_tails = false;
  kept_records kept{};
  std::optional<std::uint64_t> low_disk_check_ns{}; ///< It is set while the disk is at `disk.warn`.

  template <class Test>
  [[nodiscard]] fetch_partitions due(Test test) const {
    const auto now = with.target.steady_ns();
    fetch_partitions found;
    for (auto* part : wanted)
      if (part->is_due(now) && test(*part))
        found.push_back(part);
    return found;
  }

  void follow_tables();
  void want(log_id log, const wire::mirror_topic& row, std::uint32_t partition);
  void follow_disk();
  void prepare();
  void trim();
  void start_fetches();
  void start_fetch(std::int32_t id, fetch_partitions parts, bool leaves_out);
  void take_failure(fetch_broker& broker, const fetch_partitions& asked,
                    const wire::mirror_error& error);
  void take(const source_fetched& fetched, std::vector<fetch_outgoing>& outgoing);
  void take_appended(std::uint64_t wait_ns);
  [[nodiscard]] std::uint64_t time_to_wait(std::uint64_t most_ns) const;
};

void fetcher::state::follow_tables() {
  auto tables = with.target.tables();
  auto now_led = with.target.led_logs();
  if (tables == with.tables && now_led == led)
    return;
  with.tables = std::move(tables);
  led = std::move(now_led);
  with.reported.clear();
  for (auto& [log, part] : partitions)
    part.is_wanted = false;
  const auto* link = with.tables != nullptr ? with.tables->table.find_link(with.link) : nullptr;
  std::uint64_t fetched = 0;
  if (link != nullptr)
    for (const auto& [name, topic] : with.tables->topics) {
      const auto* row = with.tables->table.find_topic(name);
      if (row == nullptr || row->link != with.link || !row->is_fetched())
        continue;
      fetched += topic.logs.size();
      for (std::uint32_t at = 0; at < topic.logs.size(); ++at)
        if (std::ranges::binary_search(led, topic.logs[at]))
          want(topic.logs[at], *row, at);
    }
  std::erase_if(partitions, [](const auto& each) {
    return !each.second.is_wanted && each.second.appends.empty();
  });
  wanted.clear();
  for (auto& [log, part] : partitions)
    if (part.is_wanted)
      wanted.push_back(&part);
    else
      part.close();
  const auto before = std::exchange(rate, 0);
  if (link != nullptr && link->rate != 0 && fetched != 0)
    rate = std::max<std::uint64_t>(1, link->rate / fetched * wanted.size() +
                                          link->rate % fetched * wanted.size() / fetched);
  if (rate != before)
    rate_until_ns = 0;
}

void fetcher::state::want(log_id log, const wire::mirror_topic& row, std::uint32_t partition) {
  auto& part = partitions[log];
  if (part.shown.topic != row.name || part.epoch_base != row.epoch_base ||
      part.shown.progress.partition != partition) {
    fetch_partition fresh;
    fresh.shown = {.log = log,
                   .topic = row.name,
                   .progress = {.partition = partition},
                   .led_ns = with.target.steady_ns()};
    fresh.epoch_base = row.epoch_base;
    fresh.appends = std::move(part.appends);
    for (auto& each : fresh.appends)
      each.completes = {};
    fresh.append_bytes = part.append_bytes;
    part = std::move(fresh);
  }
  part.is_wanted = true;
}

// A paused copy frees its disk only by deleting what the source deletes, so it keeps asking for the
// source's log start offsets.
void fetcher::state::follow_disk() {
  if (!with.target.disk_is_short())
    return low_disk_check_ns.reset();
  if (with.target.steady_ns() < low_disk_check_ns.value_or(0))
    return;
  low_disk_check_ns = with.target.steady_ns() + fetch_low_disk_ns;
  for (auto* part : wanted) {
    part->shown.progress.error = {wire::mirror_cause::disk_full,
                                  "the disk of node " + std::to_string(with.target.self().value) +
                                      " has reached disk.warn"};
    part->asked_broker.reset();
    part->is_checked = false;
    if (part->cursor)
      part->cursor->knows_floor = false;
  }
}

void fetcher::state::prepare() {
  const auto now = with.target.steady_ns();
  for (auto* part : wanted)
    if (part->failure && part->appends.empty() && part->pause.until_ns <= now)
      stop_fetched_topic(with, *part);

  follow_disk();

  const auto closed =
      due([](const fetch_partition& part) { return !part.cursor && part.appends.empty(); });
  if (!closed.empty())
    open_fetched_logs(with, closed);

  auto unread = due([](const fetch_partition& part) { return part.cursor && !part.cursor->tail; });
  has_more_tails = unread.size() > fetch_tails_per_step;
  unread.resize(std::min(unread.size(), fetch_tails_per_step));
  read_fetched_tails(with, unread);

  const auto unrouted =
      due([](const fetch_partition& part) { return part.cursor && !part.leader; });
  if (!unrouted.empty())
    route_fetched_logs(with, unrouted, wanted);

  const auto unchecked = due([this](const fetch_partition& part) {
    if (part.is_checked || !part.leader || !part.cursor || !part.cursor->tail)
      return false;
    const auto broker = brokers.find(part.leader->broker);
    return broker != brokers.end() && broker->second.responds;
  });
  if (!unchecked.empty())
    check_fetched_logs(with, unchecked);
}

// Deletes the records that the source has deleted.
void fetcher::state::trim() {
  if (with.target.steady_ns() < trim_ns)
    return;
  const auto start_of = [this](const fetch_partition& part) {
    const auto start = std::min(part.cursor->floor, part.shown.progress.end);
    // As in other topics, `--keep-for` is ignored when disk space is low.
    if (start <= part.cursor->start || low_disk_check_ns)
      return start;
    return std::min(start, std::max(part.cursor->blank_end,
                                    kept.first_kept(*with.tables, part.at(), with.target)));
  };
  const auto behind = due([&](const fetch_partition& part) {
    return part.cursor && start_of(part) > part.cursor->start;
  });
  if (behind.empty())
    return;
  std::vector<wire::mirror_log_request> requests;
  requests.reserve(behind.size());
  for (const auto* part : behind)
    requests.push_back({.log = part->shown.log,
                        .verb = wire::mirror_log_verb::trim,
                        .in_term = part->cursor->in_term,
                        .offset = start_of(*part)});
  const auto responses = with.target.ask_logs(requests);
  for (std::size_t i = 0; i < behind.size(); ++i)
    if (responses[i])
      behind[i]->cursor->start = requests[i].offset;
    else
      with.reopen(*behind[i], responses[i].error().code);
  trim_ns = with.target.steady_ns() + fetch_trim_ns;
}

void fetcher::state::start_fetches() {
  const auto now = with.target.steady_ns();
  if (now < rate_until_ns || append_bytes >= 4 * std::uint64_t{limits.bytes})
    return;
  struct candidates {
    fetch_partitions parts;
    bool leaves_out = false;
  };
  std::map<std::int32_t, candidates> by_broker;
  for (auto* part : wanted) {
    if (!part->leader || !part->cursor || part->failure || part->asked_broker)
      continue;
    const auto& broker = brokers[part->leader->broker];
    if (broker.sent || now < broker.pause.until_ns || (low_disk_check_ns && broker.responds))
      continue;
    auto& found = by_broker[part->leader->broker];
    if (part->is_due(now) && (part->is_checked || !broker.responds) &&
        part->append_bytes < 2 * std::uint64_t{limits.bytes})
      found.parts.push_back(part);
    else if (!part->shown.progress.error.is_set())
      found.leaves_out = true;
  }
  for (auto& [id, found] : by_broker)
    if (!found.parts.empty())
      start_fetch(id, std::move(found.parts), found.leaves_out);
}

void fetcher::state::start_fetch(std::int32_t id, fetch_partitions parts, bool leaves_out) {
  auto& broker = brokers[id];
  auto asked = limits;
  std::ranges::rotate(parts, std::ranges::find_if(parts, [&](const fetch_partition* part) {
                        return part->shown.log >= broker.first;
                      }));
  // A malformed response does not say which partition caused it. Each suspect is fetched alone.
  const auto suspect = std::ranges::find_if(
      parts, [](const fetch_partition* part) { return part->bad_responses > 0; });
  if (!broker.responds || suspect != parts.end()) {
    auto* alone = broker.responds ? *suspect : parts.front();
    parts.assign(1, alone);
    asked.wait_ms = 0;
  }
  if (leaves_out)
    asked.wait_ms = std::min(asked.wait_ms, fetch_short_wait_ms);
  if (rate != 0)
    asked.bytes = static_cast<std::uint32_t>(std::min<std::uint64_t>(asked.bytes, rate / 4 + 1));
  if (!broker.responds)
    asked.bytes = 1;
  asked.partition_bytes =
      std::min(asked.bytes, std::max(asked.partition_bytes,
                                     static_cast<std::uint32_t>(asked.bytes / parts.size())));
  std::vector<source_offset> from;
  from.reserve(parts.size());
  broker.asked.clear();
  for (auto* part : parts) {
    from.push_back({part->at(), part->cursor->fetch_offset()});
    broker.asked.push_back(part->shown.log);
    part->asked_broker = id;
  }
  broker.sent = fetch_moment{with.target.steady_ns(), with.target.wall_ms()};
  with.source.start_fetch(id, from, asked);
}

void fetcher::state::take_failure(fetch_broker& broker, const fetch_partitions& asked,
                                  const wire::mirror_error& error) {
  using wire::mirror_cause;
  const bool is_malformed =
      error.cause == mirror_cause::bad_answer || error.cause == mirror_cause::batch_too_large;
  // A connection that ends once is no error yet, because brokers close idle connections.
  const bool is_first = broker.responds && error.cause == mirror_cause::unreachable;
  broker.responds = is_malformed;
  broker.pause.fail(with.target.steady_ns());
  if (is_malformed) {
    for (auto* part : asked) {
      // The next Fetch needs a valid response to Metadata first. A source that garbles all
      // responses thus pauses the copy, and does not stop one topic after the other.
      part->leader.reset();
      part->is_checked = false;
      if (asked.size() == 1)
        count_bad_response(with, *part, error);
      else
        part->bad_responses = std::max(part->bad_responses, 1U);
    }
    return;
  }
  ++with.totals.retries;
  for (auto* part : wanted) {
    if (!part->leader || &brokers[part->leader->broker] != &broker)
      continue;
    part->leader.reset();
    part->is_checked = false;
    if (!is_first)
      part->shown.progress.error = error;
  }
}

void fetcher::state::take(const source_fetched& fetched, std::vector<fetch_outgoing>& outgoing) {
  auto& broker = brokers[fetched.broker];
  if (!broker.sent)
    return;
  const auto sent = *std::exchange(broker.sent, std::nullopt);
  fetch_partitions asked;
  for (const auto log : broker.asked)
    if (const auto found = partitions.find(log);
        found != partitions.end() && found->second.asked_broker == fetched.broker) {
      found->second.asked_broker.reset();
      asked.push_back(&found->second);
    }
  if (fetched.error.is_set())
    return take_failure(broker, asked, fetched.error);

  constexpr std::uint32_t throttle_ms_max = 60'000;
  const auto now = with.target.steady_ns();
  broker.pause = {.until_ns = now + std::min(fetched.throttle_ms, throttle_ms_max) * ms_in_ns};
  if (!std::exchange(broker.responds, true) || fetched.reconnected) {
    find_oversized_batches(asked, fetched);
    // The address may have another cluster now, or a broker that has lost records.
    for (auto* part : wanted)
      if (part->leader && part->leader->broker == fetched.broker) {
        part->leader.reset();
        part->is_checked = false;
      }
    return;
  }

  std::map<std::pair<std::string_view, std::uint32_t>, const source_records*> responses;
  for (const auto& each : fetched.partitions)
    responses.try_emplace({each.asked.at.topic, each.asked.at.partition}, &each);
  std::uint64_t bytes = 0;
  bool lags = false;
  bool has_next = false;
  const auto earlier_appends = outgoing.size();
  for (auto* part : asked) {
    const auto response = responses.find({part->shown.topic, part->shown.progress.partition});
    if (response == responses.end() && fetched.throttle_ms > 0) {
      if (now - std::max(part->shown.complete_ns, part->shown.led_ns) > 10 * s_in_ns)
        part->shown.progress.error = {wire::mirror_cause::throttled,
                                      "a quota of the source delays the copy"};
      continue;
    }
    if (response == responses.end()) {
      with.retry(*part, error_of(*part, wire::mirror_cause::bad_answer,
                                 "the source's answer to Fetch lacks the partition"));
      continue;
    }
    bytes += response->second->batches.size();
    auto frames = take_fetch_response(with, *part, *response->second, sent);
    const bool is_behind = part->cursor && (part->cursor->next < part->shown.progress.source_end ||
                                            part->cursor->compares_tail);
    lags = lags || is_behind;
    if (frames.empty()) {
      // The next Fetch begins with the first partition for which this response had no room.
      if (is_behind && part != asked.front() && !std::exchange(has_next, true))
        broker.first = part->shown.log;
      continue;
    }
    append_bytes += part->appends.back().bytes;
    ++appends;
    outgoing.push_back({part->shown.log, std::move(frames)});
  }
  auto rest_ns = lags ? 0 : asked.size() * fetch_rest_ns;
  if (outgoing.size() == earlier_appends)
    rest_ns = std::max(asked.size() * fetch_rest_ns, fetch_poll_ns);
  broker.pause.until_ns = std::max(broker.pause.until_ns, sent.steady_ns + rest_ns);
  if (rate != 0)
    rate_until_ns = std::max(rate_until_ns, sent.steady_ns) + bytes * s_in_ns / rate;
}

void fetcher::state::take_appended(std::uint64_t wait_ns) {
  if (appends == 0)
    return;
  for (const auto& ended : with.target.appended(wait_ns)) {
    const auto found = partitions.find(ended.log);
    if (found == partitions.end() || found->second.appends.empty())
      continue;
    auto& part = found->second;
    const auto done = part.appends.front();
    LANCE_CHECK(appends > 0 && done.bytes <= part.append_bytes, appends, done.bytes);
    part.appends.pop_front();
    part.append_bytes -= done.bytes;
    append_bytes -= done.bytes;
    --appends;
    if (!ended.outcome) {
      if (part.cursor)
        with.reopen(part, ended.outcome.error().code);
      continue;
    }
    with.totals.bytes += done.bytes;
    if (!part.cursor)
      continue;
    part.shown.progress.end = done.end;
    part.complete(done.completes);
    if (part.is_due(with.target.steady_ns()) && part.is_checked && !low_disk_check_ns) {
      part.pause = {};
      part.shown.progress.error = {};
    }
  }
}

std::uint64_t fetcher::state::time_to_wait(std::uint64_t most_ns) const {
  const auto now = with.target.steady_ns();
  auto wait_ns = has_more_tails ? 0 : most_ns;
  const auto until = [&](std::uint64_t time_ns) {
    // A pause that has ended since the fetches were started must not be followed by a long wait.
    if (time_ns + fetch_poll_ns > now)
      wait_ns = std::min(wait_ns, std::max(time_ns, now + 100 * us_in_ns) - now);
  };
  until(rate_until_ns);
  for (const auto& [id, broker] : brokers)
    if (!broker.sent)
      until(broker.pause.until_ns);
  for (const auto* part : wanted)
    until(part->pause.until_ns);
  return wait_ns;
}

fetcher::fetcher(std::string link, source_cluster& source, target_cluster& target,
                 source_fetch_limits limits)
    : state_(std::make_unique<state>(state{{std::move(link), source, target}, limits})) {}

fetcher::~fetcher() = default;

void fetcher::step(std::uint64_t wait_ns) {
  auto& the = *state_;
  the.take_appended(0);
  the.follow_tables();
  the.prepare();
  the.trim();
  the.start_fetches();

  wait_ns = the.time_to_wait(wait_ns);
  if (the.appends > 0) {
    if (std::ranges::none_of(the.brokers,
                             [](const auto& each) { return each.second.sent.has_value(); }))
      return the.take_appended(wait_ns);
    wait_ns = std::min(wait_ns, fetch_poll_ns);
  }
  const auto responses = the.with.source.finish_fetches(wait_ns);
  std::vector<fetch_outgoing> outgoing;
  for (const auto& fetched : responses)
    the.take(fetched, outgoing);
  if (outgoing.empty())
    return;
  // The source prepares its next response while this node stores the present one.
  the.start_fetches();
  for (const auto& each : outgoing)
    the.with.target.append(each.log, each.frames);
  the.take_appended(0);
}

std::vector<fetched_log> fetcher::logs() const {
  std::vector<fetched_log> all;
  all.reserve(state_->wanted.size());
  for (const auto* part : state_->wanted) {
    const auto cause = part->shown.progress.error.cause;
    all.push_back(part->shown);
    all.back().is_fetching =
        cause == wire::mirror_cause::none || cause == wire::mirror_cause::throttled;
  }
  return all;
}

fetch_totals fetcher::totals() const noexcept {
  return state_->with.totals;
}

std::vector<fetch_event> fetcher::take_events() {
  return std::exchange(state_->with.events, {});
}

bool has_reached_source(bool is_fetching, std::uint64_t complete_ns,
                        std::uint64_t asked_ns) noexcept {
  return !is_fetching || complete_ns > asked_ns ||
         runtime::planted(runtime::plant::mirror_local_end_told);
}

} // namespace lance::cluster::mirror
