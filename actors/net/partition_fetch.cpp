#include "actors/net/partition_fetch.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "wire/error_reply.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors {

partition_fetch::partition_fetch(std::span<const asked_partition> wanted,
                                 const fetch_limits& limits, std::size_t shards)
    : limits_(limits) {
  parts_.reserve(wanted.size());
  for (const auto& each : wanted) {
    const auto number = static_cast<std::uint32_t>(parts_.size());
    auto& one = parts_.emplace_back();
    one.max_bytes = each.max_bytes;
    one.wrong = !each.refusal.empty();
    if (one.wrong) {
      // Clients of Kafka hear of no error here, and would ask again at once.
      const bool waits =
          limits.by_record && wire::parse_error(each.refusal).code == errc::throttled;
      wrong_ += waits ? 0 : 1;
      any_refused_ = true;
      continue;
    }
    const auto from = source_of(each, shards);
    auto& its = sources_[from].parts;
    one.lies = {from, static_cast<std::uint32_t>(its.size())};
    its.push_back(number);
  }
  if (sources_.empty())
    wrong_ = parts_.size(); // nothing is waited for
  states_.resize(sources_.size());
  count();
}

void partition_fetch::count() {
  std::uint64_t most = 0;
  here_ = 0;
  for (const auto& each : parts_) {
    here_ += counted(each);
    if (!each.wrong)
      most += counted({.max_bytes = each.max_bytes, .bytes = limits_.max_bytes});
  }
  needed_ = std::max<std::uint64_t>(
      1, std::min<std::uint64_t>({limits_.min_bytes, most, limits_.max_bytes}));
  here_wanted_ = part_of(needed_);
  for (std::size_t i = 0; asks_nodes_ && i < sources_.size(); ++i) {
    auto& its = states_[i];
    its.most = 0;
    for (const auto number : sources_[i].parts)
      its.most += counted(number, limits_.max_bytes);
    its.wanted = std::min(here_wanted_, its.most);
  }
}

// There are few of them, and partitions beside each other often have the same. Another node takes
// fetch_partitions_max in one request, so it may be several sources.
std::size_t partition_fetch::source_of(const asked_partition& one, std::size_t shards) {
  const source wanted{one.way.at == place::node ? std::optional{one.way.node} : std::nullopt,
                      one.way.at == place::node ? 0 : one.log.value % shards};
  const auto found = std::ranges::find_if(sources_, [&](const source& each) {
    return each.node == wanted.node && each.shard == wanted.shard &&
           (!each.node || each.parts.size() < wire::fetch_partitions_max);
  });
  if (found != sources_.end())
    return static_cast<std::size_t>(found - sources_.begin());
  asks_nodes_ = asks_nodes_ || wanted.node;
  sources_.push_back(wanted);
  return sources_.size() - 1;
}

std::uint64_t partition_fetch::counted(const part& one) const noexcept {
  return std::min<std::uint64_t>(
      {one.bytes, std::max(one.max_bytes, 1U), std::max(limits_.max_bytes, 1U)});
}

std::uint64_t partition_fetch::counted(std::uint32_t number, std::uint64_t bytes) const noexcept {
  return counted({.max_bytes = parts_[number].max_bytes, .bytes = bytes});
}

// Where all together have so many bytes, one of them has this part.
std::uint64_t partition_fetch::part_of(std::uint64_t bytes) const noexcept {
  return (bytes + sharers() - 1) / sharers();
}

bool partition_fetch::enough() const noexcept {
  return hurried_ || wrong_ > 0 || here_ + elsewhere_ >= needed_;
}

std::uint64_t partition_fetch::until_ns() const noexcept {
  const bool lacks_wait = limits_.until_ns <= began_ns_ && loading_ > 0 && here_ + elsewhere_ == 0;
  return lacks_wait ? began_ns_ + load_wait_ns : limits_.until_ns;
}

bool partition_fetch::all_heard(bool nodes) const noexcept {
  for (std::size_t i = 0; i < sources_.size(); ++i)
    if (sources_[i].node.has_value() == nodes && !states_[i].heard)
      return false;
  return true;
}

std::optional<partition_fetch::step> partition_fetch::next(std::uint64_t now_ns) {
  if (stage_ == stage::asking) {
    if (done_ < sources_.size()) {
      const auto at = done_++;
      return step{sources_[at].node ? deed::ask : deed::watch, at};
    }
    stage_ = stage::waiting;
    began_ns_ = now_ns;
  }
  if (stage_ == stage::waiting) {
    // Shards answer at once, and who was slower is not to come last each time.
    const bool waits = limits_.max_bytes > 0 && now_ns < until_ns();
    if (!all_heard(false))
      return std::nullopt;
    if (waits && !enough())
      return count_nodes();
    stage_ = stage::collecting;
    give_up_ns_ = now_ns + (enough() ? node_patience_ns : idle_node_patience_ns);
    done_ = enough() ? 0 : sources_.size(); // else their time is over, too
  }
  if (stage_ == stage::collecting) {
    while (done_ < sources_.size())
      if (const auto at = done_++; sources_[at].node && !states_[at].heard)
        return step{deed::end_wait, at};
    if (!all_heard(true) && now_ns < give_up_ns_)
      return std::nullopt;
    plan();
    deadline_ = {};
    stage_ = stage::reading;
  }
  if (stage_ == stage::reading) {
    if (reading_)
      return std::nullopt;
    while (!order_.empty()) {
      const auto at = order_.back();
      order_.pop_back();
      auto& its = states_[at];
      if (!sources_[at].node) {
        if ((taken_ > 0 && taken_ >= limits_.max_bytes) || deadline_.has_passed(taken_, now_ns))
          continue;
        its.taken = reading_ = true;
        return step{deed::read, at};
      }
      its.taken = taken_ == 0 || taken_ + its.bytes <= limits_.max_bytes;
      taken_ += its.taken ? its.bytes : 0;
    }
    stage_ = stage::ending;
    done_ = 0;
  }
  if (stage_ == stage::ending) {
    while (done_ < sources_.size())
      if (const auto at = done_++; !sources_[at].node && !states_[at].taken)
        return step{deed::forget, at};
    stage_ = stage::over;
    return step{deed::answer, 0};
  }
  return std::nullopt;
}

// A node answers when it has its part of what is missing. The others may have the rest: they say
// so, and where it is not enough all are asked for more than they have.
std::optional<partition_fetch::step> partition_fetch::count_nodes() {
  if (!asks_nodes_)
    return std::nullopt;
  const auto first = [this](auto which) -> std::optional<std::size_t> {
    for (std::size_t i = 0; i < sources_.size(); ++i)
      if (sources_[i].node && which(states_[i]))
        return i;
    return std::nullopt;
  };
  const auto to_ask = [&] { return first([](const state& each) { return each.again; }); };
  if (!to_ask()) {
    const bool has_part = here_ >= here_wanted_ || first([](const state& each) {
                            return each.heard && each.there >= each.wanted;
                          });
    if (!has_part)
      return std::nullopt;
    if (const auto at = first([](const state& each) { return !each.heard && !each.hurried; })) {
      states_[*at].hurried = true;
      return step{deed::end_wait, *at};
    }
    if (!all_heard(true))
      return std::nullopt;
    want_more();
  }
  const auto at = to_ask();
  if (!at)
    return std::nullopt;
  states_[*at].again = false;
  return step{deed::ask, *at};
}

void partition_fetch::want_more() {
  const auto more = part_of(needed_ - here_ - elsewhere_);
  here_wanted_ = here_ + more;
  for (std::size_t i = 0; i < sources_.size(); ++i) {
    auto& its = states_[i];
    if (!sources_[i].node)
      continue;
    if (its.there >= its.most) {
      its.wanted = ~std::uint64_t{0}; // it has no more to say
      continue;
    }
    its.wanted = std::min(its.there + more, its.most);
    elsewhere_ -= std::exchange(its.there, 0);
    its.heard = its.hurried = false;
    its.again = true;
  }
}

std::uint64_t partition_fetch::wake_ns() const noexcept {
  if (stage_ == stage::waiting && all_heard(false)) // else a shard's word is what has to come
    return until_ns();
  return stage_ == stage::collecting ? give_up_ns_ : ~std::uint64_t{0};
}

// Clients begin with another partition each time, and so everybody's turn comes.
std::uint32_t partition_fetch::rank_of(std::uint32_t number) const noexcept {
  const auto size = static_cast<std::uint32_t>(parts_.size());
  return (number + size - limits_.first % size) % size;
}

// Passes the numbers of the source's partitions that are read to `each`, in no order.
template <class Each>
void partition_fetch::visit_to_be_read(std::size_t from, Each each) const {
  const bool all = all_ || sources_[from].node;
  for (const auto number : all ? sources_[from].parts : states_[from].news)
    if (all || parts_[number].has_news())
      each(number);
}

// The source of the first partition that has something goes first.
void partition_fetch::plan() {
  all_ = limits_.max_bytes == 0 || !enough();
  std::vector<std::pair<std::uint32_t, std::size_t>> ranks;
  for (std::size_t i = 0; i < sources_.size(); ++i) {
    if (sources_[i].node && !states_[i].heard)
      continue;
    constexpr auto no_rank = ~std::uint32_t{0};
    auto rank = no_rank;
    visit_to_be_read(i, [&](std::uint32_t number) { rank = std::min(rank, rank_of(number)); });
    if (rank != no_rank)
      ranks.emplace_back(rank, i);
  }
  std::ranges::sort(ranks, std::greater{});
  for (const auto& [rank, at] : ranks)
    order_.push_back(at);
}

void partition_fetch::heard(std::size_t from, std::span<const logs_changed::log> news) {
  states_[from].heard = true;
  for (const auto& each : news) {
    const auto number = sources_[from].parts[each.at];
    auto& one = parts_[number];
    const auto before = counted(one);
    one.bytes = each.bytes;
    loading_ += each.loading ? 1 : 0;
    loading_ -= std::exchange(one.loading, each.loading) ? 1 : 0;
    here_ += counted(one) - before;
    if (each.wrong && !std::exchange(one.wrong, true))
      ++wrong_;
    if (one.has_news() && !std::exchange(one.listed, true))
      states_[from].news.push_back(number);
  }
}

void partition_fetch::answered(std::size_t from, const node_answer& what) {
  auto& its = states_[from];
  if (std::exchange(its.heard, true))
    return;
  its.bytes = what.bytes;
  its.there = what.there;
  if (!its.hurried && what.bytes > 0) // what did not fit into its answer is not in what.there
    its.there = std::max(its.there, its.wanted);
  elsewhere_ += its.there;
  wrong_ += what.refused ? 1 : 0;
}

void partition_fetch::read(std::uint64_t bytes) {
  LANCE_CHECK(reading_);
  reading_ = false;
  taken_ += bytes;
}

partition_fetch::slot partition_fetch::moved(std::uint32_t number, std::uint32_t max_bytes) {
  auto& one = parts_[number];
  here_ -= counted(one);
  one.bytes = 0; // its shard will say
  loading_ -= std::exchange(one.loading, false) ? 1 : 0;
  one.max_bytes = max_bytes;
  return one.lies;
}

void partition_fetch::go_on(const fetch_limits& limits) {
  LANCE_CHECK(can_go_on());
  const bool alike = limits.max_bytes == limits_.max_bytes && limits.min_bytes <= 1;
  limits_ = limits;
  if (!alike || needed_ > 1)
    count();
  for (auto& each : states_) {
    each.heard = each.taken = false;
    std::erase_if(each.news, [this](auto number) {
      auto& one = parts_[number];
      one.listed = one.has_news();
      return !one.listed;
    });
  }
  stage_ = stage::asking;
  done_ = 0;
  taken_ = 0;
  hurried_ = false;
}

// Each node, and the shards together.
std::uint32_t partition_fetch::sharers() const noexcept {
  const auto nodes = std::ranges::count_if(sources_, [](const auto& each) { return !!each.node; });
  const bool shards = static_cast<std::size_t>(nodes) < sources_.size();
  return std::max(static_cast<std::uint32_t>(nodes) + (shards ? 1 : 0), 1U);
}

std::uint32_t partition_fetch::share() const noexcept {
  return std::max(limits_.max_bytes / sharers(), std::min(limits_.max_bytes, 1U));
}

partition_fetch::node_limits partition_fetch::limits_of(std::size_t node) const noexcept {
  const auto least = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(states_[node].wanted, limits_.max_bytes)); // a later one may be large
  return {std::max(share(), least), least};
}

void partition_fetch::wanted_of(std::size_t from, read_logs& to) const {
  // What nodes have sent already is not to be sent in vain.
  std::uint64_t beside = 0;
  for (const auto at : order_)
    beside += states_[at].bytes;
  const auto left = limits_.max_bytes - std::min<std::uint64_t>(limits_.max_bytes, taken_);
  to.max_bytes = static_cast<std::uint32_t>(std::min<std::uint64_t>(
      left, std::max<std::uint64_t>(left - std::min(left, beside), share())));
  to.whole_first = taken_ == 0;
  to.logs.reserve(all_ ? sources_[from].parts.size() : states_[from].news.size());
  visit_to_be_read(from, [&](std::uint32_t number) {
    to.logs.push_back({parts_[number].lies.at, parts_[number].max_bytes});
  });
  // A source lists its partitions by ascending number, so the ranks are a rotation of that list.
  const auto& numbers = sources_[from].parts;
  const auto first = limits_.first % static_cast<std::uint32_t>(parts_.size());
  std::ranges::sort(to.logs, {}, &read_logs::log::at);
  std::ranges::rotate(to.logs, std::ranges::partition_point(to.logs, [&](const auto& each) {
                        return numbers[each.at] < first;
                      }));
}

} // namespace lance::actors
