// The functions move a consumer group past one record on which it is stuck, for `lnc group skip`
// and for the console. They block as the calls of admin do.
#pragma once

#include <string>
#include <vector>

#include "client/consumer/offset_reset.hpp"
#include "client/records/owned_record.hpp"

namespace lance::client {

struct skip_request {
  std::string group{};
  std::string topic{};
  std::uint32_t partition = 0;
  record_number record{};
  std::string copy_to{}; ///< A topic with this name gets the record first, and is created for it.
  bool kick = false;     ///< The members that are in the way are removed from the group.
};

struct skip_plan {
  offset_move move{};
  owned_record record{};
  std::vector<std::string> members{}; ///< The coordinator refuses the move while they are members.
  std::string refusal{};              ///< The text says why the request cannot be carried out now.
};

/// Changes nothing. Fails with invalid_request unless the record is the next one that the group
/// would read, so that a request that is sent twice skips only one record.
[[nodiscard]] outcome<skip_plan> plan_skip(const connection_options& options,
                                           const skip_request& wanted);

/// Moves the offset only after the copy is acknowledged. A failure says if the copy exists.
[[nodiscard]] outcome<> skip_record(const connection_options& options, const skip_request& wanted,
                                    const skip_plan& plan);

} // namespace lance::client
