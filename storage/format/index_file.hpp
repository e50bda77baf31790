// The .idx file as a whole: written, judged. Blocks; any thread.
#pragma once

#include <string>

#include "storage/disk/file.hpp"
#include "storage/format/index.hpp"
#include "storage/format/segment_facts.hpp"

namespace lance::storage {

/// The header that belongs to a segment whose first entry this is.
[[nodiscard]] index_header header_of(log_id log, segment_id segment,
                                     const index_entry& first) noexcept;

/// Makes the index file hold exactly these entries (at least one): `sound` leading entries and the
/// header are already there and kept. Without `sync` it is not synced: the index is derived.
/// With `rewrite` the sound entries are written again in their place, as a failed sync demands.
/// Errors: io_failed, also when `entries` has failed; the file is short then.
result<> write_index(disk& door, const std::string& path, log_id log, segment_id segment,
                     const index_view& entries, std::size_t sound, bool sync = false,
                     bool rewrite = false);

/// Makes the index of a closed segment anew from its headers and puts it in the place of the old
/// one, which stays whole for who has it mapped. Errors: corrupt when the headers do not lead to
/// the segment's end (the old index is left), io_failed.
result<> replace_index(disk& door, const std::string& path, file& data, log_id log,
                       const segment_facts& facts);

/// Nothing happens when there is none.
result<> remove_index(disk& door, const std::string& path);

/// The bytes of an index file; null when it is missing or unreadable, which means the same here.
[[nodiscard]] std::unique_ptr<mapping> load_index(disk& door, const std::string& path);

/// The entries of an index file that can be believed as far as the file itself shows: the header is
/// whole and names this segment, and the entries follow from one another. Empty view when none.
[[nodiscard]] byte_view believable_entries(byte_view file, log_id log, segment_id segment) noexcept;

/// True if the file has, byte for byte, the header that belongs to a segment with this first entry.
[[nodiscard]] bool has_header_of(byte_view file, log_id log, segment_id segment,
                                 const index_entry& first) noexcept;
/// True if the file has, byte for byte, this entry at its place.
[[nodiscard]] bool has_entry(byte_view file, std::size_t at, const index_entry& entry) noexcept;

} // namespace lance::storage
