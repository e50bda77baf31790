// Recognizes a log directory of Kafka. A node that started there would look as if all records were
// lost, and Kafka would no longer start beside the node's files.
#pragma once

#include <string>

namespace lance::config::kafka {

/// Returns whether the directory has Kafka's files, and none of a node. Only reads, and may block.
[[nodiscard]] bool is_log_directory(const std::string& path);

} // namespace lance::config::kafka
