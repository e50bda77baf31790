#include "cluster/remote/bucket_listing.hpp"

#include <algorithm>

#include "storage/remote/segment_metadata.hpp"

namespace lance::cluster::remote {

namespace {

/// A versioned bucket returns empty pages while it skips delete markers.
constexpr unsigned empty_pages_max = 100'000;
/// A cluster has at most 200,000 logs and 257 internal ones, so these leave room for orphans.
constexpr std::size_t listed_keys_max = 10'000'000;

tl::unexpected<store_failure> wrong_listing(const std::string& prefix, const char* flaw) {
  return tl::unexpected{store_failure{store_fault::invalid_response,
                                      "the listing of " + shown_store_text(prefix) + ' ' + flaw}};
}

} // namespace

task<store_outcome> bucket_listing::next() {
  auto page = co_await bucket_.list(query_);
  if (!page)
    co_return page;
  const auto before = last_;
  bool is_sound = true;
  const auto note = [&](const std::string& key) {
    is_sound = is_sound && key.starts_with(query_.prefix);
    last_ = std::max(last_, key);
  };
  for (const auto& each : page->objects)
    note(each.key);
  std::ranges::for_each(page->folders, note);
  has_more_ = !page->next_page.empty();
  empty_pages_ = last_ == before ? empty_pages_ + 1 : 0;
  if (!is_sound)
    co_return wrong_listing(query_.prefix, "has keys of another prefix");
  if (has_more_ && (page->next_page == query_.page || empty_pages_ > empty_pages_max))
    co_return wrong_listing(query_.prefix, "does not end");
  query_.page = page->next_page;
  query_.entries_max = page_entries_max;
  co_return page;
}

task<store_result<std::vector<log_id>>> list_log_folders(bucket_client bucket) {
  const std::string prefix{storage::remote::logs_folder};
  std::vector<log_id> logs;
  for (bucket_listing pages{bucket, {.prefix = prefix, .folders = true}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& folder : page->folders)
      if (const auto log = storage::remote::log_of_folder(folder))
        logs.push_back(*log);
    if (logs.size() > listed_keys_max)
      co_return wrong_listing(prefix, "has too many folders");
  }
  std::ranges::sort(logs);
  logs.erase(std::unique(logs.begin(), logs.end()), logs.end());
  co_return logs;
}

task<store_result<std::vector<state_key>>> list_states(bucket_client bucket, std::string folder) {
  std::vector<state_key> states;
  for (bucket_listing pages{bucket, {.prefix = folder}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& each : page->objects)
      if (const auto key = parse_state_key(each.key))
        states.push_back(*key);
    if (states.size() > listed_keys_max)
      co_return wrong_listing(folder, "has too many states");
  }
  co_return states;
}

} // namespace lance::cluster::remote
