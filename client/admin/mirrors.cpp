#include "client/admin/mirrors.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/formats.hpp"
#include "runtime/released_formats.hpp"

namespace lance::client {

namespace {

template <class Answer, class Request>
outcome<Answer> ask_about_mirrors(admin& cluster, wire::command code, const Request& request,
                                  result<Answer> (*decode)(byte_view),
                                  admin::effect does = admin::effect::none) {
  const auto payload = wire::encode(request);
  auto answer = cluster.ask({code, as_bytes(payload), wire::command::topic_response, does}, decode);
  if (answer ||
      (answer.error().code != errc::invalid_request && answer.error().code != errc::unsupported))
    return answer;
  // An older server only says that it does not know the command.
  if (const auto status = cluster.cluster_status();
      status && status->formats < runtime::mirrors_level)
    return refuse(errc::unsupported,
                  "mirrors need format level 5: upgrade all nodes, then run: lnc cluster upgrade "
                  "--finish",
                  cluster.node());
  return answer;
}

} // namespace

outcome<wire::mirror_changed> change_mirror(admin& cluster,
                                            const wire::change_mirror_request& asked) {
  // The cluster ignores these verbs for a topic that has their state or is on its way to it. The
  // client may therefore repeat them when a leader has died before its answer.
  using wire::mirror_verb;
  const bool repeatable = asked.verb == mirror_verb::forward || asked.verb == mirror_verb::follow ||
                          asked.verb == mirror_verb::cutover ||
                          asked.verb == mirror_verb::failover ||
                          asked.verb == mirror_verb::give_back;
  return ask_about_mirrors(cluster, wire::command::change_mirror, asked,
                           wire::decode_mirror_changed,
                           repeatable ? admin::effect::sets : admin::effect::changes);
}

outcome<wire::mirror_list> describe_mirrors(admin& cluster, wire::describe_mirrors_request asked) {
  const admin::one_deadline bounded{cluster};
  const auto next_page = [&] {
    return ask_about_mirrors(cluster, wire::command::describe_mirrors, asked,
                             wire::decode_mirror_list);
  };
  auto whole = next_page();
  if (std::exchange(asked.groups, false) && !whole && whole.error().code == errc::invalid_request)
    whole = next_page(); // Version 0.5.0 does not know the option.
  while (whole && whole->more) {
    if (whole->topics.empty() || whole->topics.back().row.name <= asked.after)
      return refuse(errc::bad_frame, "the server repeats a page of its mirrors", cluster.node());
    asked.after = whole->topics.back().row.name;
    auto page = next_page();
    if (!page)
      return page;
    std::ranges::move(page->topics, std::back_inserter(whole->topics));
    whole->more = page->more;
  }
  return whole;
}

outcome<wire::mirror_list> find_mirrors(admin& cluster, wire::describe_mirrors_request asked) {
  if (!cluster.offers(wire::mirrors_feature))
    return wire::mirror_list{};
  auto found = describe_mirrors(cluster, std::move(asked));
  if (!found && found.error().code == errc::unsupported)
    return wire::mirror_list{};
  return found;
}

outcome<> require_migration_level(admin& cluster, const std::string& what) {
  return cluster.cluster_status().and_then([&](const auto& status) -> outcome<> {
    if (status.formats >= runtime::migration_level)
      return {};
    return refuse(
        errc::unsupported,
        what + " needs format level 6: upgrade all nodes, then run: lnc cluster upgrade --finish",
        cluster.node());
  });
}

outcome<wire::mirror_survey> survey_mirror(admin& cluster, const wire::ask_mirror_request& asked) {
  return ask_about_mirrors(cluster, wire::command::ask_mirror, asked, wire::decode_mirror_survey);
}

outcome<wire::missing_page> read_missing(admin& cluster, const wire::ask_mirror_request& asked) {
  return ask_about_mirrors(cluster, wire::command::ask_mirror, asked, wire::decode_missing_page);
}

std::optional<std::uint64_t> mirror_age_ms(const wire::mirror_topic_status& topic,
                                           std::int64_t now_ms) noexcept {
  if (topic.row.is_forked() || topic.row.deleted || topic.complete_ms <= 0)
    return std::nullopt;
  // The clock of the node that fetches may be ahead.
  return now_ms > topic.complete_ms ? static_cast<std::uint64_t>(now_ms - topic.complete_ms) : 0;
}

bool needs_operator(const wire::mirror_topic& row) noexcept {
  return row.state == wire::mirror_state::stopped && row.step == wire::mirror_step::none &&
         !row.deleted;
}

bool has_recent_gap(const wire::mirror_topic& row, std::int64_t now_ms) noexcept {
  constexpr std::int64_t day_ms = 86'400'000;
  return std::ranges::any_of(row.gaps,
                             [&](const auto& gap) { return now_ms - gap.at_ms < day_ms; });
}

bool has_moved_all(const wire::mirror_list& list, std::string_view link) noexcept {
  bool any = false;
  for (const auto& each : list.topics) {
    if (each.row.link != link)
      continue;
    if (each.row.state != wire::mirror_state::own && !each.row.deleted)
      return false;
    any = true;
  }
  return any;
}

std::string mirror_topic_remedy(const wire::mirror_topic_status& topic) {
  return topic.error.is_set()
             ? wire::mirror_remedy(topic.error.cause, topic.row.link, topic.row.name)
             : std::string{};
}

std::string mirror_error_text(const wire::mirror_error& error) {
  if (!error.is_set())
    return error.detail;
  return std::string{wire::to_text(error.cause)} + (error.detail.empty() ? "" : ": ") +
         error.detail;
}

} // namespace lance::client
