#include "client/producer/producer_topics.hpp"

#include <algorithm>
#include <utility>

#include "client/net/known_cluster.hpp"
#include "client/producer/partitioner.hpp"

namespace lance::client {

namespace {

// Each topic and partition sent to is remembered for the producer's life. So many fit into 10 MB.
constexpr std::size_t topics_max = 65'536;

// Nobody waits for this answer, but for a producer that is to end.
constexpr std::chrono::milliseconds look_patience{2'000};

std::uint8_t promise_of(const wire::topic_policy& policy) noexcept {
  if (!policy.mode || !policy.durability)
    return packed(std::nullopt);
  return packed(ack_promise{*policy.mode, *policy.durability});
}

bool keeps_order(const producer_options& options) noexcept {
  return options.idempotent || options.in_flight_max == 1;
}

} // namespace

producer_topics::producer_topics(producer_shared& shared)
    : shared_(shared), admin_(shared.options.connection) {
  shared_.elsewhere = [this](const outgoing_batch& batch) { return elsewhere(batch); };
}

producer_topics::~producer_topics() {
  if (looker_.joinable())
    looker_.join();
}

outcome<outgoing_topic*> producer_topics::find(const outgoing_record& what, std::size_t bytes,
                                               held_lock& held) {
  if (what.partition)
    return find_one(what, held);
  auto* to = known(what.topic);
  if (to != nullptr) {
    look_again(*to);
    if (auto* log = choose(to->second, what, bytes); !log->stale)
      return log;
  }
  // Not sent to before, or the server did not know it: the topic may be another one by now.
  const auto found = ask(std::string{what.topic}, held);
  if (!found)
    return tl::unexpected{found.error()};
  return choose((*found)->second, what, bytes);
}

outcome<outgoing_topic*> producer_topics::find_one(const outgoing_record& what, held_lock& held) {
  const auto partition = *what.partition;
  if (last_ == nullptr || last_->partition != partition || last_->name != what.topic) {
    const auto found = topics_.find(std::pair{std::string{what.topic}, partition});
    last_ = found == topics_.end() ? nullptr : &found->second;
  }
  if (last_ != nullptr && !last_->stale)
    return last_;
  if (topics_.size() >= topics_max)
    return refuse(errc::exhausted, "this producer has sent to too many topics", {}, what.topic);
  const std::string name{what.topic};
  wire::topic_policy policy;
  const auto log = asked(
      [&] {
        auto found = admin_.resolve(name, partition);
        if (found)
          static_cast<void>(admin_.partitions(name, policy));
        return found;
      },
      held, name);
  if (!log)
    return tl::unexpected{log.error()};
  last_ = &entry(name, partition, *log);
  last_->promise = promise_of(policy);
  return last_;
}

producer_topics::routes::value_type* producer_topics::known(std::string_view topic) {
  if (last_route_ != nullptr && last_route_->first == topic)
    return last_route_;
  const auto found = routes_.find(topic);
  return last_route_ = found == routes_.end() ? nullptr : &*found;
}

outgoing_topic* producer_topics::choose(route& to, const outgoing_record& what, std::size_t bytes) {
  const auto count = static_cast<std::uint32_t>(to.logs.size());
  if (count == 1)
    return to.logs.front();
  if (what.key)
    return to.logs[partition_of_key(*what.key, count)];
  auto& gathered = shared_.gathered;
  const auto* open = to.logs[to.open];
  if (open->out || gathered.charge_for(*open, bytes, need_of(what)) != 0) {
    gathered.seal(*open); // no later record would fill it
    to.open = (to.open + 1) % count;
    for (std::uint32_t passed = 1; passed < count && to.logs[to.open]->out; ++passed)
      to.open = (to.open + 1) % count;
    // Records with a key may have begun a batch there before the previous one without keys. If this
    // record joined it, the previous batch could move behind it, because it was begun later.
    if (keeps_order(shared_.options))
      gathered.seal(*to.logs[to.open]);
  }
  return to.logs[to.open];
}

// Who wants records strictly in order gets the batch where none that was begun later has been sent.
outgoing_topic* producer_topics::elsewhere(const outgoing_batch& batch) {
  const auto found = routes_.find(batch.topic->name);
  if (found == routes_.end())
    return nullptr;
  auto& to = found->second;
  const bool strict = keeps_order(shared_.options);
  for (std::size_t tried = 0; tried < to.logs.size(); ++tried) {
    to.moved_to = static_cast<std::uint32_t>((to.moved_to + 1) % to.logs.size());
    auto* other = to.logs[to.moved_to];
    if (other != batch.topic && !other->out && !other->stale &&
        !(strict && other->newest_taken > batch.sequence))
      return other;
  }
  return nullptr;
}

// --- asking --------------------------------------------------------------------------------------

// Lets the lock go meanwhile. A frame longer than the server takes would cost the connection
// without a word, so its limit is asked for as well, once: hello is about the server.
template <class Question>
std::invoke_result_t<Question> producer_topics::asked(Question question, held_lock& held,
                                                      const std::string& topic) {
  held.unlock();
  std::uint64_t limit = 0;
  auto answer = [&] {
    const std::lock_guard asking{admin_lock_};
    admin_.forget(topic);
    if (!std::exchange(limit_asked_, true))
      if (const auto server = admin_.hello())
        limit = server->max_frame_bytes;
    return question();
  }();
  held.lock();
  if (limit != 0 && limit < shared_.payload_bytes_max) {
    shared_.payload_bytes_max = limit;
    shared_.gathered.limit_batches(limit);
  }
  return answer;
}

outcome<producer_topics::routes::value_type*> producer_topics::ask(const std::string& topic,
                                                                   held_lock& held) {
  wire::topic_policy policy;
  const auto logs = asked([&] { return admin_.partitions(topic, policy); }, held, topic);
  if (!logs)
    return tl::unexpected{logs.error()};
  if (topics_.size() + logs->size() > topics_max)
    return refuse(errc::exhausted, "this producer has sent to too many topics", {}, topic);
  return last_route_ = learn(topic, *logs, policy);
}

producer_topics::routes::value_type* producer_topics::learn(const std::string& topic,
                                                            const std::vector<log_id>& logs,
                                                            const wire::topic_policy& policy) {
  const auto now = deadline::now_ns();
  const auto [at, fresh] = routes_.try_emplace(topic);
  auto& to = at->second;
  to.logs.clear();
  for (std::uint32_t partition = 0; partition < logs.size(); ++partition) {
    to.logs.push_back(&entry(topic, partition, logs[partition]));
    to.logs.back()->promise = promise_of(policy);
    to.logs.back()->partitions = static_cast<std::uint32_t>(logs.size());
  }
  // Producers that live for a record each do not all begin with the same partition.
  to.open = static_cast<std::uint32_t>((fresh ? now : to.open) % logs.size());
  to.look_at_ns = now + ns_of(shared_.options.partitions_look);
  return &*at;
}

// Another thread may have asked meanwhile, or the server had forgotten it.
outgoing_topic& producer_topics::entry(const std::string& topic, std::uint32_t partition,
                                       log_id log) {
  const auto [at, fresh] = topics_.try_emplace({topic, partition});
  auto& one = at->second;
  if (fresh) {
    ++shared_.partitions;
    one.name = topic;
    one.partition = partition;
  }
  if (fresh || one.stale)
    shared_.options.connection.cluster->forget(log); // whatever had its number before
  one.log = log;
  one.stale = false;
  return one;
}

// --- topics that grow ----------------------------------------------------------------------------

// The clock is looked at once per batch.
void producer_topics::look_again(routes::value_type& at) {
  auto& to = at.second;
  const auto batch = shared_.gathered.last_sequence();
  if (std::exchange(to.seen_batch, batch) == batch || looking_)
    return;
  const auto now = deadline::now_ns();
  if (now < to.look_at_ns)
    return;
  to.look_at_ns = now + ns_of(shared_.options.partitions_look);
  if (looker_.joinable())
    looker_.join(); // it has done all it needs the lock for
  looking_ = true;
  looker_ = std::thread{[this, topic = at.first] { look(topic); }};
}

void producer_topics::look(const std::string& topic) {
  auto connection = shared_.options.connection;
  connection.request_timeout = std::min(connection.request_timeout, look_patience);
  connection.connect_timeout = std::min(connection.connect_timeout, look_patience);
  wire::topic_policy policy;
  const auto logs = admin{connection}.partitions(topic, policy);
  const held_lock held{shared_.lock};
  // One that has fewer was made anew: the next refusal tells of it.
  auto& known = routes_.at(topic).logs;
  if (logs && logs->size() > known.size())
    learn(topic, *logs, policy);
  else if (logs && logs->size() == known.size())
    for (auto* log : known)
      log->promise = promise_of(policy);
  looking_ = false;
}

} // namespace lance::client
