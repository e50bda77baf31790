// What people see of many things, as a table, or of one, line by line. Each column is described
// once: its name, the member, and how that is shown. Cells and values may hold any text of a
// client: control characters and line ends in them are escaped. Pure; any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/cli/input/units.hpp"
#include "wire/layout.hpp"

namespace lance::client::cli {

/// Texts as they are, numbers in digits, enumerations by their words.
struct plainly {
  template <class T>
  [[nodiscard]] std::string operator()(const T& value) const {
    if constexpr (std::is_convertible_v<const T&, std::string_view>)
      return std::string{std::string_view{value}};
    else if constexpr (wire::worded<T>)
      return std::string{wire::to_text(value)};
    else if constexpr (std::is_arithmetic_v<T>)
      return std::to_string(value);
    else
      return std::to_string(value.value); // a byte_offset, an id, ...
  }
};

template <class Row>
struct column {
  std::string_view name;
  std::function<std::string(const Row&)> cell;

  /// `member`: a member of Row, or a function of it. Where it has no value, the cell is `-`.
  template <class Member, class Show = plainly>
  column(std::string_view head, Member member, Show show = {})
      : name(head),
        cell([member, show](const Row& row) { return shown(std::invoke(member, row), show); }) {}

 private:
  template <class T, class Show>
  static std::string shown(const T& value, const Show& show) {
    return std::string{show(value)};
  }
  template <class T, class Show>
  static std::string shown(const std::optional<T>& value, const Show& show) {
    return value ? std::string{show(*value)} : "-";
  }
};

/// Lines of cells, each column as wide as its widest one. No line ends with a blank.
[[nodiscard]] std::string aligned(const std::vector<std::vector<std::string>>& lines);

/// The names, and a line for each row.
template <class Row>
[[nodiscard]] std::string table_of(const std::vector<Row>& rows,
                                   const std::vector<column<Row>>& columns) {
  std::vector<std::vector<std::string>> lines(1 + rows.size());
  for (const auto& each : columns) {
    lines.front().emplace_back(each.name);
    for (std::size_t at = 0; at < rows.size(); ++at)
      lines[at + 1].push_back(printable_in_line(each.cell(rows[at])));
  }
  return aligned(lines);
}

/// Lines of a name and a value each: `leader    2`.
class fact_lines {
 public:
  /// The values begin in this column.
  explicit fact_lines(std::size_t indent) : indent_(indent) {}

  template <class T>
  void add(std::string_view name, const T& value) {
    text_.append(name).append(name.size() < indent_ ? indent_ - name.size() : 0, ' ');
    text_.append(printable_in_line(plainly{}(value))) += '\n';
  }
  /// No line where there is no value.
  template <class T>
  void add(std::string_view name, const std::optional<T>& value) {
    if (value)
      add(name, *value);
  }
  void add_line(const std::string& whole) { text_ += printable_in_line(whole) + "\n"; }
  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  std::size_t indent_;
  std::string text_;
};

} // namespace lance::client::cli
