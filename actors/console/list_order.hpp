// A paged list is sorted before it is cut into pages, and its outliers are found among all of its
// rows (docs/api/README.md, "Lists"). The functions are pure, so any thread may call them.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/console/route.hpp"

namespace lance::actors::console {

/// A cell is unknown, a number or a text.
using list_cell = std::variant<std::monostate, double, std::string>;

struct list_column {
  std::string name;
  std::function<list_cell(std::size_t row)> cell;
  /// Smaller numbers are never outliers. With 0 the column has no outliers.
  double least_outlier = 0;
};

// The constants give the smallest outliers of the usual columns.
inline constexpr double outlier_count = 100;
inline constexpr double outlier_rate = 1;
inline constexpr double outlier_bytes = 10'000;
inline constexpr double outlier_byte_rate = 1'000;
inline constexpr double outlier_seconds = 10;

/// Returns the column of a member of JSON objects. The column refers to `rows`.
[[nodiscard]] list_column member_column(const std::vector<json>& rows, const std::string& name,
                                        double least_outlier = 0);

class list_order {
 public:
  /// `sort` is empty, or names a column, with `-` in front for the descending order. Unknown cells
  /// come last, and equal ones keep their order. Any other `sort` fails with invalid_request.
  [[nodiscard]] static client::outcome<list_order> of(std::string_view sort, std::size_t rows,
                                                      const std::vector<list_column>& columns);

  /// Returns the positions that the rows of a page had before they were sorted.
  [[nodiscard]] std::span<const std::size_t> page(std::uint64_t offset, std::uint64_t limit) const;
  /// Returns `shown` with the member `outlier_in`, if the row at this position is an outlier.
  [[nodiscard]] json marked(std::size_t row, json shown) const;
  /// Returns an object with the number of outliers of each column that has some.
  [[nodiscard]] json outliers() const;

 private:
  struct column_outliers {
    std::string name;
    std::vector<std::size_t> rows; ///< The positions ascend.
  };

  std::vector<std::size_t> order_;
  std::vector<column_outliers> outliers_;
};

/// Returns the name of the column in a value of the parameter `sort`.
[[nodiscard]] constexpr std::string_view sorted_column(std::string_view sort) noexcept {
  return sort.substr(sort.starts_with('-') ? 1 : 0);
}

} // namespace lance::actors::console
