#include "storage/integrity/compacted_check.hpp"

#include <algorithm>
#include <array>

#include "storage/compaction/batch_scanner.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/log_files.hpp"

namespace lance::storage {

namespace {

// A file that is missing or too large counts as empty, which no decoder accepts.
result<std::string> small_file_or_empty(disk& files, const std::string& path,
                                        std::uint64_t bytes_max) {
  if (!files.exists(path))
    return {};
  auto text = read_small_file(files, path, bytes_max);
  if (!text && text.error().code == errc::too_large)
    return {};
  return text;
}

// The cursor returns the verified batches of a compacted part, file after file.
class compacted_cursor {
 public:
  compacted_cursor(disk& files, const std::string& directory, const compacted_list& list)
      : scanner_(files, directory, list.log), remaining_(list.files) {}

  result<std::optional<batch_header>> next_from(record_number first) {
    while (!scanner_.at_end() || !remaining_.empty()) {
      if (scanner_.at_end()) {
        if (const auto opened = scanner_.open(remaining_.front()); !opened)
          return tl::unexpected(opened.error());
        remaining_ = remaining_.subspan(1);
      }
      const auto batch = scanner_.next();
      if (!batch)
        return tl::unexpected(batch.error());
      if (*batch && (*batch)->header.first_record >= first)
        return (*batch)->header;
      if (!*batch)
        if (const auto got = scanner_.read(1 * MiB); !got)
          return tl::unexpected(got.error());
    }
    return std::nullopt;
  }

 private:
  batch_scanner scanner_;
  std::span<const compacted_facts> remaining_;
};

bool has_same_records(const batch_header& a, const batch_header& b) noexcept {
  return a.first_record == b.first_record && a.record_count == b.record_count &&
         a.payload_length == b.payload_length && a.payload_crc == b.payload_crc;
}

} // namespace

std::string compacted_list_path(const std::string& directory, std::string_view name) {
  return layout::join(compacted_directory(directory), name);
}

std::string log_directory_of(const std::string& path) {
  return layout::parent(layout::is_compacted_name(path) ? layout::parent(path) : path);
}

result<std::optional<compacted_list>> load_compacted_list(disk& files,
                                                          const std::string& directory) {
  const auto text =
      small_file_or_empty(files, compacted_list_path(directory), compacted_list_bytes_max);
  if (!text)
    return tl::unexpected(text.error());
  auto list = decode_compacted_list(as_bytes(*text));
  return list ? std::optional{std::move(*list)} : std::nullopt;
}

const compacted_facts* find_listed(const compacted_list& list, const std::string& path) {
  const auto found = std::ranges::find_if(list.files, [&](const auto& each) {
    return layout::last_part(compacted_path(".", each)) == layout::last_part(path);
  });
  return found == list.files.end() ? nullptr : &*found;
}

result<std::optional<log_start>> find_stored_start(disk& files, const std::string& directory) {
  const auto text =
      small_file_or_empty(files, layout::join(directory, layout::log_start_name), log_start_bytes);
  if (!text)
    return tl::unexpected(text.error());
  const auto noted = decode_log_start(as_bytes(*text));
  const auto names = list_log_files(files, directory);
  if (!names)
    return tl::unexpected(names.error());
  std::array<std::byte, batch_header_bytes> bytes{};
  if (!names->segments.empty()) {
    const auto data =
        files.open(layout::join(directory, names->segments.front().name), {.read_only = true});
    if (!data)
      return tl::unexpected(data.error());
    (void)(*data)->read_now(0, bytes); // An unreadable header counts as a corrupted one.
  }
  const auto first = decode(bytes);
  if (!first || !chained(bytes, chain_seed(first->log, first->number)))
    return noted ? std::optional{*noted} : std::nullopt;
  auto start = noted.value_or(log_start{});
  start.log = first->log;
  start.next_number = first->number;
  start.next_offset = first->offset;
  start.next_record = first->first_record;
  return start;
}

result<std::string> problem_of_compacted_list(disk& files, const std::string& directory) {
  const auto start = find_stored_start(files, directory);
  if (!start)
    return tl::unexpected(start.error());
  const auto list = load_compacted_list(files, directory);
  if (!list)
    return tl::unexpected(list.error());
  if (!*list && files.exists(compacted_list_path(directory)))
    return "the list is corrupted";
  if (!*list)
    return *start && (*start)->compacted ? "the list is missing" : "";
  for (const auto& each : (*list)->files) {
    const auto path = compacted_path(directory, each);
    if (!files.exists(path))
      return layout::last_part(path) + " is missing";
    const auto data = files.open(path, {.read_only = true});
    const auto size = data ? (*data)->size() : tl::unexpected(data.error());
    if (!size)
      return tl::unexpected(size.error());
    if (*size != each.stored.file_bytes)
      return layout::last_part(path) + " does not have its listed size";
  }
  const bool continued =
      !covers_batches(**list) || (*start && (*start)->next_number <= (*list)->border.number);
  return continued ? "" : "the segments do not continue the compacted part";
}

result<std::optional<record_number>>
first_compacted_difference(disk& files, const std::string& directory_a, const compacted_list& a,
                           const std::string& directory_b, const compacted_list& b) {
  compacted_cursor in_a{files, directory_a, a};
  compacted_cursor in_b{files, directory_b, b};
  const auto first = std::max(a.start.record, b.start.record);
  const auto end = std::min(a.border.record, b.border.record);
  while (true) {
    const auto of_a = in_a.next_from(first);
    const auto of_b = in_b.next_from(first);
    if (!of_a || !of_b)
      return tl::unexpected((of_a ? of_b : of_a).error());
    const auto record =
        std::min(*of_a ? (*of_a)->first_record : end, *of_b ? (*of_b)->first_record : end);
    if (record >= end)
      return std::nullopt;
    if (!*of_a || !*of_b || !has_same_records(**of_a, **of_b))
      return record;
  }
}

} // namespace lance::storage
