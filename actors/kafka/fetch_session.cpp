#include "actors/kafka/fetch_session.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <tuple>

#include "actors/kafka/cluster_state.hpp"
#include "actors/kafka/request_context.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/messages/topic_ids.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors::kafka {

using wire::kafka::error_code;
using wire::kafka::fetch_request;

namespace {

constexpr std::int32_t no_session = 0;
constexpr std::int32_t first_epoch = 0;
constexpr std::int32_t last_epoch = -1; ///< the client wants no session, or no longer
constexpr std::int16_t by_topic_id = 13;

/// What a partition and a topic take in the lists and maps of a session, without the topic's name.
constexpr std::uint64_t session_partition_bytes = 184;
constexpr std::uint64_t session_topic_bytes = 192;
/// A session of up to some 40 partitions counts as a part of its connection.
constexpr std::uint64_t small_session_bytes = 8 * KiB;
/// The widest fetch fits with names of the usual length.
constexpr std::uint64_t session_bytes_max = 16 * MiB;

fetch_session::topic topic_named_by(std::string_view name, const wire::kafka::uuid& id,
                                    std::int16_t version) {
  return version < by_topic_id ? fetch_session::topic{.name = std::string{name}}
                               : fetch_session::topic{.id = id};
}

wire::wanted_partition wanted_from(const fetch_session::partition& one, log_id log) noexcept {
  return wire::wanted_partition::at(log, record_number{static_cast<std::uint64_t>(one.offset)},
                                    one.max_bytes);
}

std::int32_t epoch_after(std::int32_t epoch) noexcept {
  return epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
}

} // namespace

void fetch_session::clear() {
  topics_ = std::vector<topic>{};
  topic_places_.clear();
  partitions_ = std::vector<partition>{};
  clear_places();
  asked_ = std::vector<std::size_t>{};
  session_ = no_session;
  known_ = false;
  if (share_ != nullptr)
    share_->give_back(std::exchange(reserved_bytes_, 0));
}

// The nodes own nothing, so a new map replaces the old one without its destructor. Visiting each
// node of a wide session would hold the lane, and a connection that closes cannot pause.
void fetch_session::clear_places() {
  std::construct_at(&places_, &places_memory_);
  places_memory_.release();
}

error_code fetch_session::take(const fetch_request& request, std::int16_t version,
                               std::int32_t fresh_session) {
  if (const auto fault = begin_request(request, fresh_session); fault != error_code::none)
    return fault;
  for (const auto& each : request.forgotten_topics_data)
    drop(topic_named_by(each.topic, each.topic_id, version), each.partitions);
  for (const auto& each : request.topics)
    if (!each.partitions.empty())
      put(topic_at(topic_named_by(each.topic, each.topic_id, version)), each.partitions);
  if (auto former = remove_dropped()) {
    topic_places_.clear();
    for (std::size_t place = 0; place < partitions_.size(); ++place)
      renumber(place, *former);
  }
  if (end_request())
    return error_code::none;
  clear();
  return error_code::fetch_session_id_not_found;
}

task<error_code> fetch_session::take_in_turns(request_context& node, const fetch_request& request,
                                              std::int16_t version, std::int32_t fresh_session) {
  if (const auto fault = begin_request(request, fresh_session); fault != error_code::none)
    co_return fault;
  for (const auto& each : request.forgotten_topics_data) {
    co_await node.share_lane();
    const auto named = topic_named_by(each.topic, each.topic_id, version);
    for (const auto& index : each.partitions) {
      co_await node.share_lane();
      drop(named, {&index, 1});
    }
  }
  for (const auto& each : request.topics) {
    if (each.partitions.empty())
      continue;
    const auto which = topic_at(topic_named_by(each.topic, each.topic_id, version));
    for (const auto& one : each.partitions) {
      co_await node.share_lane();
      put(which, {&one, 1});
    }
  }
  if (auto former = remove_dropped()) {
    co_await clear_in_turns(node, topic_places_);
    for (std::size_t place = 0; place < partitions_.size(); ++place) {
      co_await node.share_lane();
      renumber(place, *former);
    }
  }
  if (end_request())
    co_return error_code::none;
  co_await answered_in_turns(node);
  co_return error_code::fetch_session_id_not_found;
}

error_code fetch_session::begin_request(const fetch_request& request, std::int32_t fresh_session) {
  const bool begins = request.session_epoch == first_epoch || request.session_epoch == last_epoch;
  if (!begins) {
    if (request.session_id == no_session || request.session_id != session_)
      return error_code::fetch_session_id_not_found;
    if (request.session_epoch != epoch_)
      return error_code::invalid_fetch_session_epoch;
    epoch_ = epoch_after(epoch_);
  } else {
    for (auto& each : partitions_) {
      each.dropped = true;
      each.told = each.fenced = false;
    }
    session_ = request.session_epoch == first_epoch ? fresh_session : no_session;
    epoch_ = 1;
  }
  const auto isolation = wire::isolation_of(request.isolation_level == 0);
  if (std::exchange(isolation_, isolation) != isolation)
    forget_node();
  incremental_ = !begins;
  ++requests_;
  return error_code::none;
}

bool fetch_session::end_request() {
  kept_ = partitions_.size() <= wire::wide_fetch_partitions_max && reserve();
  if (!kept_)
    session_ = no_session;
  return kept_ || !incremental_;
}

bool fetch_session::reserve() {
  auto bytes = partitions_.size() * session_partition_bytes;
  for (const auto& each : topics_)
    bytes += session_topic_bytes + 2 * each.name.size();
  if (bytes > session_bytes_max)
    return false;
  if (share_ == nullptr)
    return true;
  bytes -= std::min(bytes, small_session_bytes);
  if (bytes < reserved_bytes_)
    share_->give_back(reserved_bytes_ - bytes);
  else if (bytes > reserved_bytes_ && !share_->try_take(bytes - reserved_bytes_))
    return false;
  reserved_bytes_ = bytes;
  return true;
}

bool fetch_session::must_not_wait() const noexcept {
  return !kept_ &&
         std::ranges::any_of(partitions_, [](const partition& each) { return !each.log; });
}

void fetch_session::answered() {
  if (!kept_)
    clear();
}

task<> fetch_session::answered_in_turns(request_context& node) {
  if (kept_)
    co_return;
  co_await clear_in_turns(node, topic_places_);
  clear();
}

void fetch_session::evict_if_scarce() {
  if (reserved_bytes_ > 0 && share_->used() > share_->limit() - share_->limit() / 4)
    clear();
}

std::uint32_t fetch_session::topic_at(topic wanted) {
  const auto [at, fresh] =
      topic_places_.try_emplace(wanted, static_cast<std::uint32_t>(topics_.size()));
  if (fresh)
    topics_.push_back(std::move(wanted));
  return at->second;
}

std::pair<std::size_t, bool> fetch_session::find_or_add(std::uint32_t which, std::int32_t index) {
  constexpr std::uint32_t topic_stride = 41;
  auto& guess = guessed_places_[(which * topic_stride + static_cast<std::uint32_t>(index)) %
                                guessed_places_.size()];
  if (guess < partitions_.size() && partitions_[guess].topic == which &&
      partitions_[guess].index == index)
    return {guess, false};
  const auto [at, fresh] = places_.try_emplace({which, index}, partitions_.size());
  if (fresh) { // its turn comes after that of the partitions that were passed over
    partitions_.push_back({.topic = which, .index = index, .served_in = 2 * requests_ - 1});
    known_ = false;
  }
  guess = static_cast<std::uint16_t>(at->second);
  return {at->second, fresh};
}

void fetch_session::put(std::uint32_t which,
                        std::span<const fetch_request::fetch_topic::fetch_partition> wanted) {
  for (const auto& each : wanted) {
    const auto [place, fresh] = find_or_add(which, each.partition);
    auto& one = partitions_[place];
    if (std::exchange(one.dropped, false) || fresh)
      one.position = positions_++;
    const auto max_bytes = static_cast<std::uint32_t>(std::max(each.partition_max_bytes, 0));
    one.moved = one.moved || one.offset != each.fetch_offset || one.max_bytes != max_bytes;
    one.offset = each.fetch_offset;
    one.max_bytes = max_bytes;
    if (std::exchange(one.leader_epoch, each.current_leader_epoch) != each.current_leader_epoch)
      unfenced_in_.reset();
  }
}

void fetch_session::drop(const topic& named, std::span<const std::int32_t> indexes) {
  const auto which = topic_places_.find(named);
  if (which == topic_places_.end())
    return;
  for (const auto index : indexes)
    if (const auto found = places_.find({which->second, index}); found != places_.end())
      partitions_[found->second].dropped = true;
}

// A topic is removed with its last partition.
std::optional<fetch_session::former_topics> fetch_session::remove_dropped() {
  if (std::erase_if(partitions_, [](const partition& each) { return each.dropped; }) == 0)
    return std::nullopt;
  partitions_.shrink_to_fit();
  asked_ = std::vector<std::size_t>{};
  clear_places();
  known_ = false;
  former_topics former{std::exchange(topics_, {}), {}};
  former.numbers.resize(former.topics.size());
  return former;
}

void fetch_session::renumber(std::size_t place, former_topics& former) {
  auto& one = partitions_[place];
  auto& number = former.numbers[one.topic];
  if (!number)
    number = topic_at(std::move(former.topics[one.topic]));
  one.topic = *number;
  places_[{one.topic, one.index}] = place;
}

void fetch_session::resolve(const topic_directory& topics, std::string_view cluster,
                            tables_status tables) {
  if (mirrors_ != topics.mirrors())
    mirrors_ = topics.mirrors();
  std::optional<std::uint32_t> looked_up; // the topic that `id` belongs to
  std::optional<topic_id> id;
  for (auto& each : partitions_) {
    if (each.log && incremental_)
      continue;
    const auto& named = topics_[each.topic];
    if (std::exchange(looked_up, each.topic) != each.topic)
      id = named.name.empty() ? topic_of(named.id, cluster, topics) : topics.find(named.name);
    each.read_replica = -1;
    const auto before = std::exchange(each.log, std::nullopt);
    if (id && each.index >= 0)
      each.log = topics.log_of({*id, static_cast<std::uint32_t>(each.index)});
    const auto missing =
        named.name.empty() ? error_code::unknown_topic_id : error_code::unknown_topic_or_partition;
    each.error = each.log ? error_code::none
                          : code_of_missing(tables, error_code::not_leader_or_follower, missing);
    if (each.log != before) {
      each.high_watermark = each.last_stable = each.log_start = -1;
      known_ = false;
      unfenced_in_.reset();
    }
  }
}

bool fetch_session::fence(const leader_map& leaders) {
  if (std::exchange(unfenced_in_, leaders.edition()) == leaders.edition())
    return false;
  bool news = false;
  for (auto& each : partitions_) {
    const bool before = each.fenced;
    each.fenced = each.log && each.leader_epoch > 0 &&
                  is_fenced(each.leader_epoch,
                            epoch_of(mirrors(), *each.log, leaders.leader_term(*each.log)));
    if (!each.fenced)
      continue;
    news = news || !before;
    each.log.reset(); // resolve() finds it again
    each.error = error_code::fenced_leader_epoch;
    known_ = false;
  }
  return news;
}

bool fetch_session::redirect(const node_view& view, std::string_view rack, std::uint64_t now_ns) {
  if (!redirects_.begin_look(!known_, now_ns))
    return false;
  bool any = false;
  for (auto& each : partitions_) {
    const auto replica = each.log ? find_read_replica(view, *each.log, rack) : std::nullopt;
    if (!replica || !redirects_.try_redirect(*each.log, each.offset, now_ns))
      continue;
    each.read_replica = replica->value;
    each.log.reset(); // resolve() finds the log again if the client keeps the partition.
    known_ = false;
    any = true;
  }
  return any;
}

// The error suffices for most clients. franz-go leaves a follower only for a named replica or a new
// leader epoch. With a majority, no leader is named: it has probably failed, and will be replaced.
bool fetch_session::redirect_to_leaders(const node_view& view) {
  if (reaches_majority(view))
    return false;
  bool any = false;
  for (auto& each : partitions_) {
    const auto leader = each.log ? find_unreachable_leader(view, *each.log) : std::nullopt;
    if (!leader || view.leaders.where(*each.log).at == place::here)
      continue;
    each.read_replica = leader->value;
    each.error = error_code::not_leader_or_follower;
    each.log.reset();
    known_ = false;
    any = true;
  }
  return any;
}

std::optional<wire::fetch_partitions_request> fetch_session::next(std::uint32_t format_level) {
  // A continued fetch keeps its flags, so it has to begin again when an upgrade is finished.
  if (std::exchange(format_level_, format_level) != format_level)
    forget_node();
  wire::fetch_partitions_request request;
  request.partitions = std::exchange(spare_moves_, {});
  request.formats = request.by_record = true;
  request.ends = format_level >= runtime::kafka_reads_level;
  request.both_ends = format_level >= runtime::transactions_level;
  request.uncommitted = request.both_ends && isolation_ == wire::isolation::uncommitted;
  request.gaps = format_level >= runtime::compaction_level;
  request.goes_on = known_;
  if (known_) {
    if (asked_.size() > 1)
      request.partitions.reserve(std::min(asked_.size(), usual_moves));
    for (std::size_t number = 0; number < asked_.size(); ++number)
      if (auto& one = partitions_[asked_[number]]; std::exchange(one.moved, false))
        request.partitions.push_back(wanted_from(one, log_id{static_cast<std::uint32_t>(number)}));
  } else {
    asked_.clear();
    for (std::size_t at = 0; at < partitions_.size(); ++at) {
      auto& one = partitions_[at];
      if (!one.log)
        continue;
      one.moved = false;
      asked_.push_back(at);
      request.partitions.push_back(wanted_from(one, *one.log));
    }
  }
  known_ = !asked_.empty();
  if (!known_)
    return std::nullopt;
  request.first = choose_first();
  return request;
}

void fetch_session::reuse(std::vector<wire::wanted_partition> used) noexcept {
  used.clear();
  if (used.capacity() <= usual_moves)
    spare_moves_ = std::move(used);
}

// Only the first partition is sure to get records. Some clients rotate their partitions and others
// do not, so the order of the request decides ties only: the turn goes to the partition with a
// backlog that has been without records for the longest time.
std::uint32_t fetch_session::choose_first() {
  if (!kept_) // there is no history, and a scattered choice is in step with no client's rotation
    return static_cast<std::uint32_t>(((requests_ - 1) * 0x9e37'79b9'7f4a'7c15ULL >> 32U) %
                                      asked_.size());
  const auto first = std::ranges::min_element(asked_, {}, [this](std::size_t place) {
    const auto& one = partitions_[place];
    return std::tuple{!one.backlog, one.backlog ? one.served_in : 0, one.position};
  });
  partitions_[*first].served_in = 2 * requests_ + 1;
  return static_cast<std::uint32_t>(first - asked_.begin());
}

} // namespace lance::actors::kafka
