#include "actors/kafka/fetch_session.hpp"

#include <algorithm>
#include <limits>

#include "actors/messages/topic_ids.hpp"

namespace lance::actors::kafka {

using wire::kafka::error_code;
using wire::kafka::fetch_request;

namespace {

constexpr std::int32_t no_session = 0;
constexpr std::int32_t first_epoch = 0;
constexpr std::int32_t last_epoch = -1; ///< the client wants no session, or no longer
constexpr std::int16_t by_topic_id = 13;

std::int32_t epoch_after(std::int32_t epoch) noexcept {
  return epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
}

} // namespace

void fetch_session::clear() {
  topics_.clear();
  topic_places_.clear();
  partitions_.clear();
  places_.clear();
  known_ = false;
}

error_code fetch_session::take(const fetch_request& request, std::int16_t version,
                               std::int32_t fresh_session) {
  const bool begins = request.session_epoch == first_epoch || request.session_epoch == last_epoch;
  if (!begins) {
    if (request.session_id == no_session || request.session_id != session_)
      return error_code::fetch_session_id_not_found;
    if (request.session_epoch != epoch_)
      return error_code::invalid_fetch_session_epoch;
    epoch_ = epoch_after(epoch_);
    incremental_ = true;
    drop(request, version);
  } else {
    clear();
    incremental_ = false;
    session_ = request.session_epoch == first_epoch ? fresh_session : no_session;
    epoch_ = 1;
  }
  for (const auto& each : request.topics)
    put(each, version);
  return error_code::none;
}

std::uint32_t fetch_session::topic_at(std::string_view name, const wire::kafka::uuid& id,
                                      std::int16_t version) {
  topic wanted;
  if (version < by_topic_id)
    wanted.name = name;
  else
    wanted.id = id;
  const auto [at, fresh] =
      topic_places_.try_emplace(wanted, static_cast<std::uint32_t>(topics_.size()));
  if (fresh)
    topics_.push_back(std::move(wanted));
  return at->second;
}

void fetch_session::put(const fetch_request::fetch_topic& named, std::int16_t version) {
  const auto which = topic_at(named.topic, named.topic_id, version);
  for (const auto& each : named.partitions) {
    const auto [at, fresh] = places_.try_emplace({which, each.partition}, partitions_.size());
    if (fresh) {
      partitions_.push_back({.topic = which, .index = each.partition});
      known_ = false;
    }
    auto& one = partitions_[at->second];
    const auto max_bytes = static_cast<std::uint32_t>(std::max(each.partition_max_bytes, 0));
    one.moved = one.moved || one.offset != each.fetch_offset || one.max_bytes != max_bytes;
    one.offset = each.fetch_offset;
    one.max_bytes = max_bytes;
    if (std::exchange(one.leader_epoch, each.current_leader_epoch) != each.current_leader_epoch)
      unfenced_in_.reset();
  }
}

void fetch_session::drop(const fetch_request& request, std::int16_t version) {
  bool any = false;
  for (const auto& named : request.forgotten_topics_data) {
    const auto which = topic_at(named.topic, named.topic_id, version);
    for (const auto index : named.partitions)
      if (const auto found = places_.find({which, index}); found != places_.end()) {
        partitions_[found->second].index = -1;
        places_.erase(found);
        any = true;
      }
  }
  if (!any)
    return;
  std::erase_if(partitions_, [](const partition& each) { return each.index < 0; });
  for (std::size_t i = 0; i < partitions_.size(); ++i)
    places_[{partitions_[i].topic, partitions_[i].index}] = i;
  known_ = false;
}

void fetch_session::resolve(const topic_directory& topics, std::string_view cluster) {
  for (auto& each : partitions_) {
    if (each.log)
      continue;
    const auto& named = topics_[each.topic];
    const auto id = named.name.empty() ? topic_of(named.id, cluster) : topics.find(named.name);
    if (id && each.index >= 0)
      each.log = topics.log_of({*id, static_cast<std::uint32_t>(each.index)});
    each.error = each.log             ? error_code::none
                 : named.name.empty() ? error_code::unknown_topic_id
                                      : error_code::unknown_topic_or_partition;
    if (each.log) {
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
                  is_fenced(each.leader_epoch, epoch_of(leaders.leader_term(*each.log)));
    if (!each.fenced)
      continue;
    news = news || !before;
    each.log.reset(); // resolve() finds it again
    each.error = error_code::fenced_leader_epoch;
    known_ = false;
  }
  return news;
}

std::optional<wire::fetch_partitions_request> fetch_session::next() {
  wire::fetch_partitions_request request;
  request.formats = request.by_record = true;
  request.goes_on = known_;
  request.first = turn_++; // and everybody's turn comes
  if (known_) {
    for (std::size_t number = 0; number < asked_.size(); ++number)
      if (auto& one = partitions_[asked_[number]]; std::exchange(one.moved, false))
        request.partitions.push_back({log_id{static_cast<std::uint32_t>(number)}, one.max_bytes,
                                      byte_offset{static_cast<std::uint64_t>(one.offset)}});
    return request;
  }
  asked_.clear();
  const auto size = partitions_.size();
  const auto first = size > wire::fetch_partitions_max ? rotor_ % size : 0;
  for (std::size_t i = 0; i < size && asked_.size() < wire::fetch_partitions_max; ++i) {
    const auto at = (first + i) % size;
    auto& one = partitions_[at];
    rotor_ = at + 1;
    if (!one.log)
      continue;
    one.moved = false;
    asked_.push_back(at);
    request.partitions.push_back(
        {*one.log, one.max_bytes, byte_offset{static_cast<std::uint64_t>(one.offset)}});
  }
  known_ = size <= wire::fetch_partitions_max; // else the next request is for others
  return asked_.empty() ? std::nullopt : std::optional{std::move(request)};
}

} // namespace lance::actors::kafka
