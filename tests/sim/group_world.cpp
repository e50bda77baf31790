#include "tests/sim/group_world.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "cluster/groups/group_coordinator.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/random_stream.hpp"

namespace lance::sim {

namespace {

using namespace lance::cluster;

constexpr std::uint64_t ms = ms_in_ns;
constexpr std::uint64_t restless_ns = 120 * s_in_ns;
constexpr std::uint32_t timeout_max_ms = 8'000;
constexpr std::uint64_t pause_max_ms = 20'000;
// After the last change: a session, what a new coordinator adds to it, and four heartbeats.
constexpr std::uint64_t settle_ns = (timeout_max_ms + 2'000 + 4 * timeout_max_ms / 4) * ms;
constexpr std::size_t processes_max = 8;
const std::string group_name = "readers";

// A node that coordinates, or did and does not know yet that it does no more.
struct coordinator_node {
  coordinator_node(group_table from, std::uint64_t now_ns)
      : table(std::move(from)), core(table, group_name, {}, now_ns) {}
  group_table table;
  group_coordinator core;
};

struct work {
  std::uint64_t position = 0;
  std::uint64_t tenure = 0; // of the partition: counts those who worked on it one after the other
};

struct process {
  std::uint64_t id = 0;
  std::string name;
  bool is_static = false;
  bool dead = false;
  bool joined_before = false;
  bool replaced = false; // by its operator: it is taken for dead, and only its commits are judged
  std::uint32_t timeout_ms = 0;
  std::vector<topic_id> topics;
  std::vector<topic_id> told; // topics that it is a member with
  member_number number, last_number;
  std::uint64_t generation = 0;
  std::uint64_t trusted_until_ns = 0; // may work until then
  std::uint64_t paused_until_ns = 0;
  std::uint64_t sent_ns = 0, heard_ns = 0; // messages of one connection keep their order
  std::map<topic_partition, work> owned;
};
using process_ptr = std::shared_ptr<process>;

struct answer {
  member_number number;
  result<heartbeat_reply> reply;
  std::map<topic_partition, std::uint64_t> starts;
  std::vector<topic_id> joined_with{}; // of an answer to a join
};

struct pending_entry {
  std::vector<std::byte> bytes;
  std::map<topic_partition, std::uint64_t> tenures; // of a commit
  std::function<void()> applied;
};

class group_world {
 public:
  explicit group_world(const group_run& how)
      : chance_(how.seed, 1), fate_(how.seed, 2), loop_(told_), uniform_(fate_.coin()) {
    told_.print = how.print;
  }
  group_report run();

 private:
  std::uint64_t now() const { return loop_.now_ns(); }
  void broken(const std::string& what) {
    if (report_.violation.empty())
      report_.violation = what + " at " + std::to_string(now() / ms) + " ms";
  }

  // Nodes.
  void take_over();
  void append(pending_entry entry);
  void commit_next(std::uint64_t epoch);
  void apply(group_table& table, const pending_entry& one);
  void pump();
  void tick();
  void judge_removals(const group_row& next);
  answer answer_of(const coordinator_node& node, member_number number,
                   result<heartbeat_reply> reply) const;

  // Members.
  std::uint64_t travel_ns();
  void start(std::string name, bool is_static);
  void beat(const process_ptr& one);
  void join(const process_ptr& one);
  void send(const process_ptr& one, std::function<void()> deed);
  void reply(const process_ptr& to, std::uint64_t asked_ns, answer with);
  void hear(const process_ptr& one, std::uint64_t asked_ns, const answer& with);
  void begin(const process_ptr& one, topic_partition at, std::uint64_t start);
  void read_on(const process_ptr& one);
  void commit(const process_ptr& one);
  bool works(const process& one, topic_partition at) const {
    return !one.dead && now() < one.trusted_until_ns && one.owned.contains(at);
  }

  // Fate.
  void something_happens();
  void happen(std::uint64_t what, const process_ptr& to);
  void change_topics(std::uint64_t what);
  [[nodiscard]] bool exists(topic_id topic) const;
  std::vector<topic_id> some_topics();
  void judge_settled();
  void judge_moves();
  void run_until(std::uint64_t end_ns);

  trace told_;
  random_stream chance_, fate_;
  event_loop loop_;
  bool uniform_; // all subscribe to the same topics
  bool calm_ = false;
  group_report report_;
  assignment_strategy strategy_ = assignment_strategy::sticky;

  std::vector<std::vector<std::byte>> log_; // committed
  std::vector<pending_entry> pending_;
  std::unique_ptr<coordinator_node> node_, old_node_;
  std::uint64_t epoch_ = 0, epoch_began_ns_ = 0, old_until_ns_ = 0;
  std::map<member_number, std::uint64_t> heard_ns_;
  std::set<member_number> gone_by_wish_;
  std::vector<std::pair<member_number, std::function<void()>>> waiting_;

  known_topics topics_, older_topics_;
  std::vector<process_ptr> processes_;
  std::uint64_t started_ = 0;
  std::map<topic_partition, std::pair<std::uint64_t, std::uint64_t>> last_worker_; // who, tenure
  std::map<topic_partition, std::uint64_t> done_;
};

// A coordinator that does not know of a deletion yet assigns the topic's partitions again. No
// records are left in them.
bool group_world::exists(topic_id topic) const {
  return std::ranges::binary_search(topics_.sizes, topic, {}, &topic_size::topic);
}

// --- nodes -------------------------------------------------------------------------------------

void group_world::apply(group_table& table, const pending_entry& one) {
  log_.push_back(one.bytes);
  const auto entry = decode_group(one.bytes);
  if (!entry || encode(*entry) != one.bytes)
    return broken("an entry does not come back from its bytes");
  const bool counted = table.apply(*entry).has_value();
  if (!std::holds_alternative<group_offsets_committed>(*entry)) {
    if (!counted)
      broken("a planned entry did not fit");
    return;
  }
  ++(counted ? report_.commits : report_.refused);
  for (const auto& [at, tenure] : one.tenures)
    if (counted && exists(at.topic) && last_worker_[at].second != tenure)
      broken("a commit was accepted from who had lost the partition");
}

// Another node leads: what was under way is committed up to somewhere, and nobody is told.
void group_world::take_over() {
  ++epoch_;
  ++report_.takeovers;
  group_table expected;
  if (node_) {
    expected = node_->table;
    const auto kept = chance_.below(pending_.size() + 1);
    for (std::size_t i = 0; i < kept; ++i)
      apply(expected, pending_[i]);
  }
  pending_.clear();
  waiting_.clear();
  if (chance_.coin()) // the log is cut in front of a snapshot
    log_ = expected.snapshot();
  group_table replayed;
  for (const auto& bytes : log_)
    if (const auto entry = decode_group(bytes))
      (void)replayed.apply(*entry);
  if (replayed != expected)
    broken("a replay gave another table");
  old_node_ = std::move(node_);
  old_until_ns_ = now() + chance_.below(2 * s_in_ns);
  node_ = std::make_unique<coordinator_node>(std::move(replayed), now());
  epoch_began_ns_ = now();
  if (const auto* known = node_->table.find(group_name); known != nullptr)
    for (const auto& member : known->row.members) // whose joining nobody was told of, too
      heard_ns_.try_emplace(member.number, now());
  told_.note("coordinator", {epoch_, log_.size()});
  const bool late = !calm_ && chance_.coin();
  node_->core.set_topics(late ? older_topics_ : topics_);
  if (late)
    loop_.after(chance_.between(1, 3'000) * ms, [this] {
      node_->core.set_topics(topics_);
      pump();
    });
  pump();
}

void group_world::append(pending_entry entry) {
  pending_.push_back(std::move(entry));
  const auto slow = !calm_ && chance_.chance(50'000); // a disk, or a majority
  if (pending_.size() == 1)
    loop_.after(chance_.between(1, slow ? 2'000 : 40) * ms,
                [this, epoch = epoch_] { commit_next(epoch); });
}

void group_world::commit_next(std::uint64_t epoch) {
  if (epoch != epoch_)
    return;
  const auto all = std::exchange(pending_, {});
  for (const auto& one : all) {
    apply(node_->table, one);
    if (one.applied)
      one.applied();
  }
}

// Who was removed had not been heard of for its whole session, or wished it.
void group_world::judge_removals(const group_row& next) {
  const auto* known = node_->table.find(group_name);
  if (known == nullptr)
    return;
  for (const auto& member : known->row.members) {
    if (next.find(member.name) != nullptr || gone_by_wish_.contains(member.number))
      continue;
    const auto heard = std::max(heard_ns_[member.number], epoch_began_ns_);
    if (now() < heard + member.session_timeout_ms * ms)
      broken("a member lost its session though it was heard in time");
  }
}

void group_world::pump() {
  const auto entry = node_->core.plan(now());
  if (!entry)
    return;
  if (const auto* changed = std::get_if<group_changed>(&*entry)) {
    const auto& row = changed->row;
    judge_removals(row);
    told_.note("planned", {row.revision, row.generation, row.members.size(), row.places.size()});
    report_.rebalances = row.generation;
  } else {
    told_.note("starts noted", {std::get<group_offsets_kept>(*entry).offsets.size()});
  }
  append({encode(*entry), {}, [this] {
            node_->core.settled(now());
            for (const auto& member : node_->table.find(group_name)->row.members)
              heard_ns_.try_emplace(member.number, now());
            for (const auto& [number, tell] : std::exchange(waiting_, {}))
              if (node_->core.status_of(number))
                tell();
              else if (number >= node_->table.find(group_name)->row.next_member)
                waiting_.emplace_back(number, tell);
            pump();
          }});
}

void group_world::tick() {
  pump();
  loop_.after(100 * ms, [this] { tick(); });
}

answer group_world::answer_of(const coordinator_node& node, member_number number,
                              result<heartbeat_reply> reply) const {
  answer with{number, std::move(reply), {}};
  if (with.reply)
    for (const auto& at : with.reply->assigned) {
      const auto& offsets = node.table.find(group_name)->offsets;
      const auto known = offsets.find(at);
      with.starts[at] = known == offsets.end() ? 0 : known->second.offset.value;
    }
  return with;
}

// --- members -----------------------------------------------------------------------------------

void group_world::start(std::string name, bool is_static) {
  auto one = std::make_shared<process>();
  one->id = ++started_;
  one->name = std::move(name);
  one->is_static = is_static;
  one->timeout_ms = static_cast<std::uint32_t>(chance_.between(3'000, timeout_max_ms));
  one->topics = some_topics();
  processes_.push_back(one);
  told_.note("process", {one->id});
  beat(one);
  read_on(one);
}

// Some messages are so late that their answer meets another generation, or the end of a session.
std::uint64_t group_world::travel_ns() {
  if (calm_)
    return chance_.between(1, 5) * ms;
  return chance_.between(1, chance_.chance(30'000) ? 5'000 : 300) * ms;
}

// To the coordinator, in order. What is lost takes nothing behind it along.
void group_world::send(const process_ptr& one, std::function<void()> deed) {
  one->sent_ns = std::max(one->sent_ns, now() + travel_ns());
  if (calm_ || !chance_.chance(50'000))
    loop_.after(one->sent_ns - now(), std::move(deed));
}

void group_world::reply(const process_ptr& to, std::uint64_t asked_ns, answer with) {
  to->heard_ns = std::max(to->heard_ns, now() + travel_ns());
  if (calm_ || !chance_.chance(50'000))
    loop_.after(to->heard_ns - now(),
                [this, to, asked_ns, with = std::move(with)] { hear(to, asked_ns, with); });
}

void group_world::join(const process_ptr& one) {
  send(one, [this, one, asked_ns = now(), again = one->joined_before, topics = one->topics] {
    if (one->dead)
      return;
    const auto number = node_->core.join({.member = one->name,
                                          .process = one->id,
                                          .again = again,
                                          .is_static = one->is_static,
                                          .session_timeout_ms = one->timeout_ms,
                                          .topics = topics,
                                          .strategy = strategy_,
                                          .reset = {}});
    if (!number)
      return reply(one, asked_ns, {nobody, tl::unexpected{number.error()}, {}});
    waiting_.emplace_back(*number, [this, one, asked_ns, topics, number = *number] {
      auto with = answer_of(*node_, number, node_->core.status_of(number));
      with.joined_with = topics;
      reply(one, asked_ns, std::move(with));
    });
    pump();
  });
}

void group_world::beat(const process_ptr& one) {
  if (one->dead)
    return;
  if (now() < one->paused_until_ns) {
    loop_.after(one->paused_until_ns - now(), [this, one] { beat(one); });
    return;
  }
  loop_.after(chance_.between(one->timeout_ms / 6, one->timeout_ms / 4) * ms,
              [this, one] { beat(one); });
  if (now() >= one->trusted_until_ns) {
    one->owned.clear();
    one->number = nobody;
  }
  if (one->number == nobody || one->told != one->topics) // also when that was lost
    return join(one);
  std::vector<topic_partition> owned;
  for (const auto& [at, ignored] : one->owned)
    owned.push_back(at);
  send(one, [this, one, asked_ns = now(), number = one->number, generation = one->generation,
             owned = std::move(owned)] {
    const bool to_old = old_node_ && now() < old_until_ns_ && chance_.coin();
    auto& node = to_old ? *old_node_ : *node_;
    auto said = node.core.heartbeat(number, generation, owned, now());
    if (said && !to_old)
      heard_ns_[number] = now();
    if (!said && to_old)
      return; // it does not know who joined since
    reply(one, asked_ns, answer_of(node, number, std::move(said)));
    pump();
  });
}

void group_world::hear(const process_ptr& one, std::uint64_t asked_ns, const answer& with) {
  if (one->dead)
    return;
  if (now() < one->paused_until_ns) {
    loop_.after(one->paused_until_ns - now(), [this, one, asked_ns, with] { //
      hear(one, asked_ns, with);
    });
    return;
  }
  if (!with.reply) {
    if (with.reply.error().code == errc::fenced) { // somebody else is what it was
      told_.note("fenced", {one->id});
      one->dead = true;
    } else if (with.reply.error().code == errc::unknown_member && with.number == one->number) {
      one->owned.clear();
      one->number = nobody;
      join(one);
    }
    return;
  }
  if (with.number <= one->last_number &&
      (with.number != one->number || with.reply->generation < one->generation))
    return; // an old one
  const auto trusted_until_ns = asked_ns + one->timeout_ms * ms;
  if (now() >= trusted_until_ns)
    return;
  if (now() >= one->trusted_until_ns) // others may have read there since
    one->owned.clear();
  one->trusted_until_ns = std::max(one->trusted_until_ns, trusted_until_ns);
  // A replaced process can join again after its successor has left. It then is the owner again.
  const bool regains = one->replaced && with.number != one->number;
  one->number = one->last_number = with.number;
  one->joined_before = true;
  if (!with.joined_with.empty())
    one->told = with.joined_with;
  one->generation = with.reply->generation;
  const auto& assigned = with.reply->assigned;
  if (std::ranges::any_of(one->owned, [&](const auto& held) {
        return !std::ranges::binary_search(assigned, held.first);
      }))
    commit(one);
  std::erase_if(one->owned, [&](const auto& held) {
    return !std::ranges::binary_search(assigned, held.first);
  });
  for (const auto& [at, start] : with.starts)
    if (const auto held = one->owned.find(at); held == one->owned.end())
      begin(one, at, start);
    else if (regains)
      begin(one, at, held->second.position);
}

void group_world::begin(const process_ptr& one, topic_partition at, std::uint64_t start) {
  if (one->replaced) { // and does not know yet: none of its commits may count
    const auto* known = node_->table.find(group_name);
    const auto* holder = known == nullptr ? nullptr : known->row.find(one->name);
    if (holder == nullptr || holder->process != one->id) {
      one->owned[at] = {start, 0};
      return;
    }
  }
  for (const auto& other : processes_)
    if (exists(at.topic) && other != one && !other->replaced && !one->replaced && works(*other, at))
      broken("two members work on one partition");
  if (start > done_[at])
    broken("a member begins behind what was read");
  auto& [who, tenure] = last_worker_[at];
  if (who != one->id)
    ++tenure;
  who = one->id;
  one->owned[at] = {start, tenure};
  told_.note("begins", {one->id, at.topic.value, at.partition, start});
}

void group_world::read_on(const process_ptr& one) {
  if (one->dead)
    return;
  if (now() < one->paused_until_ns) {
    // It was stopped between two instructions: it commits before it can look at a clock.
    loop_.after(one->paused_until_ns - now(), [this, one] {
      if (!one->dead && now() >= one->trusted_until_ns && !one->owned.empty()) {
        ++report_.zombies;
        commit(one);
      }
      read_on(one);
    });
    return;
  }
  loop_.after(chance_.between(200, 1'500) * ms, [this, one] { read_on(one); });
  if (now() >= one->trusted_until_ns)
    return;
  for (auto& [at, held] : one->owned) {
    held.position += chance_.below(100);
    done_[at] = std::max(done_[at], held.position);
  }
  commit(one);
}

void group_world::commit(const process_ptr& one) {
  std::vector<partition_offset> offsets;
  std::map<topic_partition, std::uint64_t> tenures;
  for (const auto& [at, held] : one->owned) {
    offsets.push_back({at, byte_offset{held.position}});
    tenures[at] = held.tenure;
  }
  if (offsets.empty())
    return;
  const auto deed = [this, offsets, tenures, number = one->number, generation = one->generation] {
    const auto entry = node_->core.plan_commit(number, generation, offsets, now());
    if (entry)
      append({encode(*entry), tenures, {}});
    else
      ++report_.refused;
  };
  send(one, deed);
  if (!calm_ && chance_.chance(100'000)) // once more, by another way
    loop_.after(chance_.between(500, 20'000) * ms, deed);
}

// --- fate --------------------------------------------------------------------------------------

std::vector<topic_id> group_world::some_topics() {
  std::vector<topic_id> some;
  for (const auto& one : topics_.sizes)
    if (uniform_ || fate_.coin())
      some.push_back(one.topic);
  if (some.empty())
    some.push_back(topics_.sizes[fate_.below(topics_.sizes.size())].topic);
  return some;
}

void group_world::change_topics(std::uint64_t what) {
  older_topics_ = topics_;
  auto& sizes = topics_.sizes;
  auto& one = sizes[fate_.below(sizes.size())];
  if (what == 0 || uniform_) {
    one.partitions = std::min(12U, one.partitions + 1 + static_cast<std::uint32_t>(fate_.below(3)));
  } else {
    if (sizes.size() > 3)
      sizes.erase(sizes.begin() + static_cast<std::ptrdiff_t>(fate_.below(sizes.size())));
    sizes.push_back({topics_.next, 1 + static_cast<std::uint32_t>(fate_.below(6))});
    topics_.next = topic_id{topics_.next.value + 1};
  }
  told_.note("topics", {sizes.size(), topics_.next.value});
  node_->core.set_topics(topics_);
  pump();
}

void group_world::happen(std::uint64_t what, const process_ptr& to) {
  told_.note("fate", {what, to->id});
  const bool alone = std::ranges::count(processes_, to->name, &process::name) == 1;
  switch (what) {
  case 0: // crashes, and comes back at once or never
  case 1:
    to->dead = true;
    if (alone && fate_.coin())
      start(to->name, to->is_static);
    break;
  case 2: // stops for a while
  case 3:
    to->paused_until_ns = now() + fate_.between(500, pause_max_ms) * ms;
    if (alone && to->joined_before && fate_.chance(200'000)) // and is replaced meanwhile
      loop_.after(s_in_ns, [this, to] {
        if (to->dead || to->replaced) // it has crashed since, or has been replaced already
          return;
        to->replaced = true;
        start(to->name, to->is_static);
      });
    break;
  case 4: // leaves
    commit(to);
    to->dead = true;
    send(to, [this, number = to->number] {
      if (node_->core.leave(number, now()))
        gone_by_wish_.insert(number);
      pump();
    });
    break;
  case 5: // is sent away
    if (const auto* known = node_->table.find(group_name); known != nullptr)
      if (const auto* member = known->row.find(to->name);
          member != nullptr && node_->core.remove(to->name, now()))
        gone_by_wish_.insert(member->number);
    pump();
    break;
  default: // wants other topics
    to->topics = some_topics();
    if (to->number != nobody && now() >= to->paused_until_ns)
      join(to);
  }
}

void group_world::something_happens() {
  if (calm_)
    return;
  loop_.after(fate_.between(100, 2'500) * ms, [this] { something_happens(); });
  std::erase_if(processes_, [](const auto& one) { return one->dead; });
  const auto what = fate_.below(14);
  if (processes_.empty() || (what > 10 && processes_.size() < processes_max))
    start("member-" + std::to_string(started_ + 1), fate_.coin());
  else if (what < 7)
    happen(what, processes_[fate_.below(processes_.size())]);
  else if (what < 9)
    change_topics(what - 7);
  else
    take_over();
}

// Everybody alive is a member, every partition is read by the one who is to read it.
void group_world::judge_settled() {
  std::erase_if(processes_, [](const auto& one) { return one->dead; });
  const auto* known = node_->table.find(group_name);
  if (known == nullptr)
    return broken("there is no group");
  const auto& row = known->row;
  if (row.members.size() != processes_.size())
    broken("members and processes are not the same in the end");
  std::set<topic_id> wanted;
  std::size_t most = 0, least = ~std::size_t{0};
  for (const auto& one : processes_) {
    wanted.insert(one->topics.begin(), one->topics.end());
    most = std::max(most, one->owned.size());
    least = std::min(least, one->owned.size());
  }
  std::size_t partitions = 0;
  for (const auto& topic : topics_.sizes)
    partitions += wanted.contains(topic.topic) ? topic.partitions : 0;
  if (row.places.size() != partitions)
    broken("some partitions have no place in the end");
  for (const auto& place : row.places) {
    const auto reader = std::ranges::find(processes_, place.owner, &process::number);
    if (place.owner != place.target || place.owner == nobody || reader == processes_.end() ||
        !works(**reader, place.at))
      return broken("a partition is not read in the end");
  }
  if (uniform_ && strategy_ == assignment_strategy::sticky && most > least + 1)
    broken("partitions are not shared evenly");
}

// One more joins a quiet group: only what it gets has moved.
void group_world::judge_moves() {
  const auto before = node_->table.find(group_name)->row.places;
  start("one-more", false);
  run_until(now() + settle_ns / 2);
  judge_settled();
  if (!uniform_ || strategy_ != assignment_strategy::sticky || !report_.violation.empty())
    return;
  const auto& row = node_->table.find(group_name)->row;
  const auto* fresh = row.find("one-more");
  for (std::size_t i = 0; i < before.size(); ++i)
    if (row.places[i].owner != before[i].owner && row.places[i].owner != fresh->number)
      broken("a partition moved between members that were there before");
}

void group_world::run_until(std::uint64_t end_ns) {
  while (now() < end_ns && report_.violation.empty() && loop_.step()) {
  }
}

group_report group_world::run() {
  if (fate_.below(3) == 0)
    strategy_ = fate_.coin() ? assignment_strategy::range : assignment_strategy::round_robin;
  const auto topics = 1 + static_cast<std::uint32_t>(fate_.below(4));
  for (std::uint32_t id = 1; id <= topics; ++id)
    topics_.sizes.push_back({topic_id{id}, 1 + static_cast<std::uint32_t>(fate_.below(8))});
  topics_.next = topic_id{topics + 1};
  older_topics_ = topics_;
  take_over();
  tick();
  something_happens();
  run_until(restless_ns);

  calm_ = true;
  node_->core.set_topics(topics_);
  run_until(now() + pause_max_ms * ms); // the last ones go on
  if (std::ranges::all_of(processes_, [](const auto& one) { return one->dead; }))
    start("last", false);
  run_until(now() + settle_ns);
  if (report_.violation.empty())
    judge_settled();
  if (report_.violation.empty())
    judge_moves();
  report_.hash = told_.hash();
  report_.events = told_.events();
  return report_;
}

} // namespace

group_report run_group(const group_run& how) {
  return group_world{how}.run();
}

} // namespace lance::sim
