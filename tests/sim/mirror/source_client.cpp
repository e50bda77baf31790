#include "tests/sim/mirror/source_client.hpp"

#include <algorithm>
#include <utility>

namespace lance::sim::mirror {

namespace {

wire::mirror_error source_unreachable() {
  return {wire::mirror_cause::unreachable, "the source does not answer"};
}

} // namespace

bool source_client::gets_through() {
  world_.pause();
  return is_alive_ && !source_.is_away() && !world_.fault(150);
}

template <class T, class Serve>
auto source_client::call(Serve serve) -> one<T> {
  if (!gets_through())
    return tl::unexpected{source_unreachable()};
  one<T> answer = serve();
  if (!gets_through())
    return tl::unexpected{source_unreachable()};
  return answer;
}

template <class T, class Asked, class Serve>
auto source_client::call_each(std::span<const Asked> asked, Serve serve) -> many<T> {
  const auto all = call<many<T>>([&] {
    many<T> answers;
    for (const auto& each : asked)
      answers.push_back(serve(each));
    return answers;
  });
  return all ? *all : many<T>(asked.size(), one<T>{tl::unexpected{all.error()}});
}

auto source_client::route_of(const cluster::mirror::source_partition& at) const -> route {
  const auto found = routes_.find(at.topic);
  return found == routes_.end() ? route{}
                                : route{found->second.uuid, found->second.partitions[at.partition]};
}

tl::expected<source_log*, error_code>
source_client::log_at(const cluster::mirror::source_partition& at, const route& known) {
  auto* topic = source_.find(at.topic);
  if (topic == nullptr || topic->uuid != known.uuid)
    return tl::unexpected{error_code::unknown_topic_id};
  auto& log = topic->logs[at.partition];
  if (log.leader.epoch != known.leader.epoch)
    return tl::unexpected{error_code::not_leader_or_follower};
  return &log;
}

auto source_client::log_at(const cluster::mirror::source_partition& at) -> one<source_log*> {
  return log_at(at, route_of(at)).map_error([](error_code) { return source_unreachable(); });
}

auto source_client::catalog(names topics) -> one<cluster::mirror::source_catalog> {
  auto answer = call<cluster::mirror::source_catalog>([&] {
    cluster::mirror::source_catalog all{"source"};
    for (const auto& [name, topic] : source_.topics())
      if (topics.empty() || std::ranges::find(topics, name) != topics.end())
        all.topics.push_back({name, topic->uuid, {topic->logs[0].leader, topic->logs[1].leader}});
    return all;
  });
  if (answer)
    for (const auto& each : answer->topics)
      routes_[each.name] = each;
  return answer;
}

auto source_client::settings(names topics) -> many<wire::topic_settings> {
  return call_each<wire::topic_settings>(
      topics, [&](const std::string& name) { return source_.find(name)->settings; });
}

auto source_client::sizes(names topics) -> many<std::uint64_t> {
  return call_each<std::uint64_t>(topics, [&](const std::string& name) {
    std::uint64_t bytes = 0;
    for (const auto& log : source_.find(name)->logs)
      for (const auto& each : log.batches)
        bytes += each.bytes.size();
    return bytes;
  });
}

// All records of a history have one time, which no link asks for.
auto source_client::offsets(partitions asked, cluster::mirror::source_position which, std::int64_t)
    -> many<std::int64_t> {
  return call_each<std::int64_t>(asked, [&](const cluster::mirror::source_partition& at) {
    return log_at(at).map([&](const source_log* log) {
      return which == cluster::mirror::source_position::start    ? log->start
             : which == cluster::mirror::source_position::stable ? log->stable()
                                                                 : log->watermark;
    });
  });
}

auto source_client::epoch_ends(std::span<const cluster::mirror::source_epoch> epochs)
    -> many<cluster::mirror::source_epoch_end> {
  return call_each<cluster::mirror::source_epoch_end>(
      epochs, [&](const cluster::mirror::source_epoch& asked) {
        return log_at(asked.at).map(
            [&](const source_log* log) { return log->end_of(asked.epoch); });
      });
}

void source_client::start_fetch(std::int32_t broker,
                                std::span<const cluster::mirror::source_offset> from,
                                const cluster::mirror::source_fetch_limits& limits) {
  open_fetch fetch{broker, {}, limits, world_.now_ms};
  for (const auto& each : from)
    fetch.from.emplace_back(each, route_of(each.at));
  fetches_.push_back(std::move(fetch));
}

bool source_client::is_held(const open_fetch& fetch) {
  return world_.now_ms < fetch.sent_ms + fetch.limits.wait_ms &&
         std::ranges::all_of(fetch.from, [this](const auto& each) {
           const auto log = log_at(each.first.at, each.second);
           return log && each.first.offset == (*log)->watermark;
         });
}

bool source_client::awaits_records() {
  return !fetches_.empty() &&
         std::ranges::all_of(fetches_, [this](const auto& each) { return is_held(each); });
}

cluster::mirror::source_records
source_client::read(const cluster::mirror::source_offset& from, const route& known,
                    const cluster::mirror::source_fetch_limits& limits) {
  cluster::mirror::source_records answer{from};
  const auto found = log_at(from.at, known);
  if (!found || from.offset < (*found)->start || from.offset > (*found)->end()) {
    answer.error =
        static_cast<std::int16_t>(found ? error_code::offset_out_of_range : found.error());
    return answer;
  }
  const auto& log = **found;
  answer.start = log.start;
  answer.stable = log.stable();
  answer.watermark = log.watermark;
  auto& bytes = answers_.emplace_back();
  auto room = source_.is_slow() ? 1 : world_.random.between(1, 40);
  for (auto at = std::ranges::upper_bound(log.batches, from.offset, {}, &source_batch::end);
       at != log.batches.end() && at->end() <= (limits.committed ? answer.stable : log.watermark);
       ++at) {
    if (at->bytes.empty())
      continue;
    const auto size = room == 0 ? world_.random.below(at->bytes.size()) : at->bytes.size();
    bytes.insert(bytes.end(), at->bytes.begin(),
                 at->bytes.begin() + static_cast<std::ptrdiff_t>(size));
    if (room-- == 0)
      break; // The answer ends inside this batch.
    if (at->outcome == storage::batch_outcome::aborted && limits.committed &&
        (answer.aborted.empty() || answer.aborted.back().first_offset != at->begins))
      answer.aborted.push_back({at->head.producer, at->begins});
  }
  if (!bytes.empty() && world_.fault(100))
    bytes[wire::kafka::batch_head_bytes - 1] ^= std::byte{4};
  if (!bytes.empty())
    world_.note("source: fetched partition, from, bytes", from.at.partition, from.offset,
                bytes.size());
  answer.batches = bytes;
  return answer;
}

std::vector<cluster::mirror::source_fetched> source_client::finish_fetches(std::uint64_t) {
  answers_.clear();
  std::vector<cluster::mirror::source_fetched> ended;
  if (source_.is_slow() && !world_.one_in(12))
    return ended;
  for (auto at = fetches_.begin(); at != fetches_.end();) {
    if (is_held(*at)) {
      ++at;
      continue;
    }
    const auto fetch = std::move(*at);
    at = fetches_.erase(at);
    const auto records = call<std::vector<cluster::mirror::source_records>>([&] {
      std::vector<cluster::mirror::source_records> all;
      all.reserve(fetch.from.size());
      for (const auto& [from, known] : fetch.from)
        all.push_back(read(from, known, fetch.limits));
      return all;
    });
    if (records) {
      ended.push_back({fetch.broker, {}, connected_.insert(fetch.broker).second, 0, *records});
    } else {
      connected_.erase(fetch.broker);
      ended.push_back({fetch.broker, records.error()});
    }
  }
  return ended;
}

void source_client::start_produce(std::uint64_t cookie, const cluster::mirror::source_partition& to,
                                  std::vector<std::byte> batch) {
  produces_.push_back({cookie, to, std::move(batch)});
}

std::vector<cluster::mirror::source_produced> source_client::finish_produces(std::uint64_t) {
  std::vector<cluster::mirror::source_produced> ended;
  for (const auto& each : std::exchange(produces_, {})) {
    const auto answer = call<produce_answer>([&] {
                          const auto log = log_at(each.to, route_of(each.to));
                          return log ? source_.produce(each.to, each.batch, true, true)
                                     : produce_answer{log.error()};
                        }).value_or(produce_answer{error_code::request_timed_out});
    ended.push_back({each.cookie, static_cast<std::int16_t>(answer.error), answer.offset});
  }
  return ended;
}

auto source_client::acls(const wire::acl_filter& filter, std::int32_t broker)
    -> one<std::vector<wire::acl>> {
  return call<std::vector<wire::acl>>([&] {
    std::vector<wire::acl> found;
    for (const auto& each : source_.acls_at(broker))
      if (wire::matches(filter, each))
        found.push_back(each);
    return found;
  });
}

auto source_client::grants() -> one<std::vector<cluster::mirror::grant>> {
  world_.require(false, "a Kafka cluster was asked for the rules of a LANCE", 0);
  return tl::unexpected{source_unreachable()};
}

auto source_client::create_acls(std::span<const wire::acl> added) -> one<> {
  return call<void>([&] {
    source_.change_acls(added, {});
    return one<>{};
  });
}

auto source_client::delete_acls(std::span<const wire::acl> removed) -> one<> {
  return call<void>([&] {
    source_.change_acls({}, removed);
    return one<>{};
  });
}

auto source_client::producers(partitions asked)
    -> many<std::vector<cluster::mirror::source_producer>> {
  using list = std::vector<cluster::mirror::source_producer>;
  return call_each<list>(asked, [&](const cluster::mirror::source_partition& at) {
    return log_at(at).map([](const source_log* log) {
      std::map<std::int64_t, std::int32_t> sequences;
      for (const auto& each : log->batches)
        if (each.head.producer >= 0 && !each.head.control)
          sequences[each.head.producer] = each.head.first_sequence + each.head.last_offset_delta;
      list all;
      for (const auto& [producer, sequence] : sequences)
        all.push_back({producer, sequence});
      return all;
    });
  });
}

auto source_client::transactions(const cluster::mirror::transaction_filter& filter)
    -> one<std::vector<cluster::mirror::source_transaction>> {
  return call<std::vector<cluster::mirror::source_transaction>>([&] {
    const bool is_open = std::ranges::any_of(source_.main_logs(),
                                             [](const auto& log) { return log.open_from >= 0; });
    std::vector<cluster::mirror::source_transaction> all{{transactional_id,
                                                          is_open ? "Ongoing" : "Empty",
                                                          transactional_producer,
                                                          0,
                                                          60'000,
                                                          {main_topic}}};
    filter(all);
    return all;
  });
}

auto source_client::abort_transaction(const std::string&) -> one<> {
  return call<void>([&] {
    for (auto& log : source_.main_logs())
      log.end_transaction(transactional_producer, false, world_.now_ms);
    return one<>{};
  });
}

auto source_client::groups() -> one<std::vector<std::string>> {
  return call<std::vector<std::string>>([&] {
    std::vector<std::string> all;
    all.reserve(source_.groups.size());
    for (const auto& [name, group] : source_.groups)
      all.push_back(name);
    return all;
  });
}

auto source_client::members(names asked) -> many<std::uint32_t> {
  return call_each<std::uint32_t>(asked, [&](const std::string& name) {
    const auto found = source_.groups.find(name);
    return found == source_.groups.end() ? 0 : found->second.members;
  });
}

// No group of a history commits in a transaction, so all offsets are stable.
auto source_client::group_offsets(names asked, bool) -> many<std::vector<wire::mirror_offset>> {
  return call_each<std::vector<wire::mirror_offset>>(asked, [&](const std::string& name) {
    std::vector<wire::mirror_offset> all;
    if (const auto found = source_.groups.find(name); found != source_.groups.end())
      for (const auto& [at, offset] : found->second.offsets)
        all.push_back({name, at.first, at.second, offset});
    return all;
  });
}

auto source_client::commit(std::span<const wire::mirror_offset> committed) -> one<> {
  return call<void>([&]() -> one<> {
    for (const auto& each : committed) {
      auto& group = source_.groups[each.group];
      if (group.members > 0)
        return tl::unexpected{
            wire::mirror_error{wire::mirror_cause::refused_by_source, "the group has members"}};
      group.offsets[{each.topic, each.partition}] = each.offset;
      world_.note("source: the link commits for " + each.group + " in " + each.topic,
                  each.partition, each.offset);
    }
    return {};
  });
}

} // namespace lance::sim::mirror
