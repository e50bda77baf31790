// The node report `deletions` tells a coordinator who has asked this node to delete or change some
// topics, and where their deleted replicas ended. Query and body are bytes (wire/byte_layout.hpp).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "actors/clients/change_authors.hpp"
#include "actors/clients/report_service.hpp"
#include "actors/messages/deleted_logs.hpp"

namespace lance::actors {

inline constexpr std::string_view deletions_report = "deletions";

struct deletions_query {
  static constexpr std::size_t topics_max = 200;
  std::vector<std::string> topics{};
  static void layout(auto& self, auto& io) { io(self.topics, {.count_max = topics_max}); }
};

struct topic_deletions {
  struct log_end {
    std::uint32_t partition = 0;
    std::uint64_t record = 0;
    static void layout(auto& self, auto& io) { io.all(self.partition, self.record); }
  };
  std::string topic{};
  std::string deleted_by{};
  std::string changed_by{};
  std::vector<log_end> ends{};
  static void layout(auto& self, auto& io) {
    io.all(self.topic, self.deleted_by, self.changed_by, self.ends);
  }
};

struct deletions_body {
  std::vector<topic_deletions> topics{};
  static void layout(auto& self, auto& io) { io(self.topics); }
};

/// Only nodes may ask for the report. Any thread may call the function.
[[nodiscard]] result<std::string> report_deletions(const report_call& call,
                                                   const deleted_logs& logs,
                                                   change_authors& authors, std::uint64_t now_ms);

} // namespace lance::actors
