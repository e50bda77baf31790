#include "actors/metadata/mirror_news.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "cluster/mirror/mirrors_shapes.hpp"

namespace lance::actors {

bool mirror_news::applied(const applied_entry& what) {
  is_outdated_ = is_outdated_ || what.mirrors;
  const auto is_mirrored = [&](const cluster::topic* topic) {
    return topic != nullptr && tables_.mirrors.find_topic(topic->name) != nullptr;
  };
  const auto is_new = [&](log_id log) {
    const auto* placed = tables_.places.find(log);
    return placed != nullptr && is_mirrored(tables_.topics.find(placed->topic)) &&
           (view_ == nullptr || view_->find(log).row == nullptr);
  };
  const bool of_topic = what.topic && is_mirrored(&what.topic->row);
  const bool urgent = (of_topic && what.topic->kind == cluster::change_kind::created) ||
                      std::ranges::any_of(what.logs, is_new);
  is_outdated_ = is_outdated_ || of_topic || urgent;
  return urgent;
}

std::optional<mirrors_seen> mirror_news::next_view(bool tables_current) {
  const bool became_current = tables_current && !std::exchange(was_current_, true);
  const auto& table = tables_.mirrors;
  if (std::exchange(is_outdated_, false) &&
      (view_ != nullptr || !table.links().empty() || !table.topics().empty()))
    view_ = std::make_shared<const mirror_view>(
        std::make_shared<const cluster::mirror_tables>(
            cluster::mirror_tables_of(table, tables_.topics, tables_.places)),
        board_);
  else if (view_ == nullptr || !became_current)
    return std::nullopt;
  return mirrors_seen{view_, was_current_};
}

std::optional<mirror_duties> mirror_news::unless_told(mirror_duties duties) {
  const auto members = [](const mirror_duties& of) {
    return std::tie(of.led, of.leads_meta, of.tables_current, of.disk_is_short, of.group_logs);
  };
  if (told_ && members(*told_) == members(duties))
    return std::nullopt;
  told_ = std::move(duties);
  return told_;
}

} // namespace lance::actors
