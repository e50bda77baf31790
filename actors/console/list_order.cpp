#include "actors/console/list_order.hpp"

#include <algorithm>
#include <numeric>

namespace lance::actors::console {

namespace {

constexpr double outlier_factor = 3;

std::vector<list_cell> cells_of_column(const list_column& column, std::size_t rows) {
  std::vector<list_cell> cells;
  cells.reserve(rows);
  for (std::size_t row = 0; row < rows; ++row)
    cells.push_back(column.cell(row));
  return cells;
}

// An outlier has three times the mean of the other rows. It also has a third of the largest value,
// because among many idle rows each active one would otherwise be an outlier.
std::vector<std::size_t> outliers_among(const std::vector<list_cell>& cells, double least) {
  double sum = 0;
  double largest = 0;
  double known = 0;
  for (const auto& each : cells)
    if (const auto* value = std::get_if<double>(&each)) {
      sum += *value;
      largest = std::max(largest, *value);
      ++known;
    }
  std::vector<std::size_t> rows;
  for (std::size_t row = 0; known > 1 && row < cells.size(); ++row)
    if (const auto* value = std::get_if<double>(&cells[row]);
        value != nullptr && *value >= std::max(least, largest / outlier_factor) &&
        *value >= outlier_factor * (sum - *value) / (known - 1))
      rows.push_back(row);
  return rows;
}

} // namespace

list_column member_column(const std::vector<json>& rows, const std::string& name,
                          double least_outlier) {
  const auto cell = [&rows, name](std::size_t row) -> list_cell {
    const auto found = rows[row].find(name);
    if (found != rows[row].end() && found->is_number())
      return found->get<double>();
    if (found != rows[row].end() && found->is_string())
      return found->get<std::string>();
    return {};
  };
  return {name, cell, least_outlier};
}

client::outcome<list_order> list_order::of(std::string_view sort, std::size_t rows,
                                           const std::vector<list_column>& columns) {
  list_order made;
  made.order_.resize(rows);
  std::iota(made.order_.begin(), made.order_.end(), std::size_t{0});
  if (!sort.empty()) {
    const auto column = std::ranges::find(columns, sorted_column(sort), &list_column::name);
    if (column == columns.end()) {
      std::string names;
      for (const auto& each : columns)
        names += each.name + ", ";
      return bad_request("the parameter 'sort' must be one of " + names +
                         "with - in front for the descending order");
    }
    const auto cells = cells_of_column(*column, rows);
    const bool descending = sort.starts_with('-');
    std::ranges::stable_sort(made.order_, [&](std::size_t one, std::size_t other) {
      if (cells[one].index() != cells[other].index())
        return cells[one].index() > cells[other].index();
      return descending ? cells[other] < cells[one] : cells[one] < cells[other];
    });
  }
  for (const auto& each : columns)
    if (each.least_outlier > 0)
      if (auto found = outliers_among(cells_of_column(each, rows), each.least_outlier);
          !found.empty())
        made.outliers_.push_back({each.name, std::move(found)});
  return made;
}

std::span<const std::size_t> list_order::page(std::uint64_t offset, std::uint64_t limit) const {
  const auto rest = std::span{order_}.subspan(std::min<std::size_t>(offset, order_.size()));
  return rest.first(std::min<std::size_t>(limit, rest.size()));
}

json list_order::marked(std::size_t row, json shown) const {
  for (const auto& each : outliers_)
    if (std::ranges::binary_search(each.rows, row))
      shown["outlier_in"].push_back(each.name);
  return shown;
}

json list_order::outliers() const {
  auto counts = json::object();
  for (const auto& each : outliers_)
    counts[each.name] = each.rows.size();
  return counts;
}

} // namespace lance::actors::console
