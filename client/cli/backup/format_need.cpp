#include "client/cli/backup/format_need.hpp"

#include <string>

#include "runtime/released_formats.hpp"
#include "wire/known_settings.hpp"

namespace lance::client::cli {

void format_need::raise(std::uint32_t level, std::string_view cause) noexcept {
  if (level <= level_)
    return;
  level_ = level;
  cause_ = cause;
}

void format_need::add(const saved_slice& records) noexcept {
  if (records.compacted_bytes)
    raise(runtime::compaction_level, "compacted topics");
  if (records.transactions || records.placeholders > 0)
    raise(runtime::transactions_level, "records of transactions");
}

void format_need::add(const wire::topic_policy& policy) {
  if (policy.compact.value_or(false))
    raise(runtime::compaction_level, "compacted topics");
  for (const auto& [name, value] : policy.settings)
    raise(wire::level_of_setting(name, value), "the settings of the topics");
}

void format_need::add_deleted_records() noexcept {
  raise(runtime::kafka_level, "partitions with deleted records");
}

outcome<> format_need::check(admin& server) const {
  if (level_ == 0)
    return {};
  const auto status = server.cluster_status();
  if (!status)
    return tl::unexpected{status.error()};
  if (status->formats >= level_)
    return {};
  return refuse(errc::unsupported,
                std::string{cause_} + " need format level " + std::to_string(level_) +
                    ", but the servers have level " + std::to_string(status->formats) +
                    ": upgrade all servers, then run 'lnc cluster upgrade --finish'",
                server.node());
}

} // namespace lance::client::cli
