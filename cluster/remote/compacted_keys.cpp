#include "cluster/remote/compacted_keys.hpp"

#include <algorithm>
#include <charconv>

#include "storage/format/layout.hpp"

namespace lance::cluster::remote {

namespace {

/// One segment a second reaches this number in 115 days.
constexpr std::size_t folder_objects_max = 10'000'000;

std::string folder_of_compacted(log_id log) {
  return storage::remote::folder_of_log(log) + std::string{storage::compacted_directory_name} + '/';
}

task<store_result<log_folder>> list_objects_below(bucket_client bucket, std::string prefix) {
  log_folder folder;
  for (bucket_listing pages{bucket, {.prefix = prefix}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& each : page->objects) {
      const log_folder::object facts{each.size, each.modified_ms};
      if (const auto segment = storage::remote::parse_segment_key(each.key))
        folder.segments[*segment] = facts;
      else if (const auto key = parse_compacted_key(each.key))
        (key->is_list ? folder.lists[*key] : folder.files[*key]) = facts;
    }
    if (folder.segments.size() + folder.files.size() + folder.lists.size() > folder_objects_max)
      co_return tl::unexpected{store_failure{store_fault::invalid_response,
                                             "the listing of " + prefix + " has too many objects"}};
  }
  co_return folder;
}

} // namespace

std::string text_of(const compacted_key& key) {
  using storage::layout::number_text;
  return folder_of_compacted(key.log) + number_text(key.epoch) + '-' +
         number_text(key.in_term.value) + '-' + number_text(key.number) +
         (key.is_list ? ".list" : ".cmp");
}

std::optional<compacted_key> parse_compacted_key(std::string_view text) {
  const auto log = storage::remote::log_of_folder(text);
  if (!log)
    return std::nullopt;
  compacted_key key{.log = *log, .is_list = text.ends_with(".list")};
  auto at = folder_of_compacted(*log).size();
  for (auto* number : {&key.epoch, &key.in_term.value, &key.number}) {
    const auto rest = text.substr(std::min(at, text.size()));
    const auto* end = std::from_chars(rest.data(), rest.data() + rest.size(), *number).ptr;
    at += static_cast<std::size_t>(end - rest.data()) + 1;
  }
  return text_of(key) == text ? std::optional{key} : std::nullopt;
}

bool log_folder::has_files(const compacted_key& key, const storage::compacted_list& list,
                           batch_number start) const {
  return std::ranges::all_of(list.files, [&](const storage::compacted_facts& each) {
    const auto found = files.find(key.file(each));
    return each.covers.end_number() <= start ||
           (found != files.end() && found->second.size == each.stored.file_bytes);
  });
}

task<store_result<log_folder>> list_log_folder(bucket_client bucket, log_id log) {
  return list_objects_below(bucket, storage::remote::folder_of_log(log));
}

task<store_result<log_folder>> list_compacted_objects(bucket_client bucket, log_id log) {
  return list_objects_below(bucket, folder_of_compacted(log));
}

task<store_result<std::optional<storage::compacted_list>>> read_stored_list(bucket_client bucket,
                                                                            compacted_key key) {
  const auto text = text_of(key);
  const auto response = co_await bucket.get(text, storage::compacted_list_bytes_max);
  if (!response)
    co_return tl::unexpected{response.error()};
  auto list = storage::decode_compacted_list(response->bytes);
  std::optional<storage::compacted_list> intact;
  if (list && list->log == key.log)
    intact = std::move(*list);
  co_return intact;
}

} // namespace lance::cluster::remote
