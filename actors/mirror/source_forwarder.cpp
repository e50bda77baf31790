#include "actors/mirror/source_forwarder.hpp"

#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "actors/mirror/forwarding_log.hpp"
#include "actors/mirror/source_session.hpp"
#include "runtime/check.hpp"
#include "runtime/clock.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors::mirror {

namespace {

/// Limits of queued and in-flight batches together. At a limit, the client's connection waits.
constexpr std::size_t forwarder_bytes_max = 64 * MiB;
constexpr std::size_t forwarder_batches_max = 16'384;
/// Minimum interval of Metadata requests, because every batch fails after a leader change.
constexpr std::uint64_t forwarder_lookup_pause_ns = 100 * ms_in_ns;
constexpr std::uint64_t forwarder_wait_ns = 500 * ms_in_ns;

constexpr std::int64_t forwarded_offset_max = std::int64_t{1} << 62U;
constexpr auto forwarder_retry =
    static_cast<std::int16_t>(wire::kafka::error_code::not_enough_replicas);

// Returns true for error codes about the batch or its producer, which the client has to see. All
// other codes concern the route to the source or the link's permissions, and the client only
// retries.
bool forwarder_passes(std::int16_t code) noexcept {
  using wire::kafka::error_code;
  constexpr auto record_list_too_large = static_cast<error_code>(18);
  const auto given = static_cast<error_code>(code);
  switch (given) {
  case error_code::none:
  case error_code::corrupt_message:
  case error_code::message_too_large:
  case error_code::invalid_timestamp:
  case error_code::unsupported_for_message_format:
  case error_code::policy_violation:
  case error_code::out_of_order_sequence_number:
  case error_code::duplicate_sequence_number:
  case error_code::invalid_producer_epoch:
  case error_code::unknown_producer_id:
  case error_code::unsupported_compression_type:
  case error_code::invalid_record:
    return true;
  default:
    return given == record_list_too_large;
  }
}

} // namespace

struct source_forwarder::state {
  struct open_batch {
    cluster::mirror::source_partition to;
    std::vector<std::byte> bytes;
    std::size_t size = 0;
    completion done;
    std::int64_t offsets = 0;
  };

  void run();
  void look_up(const std::vector<open_batch>& batches);
  void start(open_batch batch);
  void note_failure(const std::string& topic, const wire::mirror_error& why);
  void finish(const open_batch& batch, cluster::mirror::source_produced outcome);

  std::unique_ptr<cluster::mirror::source_cluster> source;
  std::atomic<std::uint64_t> forwarded_bytes{0};

  // The lock guards the next members.
  mutable std::mutex guard;
  std::condition_variable changed;
  std::set<std::string, std::less<>> topics;
  std::vector<open_batch> queue;
  std::map<std::string, std::size_t, std::less<>> open_by_topic;
  std::size_t open_bytes = 0;
  std::size_t open_batches = 0;
  bool stopped = false;
  bool tables_current = false;
  forwarding_log outcomes;
  std::thread thread;

  // Only the thread uses the remaining members.
  std::map<std::uint64_t, open_batch> under_way;
  std::uint64_t last_cookie = 0;
  std::set<std::string, std::less<>> routed; ///< The source knows the leaders of these topics.
  std::set<std::string, std::less<>> stale;  ///< Topics whose leaders need a new lookup.
  std::uint64_t lookup_due_ns = 0;
};

void source_forwarder::state::run() {
  for (;;) {
    std::vector<open_batch> batches;
    {
      std::unique_lock lock{guard};
      changed.wait(lock, [this] { return stopped || !queue.empty() || !under_way.empty(); });
      if (stopped)
        break;
      batches.swap(queue);
    }
    look_up(batches);
    for (auto& each : batches)
      start(std::move(each));
    if (under_way.empty())
      continue;
    for (const auto& outcome : source->finish_produces(forwarder_wait_ns))
      if (const auto ended = under_way.extract(outcome.cookie)) {
        if (const auto& topic = ended.mapped().to.topic; !forwarder_passes(outcome.error)) {
          stale.insert(topic);
          note_failure(topic, from_kafka::refused_with(outcome.error, "Produce").value());
        }
        finish(ended.mapped(), outcome);
      }
  }
  for (const auto& [cookie, batch] : std::exchange(under_way, {}))
    finish(batch, {.error = forwarder_retry});
}

// The catalog also proves that the address still leads to the link's cluster.
void source_forwarder::state::look_up(const std::vector<open_batch>& batches) {
  const runtime::real_clock clock;
  const bool is_due = clock.steady_ns() >= lookup_due_ns;
  std::set<std::string> wanted;
  for (const auto& each : batches)
    if (stale.contains(each.to.topic) ? is_due : !routed.contains(each.to.topic))
      wanted.insert(each.to.topic);
  if (wanted.empty())
    return;
  const std::vector<std::string> names{wanted.begin(), wanted.end()};
  const auto catalog = source->catalog(names);
  lookup_due_ns = clock.steady_ns() + forwarder_lookup_pause_ns;
  for (const auto& name : names) {
    routed.erase(name);
    stale.insert(name);
  }
  if (catalog)
    for (const auto& topic : catalog->topics)
      if (!topic.error.is_set()) {
        routed.insert(topic.name);
        stale.erase(topic.name);
      }
  for (const auto& name : names)
    if (!routed.contains(name))
      note_failure(name, catalog ? wire::mirror_error{wire::mirror_cause::not_listed,
                                                      "the source does not describe the topic"}
                                 : catalog.error());
}

void source_forwarder::state::note_failure(const std::string& topic,
                                           const wire::mirror_error& why) {
  auto detail = "forwarded records fail: " + why.detail;
  if (why.cause == wire::mirror_cause::not_authorized)
    detail += ". The link's user needs Write on the topic, and no fence may be left on it";
  const std::lock_guard lock{guard};
  outcomes.failed(topic, {why.cause, wire::mirror_text(detail)}, runtime::real_clock{}.steady_ns());
}

// A node with stale tables must not send, because a cut-over no longer waits for that node.
void source_forwarder::state::start(open_batch batch) {
  bool may_send = false;
  {
    const std::lock_guard lock{guard};
    may_send = tables_current;
  }
  if (!may_send || !routed.contains(batch.to.topic))
    return finish(batch, {.error = forwarder_retry});
  if (batch.bytes.size() >= wire::kafka::batch_head_bytes)
    batch.offsets = wire::kafka::read_batch_head(batch.bytes.data()).records;
  source->start_produce(++last_cookie, batch.to, std::exchange(batch.bytes, {}));
  under_way.emplace(last_cookie, std::move(batch));
}

void source_forwarder::state::finish(const open_batch& batch,
                                     cluster::mirror::source_produced outcome) {
  if (outcome.error == 0)
    forwarded_bytes.fetch_add(batch.size, std::memory_order_relaxed);
  else
    outcome = {.error = forwarder_passes(outcome.error) ? outcome.error : forwarder_retry};
  {
    const std::lock_guard lock{guard};
    LANCE_CHECK(open_batches > 0 && open_bytes >= batch.size, open_batches, open_bytes);
    if (outcome.error == 0 && outcome.offset >= 0 && outcome.offset <= forwarded_offset_max)
      outcomes.stored(batch.to.topic,
                      {batch.to.partition, outcome.offset, outcome.offset + batch.offsets});
    else if (outcome.error == forwarder_retry && batch.offsets > 0)
      outcomes.unknown(batch.to.topic, batch.to.partition, batch.offsets);
    open_bytes -= batch.size;
    --open_batches;
    if (const auto count = open_by_topic.find(batch.to.topic); --count->second == 0)
      open_by_topic.erase(count);
  }
  batch.done(outcome);
}

source_forwarder::source_forwarder(std::unique_ptr<cluster::mirror::source_cluster> source)
    : state_(std::make_unique<state>()) {
  state_->source = std::move(source);
}

source_forwarder::~source_forwarder() {
  stop();
}

bool source_forwarder::forward(cluster::mirror::source_partition to, std::vector<std::byte> batch,
                               completion done) {
  auto& own = *state_;
  const auto size = batch.size();
  {
    const std::lock_guard lock{own.guard};
    if (own.stopped || !own.topics.contains(to.topic) ||
        own.open_batches >= forwarder_batches_max || own.open_bytes >= forwarder_bytes_max)
      return false;
    if (!own.thread.joinable())
      own.thread = std::thread{[&own] { own.run(); }};
    own.open_bytes += size;
    ++own.open_batches;
    ++own.open_by_topic[to.topic];
    own.queue.push_back({std::move(to), std::move(batch), size, std::move(done)});
    if (own.queue.size() > 1) // The first batch of the queue has woken the thread.
      return true;
  }
  own.changed.notify_one();
  own.source->wake();
  return true;
}

void source_forwarder::set_topics(std::set<std::string, std::less<>> topics, bool tables_current) {
  const std::lock_guard lock{state_->guard};
  state_->topics = std::move(topics);
  state_->tables_current = tables_current;
}

std::vector<wire::mirror_forwarding> source_forwarder::take_outcomes() {
  const std::lock_guard lock{state_->guard};
  return state_->outcomes.take(runtime::real_clock{}.steady_ns());
}

void source_forwarder::put_back(const std::vector<wire::mirror_forwarding>& outcomes) {
  const std::lock_guard lock{state_->guard};
  state_->outcomes.put_back(outcomes);
}

std::uint64_t source_forwarder::failures() const {
  const std::lock_guard lock{state_->guard};
  return state_->outcomes.failures();
}

bool source_forwarder::is_idle(std::string_view topic) const {
  const std::lock_guard lock{state_->guard};
  return !state_->open_by_topic.contains(topic);
}

std::uint64_t source_forwarder::forwarded_bytes() const noexcept {
  return state_->forwarded_bytes.load(std::memory_order_relaxed);
}

void source_forwarder::stop() {
  auto& own = *state_;
  std::thread thread;
  std::vector<state::open_batch> queued;
  {
    const std::lock_guard lock{own.guard};
    own.stopped = true;
    thread.swap(own.thread);
    queued.swap(own.queue);
  }
  if (thread.joinable()) {
    own.changed.notify_one();
    own.source->wake();
    thread.join();
  }
  for (const auto& each : queued)
    own.finish(each, {.error = forwarder_retry});
}

} // namespace lance::actors::mirror
