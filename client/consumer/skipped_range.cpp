#include "client/consumer/skipped_range.hpp"

namespace lance::client {

std::string to_text(const skipped_range& what) {
  std::string text =
      "topic '" + what.topic + "', partition " + std::to_string(what.partition) + ": ";
  if (what.tombstones_before)
    return text + "compaction has removed tombstones before record " +
           std::to_string(what.tombstones_before->value) +
           " that the consumer had not reached, so it may keep deleted keys: read the partition "
           "from its start, and raise delete.retention.ms";
  if (what.records) {
    text += std::to_string(*what.records) + (*what.records == 1 ? " record" : " records");
    if (what.record && *what.records > 0)
      text += " (" + std::to_string(what.record->value) + " to " +
              std::to_string(what.record->value + *what.records - 1) + ")";
  } else {
    text += std::to_string(what.to.value - what.from.value) + " bytes of records (offsets " +
            std::to_string(what.from.value) + " to " + std::to_string(what.to.value) + ")";
  }
  return text + (what.records == 1 ? " was" : " were") +
         " removed by retention before the consumer read them";
}

} // namespace lance::client
