// The functions recover the remote part of a log that is being opened, and replace that of a log
// which gets a new start. They block, and run on any thread, one at a time for each log.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/format/log_start.hpp"
#include "storage/remote/manifest.hpp"
#include "storage/segments/log_policy.hpp"

namespace lance::storage {

struct opening_log;

struct opened_remote_part {
  remote::manifest_summary summary{};
  /// The list is missing or corrupted, and the segments begin here.
  std::optional<log_place> lost_before{};
  bool in_doubt = false; ///< The list could not be made durable.
};

/// Reads the ends of the list of a log whose segments are recovered. The log is damaged if the list
/// is lost, or if the segments do not continue at the border. If segments wait for their trim, the
/// list is durable on return or in doubt. The error is io_failed.
result<> recover_remote_part(opening_log& log);

/// Replaces the remote part, after `log.start` has decided a new start: by the copied list if
/// `start.remote`, and otherwise by none. The call may be repeated after a crash. The change is
/// durable on return. The error is io_failed.
result<> install_remote_part(disk& files, const std::string& directory, const log_start& start);

/// Logs the event `remote_part_damaged` with its remedy.
void report_damaged_remote_part(const log_policy& policy, std::string_view reason);

} // namespace lance::storage
