#include "actors/history/recorder.hpp"

#include <algorithm>
#include <future>
#include <utility>

#include <caf/send.hpp>

#include "actors/history/differences.hpp"
#include "actors/history/queries.hpp"
#include "actors/history/reports.hpp"
#include "actors/net/own_node.hpp"
#include "client/admin/clients.hpp"
#include "client/admin/node_reports.hpp"
#include "runtime/background_thread.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "wire/byte_layout.hpp"
#include "wire/recent_changes.hpp"

namespace lance::actors::history {

namespace {

/// All nodes sample at the same time, and have finished when a node asks them so much later.
constexpr std::uint64_t copy_delay_ms = 1'000;
/// A node that has much to copy continues after its next sample.
constexpr std::uint64_t copy_time_max_ns = 4 * s_in_ns;
constexpr std::uint64_t copy_overdue_ms = 4 * sample_step_ms;
/// A client that cannot reach the advertised address may connect only briefly to ask again.
constexpr std::uint64_t visit_counted_ms = 15'000;
/// The last space of a full disk belongs to the metadata and the offsets of consumer groups.
constexpr double spared_disk_bytes = 256 * MiB;

// Returns nothing if the shard's lane is stalled.
std::optional<std::vector<log_size>> ask_shard(const caf::actor& shard,
                                               std::span<const log_id> logs) {
  const auto reply = std::make_shared<std::promise<std::vector<log_size>>>();
  auto sizes = reply->get_future();
  caf::anon_send(shard, measure_logs{{logs.begin(), logs.end()}, [reply](auto measured) {
                                       reply->set_value(std::move(measured));
                                     }});
  if (sizes.wait_for(std::chrono::seconds{1}) != std::future_status::ready)
    return std::nullopt;
  return sizes.get();
}

point kafka_clients_among(std::span<const wire::client_key> clients) {
  point counted{node_key::kafka_clients};
  for (const auto& each : clients) {
    if (each.protocol != wire::spoken_protocol::kafka)
      continue;
    const auto& from = each.address;
    ++counted.values[0];
    if (!from.starts_with("127.") && !from.starts_with("::ffff:127.") && from != "::1")
      ++counted.values[1];
  }
  return counted;
}

} // namespace

recorder::recorder(sources from, report_service& reports)
    : from_(std::move(from)), store_(from_.directory.identity().id, clock_),
      tables_(store_,
              [this](requested_change what, std::string_view topic) {
                return keeps_level_5()
                           ? from_.clients.authors().take(what, topic, store_.steady_ms())
                           : std::string{};
              }),
      file_(from_.files, from_.directory.path(), store_), sampled_ns_(clock_.steady_ns()) {
  reports.provide(std::string{view_report_kind}, [this](const report_call& call) {
    return view_report(call, store_, tables_, from_.lags, notice());
  });
  reports.provide(std::string{wire::recent_changes_report},
                  [this](const report_call& call) { return changes_report(call, store_); });
  reports.provide(std::string{page_report_kind},
                  [this](const report_call& call) { return page_report(call, store_); });
}

void recorder::start(client::dialer own_node, std::vector<caf::actor> shards) {
  own_node_ = ending(std::move(own_node), stopping_, stopped_);
  shards_ = std::move(shards);
  thread_ = std::thread{[this] { run(); }};
}

void recorder::stop() {
  stopped_ = true;
  stopping_.wake();
  if (thread_.joinable())
    thread_.join();
  own_node_ = {};
  shards_.clear();
}

void recorder::run() {
  runtime::become_background_thread("lance-history");
  begin();
  while (sleep_for(sample_step_ms - store_.now_ms() % sample_step_ms)) {
    store_.age();
    note_own_changes();
    take_sample((store_.now_ms() + copy_delay_ms) / sample_step_ms * sample_step_ms);
    if (is_upgraded() && !tables_.peers(true).empty() && sleep_for(copy_delay_ms))
      copy_from_peers();
  }
  note_node(" stopped");
  state_.stopped = true;
  keep({});
}

void recorder::begin() {
  state_ = {version_text(from_.version, from_.commit)};
  const auto previous = file_.load();
  copied_ = store_.ends();
  note_node(previous && !previous->stopped ? std::string{crash_words} : " started");
  if (previous && previous->version != state_.version)
    store_.note(version_change(store_.self(), previous->version, state_.version));
  if (previous)
    state_.config = previous->config;
  note_own_changes();
  keep({});
}

// Returns false when the recorder is to stop.
bool recorder::sleep_for(std::uint64_t ms) {
  const auto until = client::deadline::at_ns(client::deadline::now_ns() + ms * ms_in_ns);
  while (!stopped_ && !until.passed())
    stopping_.wait(until);
  return !stopped_;
}

// The steady clock gives the length of the span, so a step of the wall clock distorts no rate.
void recorder::take_sample(std::uint64_t to_ms) {
  const auto now_ns = clock_.steady_ns();
  const auto elapsed_ms = (now_ns - std::exchange(sampled_ns_, now_ns)) / ms_in_ns;
  const auto steps = std::max<std::uint64_t>(1, (elapsed_ms + sample_step_ms / 2) / sample_step_ms);
  const auto length_ms = steps * sample_step_ms;
  const auto seconds = static_cast<double>(length_ms) / 1000;
  page taken;
  const auto add = [&](subject about, std::vector<point> points) {
    taken.samples.push_back({store_.self(), about, {to_ms - length_ms, to_ms, std::move(points)}});
  };
  auto own = node_meter_.measure(from_.metrics, from_.stop_writes, seconds);
  if (const auto clients = kafka_clients_among(from_.clients.connected_keys(visit_counted_ms));
      clients.values[0] > 0 && keeps_level_5())
    own.push_back(clients);
  add(subject::node, std::move(own));
  add(subject::groups, lag_points(*from_.lags.last()));
  if (auto topics = measure_topics(seconds)) {
    add(subject::topics, std::move(topics->rates));
    add(subject::growth, std::move(topics->growth));
  }
  keep(std::move(taken));
}

std::optional<topic_meter::reading> recorder::measure_topics(double seconds) {
  const auto logs = tables_.take_logs();
  std::vector<std::vector<log_id>> by_shard(shards_.size());
  for (const auto& each : logs)
    by_shard[each.log.value % shards_.size()].push_back(each.log);
  std::vector<log_size> sizes;
  sizes.reserve(logs.size());
  for (std::size_t shard = 0; shard < shards_.size(); ++shard)
    for (std::span rest{by_shard[shard]}; !rest.empty();) {
      const auto count = std::min(rest.size(), measure_logs::logs_max);
      const auto some = stopped_ ? std::nullopt : ask_shard(shards_[shard], rest.first(count));
      if (!some) {
        topic_meter_ = {}; // The next reading would otherwise cover two spans.
        return std::nullopt;
      }
      sizes.insert(sizes.end(), some->begin(), some->end());
      rest = rest.subspan(count);
    }
  return topic_meter_.measure(logs, std::move(sizes), seconds);
}

void recorder::note_own_changes() {
  const auto config = from_.config_text().substr(0, process_state::config_bytes_max);
  const auto author_of_key = [this](std::string_view key) {
    return keeps_level_5() ? from_.clients.authors().take(requested_change::configuration, key,
                                                          store_.steady_ms())
                           : std::string{};
  };
  if (config != state_.config)
    for (auto& each :
         config_changes(store_.self(), std::exchange(state_.config, config), config, author_of_key))
      store_.note(std::move(each));
  const auto previous = std::exchange(clients_, from_.clients.connected_keys());
  for (auto& each : client_changes(store_.self(), previous, clients_))
    store_.note(std::move(each));
  if (const bool full = rejects_producers(from_.metrics); std::exchange(disk_full_, full) != full)
    note_node(full ? " ran out of disk space, and rejects producers" : " has disk space again");
}

void recorder::note_node(const std::string& text) {
  store_.note({change_kind::node, change_scope::nodes, node_title(store_.self()) + text});
}

// A node that fails to answer is asked again after the next sample, from the same cursor.
void recorder::copy_from_peers() {
  const auto own_step = clocks_.own_step(store_.now_ms(), store_.steady_ms());
  for (auto& each : copied_)
    each = shifted(each, own_step);
  const auto until_ms = store_.now_ms() + clock_skew_max_ms;
  std::erase_if(
      copied_, [&](const cursor& each) { // The clock may have been set back while stopped.
        return std::max(std::ranges::max(each.sampled_ms), each.changed_us / 1000) > until_ms;
      });
  const auto peers = tables_.peers(true);
  if (peers.empty())
    return;
  client::admin own{to_own_node(own_node_, std::chrono::seconds{5})};
  // A page has no present time, and its format is released. Each report of clients has one.
  const auto asked_ms = store_.steady_ms();
  const auto seen = client::list_clients(own, {.troubled_secs = 1, .refusals_only = true}, peers);
  if (!seen)
    return;
  if (store_.steady_ms() - asked_ms <= std::uint64_t{wire::report_delay_ms})
    clocks_.measure(seen->clocks_ahead_ms, copied_);
  std::map<std::int64_t, std::vector<node_id>> by_offset;
  for (const auto& [node, measured_ms] : seen->clocks_ahead_ms)
    by_offset[clocks_.ahead_ms(node)].push_back(node);
  const auto end_ns = clock_.steady_ns() + copy_time_max_ns;
  for (auto& [ahead_ms, nodes] : by_offset)
    copy_pages(own, std::move(nodes), ahead_ms, end_ns);
}

void recorder::copy_pages(client::admin& own, std::vector<node_id> asked, std::int64_t ahead_ms,
                          std::uint64_t end_ns) {
  const wire::clock_shift to_theirs{ahead_ms};
  auto until_ms = store_.now_ms() + clock_skew_max_ms;
  to_theirs.apply(until_ms);
  auto relayed = tables_.peers(false);
  if (!recovered_)
    relayed.push_back(store_.self());
  while (!asked.empty() && clock_.steady_ns() < end_ns) {
    page_query query{until_ms};
    for (const auto node : asked)
      query.own.push_back(shifted(cursor_of(copied_, node), to_theirs));
    for (const auto node : relayed)
      query.relayed.push_back(shifted(cursor_of(copied_, node), to_theirs));
    const auto reports = client::ask_nodes(
        own, {std::string{page_report_kind}, std::string{as_text(wire::to_bytes(query))},
              std::exchange(asked, {}), copy_time_max_ns / ms_in_ns});
    if (!reports)
      return;
    for (const auto& each : *reports) {
      auto read = wire::from_bytes<page>(as_bytes(each.body));
      if (each.status != wire::report_status::ok || !read)
        continue;
      if (read->more)
        asked.push_back(each.node);
      else
        recovered_ = true;
      shift(*read, wire::clock_shift{-ahead_ms});
      advance(copied_, *read);
      keep(*std::move(read));
    }
  }
}

void recorder::keep(page read) {
  const auto added = store_.add(std::move(read));
  if (!is_upgraded())
    return;
  std::string error;
  if (rejects_producers(from_.metrics) &&
      from_.metrics.value(runtime::gauge::disk_free_bytes) < spared_disk_bytes) {
    file_.skip();
    error = "the disk is full";
  } else if (const auto saved = file_.save(added, state_); !saved) {
    error = describe_error(saved.error());
  }
  const std::scoped_lock lock{guard_};
  if (std::exchange(save_error_, error).empty() && !error.empty())
    runtime::log(runtime::log_level::warning, "history_not_saved", {{"error", error}});
}

bool recorder::keeps_level_5() const noexcept {
  return from_.directory.formats().level() >= runtime::change_authors_level;
}

bool recorder::is_upgraded() const noexcept {
  return from_.directory.formats().level() >= runtime::history_level;
}

std::string recorder::notice() const {
  if (!is_upgraded())
    return "The history covers only this node since its start, until the upgrade is finished: "
           "lnc cluster upgrade --finish";
  auto ends = store_.ends();
  const auto newest_ms = [&](node_id node) {
    return std::ranges::max(cursor_of(ends, node).sampled_ms);
  };
  for (const auto node : tables_.peers(true))
    if (clock_.steady_ns() > started_ns_ + copy_overdue_ms * ms_in_ns &&
        newest_ms(node) + copy_overdue_ms < store_.now_ms())
      return node_title(node) + " is missing from the newest values: it has just started, is "
                                "overloaded, or runs with console.enabled = false";
  const std::scoped_lock lock{guard_};
  if (save_error_.empty())
    return {};
  return node_title(store_.self()) + " keeps the history only in memory: " + save_error_;
}

} // namespace lance::actors::history
