#include "actors/metadata/mirror_news.hpp"

#include <tuple>
#include <utility>

#include "cluster/mirror/mirrors_shapes.hpp"

namespace lance::actors {

bool mirror_news::applied(const applied_entry& what) {
  is_outdated_ = is_outdated_ || what.mirrors;
  const auto is_mirrored = [&](const cluster::topic* topic) {
    return topic != nullptr && tables_.mirrors.find_topic(topic->name) != nullptr;
  };
  bool urgent = false;
  if (what.topic && is_mirrored(&what.topic->row)) {
    lags_ = true;
    urgent = what.topic->kind == cluster::change_kind::created;
    if (urgent)
      add_log(what.topic->row, cluster::log_of(what.topic->row.id), 0);
    else if (what.topic->kind == cluster::change_kind::deleted)
      is_outdated_ = true;
  }
  for (const auto log : what.logs) {
    const auto* placed = tables_.places.find(log);
    const auto* topic = placed == nullptr ? nullptr : tables_.topics.find(placed->topic);
    if (is_mirrored(topic) && (view_ == nullptr || view_->find(log).row == nullptr)) {
      lags_ = urgent = true;
      add_log(*topic, log, placed->partition);
    }
  }
  if (view_ == nullptr || view_->log_count() < added_logs_max)
    catch_up();
  return urgent;
}

void mirror_news::add_log(const cluster::topic& topic, log_id log, std::uint32_t partition) {
  const auto* row = view_ == nullptr ? nullptr : view_->table().find_topic(topic.name);
  is_outdated_ = is_outdated_ || row == nullptr || view_->added_logs() >= added_logs_max;
  if (is_outdated_)
    return;
  view_ = std::make_shared<const mirror_view>(view_, topic.id, log, mirrored_log{row, partition});
  is_untold_ = true;
}

std::optional<mirrors_seen> mirror_news::next_view(bool tables_current) {
  const bool became_current = tables_current && !std::exchange(was_current_, true);
  const bool is_untold = std::exchange(is_untold_, false);
  const auto& table = tables_.mirrors;
  if (std::exchange(is_outdated_, false) &&
      (view_ != nullptr || !table.links().empty() || !table.topics().empty())) {
    auto made = cluster::mirror::mirror_tables_of(table, tables_.topics, tables_.places);
    made.has_bucket = has_bucket_;
    made.formats = formats_;
    view_ = std::make_shared<const mirror_view>(
        std::make_shared<const cluster::mirror::mirror_tables>(std::move(made)), board_);
    lags_ = false;
  } else if (view_ == nullptr || (!became_current && !is_untold)) {
    return std::nullopt;
  }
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
