// The functions recover the compacted part of a log that is being opened, and replace that of a log
// which gets a new start. They block, and run on any thread, one at a time for each log.
#pragma once

#include <string>
#include <string_view>

#include "storage/compaction/compacted_list.hpp"
#include "storage/format/log_start.hpp"

namespace lance::storage {

struct opening_log;

/// A follower writes the list of a copied part under this name, before its new start.
inline constexpr std::string_view next_compacted_list_name = "list.next";

[[nodiscard]] bool has_compacted_list(disk& files, const std::string& directory);

/// Reads the list of a log whose segments are recovered. The log is damaged if the list or one of
/// its files is missing, or if the segments do not continue at the border. In a log that takes
/// writes, the list is durable on return, and unlisted files are deleted. The error is io_failed.
result<> recover_compacted_part(opening_log& log);

/// Replaces the compacted part, after `log.start` has decided a new start: by the copied part if
/// `start.compacted`, and otherwise by none. The call may be repeated after a crash. The change is
/// durable on return, and the next opening deletes the previous files. The error is io_failed.
result<> install_compacted_part(disk& files, const std::string& directory, const log_start& start);

} // namespace lance::storage
