#include "client/consumer/group_consumer.hpp"

#include <algorithm>
#include <random>
#include <set>
#include <thread>
#include <utility>

#include "runtime/released_formats.hpp"

namespace lance::client {

namespace {

constexpr std::uint64_t try_again_ns = 200 * ms_in_ns;
/// Nothing that has no time of its own is looked at more often.
constexpr std::chrono::milliseconds round{20};
/// The coordinator has to be asked again before the session ends.
constexpr std::chrono::milliseconds asking_max{5'000};
/// How soon it is looked whether a topic was deleted and created anew, and how often at least.
constexpr std::uint64_t look_soon_ns = 5 * s_in_ns;
constexpr std::uint64_t look_rest_max_ns = 60 * s_in_ns;
constexpr std::chrono::milliseconds look_patience{1'500}; // a third of it for each request

std::uint64_t chance() {
  std::random_device source;
  return std::uint64_t{source()} << 32 | source();
}

group_consumer_options of_one_cluster(group_consumer_options options) {
  options.connection = client::of_one_cluster(std::move(options.connection));
  return options;
}

std::string name_for(std::uint64_t process) {
  return "member-" + std::to_string(process);
}

connection_options hurried(connection_options connection, std::chrono::milliseconds session) {
  const auto most = session.count() == 0 ? asking_max : std::min(asking_max, session / 3);
  connection.request_timeout = std::min(connection.request_timeout, most);
  connection.connect_timeout = std::min(connection.connect_timeout, most);
  return connection;
}

std::set<wire::group_partition> assigned_in(const wire::group_status& status) {
  std::set<wire::group_partition> assigned;
  for (const auto& one : status.assigned)
    assigned.insert(assigned.end(), one.at);
  return assigned;
}

// Returns the end of a log including its open transactions. A Kafka consumer that reads uncommitted
// records may have committed an offset up to there.
outcome<byte_offset> uncommitted_end(admin& server, log_id log, byte_offset stable_end) {
  if (!server.offers(record_batches_feature))
    return stable_end;
  const auto status = server.cluster_status();
  if (!status)
    return tl::unexpected{status.error()};
  if (status->formats < runtime::transactions_level)
    return stable_end;
  wire::offset_lookup_request request{log, wire::lookup_kind::latest, 0};
  request.uncommitted = true;
  return server
      .ask({wire::command::offset_lookup, wire::encode(request), wire::command::offset_reply},
           wire::decode_offset_reply)
      .map([](const auto& found) { return found.offset; });
}

std::string text_of(const topic_partition& which) {
  return "partition " + std::to_string(which.partition);
}

} // namespace

group_consumer::group_consumer(const group_consumer_options& options)
    : options_(of_one_cluster(options)),
      coordinator_(hurried(options_.connection, options.session_timeout)),
      topics_(hurried(options_.connection, options.session_timeout)), process_(chance()),
      reader_(reading(), topics_), troubles_(options_.trouble) {
  if (options_.member.empty())
    options_.member = name_for(process_);
}

group_consumer::~group_consumer() = default;

// --- membership ----------------------------------------------------------------------------------

outcome<> group_consumer::keep_membership() {
  const auto now = deadline::now_ns();
  if (member_ == 0 || now >= trusted_until_ns_) {
    lose_all();
    return join();
  }
  if (now >= next_heartbeat_ns_)
    if (auto heard = heartbeat(); !heard)
      return heard;
  if (now >= next_look_ns_)
    follow_names();
  commit_in_time();
  return {};
}

void group_consumer::look_soon() {
  look_rest_ns_ = look_soon_ns;
  next_look_ns_ = deadline::now_ns() + look_soon_ns;
}

// The group knows topics by number. One that was deleted and created anew has another number, which
// a coordinator that came between has not heard of: to it the member reads a topic that is gone.
void group_consumer::follow_names() {
  look_rest_ns_ = std::min(2 * look_rest_ns_, look_rest_max_ns); // it may just have no share
  next_look_ns_ = deadline::now_ns() + look_rest_ns_;
  const auto read = [this](const std::string& topic) {
    return std::ranges::any_of(places_,
                               [&](const auto& one) { return one.second.name.topic == topic; });
  };
  if (std::ranges::all_of(options_.topics, read))
    return;
  // Who cannot answer at once is not waited for: the coordinator has to hear of this member.
  const auto quickly = hurried(options_.connection, look_patience);
  const auto told = groups{quickly}.describe(options_.group);
  if (!told)
    return;
  const auto self = std::ranges::find(told->members, member_, &wire::group_member_info::number);
  if (self == told->members.end())
    return;
  bool another = false;
  admin looking{quickly};
  for (const auto& topic : options_.topics)
    if (std::ranges::find(self->topics, topic) == self->topics.end()) {
      look_soon(); // it was deleted: who empties a topic so creates it anew
      if (!looking.partitions(topic))
        return; // not yet
      another = true;
    }
  if (another)
    (void)join(); // under its name, it keeps what it has; what fails shows with the next heartbeat
}

// Its answer may give partitions or want them back. Neither is for now: the next poll() asks again,
// at the time at which it would have asked anyway.
deadline group_consumer::keep_alive() {
  const auto now = deadline::now_ns();
  if (member_ == 0 || now >= trusted_until_ns_)
    return deadline::never();
  if (now >= std::max(next_heartbeat_ns_, next_sign_ns_)) {
    const auto status = say_alive();
    if (status)
      trusted_until_ns_ = now + status->session_timeout_ms * ms_in_ns;
    else if (status.error().code == errc::unknown_member)
      trusted_until_ns_ = 0;
    next_sign_ns_ =
        status ? now + heartbeat_ns_ : deadline::now_ns() + std::min(try_again_ns, heartbeat_ns_);
  }
  commit_in_time();
  const auto next = std::max(next_heartbeat_ns_, next_sign_ns_);
  return deadline::at_ns(options_.auto_commit ? std::min(next, next_commit_ns_) : next);
}

void group_consumer::commit_in_time() {
  if (!options_.auto_commit || deadline::now_ns() < next_commit_ns_)
    return;
  next_commit_ns_ = deadline::now_ns() + ns_of(options_.commit_every);
  // What is refused is another member's by now: the next heartbeat tells. The rest is tried again.
  if (const auto made = commit_done(); !made)
    next_heartbeat_ns_ = 0;
}

outcome<> group_consumer::join() {
  wire::join_group_request request;
  request.group = options_.group;
  request.member = options_.member;
  request.process = process_;
  request.again = was_member_;
  request.is_static = options_.is_static;
  request.session_timeout_ms = static_cast<std::uint32_t>(options_.session_timeout.count());
  request.strategy = options_.strategy;
  request.reset = options_.reset;
  request.topics = options_.topics;
  if (!wire::valid_group_name(request.group) || !wire::valid_group_name(request.member))
    return refuse(errc::invalid_name,
                  "names of consumer groups and members are text of 1 to 255 bytes without control "
                  "characters");
  if (request.topics.empty() || request.topics.size() > wire::group_topics_max)
    return refuse(errc::invalid_request, "a consumer-group member reads 1 to 100 topics");
  const auto sent = deadline::now_ns();
  const auto status = coordinator_.join(request);
  if (!status)
    return tl::unexpected{status.error()};
  member_ = status->member;
  was_member_ = true;
  look_soon();
  generation_ = status->generation; // what it has to let go is committed in it
  return adopt(*status, sent);
}

outcome<wire::group_status> group_consumer::say_alive() {
  wire::heartbeat_group_request request;
  request.group = options_.group;
  request.member = member_;
  request.generation = generation_;
  for (const auto& [at, one] : places_)
    request.owned.push_back(at);
  return coordinator_.heartbeat(request);
}

outcome<> group_consumer::heartbeat() {
  const auto sent = deadline::now_ns();
  const auto status = say_alive();
  if (status)
    return adopt(*status, sent);
  if (status.error().code == errc::unknown_member) {
    lose_all();
    return join();
  }
  if (!status.error().retriable)
    return tl::unexpected{status.error()};
  next_heartbeat_ns_ = deadline::now_ns() + std::min(try_again_ns, heartbeat_ns_);
  return {}; // what it has it may read until its session ends
}

// What the coordinator says holds from when it was asked.
outcome<> group_consumer::adopt(const wire::group_status& status, std::uint64_t sent_ns) {
  trusted_until_ns_ = sent_ns + status.session_timeout_ms * ms_in_ns;
  heartbeat_ns_ = std::max<std::uint64_t>(1, status.heartbeat_ms) * ms_in_ns;
  next_heartbeat_ns_ = sent_ns + heartbeat_ns_;
  reset_ = status.reset;
  let_go(status);
  generation_ = status.generation;
  std::vector<topic_partition> fresh;
  outcome<> done;
  for (const auto& one : status.assigned) {
    if (places_.contains(one.at))
      continue;
    const auto name = name_of(one.at.topic);
    if (!name) {
      next_heartbeat_ns_ = 0; // asked again: it is not said to be owned before
      done = tl::unexpected{name.error()};
      break;
    }
    auto& added = places_[one.at];
    added.at = one.at;
    added.name = {*name, one.at.partition};
    added.log = one.log;
    added.committed = one.committed;
    added.record_known = one.record_known;
    begins_ = true;
    fresh.push_back(added.name);
  }
  if (!fresh.empty() && options_.assigned)
    options_.assigned(fresh);
  return done;
}

void group_consumer::let_go(const wire::group_status& status) {
  std::vector<topic_partition> gone;
  std::vector<wire::group_partition> keys;
  const auto kept = assigned_in(status);
  for (const auto& [at, one] : places_)
    if (!kept.contains(at)) {
      gone.push_back(one.name);
      keys.push_back(at);
    }
  if (gone.empty())
    return;
  if (options_.revoked)
    options_.revoked(gone);
  if (options_.auto_commit)
    (void)commit_done(); // else others read it again
  for (const auto& at : keys) {
    drop(places_.at(at));
    troubles_.forget(places_.at(at).name.topic, at.partition);
    places_.erase(at);
  }
  next_heartbeat_ns_ = 0; // who is to have them waits for this
  look_soon();
}

void group_consumer::lose_all() {
  member_ = 0;
  if (places_.empty())
    return;
  const auto gone = partitions();
  for (auto& [at, one] : places_) {
    drop(one);
    troubles_.forget(one.name.topic, at.partition);
  }
  places_.clear();
  if (options_.lost)
    options_.lost(gone);
}

outcome<std::string> group_consumer::name_of(topic_id id) {
  if (id.value == 0)
    return std::string{default_topic};
  if (!names_.contains(id)) {
    const auto all = topics_.list_topics();
    if (!all)
      return tl::unexpected{all.error()};
    for (const auto& topic : *all)
      names_[topic.id] = topic.name;
  }
  // The one that was asked may not have heard of it. The first log has the topic's number.
  for (auto at = options_.topics.begin(); at != options_.topics.end() && !names_.contains(id); ++at)
    if (const auto logs = topics_.partitions(*at); logs)
      names_[topic_id{logs->front().value}] = *at;
  const auto found = names_.find(id);
  if (found == names_.end())
    return tl::unexpected{failure{errc::topic_not_found, true, topics_.node(),
                                  std::to_string(id.value),
                                  "the server did not return the topic's name"}};
  return found->second;
}

// --- reading -------------------------------------------------------------------------------------

consumer_options group_consumer::reading() {
  consumer_options settings;
  settings.connection = hurried(options_.connection, options_.session_timeout);
  settings.fetch_bytes = options_.fetch_bytes;
  settings.fetch_wait = options_.fetch_wait;
  settings.framing = options_.framing;
  settings.skipped = [this](const skipped_range& what) { tell_skipped(what); };
  return settings;
}

// `log`: null: it is asked for.
outcome<group_consumer::mark> group_consumer::start_of(const place& one, const admin::extent* log) {
  const auto first = log != nullptr ? outcome<wire::offset_lookup_reply>{log->first}
                                    : topics_.lookup(one.log, wire::lookup_kind::earliest);
  if (!first)
    return tl::unexpected{first.error()};
  const mark earliest{first->offset, first->first_record};
  if (one.committed && *one.committed == first->offset)
    return earliest;
  const auto last = log != nullptr ? outcome<wire::offset_lookup_reply>{log->last}
                                   : topics_.lookup(one.log, wire::lookup_kind::latest);
  if (!last)
    return tl::unexpected{last.error()};
  const auto end =
      one.committed > last->offset ? uncommitted_end(topics_, one.log, last->offset) : last->offset;
  if (!end)
    return tl::unexpected{end.error()};
  if (one.committed && *one.committed >= first->offset && *one.committed <= *end)
    return mark{*one.committed, {}};
  if (reset_ == wire::group_reset::error)
    return refuse(errc::offset_out_of_range,
                  text_of(one.name) +
                      (one.committed
                           ? ": the records at the committed offset no longer exist, offset " +
                                 std::to_string(one.committed->value)
                           : ": the group has committed no offset") +
                      "; reset the group's offsets, or set the reset policy to earliest or latest",
                  topics_.node(), one.name.topic);
  // Retention took the record at the committed offset, but not all behind it.
  const bool overtaken = one.committed && *one.committed < first->offset;
  return reset_ == wire::group_reset::earliest || overtaken
             ? earliest
             : mark{last->offset, last->first_record};
}

// A reader that begins at a byte offset may not know its record, and then assumes the worst.
bool group_consumer::misses_tombstones(const skipped_range& what) {
  auto* const one = find({what.topic, what.partition});
  const auto horizon = *what.tombstones_before;
  if (one == nullptr || std::exchange(one->reported_horizon, horizon) == horizon)
    return false;
  return what.record || !one->record_known || committed_record(*one) < horizon;
}

void group_consumer::tell_skipped(const skipped_range& what) {
  if (what.tombstones_before && !misses_tombstones(what))
    return;
  skipped_ += what.to.value - what.from.value;
  if (options_.skipped)
    options_.skipped(what);
}

outcome<> group_consumer::begin(place& one, const admin::extent* log) {
  const auto start = start_of(one, log);
  if (!start)
    return tl::unexpected{start.error()};
  one.reader = &reader_.add(one.name.topic, one.name.partition, one.log,
                            {.offset = start->offset,
                             .next = start->record,
                             .at_end = log != nullptr && start->offset >= log->last.offset,
                             .resumes = one.committed.has_value()});
  one.reader->pause(one.paused);
  by_reader_[one.reader] = &one;
  tell_passed_over(one, *start, log);
  one.start = one.returned = one.done = *start;
  one.committed_number = start->record;
  return {};
}

// What lies between the committed offset and the start, or before the start of a group that has
// none.
void group_consumer::tell_passed_over(const place& one, const mark& start,
                                      const admin::extent* log) {
  skipped_range gap{one.name.topic, one.name.partition, {}, start.offset, {}, {}};
  if (one.committed && start.offset > *one.committed) {
    gap.from = *one.committed;
    gap.record = committed_record(one);
    if (gap.record && start.record && *start.record > *gap.record)
      gap.records = start.record->value - gap.record->value;
    else
      gap.record.reset();
    return tell_skipped(gap);
  }
  if (one.committed || reset_ != wire::group_reset::latest || !options_.left_out)
    return;
  const auto first = log != nullptr ? outcome<wire::offset_lookup_reply>{log->first}
                                    : topics_.lookup(one.log, wire::lookup_kind::earliest);
  if (!first || first->offset >= start.offset)
    return;
  gap.from = first->offset;
  if (start.record && *start.record > first->first_record) {
    gap.record = first->first_record;
    gap.records = start.record->value - first->first_record.value;
  }
  options_.left_out(gap);
}

// Members receive offsets alone; the group stores record numbers, too.
std::optional<record_number> group_consumer::committed_record(const place& one) const {
  const auto told = groups{hurried(options_.connection, look_patience)}.describe(options_.group);
  if (told)
    for (const auto& each : told->partitions)
      if (each.log == one.log && each.committed == one.committed)
        return each.committed_record;
  return std::nullopt;
}

// Within a record batch only the number of a record is exact: members that use Kafka's protocol
// commit numbers, and the offset beside them is that of the batch.
bool group_consumer::moves_to_record(place& one, const record& first) {
  if (!one.record_known || !one.committed || first.offset != *one.committed || !first.number ||
      !one.reader->met_record_batches())
    return false;
  one.record_known = false; // asked once
  const auto next = committed_record(one);
  if (!next || *next <= *first.number)
    return false;
  reader_.seek(*one.reader,
               {.offset = *one.committed, .from_record = *next, .next = next, .resumes = true});
  one.committed_number = next;
  one.start = one.returned = one.done = {*one.committed, next};
  return true;
}

// One request tells where all logs begin and end.
outcome<> group_consumer::begin(const std::vector<place*>& due, bool all) {
  if (due.empty())
    return {};
  std::vector<log_id> logs;
  for (const auto* one : due)
    logs.push_back(one->log);
  const auto extents = topics_.extents(logs);
  std::vector<place*> singly; // their servers are older
  for (std::size_t i = 0; i < due.size(); ++i) {
    const auto log = extents ? (*extents)[i] : tl::unexpected{extents.error()};
    if (!log && log.error().code == errc::unsupported)
      singly.push_back(due[i]);
    else if (auto begun = settle(*due[i], log ? begin(*due[i], &*log)
                                              : outcome<>{tl::unexpected{log.error()}});
             !begun)
      return begun;
  }
  if (!all)
    return begin_next(singly);
  for (auto* one : singly)
    if (auto begun = begin(*one, nullptr); !begun)
      return begun;
  return {};
}

// Without a leader of the log each question takes seconds, and the coordinator expects heartbeats
// meanwhile. Partitions that have begun are read before the next question.
outcome<> group_consumer::begin_next(const std::vector<place*>& due) {
  if (due.empty())
    return {};
  const auto behind = std::ranges::find_if(
      due, [this](const auto* one) { return asked_last_ && one->at > *asked_last_; });
  auto& one = behind == due.end() ? *due.front() : **behind;
  asked_last_ = one.at;
  return settle(one, begin(one, nullptr));
}

// What fails for a while is tried again, and a topic that is gone is taken away from the group.
outcome<> group_consumer::settle(place& one, outcome<> begun) {
  if (begun || (!begun.error().retriable && begun.error().code != errc::topic_not_found))
    return begun;
  if (begun.error().code != errc::topic_not_found)
    troubles_.failed(one.name.topic, one.name.partition, begun.error(), deadline::now_ns());
  one.not_before_ns = deadline::now_ns() + try_again_ns;
  return {};
}

void group_consumer::drop(place& one) {
  if (one.reader == nullptr)
    return;
  if (in_work_ == &one)
    in_work_ = nullptr;
  by_reader_.erase(one.reader);
  reader_.remove(*std::exchange(one.reader, nullptr));
}

// When there is something else to do than to read.
deadline group_consumer::next_duty() const {
  const auto soon = deadline::now_ns() + ns_of(round);
  auto next = std::min({next_heartbeat_ns_, trusted_until_ns_, std::max(next_look_ns_, soon)});
  if (options_.auto_commit)
    next = std::min(next, std::max(next_commit_ns_, soon));
  const auto turn = ns_of(round) / std::max<std::size_t>(1, places_.size());
  const auto after_turn = deadline::now_ns() + std::max<std::uint64_t>(ms_in_ns, turn);
  if (begins_)
    for (const auto& [at, one] : places_)
      if (one.reader == nullptr && !one.paused)
        next = std::min(next, std::max(one.not_before_ns, after_turn));
  return deadline::at_ns(next);
}

outcome<> group_consumer::begin_due() {
  std::vector<place*> due;
  for (auto& [at, one] : places_)
    if (one.reader == nullptr && !one.paused && deadline::now_ns() >= one.not_before_ns)
      due.push_back(&one);
  auto begun = begin(due, false);
  begins_ = std::ranges::any_of(places_, [](const auto& each) {
    return each.second.reader == nullptr && !each.second.paused;
  });
  return begun;
}

outcome<group_records> group_consumer::take(std::size_t max_records, deadline until) {
  if (begins_)
    if (const auto begun = begin_due(); !begun)
      return tl::unexpected{begun.error()};
  until = deadline::earlier(until, next_duty());
  while (true) {
    const auto found = reader_.poll(max_records, until);
    tell_recovered();
    const auto now = deadline::now_ns();
    if (found.from == nullptr || now >= trusted_until_ns_)
      return group_records{};
    auto& one = *by_reader_.at(found.from);
    if (found.records) {
      if (!one.read && moves_to_record(one, found.records->front()))
        continue;
      const auto& last = found.records->back().number;
      one.returned = {one.reader->position(),
                      last ? std::optional{record_number{last->value + 1}} : std::nullopt};
      one.returned = past_markers(one, one.returned);
      one.read = true;
      in_work_ = &one;
      return group_records{one.name, *found.records};
    }
    const auto& why = found.records.error();
    if (!why.retriable && why.code != errc::topic_not_found)
      return tl::unexpected{why};
    if (why.retriable)
      troubles_.failed(one.name.topic, one.name.partition, why, now);
    one.reader->rest_until(now + std::max(try_again_ns, ns_of(asked_to_wait(why))));
    if (until.passed())
      return group_records{};
  }
}

void group_consumer::tell_recovered() {
  if (troubles_.empty())
    return;
  for (const auto& [at, one] : places_)
    if (one.reader != nullptr && !one.reader->failing())
      troubles_.well(one.name.topic, one.name.partition);
}

outcome<group_records> group_consumer::poll(std::size_t max_records, deadline until) {
  finish();
  while (true) {
    if (auto member = keep_membership(); !member)
      return tl::unexpected{member.error()};
    const auto began = deadline::now_ns();
    // A callback may have taken longer than the session.
    auto found = began < trusted_until_ns_ ? take(max_records, until) : group_records{};
    if (!found || !found->records.empty() || until.passed())
      return found;
    // Nothing to read, or nothing that may be read now.
    if (deadline::now_ns() - began < ms_in_ns)
      std::this_thread::sleep_for(round);
  }
}

// --- offsets -------------------------------------------------------------------------------------

void group_consumer::finish() {
  if (auto* one = std::exchange(in_work_, nullptr))
    one->done = one->returned;
}

// Once the application is done with all returned records, the position moves past the markers and
// aborted batches that the reader has met since. Otherwise retention of those would look like a
// loss. After the end of the session, take() may have dropped records, so the position stays.
group_consumer::mark group_consumer::past_markers(place& one, const mark& upto) const {
  const auto next = one.reader->drained_at();
  if (!next || !one.reader->met_record_batches() || upto.offset != one.returned.offset ||
      deadline::now_ns() >= trusted_until_ns_)
    return upto;
  one.returned = {one.reader->position(), next};
  return one.returned;
}

// A group that begins at the latest record begins at those of this moment, in all partitions: one
// without an offset would begin later when it is read again, and leave out what came meanwhile.
void group_consumer::begin_all() {
  if (reset_ != wire::group_reset::latest)
    return;
  std::vector<place*> due;
  for (auto& [at, one] : places_)
    if (one.reader == nullptr && !one.committed)
      due.push_back(&one);
  (void)begin(due, true); // else later, or by who has it then
}

outcome<> group_consumer::commit_done() {
  std::vector<std::pair<place*, mark>> done;
  begin_all();
  for (auto& [at, one] : places_)
    if (one.reader != nullptr) {
      one.done = past_markers(one, one.done);
      done.emplace_back(&one, one.done);
    }
  return commit(done);
}

outcome<> group_consumer::commit(const std::vector<group_position>& done) {
  std::vector<std::pair<place*, mark>> named;
  std::vector<std::pair<place*, mark>> marks;
  begin_all();
  auto sorted = done;
  std::ranges::sort(sorted, {}, &group_position::of);
  for (auto& [at, one] : places_) {
    // Clang 14, which Debian 12 has, cannot compile the subrange that equal_range returns.
    const auto first = std::ranges::lower_bound(sorted, one.name, {}, &group_position::of);
    const auto last = std::ranges::upper_bound(sorted, one.name, {}, &group_position::of);
    if (one.read && first != last)
      for (auto each = first; each != last; ++each)
        named.emplace_back(&one, past_markers(one, {each->next, each->record}));
    else if (one.reader != nullptr && !one.committed)
      marks.emplace_back(&one, one.start);
    else if (one.reader != nullptr && one.has_committed(one.returned))
      named.emplace_back(&one, past_markers(one, one.returned));
  }
  marks.insert(marks.end(), named.begin(), named.end());
  auto made = commit(std::move(marks));
  if (made) // else the next automatic commit would take it back
    for (const auto& [one, upto] : named)
      one->done = upto;
  return made;
}

// A request that names a partition of a deleted topic is rejected whole.
outcome<> group_consumer::commit(std::vector<std::pair<place*, mark>> done) {
  auto made = send_offsets(done);
  if (made || made.error().code != errc::fenced)
    return made;
  const auto status = say_alive();
  if (!status)
    return made;
  auto owned = assigned_in(*status);
  owned.insert(status->revoked.begin(), status->revoked.end());
  if (std::erase_if(done, [&](const auto& each) { return !owned.contains(each.first->at); }) == 0)
    return made;
  next_heartbeat_ns_ = 0; // it takes the others from this member
  return commit(std::move(done));
}

outcome<> group_consumer::send_offsets(const std::vector<std::pair<place*, mark>>& done) {
  wire::commit_group_request request;
  request.group = options_.group;
  request.member = member_;
  request.generation = generation_;
  std::vector<std::pair<place*, mark>> told;
  const auto send = [&]() -> outcome<> {
    if (request.offsets.empty())
      return {};
    if (auto made = coordinator_.commit(request); !made)
      return made;
    for (const auto& [one, upto] : told) {
      one->committed = upto.offset;
      one->committed_number = upto.record;
    }
    request.offsets.clear();
    told.clear();
    return {};
  };
  for (const auto& [one, upto] : done) {
    if (one->has_committed(upto))
      continue;
    request.offsets.push_back({one->at, upto.offset, upto.record, {}, {}});
    told.emplace_back(one, upto);
    if (request.offsets.size() == wire::group_offsets_max)
      if (auto made = send(); !made)
        return made;
  }
  return send();
}

outcome<> group_consumer::commit(commit_end end) {
  if (end == commit_end::returned)
    finish();
  return commit_done();
}

outcome<> group_consumer::close(commit_end end) {
  if (member_ == 0)
    return {};
  outcome<> made;
  if (options_.auto_commit)
    made = commit(end);
  const auto left = coordinator_.leave({options_.group, member_});
  member_ = 0;
  for (auto& [at, one] : places_)
    drop(one);
  places_.clear();
  if (!made)
    return made;
  return left;
}

std::optional<group_position> group_consumer::position(const topic_partition& of) const {
  const auto told = [](const place& one) {
    return group_position{one.name, one.returned.offset, one.returned.record};
  };
  if (in_work_ != nullptr && in_work_->name == of) // asked after each poll()
    return told(*in_work_);
  for (const auto& [at, one] : places_)
    if (one.name == of && one.reader != nullptr)
      return told(one);
  return std::nullopt;
}

group_consumer::place* group_consumer::find(const topic_partition& which) {
  for (auto& [at, one] : places_)
    if (one.name == which)
      return &one;
  return nullptr;
}

void group_consumer::set_paused(const topic_partition& which, bool paused) {
  auto* one = find(which);
  if (one == nullptr)
    return;
  one->paused = paused;
  begins_ = begins_ || (!paused && one->reader == nullptr);
  if (one->reader != nullptr)
    one->reader->pause(paused);
}

void group_consumer::pause(const topic_partition& which) {
  set_paused(which, true);
}

void group_consumer::resume(const topic_partition& which) {
  set_paused(which, false);
}

bool group_consumer::at_end() const {
  return !places_.empty() && std::ranges::all_of(places_, [](const auto& each) {
    return each.second.reader != nullptr && each.second.reader->at_end();
  });
}

std::vector<topic_partition> group_consumer::partitions() const {
  std::vector<topic_partition> names;
  for (const auto& [at, one] : places_)
    names.push_back(one.name);
  return names;
}

} // namespace lance::client
