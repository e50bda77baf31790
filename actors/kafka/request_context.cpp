#include "actors/kafka/request_context.hpp"

#include "actors/kafka/transactional_ids.hpp"
#include "runtime/formats_in_use.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors::kafka {

bool request_context::upgraded() const noexcept {
  return runtime::level_of(chosen().formats) >= runtime::kafka_level;
}

bool request_context::has_transactions() const noexcept {
  return runtime::level_of(chosen().formats) >= runtime::transactions_level;
}

bool request_context::has_compaction() const noexcept {
  return runtime::level_of(chosen().formats) >= runtime::compaction_level;
}

std::string_view request_context::fault_of_transactional_id(std::string_view id) const {
  return transactional_id_fault(id, runtime::level_of(chosen().formats));
}

} // namespace lance::actors::kafka
