#include "runtime/cgroup.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>

namespace lance::runtime {

namespace fs = std::filesystem;

std::optional<std::string> first_line(const fs::path& path) {
  std::ifstream file{path};
  std::string line;
  if (!file || !std::getline(file, line))
    return std::nullopt;
  return line;
}

std::optional<std::uint64_t> number_after(const fs::path& path, std::string_view name) {
  std::ifstream file{path};
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with(name))
      continue;
    const auto digit = std::min(line.find_first_not_of(" \t", name.size()), line.size());
    return number_in<std::uint64_t>(std::string_view{line}.substr(digit));
  }
  return std::nullopt;
}

std::optional<std::string> cgroup_path(const std::string& root, std::string_view controller) {
  std::ifstream file{root + "/proc/self/cgroup"};
  for (std::string line; std::getline(file, line);) {
    const auto first = line.find(':');
    const auto second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos)
      continue;
    std::stringstream names{line.substr(first + 1, second - first - 1)};
    if (controller.empty() && second == first + 1)
      return line.substr(second + 1);
    for (std::string name; std::getline(names, name, ',');)
      if (!controller.empty() && name == controller)
        return line.substr(second + 1);
  }
  return std::nullopt;
}

void each_group(const fs::path& mount, const std::string& group,
                const std::function<void(const fs::path&)>& look) {
  std::error_code ignored;
  for (auto path = fs::path{group}.relative_path(); !path.empty(); path = path.parent_path())
    if (fs::is_directory(mount / path, ignored))
      look(mount / path);
  look(mount);
}

} // namespace lance::runtime
