#include "tests/sim/mirror/node_target.hpp"

#include <utility>

namespace lance::sim::mirror {

namespace {

tl::unexpected<wire::mirror_error> target_failure() {
  return tl::unexpected{
      wire::mirror_error{wire::mirror_cause::local_failure, "this cluster does not answer"}};
}

} // namespace

bool node_target::gets_through() {
  world_.pause();
  return is_alive_ && !world_.fault(150);
}

template <class T, class Serve>
auto node_target::call(Serve serve) -> one<T> {
  if (!gets_through())
    return target_failure();
  one<T> answer = serve();
  if (!gets_through())
    return target_failure();
  return answer;
}

template <class T, class Serve>
result<T> node_target::call_log(Serve serve) {
  const auto answer = call<result<T>>([&] { return one<result<T>>{tl::in_place, serve()}; });
  return answer ? *answer : result<T>{fail(errc::outcome_unknown)};
}

std::vector<log_id> node_target::led_logs() {
  std::vector<log_id> led;
  for (const auto& [id, log] : home_.logs)
    if (log.leader == node_)
      led.push_back(id);
  return led;
}

auto node_target::update(const wire::mirror_update& changes) -> one<wire::mirror_updated> {
  return call<wire::mirror_updated>([&] { return home_.update(changes); });
}

auto node_target::report(const wire::mirror_report& told) -> one<> {
  return call<void>([&] {
    home_.take(told);
    return one<>{};
  });
}

auto node_target::statuses(std::span<const std::string> topics)
    -> one<std::vector<wire::mirror_topic_status>> {
  return call<std::vector<wire::mirror_topic_status>>([&] { return home_.statuses(topics); });
}

// The clients of a history create no topics of their own.
auto node_target::topic_names() -> one<std::vector<std::string>> {
  return call<std::vector<std::string>>([&] {
    std::vector<std::string> names;
    for (const auto& [name, topic] : home_.tables()->topics)
      names.push_back(name);
    return names;
  });
}

std::vector<result<wire::mirror_log_state>>
node_target::ask_logs(std::span<const wire::mirror_log_request> requests) {
  std::vector<result<wire::mirror_log_state>> answers;
  for (const auto& each : requests)
    answers.push_back(call_log<wire::mirror_log_state>([&] { return home_.ask(each); }));
  return answers;
}

void node_target::append(log_id log, std::span<const cluster::mirror::mirror_frame> frames) {
  open_append sent{log, {}};
  for (const auto& each : frames) {
    const auto payload = each.payload();
    sent.frames.push_back({each.from, each.count, {}, {payload.begin(), payload.end()}});
  }
  appends_.push_back(std::move(sent));
}

// A shard may refuse one frame and still look at the next ones, as it does when it is throttled.
std::vector<cluster::mirror::target_appended> node_target::appended(std::uint64_t) {
  std::vector<cluster::mirror::target_appended> ended;
  if (world_.fault(4))
    return ended;
  for (const auto& each : std::exchange(appends_, {})) {
    cluster::mirror::target_appended done{each.log,
                                          each.frames.back().from + each.frames.back().count};
    for (const auto& frame : each.frames)
      if (auto taken = call_log<void>([&] { return home_.append(node_, each.log, frame); });
          !taken && done.outcome)
        done.outcome = taken;
    ended.push_back(done);
  }
  return ended;
}

std::vector<result<cluster::mirror::target_extent>>
node_target::extents(std::span<const log_id> logs) {
  std::vector<result<cluster::mirror::target_extent>> answers;
  for (const auto log : logs)
    answers.push_back(call_log<cluster::mirror::target_extent>([&] {
      return home_.ask({log}).map([&](const auto&) { return home_.logs.at(log).extent(); });
    }));
  return answers;
}

auto node_target::read(log_id log, std::int64_t offset, std::uint32_t bytes, bool stable)
    -> one<std::vector<cluster::mirror::target_batch>> {
  using batches = std::vector<cluster::mirror::target_batch>;
  return call<batches>([&]() -> one<batches> {
    if (!home_.ask({log}) || offset < home_.logs.at(log).extent().start)
      return target_failure();
    return home_.logs.at(log).read(offset, bytes, stable);
  });
}

auto node_target::change_groups(const std::string&,
                                std::span<const wire::mirror_group_change> changes)
    -> one<wire::mirror_groups_state> {
  return call<wire::mirror_groups_state>(
      [&] { return home_.groups.change(changes, is_takeover_); });
}

auto node_target::group_offsets(const std::string& topic) -> one<std::vector<wire::mirror_offset>> {
  return call<std::vector<wire::mirror_offset>>([&] { return home_.groups.offsets_in(topic); });
}

auto node_target::import_transactions(std::span<const wire::imported_transaction> transactions)
    -> one<> {
  return call<void>([&] {
    world_.note("transactional ids imported", transactions.size());
    return one<>{};
  });
}

auto node_target::grants() -> one<std::vector<cluster::mirror::grant>> {
  return call<std::vector<cluster::mirror::grant>>([&] {
    grants_read_ms_ = world_.now_ms;
    const auto& acls = home_.rights.acls();
    return std::vector<cluster::mirror::grant>(acls.begin(), acls.end());
  });
}

auto node_target::change_grants(std::span<const cluster::mirror::grant> added,
                                std::span<const cluster::mirror::grant> removed) -> one<> {
  return call<void>([&] {
    home_.rights.copy(added, removed, grants_read_ms_);
    return one<>{};
  });
}

} // namespace lance::sim::mirror
