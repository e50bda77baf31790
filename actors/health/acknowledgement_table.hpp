// The table has the newest acknowledgement of each problem that this node has heard of. A row stays
// for 30 days even after its end, because it overrides older rows of nodes that have missed it.
// The class is plain, and has one owner.
#pragma once

#include <span>
#include <utility>

#include "wire/acknowledgements.hpp"

namespace lance::actors {

class acknowledgement_table {
 public:
  explicit acknowledgement_table(wire::acknowledgement_list stored = {})
      : list_(std::move(stored)) {}

  /// Returns false if the table is full of acknowledgements that are in force.
  [[nodiscard]] bool put(const wire::acknowledge_request& request, std::string by,
                         std::uint64_t now_ms);
  [[nodiscard]] wire::acknowledgement_list find(std::span<const std::string> problems) const;
  [[nodiscard]] const wire::acknowledgement_list& all() const noexcept { return list_; }

 private:
  wire::acknowledgement_list list_; ///< The oldest row is the first.
};

} // namespace lance::actors
