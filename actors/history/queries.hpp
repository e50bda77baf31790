// GetNodeReports (wire/node_reports.hpp) has two kinds of reports about the history. Their queries
// travel as bytes (wire/byte_layout.hpp).
#pragma once

#include <optional>

#include "actors/history/samples.hpp"

namespace lance::actors::history {

/// The body of this report is the JSON of docs/api/history.md.
inline constexpr std::string_view view_report_kind = "history";
inline constexpr std::uint32_t listed_changes_max = 1'000;
inline constexpr std::size_t queried_text_bytes_max = 1'000;

/// The view `cluster_changes` omits the changes of clients. A node asks only itself for that view.
enum class view : std::uint8_t { cluster, topic, group, change_log, rates, cluster_changes };

struct view_query {
  view wanted = view::cluster;
  bool day = false;
  std::optional<node_id> node{};
  std::string text{}; ///< The text is the name of a topic or group, or a part of a change.
  std::optional<change_kind> kind{};
  std::uint32_t offset = 0;
  std::uint32_t limit = 100;
  static void layout(auto& self, auto& io) {
    io(self.wanted, wire::up_to(view::cluster_changes));
    io(self.day);
    io.with_flag(self.node);
    io(self.text, {.bytes_max = queried_text_bytes_max});
    io.all(self.kind, self.offset);
    io(self.limit, {.most = listed_changes_max});
  }
};

/// The body of this report is a `page`. Only nodes may ask for it.
inline constexpr std::string_view page_report_kind = "history_page";

struct page_query {
  static constexpr std::size_t cursors_max = 64;

  std::uint64_t until_ms = 0;
  std::vector<cursor> own{};     ///< A node answers only for its own cursor in this list.
  std::vector<cursor> relayed{}; ///< Every node answers for these cursors, from its copies.
  static void layout(auto& self, auto& io) {
    io(self.until_ms);
    io(self.own, {.count_max = cursors_max});
    io(self.relayed, {.count_max = cursors_max});
  }
};

} // namespace lance::actors::history
