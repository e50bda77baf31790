#include "config/kafka/log_directory.hpp"

#include <filesystem>

namespace lance::config::kafka {

bool is_log_directory(const std::string& path) {
  const auto has = [&](const char* name) {
    std::error_code fault; // The node reports a directory that it cannot read.
    return std::filesystem::exists(path + '/' + name, fault);
  };
  return !has("node.json") && (has("meta.properties") || has("__cluster_metadata-0") ||
                               has("recovery-point-offset-checkpoint"));
}

} // namespace lance::config::kafka
