#include "client/consumer/topic_reader.hpp"

#include <algorithm>
#include <thread>

namespace lance::client {

namespace {

constexpr std::uint64_t retry_ns = 100 * ms_in_ns;
// Taken at once for a replay: enough to make the calls cheap, few enough to stay in the cache.
constexpr std::size_t records_per_fill = 4096;
// What is in a partition that nobody reads yet may be gone soon: seconds, not the minute that a new
// leader can wait. A look is one small request.
constexpr std::chrono::milliseconds look_every{3'000};

connection_options hasty(connection_options connection) {
  constexpr std::chrono::milliseconds most{1'000};
  connection.request_timeout = std::min(connection.request_timeout, most);
  connection.connect_timeout = std::min(connection.connect_timeout, most);
  return connection;
}

std::uint64_t next_look_ns(const connection_options& connection) {
  return deadline::now_ns() + ns_of(std::min(connection.leader_look, look_every));
}

} // namespace

topic_reader::topic_reader(const consumer_options& options)
    : options_(options), admin_(options_.connection = of_one_cluster(options.connection)),
      looks_(std::make_unique<admin>(hasty(options_.connection))),
      reader_(std::make_unique<shared_reader>(options_, *looks_)), troubles_(options_.trouble) {}

outcome<> topic_reader::subscribe(const std::string& topic, const start_position& start,
                                  std::optional<std::uint32_t> only) {
  const admin::one_deadline bounded{admin_};
  auto logs = admin_.partitions(topic);
  if (!logs)
    return tl::unexpected{logs.error()};
  if (only && *only >= logs->size())
    return refuse(errc::topic_not_found,
                  "topic '" + topic + "' has no partition " + std::to_string(*only), admin_.node(),
                  topic);
  topic_ = topic;
  only_ = only;
  first_log_ = logs->front();
  missing_since_ns_ = 0;
  drop_all();
  if (only)
    logs = std::vector{(*logs)[*only]};
  const auto places = places_of(*logs, start);
  if (!places)
    return tl::unexpected{places.error()};
  for (std::uint32_t i = 0; i < logs->size(); ++i)
    add(only.value_or(i), (*logs)[i], shared_reader::start::at(start, (*places)[i]));
  look_at_ns_ = next_look_ns(options_.connection);
  return {};
}

void topic_reader::begin_at(std::uint32_t partition, const shared_reader::start& from) {
  for (const auto& each : lanes_)
    if (each->partition == partition) {
      reader_->remove(*each->reader);
      each->reader = &reader_->add(topic_, partition, each->log, from);
    }
}

// Where that is in each of the logs. The earliest place needs no request: a reader begins with what
// is there.
outcome<std::vector<wire::offset_lookup_reply>>
topic_reader::places_of(const std::vector<log_id>& logs, const start_position& where) {
  if (where.at == start_position::kind::earliest)
    return std::vector<wire::offset_lookup_reply>(logs.size());
  std::vector<wire::offset_lookup_reply> places;
  if (where.at == start_position::kind::latest)
    if (const auto extents = admin_.extents(logs); extents)
      for (const auto& each : *extents)
        if (each)
          places.push_back(each->last);
  for (auto i = places.size() == logs.size() ? logs.size() : 0; i < logs.size(); ++i) {
    places.resize(i); // what could not be told of all is asked of each
    auto place = place_of(admin_, logs[i], where);
    if (!place) {
      place.error().topic = topic_;
      return tl::unexpected{place.error()};
    }
    places.push_back(*place);
  }
  return places;
}

void topic_reader::add(std::uint32_t partition, log_id log, const shared_reader::start& from) {
  auto fresh = std::make_unique<lane>();
  fresh->partition = partition;
  fresh->log = log;
  fresh->reader = &reader_->add(topic_, partition, log, from);
  lanes_.push_back(std::move(fresh));
}

void topic_reader::drop_all() {
  for (const auto& each : lanes_) {
    reader_->remove(*each->reader);
    troubles_.forget(topic_, each->partition);
  }
  lanes_.clear();
  heads_.clear();
  empty_.clear();
  replays_ = false;
}

// --- as they come --------------------------------------------------------------------------------

outcome<std::span<const partition_record>> topic_reader::poll(std::size_t max_records,
                                                              deadline until) {
  records_.clear();
  if (replays_ && max_records != 0)
    leave_replay(max_records);
  if (!records_.empty())
    return records_;
  std::optional<failure> trouble;
  std::uint32_t troubled = 0; // the partition
  while (max_records != 0) {
    if (auto there = look_at_topic(); !there)
      return tl::unexpected{there.error()};
    const auto got =
        reader_->poll(max_records, deadline::earlier(until, deadline::at_ns(look_at_ns_)));
    if (!troubles_.empty())
      for (const auto& each : lanes_)
        if (!each->reader->failing())
          troubles_.well(topic_, each->partition);
    if (got.from != nullptr && got.records) {
      auto& from = lane_of(*got.from);
      from.failing_since_ns = 0;
      for (const auto& each : *got.records)
        records_.push_back({from.partition, each});
      break;
    }
    if (got.from != nullptr) {
      auto& from = lane_of(*got.from);
      const auto borne = bear(from, got.records.error());
      if (!borne && !borne.error().retriable)
        return tl::unexpected{borne.error()};
      if (!borne) {
        trouble = borne.error();
        troubled = from.partition;
      }
    }
    if (until.passed()) {
      const bool fails = trouble && std::ranges::any_of(lanes_, [&](const auto& each) {
                           return each->partition == troubled && each->reader->failing();
                         });
      if (fails)
        return tl::unexpected{std::move(*trouble)};
      break;
    }
  }
  return records_;
}

topic_reader::lane& topic_reader::lane_of(const shared_reader::lane& reader) {
  // They are added in the order of their numbers.
  return **std::ranges::lower_bound(lanes_, reader.partition(), {},
                                    [](const auto& each) { return each->partition; });
}

// A partition that fails holds up no other, for as long as that may pass.
outcome<> topic_reader::bear(lane& failed, const failure& why) {
  const auto now = deadline::now_ns();
  const bool gone = why.code == errc::topic_not_found;
  // Without new records nothing tells that it was well again, but for the time without a failure.
  const auto& connection = options_.connection;
  const auto attempt_ns =
      ns_of(connection.connect_timeout + connection.request_timeout + options_.fetch_wait);
  if (failed.failing_since_ns == 0 || failed.gone != gone || now - failed.failed_ns > attempt_ns)
    failed.failing_since_ns = now;
  failed.gone = gone;
  failed.failed_ns = now;
  troubles_.failed(topic_, failed.partition, why, now);
  const auto again_at = now + std::max(retry_ns, ns_of(asked_to_wait(why)));
  failed.reader->rest_until(again_at);
  if (gone)
    look_at_ns_ = std::min(look_at_ns_, again_at); // another one may have its name by now
  const bool soon = now - failed.failing_since_ns < ns_of(options_.connection.request_timeout);
  const bool told = options_.trouble && !gone && std::ranges::any_of(lanes_, [](const auto& each) {
                      return !each->reader->failing();
                    });
  const bool bearable = (gone || (why.retriable && lanes_.size() > 1)) && (soon || told);
  return bearable ? outcome<>{} : tl::unexpected{why};
}

// What cannot be told now is tried again by the next look.
outcome<> topic_reader::look_at_topic() {
  const auto now = deadline::now_ns();
  if (now < look_at_ns_)
    return {};
  const auto logs = looks_->partitions(topic_);
  look_at_ns_ = next_look_ns(options_.connection);
  if (logs) {
    missing_since_ns_ = 0;
    return read_all_of(*logs);
  }
  if (logs.error().code != errc::topic_not_found)
    return {};
  if (missing_since_ns_ == 0)
    missing_since_ns_ = now;
  look_at_ns_ = deadline::now_ns() + retry_ns; // who empties a topic so creates it at once
  if (now - missing_since_ns_ < ns_of(options_.connection.request_timeout))
    return {};
  return tl::unexpected{logs.error()};
}

// Partitions that did not exist when it subscribed, from their start.
outcome<> topic_reader::read_all_of(const std::vector<log_id>& logs) {
  if (logs.front() != first_log_) {
    first_log_ = logs.front();
    drop_all();
    ++renewals_;
  }
  if (only_ && *only_ >= logs.size())
    return refuse(errc::topic_not_found,
                  "topic '" + topic_ + "' was created again, without a partition " +
                      std::to_string(*only_),
                  looks_->node(), topic_);
  for (std::uint32_t partition = only_.value_or(0);
       partition < (only_ ? *only_ + 1 : static_cast<std::uint32_t>(logs.size())); ++partition) {
    if (std::ranges::find(lanes_, partition, [](const auto& each) { return each->partition; }) !=
        lanes_.end())
      continue;
    add(partition, logs[partition], {.next = record_number{0}}); // whose records are all missed
  }
  return {};
}

// --- in order ------------------------------------------------------------------------------------

outcome<> topic_reader::end_at(const start_position& end) {
  heads_.clear();
  empty_.clear();
  replays_ = true;
  std::vector<log_id> logs;
  for (const auto& each : lanes_)
    logs.push_back(each->log);
  const auto places = places_of(logs, end);
  if (!places)
    return tl::unexpected{places.error()};
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    auto& each = *lanes_[i];
    each.end = (*places)[i].offset;
    const bool more = each.reader->position() < each.end;
    each.reader->pause(!more);
    if (more)
      each.reader->expect_more();
    if (each.shows())
      show(each);
    else if (more && each.got.empty())
      empty_.push_back(&each);
  }
  return {};
}

bool topic_reader::later(const lane* a, const lane* b) noexcept {
  const auto place = [](const lane* of) {
    return std::pair{of->got.front().time_ns, of->partition};
  };
  return place(a) > place(b);
}

outcome<std::span<const partition_record>> topic_reader::replay(std::size_t max_records,
                                                                deadline until) {
  records_.clear();
  // Only when every partition shows its next record is it known which is the first of all.
  while (!empty_.empty()) {
    auto& which = *empty_.back();
    if (auto filled = fill(which, until); !filled)
      return tl::unexpected{filled.error()};
    if (which.got.empty() && which.reader->position() < which.end)
      return records_; // not in time
    empty_.pop_back();
    if (which.shows())
      show(which);
  }
  while (records_.size() < max_records && !heads_.empty() && empty_.empty()) {
    std::pop_heap(heads_.begin(), heads_.end(), &later);
    auto& first = *heads_.back();
    records_.push_back({first.partition, first.got.front()});
    first.got = first.got.subspan(1);
    heads_.pop_back();
    if (first.shows())
      show(first);
    else if (first.got.empty() && first.reader->position() < first.end)
      empty_.push_back(&first); // asked for more when what is told now has been used
  }
  return records_;
}

std::uint64_t topic_reader::progress() const noexcept {
  std::uint64_t sum = 0;
  for (const auto& each : lanes_)
    sum += each->reader->position().value + each->reader->wanted().value;
  return sum;
}

void topic_reader::show(lane& which) {
  heads_.push_back(&which);
  std::push_heap(heads_.begin(), heads_.end(), &later);
}

outcome<> topic_reader::fill(lane& which, deadline until) {
  const auto found = reader_->fill(*which.reader, records_per_fill, which.end, until);
  if (!found.records)
    return tl::unexpected{found.records.error()};
  which.got = *found.records;
  if (which.got.empty() && which.reader->at_end())
    which.end = which.reader->position(); // the rest is no whole record
  which.reader->pause(which.reader->position() >= which.end);
  return {};
}

// Records of each partition in their order: first what the replay fetched, then what follows.
void topic_reader::leave_replay(std::size_t max_records) {
  heads_.clear();
  empty_.clear();
  for (const auto& each : lanes_) {
    if (each->got.empty())
      continue;
    const auto some = each->got.first(std::min(max_records, each->got.size()));
    for (const auto& one : some)
      records_.push_back({each->partition, one});
    each->got = each->got.subspan(some.size());
    return;
  }
  for (const auto& each : lanes_)
    each->reader->pause(false);
  replays_ = false;
}

} // namespace lance::client
