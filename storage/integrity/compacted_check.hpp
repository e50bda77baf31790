// The functions check the compacted part of a log that is not open. Each `directory` is
// that of the log. The functions block, and change nothing.
#pragma once

#include <optional>
#include <string>

#include "storage/compaction/compacted_list.hpp"
#include "storage/format/log_start.hpp"

namespace lance::storage {

/// Returns false if retention has emptied the part. The border of such a list has no meaning.
[[nodiscard]] inline bool covers_batches(const compacted_list& list) noexcept {
  return list.start.number < list.border.number || !list.files.empty();
}

[[nodiscard]] std::string compacted_list_path(const std::string& directory,
                                              std::string_view name = compacted_list_name);
/// Returns the directory of the log that has this segment or compacted file.
[[nodiscard]] std::string log_directory_of(const std::string& path);

/// Returns the list, whichever log it names, or nothing if it is missing or corrupted. The error is
/// io_failed.
[[nodiscard]] result<std::optional<compacted_list>>
load_compacted_list(disk& files, const std::string& directory);
/// Returns what the list says of the compacted file, or null.
[[nodiscard]] const compacted_facts* find_listed(const compacted_list& list,
                                                 const std::string& path);

/// Returns what `log.start` says, with the numbers of the first segment if its header is intact.
/// Returns nothing if the log has neither. The error is io_failed.
[[nodiscard]] result<std::optional<log_start>> find_stored_start(disk& files,
                                                                 const std::string& directory);

/// Returns why the list does not fit the log's files, or an empty text. examine() checks the
/// contents of the files. The error is io_failed.
[[nodiscard]] result<std::string> problem_of_compacted_list(disk& files,
                                                            const std::string& directory);

/// Returns the first record of the first batch in which two compacted parts differ, or nothing.
/// Only the batches that both parts cover count, in whichever files they lie. The errors are
/// io_failed, and corrupt if a file does not verify.
[[nodiscard]] result<std::optional<record_number>>
first_compacted_difference(disk& files, const std::string& directory_a, const compacted_list& a,
                           const std::string& directory_b, const compacted_list& b);

} // namespace lance::storage
