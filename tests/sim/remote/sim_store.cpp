#include "tests/sim/remote/sim_store.hpp"

#include <algorithm>

namespace lance::sim::remote {

using cluster::remote::store_fault;
using cluster::remote::store_outcome;
using cluster::remote::store_request;
using cluster::remote::store_verb;

namespace {

store_outcome failure(store_fault kind) {
  return tl::unexpected{cluster::remote::store_failure{kind, "the simulated store fails"}};
}

} // namespace

// -- the store -----------------------------------------------------------------------------------

void sim_store::send(const uuid& cluster, store_request request, const answer_sink& done) {
  enum class fate : std::uint8_t { lost, answer_lost, late, repeated, usual };
  auto how = world_.fault(world_.requests_per_fault) ? static_cast<fate>(world_.random.below(4))
                                                     : fate::usual;
  if (world_.loop.now_ns() < away_until_ns)
    how = fate::lost;
  has_failed = has_failed || how != fate::usual;
  const bool changes = request.verb == store_verb::put || request.verb == store_verb::remove;
  if (changes && (how == fate::late || how == fate::repeated)) {
    ++late_;
    world_.count(counted::late_request);
    world_.loop.after(world_.some_ns(10, 2500), [=, this] {
      --late_;
      (void)perform(cluster, request);
    });
  }
  const auto some_time = [this] { return world_.some_ns(0, world_.fault(40) ? 200 : 4); };
  if (how == fate::lost || how == fate::late)
    return world_.loop.after(some_time(), [done] { done(failure(store_fault::unreachable)); });
  world_.loop.after(some_time(), [=, this, sent = std::move(request)] {
    auto outcome = perform(cluster, sent);
    if (how == fate::answer_lost)
      outcome = failure(store_fault::unreachable);
    world_.loop.after(some_time(), [done, answer = std::move(outcome)] { done(answer); });
  });
}

store_outcome sim_store::perform(const uuid& cluster, const store_request& request) {
  world_.told.note(
      request.verb == store_verb::list ? request.query.prefix : request.key,
      {static_cast<std::uint64_t>(request.verb), std::to_integer<unsigned>(cluster[0])});
  const auto found = objects().find(request.key);
  if (found != objects().end() && request.offset &&
      *request.offset + request.length > found->second.size())
    return failure(store_fault::invalid_response);
  if (request.verb == store_verb::put)
    stored_.insert(request.key);
  if (request.verb == store_verb::remove && found != objects().end()) {
    world_.count(counted::deleted_object);
    removed_by_.emplace(request.key, cluster);
  }
  if (request.verb != store_verb::list)
    return bucket_.perform(request);
  auto query = request.query;
  query.entries_max = std::min<std::size_t>(query.entries_max, world_.random.between(4, 20));
  return bucket_.list(query);
}

void sim_store::harm_segment() {
  if (objects().empty())
    return;
  const auto at = std::next(objects().begin(),
                            static_cast<std::ptrdiff_t>(world_.random.below(objects().size())));
  if (!storage::remote::parse_segment_key(at->first))
    return;
  world_.told.note("the store harms " + at->first, {});
  world_.count(counted::harmed_object);
  has_failed = true;
  removed_by_.emplace(at->first, uuid{});
  if (world_.one_in(2))
    at->second[world_.random.below(at->second.size())] ^= 1;
  else
    objects().erase(at);
}

bool sim_store::is_excused(const std::string& key, const uuid& cluster) const {
  const auto [first, end] = removed_by_.equal_range(key);
  return std::any_of(first, end, [&](const auto& each) { return each.second != cluster; });
}

// -- the host ------------------------------------------------------------------------------------

void task_host::start(store_request request, std::function<void(store_outcome)> done) {
  if (request.verb == store_verb::put) {
    std::vector<std::byte> bytes(request.content.size());
    const auto sum = request.content.md5;
    if (!request.content.read(0, bytes))
      return done(failure(store_fault::local));
    if (sum && runtime::md5::of(bytes) != sum)
      return done(failure(store_fault::refused));
    request.content = {.bytes = std::move(bytes)};
  }
  if (disk_.dead())
    return;
  if (request.verb == store_verb::put || request.verb == store_verb::remove)
    judge_(request);
  const bool reads_owner =
      request.verb == store_verb::get && request.key == cluster::remote::owner_key;
  store_.send(cluster_, std::move(request),
              [self = std::weak_ptr{self_}, reads_owner, asked_ns = world_.loop.now_ns(),
               reply = std::move(done)](store_outcome answer) {
                if (const auto host = self.lock(); host && reads_owner)
                  (*host)->note_owner(asked_ns, answer);
                reply(std::move(answer));
              });
}

void task_host::note_owner(std::uint64_t asked_ns, const store_outcome& answer) {
  if (asked_ns < owner_asked_ns_ || (!answer && answer.error().fault != store_fault::missing))
    return;
  owner_asked_ns_ = asked_ns;
  const auto owner = answer ? cluster::remote::parse_owner(as_text(answer->bytes)) : std::nullopt;
  owner_is_own_ = owner && owner->cluster == cluster_;
}

bool task_host::has_seen_own_owner() const {
  return owner_is_own_ &&
         world_.loop.now_ns() < owner_asked_ns_ + 2 * world_.state_ns + 60 * s_in_ns;
}

void task_host::end_turn() {
  const auto now_ns = world_.loop.now_ns();
  if (loop_.next_turn_ns() <= now_ns)
    loop_.turn();
  const auto due_ns = loop_.next_turn_ns();
  if (due_ns == runtime::forever_ns || (due_ns >= timer_ns_ && timer_ns_ > now_ns))
    return;
  timer_ns_ = due_ns;
  timers_.after(due_ns - now_ns, [] {});
}

void task_host::submit(runtime::work_class /*kind*/, runtime::blocking_job& job) {
  jobs_[&job] = ++submitted_;
  timers_.after(world_.some_ns(0, world_.fault(40) ? 100 : 1), [this, &job, number = submitted_] {
    if (const auto found = jobs_.find(&job); found == jobs_.end() || found->second != number)
      return;
    jobs_.erase(&job);
    job.run();
    job.finish();
  });
}

void task_host::withdraw(runtime::blocking_job& job) {
  jobs_.erase(&job);
}

} // namespace lance::sim::remote
