#include "actors/messages/deleted_logs.hpp"

#include <charconv>

namespace lance::actors {

void deleted_logs::note(std::string_view directory, std::uint64_t end_record) {
  const auto slash = directory.rfind('/');
  std::uint32_t partition = 0;
  if (slash == std::string_view::npos ||
      std::from_chars(directory.data() + slash + 1, directory.data() + directory.size(), partition)
              .ec != std::errc{})
    return;
  const auto parent = directory.substr(0, slash);
  const std::lock_guard lock{mutex_};
  const auto [at, fresh] = ends_.insert_or_assign(
      {std::string{parent.substr(parent.rfind('/') + 1)}, partition}, end_record);
  if (fresh)
    order_.push_back(at);
  if (order_.size() > logs_max) {
    ends_.erase(order_.front());
    order_.pop_front();
  }
}

std::map<std::uint32_t, std::uint64_t> deleted_logs::ends_of(const std::string& topic) const {
  std::map<std::uint32_t, std::uint64_t> found;
  const std::lock_guard lock{mutex_};
  for (auto at = ends_.lower_bound({topic, 0}); at != ends_.end() && at->first.first == topic; ++at)
    found.emplace(at->first.second, at->second);
  return found;
}

} // namespace lance::actors
