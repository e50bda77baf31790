#include "cluster/mirror/catalog_course.hpp"

#include <algorithm>
#include <utility>

#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/catalog_topics.hpp"

namespace lance::cluster {

namespace {

constexpr std::uint64_t catalog_topics_interval_ns = 5 * s_in_ns;
constexpr std::uint64_t catalog_acls_interval_ns = 30 * s_in_ns;
/// A round that has failed, or is incomplete, is repeated after this time.
constexpr std::uint64_t catalog_retry_ns = 2 * s_in_ns;

struct catalog_duty {
  std::uint64_t due_ns = 0;
  std::int64_t complete_ms = 0;
  wire::mirror_trouble trouble{};
  std::vector<wire::mirror_note> notes{};
};

} // namespace

struct catalog_course::state {
  std::string link;
  mirror_source& source;
  mirror_site& site;
  catalog_duty topics{};
  catalog_duty acls{};
  std::shared_ptr<const mirror_tables> seen{};
  std::uint64_t link_revision = 0;
  std::vector<std::pair<std::string, std::uint64_t>> awaited{}; ///< These rows await their topics.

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
    const auto began_ms = site.wall_ms();
    auto round = copy_topics(row, tables, {}, source, site);
    const bool complete = round && !round->incomplete;
    topics.due_ns = site.steady_ns() + (complete ? catalog_topics_interval_ns : catalog_retry_ns);
    topics.trouble = round ? wire::mirror_trouble{} : round.error();
    if (round)
      topics.notes = std::move(round->notes);
    if (complete)
      topics.complete_ms = began_ms;
  }

  void follow_acls(const wire::mirror_link& row, const mirror_tables& tables) {
    const auto began_ms = site.wall_ms();
    mirror_result<std::vector<wire::mirror_note>> notes{};
    if (row.acls && access_follows(tables.table, link))
      notes = copy_acls(link, tables.table, source, site);
    acls.due_ns = site.steady_ns() + (notes ? catalog_acls_interval_ns : catalog_retry_ns);
    acls.trouble = notes ? wire::mirror_trouble{} : notes.error();
    if (!notes)
      return;
    acls.notes = std::move(*notes);
    acls.complete_ms = began_ms;
  }
};

catalog_course::catalog_course(std::string link, mirror_source& source, mirror_site& site)
    : state_(std::make_unique<state>(state{std::move(link), source, site})) {}

catalog_course::~catalog_course() = default;

std::uint64_t catalog_course::step() {
  auto& now = *state_;
  const auto tables = now.site.tables();
  const auto* row = tables->table.find_link(now.link);
  if (row == nullptr)
    return now.site.steady_ns() + catalog_topics_interval_ns;
  now.notice_changes(tables, *row);
  // The ACLs come first, so that a new topic has its DENYs before it has records.
  if (now.site.steady_ns() >= now.acls.due_ns)
    now.follow_acls(*row, *tables);
  if (now.site.steady_ns() >= now.topics.due_ns)
    now.follow_topics(*row, *tables);
  return std::min(now.topics.due_ns, now.acls.due_ns);
}

void catalog_course::refresh() noexcept {
  state_->topics.due_ns = state_->acls.due_ns = 0;
}

void catalog_course::describe(wire::mirror_link_facts& facts) const {
  const auto& now = *state_;
  facts.trouble = now.topics.trouble.is_set() ? now.topics.trouble : now.acls.trouble;
  facts.topics_ms = now.topics.complete_ms;
  facts.access_ms = now.acls.complete_ms;
  for (const auto* duty : {&now.acls, &now.topics})
    for (const auto& each : duty->notes)
      if (facts.notes.size() < wire::mirror_link_notes_max)
        facts.notes.push_back(each);
}

mirror_result<> copy_shapes(const std::string& link, std::span<const std::string> topics,
                            mirror_source& source, mirror_site& site) {
  if (topics.empty())
    return {};
  const auto failed = [](const std::string& detail) {
    return tl::unexpected{wire::mirror_trouble{wire::mirror_cause::local_failure, detail}};
  };
  const auto tables = site.tables();
  const auto* row = tables->table.find_link(link);
  if (row == nullptr)
    return failed("the link " + link + " was deleted");
  const auto round = copy_topics(*row, *tables, topics, source, site);
  if (!round)
    return tl::unexpected{round.error()};
  if (!round->notes.empty())
    return tl::unexpected{round->notes.front().trouble};
  if (round->incomplete)
    return failed("a topic changed while its settings were copied");
  return {};
}

} // namespace lance::cluster
