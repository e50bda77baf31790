#include "actors/messages/mirror_view.hpp"

#include <utility>

namespace lance::actors {

namespace {

constexpr std::size_t board_refused_names_max = 100;

} // namespace

void mirror_board::set_progress(const std::string& link, std::map<log_id, log_progress> logs) {
  const std::lock_guard held{guard_};
  if (logs.empty())
    progress_.erase(link);
  else
    progress_[link].swap(logs); // The previous progress is freed outside the lock.
}

std::optional<mirror_board::log_progress> mirror_board::progress_of(log_id log) const {
  const std::lock_guard held{guard_};
  for (const auto& [link, logs] : progress_)
    if (const auto found = logs.find(log); found != logs.end())
      return found->second;
  return std::nullopt;
}

void mirror_board::set_forwarder(const std::string& link,
                                 std::shared_ptr<batch_forwarder> forwarder) {
  const std::lock_guard held{guard_};
  auto& slot = forwarders_[link];
  slot.swap(forwarder); // The previous forwarder ends outside the lock.
  if (slot == nullptr)
    forwarders_.erase(link);
}

std::shared_ptr<batch_forwarder> mirror_board::forwarder_of(std::string_view link) const {
  const std::lock_guard held{guard_};
  const auto found = forwarders_.find(link);
  return found == forwarders_.end() ? nullptr : found->second;
}

void mirror_board::add_jump(const std::string& topic, std::uint64_t sequences) {
  const std::lock_guard held{guard_};
  jumps_[topic] += sequences;
}

std::uint64_t mirror_board::jumped(std::string_view topic) const {
  const std::lock_guard held{guard_};
  const auto found = jumps_.find(topic);
  return found == jumps_.end() ? 0 : found->second;
}

void mirror_board::note_refused_name(const std::string& link, std::string_view topic) {
  const std::lock_guard held{guard_};
  if (auto& names = refused_names_[link]; names.size() < board_refused_names_max)
    names.insert(wire::mirror_text(topic, 255));
}

std::vector<std::string> mirror_board::take_refused_names(std::string_view link) {
  const std::lock_guard held{guard_};
  const auto found = refused_names_.find(link);
  if (found == refused_names_.end())
    return {};
  std::vector<std::string> names(found->second.begin(), found->second.end());
  refused_names_.erase(found);
  return names;
}

mirror_view::mirror_view(std::shared_ptr<const cluster::mirror::mirror_tables> tables,
                         std::shared_ptr<mirror_board> board)
    : tables_(std::move(tables)), board_(std::move(board)) {
  for (const auto& [name, topic] : tables_->topics) {
    const auto* row = tables_->table.find_topic(name);
    if (row == nullptr)
      continue;
    add_topic(topic.id, *row);
    for (std::uint32_t partition = 0; partition < topic.logs.size(); ++partition)
      logs_.emplace(topic.logs[partition], mirrored_log{row, partition});
  }
}

mirror_view::mirror_view(const std::shared_ptr<const mirror_view>& previous, topic_id topic,
                         log_id log, mirrored_log added)
    : tables_(previous->tables_), board_(previous->board_), base_(previous) {
  if (previous->base_ != nullptr)
    *this = *previous;
  if (added.partition == 0)
    add_topic(topic, *added.row);
  logs_.emplace(log, added);
}

void mirror_view::add_topic(topic_id topic, const wire::mirror_topic& row) {
  rows_.emplace(topic, &row);
  // If a source names two topics with one id, the second one keeps the id of this cluster.
  if (const auto id = wire::parse_topic_uuid(row.uuid); id && !topic_of(*id)) {
    topics_.emplace(*id, topic);
    uuids_.emplace(topic, *id);
  }
}

const wire::mirror_topic* mirror_view::row_of(topic_id topic) const noexcept {
  for (const auto* layer : {this, base_.get()})
    if (layer != nullptr)
      if (const auto found = layer->rows_.find(topic); found != layer->rows_.end())
        return found->second;
  return nullptr;
}

mirrored_log mirror_view::find(log_id log) const noexcept {
  for (const auto* layer : {this, base_.get()})
    if (layer != nullptr)
      if (const auto found = layer->logs_.find(log); found != layer->logs_.end())
        return found->second;
  return {};
}

std::optional<std::array<std::byte, 16>> mirror_view::uuid_of(topic_id topic) const noexcept {
  for (const auto* layer : {this, base_.get()})
    if (layer != nullptr)
      if (const auto found = layer->uuids_.find(topic); found != layer->uuids_.end())
        return found->second;
  return std::nullopt;
}

std::optional<topic_id> mirror_view::topic_of(const std::array<std::byte, 16>& id) const noexcept {
  for (const auto* layer : {this, base_.get()})
    if (layer != nullptr)
      if (const auto found = layer->topics_.find(id); found != layer->topics_.end())
        return found->second;
  return std::nullopt;
}

} // namespace lance::actors
