#include "cluster/mirror/catalog_task.hpp"

#include <algorithm>
#include <utility>

#include "cluster/mirror/access_state.hpp"
#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/catalog_topics.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t catalog_topics_interval_ns = 5 * s_in_ns;
constexpr std::uint64_t catalog_acls_interval_ns = 30 * s_in_ns;
/// A round that has failed, or is incomplete, is repeated after this time.
constexpr std::uint64_t catalog_retry_ns = 2 * s_in_ns;

struct catalog_duty {
  std::uint64_t due_ns = 0;
  std::int64_t complete_ms = 0;
  wire::mirror_error error{};
  std::vector<wire::mirror_note> notes{};
};

} // namespace

struct catalog_task::state {
  std::string link;
  source_cluster& source;
  target_cluster& target;
  catalog_duty topics{};
  catalog_duty acls{};
  catalog_duty starts{};
  std::shared_ptr<const mirror_tables> seen{};
  std::uint64_t link_revision = 0;
  std::vector<std::pair<std::string, std::uint64_t>> awaited{}; ///< Recopies without a topic yet.

  void notice_changes(const std::shared_ptr<const mirror_tables>& tables,
                      const wire::mirror_link& row) {
    if (std::exchange(seen, tables) == tables)
      return;
    if (std::exchange(link_revision, row.revision) != row.revision)
      topics.due_ns = acls.due_ns = 0;
    decltype(awaited) restoring;
    for (const auto& [name, each] : tables->table.topics())
      if (each->link == link && each->step == wire::mirror_step::restoring &&
          !tables->topics.contains(name))
        restoring.emplace_back(name, each->revision);
    if (!std::ranges::includes(awaited, restoring))
      topics.due_ns = 0;
    awaited = std::move(restoring);
  }

  void follow_topics(const wire::mirror_link& row, const mirror_tables& tables) {
    const auto began_ms = target.wall_ms();
    auto round = copy_topics(row, tables, {}, source, target, [&](const upcoming_topics& upcoming) {
      // The source may have created a topic's DENY just before the topic.
      return follow_acls(row, upcoming);
    });
    const bool complete = round && !round->incomplete;
    topics.due_ns = target.steady_ns() + (complete ? catalog_topics_interval_ns : catalog_retry_ns);
    topics.error = round ? wire::mirror_error{} : round.error();
    if (round)
      topics.notes = std::move(round->notes);
    if (round && target.steady_ns() >= starts.due_ns) {
      starts.notes = find_shortened_copies(row, tables, source, target);
      starts.due_ns = target.steady_ns() + catalog_acls_interval_ns;
    }
    if (complete)
      topics.complete_ms = began_ms;
  }

  bool follow_acls(const wire::mirror_link& row, upcoming_topics upcoming) {
    const auto began_ms = target.wall_ms();
    call_result<std::vector<wire::mirror_note>> notes{};
    if (row.acls && upcoming.cluster.empty()) { // The cluster id shows whether it is a LANCE.
      if (const auto catalog = source.catalog({}))
        upcoming.cluster = catalog->cluster;
      else
        notes = tl::unexpected{catalog.error()};
    }
    if (row.acls && notes)
      notes = copy_acls(link, upcoming, source, target);
    acls.due_ns = target.steady_ns() + (notes ? catalog_acls_interval_ns : catalog_retry_ns);
    acls.error = notes ? wire::mirror_error{} : notes.error();
    if (!notes)
      return false;
    acls.notes = std::move(*notes);
    acls.complete_ms = began_ms;
    return true;
  }

  [[nodiscard]] std::optional<wire::mirror_note> ended_access() const {
    const auto* row = seen != nullptr ? seen->table.find_link(link) : nullptr;
    if (row == nullptr || (!row->acls && !row->users) || access_follows(seen->table, link) ||
        !seen->table.stage_of(link).has_following)
      return std::nullopt;
    return wire::mirror_note{
        "access",
        {.detail = "users, and rights on groups, ceased to follow the source when all topics were "
                   "own. They follow again if " +
                   std::string{row->acls ? "--acls" : "--users"} + " is switched off and on"},
        true};
  }
};

catalog_task::catalog_task(std::string link, source_cluster& source, target_cluster& target)
    : state_(std::make_unique<state>(state{std::move(link), source, target})) {}

catalog_task::~catalog_task() = default;

std::uint64_t catalog_task::step() {
  auto& now = *state_;
  const auto tables = now.target.tables();
  const auto* row = tables->table.find_link(now.link);
  if (row == nullptr)
    return now.target.steady_ns() + catalog_topics_interval_ns;
  now.notice_changes(tables, *row);
  if (now.target.steady_ns() >= now.topics.due_ns)
    now.follow_topics(*row, *tables);
  if (now.target.steady_ns() >= now.acls.due_ns)
    now.follow_acls(*row, {row->source_cluster});
  return std::min(now.topics.due_ns, now.acls.due_ns);
}

void catalog_task::refresh() noexcept {
  state_->topics.due_ns = state_->acls.due_ns = state_->starts.due_ns = 0;
}

void catalog_task::describe(wire::mirror_link_facts& facts) const {
  const auto& now = *state_;
  facts.error = now.topics.error.is_set() ? now.topics.error : now.acls.error;
  facts.topics_ms = now.topics.complete_ms;
  facts.access_ms = now.acls.complete_ms;
  if (auto note = now.ended_access())
    facts.notes.push_back(*std::move(note));
  for (const auto* duty : {&now.starts, &now.acls, &now.topics})
    for (const auto& each : duty->notes)
      if (facts.notes.size() < wire::mirror_link_notes_max)
        facts.notes.push_back(each);
}

call_result<> copy_shapes(const std::string& link, std::span<const std::string> topics,
                          source_cluster& source, target_cluster& target) {
  if (topics.empty())
    return {};
  const auto failed = [](const std::string& detail) {
    return tl::unexpected{wire::mirror_error{wire::mirror_cause::local_failure, detail}};
  };
  const auto tables = target.tables();
  const auto* row = tables->table.find_link(link);
  if (row == nullptr)
    return failed("the link " + link + " was deleted");
  const auto round =
      copy_topics(*row, *tables, topics, source, target, [](const auto&) { return false; });
  if (!round)
    return tl::unexpected{round.error()};
  if (!round->notes.empty())
    return tl::unexpected{round->notes.front().error};
  if (round->incomplete)
    return failed("a topic changed while its settings were copied");
  return {};
}

} // namespace lance::cluster::mirror
